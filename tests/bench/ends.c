/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ends - one thread plays both ends of a TCP connection, for packets.py
 *
 * The kernel carries a packet over veth within the sender's system call, so the thread's CPU time
 * includes all that the packet costs.  Each function returns nanoseconds for one unit, or -1.
 */
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define SMALL	   64
#define CHUNK	   (256 << 10)
#define TIMEOUT_MS 20000

double round_trip(int near, int far, int n);
double stream(int near, int far, int n);
double connection(int listener, const struct sockaddr_in *to, int n);

static char buffer[CHUNK];

static double now(void)
{
	struct timespec t;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);

	return (double)t.tv_sec * 1e9 + (double)t.tv_nsec;
}

/* On a busy machine the kernel may leave a packet to ksoftirqd, so the receiver may have to wait. */
static bool pass(int from, int to)
{
	return send(from, buffer, SMALL, 0) == SMALL &&
	       (recv(to, buffer, SMALL, 0) == SMALL ||
		(poll(&(struct pollfd){ .fd = to, .events = POLLIN }, 1, TIMEOUT_MS) == 1 &&
		 recv(to, buffer, SMALL, 0) == SMALL));
}

double round_trip(int near, int far, int n)
{
	const double begin = now();

	for (int i = 0; i < n; i++)
		if (!pass(near, far) || !pass(far, near))
			return -1;

	return (now() - begin) / n;
}

/* Sends @n chunks.  The unit is 1,000 bytes. */
double stream(int near, int far, int n)
{
	const double begin = now();

	for (ssize_t left = (ssize_t)n * CHUNK, got; left > 0;) {
		ssize_t sent =
			send(near, buffer, left < CHUNK ? (size_t)left : CHUNK, MSG_DONTWAIT);

		if (sent < 0)
			return -1;
		for (left -= sent; sent > 0; sent -= got)
			if ((got = recv(far, buffer, (size_t)sent, 0)) <= 0)
				return -1;
	}

	return (now() - begin) / n / CHUNK * 1000;
}

/* Connects, makes one round trip, and closes.  The thread is in the client's namespace. */
double connection(int listener, const struct sockaddr_in *to, int n)
{
	const double begin = now();

	for (int i = 0; i < n; i++) {
		const int near = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
		int far = -1;
		bool ok;

		if (connect(near, (const void *)to, sizeof(*to)) == 0 || errno == EINPROGRESS)
			far = accept(listener, NULL, NULL);
		ok = far >= 0 && pass(near, far) && pass(far, near);
		close(near);
		close(far);
		if (!ok)
			return -1;
	}

	return (now() - begin) / n;
}
