/* SPDX-License-Identifier: GPL-2.0-or-later */
/* firewalld-zones - see firewalld-zones.h. */
#include "lib/firewall/coexist/firewalld-zones.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/ip.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"

#define BRIDGE_ZONE "heddle"
#define SOURCE_ZONE "trusted"

json_t *firewalld_zones_read(const char *helper)
{
	const char *const argv[] = { helper, "dump", BRIDGE_ZONE, SOURCE_ZONE, NULL };
	AUTO_FREE char *text = subprocess_get_output(argv, 0);

	return text ? json_loads(text, 0, NULL) : NULL;
}

/* ---- interfaces ------------------------------------------------------------ */

/* Whether @zone lists @ifname, by name or by a prefix that ends with a wildcard. */
static bool has_interface(const json_t *zone, const char *ifname)
{
	JSON_EACH(item, json_object_get(zone, "interfaces")) {
		const char *pattern = json_string_value(item) ?: "";
		const size_t len = strlen(pattern);

		if (strcmp(pattern, ifname) == 0)
			return true;
		if (len > 0 && strchr("+*", pattern[len - 1]) &&
		    strncmp(pattern, ifname, len - 1) == 0)
			return true;
	}

	return false;
}

static char *find_interface_reason(json_t *config, const char *ifname)
{
	json_t *zones = json_object_get(config, "active");

	JSON_EACH_MEMBER(name, zone, zones)
		if (strcmp(name, BRIDGE_ZONE) != 0 && has_interface(zone, ifname))
			return xasprintf("%s is in the zone %s", ifname, name);
	if (!has_interface(json_object_get(zones, BRIDGE_ZONE), ifname))
		return xasprintf("%s is not in the zone " BRIDGE_ZONE, ifname);

	return NULL;
}

/* ---- settings of the two zones --------------------------------------------- */

static bool is_unset(const json_t *value)
{
	return json_is_false(value) || (json_is_integer(value) && json_integer_value(value) == 0) ||
	       (json_is_array(value) && json_array_size(value) == 0) ||
	       (json_is_string(value) && json_string_length(value) == 0);
}

/* Return: the key of a setting in which @zone differs from its packaged file, or NULL. */
static const char *find_changed_setting(json_t *config, const char *zone)
{
	static const char *const expected[] = { "target", "forward",	 "interfaces",
						"short",  "description", "version" };
	json_t *settings = json_object_get(json_object_get(config, "zones"), zone);

	if (!json_text_is(settings, "target", "ACCEPT"))
		return "target";
	if (!json_flag(settings, "forward"))
		return "forward";
	JSON_EACH_MEMBER(key, value, settings) {
		bool is_expected = strcmp(key, "sources") == 0 && strcmp(zone, SOURCE_ZONE) == 0;

		for (size_t i = 0; i < ARRAY_SIZE(expected); i++)
			is_expected |= strcmp(key, expected[i]) == 0;
		if (!is_expected && !is_unset(value))
			return key;
	}

	return NULL;
}

static char *find_settings_reason(json_t *config, const char *zone)
{
	const char *key = find_changed_setting(config, zone);

	return key ? xasprintf("the zone %s was changed (%s)", zone, key) : NULL;
}

/* ---- policies -------------------------------------------------------------- */

/* Whether @zone is an ingress or egress zone of @policy. */
static bool has_zone(const json_t *policy, const char *zone)
{
	static const char *const sides[] = { "ingress_zones", "egress_zones" };

	for (size_t side = 0; side < ARRAY_SIZE(sides); side++)
		JSON_EACH(item, json_object_get(policy, sides[side]))
			if (json_is_string(item) && strcmp(json_string_value(item), zone) == 0)
				return true;

	return false;
}

static char *find_policy_reason(json_t *config)
{
	JSON_EACH_MEMBER(name, policy, json_object_get(config, "policies")) {
		if (json_flag(policy, "disable"))
			continue;
		if (has_zone(policy, SOURCE_ZONE))
			return xasprintf("the policy %s names the zone " SOURCE_ZONE, name);
		if (has_zone(policy, BRIDGE_ZONE))
			return xasprintf("the policy %s names the zone " BRIDGE_ZONE, name);
		/*
		 * Traffic within a zone is accepted before such a policy runs, so the verdict depends
		 * on which peers share the container's zone.
		 */
		if (json_int(policy, "priority") > 0 && has_zone(policy, "ANY") &&
		    !has_zone(policy, "HOST"))
			return xasprintf("the policy %s names ANY and has a positive priority",
					 name);
	}

	return NULL;
}

/* ---- sources of other zones ------------------------------------------------ */

/* Whether @text can match one of @addrs.  Anything but an address or a prefix can, such as a MAC. */
static bool can_entry_match(const char *text, const struct ip_addr *addrs, size_t n)
{
	struct ip_addr host;
	struct ip_net net;

	if (ip_parse(text, &host) == 0)
		net = ip_host_net(&host);
	else if (ip_net_parse(text, &net) < 0)
		return true;
	for (size_t i = 0; i < n; i++)
		if (ip_net_contains(&net, &addrs[i]))
			return true;

	return false;
}

static bool can_source_match(json_t *config, const char *source, const struct ip_addr *addrs,
			     size_t n)
{
	const json_t *entries = json_object_get(json_object_get(config, "ipsets"), source);

	if (!entries)
		return can_entry_match(source, addrs, n);
	JSON_EACH(entry, entries)
		if (can_entry_match(json_string_value(entry) ?: "", addrs, n))
			return true;

	/* firewalld does not know the entries of an ipset with a timeout, and lists none. */
	return json_array_size(entries) == 0;
}

static char *find_other_source_reason(json_t *config, const struct ip_addr *addrs, size_t n)
{
	JSON_EACH_MEMBER(name, zone, json_object_get(config, "active")) {
		if (strcmp(name, SOURCE_ZONE) == 0)
			continue;
		JSON_EACH(item, json_object_get(zone, "sources")) {
			const char *source = json_string_value(item) ?: "";

			if (can_source_match(config, source, addrs, n))
				return xasprintf(
					"the source %s of the zone %s can match a container",
					source, name);
		}
	}

	return NULL;
}

char *firewalld_zones_find_source_reason(json_t *config, const char *ifname,
					 const struct ip_addr *addrs, size_t n)
{
	char *reason;

	if (!config)
		return xstrdup("heddle-firewalld cannot read firewalld's zones and policies");
	reason = find_interface_reason(config, ifname);
	if (!reason)
		reason = find_settings_reason(config, BRIDGE_ZONE);
	if (!reason)
		reason = find_settings_reason(config, SOURCE_ZONE);
	if (!reason)
		reason = find_policy_reason(config);
	if (!reason)
		reason = find_other_source_reason(config, addrs, n);

	return reason;
}
