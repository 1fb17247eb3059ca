/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host_conflist_import_fuzz - fuzz the parser of files in the CNI config directory
 *
 * A parsed network must have a name, a driver and plugins.  One that is marked as heddle's and can
 * be written must survive a round trip unchanged, or be normalised by it and survive the next.
 */
#include "tests/fuzz/fuzz.h"

#include <errno.h>
#include <string.h>

#include "host/networks/create.h"
#include "host/networks/conf-file.h"
#include "lib/base/cleanup.h"
#include "lib/cni/cni.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/network/conflist.h"
#include "lib/network/conflist-metadata.h"
#include "lib/network/validate.h"
#include "lib/network/network.h"

#define FILE_NAME "/etc/cni/net.d/lows.conflist"

static void must_be_a_network(const struct network *net)
{
	const struct jnode root = jn_root(net->conflist);
	struct jnode plugins;

	MUST(cni_validate_id(net->name, "name", CNI_E_CONFIG, NULL) == 0);
	MUST(net->driver && net->conflist_path && strlen(net->id) == NETWORK_ID_DIGITS);
	MUST(net->config_only || (jn_get(&root, "plugins", &plugins) && jn_count(&plugins) > 0));
	MUST(*network_get_lease_dir(net));
	for (size_t i = 0; i < net->n_subnets; i++)
		MUST(ip_is_set(&net->subnets[i].subnet.addr));
}

/*
 * The parser takes subnets and the MTU from the plugin's config.  That clears host bits, merges
 * duplicate subnets, and gives both MTU options the value in effect, in plain decimal.
 */
static bool is_normalised(const struct network *net)
{
	const char *mtu = network_pairs_get(&net->options, "mtu");
	const char *docker_mtu = network_pairs_get(&net->options, "com.docker.network.driver.mtu");

	for (size_t i = 0; i < net->n_subnets; i++) {
		const struct network_subnet *s = &net->subnets[i];

		if (ip_net_has_host_bits(&s->subnet) ||
		    (ip_is_set(&s->ip_range_cidr.addr) && ip_net_has_host_bits(&s->ip_range_cidr)))
			return false;
		for (size_t k = 0; k < i; k++)
			if (ip_net_same(&s->subnet, &net->subnets[k].subnet))
				return false;
	}
	if (mtu && docker_mtu && strcmp(mtu, docker_mtu) != 0)
		return false;
	mtu = mtu ?: docker_mtu;

	return !mtu || (*mtu >= '1' && *mtu <= '9');
}

/* Parse the conflist of @net into @ret.  Return: whether both have the same metadata. */
static bool reread(const struct network *net, struct network *ret)
{
	AUTO_JSON json_t *before = network_metadata_to_json(net);
	AUTO_JSON json_t *after = NULL;
	struct err e;

	MUST(network_from_conflist(net->conflist, FILE_NAME, ret, &e) == 0);
	must_be_a_network(ret);
	after = network_metadata_to_json(ret);
	MUST(before && after && strcmp(net->name, ret->name) == 0);
	MUST(!net->bridge_or_parent || net->config_only ||
	     strcmp(net->bridge_or_parent, ret->bridge_or_parent) == 0);

	return json_equal(before, after);
}

static void must_round_trip(const struct network *net)
{
	AUTO(network_clear) struct network second = { 0 }, third = { 0 };
	struct err e;

	if (reread(net, &second))
		return;
	MUST(!is_normalised(net));
	if (network_build_conflist(&second, "/leases", &e) == 0)
		MUST(reread(&second, &third));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO(network_clear) struct network net = { 0 };
	AUTO_JSON json_t *doc = NULL;
	struct err e = { 0 };

	if (jn_parse((const char *)data, size, &doc, NULL) < 0)
		return 0;
	if (network_from_conflist(doc, FILE_NAME, &net, &e) < 0) {
		MUST(e.errnum == EINVAL && *e.msg && !net.name);
		return 0;
	}
	must_be_a_network(&net);
	(void)network_check_config(&net, &e);
	(void)network_check_addresses(&net, &e);
	(void)network_check_driver_config(&net, &e);
	if (net.origin == NETWORK_OURS && network_build_conflist(&net, "/leases", &e) == 0)
		must_round_trip(&net);

	return 0;
}
