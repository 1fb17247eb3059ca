/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * heddle-users - attach rootless containers to the host's networks
 *
 * This is the only heddle program that acts for unprivileged users. systemd starts it on the first
 * request (init/heddle-users.socket). Each request is served by its own process. One more process
 * detaches dead containers, and another forwards published ports.
 *
 *	libexec/users/request.h  parsing and validation
 *	libexec/users/caller.h  peer credentials, namespace ownership
 *	host/users/users-acl.h  the administrator's ACL
 *	libexec/users/attach.h  attach and detach, with the code of `heddle attach`
 *	libexec/users/port-forward.h  DNAT of published ports
 *	libexec/users/read-only-requests.h  read-only requests
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "host/base/paths.h"
#include "host/engines/podman-network-dir.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/helper-daemon.h"
#include "lib/base/socket-activation.h"
#include "lib/base/tied-child.h"
#include "lib/cni/error.h"
#include "lib/kernel/nl.h"
#include "libexec/users/attach.h"
#include "libexec/users/caller.h"
#include "libexec/users/port-forward.h"
#include "libexec/users/request.h"
#include "libexec/users/read-only-requests.h"

#define REQUEST_S	      5	 /* send and receive timeout */
#define MAX_REQUESTS	      64 /* concurrent; beyond this, one per user */
#define MAX_REQUESTS_PER_USER 16 /* concurrent; more are refused */
#define WORKER_SLOTS	      1024
#define STOP_S		      20 /* grace period for running requests at shutdown */

/* ---- requests and responses on the socket ---------------------------------- */

#define DEFAULT_SNDBUF 100000 /* bytes that fit the default send buffer */

/*
 * Dequeue the request that user_request_receive() has peeked at, and receive its descriptor.
 * @ret: owned by the caller; -1: none
 *
 * Return: 0; -EINVAL if more than one was passed.
 */
static int receive_passed_fd(int fd, int *ret, struct err *e)
{
	union {
		char buf[CMSG_SPACE(sizeof(int))];
		struct cmsghdr align;
	} control;
	char byte;
	struct iovec iov = { .iov_base = &byte, .iov_len = 1 };
	struct msghdr m = { .msg_iov = &iov,
			    .msg_iovlen = 1,
			    .msg_control = control.buf,
			    .msg_controllen = sizeof(control.buf) };
	const struct cmsghdr *c;

	if (recvmsg(fd, &m, MSG_CMSG_CLOEXEC) <= 0)
		return err_sys(e, errno, "receive the request's descriptor");
	c = CMSG_FIRSTHDR(&m);
	*ret = -1;
	/*
	 * The kernel closes descriptors that did not fit; the others close when this process exits.
	 */
	if ((m.msg_flags & MSG_CTRUNC) ||
	    (c && (c->cmsg_level != SOL_SOCKET || c->cmsg_type != SCM_RIGHTS ||
		   c->cmsg_len != CMSG_LEN(sizeof(int)))))
		return err_msg(e, EINVAL, "a request may carry at most one descriptor");
	if (c)
		memcpy(ret, CMSG_DATA(c), sizeof(int));

	return 0;
}

/* Send {"result": …}, or {"error": …} if @result is NULL. Send errors are ignored. */
static void send_json_response(int fd, json_t *result, const struct err *error)
{
	AUTO_JSON json_t *answer = json_object(), *why = json_object();
	AUTO_FREE char *text = NULL;
	int size;

	if (!result)
		(void)cni_error_to_json(error, why);
	json_object_set(answer, result ? "result" : "error", result ? result : why);
	text = json_dumps(answer, JSON_COMPACT);
	if (!text)
		return;
	/* The response is a single packet, and is large if the user has many containers. */
	size = (int)strlen(text);
	if (size > DEFAULT_SNDBUF)
		(void)setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &size, sizeof(size));
	(void)send(fd, text, strlen(text), MSG_NOSIGNAL);
}

/* ---- one request --------------------------------------------------------- */

static int dispatch_user_request(const struct host_conf *host_conf, int fd, const struct caller *c,
				 json_t **ret, struct err *e)
{
	static struct request rq;
	int netns = -1, r = user_request_receive(fd, &rq, e);

	/*
	 * Discard other packets without receiving their descriptors, so that no file system can
	 * block us in close(). An unread packet would give the client ECONNRESET before the
	 * response.
	 */
	if (r == 0 && rq.method == REQUEST_ATTACH)
		r = receive_passed_fd(fd, &netns, e);
	else
		(void)recv(fd, &(char){ 0 }, 1, MSG_DONTWAIT);
	if (r < 0)
		return r;
	switch (rq.method) {
	case REQUEST_NETWORK:
		return show_permitted_network(host_conf, c, &rq, ret, e);
	case REQUEST_NETWORKS:
		return show_permitted_networks(host_conf, c, ret, e);
	case REQUEST_CONTAINERS:
		return show_user_containers(host_conf, c, &rq, ret, e);
	case REQUEST_WHY:
		return diagnose_user_connection(host_conf, c, &rq, ret, e);
	case REQUEST_DETACH:
		r = detach_user_container(host_conf, c, &rq, e);
		break;
	case REQUEST_ATTACH:
		r = attach_user_container(host_conf, c, &rq, netns, ret, e);
		/* Podman starts its proxy once it has the response. */
		if (r > 0 && port_forward_wait_until_closed(e) < 0) {
			(void)detach_user_container(host_conf, c, &rq, NULL);
			r = -ETIMEDOUT;
		}
		break;
	}
	if (r < 0)
		return r;
	port_forward_wake_reconciler();
	fprintf(stderr, "%s: %s %s %s\n", c->name,
		rq.method == REQUEST_DETACH ? "detached" : "attached", rq.container_id, rq.network);

	return 0;
}

static void serve_user_connection(const struct host_conf *host_conf, int fd)
{
	const struct timeval wait = { .tv_sec = REQUEST_S };
	AUTO(caller_clear) struct caller c = { 0 };
	AUTO_JSON json_t *result = NULL;
	struct err e = { 0 };
	int r;

	(void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait));
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof(wait));
	r = caller_from_socket(fd, &c, &e);
	if (r == 0)
		r = dispatch_user_request(host_conf, fd, &c, &result, &e);
	if (r == 0 && !result)
		result = json_object();
	/* The message may quote the user's input, which must not be able to forge a log line. */
	for (char *end = e.msg; (end = strchr(end, '\n'));)
		*end = ' ';
	if (r < 0)
		escape_print_line(stderr, "%s: refused: %s", c.name ? c.name : "?", e.msg);
	send_json_response(fd, r < 0 ? NULL : result, &e);
}

/* ---- detaching dead containers --------------------------------------------- */

#define RETRY_MS 1000 /* after a failure, or while a container is locked */

/* Sweep in a child process, whose exit releases everything it opened. Return: true on success. */
static bool sweep_dead_containers(const struct host_conf *host_conf)
{
	struct err e = { 0 };
	int status = -1;
	pid_t child = fork();

	if (child == 0) {
		int r = detach_dead_containers(host_conf, &e);

		if (r < 0 && r != -EAGAIN)
			fprintf(stderr, "heddle-users: cannot detach exited containers: %s\n",
				e.msg);
		_exit(r < 0);
	}
	if (child > 0)
		(void)waitpid(child, &status, 0);
	port_forward_wake_reconciler();

	return status == 0;
}

static void on_nsid_event(const struct nlmsghdr *report, void *ended)
{
	*(bool *)ended |= report->nlmsg_type == RTM_DELNSID;
}

/* Return: whether a namespace was deleted, or notifications were lost. */
static bool drain_nsid_events(int fd)
{
	bool ended = false;

	return nl_drain_events(fd, on_nsid_event, &ended) < 0 || ended;
}

/*
 * Sweep now and whenever a namespace is deleted. Returns, with an errno, only if it cannot listen.
 */
static int watch_netns_deletions(const struct host_conf *host_conf, struct err *e)
{
	AUTO_FD int fd = nl_subscribe(NETLINK_ROUTE, 1u << (RTNLGRP_NSID - 1));
	struct pollfd reports = { .fd = fd, .events = POLLIN };

	if (fd < 0)
		return err_sys(e, -fd, "watch for deleted network namespaces");
	for (;;) {
		bool done = sweep_dead_containers(host_conf);

		while (poll(&reports, 1, done ? -1 : RETRY_MS) != 0 && !drain_nsid_events(fd))
			;
	}
}

/* ---- the accept loop ------------------------------------------------------- */

struct heddle_users {
	const struct host_conf *host_conf;
	int listen_fd;
	pid_t watcher_pid;   /* watches for deleted namespaces */
	pid_t forwarder_pid; /* forwards published ports */
	struct {
		pid_t pid; /* 0: free */
		uid_t uid;
	} workers[WORKER_SLOTS];
};

static volatile sig_atomic_t stop_requested;

/*
 * Return: the number of running workers. Exits if the watcher or the forwarder has died, so that
 * systemd restarts the service.
 */
static int reap_workers(struct heddle_users *u)
{
	int n = 0;
	pid_t pid;

	while ((pid = waitpid(-1, NULL, WNOHANG)) > 0) {
		if (pid == u->watcher_pid || pid == u->forwarder_pid)
			exit(EXIT_FAILURE);
		for (int i = 0; i < WORKER_SLOTS; i++)
			if (u->workers[i].pid == pid)
				u->workers[i].pid = 0;
	}
	for (int i = 0; i < WORKER_SLOTS; i++)
		n += u->workers[i].pid != 0;

	return n;
}

/*
 * Forks a tied child with default signal handling.  The caller has blocked SIGTERM, so an early one
 * cannot reach the parent's handler in the child.  Return: as tied_child_fork().
 */
static pid_t fork_worker(void)
{
	const pid_t child = tied_child_fork(&(struct tied_child){ .death_signal = SIGTERM });
	sigset_t none;

	if (child != 0)
		return child;
	sigemptyset(&none);
	(void)signal(SIGCHLD, SIG_DFL);
	(void)signal(SIGTERM, SIG_DFL);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);

	return 0;
}

/*
 * Some users may occupy all shared slots, by idling or by passing descriptors that block in
 * close(). A user without a running request still gets a slot, and so is not starved.
 *
 * Return: a free slot, or -1.
 */
static int find_worker_slot(const struct heddle_users *u, uid_t uid)
{
	int slot = -1, n_total = 0, n_of_user = 0;

	for (int i = 0; i < WORKER_SLOTS; i++) {
		if (u->workers[i].pid == 0) {
			slot = i;
			continue;
		}
		n_total++;
		n_of_user += u->workers[i].uid == uid;
	}

	if (n_of_user >= (n_total < MAX_REQUESTS ? MAX_REQUESTS_PER_USER : 1))
		return -1;
	return slot;
}

static void accept_user_connection(struct heddle_users *u)
{
	AUTO_FD int fd = accept4(u->listen_fd, NULL, NULL, SOCK_CLOEXEC);
	struct ucred peer;
	socklen_t len = sizeof(peer);
	int slot;
	pid_t child;

	if (fd < 0 || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) < 0)
		return;
	slot = find_worker_slot(u, peer.uid);
	child = -1;
	if (slot >= 0)
		child = fork_worker();
	if (child == 0) {
		close(u->listen_fd);
		serve_user_connection(u->host_conf, fd);
		_exit(EXIT_SUCCESS);
	}
	if (child < 0) {
		struct err busy;

		(void)err_cni(&busy, CNI_E_AGAIN, "you have too many concurrent requests");
		(void)err_advise(&busy, 0, ": ", "try again");
		send_json_response(fd, NULL, &busy);
		return;
	}
	u->workers[slot].pid = child;
	u->workers[slot].uid = peer.uid;
}

/* Both SIGCHLD and SIGTERM interrupt ppoll(). */
static void on_sigterm_or_sigchld(int signal)
{
	if (signal == SIGTERM)
		stop_requested = 1;
}

/* Return: 0 after SIGTERM. New clients queue in the socket, which systemd keeps open. */
static int run_accept_loop(struct heddle_users *u, struct err *e)
{
	const struct sigaction wake = { .sa_handler = on_sigterm_or_sigchld };
	const struct timespec second = { .tv_sec = 1 };
	struct pollfd request = { .fd = u->listen_fd, .events = POLLIN };
	sigset_t blocked, none;
	int r;

	sigemptyset(&none);
	sigemptyset(&blocked);
	sigaddset(&blocked, SIGCHLD);
	sigaddset(&blocked, SIGTERM);
	if (sigaction(SIGCHLD, &wake, NULL) < 0 || sigaction(SIGTERM, &wake, NULL) < 0 ||
	    sigprocmask(SIG_BLOCK, &blocked, NULL) < 0)
		return err_sys(e, errno, "set up signal handling");
	r = port_forward_create_eventfd(e);
	if (r < 0)
		return r;
	u->watcher_pid = fork_worker();
	if (u->watcher_pid == 0) {
		close(u->listen_fd);
		return watch_netns_deletions(u->host_conf, e);
	}
	if (u->watcher_pid < 0)
		return err_sys(e, -u->watcher_pid, "start a child");
	u->forwarder_pid = fork_worker();
	if (u->forwarder_pid == 0) {
		close(u->listen_fd);
		port_forward_run_reconciler(u->host_conf);
	}
	if (u->forwarder_pid < 0)
		return err_sys(e, -u->forwarder_pid, "start a child");
	while (!stop_requested) {
		const bool full = reap_workers(u) == WORKER_SLOTS;

		if (ppoll(&request, full ? 0 : 1, NULL, &none) > 0)
			accept_user_connection(u);
	}
	for (int i = 0; i < STOP_S && reap_workers(u) > 0; i++)
		(void)ppoll(NULL, 0, &second, &none);

	return 0;
}

/* The socket that systemd has made. */
static int get_systemd_listen_socket(int n_activated, struct err *e)
{
	const int fd = SOCKET_ACTIVATION_FIRST_FD;
	int type = 0, listens = 0;
	socklen_t len = sizeof(int);
	int r;

	if (n_activated != 1 || getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &len) < 0 ||
	    getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &len) < 0 ||
	    type != SOCK_SEQPACKET || !listens) {
		r = err_msg(e, EINVAL, "systemd starts this program");
		return err_advise(e, r, ": ", "systemctl enable --now heddle-users.socket");
	}

	return fd;
}

int main(int argc, char **)
{
	const int n_activated = socket_activation_take_fds(NULL);
	struct host_conf host_conf;
	struct heddle_users u = { .host_conf = &host_conf };
	struct err e = { 0 };
	int r;

	if (argc == 1 && n_activated == 0 && !helper_is_started_implicitly())
		return helper_print_version("heddle-users");
	stderr_escape_control_chars();
	host_conf_init(&host_conf);
	(void)podman_network_dir_update(&host_conf, PODMAN_BACKEND_CONFIGURED);
	r = u.listen_fd = get_systemd_listen_socket(n_activated, &e);
	if (r >= 0)
		r = run_accept_loop(&u, &e);
	if (r < 0)
		fprintf(stderr, "heddle-users: %s\n", e.msg);

	return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
