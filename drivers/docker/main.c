/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * heddle-docker - the network and IPAM driver "heddle" for Docker
 *
 *	heddle-docker [SOCKET]
 *	heddle-docker --sync	register all networks with dockerd, once
 *	heddle-docker --watch	the same on each change, and handle events (heddle-docker-sync.service)
 *	heddle-docker --resolver SANDBOX	started by the driver, for one container (resolver.h)
 *
 * It listens on /run/docker/plugins/heddle.sock, and on /run/heddle/docker.sock for the Docker
 * plugin heddle:swarm.  With socket activation systemd passes these sockets, so dockerd may start
 * first.  Each connection gets its own process: requests wait only for each other's locks, and a
 * restart loses no state.
 *
 * Without arguments it serves only if a unit has started it, or if the host has neither systemd nor
 * a running driver.  Otherwise it prints its version.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/networks/docker-mirror.h"
#include "host/networks/engine-sync.h"
#include "host/base/paths.h"
#include "host/engines/podman-network-dir.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/file.h"
#include "lib/base/helper-daemon.h"
#include "lib/base/json.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/base/socket-activation.h"
#include "lib/base/tied-child.h"
#include "lib/base/unix-socket.h"
#include "lib/base/well-known-paths.h"
#include "lib/docker/driver-call-counters.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/dockerd-gate.h"
#include "lib/docker/endpoint-record.h"
#include "drivers/docker/compat/adopt.h"
#include "drivers/docker/driver.h"
#include "drivers/docker/fallback-names.h"
#include "drivers/docker/netd-wait.h"
#include "drivers/docker/resolver.h"

#define CALL_MAX	   (8U << 20) /* bytes */
#define DOCKERD_TIMEOUT_MS 30000
#define WATCHER_LOCK_MS	   1000
#define CONTENT_TYPE	   "application/vnd.docker.plugins.v1.2+json"

static const struct driver_method plugin_methods[] = {
	{ "/Plugin.Activate",
	  .fixed_response = "{\"Implements\":[\"NetworkDriver\",\"IpamDriver\"]}" },
	{ 0 },
};

static const struct driver_method *find_driver_api_method(const char *path)
{
	const struct driver_method *const lists[] = { plugin_methods, network_methods, ipam_methods,
						      endpoint_methods };

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		for (const struct driver_method *m = lists[i]; m->name; m++)
			if (strcmp(m->name, path) == 0)
				return m;

	return NULL;
}

/* ---- HTTP ----------------------------------------------------------------- */

/*
 * Read one HTTP request.  @rq: its JSON body, owned by the caller.  Return: false at EOF or on
 * error.
 */
static bool read_http_request(FILE *f, char path[64], json_t **rq)
{
	AUTO_FREE char *line = NULL, *body = NULL;
	size_t size = 0, len = 0;

	if (getline(&line, &size, f) <= 0 || sscanf(line, "POST %63s", path) != 1)
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): AUTO_FREE frees the line */
		return false;
	while (getline(&line, &size, f) > 0 && strcmp(line, "\r\n") != 0)
		if (strncasecmp(line, "Content-Length:", 15) == 0)
			len = strtoul(line + 15, NULL, 10);
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): AUTO_FREE frees the line */
	if (len > CALL_MAX)
		return false;
	body = xcalloc(len + 1, 1);
	if (fread(body, 1, len, f) != len)
		return false;
	*rq = len > 0 ? json_loadb(body, len, 0, NULL) : NULL;
	if (!json_is_object(*rq)) { /* the dispatcher reports the missing key */
		json_decref(*rq);
		*rq = json_object();
	}

	return true;
}

/* dockerd never retries these calls, so they are served even if the driver is disabled. */
static bool is_teardown_method(const char *path)
{
	return strstr(path, ".Delete") || strstr(path, ".Release") || strstr(path, ".Leave");
}

static int call_driver_method(const struct driver *d, const struct driver_method *m,
			      const json_t *rq, json_t **reply, struct err *e)
{
	const int64_t start = clock_ms();
	int r;

	while ((r = m->fn(d, rq, reply, e)) < 0 && netd_wait_for_retry(m->name, e, start)) {
		json_decref(MOVE_PTR(*reply));
		*e = (struct err){ 0 };
	}

	return r;
}

/*
 * Return: the response body, owned by the caller.  An error is set in two keys: the network API
 * reads "Err", and the IPAM API "Error".
 */
static char *dispatch_driver_request(const struct driver *d, const char *path, const json_t *rq,
				     struct docker_counters *count)
{
	const struct driver_method *m = find_driver_api_method(path);
	AUTO_JSON json_t *reply = NULL;
	struct err e = { 0 };
	int r = 0;

	if (m && m->fixed_response) {
		if (d->via_swarm_plugin && m->fixed_swarm_response)
			return xstrdup(m->fixed_swarm_response);
		return xstrdup(m->fixed_response);
	}
	if (!m)
		r = err_msg(&e, ENOSYS, "no such method: %s", path);
	else if (!is_teardown_method(path))
		r = docker_mirror_check_enabled(&e);
	if (m && r == 0 && !*json_text(rq, m->required_key))
		r = err_msg(&e, EINVAL, "%s is missing", m->required_key);
	if (m && r == 0)
		r = call_driver_method(d, m, rq, &reply, &e);
	if (r < 0) {
		AUTO_FREE char *text = *e.details ? xasprintf("%s (%s)", e.msg, e.details)
						  : xstrdup(e.msg);
		AUTO_JSON json_t *error = escape_to_json_string(text);

		escape_print_line(stderr, "%s: %s", path, text);
		count->refused_calls++;
		json_decref(reply);
		reply = json_pack("{s:O, s:O}", "Err", error, "Error", error);
	}

	return reply ? json_dumps(reply, JSON_COMPACT) : xstrdup("{}");
}

static bool wait_for_dockerd_request(const struct driver *d)
{
	struct pollfd call = { .fd = d->connection_fd, .events = POLLIN };

	return driver_poll_and_reap(&call, 1, -1) > 0;
}

/* netd reads the counters in this directory for its metrics, and does not run as root. */
static void share_records_with_netd(const struct driver *d)
{
	AUTO_FREE char *netd_data_dir = xasprintf("%s/" NETD_DATA_SUBDIR, d->host_conf->state_dir);
	AUTO_FD int dir = -1;
	struct stat st;

	(void)file_make_dirs(DOCKER_ENDPOINT_DIR, 0700);
	dir = open(DOCKER_ENDPOINT_DIR, O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (dir >= 0 && stat(netd_data_dir, &st) == 0 && fchown(dir, (uid_t)-1, st.st_gid) == 0)
		(void)fchmod(dir, 0750);
}

static void serve_dockerd_connection(const struct driver *d)
{
	FILE *in = fdopen(d->connection_fd, "r");
	char path[64];
	json_t *rq;

	share_records_with_netd(d);
	while (wait_for_dockerd_request(d) && read_http_request(in, path, &rq)) {
		const int64_t start = clock_ms();
		struct docker_counters count = {
			.calls = 1,
			.ipam_pool_requests = strcmp(path, "/IpamDriver.RequestPool") == 0
		};
		AUTO_FREE char *text = dispatch_driver_request(d, path, rq, &count);

		json_decref(rq);
		count.responses_after_timeout = clock_ms() - start >= DOCKERD_TIMEOUT_MS;
		docker_counters_add(&count);
		dprintf(d->connection_fd,
			"HTTP/1.1 200 OK\r\nContent-Type: " CONTENT_TYPE
			"\r\nContent-Length: %zu\r\n\r\n%s",
			strlen(text), text);
	}
}

/* ---- the sockets ---------------------------------------------------------- */

/* Listen on the absolute @path.  Return: as unix_socket_listen(). */
static int listen_unix(const char *path)
{
	AUTO_FREE char *dir = xstrndup(path, (size_t)(strrchr(path, '/') - path));

	(void)file_make_dirs(dir, 0755);

	return unix_socket_listen(path, SOCK_STREAM);
}

static void report_listen_failure(const char *path, int r)
{
	escape_print_line(stderr, "heddle-docker: listen at %s: %s", path,
			  r == -EADDRINUSE
				  ? "another process accepts connections there: stop it first"
				  : strerror(-r));
}

/*
 * In the order of heddle-docker.socket.  A second driver leaves the swarm to the first.
 * Return: 0, or the negative errno of the main socket.
 */
static int open_driver_sockets(const char *path, int n_activated, struct pollfd fds[2])
{
	for (int i = 0; i < 2; i++) {
		fds[i].fd = i < n_activated ? SOCKET_ACTIVATION_FIRST_FD + i : -1;
		fds[i].events = POLLIN;
	}
	if (n_activated > 0)
		return 0;
	umask(0022);
	fds[0].fd = listen_unix(path ? path : PLUGIN_SOCKET);
	if (fds[0].fd < 0)
		return fds[0].fd;
	if (!path) {
		fds[1].fd = listen_unix(SWARM_DRIVER_SOCKET);
		if (fds[1].fd < 0)
			report_listen_failure(SWARM_DRIVER_SOCKET, fds[1].fd);
	}

	return 0;
}

static void accept_dockerd_connection(struct driver *d, const struct pollfd fds[2], bool swarm)
{
	/*
	 * dockerd keeps its connections open.  The child exits between two requests once the main
	 * process has exited, as the program may have been upgraded or removed.
	 */
	const struct tied_child child = { .death_signal = SIGUSR2, .defers_death_signal = true };

	d->via_swarm_plugin = swarm;
	d->connection_fd = accept4(fds[swarm].fd, NULL, NULL, SOCK_CLOEXEC);
	if (d->connection_fd < 0)
		return;
	if (tied_child_fork(&child) == 0) {
		close(fds[0].fd);
		close(fds[1].fd);
		serve_dockerd_connection(d);
		_exit(0);
	}
	close(d->connection_fd);
}

/* Return: the exit status of --sync. */
static int sync_networks(struct driver *d)
{
	struct err e = { 0 };

	dockerd_gate_set_interactive();
	(void)adopt_all_docker_networks(d);
	fallback_names_replace(d);
	if (engines_sync_networks(d->host_conf, &e) >= 0)
		return EXIT_SUCCESS;
	escape_print_line(stderr, "heddle: %s", e.msg);
	if (*e.details)
		escape_print_line(stderr, "heddle: %s", e.details);

	return EXIT_FAILURE;
}

int main(int argc, char **argv)
{
	const char *arg = argc > 1 ? argv[1] : NULL;
	const int n_activated = socket_activation_take_fds(NULL);
	const bool may_be_version_query = argc == 1 && n_activated == 0 &&
					  !helper_is_started_implicitly();
	struct host_conf host_conf;
	struct driver d = { .host_conf = &host_conf, .dockerd_socket = DOCKERD_SOCKET };
	struct pollfd fds[2];
	int r;

	if (may_be_version_query && access(SYSTEMD_BOOTED_DIR, F_OK) == 0)
		return helper_print_version("heddle-docker");
	if (argc == 3 && strcmp(arg, RESOLVER_OPTION) == 0)
		return resolver_main(argv[2]);
	host_conf_init(&host_conf);
	(void)podman_network_dir_update(&host_conf, PODMAN_BACKEND_CONFIGURED);
	(void)setenv("PATH", DEFAULT_EXEC_PATH, 0);
	/* The plugins create interfaces in the host's own namespace (endpoint.c). */
	(void)setenv("CNI_NETNS_OVERRIDE", "1", 1);
	signal(SIGPIPE, SIG_IGN);
	if (arg && strcmp(arg, "--watch") == 0) {
		/* It only shows that a watcher runs, and is held until the process ends. */
		(void)lock_acquire(DOCKER_WATCHER_LOCK, WATCHER_LOCK_MS);
		driver_watch_docker_events(&d);
	}
	if (arg && strcmp(arg, "--sync") == 0)
		return sync_networks(&d);
	if (argc > 2 || (arg && *arg != '/')) {
		fputs("usage: heddle-docker [/PATH/TO/SOCKET | --sync | --watch]\n", stderr);
		return EXIT_FAILURE;
	}
	if (n_activated == 0 && docker_mirror_check_enabled(NULL) == -EPERM) {
		fputs("heddle-docker: not started: /etc/heddle/netd.conf has docker-socket = off\n",
		      stderr);
		return helper_print_version("heddle-docker");
	}
	r = open_driver_sockets(arg, n_activated, fds);
	if (r == -EADDRINUSE && may_be_version_query)
		return helper_print_version("heddle-docker");
	if (r < 0) {
		report_listen_failure(arg ? arg : PLUGIN_SOCKET, r);
		return EXIT_FAILURE;
	}
	/* At boot no container is attached yet, so networks can be renamed. */
	fallback_names_finish_renames(&d);
	netd_wait_init();
	while (driver_poll_and_reap(fds, ARRAY_SIZE(fds), -1) >= 0)
		for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
			if (fds[i].revents & POLLIN)
				accept_dockerd_connection(&d, fds, i > 0);

	return EXIT_FAILURE;
}
