/* SPDX-License-Identifier: GPL-2.0-or-later */
/* peer - build the peers of an interface's state, and their allowed IPs; see device.h */
#include <string.h>

#include "lib/base/memory.h"
#include "netd/wireguard/device.h"

/* The array doubles whenever its length reaches a power of two. */
struct wg_peer *wg_state_append_peer(struct wg_state *s, const uint8_t key[WG_KEY_LEN])
{
	struct wg_peer *p;

	if ((s->n_peers & (s->n_peers - 1)) == 0)
		s->peers = xreallocarray(s->peers, s->n_peers ? 2 * s->n_peers : 1, sizeof(*p));
	p = &s->peers[s->n_peers++];
	*p = (struct wg_peer){ .n_allowed_ips = 0 };
	memcpy(p->public_key, key, WG_KEY_LEN);

	return p;
}

bool wg_peer_allows_ip(const struct wg_peer *p, const struct ip_addr *ip)
{
	for (size_t i = 0; i < p->n_allowed_ips; i++)
		if (ip_equal(&p->allowed_ips[i], ip))
			return true;

	return false;
}

void wg_peer_add_allowed_ip(struct wg_peer *p, const struct ip_addr *ip, unsigned int len)
{
	const struct ip_net net = { *ip, (uint8_t)len };

	if ((wg_peer_allows_ip(p, ip) && len == ip_bits(ip->family)) ||
	    ip_net_same(&p->allowed_prefix, &net))
		return;
	if (len != ip_bits(ip->family) && len > 0 && !p->allowed_prefix.len)
		p->allowed_prefix = net;
	else if (p->n_allowed_ips == WG_IPS || len != ip_bits(ip->family))
		p->is_ip_list_truncated = true;
	else
		p->allowed_ips[p->n_allowed_ips++] = *ip;
}
