/* SPDX-License-Identifier: GPL-2.0-or-later */
/* sysctl - see sysctl.h. */
#include "lib/kernel/sysctl.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"

static bool sysctl_has_value(int fd, const char *value)
{
	char current[256];
	ssize_t n = read(fd, current, sizeof(current) - 1);

	if (n <= 0)
		return false;
	current[n] = '\0';
	current[strcspn(current, "\n")] = '\0';

	return strcmp(current, value) == 0;
}

static int sysctl_write(const char *value, struct err *e, const char *fmt, va_list ap)
{
	char path[PATH_MAX] = "/proc/sys/";
	AUTO_FD int fd = -1;
	int open_errno = 0;

	vsnprintf(path + strlen(path), sizeof(path) - strlen(path), fmt, ap);
	fd = open(path, O_RDWR | O_CLOEXEC);
	if (fd < 0 && errno != ENOENT) {
		open_errno = errno;
		fd = open(path, O_RDONLY | O_CLOEXEC);
	}
	if (fd < 0)
		return err_sys(e, errno, "open %s", path);
	if (sysctl_has_value(fd, value))
		return 0;
	if (open_errno || pwrite(fd, value, strlen(value), 0) < 0)
		return err_sys(e, open_errno ?: errno, "write \"%s\" to %s", value, path);

	return 0;
}

int sysctl_set_required(const char *value, struct err *e, const char *fmt, ...)
{
	va_list ap;
	int r;

	va_start(ap, fmt);
	r = sysctl_write(value, e, fmt, ap);
	va_end(ap);

	return r;
}

int sysctl_set(const char *value, struct err *e, const char *fmt, ...)
{
	struct err why = { 0 };
	va_list ap;
	int r;

	va_start(ap, fmt);
	r = sysctl_write(value, &why, fmt, ap);
	va_end(ap);
	if (r == -EROFS || r == -EACCES || r == -EPERM)
		return 0;
	if (r < 0 && e)
		*e = why;

	return r;
}

bool sysctl_equals(const char *value, const char *fmt, ...)
{
	char path[PATH_MAX] = "/proc/sys/";
	AUTO_FD int fd = -1;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(path + strlen(path), sizeof(path) - strlen(path), fmt, ap);
	va_end(ap);
	fd = open(path, O_RDONLY | O_CLOEXEC);

	return fd >= 0 && sysctl_has_value(fd, value);
}

int sysctl_get(char *ret, size_t size, const char *fmt, ...)
{
	char path[PATH_MAX] = "/proc/sys/";
	AUTO_FD int fd = -1;
	va_list ap;
	ssize_t n;

	va_start(ap, fmt);
	vsnprintf(path + strlen(path), sizeof(path) - strlen(path), fmt, ap);
	va_end(ap);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	n = read(fd, ret, size - 1);
	if (n < 0)
		return -errno;
	ret[n] = '\0';
	ret[strcspn(ret, "\n")] = '\0';

	return 0;
}

const char *sysctl_find_disabled_forwarding(uint8_t family, const char *ifname,
					    char buf[SYSCTL_NAME_SIZE])
{
	const char *ip = family == AF_INET ? "ipv4" : "ipv6";

	snprintf(buf, SYSCTL_NAME_SIZE, "%s",
		 family == AF_INET ? "net.ipv4.ip_forward" : "net.ipv6.conf.all.forwarding");
	if (sysctl_equals("0", "net/%s/conf/all/forwarding", ip))
		return buf;
	snprintf(buf, SYSCTL_NAME_SIZE, "net.%s.conf.%s.forwarding", ip, ifname);

	return sysctl_equals("0", "net/%s/conf/%s/forwarding", ip, ifname) ? buf : NULL;
}

/* ---- network sysctls by the keys used in CNI configs ----------------------- */

/* net.ipv4.ip_local_reserved_ports is the longest: every second port, as text. */
#define VALUE_MAX (256u << 10)

/* ---- keys ---------------------------------------------------------------- */

/*
 * Convert @key to a path.  Repeated separators are merged; leading and trailing ones are dropped.
 */
static int sysctl_key_to_path(const char *key, char *to, size_t size)
{
	const char *first = strpbrk(key, "./");
	char separator = first ? *first : '.';
	size_t len = 0;

	for (; *key; key++) {
		char c = *key;

		if (c == separator)
			c = '/';
		else if (c == '/')
			c = '.';
		if (c == '/' && (len == 0 || to[len - 1] == '/'))
			continue;
		if (len + 1 >= size)
			return -EINVAL;
		to[len++] = c;
	}
	len -= len > 0 && to[len - 1] == '/';
	to[len] = '\0';

	return 0;
}

/* Whether @path has a "." or ".." component, which could escape from net/. */
static bool has_dot_path_component(const char *path)
{
	while (*path) {
		size_t len = strcspn(path, "/");

		if (len <= 2 && strspn(path, ".") == len)
			return true;
		path += len + (path[len] == '/');
	}

	return false;
}

int netsysctl_key_to_path(const char *key, const char *ifname, char ret[NETSYSCTL_PATH_SIZE])
{
	char plain[NETSYSCTL_PATH_SIZE], path[NETSYSCTL_PATH_SIZE];
	const char *rest;
	int n;

	if (sysctl_key_to_path(key, plain, sizeof(plain)) < 0)
		return -EINVAL;
	rest = strstr(plain, "IFNAME");
	if (rest)
		n = snprintf(path, sizeof(path), "%.*s%s%s", (int)(rest - plain), plain, ifname,
			     rest + strlen("IFNAME"));
	else
		n = snprintf(path, sizeof(path), "%s", plain);
	if (n < 0 || (size_t)n >= sizeof(path) || strncmp(path, "net/", strlen("net/")) != 0 ||
	    has_dot_path_component(path))
		return -EINVAL;
	memcpy(ret, path, sizeof(path));

	return 0;
}

/* ---- values -------------------------------------------------------------- */

static int sysctl_open_setting(const char *path, int flags, struct err *e)
{
	char full[sizeof("/proc/sys/") + NETSYSCTL_PATH_SIZE];
	int fd;

	snprintf(full, sizeof(full), "/proc/sys/%s", path);
	fd = open(full, flags | O_CLOEXEC);
	if (fd < 0)
		return err_sys(e, errno, "open %s", full);

	return fd;
}

int netsysctl_read(const char *path, char **ret, struct err *e)
{
	AUTO_FD int fd = sysctl_open_setting(path, O_RDONLY, e);
	char *text;
	size_t len;
	int r;

	if (fd < 0)
		return fd;
	r = file_read(fd, VALUE_MAX, &text, &len);
	if (r < 0)
		return err_sys(e, -r, "read /proc/sys/%s", path);
	while (len > 0 && text[len - 1] == '\n')
		text[--len] = '\0';
	*ret = text;

	return 0;
}

int netsysctl_write(const char *path, const char *value, struct err *e)
{
	AUTO_FD int fd = sysctl_open_setting(path, O_WRONLY, e);

	if (fd < 0)
		return fd;
	if (write(fd, value, strlen(value)) < 0)
		return err_sys(e, errno, "write \"%s\" to /proc/sys/%s", value, path);

	return 0;
}

static const char *skip_whitespace(const char *s)
{
	while (isspace((unsigned char)*s))
		s++;

	return s;
}

bool netsysctl_values_equal(const char *a, const char *b)
{
	a = skip_whitespace(a);
	b = skip_whitespace(b);
	while (*a && *b) {
		if (isspace((unsigned char)*a) && isspace((unsigned char)*b)) {
			a = skip_whitespace(a);
			b = skip_whitespace(b);
		} else if (*a++ != *b++) {
			return false;
		}
	}

	return *skip_whitespace(a) == '\0' && *skip_whitespace(b) == '\0';
}
