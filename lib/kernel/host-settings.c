/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-settings - see host-settings.h. */
#include "lib/kernel/host-settings.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/kernel/sysctl.h"

#define FILE_MAX   (4u << 20)
#define LOCK_MS	   2000
#define VALUE_SIZE 12
#define BOOT_LEN   36

static const struct {
	const char *name, *path;
	enum host_restore restore_when;
} settings[] = {
#define SETTING(name, path, when, ...) { #name, path, RESTORE_##when },
#define RULE(...)
#include "lib/kernel/host-settings.inc"
#undef SETTING
#undef RULE
};

struct record {
	uint64_t netns;
	unsigned int ifindex; /* 0: a global setting */
	char name[32];	      /* as text, so that the records of a newer release are kept */
	char previous[VALUE_SIZE], value[VALUE_SIZE];
};

/* The records of this boot, locked for as long as @fd is open. */
struct ledger {
	int fd;
	char boot_id[BOOT_LEN + 1];
	uint64_t netns;
	struct record *list;
	size_t count, capacity;
};

static void sysctl_ledger_close(struct ledger *l)
{
	cleanup_fd(&l->fd);
	free(l->list);
}

/* The kernel reuses a namespace's inode number, but not its cookie (Linux 5.14). */
static uint64_t get_netns_id(void)
{
	AUTO_FD int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	uint64_t cookie = 0;
	socklen_t len = sizeof(cookie);

	if (getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &len) == 0)
		return cookie;
	return own_netns();
}

static bool is_integer(const char *text)
{
	text += *text == '-';

	return *text && text[strspn(text, "0123456789")] == '\0';
}

static void sysctl_ledger_add(struct ledger *l, const struct record *record)
{
	l->list = array_grow(l->list, l->count, &l->capacity, sizeof(*l->list));
	l->list[l->count++] = *record;
}

/* Damaged lines and those of another boot are dropped: /run of a container may outlive a boot. */
static void sysctl_ledger_parse(struct ledger *l, char *text)
{
	char *rest = NULL;

	for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
		struct record record;
		char boot[BOOT_LEN + 1];

		if (sscanf(line, "%36s %" SCNu64 " %u %31s %11s %11s", boot, &record.netns,
			   &record.ifindex, record.name, record.previous, record.value) == 6 &&
		    strcmp(boot, l->boot_id) == 0 && is_integer(record.previous) &&
		    is_integer(record.value))
			sysctl_ledger_add(l, &record);
	}
}

static int open_sysctl_ledger_file(bool create)
{
	int fd;

	if (create)
		(void)file_make_dirs(CNI_RUN_DIR, 0755);
	fd = open(HOST_SETTINGS_FILE, O_RDWR | O_CLOEXEC | O_NOFOLLOW | (create ? O_CREAT : 0),
		  0600);

	return fd < 0 ? -errno : fd;
}

/* Not file_lock(), whose timer would disturb netd. */
static int lock_sysctl_ledger_file(int fd)
{
	const struct flock whole_file = { .l_type = F_WRLCK, .l_whence = SEEK_SET };

	for (int waited_ms = 0; fcntl(fd, F_OFD_SETLK, &whole_file) < 0; waited_ms++) {
		if (errno != EAGAIN && errno != EACCES && errno != EINTR)
			return -errno;
		if (waited_ms >= LOCK_MS)
			return -ETIMEDOUT;
		(void)usleep(1000);
	}

	return 0;
}

/* Return: 0; -ENOENT if there is no file and @create is false; or another errno. */
static int sysctl_ledger_open(struct ledger *l, bool create)
{
	AUTO_FREE char *text = NULL;
	int r;

	l->fd = open_sysctl_ledger_file(create);
	if (l->fd < 0)
		return l->fd;
	r = sysctl_get(l->boot_id, sizeof(l->boot_id), "kernel/random/boot_id");
	if (r < 0)
		return r;
	r = lock_sysctl_ledger_file(l->fd);
	if (r < 0)
		return r;
	r = file_read(l->fd, FILE_MAX, &text, NULL);
	if (r < 0)
		return r;
	l->netns = get_netns_id();
	sysctl_ledger_parse(l, text);

	return 0;
}

/* In place: netd may write the file, but not its directory. */
static void sysctl_ledger_save(const struct ledger *l)
{
	AUTO_FREE char *text = NULL;
	size_t len = 0;
	FILE *f = xcheck_alloc(open_memstream(&text, &len));

	for (const struct record *record = l->list; record < l->list + l->count; record++)
		fprintf(f, "%s %" PRIu64 " %u %s %s %s\n", l->boot_id, record->netns,
			record->ifindex, record->name, record->previous, record->value);
	fclose(f);
	if (pwrite(l->fd, text, len, 0) == (ssize_t)len)
		(void)!ftruncate(l->fd, (off_t)len);
}

static struct record *sysctl_ledger_find(const struct ledger *l, enum host_setting id,
					 unsigned int ifindex)
{
	for (struct record *record = l->list; record < l->list + l->count; record++)
		if (record->netns == l->netns && record->ifindex == ifindex &&
		    strcmp(record->name, settings[id].name) == 0)
			return record;

	return NULL;
}

/* Drop this namespace's records of interfaces that no longer exist, such as a bridge that a runtime has deleted. */
static void sysctl_ledger_drop_deleted_links(struct ledger *l)
{
	char ifname[IFNAMSIZ];
	size_t kept = 0;

	for (const struct record *record = l->list; record < l->list + l->count; record++)
		if (record->netns != l->netns || !record->ifindex ||
		    if_indextoname(record->ifindex, ifname) || (errno != ENXIO && errno != ENODEV))
			l->list[kept++] = *record;
	l->count = kept;
}

static const char *format_sysctl_path(enum host_setting id, const char *ifname,
				      char buf[SYSCTL_NAME_SIZE])
{
	const char *path = settings[id].path, *star = strchr(path, '*');

	if (!star)
		return path;
	snprintf(buf, SYSCTL_NAME_SIZE, "%.*s%s%s", (int)(star - path), path, ifname ?: "",
		 star + 1);

	return buf;
}

/* ---- changing -------------------------------------------------------------------------------- */

/* Whether @ifname has the full length, and consists of @prefix and then of @digits. */
static bool is_generated_ifname(const char *ifname, const char *prefix, const char *digits)
{
	const size_t len = strlen(prefix);

	return strlen(ifname) == IFNAMSIZ - 1 && strncmp(ifname, prefix, len) == 0 &&
	       len + strspn(ifname + len, digits) == IFNAMSIZ - 1;
}

bool is_heddle_ifname(const char *ifname)
{
	static const char hex[] = "0123456789abcdef", base32[] = "abcdefghijklmnopqrstuvwxyz234567";

	return strcmp(ifname, "hb-bridge") == 0 || is_generated_ifname(ifname, "hb-", hex) ||
	       is_generated_ifname(ifname, "hv-", hex) || is_generated_ifname(ifname, "hv", base32);
}

/* Return: whether the setting has @value already. */
static bool record_sysctl_change(enum host_setting id, const char *ifname, const char *value)
{
	AUTO(sysctl_ledger_close) struct ledger l = { .fd = -1 };
	char buf[SYSCTL_NAME_SIZE];
	struct record new = { 0 }, *old;

	if ((ifname && is_heddle_ifname(ifname)) ||
	    sysctl_get(new.previous, sizeof(new.previous), "%s",
		       format_sysctl_path(id, ifname, buf)) < 0)
		return false;
	if (strcmp(new.previous, value) == 0)
		return true;
	if (ifname) {
		new.ifindex = if_nametoindex(ifname);
		if (!new.ifindex)
			return false;
	}
	if (sysctl_ledger_open(&l, true) < 0)
		return false;
	if (new.ifindex)
		sysctl_ledger_drop_deleted_links(&l);
	new.netns = l.netns;
	snprintf(new.name, sizeof(new.name), "%s", settings[id].name);
	snprintf(new.value, sizeof(new.value), "%s", value);
	old = sysctl_ledger_find(&l, id, new.ifindex);
	/* A value that heddle set earlier is not the one to restore. */
	if (old && strcmp(old->value, new.previous) == 0)
		memcpy(old->value, new.value, sizeof(old->value));
	else if (old)
		*old = new;
	else
		sysctl_ledger_add(&l, &new);
	sysctl_ledger_save(&l);

	return false;
}

void host_setting_record(enum host_setting id, const char *ifname, const char *value)
{
	(void)record_sysctl_change(id, ifname, value);
}

int host_setting_set(enum host_setting id, const char *ifname, const char *value, struct err *e)
{
	char buf[SYSCTL_NAME_SIZE];

	if (record_sysctl_change(id, ifname, value))
		return 0;
	return sysctl_set(value, e, "%s", format_sysctl_path(id, ifname, buf));
}

int host_setting_require(enum host_setting id, const char *ifname, const char *value, struct err *e)
{
	char buf[SYSCTL_NAME_SIZE];

	if (record_sysctl_change(id, ifname, value))
		return 0;
	return sysctl_set_required(value, e, "%s", format_sysctl_path(id, ifname, buf));
}

bool host_setting_is_recorded(enum host_setting id, const char *ifname)
{
	AUTO(sysctl_ledger_close) struct ledger l = { .fd = -1 };

	return sysctl_ledger_open(&l, false) == 0 &&
	       sysctl_ledger_find(&l, id, ifname ? if_nametoindex(ifname) : 0);
}

int host_settings_allow_group(gid_t gid)
{
	AUTO_FD int fd = open_sysctl_ledger_file(true);

	if (fd < 0)
		return fd;

	return fchown(fd, (uid_t)-1, gid) < 0 || fchmod(fd, 0660) < 0 ? -errno : 0;
}

/* ---- restoring ------------------------------------------------------------------------------- */

/*
 * Restore one setting of the interface @only_ifname, or of all if that is NULL.
 * Return: 1 if the record is done with, 0 if it is not affected, or a negative errno.
 */
static int restore_recorded_sysctl(const struct record *record, enum host_setting id,
				   const char *only_ifname, struct err *e)
{
	char ifname[IFNAMSIZ] = "", buf[SYSCTL_NAME_SIZE];
	const char *path;
	int r = 0;

	if (strcmp(record->name, settings[id].name) != 0)
		return 0;
	if (record->ifindex && !if_indextoname(record->ifindex, ifname))
		return errno == ENXIO || errno == ENODEV;
	if (only_ifname && strcmp(ifname, only_ifname) != 0)
		return 0;
	path = format_sysctl_path(id, ifname, buf);
	if (sysctl_equals(record->value, "%s", path))
		r = sysctl_set_required(record->previous, e, "%s", path);

	return r < 0 ? r : 1;
}

static int restore_host_setting(struct ledger *l, enum host_setting id, const char *only_ifname,
				struct err *e)
{
	size_t kept = 0;
	int r = 0;

	for (size_t i = 0; i < l->count; i++) {
		struct err step_error;
		int done = 0;

		if (l->list[i].netns == l->netns)
			done = restore_recorded_sysctl(&l->list[i], id, only_ifname, &step_error);
		r = err_keep_first(r, e, done < 0 ? done : 0, &step_error);
		if (done <= 0)
			l->list[kept++] = l->list[i];
	}
	l->count = kept;

	return r;
}

/* Without a file that this user may open there is nothing to restore. */
static int report_sysctl_ledger_error(int r, struct err *e)
{
	if (r == -ENOENT || r == -EACCES || r == -EROFS)
		return 0;
	return err_sys(e, -r, "read " HOST_SETTINGS_FILE);
}

int host_setting_restore(enum host_setting id, struct err *e)
{
	AUTO(sysctl_ledger_close) struct ledger l = { .fd = -1 };
	int r = sysctl_ledger_open(&l, false);

	if (r < 0)
		return report_sysctl_ledger_error(r, e);
	r = restore_host_setting(&l, id, NULL, e);
	sysctl_ledger_save(&l);

	return r;
}

int host_settings_restore_link(const char *ifname, struct err *e)
{
	AUTO(sysctl_ledger_close) struct ledger l = { .fd = -1 };
	int r = sysctl_ledger_open(&l, false);
	struct err step_error;

	if (r < 0)
		return report_sysctl_ledger_error(r, e);
	for (size_t id = 0; id < ARRAY_SIZE(settings); id++)
		if (settings[id].restore_when == RESTORE_WITH_NETWORK)
			r = err_keep_first(r, e,
					   restore_host_setting(&l, (enum host_setting)id, ifname,
								&step_error),
					   &step_error);
	sysctl_ledger_save(&l);

	return r;
}
