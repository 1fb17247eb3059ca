/* SPDX-License-Identifier: GPL-2.0-or-later */
/* device - see device.h */
#include "netd/wireguard/device.h"

#include <errno.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/base/err.h"
#include "lib/base/cleanup.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

#define TEST_IFNAME "heddle-wg-try"
#define PROTOCOL    104 /* the protocol of all netd's routes */

/* The interfaces' routes have lower metrics, and take precedence. */
#define METRIC_BLACKHOLE 4096

/* ---- interface state ------------------------------------------------------- */

static int compare_peer_keys(const void *a, const void *b)
{
	return memcmp(((const struct wg_peer *)a)->public_key,
		      ((const struct wg_peer *)b)->public_key, WG_KEY_LEN);
}

const struct wg_peer *wg_find_peer(const struct wg_state *s, const uint8_t key[WG_KEY_LEN])
{
	struct wg_peer probe = { .n_allowed_ips = 0 };

	if (s->n_peers == 0)
		return NULL;
	memcpy(probe.public_key, key, WG_KEY_LEN);

	return bsearch(&probe, s->peers, s->n_peers, sizeof(probe), compare_peer_keys);
}

bool wg_has_session(const struct wg_peer *p)
{
	return p && p->last_handshake && time(NULL) - p->last_handshake <= WG_SESSION_S;
}

/*
 * Sort the peers and merge duplicates.  A peer with many addresses is split across messages, and a
 * restarted dump repeats all peers.
 */
static void sort_and_merge_wg_peers(struct wg_state *s)
{
	size_t n = 0;

	if (s->n_peers == 0)
		return;
	qsort(s->peers, s->n_peers, sizeof(*s->peers), compare_peer_keys);
	for (size_t i = 1; i < s->n_peers; i++) {
		struct wg_peer *to = &s->peers[n], *p = &s->peers[i];

		if (compare_peer_keys(to, p) != 0) {
			s->peers[++n] = *p;
			continue;
		}
		if (ip_is_set(&p->endpoint.ip))
			to->endpoint = p->endpoint;
		if (p->last_handshake > to->last_handshake)
			to->last_handshake = p->last_handshake;
		if (p->rx_bytes > to->rx_bytes)
			to->rx_bytes = p->rx_bytes;
		if (p->tx_bytes > to->tx_bytes)
			to->tx_bytes = p->tx_bytes;
		to->keepalive_s |= p->keepalive_s;
		to->is_ip_list_truncated |= p->is_ip_list_truncated;
		for (size_t k = 0; k < p->n_allowed_ips; k++)
			wg_peer_add_allowed_ip(to, &p->allowed_ips[k],
					       ip_bits(p->allowed_ips[k].family));
		if (p->allowed_prefix.len)
			wg_peer_add_allowed_ip(to, &p->allowed_prefix.addr, p->allowed_prefix.len);
	}
	s->n_peers = n + 1;
}

void wg_state_clear(struct wg_state *s)
{
	free(s->peers);
	*s = (struct wg_state){ .n_peers = 0 };
}

/* ---- dispatch to the backends ---------------------------------------------- */

static const struct wg_backend *select_wg_backend(const char *name)
{
	return wg_userspace_has_interface(name) ? &wg_userspace : &wg_kernel;
}

/* Return: 0; -EOPNOTSUPP: the kernel has no WireGuard; others of the kernel. */
static int create_kernel_wg_link(struct nl *route_nl, const char *name, struct err *e)
{
	struct nlmsghdr *req = nl_put(route_nl, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL,
				      "add the WireGuard interface %s", name);
	struct nlattr *info;

	mnl_nlmsg_put_extra_header(req, sizeof(struct ifinfomsg));
	mnl_attr_put_strz(req, IFLA_IFNAME, name);
	info = mnl_attr_nest_start(req, IFLA_LINKINFO);
	mnl_attr_put_strz(req, IFLA_INFO_KIND, "wireguard");
	mnl_attr_nest_end(req, info);

	return nl_commit(route_nl, e);
}

int wg_create_interface(struct nl *route_nl, const char *name, struct err *e)
{
	int r = create_kernel_wg_link(route_nl, name, e);

	if (r == 0)
		wg_userspace_remove_socket(name);

	if (r == -EOPNOTSUPP)
		return wg_userspace_start(name, e);
	return r;
}

int wg_bring_up_interface(struct nl *nl, int index, uint16_t port, const char *port_usage_text,
			  struct err *e)
{
	int r;

	link_put_flags(nl, index, IFF_UP, IFF_UP);
	r = nl_commit(nl, e);

	if (r == -EADDRINUSE) {
		r = err_msg(e, EADDRINUSE, "UDP port %u, which %s, is in use", port,
			    port_usage_text);
		return err_advise(e, r, ": ", "set wireguard-port in netd.conf, and restart netd");
	}
	return r;
}

/* The only way to test the kernel is to create an interface, which loads the module. */
int wg_check_support(struct err *e)
{
	AUTO(nl_closep) struct nl *route_nl = NULL;
	struct link link;
	int r = nl_open(NETLINK_ROUTE, &route_nl, e);

	if (r < 0)
		return r;
	r = create_kernel_wg_link(route_nl, TEST_IFNAME, e);
	if (r == -EOPNOTSUPP)
		return wg_userspace_check_support(e);
	if (r == 0 && link_find(route_nl, TEST_IFNAME, &link, NULL) > 0)
		(void)link_del_async(route_nl, link.index, NULL);

	return r == -EEXIST || r == -EPERM ? 0 : r;
}

int wg_set_private_key_and_port(const char *name, const uint8_t secret[WG_KEY_LEN], uint16_t port,
				struct err *e)
{
	return select_wg_backend(name)->set_key(name, secret, port, e);
}

int wg_change(const char *name, const struct wg_change *changes, size_t n, struct err *e)
{
	if (n == 0)
		return 0;
	return select_wg_backend(name)->change(name, changes, n, e);
}

int wg_read_device_state(const char *name, struct wg_state *ret, struct err *e)
{
	struct wg_state s = { .n_peers = 0 };
	int r = select_wg_backend(name)->read(name, &s, e);

	if (r < 0) {
		wg_state_clear(&s);
		return r;
	}
	sort_and_merge_wg_peers(&s);
	*ret = s;

	return 0;
}

/* ---- blackhole routes ------------------------------------------------------ */

void wg_set_blackhole_route(struct nl *nl, struct ip_net net, bool on)
{
	const struct route blackhole = { .dst = net,
					 .priority = METRIC_BLACKHOLE,
					 .protocol = PROTOCOL,
					 .blackhole = true,
					 .fails_if_exists = true };

	if (on)
		route_put_add(nl, &blackhole);
	else
		route_put_del(nl, &blackhole);
	(void)nl_commit(nl, NULL);
}
