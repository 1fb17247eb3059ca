/* SPDX-License-Identifier: GPL-2.0-or-later */
/* podman-isolation - see podman-isolation.h */
#include "host/networks/podman-isolation.h"

#include <errno.h>
#include <linux/netlink.h>
#include <net/if.h>
#include <string.h>

#include "host/base/progress-and-warnings.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/text.h"
#include "lib/firewall/nft/nft-element-sync.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/nl.h"
#include "lib/network/network.h"

enum { ALL, ISOLATED };
static const struct nft_set *const sets[] = { [ALL] = &ruleset_podman_bridges,
					      [ISOLATED] = &ruleset_podman_isolated_bridges };

bool podman_isolation_is_set(const struct network *net)
{
	return boolean_parse(network_pairs_get(&net->options, "isolate") ?: "false") != 0;
}

static void list_desired(const struct store *s, struct nft_element_table *elements)
{
	for (size_t i = 0; i < s->n_netavark_networks; i++) {
		const struct network *net = &s->netavark_networks[i];
		struct nft_value key = { 0 };

		/* An unmanaged bridge is the administrator's, and may be the way to the LAN. */
		if (!network_is_bridge(net) || network_pairs_get(&net->options, "mode") ||
		    !net->bridge_or_parent || strlen(net->bridge_or_parent) >= IFNAMSIZ)
			continue;
		nft_value_append_ifname(&key, net->bridge_or_parent);
		(void)elements_ref_desired(elements, ALL, &key, nullptr);
		if (podman_isolation_is_set(net))
			(void)elements_ref_desired(elements, ISOLATED, &key, nullptr);
	}
	elements_mark_desired_complete(elements);
}

static int try_sync(struct nl *nl, const struct store *s, struct err *e)
{
	AUTO(elements_free_nft_cache) struct nft_element_table elements = { 0 };
	struct ruleset_state state = { .is_complete_and_usable = true };
	const struct element *element;
	struct nft_batch b;
	uint32_t genid;
	int r = nft_get_genid(nl, &genid, e);

	for (uint32_t i = 0; r >= 0 && i < ARRAY_SIZE(sets); i++)
		r = elements_read_kernel_set(&elements, i, nl, sets[i], e);
	list_desired(s, &elements);
	if (r >= 0 && elements.n_desired > 0)
		r = ruleset_probe_installed(nl, &ruleset_podman, &state, e);
	if (r < 0 || (!elements.queue && state.is_complete_and_usable))
		return r;
	nft_begin_batch(&b, nl, genid);
	ruleset_build(&b, &ruleset_podman, &state);
	while ((element = elements_dequeue_for_nft_sync(&elements))) {
		element_put_nft_delete(&b, sets[element->map_id], element);
		element_put_nft_add(&b, sets[element->map_id], element);
	}

	return nft_commit(&b, e);
}

void podman_isolation_sync(const struct store *s)
{
	AUTO(nl_closep) struct nl *nl = nullptr;
	int r = -ERESTART, tries = 0;
	struct err e;

	if (nl_open(NETLINK_NETFILTER, &nl, nullptr) < 0)
		return;
	while (nft_should_retry(&r, &tries, &e))
		r = try_sync(nl, s, &e);
	if (r < 0 && s->n_netavark_networks > 0)
		notice_warn_failure(&e, "cannot isolate Podman's own networks from heddle's");
}
