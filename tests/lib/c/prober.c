/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * prober - send datagrams from a container's first instruction, and log those that arrive
 *
 *	prober NAME LOG PAUSE_MS ADDRESS:PORT [LABEL=ADDRESS:PORT]...
 *
 * It listens at the first address, and answers NXDOMAIN if the port is 53.
 * Each target gets a datagram every 5 ms during the first second, and every PAUSE_MS afterwards.
 * A datagram is a DNS query, so a target can be a name server.  It has a socket of its own, so
 * conntrack does not apply an earlier verdict to it.  The lines of LOG are
 *
 *	NAME started
 *	NAME AGE LABEL.SENDER.SENDER_AGE.example.org
 *
 * An age is the time since that prober's start, in milliseconds.
 */
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define EAGER_MS       1000
#define EAGER_PAUSE_MS 5
#define DNS_HEADER_LEN 12

static const char *own_name;
static long long start_ms;
static int log_fd;

static long long get_age_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);

	return now.tv_sec * 1000LL + now.tv_nsec / 1000000 - start_ms;
}

static struct sockaddr_in parse_address(const char *text)
{
	struct sockaddr_in address = { .sin_family = AF_INET };
	const char *colon = strchr(text, ':');
	char host[INET_ADDRSTRLEN];

	snprintf(host, sizeof(host), "%.*s", (int)strcspn(text, ":"), text);
	if (!colon || inet_pton(AF_INET, host, &address.sin_addr) != 1)
		errx(2, "%s is not ADDRESS:PORT", text);
	address.sin_port = htons((uint16_t)atoi(colon + 1));

	return address;
}

static void send_query(const char *target)
{
	const int label_len = (int)strcspn(target, "=");
	const struct sockaddr_in to = parse_address(target + label_len + !!target[label_len]);
	const int sock = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
	char query[256] = { [2] = 1 /* recursion desired */, [5] = 1 /* one question */ };
	size_t end = DNS_HEADER_LEN;

	snprintf(query + end, sizeof(query) - end, ".%.*s.%.63s.%lld.example.org",
		 label_len < 63 ? label_len : 63, target, own_name, get_age_ms());
	while (query[end]) {
		const size_t len = strcspn(query + end + 1, ".");

		query[end] = (char)len;
		end += len + 1;
	}
	query[end + 2] = query[end + 4] = 1; /* type A, class IN */
	(void)sendto(sock, query, end + 5, 0, (const struct sockaddr *)&to, sizeof(to));
	close(sock);
}

static void receive_query(int sock, bool is_name_server)
{
	unsigned char query[256] = { 0 };
	struct sockaddr_in from;
	socklen_t from_len = sizeof(from);
	const ssize_t size =
		recvfrom(sock, query, sizeof(query) - 1, 0, (struct sockaddr *)&from, &from_len);

	if (size <= DNS_HEADER_LEN)
		return;
	query[2] |= 0x80; /* a response */
	query[3] = 0x83;  /* recursion available, NXDOMAIN */
	if (is_name_server)
		(void)sendto(sock, query, (size_t)size, 0, (struct sockaddr *)&from, from_len);
	for (size_t at = DNS_HEADER_LEN; at < sizeof(query) && query[at];) {
		const size_t len = query[at];

		query[at] = '.';
		at += len + 1;
	}
	dprintf(log_fd, "%s %lld %s\n", own_name, get_age_ms(), query + DNS_HEADER_LEN + 1);
}

int main(int argc, char **argv)
{
	struct pollfd server = { .events = POLLIN };
	struct sockaddr_in address;
	long long next_ms = 0;

	start_ms = get_age_ms();
	if (argc < 5)
		errx(2, "usage: prober NAME LOG PAUSE_MS ADDRESS:PORT [LABEL=ADDRESS:PORT]...");
	own_name = argv[1];
	log_fd = open(argv[2], O_WRONLY | O_APPEND | O_CREAT, 0644);
	if (log_fd < 0)
		err(1, "cannot open %s", argv[2]);
	address = parse_address(argv[4]);
	server.fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
	if (server.fd < 0 || bind(server.fd, (struct sockaddr *)&address, sizeof(address)) < 0)
		err(1, "cannot listen at %s", argv[4]);
	dprintf(log_fd, "%s started\n", own_name);

	for (;;) {
		const long long age_ms = get_age_ms();

		if (age_ms >= next_ms) {
			for (int i = 5; i < argc; i++)
				send_query(argv[i]);
			next_ms = age_ms + (age_ms < EAGER_MS ? EAGER_PAUSE_MS : atoi(argv[3]));
		}
		if (poll(&server, 1, (int)(next_ms - age_ms)) > 0)
			receive_query(server.fd, ntohs(address.sin_port) == 53);
	}
}
