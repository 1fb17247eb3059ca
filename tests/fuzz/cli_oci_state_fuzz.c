/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cli_oci_state_fuzz - fuzz the parsers of the OCI state and config.json
 *
 * A parsed state must have an ID (the runtime's, which need not be valid for CNI), a namespace a
 * path, and networks names; ports must be valid.
 */
#include "tests/fuzz/fuzz.h"

#include "cli/attach-options.h"
#include "cli/oci-hook.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"

static void try_options(const struct oci_state *state)
{
	AUTO(attach_options_clear) struct attach_options o = { 0 };
	const char *name = state->id;
	struct container_request wish;
	struct err e = { 0 };

	if (oci_parse_annotations(state, &o, &name, &e) < 0 ||
	    attach_options_finish(&o, "bridge", &wish, &e) < 0) {
		MUST(*e.msg);
		return;
	}
	MUST(name && wish.networks->count > 0);
	for (size_t i = 0; i < wish.networks->count; i++)
		MUST(*wish.networks->items[i].network);
	for (size_t i = 0; i < wish.n_ports; i++)
		MUST(wish.ports[i].container_port > 0 &&
		     wish.ports[i].container_port <= wish.ports[i].last_container_port);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO_JSON json_t *doc = NULL;
	char path[PATH_MAX] = "";
	struct oci_state state;
	struct err e = { 0 };

	if (jn_parse((const char *)data, size, &doc, &e) < 0)
		return 0;
	if (oci_state_parse(doc, &state, &e) < 0) {
		MUST(*e.msg);
		return 0;
	}
	MUST(*state.id);
	if (oci_get_netns_path(&state, doc, path, &e) > 0)
		MUST(*path);
	try_options(&state);

	return 0;
}
