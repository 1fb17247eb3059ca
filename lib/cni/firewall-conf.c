/* SPDX-License-Identifier: GPL-2.0-or-later */
/* firewall-conf - see firewall-conf.h */
#include "lib/cni/firewall-conf.h"

#include "lib/base/allow-list.h"
#include "lib/base/json.h"

static struct firewall_list parse_list(const json_t *rules, bool is_audit)
{
	const bool is_allow_list = rules && allow_json_has_keywords(rules);

	return (struct firewall_list){
		.rules = rules,
		.is_set = rules != NULL,
		.is_allow_list = is_allow_list,
		.is_enforced_allow_list = is_allow_list && !is_audit,
		.drops_unlisted = json_is_array(rules) && !(is_allow_list && is_audit),
		.governs_dns = is_allow_list || (json_is_array(rules) && !json_array_size(rules)),
	};
}

struct firewall_conf firewall_conf_parse(const json_t *firewall)
{
	const json_t *internal = json_object_get(firewall, "internal");
	const json_t *hairpin = json_object_get(firewall, "hairpin");
	const json_t *fastpath = json_object_get(firewall, "fastpath");
	const json_t *spoofchk = json_object_get(firewall, "spoofchk");
	const json_t *icc_except = json_object_get(firewall, "iccExcept");
	struct firewall_conf c = {
		.has_firewall_config = firewall != NULL,
		.block_routed_except = json_object_get(firewall, "blockRoutedExcept"),
		.is_audit = json_text_is(firewall, "allowMode", "audit"),
		.is_internal = json_is_true(internal),
		.is_explicitly_not_internal = json_is_false(internal),
		.strict_isolation = json_flag(firewall, "strict"),
		.has_hairpin_key = hairpin != NULL,
		.opens_unpublished_ports = json_text_is(firewall, "unpublished", "open"),
		.wants_fastpath = fastpath && !json_is_false(fastpath),
		.forces_fastpath = fastpath && !json_is_boolean(fastpath),
		.uses_iptables = json_text_is(firewall, "backend", "iptables"),
		.firewalld_zone = json_text(firewall, "firewalldZone"),
	};

	c.egress = parse_list(json_object_get(firewall, "egress"), c.is_audit);
	c.ingress = parse_list(json_object_get(firewall, "ingress"), c.is_audit);
	c.has_allow_list = c.egress.is_allow_list || c.ingress.is_allow_list;
	c.closes_relay = c.is_internal ||
			 (c.ingress.is_set && !(c.ingress.is_allow_list && c.is_audit));
	c.wants_antispoof = (spoofchk && !json_is_false(spoofchk)) ||
			    json_array_size(icc_except) > 0;
	if (json_text_is(firewall, "ingressPolicy", "isolated"))
		c.isolation = FIREWALL_ISOLATED;
	else if (json_text_is(firewall, "ingressPolicy", "same-bridge"))
		c.isolation = FIREWALL_SAME_BRIDGE;
	if (c.isolation == FIREWALL_ISOLATED)
		c.icc_except = icc_except;
	c.blocks_hairpin = c.isolation == FIREWALL_ISOLATED && !json_is_true(hairpin);
	c.closes_unpublished_ports = c.isolation == FIREWALL_OPEN
					     ? json_text_is(firewall, "unpublished", "closed")
					     : !c.opens_unpublished_ports;

	return c;
}

struct firewall_conf firewall_conf_parse_builtin(const json_t *plugin)
{
	return firewall_conf_parse(json_object_get(plugin, "firewall"));
}

bool firewall_conf_is_icc_exempt(const struct firewall_conf *conf, const struct ip_addr *ip)
{
	struct ip_addr exempt;

	JSON_EACH(item, conf->icc_except)
		if (ip_parse(json_string_value(item) ?: "", &exempt) == 0 && ip_equal(&exempt, ip))
			return true;

	return false;
}
