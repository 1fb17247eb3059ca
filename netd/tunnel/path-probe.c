/* SPDX-License-Identifier: GPL-2.0-or-later */
/* path-probe - see path-probe.h */
#include "netd/tunnel/path-probe.h"

#include <assert.h>
#include <errno.h>
#include <ev.h>
#include <linux/filter.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip.h"
#include "lib/base/memory.h"
#include "netd/loop/sockaddr.h"
#include "netd/transport/sockets.h"
#include "netd/tunnel/interface.h"
#include "netd/wireguard/device.h"
#include "overlay/base/bytes.h"

#define AT_NONCE 16
#define AT_SEEN	 24
#define AT_FORM	 43

/* Frame kind of probes that mimic WireGuard.  The plaintext tells requests from replies. */
#define KIND_MIMIC 5
#define IS_REPLY   0x80 /* flag in the form byte */

/* Frame offsets of the key ID, and of the counter's upper half, which is 0. */
#define AT_KEY	 4
#define AT_UPPER 28

static_assert(PATH_PROBE_LEN >= FRAME_MIN, "a hello is not padded");

/* Source: the WireGuard paper, section 5.4. */
enum { INITIATION = 1, RESPONSE = 2, DATA = 4 };
#define INITIATION_LEN 148
#define RESPONSE_LEN   92

static size_t path_probe_length(enum path_probe_form form, enum path_probe_kind kind)
{
	switch (form) {
	case PATH_PROBE_MIMIC:
		return kind == PATH_PROBE_REQUEST ? INITIATION_LEN : RESPONSE_LEN;
	case PATH_PROBE_MTU:
		return PATH_PROBE_MAX;
	default:
		return PATH_PROBE_LEN + (form == PATH_PROBE_NAT_TEST);
	}
}

static void mimic_wireguard_header(uint8_t *frame, uint8_t type)
{
	memcpy(frame + AT_UPPER, frame + AT_KEY, 4);
	put_le32(frame, type);
	put_le32(frame + AT_KEY, PATH_PROBE_INDEX);
}

/* Restore the frame header of a probe that mimics WireGuard.  Return: whether it was one. */
static bool undo_wireguard_header_mimicry(uint8_t *frame)
{
	if (get_le32(frame + AT_KEY) != PATH_PROBE_INDEX)
		return false;
	put_le32(frame, FRAME_VERSION | KIND_MIMIC << 8);
	memcpy(frame + AT_KEY, frame + AT_UPPER, 4);
	memset(frame + AT_UPPER, 0, 4);

	return true;
}

/* @period: the time, in units of PATH_PROBE_PERIOD_MS */
static void compute_probe_nonce(const struct path_prober *self, const struct node_id *to,
				const struct node_addr *endpoint, uint64_t period, uint8_t ret[8])
{
	uint8_t text[NODE_ID_LEN + ADVERT_ADDR_LEN + 8];

	memcpy(text, to->bytes, NODE_ID_LEN);
	advert_encode_endpoint(endpoint, text + NODE_ID_LEN);
	put_le64(text + NODE_ID_LEN + ADVERT_ADDR_LEN, period);
	crypto_shorthash(ret, text, sizeof(text), self->nonce_key);
}

/*
 * The endpoint that a nonce covers.  It omits the port for PATH_PROBE_NAT_TEST, whose reply uses another.
 */
static struct node_addr endpoint_covered_by_nonce(enum path_probe_form form,
						  const struct node_addr *endpoint)
{
	return (struct node_addr){ endpoint->ip, form == PATH_PROBE_NAT_TEST ? 0 : endpoint->port };
}

static bool is_reply_nonce_valid(const struct path_prober *self, const struct path_probe *probe,
				 const struct node_addr *from, ms_t now)
{
	const struct node_addr endpoint = endpoint_covered_by_nonce(probe->form, from);
	uint8_t nonce[8];

	for (unsigned int ago = 0; ago < 2; ago++) {
		compute_probe_nonce(self, &probe->from, &endpoint, now / PATH_PROBE_PERIOD_MS - ago,
				    nonce);
		if (sodium_memcmp(nonce, probe->nonce, sizeof(nonce)) == 0)
			return true;
	}

	return false;
}

static int encrypt_path_probe(struct path_prober *self, enum path_probe_form form,
			      enum path_probe_kind kind, const struct node_id *to,
			      uint8_t text[PATH_PROBE_MAX], uint8_t ret[PATH_PROBE_MAX])
{
	const bool mimic = form != PATH_PROBE_PLAIN && form != PATH_PROBE_NAT_TEST;
	const size_t len = path_probe_length(form, kind);
	struct frame_head head = { .version = FRAME_VERSION,
				   .kind = mimic ? KIND_MIMIC : kind,
				   .boot_id = self->boot_id };
	const struct frame_end end = { .id = *to };
	const uint8_t *key = keyring_get_primary_key(self->keyring, &head.key_id);

	if (!key)
		return -ENOKEY;
	text[AT_FORM] = (uint8_t)(form | (kind == PATH_PROBE_REPLY ? IS_REPLY : 0));
	head.counter = ++self->send_counter;
	(void)frame_encrypt(&head, key, &end, text, len - FRAME_HEAD_LEN - FRAME_TAG_LEN, ret);
	if (mimic && form != PATH_PROBE_MIMIC)
		mimic_wireguard_header(ret, DATA);
	else if (mimic)
		mimic_wireguard_header(ret, kind == PATH_PROBE_REQUEST ? INITIATION : RESPONSE);

	return (int)len;
}

int path_probe_build_request(struct path_prober *self, enum path_probe_form form,
			     const struct node_id *to, const struct node_addr *endpoint, ms_t now,
			     uint8_t ret[PATH_PROBE_MAX])
{
	const struct node_addr covered = endpoint_covered_by_nonce(form, endpoint);
	uint8_t text[PATH_PROBE_MAX] = { 0 };

	memcpy(text, self->id.bytes, NODE_ID_LEN);
	compute_probe_nonce(self, to, &covered, now / PATH_PROBE_PERIOD_MS, text + AT_NONCE);

	return encrypt_path_probe(self, form, PATH_PROBE_REQUEST, to, text, ret);
}

int path_probe_build_reply(struct path_prober *self, const struct path_probe *request,
			   const struct node_addr *endpoint, uint8_t ret[PATH_PROBE_MAX])
{
	uint8_t text[PATH_PROBE_MAX] = { 0 };

	memcpy(text, self->id.bytes, NODE_ID_LEN);
	memcpy(text + AT_NONCE, request->nonce, sizeof(request->nonce));
	advert_encode_endpoint(endpoint, text + AT_SEEN);

	return encrypt_path_probe(self, request->form, PATH_PROBE_REPLY, &request->from, text, ret);
}

int path_probe_parse(const struct path_prober *self, const uint8_t *bytes, size_t len,
		     const struct node_addr *endpoint, ms_t now, struct path_probe *ret)
{
	const struct frame_end end = { .id = self->id };
	uint8_t frame[PATH_PROBE_MAX], text[PATH_PROBE_MAX] = { 0 };
	struct frame_head head;
	const uint8_t *key;
	struct path_probe probe;
	bool mimic;

	if (len < PATH_PROBE_LEN || len > PATH_PROBE_MAX)
		return -EBADMSG;
	memcpy(frame, bytes, len);
	mimic = undo_wireguard_header_mimicry(frame);
	if (frame_parse_header(frame, len, FRAME_VERSION, &head) < 0 ||
	    (!mimic && head.kind != PATH_PROBE_REQUEST && head.kind != PATH_PROBE_REPLY))
		return -EBADMSG;
	key = keyring_find_key_by_id(self->keyring, head.key_id);
	if (!key || frame_decrypt(&head, key, &end, frame, len, text) < PATH_PROBE_PLAINTEXT_LEN)
		return -EBADMSG;
	probe = (struct path_probe){ .kind = (enum path_probe_kind)head.kind,
				     .form = (enum path_probe_form)(text[AT_FORM] & ~IS_REPLY) };
	if (mimic)
		probe.kind = text[AT_FORM] & IS_REPLY ? PATH_PROBE_REPLY : PATH_PROBE_REQUEST;
	memcpy(probe.from.bytes, text, NODE_ID_LEN);
	memcpy(probe.nonce, text + AT_NONCE, sizeof(probe.nonce));
	/* The length check prevents amplification: no reply is longer than its request. */
	if (node_id_equal(&probe.from, &self->id) || probe.form > PATH_PROBE_NAT_TEST ||
	    len < path_probe_length(probe.form, probe.kind))
		return -EBADMSG;
	if (probe.kind == PATH_PROBE_REPLY &&
	    (!advert_decode_endpoint(text + AT_SEEN, &probe.reflexive) ||
	     !is_reply_nonce_valid(self, &probe, endpoint, now)))
		return -EBADMSG;
	*ret = probe;

	return 0;
}

/* ---- sockets -------------------------------------------------------------------------------- */

#define UDP_LEN	       ((size_t)8)
#define IP4_MIN_HEADER ((size_t)20)
#define BATCH	       64 /* probes read per loop iteration */
#define RECEIVE_SIZE   (60 + UDP_LEN + PATH_PROBE_MAX)

#define CONTROL_ROOM CMSG_SPACE(sizeof(struct in6_pktinfo))

struct path_probe_socket {
	struct ev_loop *loop;
	path_probe_received_fn *on_receive;
	void *ctx;
	uint16_t port;
	struct ev_io v4, v6; /* fd -1: not open */
};

/* ---- BPF filter ------------------------------------------------------------ */

/* A probe starts with its version and kind (overlay/secure/frame.h), unless it mimics WireGuard. */
#define BEGINS_WITH(kind) ((uint32_t)(FRAME_VERSION << 8 | (kind)))

/* Raw IPv4 sockets see packets from the IP header on, raw IPv6 sockets from the UDP header on. */
static int attach_probe_bpf_filter(int fd, uint8_t family, uint16_t port)
{
	const struct sock_filter load_udp_offset =
		family == AF_INET ? (struct sock_filter)BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0)
				  : (struct sock_filter)BPF_STMT(BPF_LDX | BPF_W | BPF_IMM, 0);
	struct sock_filter code[] = {
		load_udp_offset,
		BPF_STMT(BPF_LD | BPF_H | BPF_IND, 2),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, port, 0, 6),
		BPF_STMT(BPF_LD | BPF_W | BPF_IND, UDP_LEN + 4),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PATH_PROBE_INDEX, 3, 0),
		BPF_STMT(BPF_LD | BPF_H | BPF_IND, UDP_LEN),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, BEGINS_WITH(PATH_PROBE_REQUEST), 1, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, BEGINS_WITH(PATH_PROBE_REPLY), 0, 1),
		BPF_STMT(BPF_RET | BPF_K, UINT16_MAX),
		BPF_STMT(BPF_RET | BPF_K, 0),
	};
	const struct sock_fprog prog = { .len = ARRAY_SIZE(code), .filter = code };

	return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &prog, sizeof(prog));
}

/* ---- receiving ------------------------------------------------------------------------------ */

/* Receive one packet.  Return: false if the queue is empty. */
static bool receive_one_path_probe(struct path_probe_socket *s, int fd)
{
	alignas(struct cmsghdr) uint8_t control[CONTROL_ROOM];
	uint8_t data[RECEIVE_SIZE];
	struct sockaddr_storage from = { 0 };
	struct iovec iov = { .iov_base = data, .iov_len = sizeof(data) };
	struct msghdr h = { .msg_name = &from,
			    .msg_namelen = sizeof(from),
			    .msg_iov = &iov,
			    .msg_iovlen = 1,
			    .msg_control = control,
			    .msg_controllen = sizeof(control) };
	ssize_t len = recvmsg(fd, &h, MSG_DONTWAIT);
	struct ip_addr local_ip = { 0 };
	struct node_addr endpoint;
	size_t ip_header_len;

	if (len < 0)
		return errno == EINTR;
	ip_header_len = fd == s->v4.fd && len > 0 ? 4 * (size_t)(data[0] & 15) : 0;
	if ((fd == s->v4.fd && ip_header_len < IP4_MIN_HEADER) ||
	    (size_t)len < ip_header_len + UDP_LEN || h.msg_flags & MSG_TRUNC ||
	    !node_addr_from_sockaddr(&from, &endpoint))
		return true;
	endpoint.port = (uint16_t)(data[ip_header_len] << 8 | data[ip_header_len + 1]);
	for (struct cmsghdr *c = CMSG_FIRSTHDR(&h); c; c = CMSG_NXTHDR(&h, c))
		(void)pktinfo_get_destination(c, &local_ip);
	s->on_receive(s->ctx, &endpoint, &local_ip, data + ip_header_len + UDP_LEN,
		      (size_t)len - ip_header_len - UDP_LEN);

	return true;
}

static void on_path_probe_socket_readable(struct ev_loop *, struct ev_io *io, int)
{
	for (int i = 0; i < BATCH && receive_one_path_probe(io->data, io->fd); i++)
		;
}

/* ---- sending -------------------------------------------------------------------------------- */

/*
 * Compute the UDP checksum for IPv4, because NAT64 may drop packets without one.  Source: RFC 7915,
 * section 4.5.  For IPv6 the kernel computes it.
 */
static uint16_t udp4_checksum(const struct ip_addr *from, const struct ip_addr *to,
			      const uint8_t *packet, size_t len)
{
	uint8_t text[2 * 4 + UDP_LEN + PATH_PROBE_MAX + 1] = { 0 };
	uint16_t sum;

	memcpy(text, from->bytes, 4);
	memcpy(text + 4, to->bytes, 4);
	memcpy(text + 8, packet, len);
	sum = ip_checksum(text, (8 + len + 1) & ~(size_t)1, (uint32_t)(IPPROTO_UDP + len));

	return sum ? sum : UINT16_MAX;
}

void path_probe_socket_send(struct path_probe_socket *s, const struct node_addr *to,
			    const struct node_addr *from, int ifindex, const uint8_t *frame,
			    size_t len)
{
	alignas(struct cmsghdr) uint8_t control[CONTROL_ROOM] = { 0 };
	const bool v4 = to->ip.family == AF_INET;
	const struct node_addr host = { .ip = to->ip };
	struct udphdr udp = { .source = htons(from->port ? from->port : s->port),
			      .dest = htons(to->port),
			      .len = htons((uint16_t)(UDP_LEN + len)) };
	struct ip_addr source = from->ip;
	uint8_t packet[UDP_LEN + PATH_PROBE_MAX];
	struct iovec part = { packet, UDP_LEN + len };
	struct sockaddr_storage addr;
	struct msghdr h = { .msg_name = &addr, .msg_iov = &part, .msg_iovlen = 1 };

	/* The destination of a raw socket must not have a port. */
	h.msg_namelen = node_addr_to_sockaddr(&host, &addr);
	if ((v4 ? s->v4.fd : s->v6.fd) < 0 ||
	    (source.family != to->ip.family && source_address_for_destination(&host, &source) < 0))
		return;
	memcpy(packet, &udp, UDP_LEN);
	memcpy(packet + UDP_LEN, frame, len);
	if (v4)
		udp.check = udp4_checksum(&source, &to->ip, packet, part.iov_len);
	memcpy(packet, &udp, UDP_LEN);
	h.msg_control = control;
	pktinfo_set_source(&h, &source);
	if (v4)
		memcpy(CMSG_DATA((struct cmsghdr *)control) +
			       offsetof(struct in_pktinfo, ipi_ifindex),
		       &ifindex, sizeof(ifindex));
	(void)sendmsg(v4 ? s->v4.fd : s->v6.fd, &h, MSG_DONTWAIT | MSG_NOSIGNAL);
}

/* ---- opening -------------------------------------------------------------------------------- */

static int open_raw_udp_socket(uint8_t family, uint16_t port)
{
	/*
	 * Match WireGuard's DF bit: routers may fragment the kernel's packets, but not those of
	 * wireguard-go.
	 */
	const int discover = wg_userspace_has_interface(TUNNEL_ALL) ? IP_PMTUDISC_WANT
								    : IP_PMTUDISC_DONT;
	AUTO_FD int fd = socket(family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_UDP);
	const int level = family == AF_INET ? IPPROTO_IP : IPPROTO_IPV6;
	const int checksum = 6; /* its offset in the UDP header */
	const int on = 1;

	if (fd < 0 || attach_probe_bpf_filter(fd, family, port) < 0 ||
	    setsockopt(fd, level, family == AF_INET ? IP_PKTINFO : IPV6_RECVPKTINFO, &on,
		       sizeof(on)) < 0 ||
	    (family == AF_INET &&
	     setsockopt(fd, IPPROTO_IP, IP_MTU_DISCOVER, &discover, sizeof(discover)) < 0) ||
	    (family == AF_INET6 &&
	     setsockopt(fd, IPPROTO_IPV6, IPV6_CHECKSUM, &checksum, sizeof(checksum)) < 0))
		return -errno;

	return MOVE_FD(fd);
}

int path_probe_socket_open(struct ev_loop *loop, uint16_t port, path_probe_received_fn *on_receive,
			   void *ctx, struct path_probe_socket **ret, struct err *e)
{
	struct path_probe_socket *s = xcalloc(1, sizeof(*s));
	int v4, v6;

	*s = (struct path_probe_socket){
		.loop = loop, .on_receive = on_receive, .ctx = ctx, .port = port
	};
	v4 = open_raw_udp_socket(AF_INET, port);
	v6 = open_raw_udp_socket(AF_INET6, port);
	ev_io_init(&s->v4, on_path_probe_socket_readable, v4 < 0 ? -1 : v4, EV_READ);
	ev_io_init(&s->v6, on_path_probe_socket_readable, v6 < 0 ? -1 : v6, EV_READ);
	s->v4.data = s->v6.data = s;
	if (v4 < 0) {
		path_probe_socket_close(s);
		return err_sys(e, -v4, "open a raw socket for path probes on UDP port %u", port);
	}
	ev_io_start(loop, &s->v4);
	if (v6 >= 0)
		ev_io_start(loop, &s->v6);
	*ret = s;

	return 0;
}

void path_probe_socket_close(struct path_probe_socket *s)
{
	if (!s)
		return;
	for (int i = 0; i < 2; i++) {
		struct ev_io *io = i == 0 ? &s->v4 : &s->v6;

		ev_io_stop(s->loop, io);
		if (io->fd >= 0)
			close(io->fd);
	}
	free(s);
}
