/* SPDX-License-Identifier: GPL-2.0-or-later */
/* recheck - see recheck.h */
#include "cli/doctor/recheck.h"

#include <poll.h>
#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/why/container-inventory.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/strlist.h"
#include "lib/kernel/nl.h"

#define PAUSE_MS	300 /* after the first run; each further pause is so much longer */
#define MAX_RUNS	5
#define CONFIRMING_RUNS 3 /* of MAX_RUNS, in which an error or a warning must appear */

/* These look at the host or at other nodes, and some wait seconds for an answer. */
static const char unrepeated_checks[] =
	" features kernel storage forwarding nftables-service netd tunnels paths versions limits ";

void recheck_run_once(struct doctor *d, const struct doctor_check *check)
{
	struct err why = { 0 };

	d->current_check = check->name;
	nl_dump_errno = 0;
	if (check->run(d, &why) < 0)
		doctor_fail_check(d, why.msg);
	else if (nl_dump_errno)
		doctor_skip_check(d, "the kernel has failed to send a list");
	d->demotes_findings_to_notes = false;
}

static bool has_same_networks(const struct store *old, const struct store *current)
{
	for (size_t i = 0; i < old->n_networks && i < current->n_networks; i++)
		if (old->networks[i].conflist &&
		    !json_equal(old->networks[i].conflist, current->networks[i].conflist))
			return false;

	return old->n_networks == current->n_networks;
}

static bool has_same_attachments(const struct attachment_inventory *old,
				 const struct attachment_inventory *current)
{
	for (size_t i = 0; i < old->n_endpoints && i < current->n_endpoints; i++)
		if (strcmp(old->endpoints[i]->owner_tag_key,
			   current->endpoints[i]->owner_tag_key) != 0 ||
		    strcmp(old->endpoints[i]->netns_path, current->endpoints[i]->netns_path) != 0 ||
		    old->endpoints[i]->state != current->endpoints[i]->state ||
		    json_array_size(old->endpoints[i]->host_resources) !=
			    json_array_size(current->endpoints[i]->host_resources))
			return false;

	return old->n_endpoints == current->n_endpoints;
}

/* Read the networks and attachments again, and set @d->has_inventory_changed.  After a failure the old ones stay. */
static void reload_state(struct doctor *d)
{
	struct attachment_inventory inventory = { 0 };
	struct store store = { 0 };

	if (store_load(d->host_conf, NULL, &store, NULL) < 0)
		return;
	if (inventory_load_attachments(d->host_conf, &store, &inventory, NULL) < 0) {
		store_clear(&store);
		return;
	}
	if (!has_same_networks(&d->store, &store) ||
	    !has_same_attachments(&d->inventory, &inventory))
		d->has_inventory_changed = true;
	inventory_clear_containers();
	inventory_clear_attachments(&d->inventory);
	store_clear(&d->store);
	d->inventory = inventory;
	d->store = store;
}

/* Return: how often a check runs whose findings begin at the index @first. */
static int get_needed_runs(const struct doctor *d, size_t first)
{
	if (doctor_has_only_notes(d, first))
		return d->has_inventory_changed ? 2 : 1;

	return d->has_inventory_changed ? MAX_RUNS : 2;
}

static json_int_t get_count(const json_t *counts, const json_t *finding)
{
	return json_int(counts, json_text(finding, "finding"));
}

/* Add the findings from the index @first on to @counts, whose keys are their texts. */
static void count_findings(const struct doctor *d, size_t first, json_t *counts)
{
	for (size_t i = first; i < json_array_size(d->findings); i++) {
		const json_t *finding = json_array_get(d->findings, i);

		(void)json_object_set_new(counts, json_text(finding, "finding"),
					  json_integer(get_count(counts, finding) + 1));
	}
}

/*
 * Replace the findings that too few runs had with one note.  Each run has found something, so the cause may
 * be a real fault that makes containers crash.
 */
static void replace_unconfirmed_findings(struct doctor *d, size_t first, const json_t *counts)
{
	AUTO_JSON json_t *example = NULL;

	for (size_t i = json_array_size(d->findings); i-- > first;) {
		json_t *finding = json_array_get(d->findings, i);

		if (get_count(counts, finding) >= CONFIRMING_RUNS)
			continue;
		json_decref(example);
		example = json_incref(finding);
		(void)json_array_remove(d->findings, i);
	}
	if (example)
		doctor_report(d, CAUSE_UNCONFIRMED, json_text(example, "finding"));
}

void recheck_run_until_confirmed(struct doctor *d, const struct doctor_check *check)
{
	const size_t first = json_array_size(d->findings), n_skipped = d->n_skipped_checks;
	AUTO_JSON json_t *counts = json_object();

	for (int run = 1;; run++) {
		recheck_run_once(d, check);
		if (json_array_size(d->findings) == first ||
		    word_in_list(unrepeated_checks, check->name))
			return;
		count_findings(d, first, counts);
		if (run == MAX_RUNS)
			break;
		if (run < get_needed_runs(d, first))
			(void)poll(NULL, 0, run * PAUSE_MS);
		reload_state(d);
		if (run >= get_needed_runs(d, first))
			return;
		while (json_array_size(d->findings) > first)
			(void)json_array_remove(d->findings, first);
		d->n_skipped_checks = n_skipped;
		d->last_skipped_check = NULL;
	}
	replace_unconfirmed_findings(d, first, counts);
}
