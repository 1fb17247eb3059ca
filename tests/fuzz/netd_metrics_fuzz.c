/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netd_metrics_fuzz - fuzz HTTP requests to netd's metrics server
 *
 * The input goes through a real socket, in two chunks.  Any response must begin like HTTP, and the
 * server must still serve the page to the next client.
 */
#include "tests/fuzz/fuzz.h"

#include <ev.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/err.h"
#include "netd/node/config.h"
#include "netd/node/metrics-server.h"
#include "lib/base/metrics.h"

#define TURNS 8 /* loop iterations to process one chunk */

static struct ev_loop *loop;
static struct sockaddr_un at = { .sun_family = AF_UNIX };
static char dir[] = "/tmp/netd_metrics_fuzz.XXXXXX";
static uint64_t runs;

static void clean_up(void)
{
	unlink(at.sun_path);
	rmdir(dir);
}

static void start_server(void)
{
	static const struct metric table[] = {
		{ "runs_total", NULL, "Runs.", METRIC_COUNTER, METRIC_U64, 0 },
		{ NULL },
	};
	static struct metrics_server *server;
	struct config_metrics where = { .path = at.sun_path };
	struct metrics *m = metrics_new();
	struct err e = { 0 };

	if (loop) {
		metrics_free(m);
		return;
	}
	loop = ev_loop_new(EVBACKEND_EPOLL | EVFLAG_NOENV);
	MUST(mkdtemp(dir));
	snprintf(at.sun_path, sizeof(at.sun_path), "%s/metrics.sock", dir);
	atexit(clean_up);
	metrics_register(m, table, &runs);
	MUST(metrics_server_open(m, loop, &where, (gid_t)-1, &server, &e) == 0);
}

/* Send two chunks and read as much of the response as fits. */
static size_t send_request(const void *a, size_t a_len, const void *b, size_t b_len, char *ret,
			   size_t room)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	size_t have = 0;
	ssize_t n;

	MUST(fd >= 0 && connect(fd, (struct sockaddr *)&at, sizeof(at)) == 0);
	(void)send(fd, a, a_len, MSG_NOSIGNAL);
	for (int i = 0; i < TURNS; i++)
		ev_run(loop, EVRUN_NOWAIT);
	(void)send(fd, b, b_len, MSG_NOSIGNAL);
	for (int i = 0; i < TURNS; i++) {
		ev_run(loop, EVRUN_NOWAIT);
		while (have < room && (n = recv(fd, ret + have, room - have, MSG_DONTWAIT)) > 0)
			have += (size_t)n;
	}
	close(fd);
	for (int i = 0; i < TURNS; i++)
		ev_run(loop, EVRUN_NOWAIT);

	return have;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char get[] = "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n";
	char said[4096];
	size_t n;

	runs++;
	start_server();
	n = send_request(data, size / 2, data + size / 2, size - size / 2, said, sizeof(said));
	MUST(n < 5 || memcmp(said, "HTTP/", 5) == 0);
	n = send_request(get, sizeof(get) - 1, "", 0, said, sizeof(said) - 1);
	said[n] = '\0';
	MUST(strstr(said, "runs_total "));

	return 0;
}
