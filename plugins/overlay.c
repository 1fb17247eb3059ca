/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * overlay - CNI plugin: a veth pair between a container and a multi-host VXLAN network
 *
 *	container                 host
 *	  eth0 ───── veth pair ───── hv<hash> ── port of ── hb-<id> ── hv-<id> ── other hosts
 *	                                              (bridge and VXLAN device are netd's)
 *
 * netd manages the network and its addresses.  On one connection ADD reserves addresses,
 * creates the veth pair and configures it as the bridge plugin does, and commits the endpoint,
 * which netd then announces to all hosts.  If the connection ends before the commit, netd
 * releases the addresses.
 *
 * DEL works without netd, which looks for missing ports when it starts.  Interfaces and
 * rules are found by the owner tags of lib/cni/owner-tag.h.
 *
 * Source: CNI specification; netd/loop/control-server.h for the protocol.
 */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>

#include "ipam/requested-ips.h"
#include "lib/cni/attachment.h"
#include "lib/firewall/forward/antispoof.h"
#include "lib/interface/ifb.h"
#include "lib/kernel/bridge.h"
#include "lib/kernel/forwarding.h"
#include "lib/base/cleanup.h"
#include "lib/base/ip-json.h"
#include "lib/base/json-reader.h"
#include "lib/cni/container-name.h"
#include "lib/cni/netd-client.h"
#include "lib/cni/plugin-env.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/kernel/sysctl.h"
#include "lib/interface/veth.h"
#include "lib/names/zone-file.h"
#include "plugins/chained/builtin-chain.h"
#include "plugins/common/bridge-lists.h"
#include "plugins/common/iface-plugin.h"

/*
 * Addresses may come from another host, whose netd may be restarting.  When a hundred containers
 * start at once a response takes seconds, and timing out would only cause a retry.
 */
#define ADD_MS	   30000
#define REQUEST_MS 10000
#define STATUS_MS  2000 /* short, because STATUS blocks the runtime */

/* Time for netd's pod to be replaced, or to start after a reboot. */
#define POD_START_MS 15000

/* ---- config -------------------------------------------------------------- */

struct overlay {
	struct iface_plugin_conf common; /* MTU and MAC address come from netd's lease */
	const char *network;
	const char *netd_socket_path; /* NULL: the default socket */
	bool hairpin;
	bool keeps_ipv6_link_local;
	bool netd_in_pod; /* netd runs in a Kubernetes pod */
	bool has_ipam;
	struct netd *netd;
	bool commit_was_attempted;
	json_t *lease; /* netd's answer to a reservation, or to a CHECK */
	const char *bridge_name;
};

static int overlay_read_network(const struct jnode *n, void *data, struct err *e)
{
	struct overlay *o = data;
	int r = jn_str(n, &o->network, e);

	if (r < 0)
		return r;
	return cni_validate_id(o->network, "network", CNI_E_CONFIG, e);
}

static int overlay_read_ipam(const struct jnode *n, void *data, struct err *e)
{
	int r = jn_object(n, e);

	((struct overlay *)data)->has_ipam = r == 0 && json_object_size(n->json) > 0;

	return r;
}

static const struct jn_key conf_keys[] = {
	{ "network", JN_CALL, 0, .parse = overlay_read_network },
	{ "socket", JN_STR, offsetof(struct overlay, netd_socket_path) },
	{ "hairpinMode", JN_BOOL, offsetof(struct overlay, hairpin) },
	{ "linkLocal", JN_BOOL, offsetof(struct overlay, keeps_ipv6_link_local) },
	{ "netdInPod", JN_BOOL, offsetof(struct overlay, netd_in_pod) },
	{ "ipam", JN_CALL, 0, .parse = overlay_read_ipam },
	{ 0 },
};

static int overlay_read_conf(struct plugin_call *call, struct err *e)
{
	struct overlay *o = call->priv;
	int r;

	o->network = o->network ?: call->rq->network;
	call->iface_conf.no_link_local_if_ipv4_only = !o->keeps_ipv6_link_local;

	if (o->has_ipam) {
		r = err_cni(e, CNI_E_FIELD, "ipam: addresses of an overlay network come from netd");
		return err_advise(e, r, "; ", "remove ipam");
	}
	return 0;
}

static void overlay_free_state(struct plugin_call *call)
{
	struct overlay *o = call->priv;

	netd_close(o->netd);
	json_decref(o->lease);
}

/* DEL and GC read nothing else: an invalid config must not block them. */
static const char *configured_netd_socket(const struct cni_request *rq)
{
	struct jnode n;
	const char *path;

	return jn_get(&rq->conf, "socket", &n) && jn_str(&n, &path, NULL) == 0 ? path : NULL;
}

/* ---- requests to netd ------------------------------------------------------ */

static bool is_netd_down(int r)
{
	return r == -ENOENT || r == -ECONNREFUSED;
}

/* If netd runs in a pod, replace the error, which names a systemd unit.  Return: @r. */
static int report_netd_down(const struct overlay *o, int r, struct err *e)
{
	if (!o->netd_in_pod)
		return r;
	(void)err_cni(e, CNI_E_AGAIN,
		      "netd does not answer at %s: %s; heddle's pod has to run on this node",
		      o->netd_socket_path ? o->netd_socket_path : NETD_SOCKET, strerror(-r));

	return err_set_reason(e, r, ERR_NETD_AWAY);
}

/* @pod_ms: how long a netd in a pod may take to start */
static int connect_to_netd(const struct overlay *o, int pod_ms, struct netd **ret, struct err *e)
{
	int r = netd_connect_retry(o->netd_socket_path, o->netd_in_pod ? pod_ms : 0, ret, e);

	if (is_netd_down(r))
		return report_netd_down(o, r, e);
	return r;
}

/* As netd_call_idempotent(), with an error that names heddle's pod. */
static int call_netd(const struct overlay *o, const char *method, const json_t *params, int ms,
		     json_t **ret, struct err *e)
{
	int r = netd_call_idempotent(o->netd_socket_path, method, params, ms, ret, e);

	if (is_netd_down(r))
		return report_netd_down(o, r, e);
	return r;
}

/* Identify the attachment to netd.  "owner" is the conflist's name, as in the owner tags. */
static json_t *overlay_attachment_json(const struct cni_request *rq)
{
	return json_pack("{s:s, s:s, s:s}", "owner", rq->network, "container", rq->container_id,
			 "ifname", rq->ifname_at_add);
}

static int report_non_utf8_ifname(struct err *e)
{
	return err_msg(e, EINVAL, "CNI_IFNAME is not valid UTF-8, which netd requires");
}

/* The runtime's settings override the config, and that overrides CNI_ARGS. */
static int read_requested_addresses(const struct cni_request *rq, struct requested *list,
				    struct err *e)
{
	struct cni_args args = { 0 };
	int r = requested_ips_from_runtime(rq, false, list, e);

	if (r == 0 && list->count == 0)
		r = requested_ips_from_args(rq, false, list, e);
	if (r < 0 || list->count > 0)
		return r;
	r = cni_args_parse(rq->args, &args, e);
	if (r == 0)
		r = requested_ips_from_env(&args, false, list, e);
	cni_args_clear(&args);

	return r;
}

static int add_requested_ips_and_mac(const struct cni_request *rq, json_t *params, struct err *e)
{
	AUTO_JSON json_t *ips = json_array();
	struct requested list = { 0 };
	char text[MAC_STRLEN];
	uint8_t mac[MAC_LEN];
	bool given = false;
	int r = read_requested_addresses(rq, &list, e);

	for (size_t i = 0; r == 0 && i < list.count; i++)
		(void)json_array_append_new(ips, ip_json(&list.ips[i].address.addr));
	requested_ips_clear(&list);
	if (r == 0)
		r = cni_get_requested_mac(rq, mac, &given, e);
	if (r < 0)
		return r;
	(void)json_object_set(params, "ips", ips);
	if (given)
		(void)json_object_set_new(params, "mac", json_string(mac_str(mac, text)));

	return 0;
}

/* Add the container's DNS aliases in this network, from the capability "aliases". */
static int add_dns_aliases(const struct cni_request *rq, const struct overlay *o, json_t *params,
			   struct err *e)
{
	struct jnode parent, aliases, names;
	int r;

	if (!cni_get_runtime_config(rq, "aliases", &parent, &aliases))
		return 0;
	if (!jn_get(&aliases, o->network, &names))
		return 0;
	r = jn_array(&names, e);

	if (r < 0)
		return r;
	return json_object_set(params, "names", names.json);
}

static int build_endpoint_reserve_request(const struct cni_request *rq, const struct overlay *o,
					  json_t **ret, struct err *e)
{
	AUTO_JSON json_t *params = overlay_attachment_json(rq);
	AUTO_FREE char *name = container_name_for_dns(rq->args, rq->container_id);
	int r;

	if (!params)
		return report_non_utf8_ifname(e);
	(void)json_object_set_new(params, "network", json_string(o->network));
	if (name && dns_name_is_valid(name))
		(void)json_object_set_new(params, "name", json_string(name));
	/* Docker passes an endpoint's ID, so a drained node cannot recognise its containers. */
	if (plugin_env_get().dockerd_configures_ips)
		(void)json_object_set_new(params, "anonymous", json_true());
	/* netd uses the path to check that the container exists.  It is omitted if not UTF-8. */
	(void)json_object_set_new(params, "netns", json_string(rq->netns_path));
	r = add_requested_ips_and_mac(rq, params, e);
	if (r < 0)
		return r;
	r = add_dns_aliases(rq, o, params, e);
	if (r < 0)
		return r;
	*ret = MOVE_PTR(params);

	return 0;
}

/* ---- netd's reservation --------------------------------------------------- */

#define CONTAINER_IFACE 2 /* index in res->ifaces, after the bridge and the host-side veth */

/* Where overlay_read_lease() puts the answer. */
struct overlay_lease {
	struct overlay *overlay;
	struct cni_result *res;
	uint32_t mtu;
};

static int overlay_read_ips(const struct jnode *n, void *data, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "address", JN_IP_NET, offsetof(struct cni_ip, address) },
		{ "gateway", JN_IP, offsetof(struct cni_ip, gateway) },
		{ 0 },
	};
	int r = jn_array(n, e);

	for (size_t i = 0; r >= 0 && i < jn_count(n); i++) {
		const struct jnode item = jn_item(n, i);
		struct cni_ip ip = { .iface_index = CONTAINER_IFACE };

		r = jn_read_object_keys(&item, keys, &ip, e);
		if (r == 0 && !ip_is_set(&ip.address.addr))
			r = jn_error(&item, e, "address is missing");
		if (r == 0)
			cni_result_add_ip(((struct overlay_lease *)data)->res, &ip);
	}

	return r < 0 ? r : 0;
}

static int overlay_read_routes(const struct jnode *n, void *data, struct err *e)
{
	int r = jn_array(n, e);

	for (size_t i = 0; r >= 0 && i < jn_count(n); i++) {
		const struct jnode item = jn_item(n, i);
		struct cni_route route = { .scope = -1 };

		r = cni_route_from_json(&item, &route, e);
		if (r == 0)
			cni_result_add_route(((struct overlay_lease *)data)->res, &route);
	}

	return r < 0 ? r : 0;
}

static int overlay_read_mac(const struct jnode *n, void *data, struct err *e)
{
	struct iface_plugin_conf *conf = &((struct overlay_lease *)data)->overlay->common;
	int r = jn_mac(n, conf->mac, e);

	conf->has_mac = r == 0;

	return r;
}

static int overlay_read_bridge(const struct jnode *n, void *data, struct err *e)
{
	return attachment_read_ifname(n, &((struct overlay_lease *)data)->overlay->bridge_name, e);
}

/* A route without gw uses this gateway anyway, but Multus would report "<nil>" for it. */
static void set_route_gateways(struct cni_result *res)
{
	for (size_t k = 0; k < res->n_routes; k++) {
		struct cni_route *route = &res->routes[k];

		for (size_t i = 0; i < res->n_ips && !ip_is_set(&route->gw); i++)
			if (res->ips[i].gateway.family == route->dst.addr.family)
				route->gw = res->ips[i].gateway;
	}
}

static int overlay_read_lease(struct overlay *o, struct cni_result *res, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "bridge", JN_CALL, .parse = overlay_read_bridge },
		{ "mac", JN_CALL, .parse = overlay_read_mac },
		{ "mtu", JN_U32, offsetof(struct overlay_lease, mtu), 0, 65535 },
		{ "ips", JN_CALL, .parse = overlay_read_ips },
		{ "routes", JN_CALL, .parse = overlay_read_routes },
		{ 0 },
	};
	struct overlay_lease lease = { .overlay = o, .res = res };
	const struct jnode root = jn_root(o->lease);
	int r = jn_read_object_keys(&root, keys, &lease, e);

	o->common.mtu = lease.mtu;
	set_route_gateways(res);
	if (r == 0 && (!o->bridge_name || res->n_ips == 0 || !mac_is_unicast(o->common.mac)))
		r = err_cni(e, CNI_E_INTERNAL, "bridge, mac or ips are missing");

	if (r < 0)
		return err_wrap(e, r, "netd's answer");
	return 0;
}

static int overlay_find_bridge(struct plugin_call *call, struct err *e)
{
	const char *name = ((struct overlay *)call->priv)->bridge_name;
	int r = bridge_find(call->host_nl, name, &call->bridge, e);

	if (r == 0)
		return err_cni(e, CNI_E_AGAIN, "netd's bridge %s does not exist", name);

	return r < 0 ? r : 0;
}

static int reserve_endpoint_in_netd(struct plugin_call *call, struct err *e)
{
	AUTO_JSON json_t *params = NULL;
	struct overlay *o = call->priv;
	size_t n4 = 0;
	int r;

	r = build_endpoint_reserve_request(call->rq, o, &params, e);
	if (r < 0)
		return r;
	r = connect_to_netd(o, POD_START_MS, &o->netd, e);
	if (r < 0)
		return r;
	r = netd_call(o->netd, "endpoint.reserve", params, ADD_MS, &o->lease, e);
	if (r < 0)
		return r;
	r = overlay_read_lease(o, call->add_result, e);
	if (r < 0)
		return r;
	r = overlay_find_bridge(call, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < call->add_result->n_ips; i++)
		n4 += call->add_result->ips[i].address.addr.family == AF_INET;

	return requested_ips_check_cni_version(call->rq, n4, call->add_result->n_ips - n4, e);
}

/*
 * Runs after the interface is deleted.  An ADD that fails before its commit sends nothing: netd
 * releases the reservation when the connection closes.
 */
static int release_endpoint_in_netd(struct plugin_call *call, struct err *e)
{
	AUTO_JSON json_t *params = overlay_attachment_json(call->rq);
	struct overlay *o = call->priv;
	int r;

	if (!params)
		return report_non_utf8_ifname(e);
	if (call->add_result) {
		if (!o->commit_was_attempted)
			return 0;
		return netd_call(o->netd, "endpoint.release", params, REQUEST_MS, NULL, e);
	}
	if (call->address_still_in_use)
		return 0;
	r = netd_call_idempotent(configured_netd_socket(call->rq), "endpoint.release", params,
				 REQUEST_MS, NULL, e);

	return is_netd_down(r) ? 0 : r;
}

/* Fetch netd's record of the attachment into @o->lease and @o->bridge_name. */
static int fetch_endpoint_from_netd(struct plugin_call *call, struct err *e)
{
	AUTO_JSON json_t *params = overlay_attachment_json(call->rq);
	struct overlay *o = call->priv;
	struct jnode root, bridge;
	int r;

	if (!params)
		return report_non_utf8_ifname(e);
	r = call_netd(o, "endpoint.check", params, REQUEST_MS, &o->lease, e);
	if (r < 0)
		return r;
	root = jn_root(o->lease);
	if (!jn_get(&root, "bridge", &bridge))
		return err_cni(e, CNI_E_INTERNAL, "netd's answer: bridge is missing");

	return attachment_read_ifname(&bridge, &o->bridge_name, e);
}

/*
 * MTU
 *
 * A container's interface follows the MTU of its network, which may change while it runs.  Linux
 * disables IPv6 on an interface with an MTU below 1280.  So an interface with IPv6 keeps at least
 * 1280, and if the network's MTU is lower, a subnet route with that MTU limits IPv4 packets.
 */

#define MTU_ROUTE_PROTOCOL 104 /* the protocol number of netd's routes */

static const struct cni_ip *overlay_find_address(const struct cni_result *res, uint8_t family)
{
	for (size_t i = 0; i < res->n_ips; i++)
		if (res->ips[i].address.addr.family == family)
			return &res->ips[i];

	return NULL;
}

/* The MTU for an interface with the addresses in @res, on a network with @mtu. */
static uint32_t effective_mtu(const struct cni_result *res, uint32_t mtu)
{
	if (mtu > 0 && mtu < IPV6_MIN_MTU && overlay_find_address(res, AF_INET6))
		return IPV6_MIN_MTU;
	return mtu;
}

/* The MTU in netd's response; 0 if absent, as in an older netd's response to a commit. */
static uint32_t overlay_read_mtu(const json_t *answer)
{
	json_int_t mtu = json_integer_value(json_object_get(answer, "mtu"));

	return mtu > 0 && mtu <= UINT16_MAX ? (uint32_t)mtu : 0;
}

/* Find the MTU-limiting route to add (@want) and to delete (@old); index 0: none. */
static int diff_mtu_route(const struct plugin_call *call, uint32_t mtu, int index,
			  struct route *want, struct route *old, struct err *e)
{
	const struct cni_ip *ip = overlay_find_address(call->result, AF_INET);
	AUTO(route_list_clear) struct route_list all = { 0 };
	int r = route_list_all(call->container_nl, AF_INET, &all, e);

	*want = *old = (struct route){ 0 };
	if (ip && effective_mtu(call->result, mtu) > mtu)
		*want = (struct route){ .dst = { ip_net_first(&ip->address), ip->address.len },
					.src = ip->address.addr,
					.ifindex = index,
					.mtu = mtu,
					.scope = RT_SCOPE_LINK,
					.protocol = MTU_ROUTE_PROTOCOL };
	for (const struct route *route = all.list; route < all.list + all.count; route++) {
		if (route->ifindex != index || route->protocol != MTU_ROUTE_PROTOCOL)
			continue;
		if (want->ifindex && route->mtu == want->mtu)
			want->ifindex = 0;
		else
			*old = *route;
	}

	return r;
}

/* An MTU that differs from the host-side veth's was set by the user, and is left alone. */
static int overlay_compare_mtu(const struct plugin_call *call, uint32_t mtu, struct err *e)
{
	const char *name = call->rq->ifname;
	struct route want, old;
	struct link link;
	int r;

	if (mtu == 0)
		return 0;
	r = link_get(call->container_nl, name, &link, e);
	if (r < 0)
		return r;
	r = diff_mtu_route(call, mtu, link.index, &want, &old, e);
	if (r < 0)
		return r;
	if (link.mtu != call->host_veth.mtu ||
	    (link.mtu == effective_mtu(call->result, mtu) && !want.ifindex && !old.ifindex))
		return 0;

	return cni_check_report_mismatch(
		e, ERR_CHECK_ATTACHMENT,
		"%s in the container has an MTU of %u, but its network now has %u", name, link.mtu,
		mtu);
}

static int overlay_set_mtu(const struct plugin_call *call, uint32_t mtu, struct err *e)
{
	const uint32_t link_mtu = effective_mtu(call->result, mtu);
	struct route want, old;
	struct link link, ifb;
	int r;

	if (overlay_compare_mtu(call, mtu, NULL) == 0)
		return 0;
	r = link_get(call->container_nl, call->rq->ifname, &link, e);
	if (r < 0)
		return r;
	r = diff_mtu_route(call, mtu, link.index, &want, &old, e);
	if (r < 0)
		return r;
	/* Each end drops packets above its own MTU, so the container's must never be the larger. */
	if (link_mtu > link.mtu)
		link_put_mtu(call->host_nl, call->host_veth.index, link_mtu);
	r = nl_commit(call->host_nl, e);
	if (r < 0)
		return r;
	link_put_mtu(call->container_nl, link.index, link_mtu);
	if (old.ifindex)
		route_put_del(call->container_nl, &old);
	if (want.ifindex)
		route_put_add(call->container_nl, &want);
	r = nl_commit(call->container_nl, e);
	if (r < 0)
		return r;
	if (ifb_find(call->host_nl, call->rq, &ifb, NULL) > 0)
		link_put_mtu(call->host_nl, ifb.index, link_mtu);
	link_put_mtu(call->host_nl, call->host_veth.index, link_mtu);

	return nl_commit(call->host_nl, e);
}

/* ---- step: the veth pair --------------------------------------------------- */

/* netd installs anti-spoofing at the commit; firewall.spoofchk needs it before the first frame. */
static int install_antispoof_rules(struct plugin_call *call, struct err *e)
{
	int r = antispoof_is_configured(call->rq, e);

	if (r <= 0)
		return r;
	r = iface_plugin_open_nft(call, e);
	if (r < 0)
		return r;

	return antispoof_install(call->nft, call->rq, call->add_result, call->container_mac, e);
}

static int check_lists(struct plugin_call *call, struct err *e)
{
	return bridge_lists_check(call, true, e);
}

/* Runs before the port joins the bridge. */
static int apply_lists_and_seal_port(struct plugin_call *call, struct err *e)
{
	const int r = bridge_lists_apply(call, true, e);

	if (r < 0)
		return r;
	return bridge_lists_seal_port(call, e);
}

/* One netlink batch creates the veth pair and sets the alias. */
static int create_veth_pair(struct plugin_call *call, struct err *e)
{
	const struct owner *owner = &call->rq->owner;
	int r;

	veth_put_create_pair(call->host_nl, call->rq, call->host_veth_mac, call->container_mac,
			     effective_mtu(call->add_result, call->conf->mtu), 0);
	link_put_bridge_port_flags(call->host_nl, owner->host_ifname, owner->link_alias, 0, 0);
	r = nl_commit(call->host_nl, e);
	if (r < 0)
		return r;
	r = link_get(call->host_nl, owner->host_ifname, &call->host_veth, e);
	if (r < 0)
		return r;
	/*
	 * A bridge port needs no IPv6 of its own.  With it the kernel searches the routes of all
	 * ports whenever one is added or deleted.
	 */
	(void)sysctl_set("1", NULL, "net/ipv6/conf/%s/disable_ipv6", call->host_veth.name);

	return 0;
}

/* The same settings as netd's, which saves netd a change. */
static void queue_bridge_port_flags(struct plugin_call *call, const char *name, const char *alias)
{
	link_put_bridge_port_flags(call->host_nl, name, alias,
				   LINK_PORT_MANAGED | (((struct overlay *)call->priv)->hairpin
								? LINK_PORT_HAIRPIN
								: 0),
				   LINK_PORT_FORWARDING | LINK_PORT_HAIRPIN);
}

/*
 * Attach the port only when both ends are up: whenever a port loses carrier, the bridge scans its
 * whole FDB.
 */
static int overlay_join_bridge(struct plugin_call *call, struct err *e)
{
	int r;

	link_put_master(call->host_nl, call->host_veth.index, call->bridge.index);
	queue_bridge_port_flags(call, call->host_veth.name, NULL);
	r = nl_commit(call->host_nl, e);

	if (r < 0)
		return bridge_enslave_error(call->host_nl, &call->bridge, r, e);
	return 0;
}

static bool result_has_address(const struct cni_result *prev, const struct ip_addr *ip)
{
	for (size_t i = 0; i < prev->n_ips; i++)
		if (ip_equal(&prev->ips[i].address.addr, ip))
			return true;

	return false;
}

/* Compares the addresses that netd announces with those in prevResult. */
static int overlay_check_addresses(struct plugin_call *call, struct err *e)
{
	const struct jnode root = jn_root(((struct overlay *)call->priv)->lease);
	struct jnode ips;
	int r = 0;

	if (!jn_get(&root, "ips", &ips))
		return 0;
	for (size_t i = 0; i < jn_count(&ips); i++) {
		const struct jnode item = jn_item(&ips, i);
		struct ip_addr ip;
		char text[IP_STRLEN];

		if (jn_ip(&item, &ip, NULL) == 0 && !result_has_address(call->result, &ip))
			r = cni_check_report_mismatch(
				e, ERR_CHECK_ATTACHMENT,
				"netd has %s for this attachment, but prevResult does not",
				ip_str(&ip, text));
	}

	return r;
}

static int overlay_check_port(struct plugin_call *call, struct err *e)
{
	const char *name = call->rq->owner.host_ifname,
		   *bridge = ((struct overlay *)call->priv)->bridge_name;
	int r;

	r = attachment_check_link(call->host_nl, bridge, SIDE_HOST, &call->bridge, e);
	if (r < 0)
		return r;
	r = attachment_check_link(call->host_nl, name, SIDE_HOST, &call->host_veth, e);
	if (r < 0)
		return r;
	if (call->host_veth.master != call->bridge.index)
		r = cni_check_report_mismatch(e, ERR_CHECK_HOST_LINK,
					      "%s is not a port of the bridge %s", name, bridge);
	if (!(call->host_veth.flags & IFF_UP))
		r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT, "%s is down", name);
	/* A port that netd has reattached has lost hairpin mode. */
	if (!(call->host_veth.port_flags & LINK_PORT_HAIRPIN) ==
		    ((struct overlay *)call->priv)->hairpin &&
	    cni_check_is_strict(call->rq))
		r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT, "%s has hairpin mode %s",
					      name,
					      call->host_veth.port_flags & LINK_PORT_HAIRPIN
						      ? "on"
						      : "off");

	return r;
}

static int check_netd_last_error(struct plugin_call *call, struct err *e)
{
	const json_t *last_error =
		json_object_get(((struct overlay *)call->priv)->lease, "trouble");

	if (json_is_string(last_error))
		return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT, "netd keeps retrying: %s",
						 json_string_value(last_error));
	return 0;
}

/* Whether netd's error says that the endpoint is gone, rather than that netd cannot answer. */
static bool is_endpoint_lost(const struct err *why)
{
	return why->cni_code == CNI_E_CHECK || why->cni_code == CNI_E_UNKNOWN;
}

static int check_endpoint_and_port(struct plugin_call *call, struct err *e)
{
	const bool is_strict = cni_check_is_strict(call->rq);
	struct err why = { 0 };
	int r = fetch_endpoint_from_netd(call, &why);

	/* The kernel forwards without netd. */
	if (r < 0 && !is_strict && !is_endpoint_lost(&why)) {
		((struct overlay *)call->priv)->bridge_name = attachment_host_ifname(call->result);
		return overlay_check_port(call, e);
	}
	if (r < 0) {
		if (e)
			*e = why;
		return r;
	}
	if (is_strict)
		CNI_CHECK_STEP(r, check_netd_last_error(call, e));
	CNI_CHECK_STEP(r, overlay_check_port(call, e));
	CNI_CHECK_STEP(r, overlay_check_addresses(call, e));

	return r;
}

/* netd itself repairs the bridge and the anti-spoofing rules of the port. */
static int repair_veth_pair(struct plugin_call *call, struct err *e)
{
	const struct owner *owner = &call->rq->owner;
	const struct cni_iface *iface = attachment_find_in_prev_result(call->rq);
	int r = fetch_endpoint_from_netd(call, e);

	if (r < 0)
		return r;
	r = overlay_find_bridge(call, e);
	if (r < 0)
		return r;
	r = veth_repair(call->host_nl, call->container_nl, call->rq, iface ? iface->mtu : 0,
			call->bridge.index, &call->host_veth, e);
	if (r < 0)
		return r;
	(void)sysctl_set("1", NULL, "net/ipv6/conf/%s/disable_ipv6", call->host_veth.name);
	queue_bridge_port_flags(call, owner->host_ifname, owner->link_alias);

	return nl_commit(call->host_nl, e);
}

/* ---- step: forwarding ------------------------------------------------------ */

/*
 * Whether the plugin must enable forwarding for a family: netd cannot write sysctls from its pod.
 * An internal network has no route.
 */
static bool needs_forwarding(const struct plugin_call *call, uint8_t family)
{
	for (size_t i = 0;
	     ((struct overlay *)call->priv)->netd_in_pod && i < call->result->n_routes; i++)
		if (call->result->routes[i].dst.addr.family == family)
			return overlay_find_address(call->result, family) != NULL;

	return false;
}

static int overlay_enable_forwarding(struct plugin_call *call, struct err *e)
{
	int r = 0;

	if (needs_forwarding(call, AF_INET))
		r = forwarding_enable(AF_INET, call->bridge.name, e);
	if (r == 0 && needs_forwarding(call, AF_INET6))
		r = forwarding_enable(AF_INET6, call->bridge.name, e);

	return r;
}

static int overlay_check_forwarding(struct plugin_call *call, struct err *e)
{
	int r = 0;

	if (!cni_check_is_strict(call->rq))
		return 0;
	if (needs_forwarding(call, AF_INET))
		r = attachment_check_forwarding(call->bridge.name, AF_INET, e);
	if (r == 0 && needs_forwarding(call, AF_INET6))
		r = attachment_check_forwarding(call->bridge.name, AF_INET6, e);

	return r;
}

/* ---- step: the commit, and the MTU ----------------------------------------------- */

/*
 * After the commit, other hosts send to the endpoint.  The network's MTU is known once the other
 * nodes have responded.  The request to the policy agent runs in parallel.
 */
static int commit_endpoint_to_netd(struct plugin_call *call, struct err *e)
{
	AUTO_JSON json_t *params = overlay_attachment_json(call->rq);
	AUTO_JSON json_t *answer = NULL;
	struct overlay *o = call->priv;
	struct cni_result *res = call->add_result;
	uint32_t mtu;
	int r;

	/* The same order as the bridge plugin's; chained plugins rely on it. */
	(void)attachment_add_to_result(res, call->bridge.name, call->bridge.mac, NULL);
	(void)attachment_add_to_result(res, call->host_veth.name, call->host_veth_mac, NULL);
	(void)attachment_add_to_result(res, call->rq->ifname, call->container_mac,
				       call->rq->netns_path);
	o->commit_was_attempted = true;
	r = netd_send_request(o->netd, "endpoint.commit", params, ADD_MS, e);
	if (r < 0)
		return r;
	builtin_chain_send_early_requests(call->rq, res);
	r = netd_receive_response(o->netd, ADD_MS, &answer, e);
	if (r < 0)
		return r;
	daemon_status_mark_answered(netd_socket(o->netd_socket_path));
	mtu = overlay_read_mtu(answer);
	/* Nothing to do if the veth pair already has this MTU and it suits both families. */
	if (mtu != call->conf->mtu || effective_mtu(res, mtu) != mtu)
		r = overlay_set_mtu(call, mtu, e);
	res->ifaces[CONTAINER_IFACE].mtu = effective_mtu(res, mtu ?: call->conf->mtu);

	return r;
}

static int overlay_check_mtu(struct plugin_call *call, struct err *e)
{
	const uint32_t mtu = overlay_read_mtu(((struct overlay *)call->priv)->lease);
	struct link link;

	if (!cni_check_is_strict(call->rq))
		return 0;

	/* An earlier step has reported a missing interface. */
	if (call->host_veth.index &&
	    link_get(call->container_nl, call->rq->ifname, &link, NULL) == 0)
		return overlay_compare_mtu(call, mtu, e);
	return 0;
}

static int overlay_repair_mtu(struct plugin_call *call, struct err *e)
{
	const uint32_t mtu = overlay_read_mtu(((struct overlay *)call->priv)->lease);

	if (!call->host_veth.index)
		return 0;
	return overlay_set_mtu(call, mtu, e);
}

/* ---- GC and STATUS ------------------------------------------------------- */

static json_t *valid_attachments_to_json(const struct cni_request *rq)
{
	AUTO_JSON json_t *list = json_array();

	for (size_t i = 0; list && i < rq->n_valid_attachments; i++) {
		const struct cni_attachment *a = &rq->valid_attachments[i];

		if (json_array_append_new(list, json_pack("{s:s, s:s}", "container",
							  a->container_id, "ifname", a->ifname)) <
		    0)
			return NULL;
	}

	return MOVE_PTR(list);
}

static int overlay_gc(struct plugin_call *call, struct err *e)
{
	const struct cni_request *rq = call->rq;
	AUTO_JSON json_t *params = json_pack("{s:s, s:o}", "owner", rq->network, "valid",
					     valid_attachments_to_json(rq));
	int r;

	if (!params)
		return report_non_utf8_ifname(e);
	r = netd_call_idempotent(configured_netd_socket(rq), "endpoint.gc", params, REQUEST_MS,
				 NULL, e);

	return is_netd_down(r) ? 0 : r;
}

/*
 * Neither a restart of netd nor an exhausted network (which netd does not check for) is an error
 * here: lib/cni/netd-client.h has the reason.  The error code is 50, not 51, because running containers
 * stay connected.
 */
static int overlay_status(struct plugin_call *call, struct err *e)
{
	const struct overlay *o = call->priv;
	AUTO_JSON json_t *params = json_pack("{s:s}", "network", o->network);
	struct err why = { 0 };
	int r = call_netd(o, "endpoint.status", params, STATUS_MS, NULL, &why);

	return daemon_status_result(netd_socket(o->netd_socket_path), r, &why, e);
}

int main(void)
{
	static const struct overlay defaults = { .hairpin = true, .keeps_ipv6_link_local = true };
	static const struct iface_plugin overlay = {
		.name = "overlay",
		.host_ops = &iface_plugin_host_ops,
		.conf_keys = conf_keys,
		.priv_size = sizeof(struct overlay),
		.defaults = &defaults,
		.result_iface_index = CONTAINER_IFACE,
		.read_conf = overlay_read_conf,
		.prepare = reserve_endpoint_in_netd,
		.clean_up_on_del = release_endpoint_in_netd,
		.status = overlay_status,
		.gc = overlay_gc,
		.clear = overlay_free_state,
		.steps =
			{
				{ install_antispoof_rules },
				{ create_veth_pair, check_endpoint_and_port, repair_veth_pair },
				{ apply_lists_and_seal_port, check_lists, apply_lists_and_seal_port },
				{ iface_plugin_configure_link, iface_plugin_check_link, iface_plugin_repair_link },
				{ overlay_join_bridge },
				{ overlay_enable_forwarding, overlay_check_forwarding, overlay_enable_forwarding },
				{ commit_endpoint_to_netd, overlay_check_mtu, overlay_repair_mtu },
				{ iface_plugin_announce_addresses, NULL, iface_plugin_announce_addresses },
				{ 0 },
			},
	};

	return iface_plugin_main(&overlay);
}
