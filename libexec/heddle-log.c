/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * heddle-log - writes the connections that allow-lists refuse to the networks' logs
 *
 *	heddle-log --daemon | --foreground
 *
 * The first ADD on a network with a list starts it (lib/firewall/lists/allow-logger.h), and it exits
 * when no such network has a container, or when its program file is gone.  This process keeps the
 * sockets and the files, and leaves the packets to a confined child (log/parser.h).  Without arguments
 * it prints its version.
 *
 * Exit status: 0, also if a logger is running already; 1 for a wrong argument; or 69, after which
 * systemd does not restart it, with the reason on standard error.
 */
#include <errno.h>
#include <limits.h>
#include <linux/netlink.h>
#include <malloc.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <syslog.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/helper-daemon.h"
#include "lib/base/lock.h"
#include "lib/base/strlist.h"
#include "lib/base/subprocess.h"
#include "lib/base/unix-socket.h"
#include "lib/cni/cni.h"
#include "lib/firewall/lists/allow-logger.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "libexec/log/parser.h"
#include "libexec/log/watch.h"

#define FOREGROUND   "--foreground"
#define UPGRADE	     "--upgrade" /* follows it when a logger runs its successor */
#define START_LOCK   "log start"
#define START_MS     5000
#define REQUEST_MS   5000    /* from a client's connect() to its request */
#define PAUSE_MS     50	     /* between two batches of a network, which bounds a flood's cost */
#define SYNC_BATCHES 16	     /* more than a socket holds */
#define CHECK_MS     5000    /* between two checks for containers */
#define ADD_MS	     30000   /* from an ADD's request until its port must be on the bridge */
#define PRUNE_MS     3600000 /* between two calls of allow_log_prune() */

struct logger {
	int listener;
	char socket_path[PATH_MAX], binary_path[PATH_MAX];
	ino_t socket_ino, binary_ino;
	struct nl *rtnl, *nft;
	bool has_nflog, lacks_binary;
	struct parser parser;
	struct watch watches[ALLOW_LOG_FILES];
	size_t n_watches;
	int64_t check_at_ms, prune_at_ms;
};

/* Return: 0 if there is no such file. */
static ino_t get_inode(const char *path)
{
	struct stat st;

	return stat(path, &st) < 0 ? 0 : st.st_ino;
}

/* ---- watches --------------------------------------------------------------- */

static void drain_watch(struct logger *l, struct watch *w)
{
	for (int i = 0; i < SYNC_BATCHES && watch_read(w, &l->parser, l->nft); i++)
		;
}

static void remove_watch(struct logger *l, struct watch *w)
{
	drain_watch(l, w);
	watch_stop(w);
	*w = l->watches[--l->n_watches];
}

/* A watch whose log has been deleted is removed.  Return: NULL if there is none. */
static struct watch *find_watch(struct logger *l, const char *network)
{
	for (struct watch *w = l->watches; w < l->watches + l->n_watches; w++) {
		if (strcmp(w->network, network) != 0)
			continue;
		if (allow_log_reload(&w->log) == 0)
			return w;
		remove_watch(l, w);
		break;
	}

	return NULL;
}

static struct watch *add_watch(struct logger *l, const char *network)
{
	AUTO(strlist_clear) struct strlist in_use = { 0 };
	struct watch w = { .log = ALLOW_LOG_CLOSED };
	int r;

	for (size_t i = 0; i < l->n_watches; i++)
		strlist_add(&in_use, l->watches[i].network);
	if (l->n_watches < ARRAY_SIZE(l->watches))
		r = allow_log_create(network, &in_use, &w.log);
	else
		r = -EDQUOT;
	if (r < 0) {
		syslog(LOG_WARNING, "cannot create the log of network %s: %s", network,
		       r == -EDQUOT ? "too many networks have one" : strerror(-r));
		return NULL;
	}
	snprintf(w.network, sizeof(w.network), "%s", network);
	watch_start(&w, l->has_nflog);
	l->watches[l->n_watches] = w;
	if (l->n_watches == 0)
		l->check_at_ms = clock_ms() + CHECK_MS;

	return &l->watches[l->n_watches++];
}

/* Continue what a logger that died, or the one before an upgrade, has watched. */
static void resume_watches(struct logger *l, bool has_died)
{
	AUTO(strlist_clear) struct strlist networks = { 0 };

	allow_log_list_networks(&networks);
	for (size_t i = 0; i < networks.count; i++) {
		AUTO(allow_log_close) struct allow_log log = ALLOW_LOG_CLOSED;

		if (allow_log_open(networks.items[i], &log) < 0 ||
		    !log.header.logger_state.heartbeat_us)
			continue;
		if (!has_died) {
			log.header.logger_state.heartbeat_us = 0;
			allow_log_save_source(&log);
		}
		(void)add_watch(l, networks.items[i]);
	}
}

/* ---- requests -------------------------------------------------------------- */

static void record_holder(struct watch *w, const struct allow_logger_request *rq)
{
	struct allow_log_source *source = &w->log.header.logger_state;
	struct allow_log_entry address_owner = { .last_seen_us = allow_log_now(),
						 .kind = ALLOW_LOG_HOLDER,
						 .container = rq->container };

	w->last_plugin_request_ms = clock_ms();
	snprintf(source->bridge, sizeof(source->bridge), "%.15s", rq->bridge);
	allow_log_save_source(&w->log);
	allow_log_set_mode(&w->log, rq->mode);
	for (size_t i = 0; i < rq->n_addresses && i < ARRAY_SIZE(rq->addresses); i++) {
		address_owner.container_ip = rq->addresses[i];
		allow_log_add(&w->log, &address_owner);
	}
}

/*
 * A plugin that has stopped waiting has loaded its rules without a group that is new since
 * @requested_us.  The next one that gets a response adds it.
 */
static void record_coverage(struct watch *w, int64_t requested_us, bool has_responded)
{
	struct allow_log_source *source = &w->log.header.logger_state;

	if (has_responded ? source->gapless_since_us != INT64_MAX
			  : source->gapless_since_us < requested_us)
		return;
	source->gapless_since_us = has_responded ? allow_log_now() : INT64_MAX;
	allow_log_save_source(&w->log);
}

/* Only root can connect. */
static void serve_client(struct logger *l)
{
	AUTO_FD int client = accept4(l->listener, NULL, NULL, SOCK_CLOEXEC);
	const int64_t requested_us = allow_log_now();
	struct allow_logger_request rq;
	bool has_responded;
	struct watch *w;

	if (client < 0 || poll(&(struct pollfd){ client, POLLIN }, 1, REQUEST_MS) <= 0 ||
	    recv(client, &rq, sizeof(rq), MSG_DONTWAIT) != sizeof(rq) ||
	    !memchr(rq.network, 0, sizeof(rq.network)) ||
	    cni_validate_id(rq.network, "network", CNI_E_CONFIG, NULL) < 0)
		return;
	w = find_watch(l, rq.network);
	if (w)
		drain_watch(l, w);
	if (rq.mode != ALLOW_LOG_NO_LIST) {
		if (!w)
			w = add_watch(l, rq.network);
		if (w)
			record_holder(w, &rq);
	}
	has_responded = send(client, "", 1, MSG_DONTWAIT | MSG_NOSIGNAL) == 1;
	allow_logger_clear_stuck();
	if (w && rq.mode != ALLOW_LOG_NO_LIST)
		record_coverage(w, requested_us, has_responded);
}

/* ---- housekeeping ---------------------------------------------------------- */

static bool is_in_use(const struct watch *w, const struct link_list *links)
{
	const struct link *bridge = links->list, *end = links->list + links->count;

	while (bridge < end && strcmp(bridge->name, w->log.header.logger_state.bridge) != 0)
		bridge++;
	if (bridge == end || w->log.header.list_mode == ALLOW_LOG_NO_LIST)
		return false;
	for (const struct link *port = links->list; port < end; port++)
		if (port->master == bridge->index && strcmp(port->kind, "veth") == 0)
			return true;

	return clock_ms() < w->last_plugin_request_ms + ADD_MS;
}

static void remove_unused_watches(struct logger *l)
{
	AUTO(link_list_clear) struct link_list links = { 0 };

	if (link_list_all(l->rtnl, &links, NULL) < 0)
		return;
	for (size_t i = l->n_watches; i-- > 0;) {
		struct watch *w = &l->watches[i];

		if (allow_log_reload(&w->log) < 0 || !is_in_use(w, &links)) {
			remove_watch(l, w);
			continue;
		}
		w->log.header.logger_state.heartbeat_us = allow_log_now();
		allow_log_save_source(&w->log);
	}
}

/*
 * The sockets close, and the new program binds the same groups.  Return: false if the file was also
 * missing at the last check, as after a downgrade; an installer may delete it before it writes.
 */
static bool follow_binary(struct logger *l)
{
	const ino_t inode = get_inode(l->binary_path);
	const bool was_missing = l->lacks_binary;

	l->lacks_binary = !inode;
	if (inode == l->binary_ino)
		return true;
	for (size_t i = 0; i < l->n_watches; i++)
		drain_watch(l, &l->watches[i]);
	if (!inode)
		return !was_missing;
	parser_stop(&l->parser);
	execl(l->binary_path, l->binary_path, FOREGROUND, UPGRADE, NULL);
	syslog(LOG_WARNING, "cannot run %s: %m", l->binary_path);

	return true;
}

/* Return: whether the logger is still needed.  Without its socket, the next ADD starts another. */
static bool run_housekeeping(struct logger *l)
{
	if (get_inode(l->socket_path) != l->socket_ino)
		return false;
	remove_unused_watches(l);
	if (clock_ms() >= l->prune_at_ms) {
		allow_log_prune();
		l->prune_at_ms = clock_ms() + PRUNE_MS;
	}
	if (l->n_watches == 0) {
		(void)unlink(l->socket_path);
		(void)rmdir(allow_log_dir());
		return false;
	}
#ifdef __GLIBC__
	/* glibc would keep the megabytes that reading a log's tables has needed. */
	(void)malloc_trim(0);
#endif
	l->check_at_ms = clock_ms() + CHECK_MS;

	return follow_binary(l);
}

/* ---- the process ----------------------------------------------------------- */

static void wait_and_serve(struct logger *l)
{
	struct pollfd fds[1 + ARRAY_SIZE(l->watches)] = { { l->listener, POLLIN } };
	const int64_t now = clock_ms();
	int64_t until = l->check_at_ms;

	for (size_t i = 0; i < l->n_watches; i++) {
		const struct watch *w = &l->watches[i];
		const bool is_paused = now < w->paused_until_ms;

		fds[1 + i] = (struct pollfd){ is_paused ? -1 : w->nflog_fd, POLLIN };
		if (is_paused && w->paused_until_ms < until)
			until = w->paused_until_ms;
	}
	if (poll(fds, 1 + l->n_watches, until > now ? (int)(until - now) : 0) <= 0)
		return;
	for (size_t i = 0; i < l->n_watches; i++)
		if (fds[1 + i].revents) {
			(void)watch_read(&l->watches[i], &l->parser, l->nft);
			l->watches[i].paused_until_ms = clock_ms() + PAUSE_MS;
		}
	if (fds[0].revents)
		serve_client(l);
}

/* Return: 1; 0 if another logger is running; or a negative errno. */
static int open_logger(struct logger *l, struct err *e)
{
	AUTO_FD int lock = lock_acquire(START_LOCK, START_MS);
	int r;

	if (lock < 0)
		r = lock;
	else
		r = file_make_dirs(allow_log_dir(), 0700);
	snprintf(l->socket_path, sizeof(l->socket_path), "%s/" ALLOW_LOGGER_SOCKET,
		 allow_log_dir());
	if (r == 0)
		r = l->listener = unix_socket_listen(l->socket_path, SOCK_SEQPACKET);
	if (r == -EADDRINUSE)
		return 0;
	if (r < 0)
		return err_sys(e, -r, "listen at %s", l->socket_path);
	l->socket_ino = get_inode(l->socket_path);
	allow_logger_clear_stuck();
	r = sibling_program_path(ALLOW_LOGGER_NAME, l->binary_path, e);
	if (r < 0)
		return r;
	r = nl_open(NETLINK_ROUTE, &l->rtnl, e);
	if (r < 0)
		return r;
	r = nl_open(NETLINK_NETFILTER, &l->nft, e);
	if (r < 0)
		return r;
	l->binary_ino = get_inode(l->binary_path);
	l->has_nflog = nflog_is_supported(l->nft);

	return 1;
}

[[noreturn]] static void run_logger(struct logger *l, bool is_upgrade)
{
	(void)parser_start(&l->parser);
	resume_watches(l, !is_upgrade);
	/* The plugin that has started the logger sends its request only now. */
	l->check_at_ms = clock_ms() + (l->n_watches > 0 ? CHECK_MS : ADD_MS);
	do
		wait_and_serve(l);
	while (clock_ms() < l->check_at_ms || run_housekeeping(l));
	/* The parser would exit by itself, but systemd may first report it as left over. */
	parser_stop(&l->parser);
	_exit(0);
}

int main(int argc, char **argv)
{
	const bool background = argc == 2 && strcmp(argv[1], HELPER_DAEMON_OPTION) == 0;
	const bool foreground = argc >= 2 && strcmp(argv[1], FOREGROUND) == 0;
	static struct logger l;
	struct err e = { 0 };
	pid_t child = 0;
	int r;

	if (argc == 1)
		return helper_print_version(ALLOW_LOGGER_NAME);
	if (!background && !foreground) {
		fprintf(stderr, "usage: " ALLOW_LOGGER_NAME " --daemon | " FOREGROUND "\n");
		return 1;
	}
	/* A daemon must not keep the locks and pipes that the plugin has inherited. */
	closefrom(STDERR_FILENO + 1);
	openlog(ALLOW_LOGGER_NAME, LOG_PID, LOG_DAEMON);
	r = open_logger(&l, &e);
	if (r > 0 && background) {
		child = fork();
		if (child < 0)
			r = err_sys(&e, errno, "start a child");
	}
	if (r < 0)
		fprintf(stderr, ALLOW_LOGGER_NAME ": %s\n", e.msg);
	if (r <= 0 || child > 0)
		return r < 0 ? EX_UNAVAILABLE : 0;
	if (background)
		helper_daemonize();
	else
		helper_sd_notify("READY=1", -1);
	run_logger(&l, argc > 2 && strcmp(argv[2], UPGRADE) == 0);
}
