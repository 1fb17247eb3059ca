/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network-log - see network-log.h */
#include "cli/network-log.h"

#include <errno.h>
#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/print/time-parse.h"
#include "host/attachments/container-find.h"
#include "host/attachments/result-cache.h"
#include "host/networks/docker-id-map.h"
#include "host/networks/store.h"
#include "host/why/container-inventory.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"
#include "lib/cni/container-name.h"
#include "lib/firewall/lists/allow-logger.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

#define POLL_US	    250000
#define REPEAT_US   (10 * US_PER_S) /* with --follow, between two lines about one entry */
#define TIME_STRLEN 40

struct log_view {
	const char *network, *container;
	struct strlist names, ids; /* of the containers that @container means; the IDs are short */
	int64_t since_us;
	bool json, follow, is_for_all;
	struct allow_log log;
	json_t *printed; /* by the key of a line: [its count, when it was printed] */
	bool has_warned_not_logging;
};

static void log_view_clear(struct log_view *v)
{
	allow_log_close(&v->log);
	json_decref(v->printed);
	strlist_clear(&v->names);
	strlist_clear(&v->ids);
}

/* ---- --container ----------------------------------------------------------- */

static bool is_of_container(const struct log_view *v, const struct allow_log_entry *entry)
{
	char address[IP_STRLEN];

	return strcasecmp(v->container, entry->container.name) == 0 ||
	       strcmp(v->container, ip_str(&entry->container_ip, address)) == 0 ||
	       (*entry->container.id &&
		strncmp(v->container, entry->container.id, CONTAINER_SHORT_ID) == 0) ||
	       strlist_has(&v->names, entry->container.name) ||
	       strlist_has(&v->ids, entry->container.id);
}

static void select_container(struct log_view *v, const char *name, const char *id)
{
	const struct allow_log_container c = allow_log_make_container("", id, name);

	strlist_add(&v->names, c.name);
	strlist_add(&v->ids, c.id);
}

/* Select the container with exactly that name, or else all with that service or alias. */
static void select_known_containers(const struct host_conf *host_conf, const struct store *s,
				    struct log_view *v)
{
	struct why inventory_query = { .host_conf = host_conf, .store = *s };
	const struct inventory_container *c, *exact;

	(void)inventory_load_attachments(host_conf, s, &inventory_query.inventory, NULL);
	exact = inventory_get_container(&inventory_query, v->container);
	if (exact && !json_object_get(exact->aliases_by_network, v->network))
		exact = NULL;
	for (size_t cursor = 0; (c = inventory_next_container(&inventory_query, &cursor));)
		if (exact ? c == exact : inventory_container_has_name(c, v->container)) {
			/* The log has the owner of a shared namespace. */
			c = inventory_get_netns_owner(&inventory_query, c);
			select_container(v, c->name, c->id);
		}
	inventory_clear_containers();
	inventory_clear_attachments(&inventory_query.inventory);
}

/*
 * Find what --container means, and warn if that is nothing.  A namespace or the start of an ID comes
 * last, because a name such as "db" may begin another container's ID.
 */
static void resolve_container(const struct host_conf *host_conf, const struct store *s,
			      struct log_view *v)
{
	AUTO(allow_log_entries_clear) struct allow_log_entries lines = { 0 };
	AUTO(found_container_clear) struct found_container found = FOUND_CONTAINER_NONE;
	const struct container_query query = { .ref = v->container };

	select_known_containers(host_conf, s, v);
	if (v->ids.count > 0)
		return;
	if (allow_log_open(v->network, &v->log) == 0)
		(void)allow_log_read(&v->log, &lines, NULL);
	for (size_t i = 0; i < lines.count; i++)
		if (is_of_container(v, &lines.items[i]))
			return;
	if (container_find(host_conf, &query, &found, NULL) == 0 && found.id) {
		select_container(v, NULL, found.netns_owner_id ?: found.id);
		return;
	}
	for (size_t i = 0; i < lines.count; i++) {
		const char *id = lines.items[i].container.id;

		if (container_id_has_prefix(id, v->container) && !strlist_has(&v->ids, id))
			strlist_add(&v->ids, id);
	}
	if (v->ids.count == 0)
		notice_advise(xasprintf("--container %s matches no container of this host, and no "
					"line in the log of network %s",
					v->container, v->network),
			      ": ", "heddle ps lists the containers");
}

/* ---- lines ----------------------------------------------------------------- */

/* RFC 3339, which --since reads: in UTC with microseconds for JSON, else in local time. */
static const char *format_time(const struct log_view *v, int64_t us, char buf[TIME_STRLEN])
{
	const time_t seconds = (time_t)(us / US_PER_S);
	struct tm tm = { 0 };
	size_t len;

	if (v->json)
		(void)gmtime_r(&seconds, &tm);
	else
		(void)localtime_r(&seconds, &tm);
	len = strftime(buf, TIME_STRLEN, "%Y-%m-%dT%H:%M:%S", &tm);
	if (v->json)
		snprintf(buf + len, TIME_STRLEN - len, ".%06dZ", (int)(us % US_PER_S));

	return buf;
}

/* Whether a line is new, or its count has changed and it was last printed long enough ago. */
static bool mark_printed_if_due(struct log_view *v, const char *key, int64_t count)
{
	const json_t *last = json_object_get(v->printed, key);
	const int64_t now = allow_log_now();

	if (last && (json_integer_value(json_array_get(last, 0)) == count ||
		     imaxabs(now - json_integer_value(json_array_get(last, 1))) < REPEAT_US))
		return false;
	json_object_set_new(v->printed, key,
			    json_pack("[I, I]", (json_int_t)count, (json_int_t)now));

	return true;
}

static json_t *format_row(const struct log_view *v, const struct allow_log_entry *entry)
{
	static const char *const verdicts[] = { "allowed", "refused", "audit" };
	char container[ALLOW_LOG_ESCAPED_STRLEN], id[ALLOW_LOG_ESCAPED_STRLEN];
	char name[ALLOW_LOG_ESCAPED_STRLEN], protocol[ALLOW_LOG_PROTOCOL_STRLEN];
	char first[TIME_STRLEN], last[TIME_STRLEN], container_ip[IP_STRLEN], peer[IP_STRLEN];
	const bool is_lookup = entry->kind == ALLOW_LOG_LOOKUP;
	const char *name_or_ip = container_ip;
	json_t *answers = json_array();

	for (size_t i = 0; i < entry->n_answer_ips; i++)
		json_array_append_new(answers, json_string(ip_str(&entry->answer_ips[i], peer)));
	(void)ip_str(&entry->container_ip, container_ip);
	if (*entry->container.name)
		name_or_ip = allow_log_escape(entry->container.name, container);

	return json_pack(
		"{s:s, s:s, s:s, s:I, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:i, s:s, s:o, s:b}",
		"Network", v->network, "Time", format_time(v, entry->last_seen_us, last), "First",
		format_time(v, entry->first_seen_us, first), "Count", (json_int_t)entry->count,
		"Type", is_lookup ? "lookup" : "connection", "Verdict", verdicts[entry->verdict],
		"Container", name_or_ip, "ContainerID", allow_log_escape(entry->container.id, id),
		"ContainerAddress", container_ip, "Direction",
		entry->kind == ALLOW_LOG_INGRESS ? "ingress" : "egress", "Name",
		allow_log_escape(entry->dns_name, name), "Address",
		is_lookup ? "" : ip_str(&entry->peer, peer), "Port", entry->port, "Protocol",
		allow_log_format_protocol(entry, protocol), "Answers", answers, "Probe",
		entry->is_why_probe);
}

static void print_line_start(const struct log_view *v, const json_t *row)
{
	char network[ALLOW_LOG_ESCAPED_STRLEN];

	printf("%s ", json_text(row, "Time"));
	if (v->is_for_all)
		printf("%s ", allow_log_escape(v->network, network));
}

static void print_text_row(const struct log_view *v, const struct allow_log_entry *entry,
			   const json_t *row)
{
	const char *name = json_text(row, "Name"), *peer = json_text(row, "Address");
	const bool v6 = entry->peer.family == AF_INET6;

	print_line_start(v, row);
	printf("%-7s %s ", json_text(row, "Verdict"), json_text(row, "Container"));
	if (entry->kind == ALLOW_LOG_LOOKUP) {
		printf("lookup %s", *name ? name : ".");
		for (size_t i = 0; i < entry->n_answer_ips; i++)
			printf("%s%s", i == 0 ? " is " : ",",
			       json_string_value(
				       json_array_get(json_object_get(row, "Answers"), i)));
	} else if (!entry->port) {
		printf("%s %s/%s", entry->kind == ALLOW_LOG_EGRESS ? "to" : "from", peer,
		       json_text(row, "Protocol"));
	} else if (entry->kind == ALLOW_LOG_EGRESS) {
		printf(v6 ? "to [%s]:%u/%s" : "to %s:%u/%s", peer, entry->port,
		       json_text(row, "Protocol"));
	} else {
		printf("from %s at port %u/%s", peer, entry->port, json_text(row, "Protocol"));
	}
	if (entry->kind != ALLOW_LOG_LOOKUP && *name)
		printf(" %s", name);
	if (entry->count > 1)
		printf(" (%" PRIu32 " times since %s)", entry->count, json_text(row, "First"));
	puts(entry->is_why_probe ? " (by heddle why)" : "");
}

static bool is_selected(const struct log_view *v, const struct allow_log_entry *entry)
{
	return entry->last_seen_us >= v->since_us && (!v->container || is_of_container(v, entry));
}

/* @keys: gets the key of the line */
static void print_entry(struct log_view *v, const struct allow_log_entry *entry, json_t *keys)
{
	AUTO_FREE char *key =
		xasprintf("%" PRId64 " %u %u", entry->first_seen_us, entry->kind, entry->port);
	AUTO_JSON json_t *row = NULL;

	if (mark_printed_if_due(v, key, entry->count))
		row = format_row(v, entry);
	json_object_set(keys, key, json_object_get(v->printed, key));
	if (row && v->json)
		command_print_json(row, JSON_COMPACT);
	else if (row)
		print_text_row(v, entry, row);
}

/* A loss may concern any container, so --container does not hide it. */
static void print_loss(struct log_view *v, enum allow_log_loss_kind kind, json_t *keys)
{
	const struct allow_log_loss *loss = &v->log.header.losses[kind];
	AUTO_FREE char *key = xasprintf("%u", kind), *text = allow_log_describe_loss(&v->log, kind);
	char first[TIME_STRLEN], last[TIME_STRLEN];
	AUTO_JSON json_t *row = NULL;

	if (loss->count <= 0 || loss->last_us < v->since_us || loss->last_us < allow_log_oldest())
		return;
	if (mark_printed_if_due(v, key, loss->count))
		row = json_pack("{s:s, s:s, s:s, s:I, s:s, s:s}", "Network", v->network, "Time",
				format_time(v, loss->last_us, last), "First",
				format_time(v, loss->first_us, first), "Count",
				(json_int_t)loss->count, "Type", "dropped", "Reason", text);
	json_object_set(keys, key, json_object_get(v->printed, key));
	if (row && v->json) {
		command_print_json(row, JSON_COMPACT);
	} else if (row) {
		print_line_start(v, row);
		printf("missing %s, since %s\n", text, first);
	}
}

/* ---- the log --------------------------------------------------------------- */

static void warn_of_missing_connections(struct log_view *v)
{
	const struct allow_log_source *source = &v->log.header.logger_state;
	struct err_text why = { 0 };

	if (allow_logger_is_dead(&v->log))
		why = (struct err_text){ "heddle-log is not running", "heddle repair starts it" };
	else if (source->heartbeat_us && allow_logger_is_stuck())
		why = (struct err_text){ "heddle-log does not respond",
					 "kill it, and run heddle repair" };
	else if (source->heartbeat_us && !source->nflog_group)
		why = (struct err_text){
			"the kernel lacks NFLOG, or other programs have its groups",
			"heddle network inspect shows the refused ones"
		};
	else if (source->heartbeat_us && source->gapless_since_us == INT64_MAX)
		why = (struct err_text){ "heddle-log did not respond when the rules were loaded",
					 "run heddle repair" };
	if (why.cause && !v->has_warned_not_logging)
		notice_advise(xasprintf("the connections of network %s are not being logged: %s",
					v->network, why.cause),
			      "; ", "%s", why.advice);
	v->has_warned_not_logging = why.cause;
}

/* Return: 1; 0 if the network has no log; or a negative errno. */
static int print_new_entries(struct log_view *v, struct err *e)
{
	AUTO(allow_log_entries_clear) struct allow_log_entries entries = { 0 };
	json_t *keys;
	int r;

	allow_log_close(&v->log);
	r = allow_log_open(v->network, &v->log);
	if (r == -ENOENT)
		return 0;
	if (r < 0)
		return err_sys(e, -r, "read the log of network %s", v->network);
	r = allow_log_read(&v->log, &entries, e);
	if (r < 0)
		return r;
	keys = json_object();
	v->printed = v->printed ?: json_object();
	for (size_t i = 0; i < entries.count; i++)
		if (is_selected(v, &entries.items[i]))
			print_entry(v, &entries.items[i], keys);
	for (enum allow_log_loss_kind kind = 0; kind < ALLOW_LOSS_KINDS; kind++)
		print_loss(v, kind, keys);
	json_decref(v->printed);
	v->printed = keys;
	warn_of_missing_connections(v);

	if (fflush(stdout) != 0)
		return err_sys(e, errno, "write the log");
	return 1;
}

/* Print each network's log in turn, also those that appear with --follow. */
static int print_all_logs(struct log_view *v, struct err *e)
{
	AUTO_JSON json_t *states = json_object();
	int r = 0;

	v->is_for_all = true;
	for (bool is_first = true; r >= 0 && (is_first || v->follow); is_first = false) {
		AUTO(strlist_clear) struct strlist networks = { 0 };
		AUTO_JSON json_t *before = states;

		if (!is_first)
			usleep(POLL_US);
		states = json_object();
		allow_log_list_networks(&networks);
		for (size_t i = 0; r >= 0 && i < networks.count; i++) {
			const json_t *state = json_object_get(before, networks.items[i]);

			v->network = networks.items[i];
			v->printed = json_incref(json_array_get(state, 1));
			v->has_warned_not_logging = json_is_true(json_array_get(state, 0));
			if (is_first)
				(void)allow_logger_sync(v->network);
			r = print_new_entries(v, e);
			json_object_set_new(states, v->network,
					    json_pack("[b, o*]", v->has_warned_not_logging,
						      MOVE_PTR(v->printed)));
		}
	}

	return r < 0 ? r : COMMAND_OK;
}

static bool has_list(const struct network *net)
{
	return conflist_get_firewall(net->conflist).has_allow_list;
}

static void parse_log_options(struct command_line *line, struct log_view *v)
{
	const char *since = NULL;
	const struct command_option options[] = {
		{ "follow", 'f', NULL, "Keep printing new lines", .flag = &v->follow },
		{ "since", 0, "TIME", "Only lines since a time or a duration ago, such as 10m",
		  .text = &since },
		{ "container", 0, "CONTAINER", "Only lines of this name, ID or address",
		  .text = &v->container },
		{ 0 },
	};
	struct timespec now, time;

	command_parse_args(line, options, "[NETWORK]",
			   "Show the connections that a network's allow-lists have refused on this "
			   "host, or would refuse without audit mode, and its containers' lookups. "
			   "The network need not exist any more. Without one, show all logs.");
	if (v->container && line->argc == 0)
		command_exit_usage(line, "--container needs a NETWORK");
	v->json = line->json;
	clock_gettime(CLOCK_REALTIME, &now);
	if (!since)
		return;
	if (timestamp_parse(since, &now, &time) < 0 || ckd_mul(&v->since_us, time.tv_sec, US_PER_S))
		command_exit_usage(
			line,
			"--since: \"%s\" is neither a duration, such as 10m, nor a time, "
			"such as 2026-11-22T08:00",
			since);
	v->since_us += time.tv_nsec / 1000;
}

int command_network_log(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	AUTO(log_view_clear) struct log_view v = { .log = ALLOW_LOG_CLOSED };
	AUTO(store_clear) struct store s = { 0 };
	const struct network *net = NULL;
	struct err lookup_error = { 0 };
	int lookup_result, r;

	parse_log_options(line, &v);
	if (geteuid() != 0)
		return err_msg(e, EACCES,
			       "only root can read a network's log, which has the names that "
			       "containers look up");
	if (line->argc == 0)
		return print_all_logs(&v, e);
	docker_ids_wait_for_network(host_conf, line->argv[0]);
	r = store_load(host_conf, NULL, &s, e);
	if (r < 0)
		return r;
	lookup_result = store_find_network(&s, line->argv[0], &net, &lookup_error);
	v.network = lookup_result == 0 ? net->name : line->argv[0];
	(void)allow_logger_sync(v.network);
	if (v.container)
		resolve_container(host_conf, &s, &v);
	r = print_new_entries(&v, e);
	if (r == 0 && lookup_result < 0) {
		*e = lookup_error;
		return lookup_result;
	}
	if (r == 0 && !has_list(net)) {
		r = err_msg(e, ENOENT, "network %s has no log, because it has no allow-list",
			    v.network);
		return err_advise(e, r, "; ",
				  "to log its connections without refusing any: heddle network "
				  "update --allow-egress none -o allow-mode=audit %s",
				  v.network);
	}
	if (r == 0)
		notice_warn(
			"network %s has no log on this host: it gets one when a container starts, "
			"unless %d other networks are using theirs, /run is full or heddle-log "
			"hangs",
			v.network, ALLOW_LOG_FILES);
	while (r >= 0 && v.follow) {
		usleep(POLL_US);
		r = print_new_entries(&v, e);
	}

	return r < 0 ? r : COMMAND_OK;
}

void network_log_warn_of_audit_without_list(const struct network *net)
{
	AUTO(allow_list_clear) struct allow_list egress = { 0 }, ingress = { 0 };
	const struct driver_options o = driver_options_get(net);

	if (!o.allow_lists_audit_only)
		return;
	(void)allow_list_parse(o.egress_allow_list ?: "all", ALLOW_EGRESS, &egress, NULL);
	(void)allow_list_parse(o.ingress_allow_list ?: "all", ALLOW_INGRESS, &ingress, NULL);
	if (!egress.restricts_traffic && !ingress.restricts_traffic)
		notice_advise(
			xasprintf("network %s has no allow-list, so audit mode records nothing",
				  net->name),
			"; ",
			"to record all outbound connections: heddle network update --allow-egress "
			"%s %s",
			net->has_dns ? "none" : "dns", net->name);
}
