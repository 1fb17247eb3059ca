/* SPDX-License-Identifier: GPL-2.0-or-later */
/* client - see client.h */
#include "plugins/dhcp/client.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/if_packet.h>
#include <linux/sockios.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/udp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <time.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/mac.h"
#include "lib/interface/addr-conflict.h"

#define CLIENT_PORT  68
#define SERVER_PORT  67
#define FIRST_RESEND 500 /* ms; containers wait, so sooner than the RFC's four seconds */

struct dhcp_packet {
	struct iphdr ip;
	struct udphdr udp;
	uint8_t msg[2048];
};

/* A DHCP transaction: its sockets and the message to send. */
struct dhcp_transaction {
	const struct dhcp_client *client;
	int fd;
	int broadcast_fd;	 /* receives broadcast NAKs; -1: @fd does */
	bool uses_packet_socket; /* a packet socket, which can only broadcast */
	int ifindex;
	struct dhcp_client_message request;
	struct sockaddr_in dst;
	struct ip_addr server;	    /* chosen, or that of the lease; unset: none yet */
	struct ip_addr required_ip; /* the only one that is of use; unset: any */
	struct ip_addr other_offer; /* the last other one that was offered */
};

int64_t dhcp_now_ms(void)
{
	struct timespec t;

	clock_gettime(CLOCK_BOOTTIME, &t);

	return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

/* ---- the socket ---------------------------------------------------------- */

/* Read the interface's index and MAC address, and bring it up. */
static int bring_up_dhcp_interface(struct dhcp_transaction *t, struct err *e)
{
	AUTO_FD int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifreq ifr = { 0 };

	snprintf(ifr.ifr_name, sizeof(ifr.ifr_name), "%s", t->client->ifname);
	if (fd < 0 || ioctl(fd, SIOCGIFINDEX, &ifr) < 0)
		return err_sys(e, errno, "find the interface %s", t->client->ifname);
	t->ifindex = ifr.ifr_ifindex;
	if (ioctl(fd, SIOCGIFHWADDR, &ifr) < 0)
		return err_sys(e, errno, "read the MAC address of %s", t->client->ifname);
	memcpy(t->request.mac, ifr.ifr_hwaddr.sa_data, MAC_LEN);
	if (ioctl(fd, SIOCGIFFLAGS, &ifr) < 0)
		return err_sys(e, errno, "read the flags of %s", t->client->ifname);
	if (ifr.ifr_flags & IFF_UP)
		return 0;
	ifr.ifr_flags |= IFF_UP;

	if (ioctl(fd, SIOCSIFFLAGS, &ifr) < 0)
		return err_sys(e, errno, "bring %s up", t->client->ifname);
	return 0;
}

int dhcp_client_bring_up(const struct dhcp_client *c, struct err *e)
{
	return bring_up_dhcp_interface(&(struct dhcp_transaction){ .client = c }, e);
}

/* The filter keeps a running container's traffic from filling the socket's queue. */
static int open_packet_socket(struct dhcp_transaction *t, struct err *e)
{
	struct sock_filter to_client_port[] = {
		BPF_STMT(BPF_LD | BPF_H | BPF_ABS, offsetof(struct dhcp_packet, udp.dest)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, CLIENT_PORT, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, sizeof(struct dhcp_packet)),
		BPF_STMT(BPF_RET | BPF_K, 0),
	};
	const struct sock_fprog filter = { ARRAY_SIZE(to_client_port), to_client_port };
	const struct sockaddr_ll local = { .sll_family = AF_PACKET,
					   .sll_protocol = htons(ETH_P_IP),
					   .sll_ifindex = t->ifindex };

	t->uses_packet_socket = true;
	t->fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (t->fd >= 0)
		(void)setsockopt(t->fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter));

	if (t->fd < 0 || bind(t->fd, (const struct sockaddr *)&local, sizeof(local)) < 0)
		return err_sys(e, errno, "open a packet socket");
	return 0;
}

static int open_udp_socket(const struct dhcp_transaction *t, struct in_addr addr, struct err *e)
{
	const struct sockaddr_in local = { .sin_family = AF_INET,
					   .sin_port = htons(CLIENT_PORT),
					   .sin_addr = addr };
	AUTO_FD int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	const int on = 1;

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_BROADCAST, &on, sizeof(on)) < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, t->client->ifname,
		       (socklen_t)strlen(t->client->ifname)) < 0 ||
	    bind(fd, (const struct sockaddr *)&local, sizeof(local)) < 0)
		return err_sys(e, errno, "open UDP port %d in the container", CLIENT_PORT);

	return MOVE_FD(fd);
}

static void close_dhcp_sockets(struct dhcp_transaction *t)
{
	cleanup_fd(&t->fd);
	cleanup_fd(&t->broadcast_fd);
	t->fd = t->broadcast_fd = -1;
}

/* ---- one message --------------------------------------------------------- */

static int send_dhcp_message(const struct dhcp_transaction *t, struct err *e)
{
	struct sockaddr_ll broadcast = { .sll_family = AF_PACKET,
					 .sll_protocol = htons(ETH_P_IP),
					 .sll_ifindex = t->ifindex,
					 .sll_halen = MAC_LEN };
	struct dhcp_packet p = { 0 };
	size_t len = dhcp_encode_message(&t->request, p.msg);
	ssize_t n;

	if (t->uses_packet_socket) {
		memset(broadcast.sll_addr, 0xff, MAC_LEN);
		/* A checksum of 0 means none: RFC 768. */
		p.udp = (struct udphdr){ .source = htons(CLIENT_PORT),
					 .dest = htons(SERVER_PORT),
					 .len = htons((uint16_t)(sizeof(p.udp) + len)) };
		p.ip = (struct iphdr){ .version = 4,
				       .ihl = 5,
				       .ttl = 64,
				       .protocol = IPPROTO_UDP,
				       .daddr = INADDR_BROADCAST,
				       .tot_len =
					       htons((uint16_t)(sizeof(p) - sizeof(p.msg) + len)) };
		if (t->request.type == DHCP_REQUEST)
			memcpy(&p.ip.saddr, t->request.ciaddr.bytes, 4);
		p.ip.check = ip_checksum(&p.ip, sizeof(p.ip), 0);
		n = sendto(t->fd, &p, sizeof(p) - sizeof(p.msg) + len, 0,
			   (const struct sockaddr *)&broadcast, sizeof(broadcast));
	} else {
		n = sendto(t->fd, p.msg, len, 0, (const struct sockaddr *)&t->dst, sizeof(t->dst));
	}

	if (n < 0 && errno != ENOBUFS && errno != ENETDOWN)
		return err_sys(e, errno, "send a DHCP message on %s", t->client->ifname);
	return 0;
}

/* Return: as dhcp_decode_reply(). */
static int receive_dhcp_reply(const struct dhcp_transaction *t, int fd, struct dhcp_lease *ret,
			      char refusal_reason[256])
{
	struct dhcp_packet p;
	const size_t header_len = sizeof(p) - sizeof(p.msg);
	ssize_t n = recv(fd, t->uses_packet_socket ? (void *)&p : p.msg,
			 t->uses_packet_socket ? sizeof(p) : sizeof(p.msg), MSG_DONTWAIT);
	size_t ip_len;

	if (!t->uses_packet_socket) {
		if (n <= 0)
			return 0;
		return dhcp_decode_reply(p.msg, (size_t)n, &t->request, ret, refusal_reason);
	}
	/* The UDP checksum is not verified: it may be incomplete if the server is on this host. */
	if (n < (ssize_t)header_len || p.ip.ihl != 5 || p.ip.protocol != IPPROTO_UDP ||
	    p.udp.dest != htons(CLIENT_PORT) || p.udp.source != htons(SERVER_PORT))
		return 0;
	ip_len = ntohs(p.ip.tot_len);
	if (ip_len < header_len || ip_len > (size_t)n)
		return 0;

	return dhcp_decode_reply(p.msg, ip_len - header_len, &t->request, ret, refusal_reason);
}

/* ---- exchanges ----------------------------------------------------------- */

/* Wait up to @ms.  Return: whether the request was cancelled. */
static bool wait_for_dhcp_cancel(const struct dhcp_client *c, int64_t ms)
{
	struct pollfd fds[] = { { .fd = c->cancel_fd, .events = POLLIN },
				{ .fd = c->plugin_conn_fd } };

	return poll(fds, ARRAY_SIZE(fds), (int)MAX(ms, 0)) > 0;
}

int dhcp_client_report_cancelled(const struct dhcp_client *c, struct err *e)
{
	return err_msg(e, ECANCELED, "the DHCP request on %s was cancelled", c->ifname);
}

int dhcp_client_report_other_address(const struct ip_addr *offered, struct err *e)
{
	char text[IP_STRLEN];
	int r;

	r = err_msg(e, EADDRNOTAVAIL,
		    "the DHCP server offered %s instead of the container's address",
		    ip_str(offered, text));

	return err_advise(e, r, ": ", "reattach the container");
}

/*
 * Whether a reply ends the exchange.  Any server may grant the address, but only the client's own
 * can refuse it: an authoritative dnsmasq NAKs the requests for other servers' leases, too.
 */
static bool is_final_reply(const struct dhcp_transaction *t, int type,
			   const struct dhcp_lease *reply)
{
	const bool has_acceptable_ip = !ip_is_set(&t->required_ip) ||
				       ip_equal(&reply->address.addr, &t->required_ip);

	if (t->request.type == DHCP_DISCOVER)
		return type == DHCP_OFFER && has_acceptable_ip;
	if (type == DHCP_ACK && has_acceptable_ip)
		return true;

	return (type == DHCP_ACK || type == DHCP_NAK) &&
	       (!ip_is_set(&reply->server) || ip_equal(&reply->server, &t->server));
}

/*
 * Retransmit the message with exponential backoff until is_final_reply() accepts a reply.
 * Return: the reply's type, 0 if @deadline_ms has passed, or an errno.
 */
static int send_dhcp_and_await_reply(struct dhcp_transaction *t, int64_t deadline_ms,
				     struct dhcp_lease *ret, char refusal_reason[256],
				     struct err *e)
{
	const int64_t max_backoff = MIN(t->client->max_backoff_ms, t->client->attempt_timeout_ms);
	int64_t backoff = FIRST_RESEND, next = 0;

	for (int64_t now = dhcp_now_ms(); now < deadline_ms; now = dhcp_now_ms()) {
		struct pollfd fds[] = { { .fd = t->fd, .events = POLLIN },
					{ .fd = t->broadcast_fd, .events = POLLIN },
					{ .fd = t->client->cancel_fd, .events = POLLIN },
					{ .fd = t->client->plugin_conn_fd } };
		int r;

		if (now >= next) {
			r = send_dhcp_message(t, e);
			if (r < 0)
				return r;
			next = now + backoff;
			backoff = MIN(2 * backoff, max_backoff);
		}
		if (poll(fds, ARRAY_SIZE(fds),
			 (int)((next < deadline_ms ? next : deadline_ms) - now)) <= 0)
			continue;
		if (fds[2].revents || fds[3].revents)
			return dhcp_client_report_cancelled(t->client, e);
		r = receive_dhcp_reply(t, fds[0].revents ? t->fd : t->broadcast_fd, ret,
				       refusal_reason);
		if (is_final_reply(t, r, ret))
			return r;
		if (r == DHCP_OFFER && ip_is_set(&t->required_ip) &&
		    !ip_equal(&ret->address.addr, &t->required_ip))
			t->other_offer = ret->address.addr;
	}

	return 0;
}

static void start_dhcp_transaction(struct dhcp_transaction *t, enum dhcp_type type)
{
	t->request.type = type;
	t->request.broadcast = t->client->sets_broadcast_flag;
	t->request.encoded_options = t->client->encoded_options;
	t->request.encoded_options_len = t->client->encoded_options_len;
	t->request.requested_options = t->client->requested_options;
	t->request.n_requested_options = t->client->n_requested_options;
	if (getrandom(&t->request.xid, sizeof(t->request.xid), GRND_NONBLOCK) < 0)
		t->request.xid = (uint32_t)dhcp_now_ms();
}

/*
 * RFC 2131, section 4.4.1: a client that finds its address in use sends DHCPDECLINE and restarts.
 * The server then withholds that address and offers another.
 * Return: 1 if another host has the address, 0 if not, or an errno.
 */
static int decline_address_if_taken(struct dhcp_transaction *t, const struct dhcp_lease *lease,
				    struct err *e)
{
	struct addr_conflict_search s = {
		.ifindex = t->ifindex, .mac = t->request.mac, .nets = &lease->address, .n_nets = 1
	};
	char text[IP_STRLEN], holder[MAC_STRLEN];
	int r = addr_conflict_probe(&s, e);

	if (r <= 0)
		return r;
	start_dhcp_transaction(t, DHCP_DECLINE);
	t->request.broadcast = false;
	t->request.requested_ip = lease->address.addr;
	t->request.server = lease->server;
	r = send_dhcp_message(t, e);
	if (r < 0)
		return r;
	(void)err_msg(e, EADDRINUSE, "the DHCP server offered %s, which the host %s already uses",
		      ip_str(&lease->address.addr, text), mac_str(s.holder_mac, holder));
	(void)err_advise(e, 0, ": ",
			 "remove the address from the server's range, or renumber that host");

	return 1;
}

/*
 * DISCOVER keeps its transaction ID until @deadline_ms, so that a late OFFER counts: dnsmasq pings
 * each new address for 3 s, one client after the other.  Return: DHCP_ACK, DHCP_NAK, 0 without a
 * response, or an errno.
 */
static int dhcp_discover_and_request(struct dhcp_transaction *t, int64_t deadline_ms,
				     struct dhcp_lease *ret, char refusal_reason[256],
				     struct err *e)
{
	int64_t begin;
	int r;

	start_dhcp_transaction(t, DHCP_DISCOVER);
	t->request.requested_ip = t->required_ip;
	t->request.server = (struct ip_addr){ 0 };
	r = send_dhcp_and_await_reply(t, deadline_ms, ret, refusal_reason, e);
	if (r != DHCP_OFFER)
		return r;
	t->request.type = DHCP_REQUEST;
	t->request.requested_ip = ret->address.addr;
	t->request.server = t->server = ret->server;
	begin = dhcp_now_ms();
	r = send_dhcp_and_await_reply(t, MIN(deadline_ms, begin + t->client->attempt_timeout_ms),
				      ret, refusal_reason, e);
	ret->start_ms = begin;

	return r;
}

int dhcp_client_acquire(const struct dhcp_client *c, const struct ip_addr *wanted, int timeout,
			struct dhcp_lease *ret, struct err *e)
{
	AUTO(close_dhcp_sockets)
	struct dhcp_transaction t = {
		.client = c, .fd = -1, .broadcast_fd = -1, .required_ip = *wanted
	};
	const int64_t deadline_ms = dhcp_now_ms() + timeout;
	struct ip_addr declined = { 0 };
	struct err conflict = { 0 };
	int64_t backoff = FIRST_RESEND;
	struct dhcp_lease lease = { 0 };
	char refusal_reason[256] = "";
	int r;

	r = bring_up_dhcp_interface(&t, e);
	if (r < 0)
		return r;
	r = open_packet_socket(&t, e);
	if (r < 0)
		return r;
	do {
		r = dhcp_discover_and_request(&t, deadline_ms, &lease, refusal_reason, e);
		if (r == DHCP_NAK) {
			/* Back off: a server may keep NAKing its own offer. */
			if (wait_for_dhcp_cancel(c, MIN(backoff, deadline_ms - dhcp_now_ms())))
				return dhcp_client_report_cancelled(c, e);
			backoff = MIN(2 * backoff, c->attempt_timeout_ms);
		}
		if (r != DHCP_ACK)
			continue;
		/* A server that ignores DECLINE offers the same address again. */
		if (ip_equal(&lease.address.addr, &declined))
			break;
		r = decline_address_if_taken(&t, &lease, &conflict);
		if (r == 0)
			*ret = lease;
		if (r <= 0)
			return err_keep_first(0, e, r, &conflict);
		declined = lease.address.addr;
		if (ip_is_set(wanted))
			break;
	} while (r >= 0 && dhcp_now_ms() < deadline_ms);
	if (r < 0)
		return r;
	if (ip_is_set(&declined))
		return err_keep_first(0, e, -EADDRINUSE, &conflict);
	if (ip_is_set(&t.other_offer))
		return dhcp_client_report_other_address(&t.other_offer, e);

	return err_msg(e, ETIMEDOUT, "no DHCP server answered on %s within %d ms%s%s", c->ifname,
		       timeout, *refusal_reason ? ", but one refused: " : "", refusal_reason);
}

/*
 * Open sockets for a bound client: unicast to the lease's server or, with @rebind, broadcast.  A
 * broadcast uses a packet socket, so that the container's own firewall cannot cost it the lease.
 */
static int open_dhcp_renewal_sockets(struct dhcp_transaction *t, const struct dhcp_lease *lease,
				     bool rebind, struct err *e)
{
	struct in_addr broadcast = { INADDR_BROADCAST }, ciaddr, server;
	int r = bring_up_dhcp_interface(t, e);

	if (r < 0)
		return r;
	memcpy(&ciaddr, lease->address.addr.bytes, 4);
	memcpy(&server, lease->server.bytes, 4);
	t->request.ciaddr = t->required_ip = lease->address.addr;
	t->server = lease->server;
	if (rebind)
		return open_packet_socket(t, e);
	t->dst = (struct sockaddr_in){ .sin_family = AF_INET,
				       .sin_port = htons(SERVER_PORT),
				       .sin_addr = server };
	/* Servers broadcast their NAKs: RFC 2131, section 4.1. */
	t->fd = open_udp_socket(t, ciaddr, e);
	if (t->fd < 0)
		t->broadcast_fd = t->fd;
	else
		t->broadcast_fd = open_udp_socket(t, broadcast, e);
	if (t->broadcast_fd != -EADDRINUSE)
		return t->broadcast_fd < 0 ? t->broadcast_fd : 0;

	/* A DHCP relay or client inside the container has the port; use a packet socket. */
	close_dhcp_sockets(t);

	return open_packet_socket(t, e);
}

int dhcp_client_renew(const struct dhcp_client *c, struct dhcp_lease *lease, bool rebind,
		      int64_t deadline_ms, struct err *e)
{
	const int64_t begin = dhcp_now_ms();
	AUTO(close_dhcp_sockets)
	struct dhcp_transaction t = { .client = c, .fd = -1, .broadcast_fd = -1 };
	struct dhcp_lease next = { 0 };
	char refusal_reason[256] = "";
	int r = open_dhcp_renewal_sockets(&t, lease, rebind, e);

	if (r < 0)
		return r;
	start_dhcp_transaction(&t, DHCP_REQUEST);
	t.request.broadcast = false;
	r = send_dhcp_and_await_reply(&t, MIN(deadline_ms, begin + c->attempt_timeout_ms), &next,
				      refusal_reason, e);
	if (r == DHCP_ACK && ip_equal(&next.address.addr, &lease->address.addr)) {
		*lease = next;
		lease->start_ms = begin;
		return 0;
	}
	if (r > 0)
		return err_msg(e, EADDRNOTAVAIL, "the DHCP server revoked the address%s%s",
			       *refusal_reason ? ": " : "", refusal_reason);

	if (r < 0)
		return r;
	return err_msg(e, ETIMEDOUT, "no DHCP server answered on %s", c->ifname);
}

int dhcp_client_release(const struct dhcp_client *c, const struct dhcp_lease *lease, struct err *e)
{
	AUTO(close_dhcp_sockets)
	struct dhcp_transaction t = { .client = c, .fd = -1, .broadcast_fd = -1 };
	struct ifreq ifr = { 0 };
	const struct sockaddr_in *current = (const struct sockaddr_in *)(const void *)&ifr.ifr_addr;
	int n_queued, r = open_dhcp_renewal_sockets(&t, lease, false, e);

	if (!t.ifindex) /* there is no such interface */
		return r;
	start_dhcp_transaction(&t, DHCP_RELEASE);
	t.request.server = lease->server;
	snprintf(ifr.ifr_name, sizeof(ifr.ifr_name), "%s", c->ifname);
	/* An empty send queue shows that the message has left and is not waiting for ARP. */
	if (r == 0 && ioctl(t.fd, SIOCGIFADDR, &ifr) == 0 &&
	    memcmp(&current->sin_addr, lease->address.addr.bytes, 4) == 0 &&
	    send_dhcp_message(&t, NULL) == 0 && ioctl(t.fd, SIOCOUTQ, &n_queued) == 0 &&
	    n_queued == 0)
		return 0;
	/*
	 * The interface is about to be deleted, or has no address because ADD failed.  Broadcast
	 * the message instead; it carries the server identifier.
	 */
	close_dhcp_sockets(&t);
	r = open_packet_socket(&t, e);
	if (r < 0)
		return r;
	return send_dhcp_message(&t, e);
}
