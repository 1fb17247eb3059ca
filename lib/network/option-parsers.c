/* SPDX-License-Identifier: GPL-2.0-or-later */
/* option-parsers - see option-parsers.h */
#include "lib/network/option-parsers.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/dns-servers.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"
#include "lib/base/text.h"
#include "lib/cni/cni.h"
#include "lib/network/allow-options.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

#define MTU_MIN	      68 /* RFC 791 */
#define MTU_MAX	      65535
#define VLAN_MAX      4094
#define VNI_MAX	      0xffffff /* RFC 7348 */
#define RATE_MIN      8000     /* bits per second */
#define RATE_GBIT_MAX 1000

#define ROUTED_SUBNETS_MAX 256 /* they fit an ACL, even if split where they overlap */

static int report_invalid_value(const struct option_arg *arg, struct err *e, const char *why)
{
	struct text_position invalid;

	if (text_find_invalid_char(arg->pair->value, strlen(arg->pair->value), &invalid))
		return err_cni(e, CNI_E_CONFIG, "failed to parse %s value: it contains %s (%s)",
			       arg->pair->key, invalid.char_name, why);

	return err_cni(e, CNI_E_CONFIG, "failed to parse %s value: %s (%s)", arg->pair->key,
		       arg->pair->value, why);
}

int option_parse_bool(const struct option_arg *arg, struct err *e)
{
	int value = boolean_parse(arg->pair->value);

	if (value < 0)
		return report_invalid_value(arg, e, "must be true or false");
	*(bool *)arg->result = value;

	return 0;
}

int option_parse_isolate(const struct option_arg *arg, struct err *e)
{
	int value;

	if (strcmp(arg->pair->value, "strict") == 0)
		value = 1;
	else
		value = boolean_parse(arg->pair->value);
	if (value < 0)
		return report_invalid_value(arg, e, "must be true or false, or strict");
	*(bool *)arg->result = value;

	return 0;
}

int option_parse_flag(const struct option_arg *arg, struct err *e)
{
	if (*arg->pair->value)
		return option_parse_bool(arg, e);
	*(bool *)arg->result = true;

	return 0;
}

int option_parse_negated_bool(const struct option_arg *arg, struct err *e)
{
	int r = option_parse_bool(arg, e);

	if (r == 0)
		*(bool *)arg->result = !*(bool *)arg->result;

	return r;
}

int option_parse_link_local(const struct option_arg *arg, struct err *e)
{
	int r = option_parse_bool(arg, e);

	if (r == 0 && arg->net->ipv6 && !*(bool *)arg->result)
		return report_invalid_value(arg, e,
					    "a network with IPv6 needs link-local addresses");

	return r;
}

static int parse_integer_option(const struct option_arg *arg, long long *ret, struct err *e)
{
	char *end;

	errno = 0;
	*ret = strtoll(arg->pair->value, &end, 10);
	if (errno != 0 || end == arg->pair->value || *end != '\0')
		return report_invalid_value(arg, e, "not a number");

	return 0;
}

int option_parse_mtu(const struct option_arg *arg, struct err *e)
{
	long long mtu;
	int r = parse_integer_option(arg, &mtu, e);

	if (r < 0)
		return r;
	if (mtu != 0 && (mtu < MTU_MIN || mtu > MTU_MAX))
		return err_cni(e, CNI_E_CONFIG, "invalid MTU number: %lld is not in %d..%d", mtu,
			       MTU_MIN, MTU_MAX);
	*(uint32_t *)arg->result = (uint32_t)mtu;

	return 0;
}

int option_parse_vlan(const struct option_arg *arg, struct err *e)
{
	long long vlan;
	int r = parse_integer_option(arg, &vlan, e);

	if (r < 0)
		return r;
	if (vlan < 0 || vlan > VLAN_MAX)
		return err_cni(e, CNI_E_CONFIG, "invalid VLAN: %lld is not in 0..%d", vlan,
			       VLAN_MAX);
	*(uint32_t *)arg->result = (uint32_t)vlan;

	return 0;
}

int option_parse_vni(const struct option_arg *arg, struct err *e)
{
	long long vni;
	int r = parse_integer_option(arg, &vni, e);

	if (r < 0)
		return r;
	if (vni < 1 || vni > VNI_MAX)
		return err_cni(e, CNI_E_CONFIG, "invalid vxlan id value: %lld is not in 1..%d", vni,
			       VNI_MAX);
	*(uint32_t *)arg->result = (uint32_t)vni;

	return 0;
}

int option_parse_ifname(const struct option_arg *arg, struct err *e)
{
	int r = cni_validate_ifname(arg->pair->value, arg->pair->key, e);

	/* The plugins reject such names too. */
	if (r == 0 && strchr(arg->pair->value, '"'))
		return report_invalid_value(arg, e, "it must not contain a quotation mark");
	if (r == 0)
		*(const char **)arg->result = arg->pair->value;

	return r;
}

int option_parse_ifprefix(const struct option_arg *arg, struct err *e)
{
	if (strlen(arg->pair->value) > IFPREFIX_MAX)
		return report_invalid_value(
			arg, e,
			"too long: the prefix must leave room for a number in the interface name");

	return option_parse_ifname(arg, e);
}

int option_parse_host_binding(const struct option_arg *arg, struct err *e)
{
	struct ip_addr ip;

	if (ip_parse(arg->pair->value, &ip) < 0 || (ip.family == AF_INET6 && ip_is_loopback(&ip)))
		return report_invalid_value(arg, e,
					    "must be an address of this host other than ::1");
	*(struct ip_addr *)arg->result = ip;

	return 0;
}

static int parse_snat_address(const struct option_arg *arg, uint8_t family, struct err *e)
{
	struct ip_addr ip;

	if (ip_parse(arg->pair->value, &ip) < 0 || ip.family != family || ip_is_unspecified(&ip) ||
	    ip_is_multicast(&ip) || ip_is_loopback(&ip)) {
		const char *why = family == AF_INET
					  ? "it must be an external IPv4 address of this host"
					  : "it must be an external IPv6 address of this host";

		return report_invalid_value(arg, e, why);
	}
	*(struct ip_addr *)arg->result = ip;

	return 0;
}

int option_parse_snat_address4(const struct option_arg *arg, struct err *e)
{
	return parse_snat_address(arg, AF_INET, e);
}

int option_parse_snat_address6(const struct option_arg *arg, struct err *e)
{
	return parse_snat_address(arg, AF_INET6, e);
}

int option_parse_macvlan_mode(const struct option_arg *arg, struct err *e)
{
	static const char *const modes[] = { "bridge", "private", "vepa", "passthru" };

	for (size_t i = 0; i < ARRAY_SIZE(modes); i++) {
		if (strcmp(arg->pair->value, modes[i]) == 0) {
			*(const char **)arg->result = arg->pair->value;
			return 0;
		}
	}

	return report_invalid_value(arg, e, "must be bridge, private, vepa or passthru");
}

/* Stores at most one address of each family.  @syntax: the reason for refusing any other value. */
static int parse_address_pair(const struct option_arg *arg, const char *syntax, struct err *e)
{
	AUTO(strlist_clear) struct strlist list = { 0 };
	struct ip_addr addrs[2] = { 0 }, ip;

	strlist_add_csv(&list, arg->pair->value);
	if (list.count == 0)
		return report_invalid_value(arg, e, syntax);
	for (size_t i = 0; i < list.count; i++) {
		if (ip_parse(list.items[i], &ip) < 0 || ip_is_set(&addrs[ip.family == AF_INET6]))
			return report_invalid_value(arg, e, syntax);
		addrs[ip.family == AF_INET6] = ip;
	}
	if (arg->net->scope != NETWORK_LOCAL)
		return report_invalid_value(
			arg, e,
			"only a local network can have it: each host needs its own address");
	memcpy(arg->result, addrs, sizeof(addrs));

	return 0;
}

int option_parse_host_access(const struct option_arg *arg, struct err *e)
{
	return parse_address_pair(arg,
				  "must be an unused IPv4 address of the subnet, an IPv6 "
				  "address, or both with a comma between them",
				  e);
}

int option_parse_icc_except(const struct option_arg *arg, struct err *e)
{
	return parse_address_pair(arg,
				  "must be a container's fixed IPv4 address, its IPv6 "
				  "address, or both with a comma between them",
				  e);
}

int option_parse_local_bool(const struct option_arg *arg, struct err *e)
{
	if (arg->net->scope != NETWORK_LOCAL)
		return report_invalid_value(arg, e, "only a local network can have it");
	return option_parse_bool(arg, e);
}

int option_parse_network_name(const struct option_arg *arg, struct err *e)
{
	if (!*arg->pair->value || strlen(arg->pair->value) > NETWORK_NAME_MAX)
		return report_invalid_value(arg, e, "must be the name of a network");
	*(const char **)arg->result = arg->pair->value;

	return 0;
}

/* Stores true for the value @yes and false for @no. */
static int parse_two_valued_option(const struct option_arg *arg, const char *no, const char *yes,
				   struct err *e)
{
	const bool is_yes = strcmp(arg->pair->value, yes) == 0;

	if (!is_yes && strcmp(arg->pair->value, no) != 0)
		return err_cni(e, CNI_E_CONFIG, "failed to parse %s value: %s (must be %s or %s)",
			       arg->pair->key, arg->pair->value, no, yes);
	*(bool *)arg->result = is_yes;

	return 0;
}

int option_parse_ports(const struct option_arg *arg, struct err *e)
{
	return parse_two_valued_option(arg, "docker", "heddle", e);
}

int option_parse_list_exposed(const struct option_arg *arg, struct err *e)
{
	const int value = boolean_parse(arg->pair->value);
	enum list_exposed *result = arg->result;

	if (value >= 0)
		*result = value ? LIST_EXPOSED_TRUE : LIST_EXPOSED_FALSE;
	else if (strcmp(arg->pair->value, "auto") == 0)
		*result = LIST_EXPOSED_AUTO;
	else
		return report_invalid_value(arg, e, "must be true, false or auto");

	return 0;
}

int option_parse_relay(const struct option_arg *arg, struct err *e)
{
	const char *value = arg->pair->value;

	if (strcmp(value, "off") != 0 && strcmp(value, "auto") != 0 && strcmp(value, "force") != 0)
		return report_invalid_value(arg, e, "must be off, auto or force");
	*(const char **)arg->result = value;

	return 0;
}

int option_parse_dns_servers(const struct option_arg *arg, struct err *e)
{
	struct dns_servers servers = { .count = 0 };
	const int r = dns_servers_add_text(&servers, arg->pair->value, e);

	if (r == 0)
		*(const char **)arg->result = arg->pair->value;

	return r;
}

int option_parse_block_routed(const struct option_arg *arg, struct err *e)
{
	AUTO(strlist_clear) struct strlist subnets = { 0 };
	const char *value = arg->pair->value;
	struct ip_net subnet;
	bool is_valid;
	int r;

	strlist_add_csv(&subnets, value);
	is_valid = subnets.count > 0;
	for (size_t i = 0; i < subnets.count; i++)
		is_valid &= ip_net_parse(subnets.items[i], &subnet) == 0 &&
			    !ip_net_has_host_bits(&subnet);
	if (!is_valid && strcmp(value, "none") != 0)
		return report_invalid_value(
			arg, e,
			"must be none, or subnets such as 10.200.0.0/24 with commas between them");
	if (subnets.count > ROUTED_SUBNETS_MAX) {
		r = err_cni(e, CNI_E_CONFIG, "option %s has more than %d subnets", arg->pair->key,
			    ROUTED_SUBNETS_MAX);
		return err_advise(e, r, ": ", "use wider ones");
	}
	*(const char **)arg->result = value;

	return 0;
}

int option_parse_fastpath(const struct option_arg *arg, struct err *e)
{
	const int value = boolean_parse(arg->pair->value);

	if (value < 0 && strcmp(arg->pair->value, "force") != 0)
		return report_invalid_value(arg, e, "must be true, false or force");
	/* Each host's administrator decides whether its firewall may be bypassed. */
	if (value < 0 && arg->net->scope != NETWORK_LOCAL)
		return report_invalid_value(
			arg, e,
			"on a cluster network it must be true or false; force is a setting of each "
			"node's netd.conf");
	if (value < 0)
		*(const char **)arg->result = "force";
	else if (value)
		*(const char **)arg->result = "true";
	else
		*(const char **)arg->result = "false";

	return 0;
}

int option_parse_rate(const struct option_arg *arg, struct err *e)
{
	static const char *const units[] = { "bit", "kbit", "mbit", "gbit", "tbit" };
	const char *text = arg->pair->value, *unit = text + strspn(text, "0123456789.");
	char *end;
	double rate = strtod(text, &end);
	size_t i = 0;

	if (strcmp(text, "0") == 0) {
		*(uint64_t *)arg->result = 0;
		return 0;
	}
	for (; i < ARRAY_SIZE(units) && strcasecmp(unit, units[i]) != 0; i++)
		rate *= 1000;
	if (end == text || end != unit || i == ARRAY_SIZE(units))
		return report_invalid_value(arg, e,
					    "must be a number with the unit kbit, mbit or "
					    "gbit, such as 10mbit, or 0 for "
					    "no limit");
	if (rate < RATE_MIN || rate > RATE_GBIT_MAX * 1e9)
		return report_invalid_value(arg, e, "must be between 8kbit and 1tbit");
	*(uint64_t *)arg->result = (uint64_t)(rate + 0.5);

	return 0;
}

int option_parse_allow_list(const struct option_arg *arg, struct err *e)
{
	AUTO_FREE char *list = allow_option_canonicalize(arg->pair->key, arg->pair->value, e);

	if (!list)
		return -EINVAL;
	*(const char **)arg->result = strcmp(list, "all") == 0 ? NULL : arg->pair->value;

	return 0;
}

int option_parse_allow_mode(const struct option_arg *arg, struct err *e)
{
	return parse_two_valued_option(arg, "enforce", "audit", e);
}

int option_parse_scope(const struct option_arg *arg, struct err *e)
{
	return parse_two_valued_option(arg, "local", "swarm", e);
}

int option_check_gateway_mode(const struct option_arg *arg, struct err *e)
{
	static const char *const modes[] = { "nat", "nat-unprotected", "routed" };
	const char *mode = arg->pair->value;

	for (size_t i = 0; i < ARRAY_SIZE(modes); i++)
		if (strcmp(mode, modes[i]) == 0)
			return 0;
	if (strcmp(mode, "isolated") != 0)
		return err_cni(e, CNI_E_CONFIG, "unknown gateway mode %s", mode);
	if (!arg->net->internal)
		return err_cni(e, CNI_E_CONFIG,
			       "gateway mode 'isolated' can only be used for an internal network");

	return 0;
}
