/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network-def - see network-def.h */
#include "netd/model/network-def.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist-metadata.h"
#include "lib/network/validate.h"

#define VNI_MAX 0xffffff

#define EDGE_ADDRESSES 16 /* at each end of a subnet */

void network_def_clear(struct network_def *d)
{
	network_clear(&d->net);
	*d = (struct network_def){ 0 };
}

/* ---- hexadecimal encoding -------------------------------------------------- */

json_t *json_hex_string(const uint8_t *bytes, size_t len)
{
	char text[2 * GRANT_BYTES_MAX + 1];

	return json_string(sodium_bin2hex(text, sizeof(text), bytes, len));
}

int network_def_parse_hex_field(const struct jnode *obj, const char *key, uint8_t *ret, size_t cap,
				size_t *ret_len, struct err *e)
{
	const char *text = NULL;
	size_t len = 0;
	int r = jn_get_str(obj, key, &text, e);

	if (r < 0)
		return r;
	if (!text || sodium_hex2bin(ret, cap, text, strlen(text), NULL, &len, NULL) < 0 ||
	    len == 0 || (!ret_len && len != cap))
		return jn_error(obj, e, "%s is not hexadecimal text of %s%zu bytes", key,
				ret_len ? "at most " : "", cap);
	if (ret_len)
		*ret_len = len;

	return 0;
}

/* ---- address offsets ------------------------------------------------------- */

int network_def_find_subnet(const struct network_def *d, const struct ip_addr *ip)
{
	for (size_t i = 0; i < d->net.n_subnets; i++)
		if (ip_net_contains(&d->net.subnets[i].subnet, ip))
			return (int)i;

	return -1;
}

uint64_t subnet_address_count(const struct network_subnet *s)
{
	unsigned int bits = ip_bits(s->subnet.addr.family) - s->subnet.len;

	return bits < 62 ? 1ULL << bits : NETWORK_DEF_ADDRESSES;
}

uint64_t subnet_offset_of_ip(const struct network_subnet *s, const struct ip_addr *ip)
{
	return ip_distance(&s->subnet.addr, ip);
}

struct ip_addr subnet_ip_at_offset(const struct network_subnet *s, uint64_t offset)
{
	struct ip_addr ip = s->subnet.addr;

	(void)ip_add_offset(&ip, offset);

	return ip;
}

struct span subnet_alloc_range(const struct network_subnet *s)
{
	struct span all = { 0, subnet_address_count(s) - 1 };
	struct ip_addr first, last;

	if (!ip_is_set(&s->ip_range_cidr.addr))
		return all;
	first = ip_net_first(&s->ip_range_cidr);
	last = ip_net_last(&s->ip_range_cidr);
	if (subnet_offset_of_ip(s, &first) > all.last)
		return all;
	all.first = subnet_offset_of_ip(s, &first);
	if (subnet_offset_of_ip(s, &last) < all.last)
		all.last = subnet_offset_of_ip(s, &last);

	return all;
}

bool subnet_get_inner_range(const struct network_subnet *s, struct span *ret)
{
	const struct ip_addr last_ip = ip_net_last(&s->subnet);
	const uint64_t last = subnet_offset_of_ip(s, &last_ip);

	if (last < 2ULL * EDGE_ADDRESSES)
		return false;
	*ret = (struct span){ EDGE_ADDRESSES,
			      MIN(last - EDGE_ADDRESSES, NETWORK_DEF_ADDRESSES - 1) };

	return true;
}

int network_def_check_ip_ranges(const struct network_def *d, struct err *e)
{
	char range[IP_NET_STRLEN], from[IP_STRLEN], to[IP_STRLEN];
	int r;

	for (size_t i = 0; d->net.scope == NETWORK_SWARM && i < d->net.n_subnets; i++) {
		const struct network_subnet *s = &d->net.subnets[i];
		const struct ip_addr last = subnet_ip_at_offset(s, subnet_address_count(s) - 1);
		struct ip_addr first;

		if (!ip_is_set(&s->ip_range_cidr.addr))
			continue;
		first = ip_net_first(&s->ip_range_cidr);
		if (subnet_offset_of_ip(s, &first) >= NETWORK_DEF_ADDRESSES) {
			r = err_cni(e, CNI_E_CONFIG,
				    "network %s: cannot use --ip-range %s, because an overlay uses "
				    "only the first 2^62 addresses of a subnet",
				    d->net.name, ip_net_str(&s->ip_range_cidr, range));
			return err_advise(e, r, ": ", "choose a range between %s and %s",
					  ip_str(&s->subnet.addr, from), ip_str(&last, to));
		}
	}

	return 0;
}

bool network_def_is_reserved_ip(const struct network_subnet *s, const struct ip_addr *ip)
{
	for (size_t i = 0; i < s->n_aux; i++)
		if (ip_equal(&s->aux[i].addr, ip))
			return true;

	return ip_equal(&s->gateway, ip) || ip_net_is_network(&s->subnet, ip) ||
	       ip_net_is_broadcast(&s->subnet, ip);
}

bool network_def_has_host_ip(const struct network_def *d, const struct ip_addr *ip)
{
	const int index = network_def_find_subnet(d, ip);
	const struct network_subnet *s;

	/* A valid subnet such as 126.0.0.0/7 may contain loopback or multicast addresses. */
	if (d->net.scope != NETWORK_SWARM || index < 0 || ip_is_loopback(ip) || ip_is_multicast(ip))
		return false;
	s = &d->net.subnets[index];

	return !ip_equal(&s->gateway, ip) && !ip_net_is_network(&s->subnet, ip) &&
	       !ip_net_is_broadcast(&s->subnet, ip);
}

/* ---- validation ------------------------------------------------------------ */

static int network_check_ip_families(const struct network *net, struct err *e)
{
	size_t n4 = network_count_subnets(net, AF_INET), n6 = network_count_subnets(net, AF_INET6);

	if (!net->ipv4 && !net->ipv6)
		return err_cni(e, CNI_E_CONFIG, "IPv4 or IPv6 must be enabled");
	if (n4 > 1 || n6 > 1)
		return err_cni(
			e, CNI_E_CONFIG,
			"network %s: the %s driver allows only one subnet per address family",
			net->name, net->driver);
	if (n4 > net->ipv4 || n6 > net->ipv6)
		return err_cni(
			e, CNI_E_CONFIG,
			"network %s: it has a subnet of an address family that is not enabled",
			net->name);

	return 0;
}

static int network_check_scope(const struct network *net, struct err *e)
{
	bool overlay = strcmp(net->driver, "overlay") == 0;

	if (net->scope == NETWORK_LOCAL)
		return err_cni(e, CNI_E_CONFIG,
			       "network %s: netd manages only the scopes swarm and global; a local "
			       "network needs no netd",
			       net->name);
	if (overlay != (net->scope == NETWORK_SWARM))
		return err_cni(e, CNI_E_CONFIG,
			       "network %s: scope swarm requires the overlay driver, and scope "
			       "global requires bridge or macvlan",
			       net->name);
	if (!overlay && strcmp(net->driver, "bridge") != 0 && strcmp(net->driver, "macvlan") != 0)
		return err_cni(e, CNI_E_CONFIG,
			       "plugin \"%.64s\" not found: the drivers are overlay, bridge and "
			       "macvlan",
			       net->driver);

	return 0;
}

int network_def_validate(const struct network_def *d, struct err *e)
{
	static const struct grant_id none;
	const struct network *net = &d->net;
	int r;

	if (network_count_subnets(net, AF_INET) != net->ipv4 ||
	    network_count_subnets(net, AF_INET6) != net->ipv6)
		return err_cni(e, CNI_E_CONFIG,
			       "network %s: an enabled address family has no subnet", net->name);
	for (size_t i = 0; i < net->n_subnets; i++)
		if (!ip_is_set(&net->subnets[i].gateway))
			return err_cni(e, CNI_E_CONFIG, "network %s: subnet %zu has no gateway",
				       net->name, i);
	r = network_check_addresses(net, e);
	if (r < 0 || net->scope != NETWORK_SWARM)
		return r;

	if (d->vni < 1 || d->vni > VNI_MAX)
		return err_cni(e, CNI_E_CONFIG, "network %s: vni %u is not in 1..%d", net->name,
			       d->vni, VNI_MAX);
	for (size_t i = 0; i < net->n_subnets; i++)
		if (grant_id_equal(&d->address_spaces[i], &none))
			return err_cni(e, CNI_E_CONFIG,
				       "network %s: subnet %zu has no address space ID", net->name,
				       i);

	return 0;
}

/* ---- reading ------------------------------------------------------------- */

/* Parse and check the user's settings.  network_def_validate() checks those allocated later. */
static int parse_network_user_settings(const char *name, const struct jnode *n,
				       struct network_def *d, struct err *e)
{
	struct network *net = &d->net;
	int r = network_check_name(name, e);

	if (r < 0)
		return r;
	if (strlen(name) > DEFINITION_NAME_MAX)
		return err_cni(e, CNI_E_CONFIG,
			       "invalid name: it is longer than %d characters, the limit for a "
			       "multi-host network",
			       DEFINITION_NAME_MAX);
	net->name = xstrdup(name);
	network_id(name, net->id);
	r = network_metadata_parse(n, net, e);
	if (r < 0)
		return r;
	r = network_check_scope(net, e);
	if (r < 0)
		return r;
	r = network_check_ip_families(net, e);
	if (r < 0)
		return r;
	r = network_check_config(net, e);
	if (r < 0)
		return r;
	r = driver_options_parse(net, &d->options, e);
	if (r < 0)
		return r;
	r = allow_options_validate(net, &d->options, e);
	if (r < 0)
		return r;
	/*
	 * A network created from a config-only network has copied its values, so netd needs none.
	 */
	if (net->config_only)
		return err_cni(e, CNI_E_CONFIG,
			       "network %s: config-only networks must have local scope", net->name);

	return 0;
}

int network_def_parse_create_request(const struct jnode *params, struct network_def *ret,
				     struct err *e)
{
	AUTO(network_def_clear)
	struct network_def d = {
		.net = { .ipv4 = true, .scope = NETWORK_SWARM },
	};
	const char *name;
	struct jnode n;
	int r;

	if (!jn_get(params, "name", &n))
		return jn_error(params, e, "a network needs a name");
	r = jn_str(&n, &name, e);
	if (r < 0)
		return r;
	r = parse_network_user_settings(name, params, &d, e);
	if (r < 0)
		return r;
	d.vni = d.options.vni;
	d.is_shared_by_two = true;
	*ret = d;
	d = (struct network_def){ 0 };

	return 0;
}

static int parse_vni_and_address_spaces(const struct jnode *n, struct network_def *d, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "vni", JN_U32, offsetof(struct network_def, vni), 1, VNI_MAX },
		{ "sharedByTwo", JN_BOOL, offsetof(struct network_def, is_shared_by_two) },
		{ 0 },
	};
	struct jnode subnets;
	int r = jn_read_object_keys(n, keys, d, e);

	if (r < 0 || d->net.scope != NETWORK_SWARM || !jn_get(n, "subnets", &subnets))
		return r;
	for (size_t i = 0; r == 0 && i < d->net.n_subnets; i++) {
		const struct jnode item = jn_item(&subnets, i);

		r = network_def_parse_hex_field(&item, "space", d->address_spaces[i].bytes,
						GRANT_ID_LEN, NULL, e);
	}

	return r;
}

int network_def_parse(const struct definition *def, struct network_def *ret, struct err *e)
{
	AUTO(network_def_clear) struct network_def d = { 0 };
	const struct timespec created = { .tv_sec = (time_t)def->created_unix_s };
	AUTO_JSON json_t *doc = NULL;
	struct jnode root;
	int r = jn_parse((const char *)def->body, def->body_len, &doc, e);

	if (r < 0)
		return err_wrap(e, r, "definition of %s", def->name);
	root = jn_root(doc);
	if (!network_metadata_is_supported(&root))
		return err_cni(e, CNI_E_CONFIG,
			       "definition of %s: its version is newer than this netd", def->name);
	r = parse_network_user_settings(def->name, &root, &d, e);
	if (r >= 0)
		r = parse_vni_and_address_spaces(&root, &d, e);
	if (r >= 0)
		r = network_def_validate(&d, e);
	if (r < 0)
		return err_wrap(e, r, "definition of %s", def->name);
	free(d.net.created_rfc3339);
	d.net.created_rfc3339 = network_time_str(&created);
	*ret = d;
	d = (struct network_def){ 0 };

	return 0;
}

/* ---- writing ------------------------------------------------------------- */

char *network_def_serialize(const struct network_def *d)
{
	AUTO_JSON json_t *body = network_metadata_to_json(&d->net);
	json_t *subnets = json_object_get(body, "subnets");

	if (d->net.scope == NETWORK_SWARM) {
		for (size_t i = 0; i < d->net.n_subnets; i++)
			json_object_set_new(json_array_get(subnets, i), "space",
					    json_hex_string(d->address_spaces[i].bytes,
							    GRANT_ID_LEN));
		json_object_set_new(body, "vni", json_integer(d->vni));
		if (d->is_shared_by_two)
			json_object_set_new(body, "sharedByTwo", json_true());
	}
	json_object_del(body, "created");

	return json_dumps(body, JSON_COMPACT);
}
