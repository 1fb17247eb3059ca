/* SPDX-License-Identifier: GPL-2.0-or-later */
/* update - see update.h */
#include "lib/network/update.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/dns-servers.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/cni/firewall-keys.h"
#include "lib/network/allow-options.h"
#include "lib/network/ip-range.h"

#define FIXED_GATEWAY "the containers' default routes lead to it"
#define FIXED_SUBNET  "the containers have addresses in it; only an IPv6 subnet can be added"

void network_update_clear(struct network_update *u)
{
	network_pairs_clear(&u->options);
	network_pairs_clear(&u->labels);
	network_pairs_clear(&u->list_entries_add);
	network_pairs_clear(&u->list_entries_rm);
	strlist_clear(&u->options_rm);
	strlist_clear(&u->labels_rm);
	strlist_clear(&u->aux_rm);
	network_ipam_clear(&u->ipam);
}

int network_update_refuse(const struct network *net, const char *setting, const char *why,
			  struct err *e)
{
	(void)err_msg(e, ENOTSUP, "cannot change %s of network %s: %s", setting, net->name, why);
	err_detail_interrupting(
		e, RECREATES_NETWORK,
		"create a new network with that setting, and move the containers to it");

	return -ENOTSUP;
}

static int check_kind_unchanged(const struct network *from, const struct network *to, struct err *e)
{
	if (strcmp(from->driver, to->driver) != 0)
		return network_update_refuse(from, "the driver",
					     "the containers' interfaces were created by it", e);
	if (from->scope != to->scope)
		return network_update_refuse(from, "the scope",
					     "it decides who allocates the addresses", e);
	if (from->has_dns != to->has_dns)
		return network_update_refuse(from, "--dns", "it is in the containers' resolv.conf",
					     e);

	return 0;
}

/* ---- applying options ------------------------------------------------------ */

/* An option keeps the alias that it has, which users' scripts may look for.  @value NULL: remove. */
static int set_option(struct network *net, const char *key, const char *value, struct err *e)
{
	struct driver_option_info option;
	bool is_set = false;
	const int r = driver_option_describe(net, key, &option, e);

	if (r < 0)
		return r;
	/* Repeating a fixed setting is no change. */
	if (option.update_class == UPDATE_REFUSED && value) {
		if (driver_options_check_applied(net, key, value, NULL) < 0)
			network_pairs_set(&net->options, key, value);
		return 0;
	}
	for (size_t i = net->options.count; i-- > 0;) {
		const char *alias = net->options.items[i].key;

		if (!driver_option_is_alias(net, alias, key))
			continue;
		if (value && !is_set)
			network_pairs_set(&net->options, alias, value);
		else
			network_pairs_remove(&net->options, alias);
		is_set = true;
	}
	if (value && !is_set)
		network_pairs_add(&net->options, key, value);

	return 0;
}

/* Only the requested options are normalized: a stored one keeps the meaning that it had. */
static int set_requested_options(struct network *net, const struct network_pairs *options,
				 struct err *e)
{
	AUTO(network_clear) struct network given = { 0 };
	int r;

	network_copy(net, &given);
	network_pairs_clear(&given.options);
	for (size_t i = 0; i < options->count; i++)
		network_pairs_add(&given.options, options->items[i].key, options->items[i].value);
	r = driver_options_normalize(&given, e);
	for (size_t i = 0; r == 0 && i < options->count; i++) {
		const char *key = options->items[i].key,
			   *value = network_pairs_get(&given.options, key);
		const struct network_pair *renamed = value ? NULL : driver_option_find(&given, key);

		if (renamed)
			r = set_option(net, renamed->key, renamed->value, e);
		else
			r = set_option(net, key, value, e);
	}

	return r;
}

/* As allow_option_edit(), but removing a server that is absent is no error.  @ret: NULL if empty. */
static int edit_dns_servers(const char *value, const char *entries, bool add, char **ret,
			    struct err *e)
{
	AUTO(strlist_clear) struct strlist edits = { 0 };
	struct dns_servers servers = { .count = 0 };
	struct ip_addr ip;
	size_t n_before;
	int r = 0;

	if (value)
		r = dns_servers_add_text(&servers, value, e);
	n_before = servers.count;
	strlist_add_csv(&edits, entries);
	for (size_t i = 0; r == 0 && i < edits.count; i++)
		if (add)
			r = dns_servers_add_text(&servers, edits.items[i], e);
		else if (ip_parse(edits.items[i], &ip) == 0)
			(void)dns_servers_remove(&servers, &ip);
	if (r == 0)
		*ret = value && servers.count == n_before ? xstrdup(value)
							  : dns_servers_format(&servers);

	return r;
}

/* Adds or removes the entries @edit->value of the list option @edit->key. */
static int edit_list_option(struct network *net, const struct network_pair *edit, bool add,
			    struct err *e)
{
	const struct network_pair *pair = driver_option_find(net, edit->key);
	const char *value = pair ? pair->value : NULL;
	AUTO_FREE char *list = NULL;
	struct driver_option_info option;
	int r = driver_option_describe(net, edit->key, &option, e);

	if (r < 0)
		return r;
	if (!option.is_list)
		return err_msg(e, EINVAL, "option %s is not a list for driver %s", edit->key,
			       net->driver);
	if (allow_option_is_list(edit->key, NULL))
		r = allow_option_edit(edit->key, value, edit->value, add, &list, e);
	else
		r = edit_dns_servers(value, edit->value, add, &list, e);
	if (r < 0)
		return r;
	return set_option(net, edit->key, list, e);
}

/* Remove the options that @whole lacks, and set the others. */
static int replace_options(struct network *net, const struct network *whole, struct err *e)
{
	static const char *const staying[] = { "com.docker.network.bridge.name", "vni",
					       "encrypted" };
	AUTO(network_pairs_clear) struct network_pairs options = { 0 };
	struct network wanted = *net; /* a shallow copy */

	for (size_t i = 0; i < whole->options.count; i++)
		network_pairs_add(&options, whole->options.items[i].key,
				  whole->options.items[i].value);
	for (size_t i = 0; i < ARRAY_SIZE(staying); i++) {
		const struct network_pair *pair = driver_option_find(net, staying[i]);

		if (pair && !driver_option_find(whole, staying[i]))
			network_pairs_add(&options, pair->key, pair->value);
	}
	wanted.options = options;
	for (size_t i = net->options.count; i-- > 0;) {
		const struct network_pair *pair = &net->options.items[i];
		struct driver_option_info option;
		const int r = driver_option_describe(net, pair->key, &option, e);

		if (r < 0)
			return r;
		/* A fixed option stays as it is written if the line means the same. */
		if (option.update_class == UPDATE_REFUSED
			    ? driver_options_check_applied(&wanted, pair->key, pair->value, NULL) <
				      0
			    : !driver_option_find(&wanted, pair->key))
			network_pairs_remove(&net->options, pair->key);
	}

	return set_requested_options(net, &options, e);
}

static int apply_options(struct network *net, const struct network_update *u, struct err *e)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < u->options_rm.count; i++)
		r = set_option(net, u->options_rm.items[i], NULL, e);
	if (r == 0)
		r = set_requested_options(net, &u->options, e);
	for (size_t i = 0; r == 0 && i < u->list_entries_rm.count; i++)
		r = edit_list_option(net, &u->list_entries_rm.items[i], false, e);
	for (size_t i = 0; r == 0 && i < u->list_entries_add.count; i++)
		r = edit_list_option(net, &u->list_entries_add.items[i], true, e);

	return r;
}

/* ---- applying addresses ---------------------------------------------------- */

static void list_aux_addresses(const struct network *net, struct network_pairs *ret)
{
	char text[IP_STRLEN];

	for (const struct network_subnet *s = net->subnets; s < net->subnets + net->n_subnets; s++)
		for (size_t i = 0; i < s->n_aux; i++)
			network_pairs_add(ret, s->aux[i].name, ip_str(&s->aux[i].addr, text));
}

static void remove_aux_address(struct network *net, const char *name)
{
	for (struct network_subnet *s = net->subnets; s < net->subnets + net->n_subnets; s++)
		for (size_t i = s->n_aux; i-- > 0;) {
			if (strcmp(s->aux[i].name, name) != 0)
				continue;
			free(s->aux[i].name);
			memmove(s->aux + i, s->aux + i + 1, (--s->n_aux - i) * sizeof(*s->aux));
		}
}

/* @wanted: may be 0.0.0.0/LENGTH or ::/LENGTH, for any subnet of that size.  Return: NULL if @net lacks it. */
static struct network_subnet *find_subnet(const struct network *net, const struct ip_net *wanted)
{
	for (struct network_subnet *s = net->subnets; s < net->subnets + net->n_subnets; s++)
		if (ip_net_same(&s->subnet, wanted) ||
		    (ip_is_unspecified(&wanted->addr) &&
		     s->subnet.addr.family == wanted->addr.family &&
		     (wanted->len == 0 || wanted->len == s->subnet.len)))
			return s;

	return nullptr;
}

/* Return: 1 if @net has @subnet; 0 if it can be added; -ENOTSUP. */
static int check_subnet(const struct network *net, const struct ip_net *subnet, struct err *e)
{
	if (find_subnet(net, subnet))
		return 1;
	if (subnet->addr.family == AF_INET || net->ipv6)
		return network_update_refuse(net, "the subnet", FIXED_SUBNET, e);

	return 0;
}

/* Parses the flags as `create` would, after a --subnet for each subnet of @net, in their order. */
static int parse_address_flags(const struct network *net, const struct network_ipam *given,
			       struct network *ret, struct err *e)
{
	AUTO(strlist_clear) struct strlist subnets = { 0 };
	struct network_ipam ipam = *given; /* a shallow copy */
	char text[IP_NET_STRLEN];

	for (size_t i = 0; i < net->n_subnets; i++)
		strlist_add_csv(&subnets, ip_net_str(&net->subnets[i].subnet, text));
	for (size_t i = 0; i < given->subnets.count; i++) {
		struct ip_net subnet;
		int r = 0;

		if (ip_net_parse(given->subnets.items[i], &subnet) == 0)
			r = check_subnet(net, &subnet, e);
		if (r < 0)
			return r;
		if (r == 0)
			strlist_add_csv(&subnets, given->subnets.items[i]);
	}
	ipam.subnets = subnets;

	return network_parse_ipam_flags(&ipam, ret, e);
}

/* Set the gateways, ranges and auxiliary addresses that @given has, and add its other subnets. */
static void merge_subnets(struct network *net, const struct network *given)
{
	for (size_t i = 0; i < given->n_subnets; i++)
		for (size_t k = 0; k < given->subnets[i].n_aux; k++)
			remove_aux_address(net, given->subnets[i].aux[k].name);
	for (size_t i = 0; i < given->n_subnets; i++) {
		const struct network_subnet *from = &given->subnets[i];
		struct network_subnet *to = find_subnet(net, &from->subnet)
						    ?: network_add_subnet(net, &from->subnet);

		if (ip_is_set(&from->gateway))
			to->gateway = from->gateway;
		if (ip_range_is_set(from) && !ip_range_is_same(from, to)) {
			ip_range_copy(to, from);
			if (ip_net_same(&to->ip_range_cidr, &to->subnet))
				ip_range_clear(to);
		}
		for (size_t k = 0; k < from->n_aux; k++)
			network_add_aux_address(to, from->aux[k].name, &from->aux[k].addr);
	}
}

static int apply_addresses(struct network *net, const struct network *given, bool ipv6,
			   bool ipv6_given, struct err *e)
{
	const size_t n_old = net->n_subnets;

	merge_subnets(net, given);
	if (ipv6_given && !ipv6 && net->n_subnets > n_old)
		return err_msg(e, EINVAL, "an IPv6 subnet contradicts --ipv6=false");
	if (ipv6 && !net->ipv6 && net->n_subnets == n_old)
		(void)network_add_subnet(net, &(struct ip_net){ .addr.family = AF_INET6 });
	net->ipv6 = ipv6_given ? ipv6 : net->ipv6 || net->n_subnets > n_old;

	return 0;
}

static int apply_edits(struct network *net, const struct network_update *u, struct err *e)
{
	AUTO(network_clear) struct network given = { 0 };
	int r = parse_address_flags(net, &u->ipam, &given, e);

	if (r < 0)
		return r;
	if (u->internal_given)
		net->internal = u->internal;
	for (size_t i = 0; i < u->labels_rm.count; i++)
		network_pairs_remove(&net->labels, u->labels_rm.items[i]);
	for (size_t i = 0; i < u->labels.count; i++)
		network_pairs_set(&net->labels, u->labels.items[i].key, u->labels.items[i].value);
	for (size_t i = 0; i < u->aux_rm.count; i++)
		remove_aux_address(net, u->aux_rm.items[i]);
	r = apply_addresses(net, &given, u->ipv6, u->ipv6_given, e);
	if (r < 0)
		return r;

	return apply_options(net, u, e);
}

static int apply_whole(struct network *net, const struct network_update *u, struct err *e)
{
	AUTO(network_pairs_clear) struct network_pairs aux = { 0 };
	const struct network *whole = u->whole;
	int r = check_kind_unchanged(net, whole, e);

	for (size_t i = 0; r >= 0 && i < whole->n_subnets; i++)
		r = check_subnet(net, &whole->subnets[i].subnet, e);
	if (r < 0)
		return r;
	net->internal = whole->internal;
	net->ipv4 = whole->ipv4;
	network_pairs_clear(&net->labels);
	for (size_t i = 0; i < whole->labels.count; i++)
		network_pairs_add(&net->labels, whole->labels.items[i].key,
				  whole->labels.items[i].value);
	list_aux_addresses(net, &aux);
	for (size_t i = 0; i < aux.count; i++)
		if (!word_in_list(" " NETWORK_AUX_ROUTER4 " " NETWORK_AUX_ROUTER6 " ",
				  aux.items[i].key))
			remove_aux_address(net, aux.items[i].key);
	r = apply_addresses(net, whole, whole->ipv6, u->ipv6_given, e);
	if (r < 0)
		return r;

	return replace_options(net, whole, e);
}

int network_update_apply(const struct network *old, const struct network_update *u,
			 struct network *ret, struct err *e)
{
	AUTO(network_clear) struct network net = { 0 };
	int r;

	network_copy(old, &net);
	if (u->whole)
		r = apply_whole(&net, u, e);
	else
		r = apply_edits(&net, u, e);
	if (r == 0)
		r = allow_options_require_tunnel_dns(&net, old, e);
	if (r < 0)
		return r;
	driver_options_derive_flags(&net, old);
	*ret = net;
	net = (struct network){ 0 };

	return 0;
}

/* ---- the request ------------------------------------------------------------ */

static bool has_option_key(const struct network_pairs *pairs, const struct network *net,
			   const char *key)
{
	for (size_t i = 0; i < pairs->count; i++)
		if (driver_option_is_alias(net, pairs->items[i].key, key))
			return true;

	return false;
}

bool network_update_names(const struct network_update *u, const struct network *net,
			  enum network_change_kind kind, const char *name)
{
	if (u->whole)
		return true;
	if (kind == CHANGE_INTERNAL)
		return u->internal_given;
	if (kind == CHANGE_AUX_ADDRESS)
		return network_pairs_get(&u->ipam.aux_addresses, name);
	for (size_t i = 0; i < u->options_rm.count; i++)
		if (driver_option_is_alias(net, u->options_rm.items[i], name))
			return true;

	return has_option_key(&u->options, net, name) ||
	       has_option_key(&u->list_entries_add, net, name) ||
	       has_option_key(&u->list_entries_rm, net, name);
}

static void add_absent(struct strlist *list, const char *what, const char *name)
{
	AUTO_FREE char *text = xasprintf("%s %s", what, name);

	strlist_add(list, text);
}

void network_update_list_absent(const struct network *old, const struct network_update *u,
				struct strlist *ret)
{
	AUTO(network_pairs_clear) struct network_pairs aux = { 0 };
	AUTO(strlist_clear) struct strlist removed = { 0 };
	const char *old_servers = network_pairs_get(&old->options, "dns-servers");
	struct dns_servers servers = { .count = 0 };
	struct ip_addr ip;

	for (size_t i = 0; i < u->labels_rm.count; i++)
		if (!network_pairs_get(&old->labels, u->labels_rm.items[i]))
			add_absent(ret, "label", u->labels_rm.items[i]);
	list_aux_addresses(old, &aux);
	for (size_t i = 0; i < u->aux_rm.count; i++)
		if (!network_pairs_get(&aux, u->aux_rm.items[i]))
			add_absent(ret, "auxiliary address named", u->aux_rm.items[i]);
	for (size_t i = 0; i < u->list_entries_rm.count; i++)
		if (strcmp(u->list_entries_rm.items[i].key, "dns-servers") == 0)
			strlist_add_csv(&removed, u->list_entries_rm.items[i].value);
	if (old_servers)
		(void)dns_servers_add_text(&servers, old_servers, NULL);
	for (size_t i = 0; i < removed.count; i++)
		if (ip_parse(removed.items[i], &ip) < 0 || !dns_servers_remove(&servers, &ip))
			add_absent(ret, "DNS server", removed.items[i]);
}

/* ---- comparing ------------------------------------------------------------- */

void network_changes_clear(struct network_changes *c)
{
	for (size_t i = 0; i < c->count; i++) {
		free(c->items[i].name);
		free(c->items[i].old_value);
		free(c->items[i].new_value);
	}
	free(c->items);
	*c = (struct network_changes){ 0 };
}

const char *network_change_kind_str(enum network_change_kind kind)
{
	static const char *const names[] = {
		[CHANGE_OPTION] = "option",	[CHANGE_LABEL] = "label",
		[CHANGE_INTERNAL] = "internal", [CHANGE_SUBNET] = "subnet",
		[CHANGE_IP_RANGE] = "ip-range", [CHANGE_AUX_ADDRESS] = "aux-address",
	};

	return names[kind];
}

static bool is_same_value(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

/* Adds nothing if the two values are the same. */
static void add_change(struct network_changes *c, enum network_change_kind kind, const char *name,
		       const char *from, const char *to, enum update_class update)
{
	if (is_same_value(from, to))
		return;
	c->items = xreallocarray(c->items, c->count + 1, sizeof(*c->items));
	c->items[c->count++] = (struct network_change){
		.kind = kind,
		.name = name ? xstrdup(name) : NULL,
		.old_value = from ? xstrdup(from) : NULL,
		.new_value = to ? xstrdup(to) : NULL,
		.update_class = update,
	};
}

void network_changes_add_missing(struct network_changes *c, const struct network *net,
				 const struct network_change *change)
{
	for (const struct network_change *existing = c->items; existing < c->items + c->count;
	     existing++)
		if (existing->kind == change->kind &&
		    (is_same_value(existing->name, change->name) ||
		     (existing->kind == CHANGE_OPTION &&
		      driver_option_is_alias(net, existing->name, change->name))))
			return;
	add_change(c, change->kind, change->name, change->old_value, change->new_value,
		   change->update_class);
}

static void compare_pairs(const struct network_pairs *old, const struct network_pairs *new,
			  enum network_change_kind kind, enum update_class update,
			  struct network_changes *c)
{
	for (size_t i = 0; i < old->count; i++)
		add_change(c, kind, old->items[i].key, old->items[i].value,
			   network_pairs_get(new, old->items[i].key), update);
	for (size_t i = 0; i < new->count; i++)
		if (!network_pairs_get(old, new->items[i].key))
			add_change(c, kind, new->items[i].key, NULL, new->items[i].value, update);
}

static int compare_options(const struct network *old, const struct network *new,
			   struct network_changes *c, struct err *e)
{
	const size_t first = c->count;

	compare_pairs(&old->options, &new->options, CHANGE_OPTION, UPDATE_REFUSED, c);
	for (size_t i = first; i < c->count; i++) {
		AUTO_FREE char *setting = xasprintf("the option %s", c->items[i].name);
		struct driver_option_info option;
		const int r = driver_option_describe(new, c->items[i].name, &option, e);

		if (r < 0)
			return r;
		if (option.update_class == UPDATE_REFUSED)
			return network_update_refuse(old, setting, option.immutable_reason, e);
		c->items[i].update_class = option.update_class;
	}

	return 0;
}

static int compare_aux_addresses(const struct network *old, const struct network *new,
				 struct network_changes *c, struct err *e)
{
	AUTO(network_pairs_clear) struct network_pairs from = { 0 }, to = { 0 };

	list_aux_addresses(old, &from);
	list_aux_addresses(new, &to);
	/* These two names replace the gateway in the containers' default routes. */
	if (!is_same_value(network_pairs_get(&from, NETWORK_AUX_ROUTER4),
			   network_pairs_get(&to, NETWORK_AUX_ROUTER4)) ||
	    (old->ipv6 && !is_same_value(network_pairs_get(&from, NETWORK_AUX_ROUTER6),
					 network_pairs_get(&to, NETWORK_AUX_ROUTER6))))
		return network_update_refuse(old, "the default gateway", FIXED_GATEWAY, e);
	compare_pairs(&from, &to, CHANGE_AUX_ADDRESS, UPDATE_NEW_CONTAINERS, c);

	return 0;
}

static int compare_subnets(const struct network *old, const struct network *new,
			   struct network_changes *c, struct err *e)
{
	const bool adds_ipv6 = new->ipv6 && !old->ipv6;
	char from[IP_RANGE_STRLEN], to[IP_RANGE_STRLEN];

	if (adds_ipv6 && network_has_dhcp(old))
		return network_update_refuse(old, "the address families",
					     "its containers get their addresses by DHCP", e);
	if (old->ipv4 != new->ipv4 || (old->ipv6 && !new->ipv6))
		return network_update_refuse(old, "the address families",
					     "the containers have such addresses", e);
	if (new->n_subnets != old->n_subnets + adds_ipv6)
		return network_update_refuse(old, "the subnet", FIXED_SUBNET, e);
	for (size_t i = 0; i < new->n_subnets; i++) {
		const struct network_subnet *new_subnet = &new->subnets[i];
		const struct network_subnet *old_subnet = i < old->n_subnets ? &old->subnets[i]
									     : NULL;

		if (old_subnet ? !ip_net_same(&old_subnet->subnet, &new_subnet->subnet)
			       : new_subnet->subnet.addr.family != AF_INET6)
			return network_update_refuse(old, "the subnet", FIXED_SUBNET, e);
		if (old_subnet &&
		    (ip_is_set(&old_subnet->gateway) || ip_is_set(&new_subnet->gateway)) &&
		    !ip_equal(&old_subnet->gateway, &new_subnet->gateway))
			return network_update_refuse(old, "the gateway", FIXED_GATEWAY, e);
		if (!old_subnet)
			add_change(c, CHANGE_SUBNET, NULL, NULL,
				   ip_net_str(&new_subnet->subnet, to), UPDATE_NEW_CONTAINERS);
		add_change(c, CHANGE_IP_RANGE, NULL,
			   old_subnet ? ip_range_format(old_subnet, from) : NULL,
			   ip_range_format(new_subnet, to), UPDATE_NEW_CONTAINERS);
	}

	return compare_aux_addresses(old, new, c, e);
}

/* Refuses a change to IPv6 with too small an MTU.  A network that has both still accepts a label. */
static int check_ipv6_mtu(const struct network *old, const struct network *net, struct err *e)
{
	const uint32_t mtu = driver_options_get(net).mtu;
	const bool is_unchanged = old->ipv6 && mtu == driver_options_get(old).mtu;

	if (net->ipv6 && mtu && mtu < MTU_IPV6_MIN && !is_unchanged)
		return err_msg(e, EINVAL,
			       "network %s cannot have both IPv6 and the MTU %u: IPv6 needs at "
			       "least %d",
			       net->name, mtu, MTU_IPV6_MIN);

	return 0;
}

int network_update_compare(const struct network *old, const struct network *new,
			   struct network_changes *ret, struct err *e)
{
	AUTO(network_changes_clear) struct network_changes c = { 0 };
	int r;

	add_change(&c, CHANGE_INTERNAL, NULL, old->internal ? "true" : "false",
		   new->internal ? "true" : "false", UPDATE_LIVE);
	r = check_kind_unchanged(old, new, e);
	if (r < 0)
		return r;
	r = compare_options(old, new, &c, e);
	if (r < 0)
		return r;
	r = compare_subnets(old, new, &c, e);
	if (r < 0)
		return r;
	r = check_ipv6_mtu(old, new, e);
	if (r < 0)
		return r;
	compare_pairs(&old->labels, &new->labels, CHANGE_LABEL, UPDATE_LIVE, &c);
	*ret = c;
	c = (struct network_changes){ 0 };

	return 0;
}

/* ---- what a change opens ----------------------------------------------------- */

/* Whether the list @key, "egress" or "ingress", of @to may allow more than that of @from. */
static bool widens_list(const struct driver_options *from, const struct driver_options *to,
			const char *key)
{
	AUTO_JSON json_t *old = json_object(), *new = json_object(), *tightened = nullptr;

	allow_options_to_conf(from, old);
	allow_options_to_conf(to, new);
	tightened = json_deep_copy(new);
	firewall_keys_tighten_lists(tightened, old);

	return json_object_get(tightened, key) &&
	       !json_equal(json_object_get(tightened, key), json_object_get(new, key));
}

bool network_change_can_open(const struct network_change *change, const struct network *old,
			     const struct network *new)
{
	const struct driver_options from = driver_options_get(old), to = driver_options_get(new);
	const bool is_set = change->new_value;
	const struct {
		const char *option;
		bool opens;
	} rules[] = {
		{ OPTION_ALLOW_EGRESS, widens_list(&from, &to, "egress") },
		{ OPTION_ALLOW_INGRESS, widens_list(&from, &to, "ingress") },
		{ OPTION_ALLOW_MODE, to.allow_lists_audit_only && !from.allow_lists_audit_only &&
					     (from.egress_allow_list || from.ingress_allow_list) },
		{ "icc", to.icc && !from.icc },
		{ DRIVER_OPTION_ICC_EXCEPT, is_set && !from.icc },
		{ "ip-masq", to.masquerade && !from.masquerade },
		{ DRIVER_OPTION_BLOCK_TCP,
		  from.block_unpublished_tcp && !to.block_unpublished_tcp },
		{ DRIVER_OPTION_BLOCK_ROUTED, change->old_value },
		{ "host_binding_ipv4", change->old_value },
		{ "relay", !is_same_value(to.port_relay, "off") },
		{ "host-access", is_set },
		{ "host-access-forward", to.host_access_forward && !from.host_access_forward },
	};

	for (size_t i = 0; change->kind == CHANGE_OPTION && i < ARRAY_SIZE(rules); i++)
		if (driver_option_is_alias(new, change->name, rules[i].option))
			return rules[i].opens;

	return change->kind == CHANGE_SUBNET || (change->kind == CHANGE_INTERNAL && !new->internal);
}
