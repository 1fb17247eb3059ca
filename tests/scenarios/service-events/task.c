// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * task - the server of a service's task
 *
 *	task HOST START_MS STOP_MS
 *
 * Starts to listen on TCP and UDP port 80 after START_MS.  A request is REQUEST_SIZE bytes.  The
 * response is a line with the request and the task's name: HOST, a slash, and a number that differs
 * for each process.  At SIGTERM the task closes all its sockets, and exits STOP_MS later.
 */
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#define PORT	     80
#define REQUEST_SIZE 8
#define FDS_MAX	     1000

enum { FD_SIGNAL, FD_TCP, FD_UDP, FD_FIRST_CONNECTION };

static char task_name[64];

static int check(int r, const char *call)
{
	if (r < 0) {
		perror(call);
		exit(1);
	}

	return r;
}

static int open_server_socket(int type)
{
	struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons(PORT) };
	int fd = check(socket(AF_INET, type, 0), "socket");

	check(bind(fd, (struct sockaddr *)&address, sizeof(address)), "bind");
	if (type == SOCK_STREAM)
		check(listen(fd, FDS_MAX), "listen");

	return fd;
}

/* Answers one request, by TCP or UDP.  Return: 0, or -1 if the connection has ended. */
static int answer_request(int fd)
{
	struct sockaddr_in peer;
	socklen_t peer_size = sizeof(peer);
	char request[REQUEST_SIZE], response[128];
	int size;

	if (recvfrom(fd, request, sizeof(request), MSG_WAITALL, (struct sockaddr *)&peer,
		     &peer_size) != REQUEST_SIZE)
		return -1;
	size = snprintf(response, sizeof(response), "%.*s %s\n", REQUEST_SIZE, request, task_name);
	if (sendto(fd, response, (size_t)size, MSG_NOSIGNAL, (struct sockaddr *)&peer, peer_size) <
	    0)
		return -1;

	return 0;
}

static void serve_until_signal(int signal_fd)
{
	static struct pollfd fds[FDS_MAX];
	nfds_t count = FD_FIRST_CONNECTION;

	for (size_t i = 0; i < FDS_MAX; i++)
		fds[i].events = POLLIN;
	fds[FD_SIGNAL].fd = signal_fd;
	fds[FD_UDP].fd = open_server_socket(SOCK_DGRAM);
	fds[FD_TCP].fd = open_server_socket(SOCK_STREAM);

	while (!fds[FD_SIGNAL].revents) {
		check(poll(fds, count, -1), "poll");
		if (fds[FD_UDP].revents)
			(void)answer_request(fds[FD_UDP].fd);
		for (nfds_t i = count - 1; i >= FD_FIRST_CONNECTION; i--) {
			if (!fds[i].revents || answer_request(fds[i].fd) == 0)
				continue;
			close(fds[i].fd);
			fds[i] = fds[--count];
		}
		if (fds[FD_TCP].revents && count < FDS_MAX)
			fds[count++].fd = check(accept(fds[FD_TCP].fd, NULL, NULL), "accept");
	}
	for (nfds_t i = FD_TCP; i < count; i++)
		close(fds[i].fd);
}

static void sleep_ms(const char *ms)
{
	(void)poll(NULL, 0, (int)strtol(ms, NULL, 10));
}

int main(int argc, char **argv)
{
	unsigned int number;
	sigset_t signals;

	if (argc != 4) {
		fputs("usage: task HOST START_MS STOP_MS\n", stderr);
		return 2;
	}
	check((int)getrandom(&number, sizeof(number), 0), "getrandom");
	snprintf(task_name, sizeof(task_name), "%.32s/%08x", argv[1], number);
	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	check(sigprocmask(SIG_BLOCK, &signals, NULL), "sigprocmask");

	sleep_ms(argv[2]);
	serve_until_signal(check(signalfd(-1, &signals, 0), "signalfd"));
	sleep_ms(argv[3]);

	return 0;
}
