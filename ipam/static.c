/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * static - IPAM that returns the addresses given by the config or the runtime
 *
 * No address is recorded, so the caller must avoid duplicates.  See man/heddle-static.8.scd.
 */

#include <string.h>

#include "ipam/requested-ips.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/cni/plugin-env.h"

static int parse_configured_addresses(const struct cni_request *rq, struct requested *list,
				      struct err *e)
{
	static const struct jn_key keys[] = {
		{ "address", JN_IP_NET, offsetof(struct cni_ip, address) },
		{ "gateway", JN_IP, offsetof(struct cni_ip, gateway) },
		{ 0 },
	};
	struct jnode ipam, items;
	int r;

	if (!jn_get(&rq->conf, "ipam", &ipam))
		return jn_error(&rq->conf, e, "the key ipam is missing");
	if (!jn_get(&ipam, "addresses", &items))
		return jn_object(&ipam, e);
	r = jn_array(&items, e);
	for (size_t i = 0; r == 0 && i < jn_count(&items); i++) {
		const struct jnode item = jn_item(&items, i);
		struct cni_ip ip = { .iface_index = -1 };

		r = jn_read_object_keys(&item, keys, &ip, e);
		if (r == 0 && !ip_is_set(&ip.address.addr))
			r = jn_error(&item, e, "the key address is missing");
		if (r == 0)
			requested_ips_add(list, &ip);
	}

	return r;
}

static int add_addresses_from_cni_args(const struct cni_request *rq, struct requested *list,
				       struct err *e)
{
	AUTO(cni_args_clear) struct cni_args args = { 0 };
	AUTO_FREE char *gateways = NULL;
	struct ip_addr gateway;
	char *save = NULL;
	int r;

	r = cni_args_parse(rq->args, &args, e);
	if (r < 0)
		return r;
	r = requested_ips_from_env(&args, true, list, e);
	if (r < 0)
		return r;

	/* Each gateway applies to the addresses whose subnet contains it. */
	gateways = xstrdup(args.gateway ?: "");
	for (char *word = strtok_r(gateways, ", ", &save); word;
	     word = strtok_r(NULL, ", ", &save)) {
		if (ip_parse(word, &gateway) < 0)
			return err_cni(e, CNI_E_ENV,
				       "CNI_ARGS: GATEWAY \"%.64s\" is not an address", word);
		for (size_t i = 0; i < list->count; i++)
			if (ip_net_contains(&list->ips[i].address, &gateway))
				list->ips[i].gateway = gateway;
	}

	return 0;
}

typedef int requested_fn(const struct cni_request *rq, bool need_len, struct requested *list,
			 struct err *e);

/* Replace @list with the addresses that @read finds, if it finds any. */
static int override_static_addresses(requested_fn *read, const struct cni_request *rq,
				     struct requested *list, struct err *e)
{
	AUTO(requested_ips_clear) struct requested overrides = { 0 };
	int r = read(rq, true, &overrides, e);

	if (r < 0 || overrides.count == 0)
		return r;
	requested_ips_clear(list);
	*list = overrides;
	overrides = (struct requested){ 0 };

	return 0;
}

/*
 * Collect the addresses of the config and CNI_ARGS, or those of args.cni or runtimeConfig, which
 * override them in that order.  The caller must clear @list, even on failure.
 */
static int static_read_addresses(const struct cni_request *rq, struct requested *list,
				 struct err *e)
{
	size_t n_ipv4 = 0;
	int r;

	r = parse_configured_addresses(rq, list, e);
	if (r < 0)
		return r;
	r = add_addresses_from_cni_args(rq, list, e);
	if (r < 0)
		return r;
	r = override_static_addresses(requested_ips_from_args, rq, list, e);
	if (r < 0)
		return r;
	r = override_static_addresses(requested_ips_from_runtime, rq, list, e);
	if (r < 0)
		return r;

	for (size_t i = 0; i < list->count; i++)
		n_ipv4 += list->ips[i].address.addr.family == AF_INET;

	return requested_ips_check_cni_version(rq, n_ipv4, list->count - n_ipv4, e);
}

static int static_build_result(const struct cni_request *rq, struct cni_result *res, struct err *e)
{
	AUTO(requested_ips_clear) struct requested list = { 0 };
	int r = static_read_addresses(rq, &list, e);
	struct jnode ipam, dns;

	if (r < 0)
		return r;
	for (size_t i = 0; i < list.count; i++)
		cni_result_add_ip(res, &list.ips[i]);
	r = ipam_read_routes(rq, res, e);
	if (r < 0)
		return r;
	if (!jn_get(&rq->conf, "ipam", &ipam) || !jn_get(&ipam, "dns", &dns))
		return 0;

	return cni_dns_from_json(&dns, &res->dns, e);
}

static int static_add(const struct cni_request *rq, struct cni_result *res, struct err *e)
{
	AUTO(cni_result_clear) struct cni_result result = { 0 };
	int r = static_build_result(rq, &result, e);

	if (r < 0)
		return r;
	*res = result;
	result = (struct cni_result){ 0 };

	return 0;
}

static int static_check_address(const struct cni_result *prev, const struct cni_ip *want,
				struct err *e)
{
	char text[IP_STRLEN], got[IP_STRLEN], gateway[IP_STRLEN];

	for (size_t i = 0; i < prev->n_ips; i++) {
		const struct cni_ip *ip = &prev->ips[i];

		if (!ip_equal(&ip->address.addr, &want->address.addr))
			continue;
		if (!ip_is_set(&want->gateway) || ip_equal(&ip->gateway, &want->gateway))
			return 0;
		return err_difference(e, ERR_CHECK_HOST_LINK,
				      "%s has gateway %s in prevResult and %s in the config",
				      ip_str(&want->address.addr, text), ip_str(&ip->gateway, got),
				      ip_str(&want->gateway, gateway));
	}

	return err_difference(e, ERR_CHECK_ATTACHMENT, "%s is in the config and not in prevResult",
			      ip_str(&want->address.addr, text));
}

static int static_check(const struct cni_request *rq, struct err *e)
{
	AUTO(requested_ips_clear) struct requested list = { 0 };
	struct err step_error;
	int r;

	if (!rq->prev_result)
		return err_cni(e, CNI_E_CONFIG, "CHECK needs prevResult");
	r = static_read_addresses(rq, &list, e);
	/* A container keeps working with the addresses of an earlier config. */
	if (r < 0 || !cni_check_is_strict(rq))
		return r;
	for (size_t i = 0; i < list.count; i++)
		r = err_keep_first(r, e,
				   static_check_address(rq->prev_result, &list.ips[i], &step_error),
				   &step_error);

	return r;
}

/* Report the plugin as ready if the config is valid for an ADD. */
static int static_status(const struct cni_request *rq, struct err *e)
{
	AUTO(cni_result_clear) struct cni_result result = { 0 };

	return static_build_result(rq, &result, e);
}

const struct cni_plugin static_plugin = {
	.name = "static",
	.is_ipam = true,
	.ignores_netns = true,
	.add = static_add,
	.check = static_check,
	.status = static_status,
};
