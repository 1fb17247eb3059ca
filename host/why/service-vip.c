/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-vip - resolve a service's VIP or published port to one of its tasks; see why.h */
#include "host/why/service-vip.h"

#include <stdio.h>
#include <string.h>

#include "host/base/netd-request.h"
#include "host/base/service-port.h"
#include "host/why/address-owner.h"
#include "host/why/causes.h"
#include "host/why/probe.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/text.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/network.h"

static bool is_queried_port(const struct why *w, const json_t *port)
{
	return json_integer_value(json_object_get(port, "publishedPort")) == w->target_port &&
	       strcmp(json_text(port, "protocol"), portmappings_proto_name(w->proto)) == 0;
}

/* Return: netd's service.list, owned by the caller; NULL if there is no answer. */
static json_t *list_services(const struct why *w)
{
	json_t *list = NULL;

	if (access(w->host_conf->netd_socket, F_OK) == 0)
		(void)netd_request_send(w->host_conf, "service.list", json_object(),
					NETD_REQUEST_MS, &list, NULL);

	return list;
}

bool diagnose_restricted_service_port(struct why *w)
{
	AUTO_JSON json_t *list = list_services(w);
	const json_t *service, *port;
	size_t i, k;

	json_array_foreach(json_object_get(list, "services"), i, service)
		json_array_foreach(json_object_get(service, "ports"), k, port)
			if (is_queried_port(w, port) &&
			    !service_port_covers_address(port, &w->target_ip))
				return why_blame(w, CAUSE_SERVICE_OTHER_ADDRESS,
						 json_text(port, "hostIP"),
						 json_text(service, "name"));

	return false;
}

/* Finds the service by its VIP, or by a port that it publishes on all hosts. Return: borrowed. */
static const json_t *find_service_by_vip_or_port(struct why *w, const json_t *list)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	const bool is_host_address = nl_open(NETLINK_ROUTE, &nl, NULL) == 0 &&
				     (ip_is_loopback(&w->target_ip) ||
				      route_is_local_address(nl, &w->target_ip, NULL) > 0);
	const json_t *service, *port, *vip;
	struct ip_net net;
	size_t i, k;

	json_array_foreach(json_object_get(list, "services"), i, service) {
		json_array_foreach(is_host_address ? json_object_get(service, "ports") : NULL, k,
				   port) {
			if (!is_queried_port(w, port) ||
			    !service_port_covers_address(port, &w->target_ip))
				continue;
			w->dnat_port =
				(uint16_t)json_integer_value(json_object_get(port, "targetPort"));
			w->is_published_port = true;
			return service;
		}
		json_array_foreach(json_object_get(service, "vips"), k, vip)
			if (ip_net_parse(json_string_value(vip), &net) == 0 &&
			    ip_equal(&net.addr, &w->target_ip))
				return service;
	}

	return NULL;
}

/* The address of the first task, in the query's family.  Even a draining one serves if it is the last. */
static bool find_service_task_ip(const struct why *w, const json_t *service, struct ip_addr *ret)
{
	const json_t *task, *ip;
	size_t i, k;

	for (int draining = 0; draining <= 1; draining++)
		json_array_foreach(json_object_get(service, "tasks"), i, task) {
			if (json_is_true(json_object_get(task, "draining")) != draining)
				continue;
			json_array_foreach(json_object_get(task, "ips"), k, ip)
				if (ip_parse(json_string_value(ip), ret) == 0 &&
				    ret->family == w->target_ip.family)
					return true;
		}

	return false;
}

/* Return: netd's answer, owned by the caller; NULL: it knows no such service. */
static json_t *query_netd_for_service(const struct why *w, const char *name)
{
	json_t *details = NULL;

	if (access(w->host_conf->netd_socket, F_OK) == 0)
		(void)netd_request_send(w->host_conf, "service.inspect",
					json_pack("{s:s}", "name", name), NETD_REQUEST_MS, &details,
					NULL);

	return details;
}

bool why_service_exists(const struct why *w, const char *name)
{
	AUTO_JSON json_t *details = query_netd_for_service(w, name);

	return details;
}

/* Whether the service has a VIP, but none in the query's address family. */
static bool lacks_query_family(const struct why *w, const json_t *service)
{
	const json_t *vips = json_object_get(service, "vips"), *vip;
	struct ip_net net;
	size_t i;

	json_array_foreach(vips, i, vip)
		if (ip_net_parse(json_string_value(vip), &net) == 0 &&
		    net.addr.family == w->target_ip.family)
			return false;

	return json_array_size(vips) > 0;
}

/* Return: whether the service has tasks on dead nodes, which are then blamed. */
static bool blame_lost_tasks(struct why *w, const json_t *service)
{
	char list[256] = "";
	const json_t *task;
	size_t i;

	json_array_foreach(json_object_get(service, "lostTasks"), i, task)
		text_append(list, sizeof(list), ", ", "%s on %s",
			    json_text(task, *json_text(task, "name") ? "name" : "container"),
			    json_text(task, "node"));

	return *list && why_blame(w, CAUSE_TASKS_LOST, json_text(service, "name"), list);
}

/* A node that has joined the network after another one's death may have none of that one's rows. */
static bool blame_dead_node(struct why *w, const json_t *service)
{
	AUTO_JSON json_t *list = NULL;
	const json_t *node;
	size_t i;

	(void)netd_request_send(w->host_conf, "node.list", json_object(), NETD_REQUEST_MS, &list,
				NULL);
	json_array_foreach(json_object_get(list, "nodes"), i, node)
		if (strcmp(json_text(node, "state"), "dead") == 0)
			return why_blame(w, CAUSE_TASKS_UNKNOWN, json_text(service, "name"),
					 json_text(node, "name"));

	return false;
}

bool diagnose_service_vip(struct why *w)
{
	AUTO_JSON json_t *list = list_services(w), *details = NULL;
	const json_t *service;
	const char *network;

	w->dnat_ip = w->target_ip;
	w->dnat_port = w->target_port;
	if (!list)
		return false;
	service = find_service_by_vip_or_port(w, list);
	if (!service)
		return false;
	details = query_netd_for_service(w, json_text(service, "name"));
	if (!details)
		return false;
	if (!w->target_port)
		w->target_port = w->dnat_port = (uint16_t)json_integer_value(
			json_object_get(json_array_get(json_object_get(service, "ports"), 0),
					"targetPort"));
	snprintf(w->server.name, sizeof(w->server.name), "service %s", json_text(service, "name"));
	w->is_target_service = true;
	network = json_text(service, "network");
	if (lacks_query_family(w, service))
		return why_blame(w, CAUSE_SERVICE_NO_FAMILY, json_text(service, "name"), network,
				 ip_family_name(w->target_ip.family));
	if (!find_service_task_ip(w, details, &w->dnat_ip))
		return blame_lost_tasks(w, details) || blame_dead_node(w, details) ||
		       why_blame(w, CAUSE_NO_TASK, json_text(service, "name"),
				 *network ? network : "NETWORK");

	return false;
}

void why_select_service_task(struct why *w)
{
	const struct inventory_endpoint *ep;

	why_prepare_probe(w);
	w->probe_packet.keep_on_host = true;
	if (w->target_port && why_send_probe(&w->probe_packet, NULL) == 0 &&
	    ip_is_set(&w->probe_packet.post_nat_dst) &&
	    !ip_equal(&w->probe_packet.post_nat_dst, &w->target_ip))
		w->dnat_ip = w->probe_packet.post_nat_dst;
	why_print_verbose(w, "%s: following the task at %s", w->server.name,
			  cause_arg_ip(&w->dnat_ip));
	ep = find_attachment_by_ip(w, &w->dnat_ip);
	if (!ep)
		return;
	snprintf(w->server.name, sizeof(w->server.name), "%s", ep->display_name);
	if (ep->netns_path)
		w->server.netns = netns_open(ep->netns_path, NULL);
	else
		w->server.netns = -1;
	w->server.is_container = true;
}
