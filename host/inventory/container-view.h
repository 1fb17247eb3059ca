/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-view - one running container across all of its attachments
 *
 * An attachment alone does not tell whether its container gets out or is reached: another one may
 * carry the default route, the published ports or DNS.  The view has an item for each interface that
 * is attached, and takes each fact from where it takes effect:
 *
 *	default routes		route lookups in the container's namespace
 *	published ports		the owners of the elements in heddle's DNAT maps
 *	a network's settings	the store
 *	other drivers		dockerd's API; for other engines only what the namespace shows
 *
 * Loading a view changes nothing, and sends no packet.
 */
#ifndef INVENTORY_CONTAINER_VIEW_H
#define INVENTORY_CONTAINER_VIEW_H

#include <jansson.h>
#include <net/if.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"
#include "lib/kernel/link.h"

struct attachment_inventory;
struct inventory_endpoint;
struct network;
struct store;

/* What a network lets pass in one direction.  A list in audit mode counts as none. */
enum view_access {
	VIEW_OPEN,
	VIEW_LISTED,
	VIEW_CLOSED, /* the network is internal, or its list is empty */
};

struct view_network_access {
	enum view_access egress, ingress;
	bool masquerades;
};

enum view_family { VIEW_IPV4, VIEW_IPV6, VIEW_FAMILIES };

struct view_attachment {
	/* NULL: another driver's, or the container's own */
	const struct inventory_endpoint *endpoint;
	char *network;	    /* owned; "" if no engine tells */
	char *display_name; /* owned, for messages: "network web", or else "interface eth1" */
	char ifname[IFNAMSIZ];
	int ifindex;
	char mac[MAC_STRLEN];
	bool is_container_made_tunnel; /* the container has made it, as a VPN client does */
	bool is_internal, has_dns, masquerades;
	enum view_access egress, ingress;
	/* What it would provide if no other attachment did, as after a restart. */
	bool can_provide_default_route[VIEW_FAMILIES], can_publish_ports;
	json_t *ports; /* owned; those that it carries now, as port_mappings_format() has them */
	/* Owned; those of @ports that closing heddle's network takes away.  NULL for other drivers. */
	json_t *ports_lost_if_closed;
};

/* The pointers to attachments point into @attachments; NULL: none carries that. */
struct container_view {
	struct view_attachment *attachments; /* by ifindex */
	size_t n_attachments;
	/* to view_get_outside_ip() */
	const struct view_attachment *egress_attachment[VIEW_FAMILIES];
	const struct view_attachment *dns_attachment; /* the first one with heddle's DNS */
	/* In any table, or as the two halves that VPN clients set. */
	bool has_default_route[VIEW_FAMILIES];
};

static inline enum view_family view_family_of(uint8_t family)
{
	return family == AF_INET6 ? VIEW_IPV6 : VIEW_IPV4;
}

/* A documentation address of @family, which stands for the internet. */
struct ip_addr view_get_outside_ip(uint8_t family);

/**
 * container_view_load() - the view of the container that has the attachment @ep
 * @inv: of all networks; @ret borrows from it
 * @ret: container_view_clear() frees it; empty if the result is false
 *
 * Return: false if the container is not running, or if its namespace cannot be read.
 */
bool container_view_load(const struct store *store, const struct attachment_inventory *inv,
			 const struct inventory_endpoint *ep, struct container_view *ret);
void container_view_clear(struct container_view *view);

/* What the settings of @net, which need not be saved, give to each of its attachments. */
struct view_network_access view_get_network_access(const struct network *net);

/* Gives the attachments on @net its settings, which need not be saved.  Routes and ports stay. */
void container_view_set_network(struct container_view *view, const struct network *net);

/* Whether its default route of that family leads anywhere.  A tunnel needs a network that does. */
bool container_view_has_outbound(const struct container_view *view, enum view_family family);

/*
 * The attachment that gets the default route, or the published ports, at the container's next start.
 * Engines pass over internal networks, and choose among the others in their own order.
 * Return: the first candidate; NULL if there is none, or if any candidate is closed.
 */
const struct view_attachment *container_view_find_next_route(const struct container_view *view,
							     enum view_family family);
const struct view_attachment *container_view_find_next_ports(const struct container_view *view);

/*
 * An attachment that is open to the outside while another one has an egress list, which the container
 * can therefore bypass.  @ret_listed: gets that other one.  Return: NULL if there is none.
 */
const struct view_attachment *
container_view_find_list_bypass(const struct container_view *view,
				const struct view_attachment **ret_listed);

/* @ports as "port 8080->80/tcp" or "ports …, …", abridged if long.  Return: owned by the caller. */
char *view_format_ports(const json_t *ports);

#endif
