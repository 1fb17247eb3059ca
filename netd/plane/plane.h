/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * plane - the overlay data plane: programs this node's kernel, and keeps it reconciled
 *
 *	container eth0 -- veth -- hb-<id> bridge -- hv-<id> vxlan -- underlay
 *
 * Theory of operation
 *
 * The data plane makes the kernel match the desired state: a bridge and a VXLAN device for each
 * network that this node serves, FDB and neighbour entries for remote endpoints, locked ports and
 * anti-spoofing for local ones, and a filter in front of the VXLAN port. netd recognises all of
 * these by name, alias, protocol number or table, and changes nothing else.
 *
 * The desired state is reconciled with the kernel in part after each netlink notification, and in
 * full at startup, after a buffer overrun and every 30 s. A difference counts as drift if this
 * process had seen the correct state before.
 *
 * At startup, existing devices and entries are adopted. Entries that are not desired yet stay until
 * plane_end_fdb_resync().
 *
 * Changes are batched and sent before the event loop sleeps, a limited number per iteration. struct
 * plane_events reports when the kernel has all of them.
 */
#ifndef NETD_PLANE_H
#define NETD_PLANE_H

#include <jansson.h>
#include <net/if.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"
#include "lib/cni/owner-tag.h"
#include "lib/firewall/fastpath/fastpath.h"
#include "overlay/rows/desired-fdb.h"

struct err;
struct ev_loop;
struct admitted_path;
struct metrics;
struct plane;
struct underlay;

#define PLANE_SUBNETS  4
#define PLANE_IPS      WANTED_IPS
#define PLANE_PROTOCOL 104 /* protocol number of our routes and neighbour entries */

#define PLANE_VXLAN_PREFIX "hv-"

struct plane_subnet {
	struct ip_net net;	/* host bits are ignored */
	struct ip_addr gateway; /* anycast: the same on every node; unset: none */
	struct ip_addr node_ip; /* this node's address; unset: not allocated yet */
};

/*
 * This node's settings for a network. The caller must publish the node's own address and MAC as an
 * endpoint (ROW_ENDPOINT), or other nodes cannot reply to this host.
 */
struct plane_network {
	struct network_id id;
	const char *name; /* borrowed for the call */
	uint32_t vni;
	uint16_t vxlan_port; /* VXLAN UDP port */
	uint32_t mtu;	     /* upper limit; 0: derive it from the underlay */
	/* if false, IPv6 subnets force a device MTU of at least 1280 */
	bool mtu_too_small_for_ipv6;
	uint8_t gateway_mac[6]; /* the bridge's MAC, the same on every node */
	uint8_t node_mac[6];	/* the VXLAN device's MAC, unique to this node */
	bool internal;		/* no routing into or out of the network */
	bool masquerade;	/* outbound packets get the host's address */
	/* only published ports are reachable: from other networks, and with @masquerade from outside */
	bool blocks_unpublished;
	bool blocks_unpublished_tcp; /* otherwise: at least the unpublished TCP ports are closed */
	enum fastpath_mode fastpath; /* the same for all networks */
	bool multicast;		     /* flood broadcast and multicast (head-end replication) */
	bool floods_unicast;	     /* the bridge passes unknown unicast to the VXLAN device */
	bool antispoof;		     /* anti-spoofing of MAC, ARP, NDP and source address */
	bool encrypted; /* WireGuard: VTEPs are addresses from netd/model/tunnel-address.h */
	bool allows_read_only_sysctls; /* read-only sysctls are no error: the plugin enables forwarding */
	/* IPv4, IPv6: do not enable forwarding despite a subnet */
	bool skips_enabling_forwarding[2];
	struct plane_subnet subnets[PLANE_SUBNETS];
	size_t n_subnets;
	/* If set, the network is only a VXLAN device, on this network's bridge, without subnets. */
	struct network_id bridge_owner_network;
};

/* A local container, which is a port of the network's bridge. */
struct plane_endpoint {
	struct network_id network;
	struct owner owner; /* host_ifname is the port */
	uint8_t mac[6];	    /* of the container's interface */
	struct ip_addr ips[PLANE_IPS];
	size_t n_ips;
};

/* Format "hb-" or "hv-" followed by twelve hex digits of the network ID. */
void plane_bridge_name(const struct network_id *id, char ret[IFNAMSIZ]);
void plane_vxlan_name(const struct network_id *id, char ret[IFNAMSIZ]);

/**
 * plane_new() - open the netlink sockets, subscribe to events and install the VXLAN filter
 * @u: borrowed; NULL: ignore changes of the underlay (tests)
 *
 * Does not change devices or entries. Return: 0; -EPERM without CAP_NET_ADMIN and CAP_NET_RAW;
 * -EOPNOTSUPP without nf_tables; other socket errnos.
 */
int plane_new(struct ev_loop *loop, struct underlay *u, struct plane **ret, struct err *e);

/* Devices and entries stay in the kernel. */
void plane_free(struct plane *p);

/**
 * plane_set_vtep() - set this node's underlay address (cluster_advertised_addr())
 * @vtep: unset if there is none at the moment; devices are then left unchanged
 *
 * Updates the local address of all VXLAN devices. Call it before plane_configure_network().
 */
int plane_set_vtep(struct plane *p, const struct ip_addr *vtep, struct err *e);

/**
 * plane_set_admitted_paths() - set the interfaces by which members' unencrypted VXLAN may pass
 * @ctx:	the plane; this is the callback of cluster_set_member_paths_callback()
 * @paths:	all @n of them; copied
 *
 * The kernel gets them at once, and a failure is retried.  Until the first call it keeps those of
 * an earlier process.
 */
void plane_set_admitted_paths(void *ctx, const struct admitted_path *paths, size_t n);

/* Ports open on the cluster-wide tunnel: netd (UDP and TCP) and VXLAN (UDP). 0: no tunnel. */
struct plane_ports {
	uint16_t netd_port, vxlan_port;
	uint16_t relayed_wg_port; /* for WireGuard packets relayed by a member */
	bool relays_for_members;  /* relay WireGuard packets between other members */
};

/*
 * With a cluster-wide tunnel (netd/tunnel), accept traffic from it only on these ports.
 * @open_ports: all zeros if the cluster has no tunnel. Return: 0 or a kernel errno.
 */
int plane_set_tunnel_udp_ports(struct plane *p, const struct plane_ports *open_ports,
			       struct err *e);

/**
 * plane_configure_network() - start forwarding for a network, or change its settings
 * @net: copied. VNI, port and gateway may change too, which may recreate the devices
 *
 * Return: 0; -EEXIST if another device has the same VNI and port, or one of the names;
 * -EADDRNOTAVAIL before plane_set_vtep(); -EINVAL; a kernel errno. After an error the network is
 * served only if it was before.
 */
int plane_configure_network(struct plane *p, const struct plane_network *net, struct err *e);

/**
 * plane_set_allow_lists() - set the allow-lists that a network's bridge has without local containers
 * @firewall: the keys of allow_options_to_conf(); the plane takes a reference
 *
 * Call it before plane_configure_network(), so that the lists precede the routes, and after each change.
 */
void plane_set_allow_lists(struct plane *p, const struct network_id *id, json_t *firewall);

struct link;

/* Whether the alias of @link marks it as a data plane device; if so, @ret is its network. */
bool plane_is_overlay_device(const struct link *link, struct network_id *ret);

/* Why a served network's devices are missing or down (borrowed), or NULL if they work. */
const char *plane_get_device_error(const struct plane *p, const struct network_id *id);

/*
 * Remove a network's devices and entries. A child process waits for the kernel, and a failed
 * removal is retried. For a network that is not served, make one attempt to remove devices left by
 * an earlier process. Return: 0 or an errno.
 */
int plane_remove_network(struct plane *p, const struct network_id *id, struct err *e);

/*
 * Check that third-party firewall chains accept overlay traffic. Return: -EAGAIN while the accept
 * rules are being inserted; otherwise 0, even if that failed (the failure is logged).
 */
int plane_check_host_firewall(const struct plane *p, struct err *e);

/*
 * Remove devices and nftables elements that no served network needs. Call it once at startup, after
 * plane_configure_network() for all networks. Return: the number of bridges kept because they have containers
 * although their network is not served; or an errno.  Such a network stays in the VXLAN filter.
 */
int plane_gc_stale_networks(struct plane *p, struct err *e);
/*
 * Whether one of those orphaned networks still exists: it goes with its last port, unless it is
 * configured first.
 */
bool plane_has_orphaned_network(const struct plane *p);
/* Whether an orphaned network is encrypted. */
bool plane_has_encrypted_orphan(const struct plane *p);
/* Remove the ARP guard and WireGuard's leak guard, unless a network or a tunnel is left.  Return: 0 or an errno. */
int plane_remove_unused_guards(struct plane *p, struct err *e);

/**
 * plane_update_desired_fdb() - update the desired state; the callback of struct desired_fdb_callback, @p as ctx
 *
 * Only records the change and runs no callbacks. It is idempotent, and may be called before the
 * network is served.
 */
void plane_update_desired_fdb(void *p, const struct desired_entry *before,
			      const struct desired_entry *after);

/*
 * The gossip core is restarting and will report all desired entries again. Existing entries stay
 * in the kernel; plane_end_fdb_resync() removes those that were not reported.
 */
void plane_begin_fdb_resync(struct plane *p);

/* Whether the network has an FDB entry for this MAC, that is, a remote container uses it. */
bool plane_has_remote_mac(const struct plane *p, const struct network_id *id, const uint8_t mac[6]);

/* All members' rows have arrived or timed out: remove the network's stale entries. */
void plane_end_fdb_resync(struct plane *p, const struct network_id *id);

/**
 * plane_attach_endpoint() - set up a container's bridge port
 * @ep: copied; the port must be on the bridge. Replaces an endpoint with the same port. The
 *   container's IPv6 addresses must have been added with nodad, because they are announced at once
 *
 * Locks the port to the container's MAC and, if the network asks for it, sets up anti-spoofing and
 * masquerading. The addresses are announced to the other local containers.
 *
 * Return: 0; -ENOENT if the network is not served; -ENODEV if the port does not exist; -EEXIST if
 * another attachment owns one of the nftables elements; other kernel errnos. After a failure the
 * endpoint is not attached.
 */
int plane_attach_endpoint(struct plane *p, const struct plane_endpoint *ep, struct err *e);

/**
 * plane_adopt_endpoint() - take over a container that an earlier netd process attached
 *
 * Does not wait for the kernel: the port is reconciled shortly afterwards. Nothing is announced,
 * because the other containers already know the addresses.
 *
 * Return: 0; -ENOENT if the network is not served.
 */
int plane_adopt_endpoint(struct plane *p, const struct plane_endpoint *ep, struct err *e);

/* Whether the kernel still has the port lock or anti-spoofing elements of plane_attach_endpoint(). */
bool plane_endpoint_was_attached(struct plane *p, const struct plane_endpoint *ep);

/*
 * Undo plane_attach_endpoint(); the port may be missing. A failure is retried, and the nftables elements are
 * released once the port is gone. Return: 0, even for an unknown port, or an errno.
 */
int plane_detach_endpoint(struct plane *p, const struct network_id *network, const char *port,
			  struct err *e);

/* Encapsulation overhead in bytes: VXLAN, plus WireGuard if @encrypted. */
uint32_t plane_encap_overhead(uint8_t underlay_family, bool encrypted);

/* The name of the @i-th bridge of the served encrypted networks, borrowed; NULL at the end. */
const char *plane_get_encrypted_bridge(const struct plane *p, size_t i);

/* What fits into VXLAN to @port of @vtep, by underlay_find_path_mtu(); 0: no limit is known. */
uint32_t plane_find_path_mtu(const struct plane *p, const struct ip_addr *vtep, uint16_t port);

/* Send from the VTEP address what WireGuard sends to members from @port and the next; 0: don't. */
void plane_set_wireguard_source(struct plane *p, uint16_t port);

/* The MTU towards other nodes, or 0 if the network is not served. */
uint32_t plane_network_mtu(const struct plane *p, const struct network_id *id);
/* The ifindex of the network's VXLAN device, or 0 if the network is not served. */
int plane_get_vxlan_index(const struct plane *p, const struct network_id *id);
/* The ID of the served network whose bridge has the ifindex @index, borrowed; or NULL. */
const struct network_id *plane_find_network_by_bridge(const struct plane *p, int index);

/**
 * plane_flush_to_kernel() - send pending changes to the kernel now
 *
 * Return: 0 if the kernel has all of them, and the on_flushed() callback was called; 1 if the event
 * loop will send the rest or check more containers; or a negative errno (it is retried).
 */
int plane_flush_to_kernel(struct plane *p, struct err *e);

/* Callbacks, run from the event loop. Each may be NULL. */
struct plane_events {
	/* The kernel has all changes made so far. */
	void (*on_flushed)(void *ctx);
	/* An attached container's port may have changed or been deleted. Must not attach or detach. */
	void (*on_port)(void *ctx, const struct owner *owner, bool gone);
	/* Any other interface changed, or its addresses or routes did. */
	void (*on_interface)(void *ctx, int index);
	/* Whether an ADD has reserved an endpoint of the network, and has not committed it yet. */
	bool (*has_pending_add)(void *ctx, const struct network_id *id);
	void *ctx;
};

/* Only one set of callbacks is kept; all zeros removes it. */
void plane_set_callbacks(struct plane *p, struct plane_events events);

struct plane_counters {
	/* Drift caused by other programs and repaired. */
	uint64_t repaired_links;	/* devices, and their settings */
	uint64_t repaired_addrs;	/* addresses and routes of bridges */
	uint64_t repaired_fdb;		/* entries */
	uint64_t repaired_neighbours;	/* entries */
	uint64_t repaired_ports;	/* container port locks */
	uint64_t repaired_filter;	/* elements and chains of the filter */
	uint64_t repaired_nft_elements; /* anti-spoofing and masquerading elements */
	uint64_t full_resyncs;		/* full reconciliations */
	uint64_t overruns;		/* netlink buffer overruns */
	uint64_t failures;		/* repairs and changes that the kernel refused */
	uint64_t garps_sent;		/* gratuitous ARP and neighbour advertisements */
	uint64_t wrong_family;		/* VTEPs skipped for their address family */
	uint64_t vxlan_input_drops;	/* VXLAN packets to this host that the filter dropped */
	uint64_t vxlan_forward_drops;	/* forwarded ones; both as of the last reconciliation */
	/* Encrypted networks' packets outside WireGuard, as of the last reconciliation. */
	uint64_t cleartext_tx_drops, cleartext_rx_drops;
	uint64_t relayed_bytes; /* bytes relayed for other members; likewise */
	/* Gauges. */
	uint32_t n_served_networks, endpoints, n_desired_entries;
};

const struct plane_counters *plane_counters(const struct plane *p);
void plane_register_metrics(struct plane *p, struct metrics *m);

#endif
