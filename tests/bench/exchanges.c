/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * exchanges - one thread plays the client and the server of a published port, for port-relay
 *
 *	exchanges SERVER-NAMESPACE ADDRESS PORT PID...
 *
 * The server has port 80.  Prints the CPU microseconds, of this process and all PIDs, for a new TCP connection, a new UDP
 * flow, a round trip by TCP and by UDP, and a MiB of a stream.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <error.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { NEW_FLOWS = 30, ROUND_TRIPS = 200, CHUNKS_PER_MIB = 16, STREAM_MIB = 8 };

static char buffer[(1 << 20) / CHUNKS_PER_MIB];
static struct sockaddr_in published = { .sin_family = AF_INET };
static char **pids;

static int must(ssize_t result, const char *what)
{
	if (result < 0)
		error(1, errno, "%s", what);

	return (int)result;
}

static double read_cpu_us(pid_t pid)
{
	struct timespec t = {};
	clockid_t clock;

	errno = clock_getcpuclockid(pid, &clock);
	must(errno ? -1 : clock_gettime(clock, &t), "read a process's CPU time");

	return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

/* Return: the time since the last call. */
static double take_lap(void)
{
	static double last;
	const double before = last;

	last = read_cpu_us(0);
	for (char **pid = pids; *pid; pid++)
		last += read_cpu_us((pid_t)strtol(*pid, nullptr, 10));

	return last - before;
}

static int open_server(int type)
{
	const struct sockaddr_in at = { .sin_family = AF_INET, .sin_port = htons(80) };
	const int fd = must(socket(AF_INET, type, 0), "socket");

	must(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int)), "setsockopt");
	must(bind(fd, (const struct sockaddr *)&at, sizeof(at)), "bind");
	if (type == SOCK_STREAM)
		must(listen(fd, 8), "listen");

	return fd;
}

static int open_client(int type)
{
	const int fd = must(socket(AF_INET, type, 0), "socket");

	must(connect(fd, (const struct sockaddr *)&published, sizeof(published)), "connect");

	return fd;
}

/* @server: with @accepts, a listener.  Return: the server's socket. */
static int exchange_byte(int client, int server, bool accepts)
{
	struct sockaddr_in peer;
	socklen_t len = sizeof(peer);

	must(send(client, buffer, 1, 0), "send");
	if (accepts)
		server = must(accept(server, nullptr, nullptr), "accept");
	must(recvfrom(server, buffer, 1, 0, (struct sockaddr *)&peer, &len), "receive");
	must(sendto(server, buffer, 1, 0, len ? (struct sockaddr *)&peer : nullptr, len), "answer");
	must(recv(client, buffer, 1, 0), "receive the answer");

	return server;
}

static void measure_new_flows(int type, int listener)
{
	take_lap();
	for (int i = 0; i < NEW_FLOWS; i++) {
		const int client = open_client(type);
		const int server = exchange_byte(client, listener, type == SOCK_STREAM);

		close(client);
		if (server != listener)
			close(server);
	}
	printf("%.1f ", take_lap() / NEW_FLOWS);
}

static void measure_round_trips(int client, int server)
{
	take_lap();
	for (int i = 0; i < ROUND_TRIPS; i++)
		exchange_byte(client, server, false);
	printf("%.1f ", take_lap() / ROUND_TRIPS);
}

static void measure_stream(int client, int server)
{
	take_lap();
	for (int i = 0; i < STREAM_MIB * CHUNKS_PER_MIB; i++) {
		must(send(client, buffer, sizeof(buffer), 0), "send");
		must(recv(server, buffer, sizeof(buffer), MSG_WAITALL), "receive");
	}
	printf("%.1f\n", take_lap() / STREAM_MIB);
}

int main(int argc, char **argv)
{
	const int home = must(open("/proc/self/ns/net", O_RDONLY), "open the own namespace");
	int listener, udp_server, tcp_server, udp_client, tcp_client;

	if (argc < 4 || inet_pton(AF_INET, argv[2], &published.sin_addr) != 1)
		error(2, 0, "usage: exchanges SERVER-NAMESPACE ADDRESS PORT PID...");
	published.sin_port = htons((uint16_t)strtol(argv[3], nullptr, 10));
	pids = argv + 4;
	alarm(10);
	must(setns(must(open(argv[1], O_RDONLY), argv[1]), CLONE_NEWNET), argv[1]);
	listener = open_server(SOCK_STREAM);
	udp_server = open_server(SOCK_DGRAM);
	must(setns(home, CLONE_NEWNET), "return to the own namespace");

	tcp_client = open_client(SOCK_STREAM);
	tcp_server = exchange_byte(tcp_client, listener, true);
	udp_client = open_client(SOCK_DGRAM);
	exchange_byte(udp_client, udp_server, false);

	measure_new_flows(SOCK_STREAM, listener);
	measure_new_flows(SOCK_DGRAM, udp_server);
	measure_round_trips(tcp_client, tcp_server);
	measure_round_trips(udp_client, udp_server);
	measure_stream(tcp_client, tcp_server);
}
