/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * probe - a server that says who it is and who asked, and its client
 *
 *	probe				wait for a signal
 *	probe serve PORT		TCP and UDP, IPv4 and IPv6
 *	probe ask MS TARGET...		ask all at once, and print a line for each
 *	probe watch MS TARGET...	ask until SIGTERM, print "lost N of M", and to stderr when and why
 *
 * A target is "tcp/ADDRESS/PORT" or "udp/...".  Its line is "TARGET HOST CLIENT", or "TARGET -"
 *after MS milliseconds without an answer.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

static size_t who(const struct sockaddr_in6 *from, char *text, size_t size)
{
	char host[64] = "", client[INET6_ADDRSTRLEN] = "";

	gethostname(host, sizeof(host) - 1);
	inet_ntop(AF_INET6, &from->sin6_addr, client, sizeof(client));

	return (size_t)snprintf(text, size, "%s %s\n", host,
				strncmp(client, "::ffff:", 7) == 0 ? client + 7 : client);
}

static int open_server(int type, const char *port)
{
	struct sockaddr_in6 at = { .sin6_family = AF_INET6,
				   .sin6_port = htons((uint16_t)atoi(port)) };
	int fd = socket(AF_INET6, type, 0), on = 1, off = 0;

	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
	if (bind(fd, (struct sockaddr *)&at, sizeof(at)) < 0 ||
	    (type == SOCK_STREAM && listen(fd, 64) < 0))
		exit(EXIT_FAILURE);

	return fd;
}

static _Noreturn void serve(const char *port)
{
	struct pollfd fds[] = { { open_server(SOCK_STREAM, port), POLLIN, 0 },
				{ open_server(SOCK_DGRAM, port), POLLIN, 0 } };

	for (;;) {
		struct sockaddr_in6 from;
		socklen_t len = sizeof(from);
		char text[2048];
		int fd;

		poll(fds, 2, -1);
		if (fds[0].revents &&
		    (fd = accept(fds[0].fd, (struct sockaddr *)&from, &len)) >= 0) {
			(void)!write(fd, text, who(&from, text, sizeof(text)));
			close(fd);
		}
		len = sizeof(from);
		if (fds[1].revents &&
		    recvfrom(fds[1].fd, text, sizeof(text), 0, (struct sockaddr *)&from, &len) >= 0)
			sendto(fds[1].fd, text, who(&from, text, sizeof(text)), 0,
			       (struct sockaddr *)&from, len);
	}
}

struct question {
	const char *target;
	char answer[256];
	int error; /* 0: no answer in time */
};

/* An IPv4 address as one of IPv6, so that one kind of socket is enough. Return:
 * the socket, or -1.
 */
static int ask_one(const char *target)
{
	char *copy = strdup(target), *port = copy, text[INET6_ADDRSTRLEN + 8];
	const char *proto = strsep(&port, "/"), *address = strsep(&port, "/");
	bool udp = strcmp(proto, "udp") == 0;
	struct sockaddr_in6 to = { .sin6_family = AF_INET6,
				   .sin6_port = htons((uint16_t)atoi(port)) };
	int fd = socket(AF_INET6, (udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_NONBLOCK, 0);

	snprintf(text, sizeof(text), "%s%s", strchr(address, ':') ? "" : "::ffff:", address);
	free(copy);
	if (inet_pton(AF_INET6, text, &to.sin6_addr) != 1 ||
	    (connect(fd, (struct sockaddr *)&to, sizeof(to)) < 0 && errno != EINPROGRESS) ||
	    (udp && send(fd, "?", 1, 0) < 0)) {
		close(fd);
		return -1;
	}

	return fd;
}

static int now_ms(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);

	return (int)(t.tv_sec % 1000000 * 1000 + t.tv_nsec / 1000000);
}

/* All at once.  @all: one for each target.  Return: how many have no answer. */
static int ask_all(int ms, char **targets, nfds_t n, struct question *all)
{
	struct pollfd *fds = calloc(n, sizeof(*fds));
	int end = now_ms() + ms, left = (int)n, silent = 0;

	for (nfds_t i = 0; i < n; i++) {
		all[i] = (struct question){ .target = targets[i], .answer = "-\n" };
		fds[i] = (struct pollfd){ ask_one(targets[i]), POLLIN, 0 };
		left -= fds[i].fd < 0;
	}
	while (left > 0 && end > now_ms() && poll(fds, n, end - now_ms()) > 0)
		for (nfds_t i = 0; i < n; i++) {
			ssize_t len;

			if (!fds[i].revents)
				continue;
			len = read(fds[i].fd, all[i].answer, sizeof(all[i].answer) - 1);
			if (len <= 0) {
				all[i].error = len < 0 ? errno : ECONNRESET;
				strcpy(all[i].answer, "-\n");
			}
			close(fds[i].fd);
			fds[i].fd = -1;
			left--;
		}
	for (nfds_t i = 0; i < n; i++) {
		silent += *all[i].answer == '-';
		if (fds[i].fd >= 0)
			close(fds[i].fd);
	}
	free(fds);

	return silent;
}

static int ask(int ms, char **targets, nfds_t n)
{
	struct question *all = calloc(n, sizeof(*all));

	ask_all(ms, targets, n, all);
	for (nfds_t i = 0; i < n; i++)
		printf("%s %s", all[i].target, all[i].answer);
	free(all);

	return 0;
}

static volatile sig_atomic_t ended;

static void on_end(int signal)
{
	(void)signal;
	ended = 1;
}

static void tell_lost(const struct question *all, nfds_t n)
{
	time_t now = time(NULL);
	char when[16];

	strftime(when, sizeof(when), "%T", localtime(&now));
	for (nfds_t i = 0; i < n; i++)
		if (*all[i].answer == '-')
			fprintf(stderr, "%s %s: %s\n", when, all[i].target,
				all[i].error ? strerror(all[i].error) : "no answer");
}

static int watch(int ms, char **targets, nfds_t n)
{
	struct question *all = calloc(n, sizeof(*all));
	long lost = 0, asked = 0;

	signal(SIGTERM, on_end);
	for (; !ended; usleep(5000)) {
		int silent = ask_all(ms, targets, n, all);

		/* The signal may have ended the wait. */
		if (ended)
			break;
		if (silent)
			tell_lost(all, n);
		lost += silent;
		asked += (long)n;
	}
	printf("lost %ld of %ld\n", lost, asked);
	free(all);

	return 0;
}

static void on_signal(int signal)
{
	(void)signal;
	_exit(0);
}

int main(int argc, char **argv)
{
	/* Pid 1 ignores signals without a handler. */
	signal(SIGTERM, on_signal);
	signal(SIGINT, on_signal);
	if (argc == 3 && strcmp(argv[1], "serve") == 0)
		serve(argv[2]);
	if (argc > 3 && strcmp(argv[1], "ask") == 0)
		return ask(atoi(argv[2]), argv + 3, (nfds_t)argc - 3);
	if (argc > 3 && strcmp(argv[1], "watch") == 0)
		return watch(atoi(argv[2]), argv + 3, (nfds_t)argc - 3);
	for (;;)
		pause();
}
