/* SPDX-License-Identifier: GPL-2.0-or-later */
/* node-rows - the table rows of `heddle node ls` and `heddle cluster status`; see cluster.h */
#include <string.h>

#include "cli/cluster.h"
#include "host/base/netd-request.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"

static json_t *list_node_notes(const json_t *node, bool is_locked_out)
{
	json_int_t no_live_peer_s = json_int(node, "alone_s");
	const char *not_ready_reason = json_text_or(node, "why", NULL);
	json_t *notes = json_array();

	if (is_locked_out)
		json_array_append_new(notes, json_string("locked out"));
	else if (json_flag(node, "forgotten"))
		json_array_append_new(notes, json_string("forgotten"));
	if (not_ready_reason && !is_locked_out)
		json_array_append_new(notes,
				      json_sprintf("no new containers: %s", not_ready_reason));
	if (no_live_peer_s > 0)
		json_array_append_new(notes, json_sprintf("alone for %d s", (int)no_live_peer_s));
	if (json_flag(node, "drained"))
		json_array_append_new(notes, json_string("drained"));
	if (json_flag(node, "admitter") && !json_text_is(node, "state", "left"))
		json_array_append_new(notes, json_string("cluster's key"));

	return notes;
}

/* Maps netd's keys to template field names, and adds notes for the operator. */
static json_t *format_node_row(const json_t *node)
{
	static const struct {
		const char *from, *to;
	} required_fields[] = {
		{ "id", "ID" },
		{ "name", "Name" },
		{ "state", "State" },
		{ "address", "Address" },
		{ "self", "Self" },
		{ "generation", "Generation" },
		{ "state_for_s", "StateFor" },
		{ "drained", "Drained" },
		{ "admitter", "ClusterKey" },
		{ "alone_s", "AloneFor" },
	};
	/* With a cluster tunnel, show the outer address: the inner one means nothing to users. */
	static const struct {
		const char *from, *to;
	} optional_text_fields[] = { { "by", "By" },
				     { "over", "Over" },
				     { "outside", "Address" },
				     { "version", "Version" } };
	const bool is_locked_out = json_flag(node, "locked_out");
	const bool is_forgotten = json_flag(node, "forgotten");
	const bool is_forgotten_but_alive = is_forgotten && json_text_is(node, "state", "alive");
	AUTO_JSON json_t *row = json_object();

	for (size_t i = 0; i < ARRAY_SIZE(required_fields); i++)
		if (json_object_set(row, required_fields[i].to,
				    json_object_get(node, required_fields[i].from)) < 0)
			return NULL;
	/* "alive" would pass it off as a full member. */
	if (is_forgotten_but_alive || is_locked_out)
		(void)json_object_set_new(row, "State", json_string("forgotten"));
	(void)json_object_set_new(row, "Version", json_string("unknown"));
	for (size_t i = 0; i < ARRAY_SIZE(optional_text_fields); i++)
		if (json_is_string(json_object_get(node, optional_text_fields[i].from)))
			(void)json_object_set(row, optional_text_fields[i].to,
					      json_object_get(node, optional_text_fields[i].from));
	(void)json_object_set_new(row, "Notes", list_node_notes(node, is_locked_out));

	return MOVE_PTR(row);
}

/* Describes packet loss in one direction; NULL if there is none, or it is unknown. */
static const char *describe_tunnel_loss(const json_t *tunnel, const char *direction)
{
	const char *state = json_text_or(tunnel, direction, NULL);

	if (!state || strcmp(state, "ok") == 0 || strcmp(state, "unknown") == 0)
		return NULL;

	return strcmp(state, "small") == 0 ? "only small arrive" : "none arrive";
}

/* "ok by pub1": relayed by that node; "ok over TCP": UDP is blocked. */
static json_t *format_tunnel_status(const json_t *tunnel, const json_t *row)
{
	const char *relay = json_text_or(row, "By", NULL);
	const char *transport = json_text_or(row, "Over", NULL);
	const char *tx_loss = describe_tunnel_loss(tunnel, "to");
	const char *rx_loss = describe_tunnel_loss(tunnel, "from");
	AUTO_JSON json_t *state = NULL;

	if (json_is_false(json_object_get(tunnel, "session")))
		state = json_string("no WireGuard session");
	else if (tx_loss && rx_loss)
		state = json_sprintf("%s there, %s here", tx_loss, rx_loss);
	else if (tx_loss || rx_loss)
		state = json_sprintf("%s %s", tx_loss ? tx_loss : rx_loss,
				     tx_loss ? "there" : "here");
	else if (json_text_is(tunnel, "to", "ok") && json_text_is(tunnel, "from", "ok"))
		state = json_string("ok");
	else
		state = json_string("-");
	if (!relay && !transport)
		return MOVE_PTR(state);

	return json_sprintf("%s %s %s", json_string_value(state), relay ? "by" : "over",
			    relay ? relay : transport);
}

static const json_t *find_tunnel_to_node(const json_t *tunnels, const json_t *node)
{
	JSON_EACH(tunnel, tunnels)
		if (json_equal(json_object_get(tunnel, "id"), json_object_get(node, "ID")))
			return tunnel;

	return NULL;
}

static void add_lan_overlap_note(const json_t *net, json_t *row)
{
	const char *name = json_text_or(net, "name", NULL);

	JSON_EACH(lan, json_object_get(net, "lans"))
		if (json_flag(lan, "refuses") &&
		    json_equal(json_object_get(lan, "node"), json_object_get(row, "Name"))) {
			(void)json_array_append_new(
				json_object_get(row, "Notes"),
				json_sprintf("no containers of %s: it would hide the LAN %s",
					     name ? name : "", json_text_or(lan, "lan", NULL)));
			return;
		}
}

/* How packets get to @node. In a cluster with a tunnel, "outside" is null without a direct path. */
static json_t *format_node_path(const json_t *node, const json_t *tunnel)
{
	if (json_flag(node, "self") || !json_text_is(node, "state", "alive"))
		return json_string("-");
	if (json_object_get(node, "by"))
		return json_sprintf("relayed by %s", json_text(node, "by"));
	if (json_object_get(node, "over"))
		return json_sprintf("over %s", json_text(node, "over"));
	if (!json_object_get(node, "outside") &&
	    (json_object_get(node, "fault") || json_flag(tunnel, "unreachable")))
		return json_string("none");

	return json_string(json_is_null(json_object_get(node, "outside")) ? "none" : "direct");
}

json_t *cluster_format_node_rows(const struct host_conf *host_conf, const json_t *nodes)
{
	AUTO_JSON json_t *tunnels = NULL, *networks = NULL;
	json_t *rows = json_array();

	(void)netd_request_send(host_conf, "tunnel.list", json_object(), NETD_REQUEST_MS, &tunnels,
				NULL);
	(void)netd_request_send(host_conf, "network.list", json_object(), NETD_REQUEST_MS,
				&networks, NULL);
	JSON_EACH(node, nodes) {
		json_t *row = format_node_row(node);
		const json_t *tunnel =
			find_tunnel_to_node(json_object_get(tunnels, "tunnels"), row);
		const json_t *age_s = json_object_get(tunnel, "handshake_s");

		if (!row)
			continue;
		(void)json_object_set_new(row, "Tunnel", format_tunnel_status(tunnel, row));
		/* The same in two columns, for heddle cluster status. */
		(void)json_object_set_new(row, "Traffic", format_tunnel_status(tunnel, NULL));
		(void)json_object_set_new(row, "Path", format_node_path(node, tunnel));
		(void)json_object_set_new(row, "Handshake",
					  age_s && json_integer_value(age_s) >= 0
						  ? json_integer(json_integer_value(age_s))
						  : json_string("-"));
		JSON_EACH(net, json_object_get(networks, "networks"))
			add_lan_overlap_note(net, row);
		(void)json_array_append_new(rows, row);
	}

	return rows;
}
