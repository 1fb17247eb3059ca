/* SPDX-License-Identifier: GPL-2.0-or-later */
/* local-network - see local-network.h */
#include "host/update/local-network.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "host/base/progress-and-warnings.h"
#include "host/networks/conf-file.h"
#include "host/networks/create.h"
#include "host/networks/creator-and-alias.h"
#include "host/networks/netavark.h"
#include "host/networks/store.h"
#include "host/update/host-checks.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"
#include "lib/network/conflist-patch.h"
#include "lib/network/conflist.h"

void update_job_clear(struct update_job *job)
{
	network_update_clear(&job->request);
	network_clear(&job->net);
	network_changes_clear(&job->changes);
}

int update_check_owner(const struct network *net, struct err *e)
{
	if (net->origin == NETWORK_BUILTIN)
		return err_msg(e, EPERM,
			       "cannot update network %s: it is predefined; create a network of "
			       "your own",
			       net->name);
	if (net->config_only)
		return err_msg(e, EPERM,
			       "cannot update network %s: it is a configuration template, which "
			       "other networks have copied; update those instead",
			       net->name);
	if (net->origin != NETWORK_OURS && ownership_get_network_creator(net) != CREATOR_PODMAN)
		return err_msg(
			e, EPERM,
			"cannot update network %s: heddle did not create it; edit %s, or use "
			"the tool that wrote it",
			net->name, net->file);

	return 0;
}

/* ---- Podman's file ----------------------------------------------------------- */

static void set_pair(json_t *doc, const char *object, const struct network_change *change)
{
	if (!json_is_object(json_object_get(doc, object)))
		json_object_set_new(doc, object, json_object());
	if (change->to)
		json_object_set_new(json_object_get(doc, object), change->name,
				    json_string(change->to));
	else
		json_object_del(json_object_get(doc, object), change->name);
}

static int patch_podman_network(json_t *doc, const struct network *old,
				const struct update_job *job, struct err *e)
{
	for (size_t i = 0; i < job->changes.n; i++) {
		const struct network_change *change = &job->changes.v[i];

		if (change->kind == CHANGE_AUX_ADDRESS)
			return err_msg(e, ENOTSUP,
				       "cannot update network %s: Podman created it, and has no "
				       "auxiliary addresses; use --ip-range",
				       old->name);
		if (change->kind == CHANGE_OPTION)
			set_pair(doc, "options", change);
		if (change->kind == CHANGE_LABEL)
			set_pair(doc, "labels", change);
	}
	/* netavark_update_network_json() writes only the ranges that the file lacks. */
	for (size_t i = 0; i < old->n_subnets; i++)
		if (!ip_is_set(&job->net.subnets[i].first))
			json_object_del(json_array_get(json_object_get(doc, "subnets"), i),
					"lease_range");
	netavark_update_network_json(&job->net, doc);

	return 0;
}

/* ---- hand edits -------------------------------------------------------------- */

/*
 * After `-o icc=true`, say, a hand-written "isolated" still holds, because the generated key has not
 * changed.  The user would otherwise believe that the option is in effect.
 */
static void warn_about_overriding_edits(const json_t *doc, const struct network *net,
					const char *file)
{
	static const struct {
		const char *plugin, *key; /* @plugin NULL: the driver's */
	} keys[] = {
		{ NULL, "mtu" },
		{ NULL, "ipMasq" },
		{ NULL, "ipMasqSourceV4" },
		{ NULL, "ipMasqSourceV6" },
		{ "firewall", "ingressPolicy" },
		{ "firewall", "internal" },
		{ "firewall", "fastpath" },
		{ "firewall", "egress" },
		{ "firewall", "ingress" },
		{ "portmap", "relay" },
		{ "portmap", "hostIP" },
		{ "bandwidth", "ingressRate" },
		{ "bandwidth", "egressRate" },
	};
	AUTO(network_clear) struct network generated = { 0 };

	network_copy(net, &generated);
	if (network_build_conflist(&generated, NULL, NULL) < 0)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		const char *type = keys[i].plugin ?: net->driver;
		const json_t *has = json_object_get(conflist_find_plugin(doc, type), keys[i].key);
		const json_t *wanted =
			json_object_get(conflist_find_plugin(generated.conf, type), keys[i].key);

		if (!json_equal(has ?: json_false(), wanted ?: json_false()))
			notice_warn("the key %s of the plugin %s in %s was edited by hand, and "
				    "overrides the network's settings",
				    keys[i].key, type, file);
	}
}

/* ---- saving ------------------------------------------------------------------ */

/* The store's copy of the file has the drop-in plugins appended, so the file is read again. */
static int rewrite_network_file(const struct network *old, const struct update_job *job,
				struct err *e)
{
	AUTO(network_clear) struct network result = { 0 };
	AUTO_JSON json_t *doc = NULL;
	struct conf_file file;
	struct stat st;
	int r = conf_file_read(old->file, false, &file, &st, e);

	if (r < 0)
		return err_wrap(e, r, "%s", old->file);
	doc = file.doc;
	if (old->origin == NETWORK_OURS) {
		r = conflist_patch(doc, old, &job->net, e);
		r = r < 0 ? r : network_from_conflist(doc, old->file, &result, e);
	} else {
		r = patch_podman_network(doc, old, job, e);
		r = r < 0 ? r : netavark_parse_network(doc, NULL, &result, e);
	}
	if (r < 0 || (r = network_check_ipam_ranges(&result, e)) < 0)
		return r;
	if (old->origin == NETWORK_OURS)
		warn_about_overriding_edits(doc, &job->net, old->file);
	if (job->dry_run || job->changes.n == 0)
		return 0;

	return store_replace_network(&(struct network){ .file = old->file, .conf = doc }, e);
}

int update_save_local_network(const struct host_paths *env, const char *name,
			      struct update_job *job, struct err *e)
{
	AUTO(store_clear) struct store s = { 0 };
	AUTO_FD int lock = store_lock(env, e);
	struct network *net = &job->net;
	const struct network *old;
	int r;

	if (lock < 0)
		return lock;
	if ((r = store_load(env, NULL, &s, e)) < 0 ||
	    (r = store_find_network(&s, name, &old, e)) < 0 ||
	    (r = update_check_owner(old, e)) < 0 ||
	    (r = network_update_apply(old, &job->request, net, e)) < 0)
		return r;
	if (net->n_subnets > old->n_subnets &&
	    (r = network_complete_added_subnet(env, net, &s, job->force, e)) < 0)
		return r;
	if ((r = network_update_compare(old, net, &job->changes, e)) < 0 ||
	    (r = network_check_driver_config(net, e)) < 0 ||
	    (r = update_check_host(env, &s, old, net, e)) < 0)
		return r;

	return rewrite_network_file(old, job, e);
}
