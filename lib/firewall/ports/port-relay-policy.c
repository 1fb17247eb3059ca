/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-relay-policy - see port-relay-policy.h. */
#include "lib/firewall/ports/port-relay-policy.h"

#include <errno.h>
#include <net/if.h>
#include <netinet/in.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/cni/attach-record.h"
#include "lib/cni/owner-tag.h"
#include "lib/firewall/lists/allow-bridge.h"
#include "lib/firewall/lists/icc-chain.h"
#include "lib/firewall/ports/port-conditions.h"
#include "lib/firewall/ports/rootless-rules.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/route.h"

/* Return: 1, 0 or a negative errno. */
static int nft_set_has_key(struct nl *nft, const struct nft_set *set, struct nft_value key)
{
	struct nft_elem elem;

	return nft_get_elem(nft, set, &key, &elem, NULL);
}

/* Whether the container of @port has put that port into @relay_set.  Return: 1, 0 or an errno. */
static int is_port_in_relay_set(struct nl *nft, const struct nft_set *relay_set,
				const struct relay_client *c, const struct nft_elem *port)
{
	const struct nft_value key =
		relay_set->key[0] == NFT_TYPE_IPV4 || relay_set->key[0] == NFT_TYPE_IPV6
			? nft_build_key(relay_set, &c->dst, c->proto, c->published_port)
			: nft_build_key(relay_set, c->proto, c->published_port);
	struct nft_elem elem;
	int r = nft_get_elem(nft, relay_set, &key, &elem, NULL);

	if (r <= 0)
		return r;
	return attach_record_is_of_same_container(elem.comment, port->comment);
}

/* ---- the port ---------------------------------------------------------------------------- */

/* A port's element of one of the maps. */
struct published_port {
	struct nft_elem elem;
	bool is_one_address; /* the sets whose names begin with "host" apply */
	bool is_host_only;   /* DNAT leaves all other clients to the relay */
	bool marks_clients;  /* for the ingress list, in the client's family (port-conditions.h) */
};

/* @host_ip: NULL for the maps of every address.  Return: 1, 0, -EACCES with conditions, an errno. */
static int lookup_port_in_dnat_map(struct nl *nft, const struct nft_set *ports,
				   const struct nft_set *conditions, const struct ip_addr *host_ip,
				   const struct relay_client *c, struct published_port *ret)
{
	const struct nft_value key =
		host_ip ? nft_build_key(ports, host_ip, c->proto, c->published_port)
			: nft_build_key(ports, c->proto, c->published_port);
	struct nft_elem jump;
	int r = nft_get_elem(nft, ports, &key, &ret->elem, NULL);

	if (r <= 0)
		return r;
	r = nft_get_elem(nft, conditions, &key, &jump, NULL);
	ret->is_host_only = r > 0;
	if (r > 0 && (ports->data[0] == NFT_TYPE_IPV4) == (c->dst.family == AF_INET))
		ret->marks_clients =
			port_conditions_chain_marks_clients((const char *)jump.data.bytes);

	if (r > 0 && !port_conditions_is_host_only_chain((const char *)jump.data.bytes))
		return -EACCES;
	return r < 0 ? r : 1;
}

/* @host_ip: one address, or ::.  Return: 1, 0 or an errno. */
static int lookup_6to4_port(struct nl *nft, const struct ip_addr *host_ip,
			    const struct relay_client *c, struct nft_elem *ret)
{
	const struct nft_value key =
		nft_build_key(&ruleset_port6_to_ipv4, host_ip, c->proto, c->published_port);

	return nft_get_elem(nft, &ruleset_port6_to_ipv4, &key, ret, NULL);
}

/* In the order of the chain `ports`.  Return: as lookup_port_in_dnat_map(). */
static int find_published_port(struct nl *nft, const struct relay_client *c,
			       struct published_port *found)
{
	struct nft_elem *ret = &found->elem;
	const bool v4 = c->dst.family == AF_INET;
	struct nft_elem port6;
	int r = lookup_port_in_dnat_map(nft, v4 ? &ruleset_hostport4 : &ruleset_hostport6,
					v4 ? &ruleset_hostport_conditions4
					   : &ruleset_hostport_conditions6,
					&c->dst, c, found);

	found->is_one_address = r > 0;
	if (r == 0 && !v4) {
		r = lookup_6to4_port(nft, &c->dst, c, ret);
		if (r > 0) {
			found->is_one_address = true;
			return !c->container_refused_ipv6;
		}
	}
	if (r == 0)
		r = lookup_port_in_dnat_map(nft, v4 ? &ruleset_port4 : &ruleset_port6,
					    v4 ? &ruleset_port_conditions4
					       : &ruleset_port_conditions6,
					    NULL, c, found);
	if (r < 0 || (r > 0 && !c->container_refused_ipv6))
		return r;
	if (v4 || (r == 0 && c->container_refused_ipv6))
		return 0;

	/* 0.0.0.0 and :: can have the same port published for two containers. */
	if (r > 0) {
		port6 = *ret;
	} else {
		r = lookup_6to4_port(nft, &(struct ip_addr){ .family = AF_INET6 }, c, ret);
		if (r > 0)
			r = is_port_in_relay_set(nft, &ruleset_relay_local6, c, ret);
		if (r != 0)
			return r;
	}
	r = lookup_port_in_dnat_map(nft, &ruleset_port4, &ruleset_port_conditions4, NULL, c, found);
	if (r <= 0)
		return r;

	if (c->container_refused_ipv6)
		return attach_record_is_of_same_container(port6.comment, ret->comment);
	return is_port_in_relay_set(nft, &ruleset_relay_local6, c, ret);
}

/* ---- the policy for clients from outside --------------------------------------------------- */

static int deny_if_element_has_ifname(const struct nft_elem *elem, void *data)
{
	const char *name = (const char *)elem->key.bytes + elem->key.len - IFNAMSIZ;

	return strncmp(name, data, IFNAMSIZ) == 0 ? -EACCES : 0;
}

/*
 * Whether @bridge is a LAN bridge whose containers must not reach each other's published ports.  The
 * relay cannot tell them from its other machines.  Return: 1, 0 or an errno.
 */
static int is_lan_without_hairpin(struct nl *nft, char bridge[IFNAMSIZ])
{
	int r;

	if (nft_dump_elems_complete(nft, &ruleset_lan_isolated, deny_if_element_has_ifname, bridge,
				    NULL) >= 0)
		return 0;
	r = nft_set_has_key(nft, &ruleset_no_icc_hairpin_bridges,
			    nft_build_key(&ruleset_no_icc_hairpin_bridges, bridge));

	return r < 0 ? r : !r;
}

/*
 * A container can make up link-local addresses, so its interface on the host identifies it.  An
 * egress list names destinations that the relay's addresses are not among.
 */
static int check_relay_client_origin(struct nl *nft, char iifname[IFNAMSIZ], const char *oifname)
{
	int r = nft_set_has_key(nft, &ruleset_internal_bridges,
				nft_build_key(&ruleset_internal_bridges, iifname));

	if (r == 0)
		r = nft_set_has_key(nft, &ruleset_no_icc_bridges,
				    nft_build_key(&ruleset_no_icc_bridges, iifname, oifname));
	if (r == 0 && strcmp(iifname, oifname) == 0)
		r = icc_chain_exists(nft, iifname);
	if (r == 0 && strcmp(iifname, oifname) == 0)
		r = is_lan_without_hairpin(nft, iifname);
	if (r == 0)
		r = nft_dump_elems_complete(nft, &ruleset_egress_acl4, deny_if_element_has_ifname,
					    iifname, NULL) < 0 ||
		    nft_dump_elems_complete(nft, &ruleset_egress_acl6, deny_if_element_has_ifname,
					    iifname, NULL) < 0;

	return r > 0 ? -EACCES : r;
}

/* @is_tested: the input hook has applied the network's ingress allow-list, if it has one */
static int check_relay_destination(struct nl *nft, const struct ip_addr *ip, const char *oifname,
				   bool is_tested)
{
	const struct nft_set *with_ingress_list = ip->family == AF_INET ? &ruleset_has_ingress_acl4
									: &ruleset_has_ingress_acl6;
	int r = nft_set_has_key(nft, with_ingress_list,
				nft_build_key(with_ingress_list, ip, oifname));

	if (r == 0 && !is_tested)
		r = allow_bridge_filters_clients(nft, oifname);
	if (r == 0)
		r = nft_set_has_key(nft, &ruleset_internal_bridges,
				    nft_build_key(&ruleset_internal_bridges, oifname));
	if (r == 0)
		r = nft_dump_elems_complete(nft, &ruleset_lan_internal, deny_if_element_has_ifname,
					    (void *)oifname, NULL) < 0;

	return r > 0 ? -EACCES : r;
}

/* @ret: "" for an address behind a router.  Return: 0 or an errno. */
static int get_interface_name(struct nl *route_nl, int index, const struct ip_addr *ip,
			      char ret[IFNAMSIZ])
{
	*ret = '\0';
	if (index == 0 && ip_is_set(ip))
		index = route_find_connected_link(route_nl, ip, NULL);
	if (index <= 0)
		return index;

	return if_indextoname((unsigned int)index, ret) ? 0 : -errno;
}

/* The policies of the client's and the container's networks.  Return: 0, -EACCES or an errno. */
static int check_network_policies(struct nl *nft, struct nl *route_nl, const struct relay_client *c,
				  const struct ip_addr *ip, bool marks_clients)
{
	/* The chain `ports` sees no redirected or link-local clients, and no broadcasts. */
	const bool is_tested = marks_clients && !c->is_redirected && !ip_is_link_local(&c->src) &&
			       route_is_local_address(route_nl, &c->dst, NULL) > 0;
	char iifname[IFNAMSIZ], oifname[IFNAMSIZ];
	int r;

	r = get_interface_name(route_nl, 0, ip, oifname);
	if (r < 0)
		return r;
	r = check_relay_destination(nft, ip, oifname, is_tested);
	if (r < 0)
		return r;
	r = get_interface_name(route_nl, c->ingress_ifindex, &c->src, iifname);
	if (r < 0)
		return r;
	if (*iifname) {
		r = check_relay_client_origin(nft, iifname, oifname);
		if (r < 0)
			return r;
	}

	if (c->dst.family != AF_INET || !*iifname || strcmp(iifname, oifname) != 0)
		return 0;

	/* The bridge itself has delivered a neighbour's broadcast. */
	return route_is_local_address(route_nl, &c->dst, NULL) > 0 ? 0 : -EACCES;
}

static int check_external_relay_client(struct nl *nft, struct nl *route_nl,
				       const struct relay_client *c,
				       const struct published_port *found, const struct ip_addr *ip,
				       bool is_filtered)
{
	const bool v4 = c->dst.family == AF_INET;
	const struct nft_set *relayable = ip->family == AF_INET ? &ruleset_relay_targets4
								: &ruleset_relay_targets6;
	const bool is_one_address = found->is_one_address;
	const struct nft_set *outside4 = is_one_address ? &ruleset_hostport_relay_despite_filter4
							: &ruleset_relay_external4;
	const struct nft_set *forced4 = is_one_address ? outside4 : &ruleset_relay_despite_filter4;
	const struct nft_set *outside6 = is_one_address ? &ruleset_hostport_relay_external6
							: &ruleset_relay_external6;
	const struct nft_set *forced6 = is_one_address ? &ruleset_hostport_relay_despite_filter6
						       : &ruleset_relay_despite_filter6;
	const struct nft_elem *port = &found->elem;
	int r = is_port_in_relay_set(nft, v4 ? outside4 : outside6, c, port);

	if (r > 0)
		r = nft_set_has_key(nft, relayable, nft_build_key(relayable, ip));
	if (r < 0)
		return r;
	if (r == 0 && !c->assumes_relay_auto)
		return -EACCES;
	r = check_network_policies(nft, route_nl, c, ip, found->marks_clients);
	if (r < 0)
		return r;
	if (!is_filtered)
		return 0;
	r = is_port_in_relay_set(nft, v4 ? forced4 : forced6, c, port);

	if (r == 0)
		return -EPERM;
	return r < 0 ? r : 0;
}

static struct relay_target parse_port_target(const struct nft_elem *port)
{
	const uint8_t family = port->data.len > sizeof(struct in6_addr) ? AF_INET6 : AF_INET;
	const size_t size = ip_size(family);
	struct relay_target target = { .ip.family = family };

	memcpy(target.ip.bytes, port->data.bytes, size);
	target.port = (uint16_t)(port->data.bytes[size] << 8 | port->data.bytes[size + 1]);
	(void)owner_tag_to_ifname(port->comment, strlen(port->comment), target.host_ifname);

	return target;
}

/*
 * heddle-users enforces the restrictions of the container's network in the input hook.  On its bridge, the
 * neighbours of an isolated container keep the ports that `hairpin` gives them.
 */
static int check_users_client(struct nl *nft, struct nl *route_nl, const struct relay_client *c,
			      const struct ip_addr *ip)
{
	char iifname[IFNAMSIZ], oifname[IFNAMSIZ];
	int r = get_interface_name(route_nl, c->ingress_ifindex, &c->src, iifname);

	if (r < 0 || !*iifname)
		return r;
	r = get_interface_name(route_nl, 0, ip, oifname);
	if (r == 0 && strcmp(iifname, oifname) == 0)
		r = nft_set_has_key(nft, &ruleset_no_icc_hairpin_bridges,
				    nft_build_key(&ruleset_no_icc_hairpin_bridges, iifname));
	if (r != 0)
		return r < 0 ? r : 0;

	return check_relay_client_origin(nft, iifname, oifname);
}

/* The host's own clients of these ports have DNAT or the user's proxy. */
static int find_users_target(struct nl *nft, struct nl *route_nl, const struct relay_client *c,
			     struct relay_target *ret)
{
	struct relay_target target;
	struct nft_elem port;
	int r = 0;

	if (c->is_from_outside_host)
		r = rootless_find_port(nft, &c->dst, c->proto, c->published_port,
				       c->container_refused_ipv6, &port);
	if (r <= 0)
		return r < 0 ? r : -ENOENT;
	target = parse_port_target(&port);
	target.user = rootless_get_port_user(&port);
	target.obeys_input_rules = true;
	r = check_users_client(nft, route_nl, c, &target.ip);
	if (r == 0)
		*ret = target;

	return r;
}

int relay_find_container_target(struct nl *nft, struct nl *route_nl, const struct relay_client *c,
				bool is_filtered, struct relay_target *ret)
{
	struct relay_target target;
	struct published_port port = { 0 };
	int r = find_published_port(nft, c, &port);

	/* DNAT does not translate a client twice, and the relay must not do so in its place. */
	if (r > 0 && c->is_redirected && !port.is_host_only)
		r = 0;
	if (r <= 0)
		return r < 0 ? r : find_users_target(nft, route_nl, c, ret);
	target = parse_port_target(&port.elem);
	target.obeys_input_rules = port.is_host_only;
	if (c->is_from_outside_host)
		r = check_external_relay_client(nft, route_nl, c, &port, &target.ip, is_filtered);
	else
		r = 0;
	if (r == 0 || r == -EPERM)
		*ret = target;

	return r;
}

int relay_check_connection(struct nl *nft, struct nl *route_nl, const struct relay_client *c,
			   bool is_filtered, const struct relay_target *target)
{
	struct relay_target mapped;
	struct published_port port = { 0 };

	if (target->user != 0)
		return check_users_client(nft, route_nl, c, &target->ip);
	if (find_published_port(nft, c, &port) > 0) {
		mapped = parse_port_target(&port.elem);
		if (ip_equal(&mapped.ip, &target->ip))
			return check_external_relay_client(nft, route_nl, c, &port, &target->ip,
							   is_filtered);
		/* The port has moved to another address, but forward rules concern both. */
		if (check_external_relay_client(nft, route_nl, c, &port, &mapped.ip, is_filtered) ==
		    -EPERM)
			return -EPERM;
	}

	return check_network_policies(nft, route_nl, c, &target->ip,
				      c->dst.family == target->ip.family);
}
