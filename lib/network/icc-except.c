/* SPDX-License-Identifier: GPL-2.0-or-later */
/* icc-except - see icc-except.h */
#include "lib/network/icc-except.h"

#include <errno.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/plain-ifname.h"
#include "lib/network/driver-options.h"
#include "lib/network/ip-range.h"
#include "lib/network/network.h"

static bool has_option(const struct network *net)
{
	return network_pairs_get(&net->options, DRIVER_OPTION_ICC_EXCEPT);
}

static int check_network(const struct network *net, const struct driver_options *o, struct err *e)
{
	int r;

	if (o->icc) {
		r = err_cni(e, CNI_E_CONFIG, "all its containers reach each other");
		return err_advise(e, r, "; ", "set icc=false, or remove icc-except");
	}
	if (net->has_preexisting_bridge) {
		r = err_cni(e, CNI_E_CONFIG, "heddle did not create its bridge");
		return err_advise(e, r, "; ", "omit the bridge's name");
	}
	if (o->vlan) {
		r = err_cni(e, CNI_E_CONFIG, "the networks of several VLANs share one bridge");
		return err_advise(e, r, "; ", "omit the option vlan");
	}
	if (o->bridge && !ifname_is_plain(o->bridge))
		return err_cni(
			e, CNI_E_CONFIG,
			"the name of its bridge may have only letters, digits, '_', '.' and '-'");

	return 0;
}

int icc_except_validate(const struct network *net, const struct driver_options *o, struct err *e)
{
	int r;

	if (!has_option(net))
		return 0;
	r = check_network(net, o, e);
	if (r < 0)
		return err_wrap(e, r, "network %s cannot have icc-except", net->name);

	return 0;
}

static const char *find_address_obstacle(const struct network *net, const struct ip_addr *ip)
{
	const struct network_subnet *subnet = network_find_subnet(net, ip);

	if (!subnet)
		return "is in none of the network's subnets";
	if (network_subnet_is_reserved(subnet, ip))
		return "is reserved, so no container can have it";
	if (!ip_range_is_set(subnet))
		return "could be assigned to any container, because heddle knows no --ip-range of "
		       "its subnet";
	if (ip_range_contains(subnet, ip))
		return "could be assigned to any container, because it is in the network's "
		       "--ip-range";

	return NULL;
}

int icc_except_check_addresses(const struct network *net, const struct driver_options *o,
			       struct err *e)
{
	char text[IP_STRLEN];

	for (size_t i = 0; i < ARRAY_SIZE(o->icc_except); i++) {
		const struct ip_addr *ip = &o->icc_except[i];
		const char *why = ip_is_set(ip) ? find_address_obstacle(net, ip) : NULL;

		if (why)
			return err_msg(e, EINVAL, "%s %s", ip_str(ip, text), why);
	}

	return 0;
}

int icc_except_require_fixed_addresses(const struct network *net, const struct driver_options *o,
				       struct err *e)
{
	struct err why = { 0 };
	int r;

	if (icc_except_check_addresses(net, o, &why) == 0)
		return 0;

	r = err_msg(e, EINVAL, "network %s cannot have this icc-except: %s", net->name, why.msg);

	return err_advise(e, r, "; ", "choose an address inside --subnet and outside --ip-range");
}

json_t *icc_except_to_json(const struct network *net, const struct driver_options *o)
{
	json_t *addresses;

	if (!has_option(net) || icc_except_check_addresses(net, o, NULL) < 0)
		return NULL;
	addresses = json_array();
	for (size_t i = 0; i < ARRAY_SIZE(o->icc_except); i++)
		if (ip_is_set(&o->icc_except[i]))
			json_array_append_new(addresses, ip_json(&o->icc_except[i]));

	return addresses;
}
