/* SPDX-License-Identifier: GPL-2.0-or-later */
/* users-daemon-client - see users-daemon-client.h */
#include "host/users/users-daemon-client.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/error.h"

#define RESPONSE_SIZE ((size_t)1 << 20)
#define RETRY_MS      100
#define MAX_RETRIES   300

bool users_daemon_is_needed(const struct host_conf *host_conf)
{
	return geteuid() != 0 && strcmp(host_conf->cache_dir, DEFAULT_CNI_CACHE_DIR) == 0 &&
	       access(host_conf->cache_dir, W_OK) < 0;
}

bool users_daemon_is_available(void)
{
	return access(USERS_SOCKET, W_OK) == 0;
}

/* Return: 0 with the result in @ret; or an errno, which may be the server's. */
static int send_users_daemon_request(const char *text, int netns, json_t **ret, struct err *e)
{
	const struct sockaddr_un to = { .sun_family = AF_UNIX, .sun_path = USERS_SOCKET };
	union {
		char buf[CMSG_SPACE(sizeof(int))];
		struct cmsghdr align;
	} control = { 0 };
	struct iovec iov = { .iov_base = (char *)(uintptr_t)text, .iov_len = strlen(text) };
	struct msghdr m = { .msg_iov = &iov, .msg_iovlen = 1 };
	AUTO_FREE char *buffer = xmalloc(RESPONSE_SIZE);
	AUTO_JSON json_t *response = NULL;
	AUTO_FD int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	const json_t *error;
	ssize_t n;
	int r;

	if (fd < 0 || connect(fd, (const struct sockaddr *)&to, sizeof(to)) < 0) {
		if (errno == ENOENT || errno == ECONNREFUSED)
			return err_msg(e, errno,
				       "this needs root: use sudo. For rootless containers, the "
				       "administrator can start heddle-users with systemctl "
				       "enable --now heddle-users.socket");
		return err_sys(e, errno, "connect to heddle-users at " USERS_SOCKET);
	}
	if (netns >= 0) {
		m.msg_control = control.buf;
		m.msg_controllen = sizeof(control.buf);
		*CMSG_FIRSTHDR(&m) = (struct cmsghdr){ .cmsg_level = SOL_SOCKET,
						       .cmsg_type = SCM_RIGHTS,
						       .cmsg_len = CMSG_LEN(sizeof(int)) };
		memcpy(CMSG_DATA(CMSG_FIRSTHDR(&m)), &netns, sizeof(int));
	}
	/* A server over its request limit responds and closes without reading, hence EPIPE. */
	if (sendmsg(fd, &m, MSG_NOSIGNAL) < 0 && errno != EPIPE)
		return err_sys(e, errno, "send the request to heddle-users");

	/* If the request was not read, the kernel reports ECONNRESET once before the response. */
	n = recv(fd, buffer, RESPONSE_SIZE, 0);
	if (n < 0 && errno == ECONNRESET)
		n = recv(fd, buffer, RESPONSE_SIZE, 0);
	if (n <= 0)
		return err_sys(e, n < 0 ? errno : ECONNRESET,
			       "wait for the response of heddle-users");
	r = jn_parse(buffer, (size_t)n, &response, e);
	if (r < 0)
		return r;
	error = json_object_get(response, "error");
	if (error)
		return cni_error_from_json(error, e);
	*ret = json_incref(json_object_get(response, "result"));

	return 0;
}

/* Retries, because an engine may start more containers at once than the per-user limit allows. */
int users_daemon_call(const char *method, json_t *params, int netns, json_t **ret, struct err *e)
{
	const struct timespec pause = { .tv_nsec = RETRY_MS * 1000000L };
	AUTO_JSON json_t *doc = json_pack("{s:s, s:o}", "method", method, "params", params);
	AUTO_FREE char *text = doc ? json_dumps(doc, JSON_COMPACT) : NULL;
	AUTO_JSON json_t *result = NULL;
	int r;

	if (!text)
		return err_msg(
			e, EINVAL,
			"cannot send the request to heddle-users: a name is not valid UTF-8");
	r = send_users_daemon_request(text, netns, &result, e);
	for (int i = 0; r == -EAGAIN && i < MAX_RETRIES; i++) {
		(void)nanosleep(&pause, NULL);
		r = send_users_daemon_request(text, netns, &result, e);
	}
	if (r == 0 && ret)
		*ret = MOVE_PTR(result);

	return r;
}
