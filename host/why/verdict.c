/* SPDX-License-Identifier: GPL-2.0-or-later */
/* verdict - see verdict.h */
#include "host/why/verdict.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host/base/interruption.h"
#include "host/engines/engine.h"
#include "host/networks/ownership.h"
#include "host/why/causes.h"
#include "host/why/cluster-request.h"
#include "host/why/compose-fix.h"
#include "host/why/fix-effects.h"
#include "host/why/fix-text.h"
#include "host/why/probe.h"
#include "host/why/repair-dry-run.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"

/* ---- causes -------------------------------------------------------------------------------------- */

const struct cause_row causes[] = {
#define CAUSE(name, check, kind, message, fix, ...)                                                \
	[CAUSE_##name] = { check, message, fix, "error", FIX_##kind, __VA_ARGS__ },
#define WARN(name, check, kind, message, fix, ...)                                                 \
	[CAUSE_##name] = { check, message, fix, "warning", FIX_##kind, __VA_ARGS__ },
#define NOTE(name, check, kind, message, fix, ...)                                                 \
	[CAUSE_##name] = { check, message, fix, "note", FIX_##kind, __VA_ARGS__ },
#include "host/why/causes.inc"
#undef CAUSE
#undef WARN
#undef NOTE
};

static const char *const cause_ids[] = {
#define CAUSE(name, ...) [CAUSE_##name] = #name,
#define WARN(name, ...)	 [CAUSE_##name] = #name,
#define NOTE(name, ...)	 [CAUSE_##name] = #name,
#include "host/why/causes.inc"
#undef CAUSE
#undef WARN
#undef NOTE
};

/* Whether @cause only adds a remark to the cause that is already set. */
static bool is_remark(enum cause cause)
{
	return cause == CAUSE_TASK_CHOSEN || cause == CAUSE_SERVICE_PORT_TAKEN ||
	       cause == CAUSE_PUBLISHED_AS || cause == CAUSE_ONLY_IPV6_CONNECTS ||
	       cause == CAUSE_BROADCASTS_FILTERED || cause == CAUSE_NAME_FIRST_FAILS;
}

/* Return: an end of the connection that other plugins attached; NULL if heddle attached either. */
static const char *find_unrepairable_container(const struct why *w)
{
	const struct why_end_point *const ends[] = { &w->server, &w->client };
	const struct inventory_endpoint *ep;
	const char *found = NULL;

	for (size_t i = 0; i < ARRAY_SIZE(ends); i++)
		for (size_t cursor = 0;
		     (ep = next_container_attachment(w, ends[i]->name, &cursor));) {
			if (ep->origin != ORIGIN_OTHER)
				return NULL;
			found = ends[i]->name;
		}

	return found;
}

struct fix_traits cause_get_fix_traits(enum cause cause)
{
	const struct cause_row *row = &causes[cause];

	return (struct fix_traits){ row->kind, row->interruption, row->opening, row->end };
}

static void add_traits_of_args(const struct why *w, const struct cause_row *row,
			       const char *const args[], struct fix_traits *traits)
{
	const struct network *net =
		row->network_arg ? store_network_by_name(&w->store, args[row->network_arg]) : NULL;

	if (net && ownership_get_network_creator(net) == CREATOR_DOCKER)
		traits->end = ENDS_WITH_NETWORK;
	if (row->address_arg == ARG_TARGET_IP)
		(void)ip_str(&w->target_ip, traits->to.address);
	else if (row->address_arg)
		snprintf(traits->to.address, sizeof(traits->to.address), "%s",
			 args[row->address_arg]);
}

char *cause_format_fix(enum cause cause, const struct why *w, const char *const args[],
		       struct fix_traits *traits)
{
	AUTO_FREE char *for_compose = w ? compose_format_fix(cause, w, args) : NULL;
	AUTO_FREE char *text = for_compose ? NULL
					   : cause_expand_text(causes[cause].fix, true, w, args);
	const char *fix = fix_get_safe_text(for_compose ?: text);

	if (w)
		add_traits_of_args(w, &causes[cause], args, traits);
	if (fix != text) {
		const enum fix_opening opening = fix == for_compose ? traits->opening
								    : OPENS_NOTHING;

		*traits = (struct fix_traits){ FIX_ADVICE, .opening = opening };
		return xstrdup(fix);
	}
	fix = fix_adapt_to_daemonset(traits->kind, text);
	if (fix != text) {
		traits->interruption = fix_kind_get_daemonset_interruption(traits->kind);
		traits->kind = FIX_ADVICE;
	}

	return xstrdup(fix);
}

char *cause_format_message(enum cause cause, bool wants_fix_text, const struct why *w,
			   const char *const args[])
{
	struct fix_traits traits = cause_get_fix_traits(cause);

	if (wants_fix_text)
		return cause_format_fix(cause, w, args, &traits);
	return cause_expand_text(causes[cause].message, false, w, args);
}

/*
 * Return: the sentence that replaces a fix of @kind if that is a repair without effect, owned by the
 * caller; otherwise NULL.  With a sentence, @traits become its own.
 */
static char *replace_useless_repair(const struct why *w, enum fix_kind kind,
				    struct fix_traits *traits)
{
	const bool is_command = kind == FIX_REPAIR || kind == FIX_REPAIR_NAMED;
	const char *unrepairable_name;

	if (!fix_kind_is_repair(kind) || (is_command && repair_would_change_path(w, kind)))
		return NULL;
	unrepairable_name = find_unrepairable_container(w);
	if (unrepairable_name) {
		*traits = (struct fix_traits){ FIX_ADVICE, STOPS_CONTAINER };
		return fix_format("Restart {1} with its engine: " ORIGIN_OTHER_REASON ".",
				  unrepairable_name);
	}
	if (!is_command)
		return NULL;
	*traits = (struct fix_traits){ FIX_ADVICE };

	return xstrdup("A repair would not change that. Check the network's config, and what other "
		       "programs have added.");
}

bool why_set_cause(struct why *w, enum cause cause, struct fix_traits traits,
		   const char *const args[])
{
	AUTO_FREE char *sentence = cause_format_message(cause, false, w, args);
	AUTO_FREE char *fix = cause_format_fix(cause, w, args, &traits);
	/* By the row's own kind: a fix that is passed on from another cause has been checked. */
	char *replacement = replace_useless_repair(w, causes[cause].kind, &traits);
	const char *safe;

	if (causes[cause].check)
		w->doctor_check = causes[cause].check;
	if (!is_remark(cause))
		w->cause_id = cause_ids[cause];
	snprintf(w->cause, sizeof(w->cause), "%s", sentence);
	if (replacement) {
		free(fix);
		fix = replacement;
	}
	/* A truncated command would do something else. */
	safe = fix_get_safe_text(strlen(fix) < sizeof(w->fix) ? fix : FIX_UNSAFE_VALUE);
	snprintf(w->fix, sizeof(w->fix), "%s", safe);
	w->fix_traits = safe == fix ? traits : (struct fix_traits){ FIX_ADVICE };
	w->outcome = WHY_FAULT;

	return true;
}

bool why_set_cause_of_row(struct why *w, enum cause cause, const char *const args[])
{
	return why_set_cause(w, cause, cause_get_fix_traits(cause), args);
}

bool why_adopt_cause(struct why *w, const struct why *other)
{
	(void)why_blame_as(w, other->fix_traits, CAUSE_OF_AGENT, other->fix, other->cause);
	w->cause_id = other->cause_id;

	return true;
}

bool why_set_cause_unknown(struct why *w, const char *text)
{
	snprintf(w->cause, sizeof(w->cause), "%s", text);
	w->outcome = WHY_UNKNOWN;

	return true;
}

/* Ends the diagnosis as unknown, with the texts of @cause, if there is a @failure. */
static bool report_failure(struct why *w, enum cause cause, const char *failure)
{
	if (!failure)
		return false;
	(void)why_blame(w, cause, failure);
	w->outcome = WHY_UNKNOWN;

	return true;
}

bool diagnose_failed_netd_request(struct why *w)
{
	return report_failure(w, CAUSE_OWN_NETD_FAILS, why_get_netd_failure(w));
}

bool diagnose_lockout(struct why *w)
{
	AUTO_JSON json_t *response = why_request_from_netd(w, "node.list", json_object());

	JSON_EACH(node, json_object_get(response, "nodes"))
		if (json_flag(node, "locked_out"))
			return why_blame(w, CAUSE_LOCKED_OUT);

	return false;
}

bool diagnose_failed_request(struct why *w)
{
	if (w->is_caller_unprivileged)
		return false;

	/* dockerd refuses ordinary users, and has none of their containers. */
	return diagnose_failed_netd_request(w) ||
	       report_failure(w, CAUSE_ENGINE_FAILS, engine_describe_silence(ENGINE_PODMAN)) ||
	       (!host_is_rootless() &&
		report_failure(w, CAUSE_ENGINE_FAILS, engine_describe_silence(ENGINE_DOCKER)));
}

void why_print_verbose(const struct why *w, const char *fmt, ...)
{
	AUTO_FREE char *text = NULL;
	va_list args;

	if (!w->verbose)
		return;
	va_start(args, fmt);
	text = xvasprintf(fmt, args);
	va_end(args);
	escape_print_line(stdout, "  %s", text);
}

/* ---- the verdict ----------------------------------------------------------- */

static const char *const result_names[] = {
	[WHY_UNDECIDED] = "unknown",
	[WHY_CONNECTS] = "connects",
	[WHY_FAULT] = "fault",
	[WHY_UNKNOWN] = "unknown",
};

json_t *verdict_to_json(const struct why *w)
{
	AUTO_FREE char *sentence = NULL, *detail = NULL;
	json_t *answer = json_object();

	if (w->probe_packet.reply != PACKET_DELIVERED)
		detail = xasprintf("in %.1f ms", w->probe_packet.reply_rtt_ms);
	else
		detail = xstrdup(w->is_listener_unchecked ? "up to the container"
							  : "up to the program");
	sentence = w->outcome != WHY_CONNECTS
			   ? xasprintf("%s.", w->cause)
			   : xasprintf("It connects: %s → %s (%s), %s.", w->client.name,
				       w->server.name, cause_arg_ip(&w->target_ip), detail);
	json_object_set_new(answer, "result", json_string(result_names[w->outcome]));
	json_object_set_new(answer, "cause", escape_to_json_string(w->cause));
	if (w->outcome == WHY_FAULT && w->cause_id)
		json_object_set_new(answer, "causeId", json_string(w->cause_id));
	json_object_set_new(answer, "fix", escape_to_json_string(w->fix));
	fix_add_effects(w, answer);
	interruption_set_in_json(answer, w->fix_traits.interruption);
	json_object_set_new(answer, "sentence", escape_to_json_string(sentence));

	return answer;
}

int verdict_print(json_t *answer, bool json)
{
	const char *result = json_text(answer, "result"), *fix = json_text(answer, "fix");
	int status;

	if (strcmp(result, result_names[WHY_CONNECTS]) == 0)
		status = EXIT_SUCCESS;
	else if (strcmp(result, result_names[WHY_FAULT]) == 0)
		status = EXIT_FAILURE;
	else
		status = WHY_STATUS_UNKNOWN;
	if (json) {
		(void)json_object_del(answer, "sentence");
		interruption_set_in_json(answer, INTERRUPTION_UNSET);
		escape_print_json(stdout, answer, JSON_INDENT(4));
		return status;
	}
	escape_print_line(stdout, "%s", json_text(answer, "sentence"));
	/* A working connection can have a note, such as why its path is indirect. */
	if (status == EXIT_SUCCESS && *json_text(answer, "cause"))
		escape_print_line(stdout, "  %s.", json_text(answer, "cause"));
	if (*fix)
		escape_print_line(stdout, "  %s", fix);
	/* Scripts take the fix from the last line of stdout. */
	(void)fflush(stdout);
	if (*json_text(answer, "opens"))
		escape_print_line(stderr, "  # %s", json_text(answer, "opens"));
	if (*json_text(answer, "lasts"))
		escape_print_line(stderr, "  # %s", json_text(answer, "lasts"));
	interruption_print(stderr, interruption_from_json(answer), fix, 2);

	return status;
}
