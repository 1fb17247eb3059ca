/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * policy_packets - simulate the kernel's verdict on a connection from the policy chains and
 * elements
 */
#ifndef POLICY_PACKETS_H
#define POLICY_PACKETS_H

#include <string.h>

#include "kubernetes/policy/ruleset.h"
#include "kubernetes/policy/pod-policy-model.h"

struct packet {
	struct ip_addr from, to;
	uint8_t proto;
	uint16_t port;
};

/* Whether each field of @key, padded to four bytes as a concatenation is, lies in the range. */
static inline bool packets_in_range(const struct element *el, const struct nft_value *key,
				    const enum nft_type types[NFT_FIELDS])
{
	size_t at = 0;

	for (size_t i = 0; i < NFT_FIELDS && types[i] != NFT_TYPE_NONE; i++) {
		const size_t len = types[i] == NFT_TYPE_IPV6 ? 16 : 4;

		if (memcmp(key->bytes + at, el->key + at, len) < 0 ||
		    memcmp(key->bytes + at, el->key + key->len + at, len) > 0)
			return false;
		at += len;
	}

	return true;
}

static inline bool packets_in_set(const struct policy *p, const struct policy_set *s,
				  enum policy_direction direction, const struct packet *packet)
{
	const struct ip_addr *peer = direction == POLICY_IN ? &packet->from : &packet->to;
	const bool v6 = packet->to.family == AF_INET6;
	struct nft_value key = { 0 };

	if (s->kind == POLICY_PODS || s->kind == POLICY_BLOCKS)
		nft_value_append_ip(&key, peer);
	else if (s->kind == POLICY_NAMED)
		nft_value_append_ip(&key, &packet->to);
	if (s->kind == POLICY_PORTS) {
		nft_value_append_port(&key, packet->port);
		nft_value_append_proto(&key, packet->proto);
	} else if (s->kind != POLICY_PODS) {
		nft_value_append_proto(&key, packet->proto);
		nft_value_append_port(&key, packet->port);
	}
	if (s->kind == POLICY_PODS || s->kind == POLICY_NAMED)
		return elements_find_desired(&p->elements, s->first_map_id + v6, &key);
	for (size_t i = 0; i < s->elements.count; i++)
		if ((s->kind == POLICY_PORTS ||
		     s->elements.list[i]->map_id == s->first_map_id + v6) &&
		    packets_in_range(s->elements.list[i], &key, s->nft_sets[v6].key))
			return true;

	return false;
}

static inline bool packets_pass_chain(const struct policy *p, const char *name,
				      const struct packet *packet)
{
	const struct policy_chain *c = p->chain_list;

	while (c && strcmp(c->name, name) != 0)
		c = c->next;
	for (size_t i = 0; c && i < c->allow_rules.count; i++) {
		const struct policy_rule *l = &c->allow_rules.list[i];

		if ((!l->peers || packets_in_set(p, l->peers, c->direction, packet)) &&
		    (!l->ports || packets_in_set(p, l->ports, c->direction, packet)) &&
		    (!l->named_ports || packets_in_set(p, l->named_ports, c->direction, packet)))
			return true;
	}

	return false;
}

static inline bool packets_pass(const struct policy *p, const struct packet *packet)
{
	const bool v6 = packet->to.family == AF_INET6;
	struct nft_value from = { 0 }, to = { 0 }, self = { 0 };
	const struct element *out, *in;

	nft_value_append_ip(&from, &packet->from);
	nft_value_append_ip(&to, &packet->to);
	nft_value_append_ip(&self, &packet->from);
	nft_value_append_ip(&self, &packet->to);
	if (elements_find_desired(&p->elements, POLICY_MAP_SELF + v6, &self))
		return true;
	out = elements_find_desired(&p->elements, POLICY_MAP_OUT + v6, &from);
	in = elements_find_desired(&p->elements, POLICY_MAP_IN + v6, &to);

	return (!out || packets_pass_chain(p, (const char *)out->data, packet)) &&
	       (!in || packets_pass_chain(p, (const char *)in->data, packet));
}

#endif
