/* SPDX-License-Identifier: GPL-2.0-or-later */
/* parser - see parser.h */
#include "libexec/log/parser.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <syslog.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/confine.h"
#include "lib/base/fd-passing.h"

#define PROCESS_NAME "log-parser"
#define RESPONSE_MS  10000

/* An empty message would look like the end of the channel. */
struct response {
	uint64_t n_packets;
	struct nflog_packet packets[PARSER_BATCH];
};

static size_t get_response_size(size_t n)
{
	return offsetof(struct response, packets) + n * sizeof(struct nflog_packet);
}

[[noreturn]] static void run_parser(int channel)
{
	static const struct confinement confinement = { .name = PROCESS_NAME };
	static struct response response;

	(void)prctl(PR_SET_NAME, PROCESS_NAME);
	channel = confine_close_other_fds(channel);
	if (channel < 0 || confine_process(&confinement, NULL) < 0)
		_exit(1);
	for (;;) {
		AUTO(fd_list_close) struct fd_list fds = { .count = 0 };
		uint8_t message[NFLOG_MESSAGE_SIZE];
		ssize_t len = fd_passing_receive(channel, message, 1, &fds);

		if (len <= 0 || fds.count != 1)
			_exit(len != 0);
		response.n_packets = 0;
		while (response.n_packets < PARSER_BATCH &&
		       (len = recv(fds.fd[0], message, sizeof(message), MSG_DONTWAIT)) > 0)
			response.n_packets += nflog_parse(message, (size_t)len,
							  &response.packets[response.n_packets]);
		(void)send(channel, &response, get_response_size((size_t)response.n_packets),
			   MSG_NOSIGNAL);
	}
}

int parser_start(struct parser *p)
{
	AUTO_FD int parent_end = -1, child_end = -1;
	int pair[2];
	pid_t child;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	parent_end = pair[0];
	child_end = pair[1];
	child = fork();
	if (child < 0)
		return -errno;
	if (child == 0)
		run_parser(child_end);
	*p = (struct parser){ child, MOVE_FD(parent_end) };

	return 0;
}

void parser_stop(struct parser *p)
{
	if (!p->pid)
		return;
	(void)kill(p->pid, SIGKILL);
	(void)waitpid(p->pid, NULL, 0);
	close(p->channel_fd);
	p->pid = 0;
}

static bool is_valid_packet(const struct nflog_packet *packet)
{
	return (packet->source.family == AF_INET || packet->source.family == AF_INET6) &&
	       packet->destination.family == packet->source.family &&
	       !packet->prefix[sizeof(packet->prefix) - 1];
}

static bool call_parser(const struct parser *p, int nflog, struct response *ret)
{
	ssize_t len;

	if (fd_passing_send(p->channel_fd, "", 1, &(struct fd_list){ { nflog }, 1 }, MSG_DONTWAIT) <
		    0 ||
	    TEMP_FAILURE_RETRY(poll(&(struct pollfd){ p->channel_fd, POLLIN }, 1, RESPONSE_MS)) <=
		    0)
		return false;
	len = recv(p->channel_fd, ret, sizeof(*ret), MSG_DONTWAIT);

	return len > 0 && ret->n_packets <= PARSER_BATCH &&
	       (size_t)len == get_response_size((size_t)ret->n_packets);
}

size_t parser_read(struct parser *p, int nflog, struct nflog_packet ret[PARSER_BATCH])
{
	static struct response response;
	size_t n = 0;

	for (int tries = 0; tries < 2 && (p->pid || parser_start(p) == 0); tries++) {
		if (!call_parser(p, nflog, &response)) {
			syslog(LOG_WARNING, PROCESS_NAME " does not respond; restarting it");
			parser_stop(p);
			continue;
		}
		for (size_t i = 0; i < response.n_packets; i++)
			if (is_valid_packet(&response.packets[i]))
				ret[n++] = response.packets[i];
		break;
	}

	return n;
}
