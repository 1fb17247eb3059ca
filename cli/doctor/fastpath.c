/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fastpath - the kernel's state of the fast path for each network with the option, see doctor.h */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/attachments/fastpath-repair.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/firewall/fastpath/fastpath-filters.h"
#include "lib/firewall/fastpath/fastpath-table.h"
#include "lib/firewall/fastpath/fastpath-tc.h"
#include "lib/firewall/fastpath/fastpath.h"
#include "lib/firewall/nft/nft.h"
#include "lib/kernel/link.h"
#include "lib/network/conflist.h"

struct host_state {
	struct fastpath_table table;
	struct fastpath_filters filters;
	char *loader_output; /* NULL: it has not failed */
};

static void host_state_clear(struct host_state *s)
{
	fastpath_table_clear(&s->table);
	free(s->loader_output);
}

/* libbpf's messages come first, and the loader's own is the last line. */
static const char *last_line(char *text)
{
	const size_t len = strlen(text);

	if (len > 0 && text[len - 1] == '\n')
		text[len - 1] = '\0';

	return strrchr(text, '\n') ? strrchr(text, '\n') + 1 : text;
}

static enum fastpath_flowtable get_flowtable(const struct fastpath_table *t, const char *bridge)
{
	if (ifname_list_contains(t->flowtable_only_if_forced ? &t->forced_bridges : &t->bridges,
				 bridge))
		return t->flowtable_mode;
	return FLOWTABLE_OFF;
}

/* Return: allocated text. */
static char *describe_flowtable(const struct host_state *s, const char *bridge)
{
	const enum fastpath_flowtable state = get_flowtable(&s->table, bridge);

	if (state == FLOWTABLE_ON)
		return xstrdup("on");
	if (state == FLOWTABLE_WITHOUT_TCP)
		return xstrdup("on for UDP only, because TCP needs "
			       "net.netfilter.nf_conntrack_tcp_ignore_invalid_rst = 1");
	if (s->table.kernel_lacks_flowtables)
		return xstrdup("off, because this kernel has no flowtables");

	if (s->filters.kinds & FILTERS_FLOWTABLE)
		return xasprintf("off, because %s may need to see every packet",
				 s->filters.chain_name);
	return xstrdup("off");
}

static void explain_missing_programs(struct doctor *d, const struct host_state *s,
				     const struct network *net, const struct link *bridge,
				     bool is_forced)
{
	const enum fastpath_conntrack conntrack = is_forced ? CONNTRACK_ALLOWS
							    : fastpath_check_conntrack(bridge);
	char plugin[PATH_MAX];

	if (!is_forced && s->filters.kinds & FILTERS_NEIGHBOURS)
		doctor_report(d,
			      get_flowtable(&s->table, net->bridge_or_parent) == FLOWTABLE_OFF
				      ? CAUSE_FASTPATH_FILTERED
				      : CAUSE_FASTPATH_PROGRAMS_FILTERED,
			      net->name, s->filters.chain_name);
	else if (conntrack == CONNTRACK_CHECKS_WINDOWS)
		doctor_report(d, CAUSE_FASTPATH_CONNTRACK, net->name);
	else if (conntrack == CONNTRACK_CHECKS_RST)
		doctor_report(d, CAUSE_FASTPATH_ACL, net->name);
	else if (!is_forced &&
		 fastpath_tc_has_conflicting_plugin(d->host_conf->plugin_path, plugin))
		doctor_report(d, CAUSE_FASTPATH_PLUGIN, net->name, plugin);
	else if (s->loader_output)
		doctor_report(d, CAUSE_FASTPATH_NOT_LOADED, net->name, last_line(s->loader_output));
}

static void report_network(struct doctor *d, const struct host_state *s, const struct network *net)
{
	static const char *const words[] = { [PROGRAMS_NONE] = "off",
					     [PROGRAMS_OUTDATED] = "those of another build",
					     [PROGRAMS_CURRENT] = "on" };
	const struct firewall_conf firewall = conflist_get_firewall(net->conflist);
	const bool is_wanted = firewall.wants_fastpath && !net->internal;
	AUTO_FREE char *flowtable = NULL;
	enum fastpath_programs programs;
	char loader[PATH_MAX];
	struct link bridge;

	if (!net->bridge_or_parent ||
	    (!is_wanted && !ifname_list_contains(&s->table.bridges, net->bridge_or_parent)) ||
	    link_find(d->route_nl, net->bridge_or_parent, &bridge, NULL) <= 0)
		return;
	programs = fastpath_tc_get_programs(d->route_nl, bridge.index,
					    fastpath_find_loader(d->host_conf, loader));
	flowtable = describe_flowtable(s, net->bridge_or_parent);
	doctor_report(d, CAUSE_FASTPATH_STATE, net->name, words[programs], flowtable);
	if (is_wanted && programs == PROGRAMS_NONE)
		explain_missing_programs(d, s, net, &bridge, firewall.forces_fastpath);
}

/* Reads the table into the zeroed @ret, again if the ruleset changes meanwhile.  Return: 0 or a negative errno. */
static int read_table_with_retries(struct nl *nft, struct fastpath_table *ret)
{
	int r = -ERESTART, tries = 0;

	while (nft_should_retry(&r, &tries, NULL)) {
		fastpath_table_clear(ret);
		memset(ret, 0, sizeof(*ret));
		r = fastpath_table_read(nft, ret, NULL);
	}

	return r;
}

int doctor_check_fastpath(struct doctor *d, struct err *e)
{
	AUTO_FD int fd = open(FASTPATH_ERROR_FILE, O_RDONLY | O_CLOEXEC);
	AUTO(host_state_clear) struct host_state s = { 0 };
	struct fastpath_request req = { .dry_run = true };
	int r;

	if (!d->nft || read_table_with_retries(d->nft, &s.table) < 0)
		return 0;
	if (fd >= 0)
		(void)file_read(fd, 1 << 24, &s.loader_output, NULL);
	(void)fastpath_find_packet_filters(d->nft, &s.filters, NULL);
	for (const struct network *net = d->store.networks;
	     net < d->store.networks + d->store.n_networks; net++)
		report_network(d, &s, net);
	r = fastpath_repair_host(d->host_conf, &req, e);
	if (r == 0 && *req.first_difference_text)
		doctor_report(d, CAUSE_FASTPATH_STALE, req.first_difference_text);

	return r;
}
