/* SPDX-License-Identifier: GPL-2.0-or-later */
/* incomplete-attachment - see incomplete-attachment.h */
#include "host/why/incomplete-attachment.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "host/attachments/container-attach.h"
#include "host/attachments/container-find.h"
#include "host/attachments/result-cache.h"
#include "host/base/paths.h"
#include "host/inventory/inventory.h"
#include "host/why/causes.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"

/* Runs CHECK, and makes its first difference the missing part of @gaps.  Return: whether there is one. */
static bool find_missing_part(const struct host_conf *host_conf, const struct store *store,
			      const struct cache_entry *entry, struct attachment_gaps *gaps)
{
	struct err e = { 0 }, first;

	if (container_check_attachment(host_conf, store, entry, &e) != -ESTALE ||
	    !cni_check_get_difference(&e, 0, &first))
		return false;
	free(gaps->missing_part);
	gaps->missing_part = xstrdup(first.msg);
	gaps->reason = first.reason;

	return true;
}

bool attachment_is_closed(const struct cache_entry *entry, uint8_t family)
{
	struct inside_state state;

	if (!entry)
		return false;
	inside_read_state(entry, &state);
	state.is_ipv6_off &= family == AF_INET6;

	return state.is_sandboxed_runtime || inside_is_closed(&state);
}

bool why_is_sandbox(const struct why *w, const char *container)
{
	const struct inventory_endpoint *ep;
	size_t cursor = 0;

	while ((ep = next_container_attachment(w, container, &cursor)))
		if (inside_is_sandbox(ep->cache_entry))
			return true;

	return false;
}

char *why_format_reopening_caution(const struct host_conf *host_conf, const char *container)
{
	AUTO(cache_clear) struct cache c = { 0 };
	AUTO_FREE char *reopening = NULL;
	struct inside_state combined = { 0 };

	(void)container_find_attachments(host_conf, container, &c, NULL);
	for (size_t i = 0; i < c.count; i++) {
		const bool is_ipv6_off = combined.is_ipv6_off;
		struct inside_state state;

		inside_read_state(&c.entries[i], &state);
		if (state.lacks_default_route)
			combined = state;
		combined.is_ipv6_off = is_ipv6_off || state.is_ipv6_off;
	}
	reopening = inside_describe_reopening(&combined);

	return *reopening ? xasprintf("; the repair would reopen %s", reopening) : xstrdup("");
}

void attachment_gaps_find(const struct host_conf *host_conf, const struct store *store,
			  const struct cache_entry *entry, struct attachment_gaps *ret)
{
	struct host_conf call_env = *host_conf;

	*ret = (struct attachment_gaps){ .cause = CAUSE_PART_MISSING };
	inside_read_state(entry, &ret->container_state);
	inside_keep_closed(&ret->container_state, &call_env.plugin_env);
	ret->repair_reopens_text = inside_describe_reopening(&ret->container_state);
	if (find_missing_part(&call_env, store, entry, ret) &&
	    !ret->container_state.needs_interface_repair) {
		call_env.plugin_env.skips_container_side = true;
		if (!find_missing_part(&call_env, store, entry, ret))
			ret->cause = CAUSE_INSIDE_CHANGED;
	}
	ret->repair_reopens_clause =
		ret->cause == CAUSE_INSIDE_CHANGED
			? why_format_reopening_caution(host_conf, container_engine_id(entry))
			: xstrdup("");
}

void attachment_gaps_clear(struct attachment_gaps *gaps)
{
	free(gaps->missing_part);
	free(gaps->repair_reopens_text);
	free(gaps->repair_reopens_clause);
}
