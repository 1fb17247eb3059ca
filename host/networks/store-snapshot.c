/* SPDX-License-Identifier: GPL-2.0-or-later */
/* store-snapshot - see store-snapshot.h */
#include "host/networks/store-snapshot.h"

#include <string.h>
#include <sys/stat.h>

#include "host/base/paths.h"
#include "host/networks/conf-file.h"
#include "host/networks/netavark.h"
#include "lib/base/cleanup.h"

static struct timespec get_change_time(const char *dir)
{
	struct stat st;

	return dir && stat(dir, &st) == 0 ? st.st_ctim : (struct timespec){ 0 };
}

/* By content: an edit in place may leave the size and the coarse timestamps as they were. */
static bool is_file_unchanged(const struct host_conf *host_conf, const struct network *net)
{
	AUTO(network_clear) struct network podman = { 0 };
	AUTO_FREE char *lease_dir = NULL;
	AUTO_JSON json_t *doc = NULL;
	struct conf_file file;
	struct stat st;

	if (!net->conflist_path)
		return true;
	if (conf_file_read(net->conflist_path, !net->config_only, &file, &st, NULL) < 0)
		return false;
	doc = file.doc;
	if (!netavark_uses_heddle_driver(doc))
		return json_equal(doc, net->looser_conflist ?: net->conflist);
	lease_dir = store_get_lease_dir(host_conf);

	return !netavark_get_joined_network(doc) &&
	       netavark_parse_network(doc, lease_dir, &podman, NULL) == 0 &&
	       json_equal(podman.conflist, net->conflist);
}

static bool is_network_unchanged(const struct host_conf *host_conf, const struct store *s,
				 const struct network *net)
{
	for (const struct network *other = s->networks; other < s->networks + s->n_networks;
	     other++) {
		const bool shares_link = net->bridge_or_parent && other->bridge_or_parent &&
					 strcmp(net->bridge_or_parent, other->bridge_or_parent) ==
						 0;

		if ((other == net || shares_link) && !is_file_unchanged(host_conf, other))
			return false;
	}

	return true;
}

/* A file that could not be loaded has no recorded version, and may have been corrected. */
static bool is_store_unchanged(const struct store *s)
{
	for (size_t i = 0; i < s->n_networks; i++)
		if (store_has_file_changed(&s->networks[i]))
			return false;

	return s->n_networks > 0 && s->n_skipped_files == 0;
}

int store_snapshot_refresh(const struct host_conf *host_conf, const char *name,
			   struct store_snapshot *snap, struct err *e)
{
	const struct timespec dir_ctimes[] = { get_change_time(host_conf->conf_dir),
					       get_change_time(host_conf->podman_network_dir) };
	const struct network *net = name ? store_network_by_name(&snap->store, name) : nullptr;

	if (memcmp(dir_ctimes, snap->dir_ctimes, sizeof(dir_ctimes)) == 0 &&
	    ((net && is_network_unchanged(host_conf, &snap->store, net)) ||
	     (!name && is_store_unchanged(&snap->store))))
		return 0;
	store_clear(&snap->store);
	memcpy(snap->dir_ctimes, dir_ctimes, sizeof(dir_ctimes));

	return store_load_skip_bridge_subnet(host_conf, &snap->store, e);
}

void store_snapshot_clear(struct store_snapshot *snap)
{
	store_clear(&snap->store);
}
