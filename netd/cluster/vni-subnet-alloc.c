/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vni-subnet-alloc - see vni-subnet-alloc.h */
#include "netd/cluster/vni-subnet-alloc.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "ipam/subnet-pools.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "netd/cluster/cluster.h"
#include "netd/node/daemon-context.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/definitions/definitions.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/members.h"

#define LOG_AREA "networks"
#include "netd/loop/log.h"

#define VNI	 "vni"
#define SUBNETS	 "subnets"
#define SUBNETS6 "subnets6"

#define SUBNET6_LEN    64
#define EXCHANGE_TRIES (1u << 20) /* subnets that are considered */

/* A pool that is divided into subnets of prefix length @size. */
struct subnet_pool {
	struct ip_net net;
	uint8_t size;
};

/* The contents of a space's definition; VNIs have @first, subnets have @pools. */
struct space_def {
	struct grant_id id;
	uint32_t first, count;
	struct subnet_pool pools[CONFIG_POOLS_MAX];
	size_t n_pools;
};

/* ---- creating the spaces --------------------------------------------------- */

static uint64_t pool_subnet_count(const struct subnet_pool *p)
{
	return p->size - p->net.len < 62 ? 1ULL << (p->size - p->net.len) : 1ULL << 62;
}

/* Idempotent, because an interrupted start may have created some spaces already. */
static int create_allocation_space(struct cluster *c, const char *name, struct space_def *s,
				   struct err *e)
{
	struct definitions *defs = cluster_definitions(c);
	uint8_t body[DEFINITION_BODY_MAX];
	char net[IP_NET_STRLEN];
	AUTO_JSON json_t *doc = NULL;
	AUTO_FREE char *text = NULL;
	json_t *pools;
	uint64_t count = s->count;
	struct definition_id id;
	struct definition def;
	size_t len;
	int r;

	if (definitions_find_by_name(defs, DEFINITION_SPACE, name, &def))
		return 0;
	pools = json_array();
	for (size_t i = 0; i < s->n_pools; i++) {
		const struct subnet_pool *p = &s->pools[i];

		count += pool_subnet_count(p);
		json_array_append_new(pools,
				      json_pack("{s:s, s:i}", "net", ip_net_str(&p->net, net),
						"size", (int)p->size));
	}
	doc = json_pack("{s:I, s:I, s:o}", "first", (json_int_t)s->first, "count",
			(json_int_t)s->count, "pools", pools);
	r = blocks_create_address_space(cluster_block_allocator(c), count, &s->id,
					cluster_now_ms(c), e);
	if (r < 0)
		return r;

	text = json_dumps(doc, JSON_COMPACT);
	len = strlen(text);
	memcpy(body, s->id.bytes, GRANT_ID_LEN);
	memcpy(body + GRANT_ID_LEN, text, len);

	return definitions_add(defs, DEFINITION_SPACE, name, body, GRANT_ID_LEN + len, &id,
			       cluster_now_ms(c), e);
}

int cluster_create_vni_subnet_pools(struct cluster *c, struct daemon *d, struct err *e)
{
	struct space_def vni = { .first = d->config.vni_min,
				 .count = d->config.vni_max - d->config.vni_min + 1 };
	struct space_def v4 = { .n_pools = d->config.n_pools };
	struct space_def v6 = { .n_pools = 1 };
	int r;

	if (!d->self.must_create_id_spaces)
		return 0;
	for (size_t i = 0; i < v4.n_pools; i++)
		v4.pools[i] = (struct subnet_pool){ d->config.pools[i].net,
						    d->config.pools[i].subnet_prefix_len };
	v6.pools[0] = (struct subnet_pool){
		subnet_pools_ula_prefix(d->self.cluster_public_key, NODE_KEY_LEN), SUBNET6_LEN
	};
	r = create_allocation_space(c, VNI, &vni, e);
	if (r >= 0)
		r = create_allocation_space(c, SUBNETS, &v4, e);
	if (r >= 0)
		r = create_allocation_space(c, SUBNETS6, &v6, e);
	if (r < 0)
		return err_wrap(e, r, "create the cluster's VNI and subnet pools");

	return node_state_clear_founder_flag(d->store, &d->self, e);
}

/* ---- definitions --------------------------------------------------------- */

struct pool_fields {
	struct ip_net net;
	uint32_t size;
};

static int parse_subnet_pool(const struct jnode *n, struct subnet_pool *ret, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "net", JN_IP_NET, offsetof(struct pool_fields, net) },
		{ "size", JN_U32, offsetof(struct pool_fields, size), 1, 128 },
		{ 0 },
	};
	struct pool_fields given = { 0 };
	int r;

	r = jn_read_object_keys(n, keys, &given, e);
	if (r < 0)
		return r;
	if (!ip_is_set(&given.net.addr) || given.size < given.net.len ||
	    given.size > ip_bits(given.net.addr.family))
		return jn_error(n, e, "a pool needs a prefix and a valid subnet size");
	*ret = (struct subnet_pool){ given.net, (uint8_t)given.size };

	return 0;
}

static int parse_subnet_pools(const struct jnode *n, void *data, struct err *e)
{
	struct space_def *s = data;
	int r = jn_array(n, e);

	if (r == 0 && jn_count(n) > CONFIG_POOLS_MAX)
		return jn_error(n, e, "more than %d pools", CONFIG_POOLS_MAX);
	for (size_t i = 0; r == 0 && i < jn_count(n); i++) {
		const struct jnode item = jn_item(n, i);

		r = parse_subnet_pool(&item, &s->pools[s->n_pools++], e);
	}

	return r;
}

/* Set the error for a missing definition, missing owners, or a missing response from them. */
static int set_no_range_owner_error(const char *what, struct err *e)
{
	int r;

	r = err_cni(e, CNI_E_AGAIN, "other nodes assign the %s, and none has answered yet", what);

	return err_advise(e, r, ": ",
			  "try again when heddle node ls shows them as alive, or run the command "
			  "on one of them");
}

/* Load a space's definition.  Return: 0; -EAGAIN: not received yet, or written by a newer netd. */
static int load_allocation_space(struct cluster *c, const char *name, struct space_def *ret,
				 struct err *e)
{
	static const struct jn_key keys[] = {
		{ "first", JN_U32, offsetof(struct space_def, first) },
		{ "count", JN_U32, offsetof(struct space_def, count) },
		{ "pools", JN_CALL, .parse = parse_subnet_pools },
		{ 0 },
	};
	struct space_def s = { 0 };
	AUTO_JSON json_t *doc = NULL;
	struct definition def;
	struct jnode root;

	if (!definitions_find_by_name(cluster_definitions(c), DEFINITION_SPACE, name, &def))
		return set_no_range_owner_error(strcmp(name, VNI) == 0 ? "VNIs" : "subnets", e);
	if (def.body_len < GRANT_ID_LEN || jn_parse((const char *)def.body + GRANT_ID_LEN,
						    def.body_len - GRANT_ID_LEN, &doc, NULL) < 0)
		return err_cni(e, CNI_E_AGAIN, "the definition of the space \"%s\" is not JSON",
			       name);
	root = jn_root(doc);
	memcpy(s.id.bytes, def.body, GRANT_ID_LEN);
	if (jn_read_object_keys(&root, keys, &s, e) < 0)
		return -EAGAIN;
	*ret = s;

	return 0;
}

size_t cluster_list_pool_spaces(struct cluster *c, struct grant_id *ret)
{
	static const char *const names[CLUSTER_POOL_SPACES] = { VNI, SUBNETS, SUBNETS6 };
	struct space_def space;
	size_t n = 0;

	for (size_t i = 0; i < CLUSTER_POOL_SPACES; i++)
		if (load_allocation_space(c, names[i], &space, NULL) == 0)
			ret[n++] = space.id;

	return n;
}

static int pool_subnet_at_index(const struct space_def *s, uint64_t number, struct ip_net *ret)
{
	for (size_t i = 0; i < s->n_pools; i++) {
		const struct subnet_pool *p = &s->pools[i];
		struct ip_net net = { ip_net_first(&p->net), p->size };
		unsigned int shift = ip_bits(net.addr.family) - p->size;

		if (number >= pool_subnet_count(p)) {
			number -= pool_subnet_count(p);
			continue;
		}
		/*
		 * Add the offset bit by bit, because the size of a /64 does not fit into 64 bits.
		 */
		for (unsigned int bit = 0; bit < 64 && number >> bit; bit++) {
			unsigned int at = shift + bit;

			if (number >> bit & 1)
				net.addr.bytes[ip_size(net.addr.family) - 1 - at / 8] |=
					(uint8_t)(1U << at % 8);
		}
		*ret = net;
		return 0;
	}

	return -ERANGE;
}

/* Return the index of the pool subnet that contains @net; -1 if there is none. */
static int64_t pool_index_of_subnet(const struct space_def *s, const struct ip_net *net)
{
	uint64_t before = 0;

	for (size_t i = 0; i < s->n_pools; i++) {
		const struct subnet_pool *p = &s->pools[i];
		unsigned int shift = ip_bits(p->net.addr.family) - p->size;
		uint64_t number = 0;

		if (net->len < p->size || !ip_net_contains(&p->net, &net->addr)) {
			before += pool_subnet_count(p);
			continue;
		}
		for (unsigned int bit = 0; bit < (unsigned int)(p->size - p->net.len) && bit < 62;
		     bit++) {
			unsigned int at = shift + bit;

			number |= (uint64_t)(net->addr.bytes[ip_size(net->addr.family) - 1 -
							     at / 8] >>
						     at % 8 &
					     1)
				  << bit;
		}
		return (int64_t)(before + number);
	}

	return -1;
}

/* ---- VNIs ---------------------------------------------------------------- */

const struct member *cluster_find_range_owner(const struct cluster *c, const struct grant_id *space,
					      enum member_state state)
{
	const struct range_map *map =
		ledger_get_range_map(blocks_get_grant_ledger(cluster_block_allocator(c)), space);
	const struct member *best = NULL;
	uint64_t most = 0;

	for (uint32_t i = 0; map && i < map->n_ranges; i++) {
		const struct owned_range *range = &map->ranges[i];
		const struct member *m = cluster_find_member(c, range_owner(range));

		if (m && m->state == state && (!best || range->last - range->first > most)) {
			best = m;
			most = range->last - range->first;
		}
	}

	return best;
}

/* Turn an error of the blocks module into a message for the user.  @what: "VNIs" or "subnets". */
static int explain_allocation_error(struct cluster *c, const struct space_def *s, int r,
				    const char *what, struct err *e)
{
	const struct member *departed_owner =
		r == -EAGAIN ? cluster_find_range_owner(c, &s->id, MEMBER_LEFT) : NULL;
	char id[NODE_ID_TEXT];

	if (departed_owner) {
		r = err_cni(e, CNI_E_AGAIN,
			    "no live node has answered with free %s, and node %s has left the "
			    "cluster without handing over its share",
			    what, departed_owner->profile->name);
		return err_advise(e, r, ": ", "run heddle node forget %s",
				  node_id_text(&departed_owner->profile->id, id));
	}
	if (r == -EAGAIN && members_count(gossip_members(cluster_gossip(c))) == 1) {
		r = err_cni(e, CNI_E_CONFIG,
			    "all %s of the cluster's pools are in use, or were a minute ago", what);
		return err_advise(e, r, ": ",
				  "remove a network, or specify one for the new network");
	}
	/* -ENOENT: this node has the space's definition, but not its blocks yet. */
	if (r == -ENOENT || r == -EAGAIN)
		return set_no_range_owner_error(what, e);
	return r;
}

int cluster_alloc_vni(struct cluster *c, uint32_t *ret, struct err *e)
{
	struct space_def s;
	uint64_t number;
	int r = load_allocation_space(c, VNI, &s, e);

	if (r == 0)
		r = explain_allocation_error(c, &s,
					     blocks_alloc_address(cluster_block_allocator(c), &s.id,
								  &number, cluster_now_ms(c), e),
					     "VNIs", e);
	if (r == 0)
		*ret = s.first + (uint32_t)number;

	return r;
}

static bool vni_to_pool_index(const struct space_def *s, uint32_t vni, uint64_t *ret)
{
	*ret = vni - s->first;

	return vni >= s->first && *ret < s->count;
}

int cluster_alloc_exact_vni(struct cluster *c, uint32_t vni, struct err *e)
{
	struct space_def s;
	uint64_t number;
	int r = load_allocation_space(c, VNI, &s, e);

	if (r < 0 || !vni_to_pool_index(&s, vni, &number))
		return r;

	return explain_allocation_error(c, &s,
					blocks_alloc_exact_address(cluster_block_allocator(c),
								   &s.id, number, cluster_now_ms(c),
								   e),
					"VNIs", e);
}

void cluster_mark_vni_used(struct cluster *c, uint32_t vni)
{
	struct space_def s;
	uint64_t number;

	if (load_allocation_space(c, VNI, &s, NULL) == 0 && vni_to_pool_index(&s, vni, &number))
		(void)blocks_mark_address_used(cluster_block_allocator(c), &s.id, number, NULL);
}

void cluster_release_vni(struct cluster *c, uint32_t vni)
{
	struct space_def s;
	uint64_t number;

	if (load_allocation_space(c, VNI, &s, NULL) == 0 && vni_to_pool_index(&s, vni, &number))
		(void)blocks_release_address(cluster_block_allocator(c), &s.id, number,
					     cluster_now_ms(c));
}

/* ---- subnets ------------------------------------------------------------- */

static const char *subnet_space_name(uint8_t family)
{
	return family == AF_INET ? SUBNETS : SUBNETS6;
}

int cluster_alloc_subnet(struct cluster *c, uint8_t family, uint8_t len, struct ip_net *ret,
			 struct err *e)
{
	struct space_def s;
	uint64_t number = 0;
	uint8_t min_prefix_len = UINT8_MAX;
	int r = load_allocation_space(c, subnet_space_name(family), &s, e);

	for (size_t i = 0; r == 0 && i < s.n_pools; i++)
		if (s.pools[i].size < min_prefix_len)
			min_prefix_len = s.pools[i].size;
	if (r == 0 && len > 0 && len < min_prefix_len) {
		r = err_cni(e, CNI_E_CONFIG,
			    "the cluster's pools are divided into /%u subnets, and /%u is larger",
			    min_prefix_len, len);
		return err_advise(e, r, ": ", "specify a subnet");
	}
	if (r < 0)
		return r;
	r = blocks_alloc_address(cluster_block_allocator(c), &s.id, &number, cluster_now_ms(c), e);
	if (r < 0)
		return explain_allocation_error(c, &s, r, "subnets", e);

	return pool_subnet_at_index(&s, number, ret);
}

static bool lookup_subnet_pool_index(struct cluster *c, const struct ip_net *net,
				     struct space_def *s, uint64_t *ret)
{
	int64_t number;

	if (load_allocation_space(c, subnet_space_name(net->addr.family), s, NULL) < 0)
		return false;
	number = pool_index_of_subnet(s, net);
	*ret = (uint64_t)number;

	return number >= 0;
}

int cluster_exchange_subnet(struct cluster *c, struct ip_net *net, uint8_t len,
			    bool (*is_wanted)(void *ctx, const struct ip_net *net), void *ctx)
{
	struct blocks *b = cluster_block_allocator(c);
	uint64_t current, count = 0;
	struct space_def s;

	if (!lookup_subnet_pool_index(c, net, &s, &current))
		return -ENOSPC;
	for (size_t i = 0; i < s.n_pools; i++)
		count += pool_subnet_count(&s.pools[i]);
	/* The subnets that follow are the likeliest to be this node's. */
	for (uint64_t i = 1; i < count && i < EXCHANGE_TRIES; i++) {
		const uint64_t number = (current + i) % count;
		struct ip_net other;
		int r;

		if (pool_subnet_at_index(&s, number, &other) < 0 || (len && len < other.len) ||
		    !is_wanted(ctx, &other))
			continue;
		r = blocks_alloc_exact_address(b, &s.id, number, cluster_now_ms(c), NULL);
		if (r == 0) {
			(void)blocks_release_address(b, &s.id, current, cluster_now_ms(c));
			*net = other;
		}
		if (r == 0 || r == -EAGAIN)
			return r;
	}

	return -ENOSPC;
}

size_t cluster_list_subnet_pools(struct cluster *c, struct ip_net *ret)
{
	struct space_def s = { 0 };

	(void)load_allocation_space(c, SUBNETS, &s, NULL);
	for (size_t i = 0; i < s.n_pools; i++)
		ret[i] = s.pools[i].net;

	return s.n_pools;
}

void cluster_mark_subnet_used(struct cluster *c, const struct ip_net *net)
{
	struct space_def s;
	uint64_t number;

	if (lookup_subnet_pool_index(c, net, &s, &number))
		(void)blocks_mark_address_used(cluster_block_allocator(c), &s.id, number, NULL);
}

bool cluster_is_pool_subnet(struct cluster *c, const struct ip_net *net)
{
	struct space_def s;
	uint64_t number;

	return lookup_subnet_pool_index(c, net, &s, &number);
}

void cluster_release_subnet(struct cluster *c, const struct ip_net *net)
{
	struct space_def s;
	uint64_t number;

	if (lookup_subnet_pool_index(c, net, &s, &number))
		(void)blocks_release_address(cluster_block_allocator(c), &s.id, number,
					     cluster_now_ms(c));
}
