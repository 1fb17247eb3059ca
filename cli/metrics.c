/* SPDX-License-Identifier: GPL-2.0-or-later */
/* heddle metrics: print the figures of this host's networks and containers for Prometheus; see docs/metrics.md. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/commands.h"
#include "host/base/netd-request.h"
#include "host/inventory/inventory.h"
#include "host/inventory/lease-count.h"
#include "host/networks/cluster-network.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/metrics.h"
#include "lib/firewall/lists/allow-log.h"
#include "lib/kernel/link-counters.h"
#include "lib/kernel/nl.h"
#include "lib/network/conflist.h"

enum figure { CONTAINERS, USED, FREE, REFUSED, AUDITED, BYTES, PACKETS, DROPS };

static const struct metric figures[] = {
	[CONTAINERS] = { "heddle_network_containers", .type = METRIC_GAUGE,
			 .help = "attachments to the network on this host that are in use" },
	[USED] = { "heddle_network_addresses_used", .type = METRIC_GAUGE,
		   .help = "addresses of the subnet that are taken or reserved" },
	[FREE] = { "heddle_network_addresses_free", .type = METRIC_GAUGE,
		   .help = "addresses of the subnet that new containers can get" },
	[REFUSED] = { "heddle_network_refused_total",
		      .help = "connection attempts and lookups that the allow-lists have refused" },
	[AUDITED] = { "heddle_network_audited_total",
		      .help = "connection attempts and lookups that passed only in audit mode" },
	[BYTES] = { "heddle_container_bytes_total", .help = "bytes of the container's interface" },
	[PACKETS] = { "heddle_container_packets_total",
		      .help = "packets of the container's interface" },
	[DROPS] = { "heddle_container_drops_total", .help = "packets that the host's end of the "
							    "container's interface has dropped" },
};

/* @samples: has an object for each metric's name.  @labels: as metrics_format_labels() */
static void add_sample(json_t *samples, enum figure figure, const char *const labels[],
		       json_int_t value)
{
	AUTO_FREE char *text = metrics_format_labels(labels);

	json_object_set_new(json_object_get(samples, figures[figure].name), text,
			    json_integer(value));
}

static void add_addresses(json_t *samples, const char *network, const char *subnet, json_int_t used,
			  json_int_t available)
{
	const char *const labels[] = { "network", network, "subnet", subnet, nullptr };

	add_sample(samples, USED, labels, used);
	add_sample(samples, FREE, labels, available);
}

static void add_overlays(const struct host_conf *host_conf, json_t *samples)
{
	AUTO_JSON json_t *list = nullptr;
	struct err why = { 0 };

	if (netd_request_send(host_conf, "network.list", json_pack("{s:b}", "addresses", true),
			      NETD_REQUEST_MS, &list, &why) < 0)
		notice_warn_failure(&why, "the addresses of overlays are not counted");
	JSON_EACH(net, json_object_get(list, "networks"))
		JSON_EACH(count, json_object_get(net, "addresses"))
			add_addresses(samples, json_text(net, "name"), json_text(count, "subnet"),
				      json_int(count, "inUse"), json_int(count, "available"));
}

static void add_verdicts(json_t *samples, const struct network *net)
{
	static const char *const kinds[] = { [ALLOW_LOG_HOLDER] = "flood",
					     [ALLOW_LOG_EGRESS] = "egress",
					     [ALLOW_LOG_INGRESS] = "ingress",
					     [ALLOW_LOG_LOOKUP] = "lookup" };
	AUTO(allow_log_close) struct allow_log log = ALLOW_LOG_CLOSED;

	/* Without a log the totals are 0, so that the first refusals count as an increase. */
	if (allow_log_open(net->name, &log) < 0 &&
	    !conflist_get_firewall(net->conflist).has_allow_list)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		const char *const labels[] = { "network", net->name, "kind", kinds[i], nullptr };

		add_sample(samples, REFUSED, labels, log.header.totals[i].refused & INT64_MAX);
		add_sample(samples, AUDITED, labels, log.header.totals[i].audited & INT64_MAX);
	}
}

static bool is_in_use(const struct inventory_endpoint *ep)
{
	return inventory_is_endpoint_listed(ep) && ep->state != INVENTORY_GONE;
}

static void add_network(json_t *samples, const struct network *net,
			const struct attachment_inventory *inventory)
{
	AUTO_FREE struct leases_count *counts = nullptr;
	size_t n_endpoints = 0, n_counts = 0;
	auto endpoints = inventory_network_endpoints(inventory, net->name, &n_endpoints);
	char subnet[IP_NET_STRLEN];
	struct err why = { 0 };
	json_int_t n = 0;

	for (size_t i = 0; i < n_endpoints; i++)
		n += is_in_use(endpoints[i]);
	add_sample(samples, CONTAINERS, (const char *const[]){ "network", net->name, nullptr }, n);
	if (leases_count(net, &counts, &n_counts, &why) < 0)
		notice_warn_failure(&why, "the addresses of network %s are not counted", net->name);
	for (size_t i = 0; i < n_counts; i++)
		add_addresses(samples, net->name, ip_net_str(&counts[i].subnet, subnet),
			      (json_int_t)counts[i].in_use, (json_int_t)counts[i].available);
	add_verdicts(samples, net);
}

static void add_traffic(json_t *samples, const struct inventory_endpoint *ep, const char *direction,
			uint64_t bytes, uint64_t packets, uint64_t drops)
{
	char id[13];
	const char *const labels[] = {
		"network",   ep->network, "name",      ep->display_name,
		"id",	     id,	  "interface", inventory_get_ifname(ep),
		"direction", direction,	  nullptr
	};

	snprintf(id, sizeof(id), "%s", inventory_get_engine_id(ep));
	add_sample(samples, BYTES, labels, bytes & INT64_MAX);
	add_sample(samples, PACKETS, labels, packets & INT64_MAX);
	add_sample(samples, DROPS, labels, drops & INT64_MAX);
}

/* Add the counters of the host's ends of the veth pairs, which receive what the containers transmit. */
static int add_containers(json_t *samples, const struct attachment_inventory *inventory,
			  struct err *e)
{
	AUTO(nl_closep) struct nl *nl = nullptr;
	int r = nl_open(NETLINK_ROUTE, &nl, e);

	if (r < 0)
		return r;
	for (size_t i = 0; i < inventory->n_endpoints; i++) {
		const struct inventory_endpoint *ep = inventory->endpoints[i];
		struct rtnl_link_stats64 host = { 0 };
		struct err why = { 0 };

		if (!ep->host_ifindex || !is_in_use(ep))
			continue;
		r = link_counters_get(nl, ep->host_ifindex, &host, &why);
		if (r == -ENODEV) /* the container has just left */
			continue;
		if (r < 0) {
			*e = why;
			return r;
		}
		add_traffic(samples, ep, "transmit", host.rx_bytes, host.rx_packets,
			    host.rx_dropped);
		add_traffic(samples, ep, "receive", host.tx_bytes, host.tx_packets,
			    host.tx_dropped);
	}

	return 0;
}

static void write_samples(void *ctx, struct metrics_page *page)
{
	for (const struct metric *m = figures; m < figures + ARRAY_SIZE(figures); m++) {
		json_t *samples = json_object_get(ctx, m->name);

		if (json_object_size(samples) > 0)
			metrics_write_header(page, m->name, m->type, m->help);
		JSON_EACH_MEMBER(labels, value, samples)
			metrics_write_sample(page, m->name, json_number_value(value), "%s", labels);
	}
}

/* @path: NULL for stdout */
static int write_page(json_t *samples, const char *path, struct err *e)
{
	struct metrics *metrics = metrics_new();
	/* node_exporter reads only the files that end in .prom. */
	AUTO_FREE char *temp = xasprintf("%s.%d.tmp", path ?: "", getpid()), *text = nullptr;
	struct stat st;
	size_t len;
	int r;

	metrics_register_collector(metrics, write_samples, samples);
	text = metrics_render(metrics, &len);
	metrics_free(metrics);
	if (path && lstat(path, &st) == 0 && !S_ISREG(st.st_mode))
		return err_msg(e, EINVAL, "cannot replace %s: it is not a regular file", path);
	if (path)
		r = file_replace(AT_FDCWD, &(struct file_new){ path, temp, text, len, 0644 });
	else
		r = file_write(STDOUT_FILENO, text, len);
	if (r < 0)
		return err_sys(e, -r, "write %s", path ?: "the metrics");

	return COMMAND_OK;
}

int command_metrics(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	const char *path = nullptr;
	bool omits_containers = false;
	const struct command_option options[] = {
		{ "output", 'o', "FILE", "Replace FILE atomically, for node_exporter",
		  .text = &path },
		{ "no-containers", 0, NULL, "Leave out the figures of each container",
		  .flag = &omits_containers },
		{ 0 },
	};
	AUTO(store_clear) struct store s = { 0 };
	AUTO(inventory_clear_attachments) struct attachment_inventory inventory = { 0 };
	AUTO_JSON json_t *samples = json_object();
	int r;

	command_parse_args(line, options, NULL,
			   "Print the figures of this host's networks and containers, in "
			   "Prometheus's text format.");
	if (line->json)
		command_exit_usage(line, "--json: the metrics have only Prometheus's format");
	if (geteuid() != 0)
		return err_msg(e, EACCES, "only root can read the figures of all containers");
	heap_use_huge_pages();
	r = store_load(host_conf, NULL, &s, e);
	if (r == 0)
		r = inventory_load_attachments(host_conf, &s, &inventory, e);
	for (size_t i = 0; i < ARRAY_SIZE(figures); i++)
		json_object_set_new(samples, figures[i].name, json_object());
	if (r == 0 && !omits_containers)
		r = add_containers(samples, &inventory, e);
	if (r < 0)
		return r;
	for (const struct network *net = s.networks; net < s.networks + s.n_networks; net++)
		if (!net->config_only)
			add_network(samples, net, &inventory);
	if (store_has_service_network(&s))
		add_overlays(host_conf, samples);

	return write_page(samples, path, e);
}
