/* SPDX-License-Identifier: GPL-2.0-or-later */
/* kernel - the in-kernel WireGuard backend, over generic netlink; see device.h */
#include <errno.h>
#include <linux/time_types.h>
#include <linux/wireguard.h>
#include <netinet/in.h>
#include <netlink/genl/ctrl.h>
#include <netlink/genl/genl.h>
#include <string.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "netd/wireguard/device.h"

#define CHANGES_PER_MESSAGE 64	  /* peer changes per message */
#define MESSAGE_SIZE	    32768 /* message size; a change takes at most 300 bytes */

/* ---- generic netlink ----------------------------------------------------------------- */

static struct nl_msg *new_wg_genl_message(uint8_t cmd, int flags, const char *name)
{
	struct nl_msg *msg = xcheck_alloc(nlmsg_alloc_size(MESSAGE_SIZE));

	genlmsg_put(msg, NL_AUTO_PORT, NL_AUTO_SEQ, 0, 0, flags, cmd, WG_GENL_VERSION);
	nla_put_string(msg, WGDEVICE_A_IFNAME, name);

	return msg;
}

/* Save the kernel's errno, because libnl's own error codes are less specific. */
static int save_netlink_errno(struct sockaddr_nl *, struct nlmsgerr *error, void *data)
{
	*(int *)data = -error->error;

	return NL_STOP;
}

/* Send @msg, free it, and pass the replies to @on_reply. */
static int wg_genl_request(struct nl_msg *msg, nl_recvmsg_msg_cb_t on_reply, void *data,
			   const char *what, const char *name, struct err *e)
{
	struct nl_sock *sock = xcheck_alloc(nl_socket_alloc());
	int kernel_errno = EIO, r;

	nl_socket_modify_err_cb(sock, NL_CB_CUSTOM, save_netlink_errno, &kernel_errno);
	nl_socket_modify_cb(sock, NL_CB_VALID, NL_CB_CUSTOM, on_reply, data);
	r = genl_connect(sock);
	if (r == 0) {
		r = genl_ctrl_resolve(sock, WG_GENL_NAME);
		if (r >= 0) {
			nlmsg_hdr(msg)->nlmsg_type = (uint16_t)r;
			r = nl_send_auto(sock, msg);
		}
	}
	if (r >= 0)
		r = nl_wait_for_ack(sock);
	nlmsg_free(msg);
	nl_socket_free(sock);

	if (r < 0)
		return err_sys(e, kernel_errno, "%s %s", what, name);
	return 0;
}

/* ---- writing --------------------------------------------------------------------------- */

static int wg_genl_set_key(const char *name, const uint8_t secret[WG_KEY_LEN], uint16_t port,
			   struct err *e)
{
	struct nl_msg *msg = new_wg_genl_message(WG_CMD_SET_DEVICE, 0, name);

	nla_put(msg, WGDEVICE_A_PRIVATE_KEY, WG_KEY_LEN, secret);
	nla_put_u16(msg, WGDEVICE_A_LISTEN_PORT, port);

	return wg_genl_request(msg, NULL, NULL, "set the key of", name, e);
}

static void put_allowed_ip_attr(struct nl_msg *msg, const struct ip_addr *ip, uint8_t len)
{
	struct nlattr *allowed_ip = nla_nest_start(msg, 0);

	nla_put_u16(msg, WGALLOWEDIP_A_FAMILY, ip->family);
	nla_put(msg, WGALLOWEDIP_A_IPADDR, ip_size(ip->family), ip->bytes);
	nla_put_u8(msg, WGALLOWEDIP_A_CIDR_MASK, len);
	nla_nest_end(msg, allowed_ip);
}

static void put_wg_peer_attr(struct nl_msg *msg, const struct wg_change *c, bool remove)
{
	struct nlattr *peer = nla_nest_start(msg, 0), *ips;
	struct sockaddr_storage endpoint;
	const socklen_t len = ip_to_sockaddr(&c->endpoint.ip, c->endpoint.port, &endpoint);

	nla_put(msg, WGPEER_A_PUBLIC_KEY, WG_KEY_LEN, c->public_key);
	if (remove) {
		nla_put_u32(msg, WGPEER_A_FLAGS, WGPEER_F_REMOVE_ME);
	} else {
		if (ip_is_set(&c->endpoint.ip))
			nla_put(msg, WGPEER_A_ENDPOINT, (int)len, &endpoint);
		ips = nla_nest_start(msg, WGPEER_A_ALLOWEDIPS);
		for (size_t i = 0; i < c->n_ips; i++)
			put_allowed_ip_attr(msg, &c->ips[i], ip_bits(c->ips[i].family));
		if (c->allowed_prefix.len)
			put_allowed_ip_attr(msg, &c->allowed_prefix.addr, c->allowed_prefix.len);
		nla_nest_end(msg, ips);
		if (c->keepalive_s >= 0)
			nla_put_u16(msg, WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL,
				    (uint16_t)c->keepalive_s);
	}
	nla_nest_end(msg, peer);
}

static int wg_genl_change_peers(const char *name, const struct wg_change *changes, size_t n,
				struct err *e)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < n;) {
		struct nl_msg *msg = new_wg_genl_message(WG_CMD_SET_DEVICE, 0, name);
		struct nlattr *peers = nla_nest_start(msg, WGDEVICE_A_PEERS);

		do {
			if (changes[i].remove || changes[i].recreate)
				put_wg_peer_attr(msg, &changes[i], true);
			if (!changes[i].remove)
				put_wg_peer_attr(msg, &changes[i], false);
		} while (++i < n && i % CHANGES_PER_MESSAGE > 0);
		nla_nest_end(msg, peers);
		r = wg_genl_request(msg, NULL, NULL, "change the peers of", name, e);
	}

	return r;
}

/* ---- reading ----------------------------------------------------------------------------- */

/* nla_memcpy() copies nothing for a missing attribute, and never more than its length. */
#define READ(to, attr) nla_memcpy(&(to), attr, sizeof(to))

static void parse_allowed_ip_attr(struct nlattr *allowed_ip, struct wg_peer *p)
{
	struct nlattr *tb[WGALLOWEDIP_A_MAX + 1];
	struct ip_addr ip = { 0 };
	uint16_t family = 0;
	uint8_t len = 0;

	(void)nla_parse_nested(tb, WGALLOWEDIP_A_MAX, allowed_ip, NULL);
	READ(family, tb[WGALLOWEDIP_A_FAMILY]);
	READ(ip.bytes, tb[WGALLOWEDIP_A_IPADDR]);
	READ(len, tb[WGALLOWEDIP_A_CIDR_MASK]);
	ip.family = (uint8_t)family;
	if (family == AF_INET || family == AF_INET6)
		wg_peer_add_allowed_ip(p, &ip, len);
}

static void parse_wg_peer_attr(struct nlattr *peer, struct wg_state *s)
{
	struct nlattr *tb[WGPEER_A_MAX + 1], *allowed_ip;
	struct __kernel_timespec time = { 0 };
	struct sockaddr_storage endpoint = { 0 };
	uint8_t key[WG_KEY_LEN] = { 0 };
	struct wg_peer *p;
	int left;

	(void)nla_parse_nested(tb, WGPEER_A_MAX, peer, NULL);
	READ(key, tb[WGPEER_A_PUBLIC_KEY]);
	READ(time, tb[WGPEER_A_LAST_HANDSHAKE_TIME]);
	p = wg_state_append_peer(s, key);
	p->last_handshake = time.tv_sec;
	READ(endpoint, tb[WGPEER_A_ENDPOINT]);
	p->endpoint.ip = ip_from_sockaddr(&endpoint, &p->endpoint.port);
	READ(p->keepalive_s, tb[WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL]);
	READ(p->rx_bytes, tb[WGPEER_A_RX_BYTES]);
	READ(p->tx_bytes, tb[WGPEER_A_TX_BYTES]);
	if (tb[WGPEER_A_ALLOWEDIPS])
		nla_for_each_nested(allowed_ip, tb[WGPEER_A_ALLOWEDIPS], left)
			parse_allowed_ip_attr(allowed_ip, p);
}

static int parse_wg_device_message(struct nl_msg *msg, void *data)
{
	struct nlattr *tb[WGDEVICE_A_MAX + 1], *peer;
	struct wg_state *s = data;
	int left;

	if (genlmsg_parse(nlmsg_hdr(msg), 0, tb, WGDEVICE_A_MAX, NULL) < 0)
		return NL_SKIP;
	READ(s->public_key, tb[WGDEVICE_A_PUBLIC_KEY]);
	READ(s->port, tb[WGDEVICE_A_LISTEN_PORT]);
	if (tb[WGDEVICE_A_PEERS])
		nla_for_each_nested(peer, tb[WGDEVICE_A_PEERS], left)
			parse_wg_peer_attr(peer, s);

	return NL_OK;
}

static int wg_genl_read_state(const char *name, struct wg_state *ret, struct err *e)
{
	return wg_genl_request(new_wg_genl_message(WG_CMD_GET_DEVICE, NLM_F_DUMP, name),
			       parse_wg_device_message, ret, "list the peers of", name, e);
}

const struct wg_backend wg_kernel = { wg_genl_set_key, wg_genl_change_peers, wg_genl_read_state };
