/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netd_network_change_fuzz - fuzz the changes of networks, and definitions with unknown options
 *
 * An accepted change keeps what is fixed, survives a round trip, and can be merged either way.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "netd/model/network-change.h"

static const char original[] =
	"{\"version\": 1, \"driver\": \"bridge\", \"scope\": \"global\", \"ipv4\": true, "
	"\"options\": {\"mtu\": \"1400\", \"vlan\": \"7\"}, \"labels\": {\"a\": \"1\"}, "
	"\"subnets\": [{\"subnet\": \"10.1.0.0/24\", \"gateway\": \"10.1.0.1\"}]}";

static struct definition define(uint8_t kind, const char *text, size_t len)
{
	return (struct definition){ .kind = kind,
				    .name = "web",
				    .body = (const uint8_t *)text,
				    .body_len = (uint16_t)len };
}

static void check_round_trip(const struct network_edit *c, const struct definition *of)
{
	AUTO_FREE char *text = network_edit_serialize(c, &(struct node_id){ { 1 } }, of);
	AUTO(network_edit_clear) struct network_edit again = { 0 };
	struct definition written;

	MUST(text);
	if (strlen(text) > UINT16_MAX)
		return;
	written = define(DEFINITION_NETWORK_CHANGE, text, strlen(text));
	MUST(network_edit_parse(&written, &again, NULL) == 0);
	MUST(again.revision == c->revision && json_equal(again.settings, c->settings));
}

static void as_change(const char *data, size_t size)
{
	const struct definition network = define(DEFINITION_NETWORK, original, strlen(original));
	const struct definition of = define(DEFINITION_NETWORK_CHANGE, data, size);
	AUTO(network_def_clear) struct network_def before = { 0 }, after = { 0 };
	AUTO_JSON json_t *base = network_settings_from_definition(&network);
	AUTO_JSON json_t *forward = NULL, *backward = NULL;
	AUTO(network_edit_clear) struct network_edit c = { 0 };
	struct err e = { 0 };

	if (network_edit_parse(&of, &c, &e) < 0) {
		MUST(*e.msg);
		return;
	}
	check_round_trip(&c, &of);
	MUST(network_def_parse(&network, &before, NULL) == 0);
	if (network_settings_apply(&network, &before, c.settings, &after, &e) < 0)
		MUST(*e.msg);
	else
		MUST(after.options.vlan == 7 && after.net.n_subnets == 1 &&
		     ip_equal(&after.net.subnets[0].gateway, &before.net.subnets[0].gateway));
	forward = network_settings_merge(&before.net, base, c.settings, base, NULL);
	backward = network_settings_merge(&before.net, c.settings, base, c.settings, NULL);
	MUST(json_is_object(forward) && json_is_object(backward));
}

static void as_later_definition(const char *data, size_t size)
{
	const struct definition of = define(DEFINITION_NETWORK, data, size);
	AUTO(network_def_clear) struct network_def d = { 0 };

	if (network_def_parse_known_options(&of, &d, NULL) == 0)
		MUST(network_def_validate(&d, NULL) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size > DEFINITION_BODY_MAX)
		return 0;
	as_change((const char *)data, size);
	as_later_definition((const char *)data, size);

	return 0;
}
