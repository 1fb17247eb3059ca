/* SPDX-License-Identifier: GPL-2.0-or-later */
/* requested-ips - see requested-ips.h. */
#include "ipam/requested-ips.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"

void requested_ips_clear(struct requested *list)
{
	free(list->ips);
	*list = (struct requested){ 0 };
}

void requested_ips_add(struct requested *list, const struct cni_ip *ip)
{
	list->ips = xreallocarray(list->ips, list->count + 1, sizeof(*list->ips));
	list->ips[list->count++] = *ip;
}

/* Append @ip unless @list has it: Multus passes an address in both CNI_ARGS and runtimeConfig. */
static void add_unless_requested(struct requested *list, const struct cni_ip *ip, bool need_len)
{
	for (size_t i = 0; i < list->count; i++)
		if (ip_equal(&list->ips[i].address.addr, &ip->address.addr) &&
		    (!need_len || list->ips[i].address.len == ip->address.len))
			return;
	requested_ips_add(list, ip);
}

/* Parse ADDRESS/LENGTH or, unless @need_len, a plain address.  Return: 0, or -EINVAL. */
static int parse_requested_address(const char *text, bool need_len, struct cni_ip *ret)
{
	struct ip_addr ip;

	*ret = (struct cni_ip){ .iface_index = -1 };
	if (ip_net_parse(text, &ret->address) == 0)
		return 0;
	if (need_len || ip_parse(text, &ip) < 0)
		return -EINVAL;
	ret->address = ip_host_net(&ip);

	return 0;
}

static const char *describe_address_syntax(bool need_len)
{
	return need_len ? "address/length" : "an address, with or without /length";
}

int requested_ips_from_env(const struct cni_args *args, bool need_len, struct requested *list,
			   struct err *e)
{
	AUTO_FREE char *text = xstrdup(args->ip ?: "");
	char *save = NULL;
	struct cni_ip wanted;

	for (char *word = strtok_r(text, ",", &save); word; word = strtok_r(NULL, ",", &save)) {
		word += strspn(word, " \t");
		word[strcspn(word, " \t")] = '\0';
		if (parse_requested_address(word, need_len, &wanted) < 0)
			return err_cni(e, CNI_E_ENV, "CNI_ARGS: IP \"%.64s\" is not %s", word,
				       describe_address_syntax(need_len));
		add_unless_requested(list, &wanted, need_len);
	}

	return 0;
}

static int parse_requested_ip_list(const struct jnode *n, bool need_len, struct requested *list,
				   struct err *e)
{
	int r = jn_array(n, e);

	for (size_t i = 0; r == 0 && i < jn_count(n); i++) {
		const struct jnode item = jn_item(n, i);
		const char *text;
		struct cni_ip wanted;

		r = jn_str(&item, &text, e);
		if (r == 0 && parse_requested_address(text, need_len, &wanted) < 0)
			r = jn_error(&item, e, "\"%.64s\" is not %s", text,
				     describe_address_syntax(need_len));
		if (r == 0)
			add_unless_requested(list, &wanted, need_len);
	}

	return r;
}

int requested_ips_from_args(const struct cni_request *rq, bool need_len, struct requested *list,
			    struct err *e)
{
	struct jnode parents[2], ips;

	if (!cni_get_config_arg(rq, "ips", parents, &ips))
		return 0;
	return parse_requested_ip_list(&ips, need_len, list, e);
}

int requested_ips_from_runtime(const struct cni_request *rq, bool need_len, struct requested *list,
			       struct err *e)
{
	struct jnode parent, ips;

	if (!cni_get_runtime_config(rq, "ips", &parent, &ips))
		return 0;
	return parse_requested_ip_list(&ips, need_len, list, e);
}

int requested_ips_check_cni_version(const struct cni_request *rq, size_t n_ipv4, size_t n_ipv6,
				    struct err *e)
{
	int r;

	if ((n_ipv4 < 2 && n_ipv6 < 2) || rq->version >= CNI_0_3_0)
		return 0;

	r = err_cni(e, CNI_E_CONFIG,
		    "cniVersion %s allows only one address per family, but there are %zu IPv4 and "
		    "%zu IPv6",
		    cni_version_str(rq->version), n_ipv4, n_ipv6);

	return err_advise(e, r, "; ", "use 0.3.0 or later");
}

int ipam_read_routes(const struct cni_request *rq, struct cni_result *res, struct err *e)
{
	struct jnode ipam, list;
	int r;

	if (!jn_get(&rq->conf, "ipam", &ipam) || !jn_get(&ipam, "routes", &list))
		return 0;
	r = jn_array(&list, e);
	for (size_t i = 0; r >= 0 && i < jn_count(&list); i++) {
		const struct jnode item = jn_item(&list, i);
		struct cni_route route;

		r = cni_route_from_json(&item, &route, e);
		if (r == 0)
			cni_result_add_route(res, &route);
	}

	return r < 0 ? r : 0;
}
