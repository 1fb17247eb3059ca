/* SPDX-License-Identifier: GPL-2.0-or-later */
/* tcp-handshake - see tcp-handshake.h */
#include "host/why/tcp-handshake.h"

#include <ctype.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "host/why/causes.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/firewall/lists/allow-logger.h"
#include "lib/kernel/netns.h"

#define CONNECT_S 3
#define CLOSE_MS  2000 /* a server that turns a client away has done so by then */

struct handshake {
	const struct why *why;
	char banner[160]; /* its printable characters */
};

/* Sends no data.  Return: 1 if the server closes the connection, 0 if it keeps it, or an errno. */
static int tcp_connect_and_await_close(void *data, struct err *)
{
	const struct timeval timeout = { .tv_sec = CONNECT_S };
	struct handshake *h = data;
	struct sockaddr_storage to;
	const socklen_t len = ip_to_sockaddr(&h->why->target_ip, h->why->target_port, &to);
	AUTO_FD int fd = socket(h->why->target_ip.family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct pollfd wait = { .fd = fd, .events = POLLRDHUP };
	ssize_t n;

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) < 0 ||
	    TEMP_FAILURE_RETRY(connect(fd, (struct sockaddr *)&to, len)) < 0) {
		if (errno == ECONNRESET)
			return 1;
		return errno == EINPROGRESS || errno == EALREADY ? -ETIMEDOUT : -errno;
	}
	if (poll(&wait, 1, CLOSE_MS) <= 0)
		return 0;
	n = recv(fd, h->banner, sizeof(h->banner) - 1, MSG_DONTWAIT);
	while (n > 0 && isspace((unsigned char)h->banner[n - 1]))
		h->banner[--n] = '\0';
	for (ssize_t i = 0; i < n; i++)
		if (h->banner[i] < ' ' || h->banner[i] > '~')
			h->banner[i] = '.';

	return 1;
}

bool diagnose_full_tcp_handshake(struct why *w)
{
	struct handshake h = { .why = w };
	/* The machine outside is simulated, and receives no replies. */
	const int netns = w->is_client_outside ? w->host_netns : w->client.netns;
	char address[IP_STRLEN];
	int r;

	/* This host cannot stand in for a client whose packets bypass it. */
	if (w->proto != IPPROTO_TCP || w->outside_client.targets_macvlan_directly)
		return false;
	allow_logger_mark_probe(ip_str(&w->target_ip, address), true);
	r = netns_run_inside(netns, tcp_connect_and_await_close, &h, NULL);
	allow_logger_mark_probe(address, false);
	if (r < 0)
		return why_blame(w, CAUSE_HANDSHAKE_FAILS, strerror(-r));

	return r > 0 &&
	       why_blame(w, CAUSE_ACCEPTS_AND_CLOSES, cause_arg_int(w->dnat_port),
			 *h.banner ? ", after sending: " : ", without sending anything", h.banner);
}
