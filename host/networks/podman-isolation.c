/* SPDX-License-Identifier: GPL-2.0-or-later */
/* podman-isolation - see podman-isolation.h */
#include "host/networks/podman-isolation.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <net/if.h>
#include <string.h>
#include <unistd.h>

#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "host/engines/engine.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file-watch.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/firewall/nft/nft-element-sync.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/nl.h"
#include "lib/network/network.h"

/* ---- Podman's default -------------------------------------------------------- */

static constexpr int FIRST_ISOLATING_PODMAN = 6;

static char *format_marker_path(const char *dir)
{
	return xasprintf("%s/.heddle.podman-6", dir);
}

bool podman_isolation_is_default(const struct host_conf *host_conf)
{
	AUTO_FREE char *path = nullptr;

	if (!host_conf->podman_network_dir)
		return false;
	path = format_marker_path(host_conf->podman_network_dir);

	return access(path, F_OK) == 0;
}

bool podman_isolation_has_network_files(const struct host_conf *host_conf)
{
	AUTO_DIR DIR *dir = nullptr;

	if (host_conf->podman_network_dir)
		dir = opendir(host_conf->podman_network_dir);
	for (const struct dirent *file; dir && (file = readdir(dir));)
		if (strcmp(strrchr(file->d_name, '.') ?: "", ".json") == 0)
			return true;

	return false;
}

void podman_isolation_watch_program(struct file_watch *files)
{
	AUTO_FREE char *program = engine_find_podman();

	/* A rename over the file changes its link count, which is IN_ATTRIB. */
	if (program)
		(void)file_watch_add(files, program,
				     IN_ATTRIB | IN_CLOSE_WRITE | IN_MOVE_SELF | IN_DELETE_SELF);
}

static int store_default(const char *dir, bool isolates, struct err *e)
{
	AUTO_FREE char *path = format_marker_path(dir);
	AUTO_FD int fd = -1;

	if (!isolates) {
		if (unlink(path) < 0 && errno != ENOENT)
			return err_sys(e, errno, "remove %s", path);
		return 0;
	}
	(void)file_make_dirs(dir, 0755);
	fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644);
	if (fd < 0)
		return err_sys(e, errno, "create %s", path);

	return 0;
}

int podman_isolation_learn_default(const struct host_conf *host_conf, struct err *e)
{
	const char *dir = host_conf->podman_network_dir;
	AUTO_FREE char *program = engine_find_podman();
	int r;

	if (!dir || !program)
		return 0;
	r = engine_get_podman_major(ENGINE_COMMAND_TIMEOUT_S, e);
	if (r >= 0) {
		const bool isolates = r >= FIRST_ISOLATING_PODMAN;

		if (isolates == podman_isolation_is_default(host_conf))
			return 0;
		r = store_default(dir, isolates, e);
	}
	if (r >= 0)
		return 1;
	r = err_wrap(e, r, "cannot learn whether Podman isolates its networks by default");

	return err_advise(e, r, "; ", "correct that, and run `heddle repair`");
}

/* ---- the sets ---------------------------------------------------------------- */

#define DEFAULT_BRIDGE "podman0" /* of Podman's default network, which has no file */

/* The set of a level has the bridges of that level and of the higher ones. */
enum level { OPEN, ISOLATED, STRICT };
static const struct nft_set *const sets[] = { [OPEN] = &ruleset_podman_bridges,
					      [ISOLATED] = &ruleset_podman_isolated_bridges,
					      [STRICT] = &ruleset_podman_strict_bridges };

/* The sets that one transaction reconciles, and the rules that use them. */
struct part {
	const struct ruleset *ruleset;
	enum level first, last;
};

/* With Podman 5, strict counts as true: users may rely on a network with isolate=false reaching it. */
static enum level get_level(const struct network *net, bool is_strict_by_default)
{
	const char *value = network_pairs_get(&net->options, "isolate");

	if (is_strict_by_default && (!value || strcmp(value, "strict") == 0))
		return STRICT;

	return value && boolean_parse(value) != 0 ? ISOLATED : OPEN;
}

static void add_bridge(struct nft_element_table *elements, const struct part *part,
		       const char *bridge, enum level level)
{
	struct nft_value key = { 0 };

	nft_value_append_ifname(&key, bridge);
	for (uint32_t i = part->first; i <= part->last && i <= level; i++)
		(void)elements_ref_desired(elements, i, &key, nullptr);
}

static bool has_default_bridge(const struct network *networks, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (strcmp(networks[i].bridge_or_parent ?: "", DEFAULT_BRIDGE) == 0)
			return true;

	return false;
}

static void list_desired(const struct store *s, bool is_strict_by_default, const struct part *part,
			 struct nft_element_table *elements)
{
	for (size_t i = 0; i < s->n_netavark_networks; i++) {
		const struct network *net = &s->netavark_networks[i];

		/* An unmanaged bridge is the administrator's, and may be the way to the LAN. */
		if (!network_is_bridge(net) || network_pairs_get(&net->options, "mode") ||
		    !net->bridge_or_parent || strlen(net->bridge_or_parent) >= IFNAMSIZ)
			continue;
		add_bridge(elements, part, net->bridge_or_parent,
			   get_level(net, is_strict_by_default));
	}
	/* A file can replace the default network. */
	if (is_strict_by_default &&
	    !has_default_bridge(s->netavark_networks, s->n_netavark_networks) &&
	    !has_default_bridge(s->networks, s->n_networks))
		add_bridge(elements, part, DEFAULT_BRIDGE, STRICT);
	elements_mark_desired_complete(elements);
}

static int try_sync(struct nl *nl, const struct host_conf *host_conf, const struct store *s,
		    const struct part *part, struct err *e)
{
	AUTO(elements_free_nft_cache) struct nft_element_table elements = { 0 };
	struct ruleset_state state = { .is_complete_and_usable = true };
	const struct element *element;
	struct nft_batch b;
	uint32_t genid;
	int r = nft_get_genid(nl, &genid, e);

	for (uint32_t i = part->first; r >= 0 && i <= part->last; i++)
		r = elements_read_kernel_set(&elements, i, nl, sets[i], e);
	/* The default is read after the generation, so a sync for a newer default makes this one retry. */
	list_desired(s, podman_isolation_is_default(host_conf), part, &elements);
	if (r >= 0 && elements.n_desired > 0)
		r = ruleset_probe_installed(nl, part->ruleset, &state, e);
	if (r < 0 || (!elements.queue && state.is_complete_and_usable))
		return r;
	nft_begin_batch(&b, nl, genid);
	ruleset_build(&b, part->ruleset, &state);
	while ((element = elements_dequeue_for_nft_sync(&elements))) {
		element_put_nft_delete(&b, sets[element->map_id], element);
		element_put_nft_add(&b, sets[element->map_id], element);
	}

	return nft_commit(&b, e);
}

void podman_isolation_sync(const struct host_conf *host_conf, const struct store *s)
{
	static const struct part parts[] = { { &ruleset_podman, OPEN, ISOLATED },
					     { &ruleset_podman_strict, STRICT, STRICT } };
	AUTO(nl_closep) struct nl *nl = nullptr;
	struct err e;
	int r = 0;

	if (nl_open(NETLINK_NETFILTER, &nl, nullptr) < 0)
		return;
	for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(parts); i++) {
		int tries = 0;

		r = -ERESTART;
		while (nft_should_retry(&r, &tries, &e))
			r = try_sync(nl, host_conf, s, &parts[i], &e);
	}
	if (r < 0 && (s->n_netavark_networks > 0 || podman_isolation_is_default(host_conf)))
		notice_warn_failure(&e, "cannot isolate Podman's own networks from heddle's");
}

void podman_isolation_load_and_sync(const struct host_conf *host_conf)
{
	AUTO(store_clear) struct store s = { 0 };

	if (store_load_skip_bridge_subnet(host_conf, &s, nullptr) == 0)
		podman_isolation_sync(host_conf, &s);
}
