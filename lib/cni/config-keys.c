/* SPDX-License-Identifier: GPL-2.0-or-later */
/* config-keys - see config-keys.h */
#include "lib/cni/config-keys.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/cleanup.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/strlist.h"
#include "lib/cni/firewall-keys.h"

#define CNI_KEYS " args capabilities cniVersion dns ipam ipMasq name plugins runtimeConfig type "
#define OPAQUE_KEYS                                                                                \
	" args auxAddresses capabilities labels nerdctlLabels options prevResult runtimeConfig "   \
	"sysctl "
#define RULE_KEYS " cidr from port protocol to "
/* Stored configs have these keys.  They have no effect, so they must not make two configs differ. */
#define OBSOLETE_KEYS " bindDNS dnsBound "
#define OWN_TYPES                                                                                  \
	" bandwidth bridge dhcp dnsname dummy firewall host host-device host-local ipvlan "        \
	"loopback "                                                                                \
	"macvlan none overlay policy portmap ptp sbr static tap tuning vlan vrf "

/*
 * All keys but those that only the firewall has (firewall-keys.h), sorted without regard to case.
 * tests/checks/key-spellings finds missing keys.
 */
/* clang-format off */
static const char keys[][26] = {
	"address", "addresses", "addSourceHints", "adopted", "advmss", "afterServices", "alias",
	"allmulti", "args", "attachable", "auxAddresses", "backend", "bandwidth", "bcqueuelen",
	"bindDNS", "bridge", "capabilities", "cidr", "cniVersion", "cniVersions", "conditionsV4",
	"conditionsV6", "configFrom", "configOnly", "created", "creator", "creatorID",
	"daemonSocketPath", "dataDir", "device", "disableCheck", "disableContainerInterface",
	"disableGC", "dns", "dnsBound", "dnsname", "dnsServers", "domain", "domainName", "driver",
	"dst", "egressBurst", "egressRate", "enabledad", "exclude", "externalSetMarkChain",
	"firewall", "forceAddress", "from", "fromArg", "fromTop", "gateway", "gateways", "group",
	"gw", "hairpinMode", "heddle", "hostAccess", "hostAccessForward", "hostIP", "hwaddr", "id",
	"ingressBurst", "ingressRate", "internal", "ip", "ipam", "ipMasq", "ipMasqBackend",
	"ipMasqSourceV4", "ipMasqSourceV6", "ipMasqSubnet", "ipRange", "ips", "ipv4", "ipv6",
	"isDefaultGateway", "isGateway", "kernelpath", "labels", "linkInContainer", "linkLocal",
	"loadOnlyInlinedPlugins", "mac", "macspoofchk", "markMasqBit", "masqAll", "master", "maxID",
	"minID", "mode", "mtu", "multiQueue", "name", "names", "nameservers", "nerdctlID",
	"nerdctlLabels", "netd", "netdInPod", "network", "option", "options", "owner", "pciBusID",
	"pciID", "pinned", "plugins", "policy", "port", "portIsolation", "portmap",
	"preserveDefaultVlan", "prevResult", "priority", "promisc", "promiscMode", "protocol",
	"provide", "range", "rangeEnd", "ranges", "rangeStart", "relay", "relayLenient", "request",
	"reserved", "reservedAllIPv4", "reservedAllIPv6", "resolvConf", "routedV4", "routedV6",
	"routes", "routesPublished", "runtimeConfig", "scope", "search", "selinuxContext",
	"skipDefault", "snat", "socket", "socketPath", "subnet", "subnets", "sysctl", "table", "to",
	"tuning", "txQLen", "type", "useInterfaceNetwork", "value", "version", "vlan", "vlanId",
	"vlanTrunk", "vrfname",
};
/* clang-format on */

static int compare_keys(const void *a, const void *b)
{
	return strcasecmp(a, b);
}

static bool has_foreign_type(json_t *object)
{
	const struct jnode node = jn_root(object);
	struct jnode type;

	return jn_get(&node, "type", &type) && json_is_string(type.json) &&
	       !word_in_list(OWN_TYPES, json_string_value(type.json));
}

/* Return: the usual spelling of @key, or NULL if it is not known. */
static const char *find_key(const char *key, bool is_foreign)
{
	const char *canonical = bsearch(key, keys, ARRAY_SIZE(keys), sizeof(*keys), compare_keys);

	if (!canonical) {
		const struct firewall_key *row = firewall_keys_find(key);

		canonical = row ? row->name : NULL;
	}

	return canonical && (!is_foreign || word_in_list(CNI_KEYS, canonical)) ? canonical : NULL;
}

static void normalize_object(json_t *object, bool is_foreign)
{
	const char *key, *canonical;
	json_t *value;
	void *next;

	json_object_foreach_safe(object, next, key, value) {
		canonical = find_key(key, is_foreign);
		if (!canonical || strcmp(key, canonical) == 0)
			continue;
		if (!json_object_get(object, canonical))
			(void)json_object_set(object, canonical, value);
		else if (word_in_list(RULE_KEYS, canonical))
			continue;
		(void)json_object_del(object, key);
	}
	json_object_foreach_safe(object, next, key, value) {
		canonical = find_key(key, is_foreign);
		if (!canonical)
			continue;
		/* A rule without one of its keys is wider, so its parser has to see the null. */
		if ((json_is_null(value) && !word_in_list(RULE_KEYS, canonical)) ||
		    word_in_list(OBSOLETE_KEYS, canonical))
			(void)json_object_del(object, key);
		else if (!word_in_list(OPAQUE_KEYS, canonical))
			config_keys_normalize(value);
	}
}

void config_keys_normalize(json_t *doc)
{
	for (size_t i = 0; i < json_array_size(doc); i++)
		config_keys_normalize(json_array_get(doc, i));
	if (json_is_object(doc))
		normalize_object(doc, has_foreign_type(doc));
}

void config_keys_normalize_own(json_t *doc)
{
	normalize_object(doc, false);
}

/* Return: the known key that @key is without its '-' and '_', or NULL. */
static const char *find_key_without_separators(const char *key)
{
	char joined[sizeof(*keys) + 1] = "";
	size_t len = 0;

	for (; *key && len < sizeof(joined) - 1; key++)
		if (*key != '-' && *key != '_')
			joined[len++] = *key;

	return find_key(joined, false);
}

void config_keys_find_misspelled(json_t *doc, json_t *ret)
{
	for (size_t i = 0; i < json_array_size(doc); i++)
		config_keys_find_misspelled(json_array_get(doc, i), ret);
	if (!json_is_object(doc) || has_foreign_type(doc))
		return;
	JSON_EACH_MEMBER(key, value, doc) {
		const char *known = find_key_without_separators(key);

		if (known && strpbrk(key, "-_"))
			(void)json_object_set_new(ret, key, json_string(known));
		else if (known && !word_in_list(OPAQUE_KEYS, known))
			config_keys_find_misspelled(value, ret);
	}
}
