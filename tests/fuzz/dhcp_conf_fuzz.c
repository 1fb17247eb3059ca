/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dhcp_conf_fuzz - fuzz the dhcp plugin's config and the request to its daemon
 *
 * A first line that does not start an object is used as CNI_ARGS.  A parsed config must have valid
 * DHCP options, and the request built from it must survive a round trip.  The daemon's parser also
 * gets the raw input, as if from another program.
 */
#define main dhcp_main
#include "plugins/dhcp.c" /* NOLINT(bugprone-suspicious-include) */
#undef main
#include "plugins/dhcp/lease-process.c" /* NOLINT(bugprone-suspicious-include) */

#include "tests/fuzz/fuzz.h"

/* Parse a request as the daemon does. */
static void parse_as_daemon(json_t *doc)
{
	struct lease_process k = { .doc = doc };
	struct err e = { 0 };

	k.client.encoded_options = k.encoded_options;
	k.client.requested_options = k.requested_option_codes;
	if (dhcp_rpc_decode_request(doc, &k.request, &e) < 0 || build_dhcp_options(&k, &e) < 0) {
		MUST(*e.msg);
		return;
	}
	MUST(k.client.encoded_options_len <= sizeof(k.encoded_options) &&
	     k.client.n_requested_options <= sizeof(k.requested_option_codes));
}

static void fuzz_request(const struct dhcp_conf *conf)
{
	const struct dhcp_rpc_request call = {
		.verb = "ADD",
		.network = "lan",
		.container_id = "web",
		.ifname = "eth0",
		.netns = "/run/netns/web",
		.previous_address = "",
		.route_metric = conf->route_metric,
		.requested_options = conf->requested_options,
		.options_to_send = conf->options_to_send,
	};
	AUTO_JSON json_t *doc = dhcp_rpc_encode_request(&call);
	struct dhcp_rpc_request again;

	MUST(doc && dhcp_rpc_decode_request(doc, &again, NULL) == 0);
	MUST(again.route_metric == conf->route_metric &&
	     json_equal(again.requested_options, conf->requested_options) &&
	     json_equal(again.options_to_send, conf->options_to_send));
	parse_as_daemon(doc);
}

static void fuzz_config(json_t *doc, const char *args)
{
	const struct cni_request rq = { .conf = jn_root(doc), .args = args };
	AUTO(dhcp_conf_clear) struct dhcp_conf conf = { 0 };
	struct err e = { 0 };
	json_t *item;
	size_t i;

	if (dhcp_conf_read(&rq, &conf, &e) < 0) {
		MUST(*e.msg);
		return;
	}
	MUST(*conf.daemon_socket_path);
	json_array_foreach(conf.requested_options, i, item)
		MUST(json_integer_value(item) >= 1 && json_integer_value(item) <= 254);
	json_array_foreach(conf.options_to_send, i, item)
		MUST(json_string_length(json_array_get(item, 1)) > 0);
	fuzz_request(&conf);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO_FREE char *text = strndup((const char *)data, size);
	AUTO_JSON json_t *doc = NULL;
	char *json = text, *args = NULL;

	MUST(text);
	if (*text != '{')
		json = strchr(text, '\n');
	if (json && json != text) {
		*json++ = '\0';
		args = text;
	}
	if (!json || jn_parse(json, strlen(json), &doc, NULL) < 0 || !json_is_object(doc))
		return 0;
	fuzz_config(doc, args);
	parse_as_daemon(doc);

	return 0;
}
