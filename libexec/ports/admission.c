/* SPDX-License-Identifier: GPL-2.0-or-later */
/* admission - see admission.h. */
#include "libexec/ports/admission.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/hash-table.h"
#include "lib/kernel/route.h"
#include "libexec/ports/ports.h"

constexpr int64_t KEPT_MS = 1000;
/* A container can give itself any number of addresses. */
constexpr size_t MAX_KEPT_SUBNETS = 256;

static_assert(sizeof(struct admission_key) ==
	      offsetof(struct admission_key, container_refused_ipv6) + sizeof(bool));

static struct admission_key make_admission_key(struct nl *route_nl, const struct relay_client *c)
{
	struct admission_key key = { .ingress_ifindex = c->ingress_ifindex,
				     .published_port = c->published_port,
				     .proto = c->proto,
				     .family = c->dst.family,
				     .is_from_outside_host = c->is_from_outside_host,
				     .is_link_local = ip_is_link_local(&c->src),
				     .is_redirected = c->is_redirected,
				     .container_refused_ipv6 = c->container_refused_ipv6 };

	memcpy(key.dst, c->dst.bytes, ip_size(c->dst.family));
	if (c->is_from_outside_host)
		key.client_link = route_find_connected_link(route_nl, &c->src, nullptr);

	return key;
}

static void clear_admission(struct admission *admission)
{
	free(admission->hidden.subnets);
	*admission = (struct admission){};
}

/* Set the target and the hidden clients for @ret->key. */
static int ask_kernel(const struct rules *rules, struct nl *route_nl, struct relay_client c,
		      struct admission *ret)
{
	int r;

	/* The answer must be that for the key's interface, even if the route changes now. */
	if (c.ingress_ifindex == 0 && ret->key.client_link > 0)
		c.ingress_ifindex = ret->key.client_link;
	r = relay_find_container_target(rules->nft, route_nl, &c, rules->is_filtered, &ret->target);
	ret->hidden.are_all = true;
	if (r == 0 && c.is_from_outside_host)
		ret->hidden = client_address_find_hidden(rules->nft, route_nl, c.src.family,
							 ret->key.client_link, &ret->target);

	return r;
}

int admissions_decide(struct admissions *admissions, const struct rules *rules, struct nl *route_nl,
		      const struct relay_client *c, struct relay_target *target, bool *is_hidden)
{
	const struct admission_key key = make_admission_key(route_nl, c);
	const uint32_t hash = hash_table_fnv1a(&key, sizeof(key));
	struct admission *slot = &admissions->slots[hash % ARRAY_SIZE(admissions->slots)];
	const int64_t now_ms = clock_ms();

	if (slot->generation != admissions->generation || now_ms >= slot->expires_at_ms ||
	    memcmp(&slot->key, &key, sizeof(key)) != 0) {
		struct admission fresh = { key, admissions->generation, now_ms + KEPT_MS };
		const int r = ask_kernel(rules, route_nl, *c, &fresh);

		if (r < 0)
			return r;
		clear_admission(slot);
		*slot = fresh;
	}
	*target = slot->target;
	*is_hidden = client_address_is_hidden(&slot->hidden, &c->src);
	if (slot->hidden.count > MAX_KEPT_SUBNETS)
		clear_admission(slot);

	return 0;
}
