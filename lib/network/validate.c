/* SPDX-License-Identifier: GPL-2.0-or-later */
/* validate - see validate.h */
#include "lib/network/validate.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/text.h"
#include "lib/cni/cni.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/network/conflist.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

/* ---- names --------------------------------------------------------------- */

int network_check_name(const char *name, struct err *e)
{
	/* Engines give, or gave, these values of --network a special meaning. */
	static const char *const reserved[] = { "default", "container", "private", "slirp4netns",
						"pasta" };
	int r;

	if (!*name)
		return err_msg(e, EINVAL, "invalid name: name is empty");
	if (network_is_predefined(name))
		return err_msg(e, EPERM, "operation is not permitted on predefined %s network",
			       name);
	for (size_t i = 0; i < ARRAY_SIZE(reserved); i++)
		if (strcmp(name, reserved[i]) == 0) {
			r = err_msg(e, EINVAL,
				    "invalid name: --network %s has a special meaning to container "
				    "engines",
				    name);
			return err_advise(e, r, ": ", "choose another name");
		}
	if (strlen(name) > NETWORK_NAME_MAX)
		return err_msg(e, EINVAL, "invalid name: it is longer than %d characters",
			       NETWORK_NAME_MAX);

	return cni_validate_id(name, "invalid name", CNI_E_CONFIG, e);
}

/* ---- subnets ------------------------------------------------------------- */

/* Error messages, one per line. */
struct error_list {
	char *text;
	size_t count;
};

static void __attribute__((format(printf, 2, 3))) add_error(struct error_list *errors,
							    const char *fmt, ...)
{
	AUTO_FREE char *before = errors->text, *line = NULL;
	va_list ap;

	va_start(ap, fmt);
	line = xvasprintf(fmt, ap);
	va_end(ap);
	errors->count++;
	errors->text = xasprintf("%s%s%s", before ? before : "", before ? "\n" : "", line);
}

static struct ip_net clear_host_bits(const struct ip_net *net)
{
	return (struct ip_net){ ip_net_first(net), net->len };
}

static void validate_ip_range(const struct network_subnet *s, struct error_list *errors)
{
	char range[IP_NET_STRLEN], other[IP_NET_STRLEN];
	struct ip_net want = clear_host_bits(&s->ip_range_cidr);

	ip_net_str(&s->ip_range_cidr, range);
	ip_net_str(&s->subnet, other);
	if (s->ip_range_cidr.addr.family != s->subnet.addr.family) {
		add_error(errors, "invalid ip-range %s: parent subnet is an %s block", range,
			  ip_family_name(s->subnet.addr.family));
		return;
	}
	if (s->ip_range_cidr.len < s->subnet.len)
		add_error(errors,
			  "invalid ip-range %s: CIDR block is bigger than its parent subnet %s",
			  range, other);
	if (!ip_net_overlaps(&s->subnet, &s->ip_range_cidr))
		add_error(errors, "invalid ip-range %s: parent subnet %s doesn't contain ip-range",
			  range, other);
	if (ip_net_has_host_bits(&s->ip_range_cidr))
		add_error(errors, "invalid ip-range %s: it should be %s", range,
			  ip_net_str(&want, other));
}

/* @what is "gateway" or "auxiliary address"; @name identifies it in the message. */
static void validate_address_in_subnet(const struct network_subnet *s, const struct ip_addr *ip,
				       const char *what, const char *name,
				       struct error_list *errors)
{
	char subnet[IP_NET_STRLEN];

	if (ip->family != s->subnet.addr.family)
		add_error(errors, "invalid %s %s: parent subnet is an %s block", what, name,
			  ip_family_name(s->subnet.addr.family));
	else if (!ip_net_contains(&s->subnet, ip))
		add_error(errors, "invalid %s %s: parent subnet %s doesn't contain this address",
			  what, name, ip_net_str(&s->subnet, subnet));
}

/* Return: why @subnet cannot hold a gateway and a container, or NULL if it can. */
static const char *get_unusable_subnet_reason(const struct ip_net *subnet)
{
	static const struct ip_net link_local = {
		.addr = { .family = AF_INET6, .bytes = { 0xfe, 0x80 } },
		.len = 64,
	};

	if (ip_is_multicast(&subnet->addr))
		return "it is a multicast range";
	if (ip_is_loopback(&subnet->addr))
		return "it is the loopback range";
	if (ip_net_overlaps(subnet, &link_local) && subnet->len != link_local.len)
		return "it clashes with the link-local prefix fe80::/64";
	if (subnet->len > ip_bits(subnet->addr.family) - 2)
		return "it is too small for a gateway and a container";

	return NULL;
}

/* Whether @aux is the router that a macvlan network has taken from the host's default route. */
static bool is_link_local_router(const struct network_aux *aux)
{
	return strcmp(aux->name, NETWORK_AUX_ROUTER6) == 0 && ip_is_link_local(&aux->addr);
}

static void validate_subnet(const struct network_subnet *s, struct error_list *errors)
{
	char subnet[IP_NET_STRLEN], want[IP_NET_STRLEN], gateway[IP_STRLEN];
	struct ip_net net = clear_host_bits(&s->subnet);
	const char *why = get_unusable_subnet_reason(&s->subnet);

	ip_net_str(&s->subnet, subnet);
	if (ip_net_has_host_bits(&s->subnet))
		add_error(errors, "invalid subnet %s: it should be %s", subnet,
			  ip_net_str(&net, want));
	if (why)
		add_error(errors, "invalid subnet %s: %s", subnet, why);
	if (ip_is_set(&s->ip_range_cidr.addr))
		validate_ip_range(s, errors);
	if (ip_is_set(&s->gateway))
		validate_address_in_subnet(s, &s->gateway, "gateway", ip_str(&s->gateway, gateway),
					   errors);
	for (size_t i = 0; i < s->n_aux; i++)
		if (!is_link_local_router(&s->aux[i]))
			validate_address_in_subnet(s, &s->aux[i].addr, "auxiliary address",
						   s->aux[i].name, errors);
}

int network_check_config(const struct network *net, struct err *e)
{
	struct error_list errors = { 0 };
	int r = 0;

	for (size_t i = 0; i < net->n_subnets; i++)
		if (net->ipv6 || net->subnets[i].subnet.addr.family == AF_INET)
			validate_subnet(&net->subnets[i], &errors);
	if (errors.count > 0) {
		r = err_msg(e, EINVAL, "invalid network config:");
		r = err_set_reason(e, r, ERR_INVALID_NETWORK_CONFIG);
	}
	/* Like Docker, print several errors as a bulleted list. */
	for (const char *line = errors.text; e && line && *line; line += *line == '\n') {
		size_t len = strcspn(line, "\n");

		text_append(e->msg, sizeof(e->msg), "\n", "%s%.*s", errors.count > 1 ? "* " : "",
			    (int)len, line);
		line += len;
	}
	free(errors.text);

	return r;
}

/* ---- addresses ----------------------------------------------------------- */

static bool is_network_or_broadcast(const struct network_subnet *s, const struct ip_addr *ip)
{
	return ip_net_is_network(&s->subnet, ip) || ip_net_is_broadcast(&s->subnet, ip);
}

static int validate_aux_address(const struct network_subnet *s, size_t i, struct err *e)
{
	const struct network_aux *aux = &s->aux[i];
	bool taken = is_network_or_broadcast(s, &aux->addr) || ip_equal(&aux->addr, &s->gateway);
	char text[IP_STRLEN];

	for (size_t k = 0; k < i; k++)
		taken |= ip_equal(&aux->addr, &s->aux[k].addr);
	if (!taken)
		return 0;

	return err_msg(e, EADDRINUSE,
		       "failed to allocate secondary ip address (%s:%s): Address already in use",
		       aux->name, ip_str(&aux->addr, text));
}

/* Checks that @ip can be the host's address on the macvlan network @net. */
static int check_host_access_address(const struct network *net, const struct ip_addr *ip,
				     struct err *e)
{
	const struct network_subnet *s = network_find_subnet(net, ip);
	int r;

	if (network_has_dhcp(net)) {
		r = err_msg(e, EINVAL, "the network gets its addresses by DHCP");
		return err_advise(e, r, "; ", "create it with --subnet");
	}
	if (!s)
		return err_msg(e, EINVAL, "it is not in a subnet of the network");
	if (network_count_subnets(net, ip->family) > 1)
		return err_msg(e, EINVAL,
			       "the network has several subnets of that family, and the containers "
			       "of the others could not reach it");
	if (is_network_or_broadcast(s, ip))
		return err_msg(e, EINVAL,
			       "the subnet's network and broadcast addresses are reserved");
	if (ip_equal(ip, &s->gateway)) {
		r = err_msg(e, EINVAL, "it is the gateway");
		return err_advise(e, r, "; ", "choose an unused address");
	}

	return 0;
}

static int validate_host_access(const struct network *net, struct err *e)
{
	const struct driver_options o = driver_options_get(net);
	char text[IP_STRLEN];
	int r;

	if (o.host_access_forward && !ip_is_set(&o.host_access_addrs[0]) &&
	    !ip_is_set(&o.host_access_addrs[1])) {
		r = err_msg(e, EINVAL, "host-access-forward needs host-access");
		return err_advise(e, r, ": ", "give that option an address, or remove both");
	}
	for (const struct ip_addr *ip = o.host_access_addrs; ip < o.host_access_addrs + 2; ip++) {
		if (!ip_is_set(ip))
			continue;
		r = check_host_access_address(net, ip, e);
		if (r < 0)
			return err_wrap(e, r, "invalid host-access address %s", ip_str(ip, text));
		if (o.macvlan_mode && strcmp(o.macvlan_mode, "bridge") != 0)
			return err_msg(e, EINVAL,
				       "host-access needs macvlan_mode=bridge: in mode %s the "
				       "kernel passes no packets between the macvlans of a parent",
				       o.macvlan_mode);
	}

	return 0;
}

int network_check_addresses(const struct network *net, struct err *e)
{
	char text[IP_STRLEN];
	int r = 0;

	for (size_t i = 0; r == 0 && i < net->n_subnets; i++) {
		const struct network_subnet *s = &net->subnets[i];

		if (ip_is_set(&s->gateway) && is_network_or_broadcast(s, &s->gateway))
			return err_msg(e, EADDRINUSE,
				       "failed to allocate gateway (%s): Address already in use: "
				       "the subnet's network and broadcast addresses are reserved",
				       ip_str(&s->gateway, text));
		for (size_t k = 0; r == 0 && k < s->n_aux; k++)
			r = validate_aux_address(s, k, e);
	}

	if (r < 0)
		return r;
	return validate_host_access(net, e);
}

bool network_can_share_subnet(const struct network *net, const struct network_subnet *s,
			      const struct network_subnet *other)
{
	return network_is_macvlan(net) && ip_net_same(&s->subnet, &other->subnet) &&
	       ip_is_set(&s->ip_range_cidr.addr) && ip_is_set(&other->ip_range_cidr.addr) &&
	       !ip_net_overlaps(&s->ip_range_cidr, &other->ip_range_cidr);
}

/* ---- the whole network ----------------------------------------------------- */

int network_check_driver_config(const struct network *net, struct err *e)
{
	struct driver_options o;
	bool macvlan = network_is_macvlan(net);
	int r;

	if (!net->ipv4 && !net->ipv6)
		return err_msg(e, EINVAL, "IPv4 or IPv6 must be enabled");
	if (!macvlan &&
	    (network_count_subnets(net, AF_INET) > 1 || network_count_subnets(net, AF_INET6) > 1))
		return err_msg(e, EINVAL, "%s driver doesn't support multiple subnets",
			       net->driver);
	if (macvlan && net->internal) {
		r = err_msg(e, ENOTSUP,
			    "a macvlan cannot be internal: its containers are directly on the "
			    "parent's LAN");
		return err_advise(e, r, "; ", "use the bridge driver");
	}

	if (net->has_dns && macvlan)
		return err_msg(e, ENOTSUP,
			       "--dns is only supported by the bridge and overlay drivers");

	return driver_options_parse(net, &o, e);
}

/* Generates a conflist and discards it, which finds options that contradict each other. */
static int check_conflist(const struct network *net, struct err *e)
{
	AUTO(network_clear) struct network copy = { 0 };

	network_copy(net, &copy);

	return network_build_conflist(&copy, NULL, e);
}

int network_validate(const struct network *net, struct err *e)
{
	int r = network_check_config(net, e);

	if (r == 0)
		r = network_check_driver_config(net, e);
	if (r == 0)
		r = network_check_addresses(net, e);
	if (r == 0)
		r = check_conflist(net, e);

	return r;
}
