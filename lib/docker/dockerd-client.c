/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dockerd-client - see dockerd-client.h */
#include "lib/docker/dockerd-client.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/json-lenient.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"

static struct timeval timeout; /* 0: none */

bool dockerd_is_running(void)
{
	/*
	 * systemd has these symlinks while a unit is active.  They reveal a dockerd with another
	 * PID file.
	 */
	static const char *const units[] = {
		"/run/systemd/units/invocation:docker.service",
		"/run/systemd/units/invocation:snap.docker.dockerd.service",
	};
	struct stat st;

	if (access(DOCKERD_PIDFILE, F_OK) == 0)
		return true;
	if (access(SYSTEMD_BOOTED_DIR, F_OK) < 0)
		return access(DOCKERD_SOCKET, F_OK) == 0;

	return lstat(units[0], &st) == 0 || lstat(units[1], &st) == 0;
}

void dockerd_set_timeout(int ms)
{
	timeout = (struct timeval){ .tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000 };
}

void dockerd_closep(FILE **f)
{
	if (*f)
		fclose(*f);
}

/* Whether @what has no space or control character, which would end the request line early. */
static bool is_valid_request_path(const char *what)
{
	for (const unsigned char *at = (const unsigned char *)what; *at; at++)
		if (*at <= ' ' || *at == 0x7f)
			return false;

	return true;
}

/*
 * Send a request, and read the response up to its body.  Return: NULL if @what is invalid, or dockerd
 * does not respond.
 */
static FILE *send_dockerd_http_request(const char *socket_path, const char *method,
				       const char *what, const char *body, int *status)
{
	struct sockaddr_un at = { .sun_family = AF_UNIX };
	AUTO_FD int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	AUTO(dockerd_closep) FILE *f = NULL;
	AUTO_FREE char *line = NULL;
	size_t size = 0;

	if (fd < 0 || strlen(socket_path) >= sizeof(at.sun_path) || !is_valid_request_path(what))
		return NULL;
	strcpy(at.sun_path, socket_path);
	if (timeout.tv_sec || timeout.tv_usec)
		(void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
	if (connect(fd, (const struct sockaddr *)&at, sizeof(at)) < 0 || !(f = fdopen(fd, "r+")))
		return NULL;
	(void)MOVE_FD(fd);
	fprintf(f, "%s %s HTTP/1.0\r\nHost: docker\r\n", method, what);
	if (body)
		fprintf(f, "Content-Type: application/json\r\nContent-Length: %zu\r\n",
			strlen(body));
	fprintf(f, "\r\n%s", body ? body : "");
	fflush(f);
	if (getline(&line, &size, f) <= 0)
		return NULL;
	*status = (int)strtol(line + strcspn(line, " "), NULL, 10);
	while (getline(&line, &size, f) > 0 && strcmp(line, "\r\n") != 0)
		;

	return MOVE_PTR(f);
}

FILE *dockerd_open(const char *socket_path, const char *what)
{
	int status = 0;
	FILE *f = send_dockerd_http_request(socket_path, "GET", what, NULL, &status);

	if (f && status != 200)
		dockerd_closep(&f);

	return status == 200 ? f : NULL;
}

json_t *dockerd_get_json(const char *socket_path, const char *what)
{
	AUTO(dockerd_closep) FILE *f = dockerd_open(socket_path, what);

	return f ? json_load_lenient_file(f) : NULL;
}

int dockerd_call(const char *socket_path, const char *method, const char *what, const json_t *body,
		 char **why)
{
	AUTO_FREE char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;
	int status = 0;
	AUTO(dockerd_closep)
	FILE *f = send_dockerd_http_request(socket_path, method, what, text, &status);
	AUTO_JSON json_t *answer = NULL;
	const char *message;

	*why = NULL;
	if (!is_valid_request_path(what)) {
		*why = xstrdup("a name or ID cannot contain a space or a control character");
		return -EINVAL;
	}
	if (!f || status == 0)
		return -EIO;
	if (status < 300)
		return status;
	answer = json_load_lenient_file(f);
	message = json_string_value(json_object_get(answer, "message"));
	*why = xstrdup(message ? message : "");

	return status;
}
