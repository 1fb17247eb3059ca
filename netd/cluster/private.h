/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * private - declarations shared by the files of netd/cluster
 *
 *	cluster.c		the timer, event dispatch, start and stop
 *	register-methods.c		registers the control methods of these files:
 *	join-methods.c		found, join and leave a cluster
 *	token-methods.c		tokens
 *	key-methods.c		keys, admitters
 *	node-methods.c		nodes
 *	node-forget.c		node.forget
 *	tunnel-path-methods.c		path.list
 *	method-params.c		parameter parsing
 *	join.c			joining, admitting others
 *	gossip-lifecycle.c		starting and stopping the gossip core
 *	split-brain.c		split brain detection
 *	boot-ready.c		when containers may start after a reboot
 *	start-mode.c	telling a restart from a reboot
 *	vmgenid.c		the VM generation ID
 *	gossip-io.c		the gossip core's environment: messages in and out
 *	key-rotation.c			key rotation and rekeying
 *	endpoint-advert-gossip.c		endpoint adverts, in a cluster with a tunnel
 *	advertise-address.c		this node's advertised address
 *	pending-calls.c		pending control calls
 *	status.c		status, metrics
 *	member-features.c		the features that members announce
 *	path-fault.c		the cause of a dead path to a member
 *	member-paths.c		the interfaces on which members have answered
 *	member-probe.c		whether a member answers on a path
 *	forgotten-member.c		the lockout of former members
 *	misbehaving-nodes.c		misbehaving members
 *	owned-ranges-json.c		ranges of addresses, and their owners
 *	clone-detect.c		clone detection
 *	event-queue.c		the gossip core's events, queued for subscribers
 *	clock-jump-detect.c	the clocks
 *
 * Each file calls only those below it.
 */
#ifndef NETD_CLUSTER_PRIVATE_H
#define NETD_CLUSTER_PRIVATE_H

#include <ev.h>
#include <jansson.h>
#include <net/if.h>

#include "netd/cluster/join-handshake.h"
#include "netd/cluster/cluster.h"
#include "netd/loop/control-server.h"
#include "netd/node/daemon-context.h"
#include "netd/transport/preauth.h"
#include "netd/transport/sockets.h"
#include "netd/transport/stream.h"
#include "netd/tunnel/cluster-tunnel.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/definitions/definitions.h"
#include "overlay/secure/secure-channel.h"

struct member;

#define CLUSTER_SUBSCRIBERS 9	 /* subscribers; the first is the cluster itself */
#define CLUSTER_QUEUED	    32	 /* datagrams queued until a hello exchange completes */
#define CLUSTER_QUEUED_MS   2000 /* how long they stay queued */
#define CLUSTER_NONMEMBERS  256	 /* nodes that have a session but are not members yet */
#define CLUSTER_NEWCOMERS   16
#define CLUSTER_FORGETS	    8
#define CLUSTER_CLONES	    8
#define CLUSTER_FORGOTTEN   32
#define CLUSTER_SESSIONS    4096
#define CLUSTER_WINDOWS	    256
#define CLUSTER_LATE_MS	    200	  /* if the timer is this late, read the sockets first */
#define UPKEEP_MS	    60000 /* interval of periodic maintenance */

struct queued_message {
	struct queued_message *next;
	struct peer to;
	ms_t expires_at;
	size_t len;
	uint8_t plain[];
};

struct nonmember_session {
	struct node_id id;
	ms_t expires_at; /* 0: free slot */
};

/* A node that was admitted but is not a member yet.  Its name is reserved. */
struct newcomer {
	uint8_t key[NODE_KEY_LEN];
	char name[NODE_NAME_MAX + 1];
	ms_t name_reserved_until;
};

struct queued_event; /* event-queue.c */

/* The datagram that is being handled, and the anti-amplification limit for replies to it. */
struct reply_context {
	const struct packet_addrs *path; /* NULL: none */
	struct channel_allowance *amplification_allowance;
};

/* Offsets between clocks.  They are constant unless the machine is suspended or cloned. */
struct clocks {
	int64_t slept_ms;	    /* BOOTTIME minus MONOTONIC */
	int64_t realtime_offset_ms; /* REALTIME minus BOOTTIME */
};

struct cluster_counters {
	/* datagrams received while this node was in no cluster */
	uint64_t received_without_cluster;
	uint64_t no_key;		   /* messages dropped for lack of a key */
	uint64_t queued;		   /* messages queued for a hello exchange */
	uint64_t dropped_awaiting_hello;   /* of those, dropped because no hello arrived */
	uint64_t over_amplification_limit; /* replies that exceeded the anti-amplification limit */
	uint64_t wrong_source;		   /* members' datagrams from an unadvertised address */
	uint64_t restarts; /* gossip restarts because another process has this node's key */
};

/* Control calls that wait for a join or leave to finish. */
struct cluster_calls {
	struct control_call *join, *leave;
	struct err leave_warning; /* for the reply to @leave; its errnum is 0 if there is none */
};

struct forget_call {
	struct control_call *call; /* NULL: free slot */
	struct node_id node;
};

/* Clone detection after an address change: whether the host at the old address still runs. */
struct clone_check {
	enum { CLONE_UNKNOWN, CLONE_CHECKING, CLONE_FOUND, CLONE_NONE } state;
	struct ip_addr old_address;
	ms_t deadline; /* timeout of CLONE_CHECKING */
	ms_t first_found_at,
		last_found_at;	     /* when the original was first and last detected; 0: never */
	bool started_at_new_address; /* this process came up at the new address */
};

/* A clone that requested keys with the identity of a member, or of this node. */
struct clone_report {
	ms_t reported_at; /* 0: free slot */
	char name[NODE_NAME_MAX + 1];
	struct ip_addr original_ip, clone_ip;
};

/* A forgotten node, which is probed to detect split brain. */
struct forgotten_node {
	int64_t forgotten_at_s; /* seconds since 1970; 0: free slot */
	struct node_id id;
	char name[NODE_NAME_MAX + 1];
	struct node_addr addr;
	bool is_admitter;
	/* with a tunnel: its last underlay endpoints */
	struct node_addr underlay_endpoints[ADVERT_ADDRS];
	size_t n_underlay_endpoints;
	ms_t first_reply_at, last_reply_at; /* its first and last reply; 0: none */
	ms_t first_message_at;	     /* of those that it sends only to a member; 0: none yet */
	bool split_brain_was_logged; /* the split brain was logged */
};

/* An answer to a probe, on a path that works in both directions; see member-probe.c. */
struct member_answer {
	const struct member *member; /* NULL: a seed that is not a member at that address */
	struct ip_addr remote, local;
	int ifindex; /* the interface on which it arrived */
};

/* The search for an address at which members answer this node; see advertise-address.c. */
struct address_search {
	enum {
		ADDRESS_PRESENT,
		ADDRESS_LOST,
		ADDRESS_LOST_NO_CANDIDATE
	} logged_state;			/* as last logged */
	bool is_advertised_ip_answered; /* a member has answered at the advertised address */
	int advertised_ifindex;		/* the interface that last had that address; 0: unknown */
	struct ip_addr candidate_ip;	/* the address on trial; unset: none */
	bool may_advise_candidate;	/* as a seed; not if the cluster's VPN is merely down */
	uint32_t peer_cursor;		/* selects the peer whose route gives the candidate */
	ms_t candidate_answered_at;
	ms_t adopt_candidate_at; /* from when the candidate's answers outweigh a silent address */
	/* the address on the interface that the node had to leave; or unset */
	struct ip_addr home_ip;
	int home_ifindex;
	ms_t underlay_changed_at; /* when the underlay last changed */
	ms_t next_round_at;	  /* the next round of probes; MS_NEVER: none is needed */
};

/* What is known about the paths to the members; see path-fault.c. */
struct member_paths {
	struct member_path *list; /* by slot of the member table */
	size_t count, capacity;
	uint32_t cursor;		    /* the slot at which the next round starts */
	char node_address_ifname[IFNAMSIZ]; /* the interface that last had this node's address */
	ms_t next_round_at;		    /* the next round; MS_NEVER: no path is in doubt */
};

/* The interfaces on which members have answered; see member-paths.c. */
struct admitted_links {
	struct member_links *slots; /* indexed as the gossip core's table of members */
	size_t count, capacity;
	ms_t probe_at; /* the next probe; MS_NEVER: none is needed */
	bool changed;  /* since the last call of @publish */
	void (*publish)(void *ctx, const struct admitted_path *list, size_t n);
	void *ctx;
};

#define CLUSTER_MISBEHAVING 8

struct misbehaving_node {
	struct node_id id;
	const char *offence; /* NULL: free slot */
	ms_t reported_at;
};

struct boot_readiness {
	bool is_ready;
	ms_t started_at;	 /* when the gossip core, or else netd, started */
	ms_t neighbour_reply_at; /* first reply from any host on the link; MS_NEVER: none yet */
	ms_t member_reply_at;	 /* first reply from a member; MS_NEVER: none yet */
	ms_t check_at;
};

struct cluster {
	struct daemon *daemon;
	struct underlay *underlay; /* NULL: address changes are ignored */
	enum cluster_phase phase;
	bool started;
	struct node_addr advertised_addr;
	bool is_address_awaited; /* gossip has started with the stored address, which is not here yet */
	bool has_changed_address; /* see cluster_has_changed_address() */
	/* of gossip: that of @advertised_addr, or a candidate while the host lacks it */
	struct ip_addr gossip_source_ip;
	struct ev_timer timer;
	struct ev_prepare prepare;
	ms_t timer_due_at; /* when @timer fires */

	struct sockets *sockets;
	struct streams *streams;
	struct preauth_pool *preauth;
	struct join_handshaker *handshaker;
	struct cluster_tunnel *tunnel; /* idle unless the cluster has a tunnel */
	struct sessions sessions;
	struct wire channel;

	struct gossip *gossip;
	struct rows *rows;
	struct blocks *block_allocator;
	struct definitions *definitions;
	struct dataplane_acks *dataplane_acks;
	struct endpoint_counts *endpoint_counts;
	struct remote_trace_module *remote_trace;
	struct desired_fdb *desired_fdb;
	struct desired_fdb_callback desired_fdb_callback;

	struct cluster_subscriber subscribers[CLUSTER_SUBSCRIBERS];
	size_t n_subscribers;
	struct queued_event *events, **events_end;

	struct queued_message *send_queue, **send_queue_end;
	unsigned int send_queue_len;
	struct nonmember_session nonmembers[CLUSTER_NONMEMBERS];
	struct newcomer joiner_name_reservations[CLUSTER_NEWCOMERS];
	unsigned int next_newcomer;
	struct reply_context replying_to;
	struct clocks clock_snapshot;
	struct ev_io uevents;

	ms_t maintenance_at;	  /* MS_NEVER unless up */
	ms_t rekey_at;		  /* when to request missing keys; MS_NEVER: none are missing */
	ms_t undecryptable_since; /* since when all frames have had unknown keys; or MS_NEVER */
	/* when a member last refused this node as forgotten; 0: never */
	ms_t refused_as_forgotten_at;
	ms_t lockout_loaded_at; /* when gossip started with a stored lockout; 0: it did not */
	struct node_id rekey_source_node; /* a node that should have the missing keys; unset: any */
	ms_t start_retry_at; /* when to retry a failed start or join; MS_NEVER: no retry */
	struct err start_or_join_error; /* empty: no error */
	unsigned int n_start_retries;
	bool is_lockout_stored;
	uint64_t started_at_s; /* when the gossip core started, by its clock */
	ms_t last_message_at;  /* when the last message from another member arrived */
	ms_t left_at; /* when this process last left a cluster or was forgotten; 0: never */
	bool identity_created_this_run; /* this process created the identity */
	bool is_node_drained;
	/* Set by events, and handled after all events have been dispatched. */
	bool is_replaying_members; /* the queued events are those of the stored members */
	bool self_is_forgotten, own_key_is_duplicated, members_changed, used_address_spaces_changed,
		must_contact_seeds;
	bool must_erase_membership; /* this node has left, but the store still has its membership */
	struct forgotten_node forgotten_nodes[CLUSTER_FORGOTTEN];
	struct ev_timer split_brain_timer;
	struct clone_check clone_check;
	struct clone_report clone_reports[CLUSTER_CLONES];
	struct misbehaving_node misbehaving[CLUSTER_MISBEHAVING];
	/* definitions over quota, as of the last cluster_run_maintenance() */
	uint64_t definitions_over_quota;
	/* generation of the other process with this node's key */
	uint32_t same_key_node_generation;
	unsigned int duplicate_node_key_retries;

	struct address_search advertise_addr_search;
	struct admitted_links member_reply_interfaces;
	struct boot_readiness boot_readiness;
	struct member_paths member_paths;
	void (*on_boot_ready)(void); /* NULL: none */
	struct err allocation_error; /* buffer of cluster_why_cannot_allocate_ips() */

	struct cluster_calls deferred_calls;
	struct forget_call forget_calls[CLUSTER_FORGETS];
	struct cluster_counters counters;
	uint8_t plaintext_buf[DATAGRAM_MAX];
};

/* ---- clock-jump-detect.c ----------------------------------------------------------------- */

/* If the machine was suspended or cloned between two readings, it needs a new boot ID. */
struct clocks clocks_take_snapshot(void);
bool clocks_jumped(const struct clocks *before, const struct clocks *after);

/* ---- vmgenid.c --------------------------------------------------------------- */

/* Generate a new boot ID whenever the kernel reports a new VM generation ID. */
void cluster_watch_vmgenid(struct cluster *c);
void cluster_unwatch_vmgenid(struct cluster *c);

/* ---- split-brain.c ---------------------------------------------------------------- */

void split_brain_load_forgotten_nodes(struct cluster *c);
/*
 * A forgotten node is in another partition if it keeps replying for this long.  One that merely
 * came back learns that it was forgotten, and replies at most once.
 */
#define SPLIT_BRAIN_CONFIRM_MS 4000
static inline bool forgotten_node_is_running(const struct forgotten_node *node)
{
	return node->forgotten_at_s &&
	       node->last_reply_at - node->first_reply_at >= SPLIT_BRAIN_CONFIRM_MS;
}

/* Start probing forgotten nodes.  The timer stops when none are left. */
void split_brain_start_probing(struct cluster *c);
/* Start tracking the forgotten member @p, which may be NULL. */
void split_brain_track_forgotten_node(struct cluster *c, const struct profile *p);

/* ---- start-mode.c ----------------------------------------------------------------- */

/*
 * Record that this process is in sync with all members, so that the next one in this boot may
 * allocate addresses immediately.
 */
void cluster_write_ready_marker(const struct cluster *c);
void cluster_clear_ready_marker(const struct cluster *c);
/* Whether a member used this disk before this boot, possibly on another machine. */
bool cluster_disk_may_be_cloned(const struct cluster *c, uint32_t last_generation);
/* Record that this node has had peers, which may have newer data than its disk. */
void cluster_record_had_peers(struct cluster *c);
/* Choose the allocator's start mode.  @last_generation: as stored; 0: this is the first start. */
enum blocks_start cluster_choose_start_mode(const struct cluster *c, uint32_t last_generation);

/* ---- gossip-lifecycle.c ------------------------------------------------------------------ */

/*
 * Start the gossip core.  Return: 0; -EADDRNOTAVAIL: no usable address yet; -EAGAIN: this host is
 * or may be a clone; errnos of the store.
 */
int cluster_start_gossip(struct cluster *c, struct err *e);
void cluster_stop_gossip(struct cluster *c, bool has_left_cluster);

/* Stop permanently and erase the membership, because this node has left or was forgotten. */
void cluster_end_membership(struct cluster *c);
/*
 * Its last step: erase the membership from the store.  After a failure, @c->start_retry_at is set.
 */
void cluster_erase_membership(struct cluster *c);

/*
 * Restart the gossip core because another process, a clone or the original, has this node's key.
 * This one comes up with a higher generation; if both keep running, they back off exponentially.
 */
void cluster_restart_on_duplicate_key(struct cluster *c);

/* Schedule a retry of a failed start or join, with exponential backoff.  @why: its error. */
void cluster_schedule_start_retry(struct cluster *c, const struct err *why);

/* ---- clone-detect.c ------------------------------------------------------------------ */

/**
 * cluster_detect_clone() - check whether this host is a clone of one that still runs
 * @old_ip:	this node's address when the disk was last in use
 * @members:	the nodes to ask; borrowed for the call
 *
 * Return: 0: it is not; -EAGAIN: it is, or that is not known yet, and @e says which.
 * @c->start_retry_at is set when the response arrives.
 */
int cluster_detect_clone(struct cluster *c, const struct ip_addr *old_ip,
			 const struct node_addr *members, size_t n, struct err *e);
/* Return the address of the host that this one is a clone of; NULL if it is no clone, or may have moved. */
const struct ip_addr *cluster_clone_original_address(const struct cluster *c);
/* Record that the host at @clone used the key of node @name, which is alive at @original. */
void cluster_report_clone(struct cluster *c, const char *name, const struct node_addr *original,
			  const struct node_addr *clone);
/* Return a live member with the address, which may have rejoined or moved there; or NULL.  @except: may be NULL */
const struct profile *cluster_find_member_at_address(const struct cluster *c,
						     const struct ip_addr *ip,
						     const struct node_id *except);
/* [{"name": "b", "address": …, "copy": …}]: the clones seen in the last ten minutes. */
json_t *cluster_cloned_nodes_json(const struct cluster *c);

/* ---- misbehaving-nodes.c ----------------------------------------------------------------- */

/* [{"name": "b", "what": "has …"}]: the misbehaviour seen in the last day. */
json_t *cluster_misbehaving_nodes_json(const struct cluster *c);

/* ---- boot-ready.c --------------------------------------------------------------- */

/* Start waiting for boot readiness: without a gossip core, or after the gossip core has started. */
void boot_ready_start_waiting(struct cluster *c);
void boot_ready_on_gossip_start(struct cluster *c, enum blocks_start how);
void boot_ready_declare_if_caught_up(struct cluster *c, ms_t now);
/* Whether the wait after the boot is over, and only the lack of an address keeps gossip down. */
bool boot_ready_is_address_overdue(const struct cluster *c, ms_t now);

/* ---- gossip-io.c ------------------------------------------------------------------- */

extern const struct env_ops cluster_env;
extern const struct streams_ops cluster_streams_ops;

/* Open the sockets unless they are open, and call cluster_pick_address().  Return: as that function. */
int cluster_listen_and_pick_address(struct cluster *c, struct err *e);

/* Send a hello to a non-member.  A reply updates the times in its struct forgotten_node. */
void cluster_probe_nonmember(struct cluster *c, const struct node_id *id,
			     const struct node_addr *addr);

void cluster_expire_queued_messages(struct cluster *c, ms_t until);
void cluster_expire_nonmember_sessions(struct cluster *c, ms_t now);

/* Generate a new boot ID, so that no node rejects this one's frames as replays. */
void cluster_renew_boot_id(struct cluster *c);

/* ---- event-queue.c ---------------------------------------------------------------- */

#define CLUSTER_EVENT_ROUNDS   8
#define CLUSTER_EVENT_DELAY_MS 10

void cluster_queue_event(struct cluster *c, const struct event *ev);
/*
 * Deliver the queued events, and call the subscribers' before_sleep().  Both may queue more events,
 * which the next round delivers.  After CLUSTER_EVENT_ROUNDS the rest stays queued, and the loop
 * returns to its sockets for up to CLUSTER_EVENT_DELAY_MS.
 */
void cluster_dispatch_events(struct cluster *c);
void cluster_drop_queued_events(struct cluster *c);

/* ---- advertise-address.c --------------------------------------------------------------- */

/*
 * Set @c->advertised_addr as for a node without members.  The sockets must be open.  Return: 0; -EADDRNOTAVAIL:
 * no usable address; others.
 */
int cluster_pick_address(struct cluster *c, struct err *e);
/**
 * cluster_keep_advertised_address() - undo the choice of an address that no member has answered
 * @saved:	the result of cluster_load_advertise_address()
 * @members:	the addresses of @n stored members; borrowed for the call
 *
 * Sets @c->advertised_addr to the address that the members know, and @c->gossip_source_ip to one
 * that the host has.
 *
 * Return: 0; -EADDRNOTAVAIL: the host has no address of the cluster's family.
 */
int cluster_keep_advertised_address(struct cluster *c, const struct ip_addr *saved,
				    const struct node_addr *members, size_t n, struct err *e);

/* Close the sockets that cluster_listen_and_pick_address() opened: a non-member does not listen. */
void cluster_close_sockets(struct cluster *c);
/* Save the address for the next start, or load it.  Return: whether one was saved. */
void cluster_save_advertise_address(struct cluster *c);
bool cluster_load_advertise_address(const struct cluster *c, struct ip_addr *ret);
/* This host's underlay address.  In a cluster with a tunnel it differs from the node's address. */
struct ip_addr cluster_underlay_address(const struct cluster *c);
/* Tell the underlay this node's and the members' addresses, from whose routes it takes the MTU. */
void cluster_update_underlay_members(struct cluster *c);
/* Begin to probe the advertised address, after the gossip core has started. */
void cluster_start_address_search(struct cluster *c);
/* Schedule a round of probes if one may be needed, after the members have changed. */
void cluster_resume_address_search(struct cluster *c);
void cluster_run_address_search(struct cluster *c, ms_t now);
/* A joining node connected to @local_ip.  The first one determines this node's address. */
void cluster_adopt_first_join_address(struct cluster *c, const struct ip_addr *local_ip);
/* Confirm the advertised address, or move to the candidate, if @answer allows that. */
void cluster_handle_member_answer(struct cluster *c, const struct member_answer *answer, ms_t now);

/* ---- member-paths.c ------------------------------------------------------------------- */

/*
 * Follow the table of members, and publish the result.  Without a gossip core, publish an empty
 * list.
 */
void cluster_sync_member_paths(struct cluster *c);
/* Look up the routes to members again, and probe new ones.  Return: whether any traffic is held back. */
bool cluster_refresh_member_paths(struct cluster *c);
/* Pass the admitted interfaces to the callback, if they may have changed. */
void cluster_publish_member_paths(struct cluster *c);
void cluster_free_member_paths(struct cluster *c);
/* Send the probes that are due. */
void cluster_probe_member_paths(struct cluster *c, ms_t now);
/* Admit the interfaces that @answer has proved. */
void cluster_admit_member_path(struct cluster *c, const struct member_answer *answer, ms_t now);
/* A datagram has come from the address of the member @id: probe it if that may admit an interface. */
void cluster_check_arrival_path(struct cluster *c, const struct node_id *id,
				const struct packet_addrs *path);
bool cluster_is_interface_admitted(const struct cluster *c, const struct node_id *id,
				   const char *ifname);
/* Return an interface of the route to a member at which the filter drops its packets (borrowed), or NULL. */
const char *cluster_find_held_back_interface(const struct cluster *c, const struct node_id *id);
/* The same as {"interface": "eth0", "route": "default via …"}, or NULL. */
json_t *cluster_held_back_path_json(const struct cluster *c, const struct node_id *id);

/* ---- member-probe.c ------------------------------------------------------------------- */

/* Addresses to probe: those of the other members that have not left, then seeds and join addresses. */
struct probe_targets {
	struct node_addr *list;
	size_t count, n_members;
};

/* List the targets while the gossip core runs.  The caller frees the list. */
struct probe_targets cluster_list_probe_targets(const struct cluster *c);
/* Send one probe from the local address @from, unless the families differ. */
void cluster_send_probe(struct cluster *c, const struct node_addr *to, const struct ip_addr *from,
			ms_t now);
/* Send a probe from the local address @from to some of the members, and to all other targets. */
void cluster_send_probes(struct cluster *c, const struct probe_targets *targets,
			 const struct ip_addr *from, ms_t now);
/* Fill @ret from a datagram that channel_is_probe_answer() has accepted.  Return: whether it counts. */
bool cluster_read_member_answer(const struct cluster *c, const struct channel_input *in,
				const struct packet_addrs *path, struct member_answer *ret);

/* ---- path-fault.c --------------------------------------------------------------------- */

/* Call cluster_check_path() for each member. */
void cluster_check_all_paths(struct cluster *c);
void cluster_run_path_checks(struct cluster *c, ms_t now);
/* Record a message of node @id, or its answer to a probe, whether or not that answer counts. */
void cluster_note_path_message(struct cluster *c, const struct node_id *id, ms_t now);
void cluster_note_path_answer(struct cluster *c, const struct node_id *id,
			      const struct packet_addrs *path, ms_t now);
/* Return why the path to @m is dead and what to do, or NULL.  Valid until the loop runs again. */
const char *cluster_get_path_fault(const struct cluster *c, const struct member *m);
/*
 * Return {"pending": whether a check of @m, or with NULL of any live member, has no result yet},
 * with the interfaces "in" and "out" of the last answer of @m.
 */
json_t *cluster_path_check_json(struct cluster *c, const struct member *m);
void cluster_clear_paths(struct cluster *c);

/* ---- endpoint-advert-gossip.c ----------------------------------------------------------------- */

/* Create @c->tunnel. */
void cluster_create_tunnel(struct cluster *c);
/* Load and publish the adverts, after the gossip core has started in a cluster with a tunnel. */
void cluster_start_advert_gossip(struct cluster *c);
void cluster_sync_tunnel_on_event(struct cluster *c, const struct event *ev);
/* A node has replied.  If it is a forgotten one, record the time. */
void split_brain_record_node_reply(struct cluster *c, const struct node_id *id);
/* Remove the tunnel peers that were admitted but never became members. */
void cluster_prune_tunnel_peers(struct cluster *c);
/* Apply the advert that a node sent in a handshake. */
void cluster_apply_endpoint_advert(struct cluster *c, const struct node_id *id,
				   const struct endpoint_advert *advert);
/* Apply and save the advert of the member that admitted this node, reached at @ip. */
void cluster_save_admitter_advert(struct cluster *c, const struct node_id *id,
				  const struct endpoint_advert *advert, const struct ip_addr *ip);
/*
 * Append a member's TCP endpoints on the underlay to @list, which has @n entries.  Return: the new
 * count, at most @max.
 */
size_t cluster_append_member_endpoints(const struct cluster *c, const struct member *m,
				       struct node_addr *list, size_t n, size_t max);
/* As cluster_append_member_endpoints(), for the member that admitted this node. */
size_t cluster_append_admitter_addrs(const struct cluster *c, struct node_addr *list, size_t n,
				     size_t max);

/* ---- key-rotation.c ------------------------------------------------------------------ */

void cluster_apply_stored_keyring(struct cluster *c);
void cluster_update_keyring_on_event(struct cluster *c, const struct event *ev);
void cluster_rekey_if_isolated(struct cluster *c);
ms_t cluster_rekey_deadline(const struct cluster *c);
void cluster_rekey_if_due(struct cluster *c, ms_t now);
/* With a tunnel: handshake with the configured seeds, which yields their current adverts. */
void cluster_rekey_from_seeds(struct cluster *c);
void cluster_track_unknown_key_frames(struct cluster *c, enum channel_verdict verdict, ms_t now);
int cluster_require_admitter(const struct cluster *c, struct err *e);
/* Key rotation, for admitters.  Return: 0; errors of keyring_version_*(), definitions_add(). */
int cluster_keyring_add_key(struct cluster *c, struct err *e);
int cluster_keyring_set_primary(struct cluster *c, struct err *e);
int cluster_keyring_remove_old_key(struct cluster *c, struct err *e);

/* ---- join.c ------------------------------------------------------------------ */

extern const struct join_handshake_ops cluster_admit_ops;

void cluster_start_join(struct cluster *c);
void cluster_end_name_reservation(struct cluster *c, const struct profile *p);

/* ---- status.c ---------------------------------------------------------------- */

/* Log the event for operators. */
void cluster_log_event(const struct cluster *c, const struct event *ev);
void cluster_register_status(struct cluster *c);
json_t *cluster_member_json(const struct cluster *c, const struct member *m);
/* As cluster_member_json(), with the member's ranges as "owns". */
json_t *cluster_member_detail_json(const struct cluster *c, const struct member *m);
json_t *cluster_local_node_json(const struct cluster *c); /* name and ID; works without a cluster */

/* ---- owned-ranges-json.c ---------------------------------------------------------------- */

/*
 * List the ranges that @owner allocates from: [{"network": "web", "first": "10.0.0.4", "last": …}],
 * with "space" instead of "network" for VNIs and subnets.  If @owner is NULL, list the ranges that
 * two nodes claim, each with its "node" and whether that is this one ("own").
 */
json_t *cluster_owned_ranges_json(const struct cluster *c, const struct node_id *owner);
/* Implements struct blocks_space_lister; @ctx is the cluster. */
ssize_t cluster_list_used_spaces(void *ctx, struct grant_id **ret);

/* ---- pending-calls.c ----------------------------------------------------------------- */

/* Complete @call when this node has joined, or has left. */
void cluster_defer_join_reply(struct cluster *c, struct control_call *call);
void cluster_defer_leave_reply(struct cluster *c, struct control_call *call);
/*
 * Complete @call when all other nodes have agreed to forget @id.  That may never happen, so the
 * client needs its own timeout.
 */
void cluster_defer_forget_reply(struct cluster *c, struct control_call *call,
				const struct node_id *id);
/* Complete the pending join call.  @failure: NULL on success.  Return: whether there was one. */
bool cluster_complete_join_call(struct cluster *c, const struct err *failure);
void cluster_complete_leave_call(struct cluster *c, const struct err *failure);
void cluster_complete_forget_calls(struct cluster *c, const struct node_id *id);
void cluster_fail_forget_calls(struct cluster *c);

/* ---- method-params.c ---------------------------------------------------------------- */

/*
 * Resolve the "node" parameter: a name, an ID, or a unique ID prefix.  If several nodes share the
 * name, choose the live one, or with @prefer_dead the dead one.  Return: 0 or -EINVAL.
 */
int cluster_find_node_from_params(const struct cluster *c, const struct jnode *params,
				  bool prefer_dead, const struct member **ret, struct err *e);

#define CLUSTER_KEY_LEN 32 /* of an Ed25519 public key or seed */

/*
 * Parse the optional parameter @name, a key in hexadecimal.  @given: whether it is present.
 * Return: 0 or -EINVAL.
 */
int cluster_parse_key_param(const struct jnode *params, const char *name,
			    uint8_t ret[CLUSTER_KEY_LEN], bool *given, struct err *e);

/* ---- the control socket -------------------------------------------------------------- */

#define CLUSTER_TAG_KEY "tag" /* in STORE_CLUSTER: the text of cluster.tag */

extern const struct control_method cluster_join_methods[], cluster_node_methods[],
	cluster_key_methods[], cluster_token_methods[], cluster_path_methods[];

void cluster_register_rpc_methods(struct cluster *c);
void cluster_handle_node_forget(void *ctx, struct control_call *call, const struct jnode *params);
/* Restore the drain flag that the previous process stored. */
void cluster_load_drain_flag(struct cluster *c);
/* Publish this node's flags: whether it is drained, and whether it holds the cluster key. */
void cluster_publish_node_flags(struct cluster *c);

#endif
