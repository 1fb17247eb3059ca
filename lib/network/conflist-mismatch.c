/* SPDX-License-Identifier: GPL-2.0-or-later */
/* conflist-mismatch - see conflist-mismatch.h */
#include "lib/network/conflist-mismatch.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/dns-servers.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/shell-word.h"
#include "lib/base/strlist.h"
#include "lib/base/text.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist-migration.h"
#include "lib/network/conflist-patch.h"
#include "lib/network/conflist.h"

#define PLAIN_ACL "a hand-written list"

/* One of the two conflists that are compared. */
struct conflist_side {
	const json_t *conf;
	json_t *plugin; /* the driver's */
};

struct mismatch_rule {
	const char *option; /* NULL: --internal */
	/* "KEY" of the driver's plugin, or "PLUGIN.KEY".  The first has the value. */
	const char *keys[4];
	/* Return: the setting's value, owned by the caller; NULL: not set.  By default, the key's. */
	char *(*read)(const struct conflist_side *side, const char *key);
	/* must hold for both sides; may be NULL */
	bool (*is_relevant)(const struct conflist_side *side);
	/* the values from the strictest to the loosest, for word_in_list() */
	const char *strictness_order;
	bool (*is_looser)(const char *key, const char *plugins_value, const char *metadata_value);
	/* to count as looser: otherwise the edit only replaces a default */
	bool looser_only_if_explicit;
	/* running containers cannot follow, and heddle may have chosen the value */
	bool selects_host_link;
};

/* ---- keys ------------------------------------------------------------------ */

/* @path: as in mismatch_rule.keys.  Return: the object that would have the key, or NULL. */
static json_t *find_parent(const struct conflist_side *side, const char *path)
{
	const char *dot = strchr(path, '.');
	AUTO_FREE char *type = dot ? xstrndup(path, (size_t)(dot - path)) : NULL;

	return type ? conflist_find_plugin(side->conf, type) : side->plugin;
}

static const char *get_key_name(const char *path)
{
	return strchr(path, '.') ? strchr(path, '.') + 1 : path;
}

static json_t *get_key(const struct conflist_side *side, const char *path)
{
	return json_object_get(find_parent(side, path), get_key_name(path));
}

static bool has_text(const struct conflist_side *side, const char *path, const char *text)
{
	return strcmp(json_string_value(get_key(side, path)) ?: "", text) == 0;
}

static void copy_key(const struct conflist_side *to, const struct conflist_side *from,
		     const char *path)
{
	json_t *value = get_key(from, path), *parent = find_parent(to, path);

	if (value && !parent) {
		AUTO_FREE char *type = xstrndup(path, strcspn(path, "."));

		parent = json_object();
		json_object_set_new(to->plugin, type, parent);
	}
	if (value)
		json_object_set_new(parent, get_key_name(path), json_deep_copy(value));
	else
		json_object_del(parent, get_key_name(path));
}

/* ---- values ---------------------------------------------------------------- */

/* 0, false and "" mean the same to the plugins as a missing key. */
static char *read_value(const struct conflist_side *side, const char *key)
{
	const json_t *value = get_key(side, key);
	char text[IP_STRLEN];
	struct ip_addr ip;

	if (json_string_length(value) > 0) {
		if (ip_parse(json_string_value(value), &ip) == 0)
			return xstrdup(ip_str(&ip, text));
		return xstrdup(json_string_value(value));
	}
	if (json_number_value(value) > 0)
		return xasprintf("%.0f", json_number_value(value));

	return json_is_true(value) ? xstrdup("true") : NULL;
}

static char *read_bool(const struct conflist_side *side, const char *key)
{
	return read_value(side, key) ?: xstrdup("false");
}

static char *read_rate(const struct conflist_side *side, const char *key)
{
	AUTO_FREE char *rate = read_value(side, key);

	return rate ? xasprintf("%sbit", rate) : NULL;
}

static bool has_icc(const struct conflist_side *side)
{
	return !has_text(side, "firewall.ingressPolicy", "isolated");
}

static char *read_icc(const struct conflist_side *side, const char *)
{
	return xstrdup(has_icc(side) ? "true" : "false");
}

static bool is_open_to_networks(const struct conflist_side *side)
{
	return has_icc(side) && !has_text(side, "firewall.ingressPolicy", "same-bridge");
}

static char *read_isolate(const struct conflist_side *side, const char *)
{
	if (is_open_to_networks(side))
		return xstrdup("false");

	return xstrdup(json_is_true(get_key(side, "firewall.strict")) ? "strict" : "true");
}

static char *read_gateway_mode(const struct conflist_side *side, const char *key)
{
	return xstrdup(has_text(side, key, "open") ? "nat-unprotected" : "nat");
}

static char *read_relay(const struct conflist_side *side, const char *key)
{
	const bool is_lenient = json_is_true(get_key(side, "portmap.relayLenient"));
	char *value = read_value(side, key);

	if (value)
		return value;
	return xstrdup(is_lenient ? "force" : "auto");
}

static char *read_dns_servers(const struct conflist_side *side, const char *key)
{
	const struct jnode list = jn_root(get_key(side, key));
	struct dns_servers servers = { .count = 0 };

	if (list.json)
		(void)dns_servers_add_json(&list, &servers, NULL);

	return dns_servers_format(&servers);
}

static char *read_routed_exemptions(const struct conflist_side *side, const char *key)
{
	const json_t *acl = get_key(side, key);
	char *text = json_is_array(acl) ? xstrdup("") : NULL;

	JSON_EACH_AT(i, rule, acl) {
		AUTO_FREE char *before = text;

		text = xasprintf("%s%s%s", before, i > 0 ? "," : "",
				 json_text_or(rule, "cidr", "any"));
	}

	return text;
}

static char *read_addresses(const struct conflist_side *side, const char *key)
{
	char text[2 * IP_STRLEN] = "";

	JSON_EACH(item, get_key(side, key))
		text_append(text, sizeof(text), ",", "%s", json_string_value(item) ?: "?");

	return *text ? xstrdup(text) : NULL;
}

static enum allow_direction get_direction(const char *key)
{
	return strcmp(get_key_name(key), "egress") == 0 ? ALLOW_EGRESS : ALLOW_INGRESS;
}

static char *read_allow_list(const struct conflist_side *side, const char *key)
{
	AUTO(allow_list_clear) struct allow_list list = { 0 };

	allow_conf_get_list(side->conf, get_direction(key), &list);
	if (list.restricts_traffic)
		return allow_list_format(&list);

	return json_is_array(get_key(side, key)) ? xstrdup(PLAIN_ACL) : NULL;
}

static char *read_allow_mode(const struct conflist_side *side, const char *key)
{
	return read_value(side, key) ?: xstrdup("enforce");
}

/* ---- when a setting has an effect -------------------------------------------- */

static bool is_not_internal(const struct conflist_side *side)
{
	return !json_is_true(get_key(side, "firewall.internal"));
}

static bool has_allow_list(const struct conflist_side *side)
{
	return conflist_get_firewall(side->conf).has_allow_list;
}

/* The installer of 3.0.0 wrote "" into an old routed network. */
static bool has_no_empty_unpublished(const struct conflist_side *side)
{
	return !get_key(side, "firewall.unpublished") ||
	       !has_text(side, "firewall.unpublished", "");
}

/* ---- which value is looser ---------------------------------------------------- */

static bool has_higher_rate(const char *, const char *plugins_value, const char *metadata_value)
{
	return metadata_value &&
	       (!plugins_value || strtod(plugins_value, NULL) > strtod(metadata_value, NULL));
}

static bool has_other_address(const char *, const char *plugins_value, const char *metadata_value)
{
	struct ip_addr ip;

	return metadata_value && ip_parse(metadata_value, &ip) == 0 && !ip_is_unspecified(&ip) &&
	       (!plugins_value || ip_parse(plugins_value, &ip) < 0 || !ip_is_loopback(&ip));
}

static bool has_other_exemption(const char *, const char *plugins_value, const char *metadata_value)
{
	AUTO(strlist_clear) struct strlist actual_list = { 0 }, declared_list = { 0 };

	if (!metadata_value || !plugins_value)
		return metadata_value;
	strlist_add_csv(&actual_list, plugins_value);
	strlist_add_csv(&declared_list, metadata_value);
	for (size_t i = 0; i < actual_list.count; i++)
		if (*actual_list.items[i] && !strlist_has(&declared_list, actual_list.items[i]))
			return true;

	return false;
}

static bool exempts_other_container(const char *key, const char *plugins_value,
				    const char *metadata_value)
{
	return plugins_value && has_other_exemption(key, plugins_value, metadata_value ?: "");
}

/* A plain ACL in place of a list counts as looser, because it cannot be compared. */
static bool allows_more(const char *key, const char *plugins_value, const char *metadata_value)
{
	AUTO(allow_list_clear) struct allow_list actual_list = { 0 }, declared_list = { 0 };

	if (!metadata_value ||
	    allow_list_parse(metadata_value, get_direction(key), &declared_list, NULL) < 0)
		return false;
	if (!plugins_value || strcmp(plugins_value, PLAIN_ACL) == 0 ||
	    allow_list_parse(plugins_value, get_direction(key), &actual_list, NULL) < 0)
		return true;

	return !allow_list_is_within(&actual_list, &declared_list);
}

static bool is_looser(const struct mismatch_rule *rule, const char *plugins_value,
		      const char *metadata_value)
{
	if (rule->is_looser)
		return rule->is_looser(rule->keys[0], plugins_value, metadata_value);

	return rule->strictness_order && word_in_list(rule->strictness_order, plugins_value) &&
	       word_in_list(strstr(rule->strictness_order, metadata_value) ?: "", plugins_value);
}

/* Whether @metadata_value permits nothing that the looser @plugins_value forbids. */
static bool is_only_stricter(const struct mismatch_rule *rule, const char *metadata_value,
			     const char *plugins_value)
{
	/* Without the key, routed subnets are closed by default, so an exemption would open one. */
	if (rule->is_looser == has_other_exemption && !plugins_value)
		return !*metadata_value;
	if (!plugins_value || strcmp(plugins_value, PLAIN_ACL) == 0)
		return !plugins_value;

	/* NOLINTNEXTLINE(readability-suspicious-call-argument): the reverse comparison */
	return !is_looser(rule, metadata_value, plugins_value);
}

static bool is_audited_list(const struct mismatch_rule *rule, const struct conflist_side *side)
{
	return rule->read == read_allow_list && conflist_get_firewall(side->conf).is_audit;
}

/* ---- the settings ------------------------------------------------------------- */

/* clang-format off */
static const struct mismatch_rule rules[] = {
	{ NULL, { "firewall.internal", "firewall.hairpin", "ipMasq", "ipMasqSubnet" }, read_bool,
	  .strictness_order = " true false " },
	{ "icc", { "firewall.ingressPolicy", "firewall.hairpin" }, read_icc,
	  .strictness_order = " false true " },
	{ DRIVER_OPTION_ICC_EXCEPT, { "firewall.iccExcept" }, read_addresses, .is_looser = exempts_other_container },
	{ "isolate", { "firewall.ingressPolicy", "firewall.strict" }, read_isolate, has_icc,
	  .strictness_order = " strict true false ", .looser_only_if_explicit = true },
	{ "gateway_mode", { "firewall.unpublished" }, read_gateway_mode, has_no_empty_unpublished,
	  .strictness_order = " nat nat-unprotected ", .looser_only_if_explicit = true },
	{ "ip-masq", { "ipMasq", "ipMasqSubnet" }, read_bool, is_not_internal,
	  .strictness_order = " false true " },
	{ "outbound_addr4", { "ipMasqSourceV4" } },
	{ "outbound_addr6", { "ipMasqSourceV6" } },
	{ "mtu", { "mtu" } },
	{ "host_binding_ipv4", { "portmap.hostIP" }, .is_looser = has_other_address },
	{ "relay", { "portmap.relay", "portmap.relayLenient" }, read_relay,
	  .strictness_order = " off auto force ", .looser_only_if_explicit = true },
	{ "dns-servers", { "dnsServers" }, read_dns_servers },
	{ "host-access", { "hostAccess" }, read_addresses },
	{ "host-access-forward", { "hostAccessForward" }, read_bool,
	  .strictness_order = " false true " },
	{ "fastpath", { "firewall.fastpath" }, read_bool },
	{ "ingress_rate", { "bandwidth.ingressRate", "bandwidth.ingressBurst" }, read_rate,
	  .is_looser = has_higher_rate },
	{ "egress_rate", { "bandwidth.egressRate", "bandwidth.egressBurst" }, read_rate,
	  .is_looser = has_higher_rate },
	{ OPTION_ALLOW_EGRESS, { "firewall.egress" }, read_allow_list, .is_looser = allows_more },
	{ OPTION_ALLOW_INGRESS, { "firewall.ingress" }, read_allow_list, .is_looser = allows_more },
	{ OPTION_ALLOW_MODE, { "firewall.allowMode" }, read_allow_mode, has_allow_list,
	  .strictness_order = " enforce audit " },
	{ DRIVER_OPTION_BLOCK_ROUTED, { "firewall.blockRoutedExcept" }, read_routed_exemptions,
	  .is_looser = has_other_exemption },
	{ "com.docker.network.bridge.name", { "bridge" }, .selects_host_link = true },
	{ "vlan", { "vlan" }, .selects_host_link = true },
	{ "parent", { "master" }, .selects_host_link = true },
	{ "macvlan_mode", { "mode" }, .selects_host_link = true },
};
/* clang-format on */

/* ---- comparing ----------------------------------------------------------------- */

void conflist_mismatches_clear(struct conflist_mismatches *list)
{
	for (struct conflist_mismatch *m = list->items; m < list->items + list->count; m++) {
		free(m->name);
		free(m->metadata_value);
		free(m->plugins_value);
		free(m->description);
		free(m->update_command_options);
	}
	free(list->items);
	json_decref(list->generated_conflist);
	*list = (struct conflist_mismatches){ 0 };
}

static void append_mismatch(struct conflist_mismatches *list, const struct conflist_mismatch *m)
{
	list->items = xreallocarray(list->items, list->count + 1, sizeof(*list->items));
	list->items[list->count++] = *m;
}

/* Return: "@flag @key=@value", quoted for a shell; owned by the caller. */
static char *format_pair_flag(const char *flag, const char *key, const char *value)
{
	AUTO_FREE char *pair = xasprintf("%s=%s", key, value), *word = shell_word_quote(pair);

	return xasprintf("%s %s", flag, word);
}

static char *format_flags(const struct network *net, const char *option,
			  const struct network_pair *pair)
{
	if (!option)
		return xstrdup(net->internal ? "--internal" : "--internal=false");
	if (!pair)
		return xasprintf("--opt-rm %s", option);

	return format_pair_flag("-o", pair->key, pair->value);
}

static void compare_setting(const struct mismatch_rule *rule, const struct network *net,
			    const struct conflist_side *file, const struct conflist_side *generated,
			    struct conflist_mismatches *list)
{
	struct driver_option_info option = { .update_class = UPDATE_LIVE };
	const struct network_pair *pair = NULL;
	AUTO_FREE char *metadata_value = (rule->read ?: read_value)(generated, rule->keys[0]);
	AUTO_FREE char *plugins_value = (rule->read ?: read_value)(file, rule->keys[0]);
	struct conflist_mismatch m = { .rule = rule };

	if (strcmp(metadata_value ?: "", plugins_value ?: "") == 0 ||
	    (rule->is_relevant && !(rule->is_relevant(file) && rule->is_relevant(generated))) ||
	    (rule->option && driver_option_describe(net, rule->option, &option, NULL) < 0))
		return;
	pair = rule->option ? driver_option_find(net, rule->option) : NULL;
	if (rule->selects_host_link && !pair)
		return;
	m.kind = rule->option ? CHANGE_OPTION : CHANGE_INTERNAL;
	if (rule->option)
		m.name = xstrdup(pair ? pair->key : rule->option);
	m.description = xasprintf("%s is %s in the object heddle, but %s by the key %s in plugins",
				  rule->option ?: "internal", metadata_value ?: "unset",
				  plugins_value ?: "unset", rule->keys[0]);
	m.update_command_options = format_flags(net, rule->option, pair);
	/* Containers follow the firewall's keys even where the option itself cannot be changed. */
	if (rule->selects_host_link)
		m.update_class = UPDATE_REFUSED;
	else
		m.update_class = option.update_class ?: UPDATE_LIVE;
	m.plugins_are_looser = (pair || !rule->looser_only_if_explicit) &&
			       is_looser(rule, plugins_value, metadata_value);
	m.is_metadata_applied = m.plugins_are_looser && (pair || !rule->option) &&
				!is_audited_list(rule, generated) &&
				is_only_stricter(rule, metadata_value, plugins_value);
	m.metadata_value = MOVE_PTR(metadata_value);
	m.plugins_value = MOVE_PTR(plugins_value);
	append_mismatch(list, &m);
}

/* Return: host-local's range for the subnet of @ip, or NULL. */
static json_t *find_ipam_range(const json_t *plugin, const struct ip_addr *ip)
{
	const json_t *sets = json_object_get(json_object_get(plugin, "ipam"), "ranges");
	struct ip_net subnet;

	JSON_EACH(set, sets)
		JSON_EACH(range, set)
			if (ip_net_parse(json_text(range, "subnet"), &subnet) == 0 &&
			    ip_net_contains(&subnet, ip))
				return range;

	return NULL;
}

static bool is_excluded(const json_t *range, const struct ip_addr *ip)
{
	struct ip_addr excluded;

	JSON_EACH(item, json_object_get(range, "exclude"))
		if (ip_parse(json_string_value(item) ?: "", &excluded) == 0 &&
		    ip_equal(&excluded, ip))
			return true;

	return false;
}

static void compare_aux_address(const struct network_aux *aux, const struct conflist_side *file,
				struct conflist_mismatches *list)
{
	const json_t *range = find_ipam_range(file->plugin, &aux->addr);
	struct conflist_mismatch m = { .kind = CHANGE_AUX_ADDRESS,
				       .update_class = UPDATE_NEW_CONTAINERS };
	char text[IP_STRLEN];

	if (!range || is_excluded(range, &aux->addr))
		return;
	m.name = xstrdup(aux->name);
	m.metadata_value = xstrdup(ip_str(&aux->addr, text));
	m.description = xasprintf("%s is an auxiliary address in the object heddle, but the key "
				  "exclude in plugins lacks it",
				  text);
	m.update_command_options = format_pair_flag("--aux-address", aux->name, text);
	append_mismatch(list, &m);
}

void conflist_find_mismatches(const json_t *doc, const struct network *net,
			      struct conflist_mismatches *ret)
{
	AUTO(network_clear) struct network copy = { 0 };
	const struct conflist_side file = { doc, conflist_find_plugin(doc, net->driver) };
	struct conflist_side generated;

	*ret = (struct conflist_mismatches){ 0 };
	network_copy(net, &copy);
	if (!file.plugin || network_build_conflist(&copy, NULL, NULL) < 0)
		return;
	ret->generated_conflist = json_incref(copy.conflist);
	generated = (struct conflist_side){ copy.conflist,
					    conflist_find_plugin(copy.conflist, net->driver) };
	for (size_t i = 0; i < ARRAY_SIZE(rules); i++)
		compare_setting(&rules[i], net, &file, &generated, ret);
	for (const struct network_subnet *s = net->subnets; s < net->subnets + net->n_subnets; s++)
		for (size_t i = 0; i < s->n_aux; i++)
			compare_aux_address(&s->aux[i], &file, ret);
}

/* ---- resolving ------------------------------------------------------------------- */

static void exclude_address(const struct conflist_side *file, const char *text)
{
	struct ip_addr ip;
	json_t *range = ip_parse(text, &ip) < 0 ? NULL : find_ipam_range(file->plugin, &ip);

	if (!json_is_array(json_object_get(range, "exclude")))
		json_object_set_new(range, "exclude", json_array());
	json_array_append_new(json_object_get(range, "exclude"), json_string(text));
}

/* An internal network has no default routes.  Routes that the user added stay. */
static void patch_default_routes(const struct conflist_side *file, const struct network *net,
				 const struct conflist_side *generated)
{
	AUTO(network_clear) struct network opposite = { 0 };

	network_copy(net, &opposite);
	opposite.internal = !net->internal;
	/* The routes depend on no option, but some options are invalid on the opposite network. */
	network_pairs_clear(&opposite.options);
	if (network_build_conflist(&opposite, NULL, NULL) == 0)
		conflist_patch_object(json_object_get(file->plugin, "ipam"),
				      network_get_ipam_config(&opposite),
				      json_object_get(generated->plugin, "ipam"));
}

void conflist_resolve_mismatch(json_t *doc, const struct network *net,
			       const struct conflist_mismatches *list, size_t i)
{
	const struct conflist_side file = { doc, conflist_find_plugin(doc, net->driver) };
	const struct conflist_side generated = { list->generated_conflist,
						 conflist_find_plugin(list->generated_conflist,
								      net->driver) };
	const struct conflist_mismatch *m = &list->items[i];

	if (m->kind == CHANGE_AUX_ADDRESS) {
		exclude_address(&file, m->metadata_value);
		return;
	}
	for (size_t k = 0; k < ARRAY_SIZE(m->rule->keys) && m->rule->keys[k]; k++)
		copy_key(&file, &generated, m->rule->keys[k]);
	/* The policy "open" by itself would also open the unpublished ports. */
	if ((m->rule->read == read_icc || m->rule->read == read_isolate) &&
	    has_text(&generated, "firewall.unpublished", "closed") &&
	    !has_text(&file, "firewall.unpublished", "open"))
		copy_key(&file, &generated, "firewall.unpublished");
	if (m->kind == CHANGE_INTERNAL)
		patch_default_routes(&file, net, &generated);
}

static bool states_restriction(const struct network *net)
{
	for (const struct mismatch_rule *rule = rules; rule < rules + ARRAY_SIZE(rules); rule++)
		if (rule->option && (rule->strictness_order || rule->is_looser) &&
		    driver_option_find(net, rule->option))
			return true;

	return net->internal;
}

json_t *conflist_enforce_metadata(const json_t *doc, const struct network *net)
{
	AUTO(conflist_mismatches_clear) struct conflist_mismatches list = { 0 };
	json_t *stricter = conflist_migrate(doc, net);

	/* netd restores the files of cluster networks. */
	if (states_restriction(net) && !*json_text(json_object_get(doc, "heddle"), "netd"))
		conflist_find_mismatches(stricter ?: doc, net, &list);
	for (size_t i = 0; i < list.count; i++) {
		if (!list.items[i].is_metadata_applied)
			continue;
		stricter = stricter ?: json_deep_copy(doc);
		conflist_resolve_mismatch(stricter, net, &list, i);
	}

	return stricter;
}
