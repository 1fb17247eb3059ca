/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * why - diagnose a failing connection, step by step along the packet's path
 *
 * Each step is a function over struct why.  The first one that explains the failure ends the
 * diagnosis by calling why_blame() with a cause.  `heddle doctor` uses the same table of causes.
 *
 *	arguments-and-output.c		parses the query; formats causes and the verdict
 *	dns.c				name resolution, as the client does it
 *	confined-file-read.c		files that a container controls
 *	read-file-run-command.c		files and commands of the host
 *	container-inventory.c		the containers of all engines, also stopped and remote ones
 *	container-state.c		causes in a container's state and networks
 *	compose-fix.c			fixes for Compose's containers, as keys of compose.yaml
 *	client-interfaces.c		the client's interfaces
 *	address-owner.c			the attachment, container or network that has an address
 *	service-vip.c			the task behind a service's address
 *	route.c				routes to the target and back
 *	neighbour-table.c		ARP and neighbour discovery
 *	host-port.c			a port of this host: its DNAT target, or who should publish it
 *	subnet-overlap.c		a container network that hides a LAN from this host
 *	ipv6-port-relay.c		IPv6 clients that heddle-ports relays to an IPv4-only container
 *	target-listeners.c		the program on the target's port
 *	probe.c				the traced probe, and the simulated external host
 *	probe-result.c			what a reply or a timeout means
 *	drop-counters.c			drops that nftrace cannot show
 *	mtu-black-hole.c		paths that drop large packets
 *	blame-rule.c			the rule that drops the probe, its owner, and a narrow fix
 *	remote-node.c			a target on another host of the cluster
 *	indirect-node-path.c		why there is no direct path to that host
 *	tcp-handshake.c			a complete TCP connection, for --connect
 *	probe-progress.c		how far the packet got, when no probe shows a cause
 *	kubernetes-pod-query.c		queries about pods, which heddle's agent answers
 *	incomplete-attachment.c		what CHECK finds missing, and which repair restores it
 *	probes-for-doctor-and-users.c	the probes of `heddle doctor` and heddle-users
 */
#ifndef WHY_H
#define WHY_H

#include <jansson.h>
#include <net/if.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "host/networks/store.h"
#include "host/inventory/inventory.h"
#include "host/base/paths.h"
#include "lib/base/err.h"
#include "lib/base/ip.h"
#include "lib/firewall/nft-trace.h"

struct inventory_item;
struct why;
struct why_end_point;

/* ---- causes -------------------------------------------------------------------------------------- */

/*
 * Each row of causes.inc has the name of doctor's check, a message and a suggested fix.  Both texts
 * can contain placeholders:
 *
 *	{1} … {9}			the arguments given with the cause
 *	{client} {server} {host} {ip}	from the query of `heddle why`
 *	{port} {proto} {target}
 *	{vxlan}				the UDP port of this host's VXLAN devices
 *
 *	{in-client} {in-server}		the command that enters its namespace
 *
 * A fix that begins with a lower-case letter is a command.  Its arguments are shell-quoted, unless
 * the whole fix is {1}.
 */
enum cause {
#define CAUSE(name, check, sentence, fix) CAUSE_##name,
#define WARN(name, check, sentence, fix)  CAUSE_##name,
#define NOTE(name, check, sentence, fix)  CAUSE_##name,
#include "host/why/causes.inc"
#undef CAUSE
#undef WARN
#undef NOTE
};

extern const struct cause_row {
	const char *check; /* name of doctor's check; NULL: the running one */
	const char *message, *fix;
	const char *severity; /* "error"; "warning": nothing is broken yet; "note": advice */
} causes[];

/*
 * Expands the message of @cause, or its suggested fix. @w: NULL when called by doctor. @args: the
 * values of {1} … {9}, from index 1. Return: owned by the caller.
 */
char *cause_format_message(enum cause cause, bool fix, const struct why *w,
			   const char *const args[]);
/* Likewise for any @text.  @quoted: shell-quote the values.  Return: owned by the caller. */
char *cause_expand_text(const char *text, bool quoted, const struct why *w,
			const char *const args[]);
/*
 * The fix of @cause as a change to compose.yaml, if it is about a container of Compose.  Of @w,
 * doctor needs only env, store and usage.  Return: owned by the caller; NULL: the usual fix applies.
 */
char *compose_format_fix(enum cause cause, const struct why *w, const char *const args[]);
/*
 * The command prefix that enters the namespace of @at, such as "ip netns exec web "; "" for the
 * host. Valid until the next call.
 */
const char *netns_exec_prefix(const struct why *w, const struct why_end_point *at);
/* Format a number or an address for @args. The results share a ring of 16 static buffers. */
const char *cause_arg_int(long long number);
const char *cause_arg_ip(const struct ip_addr *ip);

/* ---- probe packets --------------------------------------------------------- */

#define PACKET_NAMESPACES 3
#define PACKET_DEVICES	  2
#define PACKET_PASSED	  16 /* the first ones are kept */
#define PACKET_CHAINS	  32 /* likewise */

#define TRACE_WAIT_MS 300 /* time to trace a probe that expects no reply */

enum packet_reply {
	PACKET_SILENT,
	PACKET_ACCEPTED,  /* SYN-ACK */
	PACKET_REFUSED,	  /* RST */
	PACKET_REPORTED,  /* by ICMP: @icmp */
	PACKET_UNSENT,	  /* @error is why */
	PACKET_DELIVERED, /* a UDP or contained probe that no rule dropped */
};

struct packet {
	/* Input, set by the caller. */
	struct ip_addr to;
	uint16_t port;
	uint16_t own_port;     /* source port, even if in use; 0: a free one */
	struct ip_addr own_ip; /* source address; unset: chosen by routing */
	uint8_t proto;	       /* IPPROTO_TCP, IPPROTO_UDP */
	size_t data;	       /* payload bytes */
	unsigned int ms;       /* timeout for the reply */
	/* The network namespaces to trace it in: the sender's, this host's, the target's. */
	int namespaces[PACKET_NAMESPACES];
	size_t n_namespaces;
	bool ends_here;	       /* the target is in the last namespace */
	bool keep_on_host;     /* drop the probe before it leaves this host */
	bool simulated_sender; /* simulated sender: drop the reply before it leaves this host */
	/* Host interfaces whose netdev and bridge rules are traced too; "": none. */
	char devices[PACKET_DEVICES][IFNAMSIZ];
	/* Called once tracing is set up, before the probe is sent; may be NULL. */
	void (*ready)(void *ctx, const struct trace_packet *p);
	void *ctx;

	int failure; /* set by diagnose_with_probe(): negative errno of why_send_probe() */
	/* Output of why_send_probe(). */
	enum packet_reply reply;
	int error;
	struct ip_addr from;
	uint16_t from_port;
	unsigned int mtu; /* of the sender's route */
	struct {
		uint8_t type, code;
		struct ip_addr by;
	} icmp;
	struct trace_drop drop; /* its namespace is an index into the array above */
	struct trace_drop passed[PACKET_PASSED]; /* host rules that matched without dropping */
	size_t n_passed;
	struct trace_drop chains[PACKET_CHAINS]; /* other programs' chains that it traversed */
	size_t n_chains;
	bool seen[PACKET_NAMESPACES];
	/* Addresses after NAT, as last traced in the host's namespace. */
	struct ip_addr last_from, last_to;
	uint16_t last_port;	  /* destination port */
	uint16_t tunnel_port;	  /* this host's VXLAN port */
	bool tunneled;		  /* this host encapsulated it in VXLAN */
	char out[IFNAMSIZ];	  /* egress interface; "": it did not leave */
	char reply_in[IFNAMSIZ];  /* ingress interface of the reply; "": no reply */
	char reply_out[IFNAMSIZ]; /* egress interface of the reply; "": none */
	double reply_ms;
};

/*
 * Sends the probe, and waits for a reply, a drop or the timeout. Return: 0, or a negative errno if
 * it cannot be traced.
 */
int why_send_probe(struct packet *p, struct err *e);

/*
 * The source address that routing selects for @to; sends nothing. @ret_mtu: the route's MTU, 0 if
 * unknown; may be NULL. Return: 0, or the negative errno of connect() if there is no route.
 */
int why_find_source_address(const struct ip_addr *to, uint16_t port, struct ip_addr *ret,
			    unsigned int *ret_mtu);

/* ---- the query ------------------------------------------------------------- */

enum why_end { WHY_OPEN, WHY_CONNECTS, WHY_FAULT, WHY_UNKNOWN };

#define WHY_STATUS_UNKNOWN 2 /* exit status: no cause is known */

/* The client or the server of a connection. */
struct why_end_point {
	char name[128];	     /* for messages: "web", "this host", "192.0.2.1" */
	char netns_name[64]; /* its name in `ip netns`; "": none */
	int netns;	     /* open descriptor; -1: not on this host */
	pid_t pid;	     /* a process with the container's files; 0: not known */
	bool is_container;   /* with a network namespace of its own */
};

/* The client routes the probe via an interface of its own, such as a VPN's. */
#define WHY_OWN_ROUTE "own-way"

#define WHY_MAX_ADDRESSES 8 /* addresses kept for one name */

struct why {
	const struct host_paths *env;
	struct store store;
	struct attachment_inventory inventory;
	const char *from, *target; /* as given on the command line */
	char host[256];		   /* of the target: a name or an address */
	int self;		   /* this host's namespace */
	struct why_end_point client, server;
	bool from_outside;
	struct {
		struct ip_addr ip; /* its address; unset: choose one */
		bool is_guessed;   /* no address was given */
		int netns, index;  /* its namespace and host-side veth; 0: none */
		int in_ifindex;	   /* ingress ifindex; 0: that of the route to it */
	} outside;
	struct ip_addr others[WHY_MAX_ADDRESSES]; /* the name's further addresses, in order */
	size_t n_others;
	struct ip_addr ip; /* the destination that the client uses */
	uint16_t port;	   /* 0: the port that the target listens on */
	uint8_t proto;
	struct ip_addr dnat_ip; /* the destination after DNAT */
	uint16_t dnat_port;
	bool is_service;
	bool from_dns;	 /* the address came from a DNS server */
	bool from_hosts; /* the address came from the client's /etc/hosts */
	bool to_host;	 /* the destination is an address of this host */
	bool listens;	 /* the target port has a listener */
	bool published;	 /* the destination is a published port */

	struct packet packet;
	bool rp_filtered; /* rp_filter dropped the repeated probe */
	const char *lost; /* what messages call the probe; NULL: "the packet" */
	enum why_end end;
	/*
	 * The doctor check that the cause belongs to; NULL: none; WHY_OWN_ROUTE: the client's own
	 * route.
	 */
	const char *area;
	char cause[1024], fix[512];
	bool verbose;
	bool keep_on_host; /* drop probes before they leave this host */
	bool hide_rules;   /* hide this host's rules from the user */
};

/* Ends the diagnosis with a cause: why_blame(w, CAUSE_…, arguments …). Return: true. */
#define why_blame(w, cause, ...) why_set_cause(w, cause, (const char *const[]){ "", ##__VA_ARGS__ })
bool why_set_cause(struct why *w, enum cause cause, const char *const args[]);
/* Ends the diagnosis without a cause. @text: what is known, or "". Return: true. */
bool why_set_cause_unknown(struct why *w, const char *text);
/* Prints a step's result, with --verbose only. */
void why_print_verbose(const struct why *w, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));

/* A file's text, "" if it cannot be read.  @ret_len: may be NULL.  Return: owned by the caller. */
char *why_read_file(const char *path, size_t *ret_len);
/*
 * Runs a program. Return: its output, owned by the caller; NULL if it fails, or if it is docker and
 * dockerd is not running.
 */
char *why_run_command(const char *const argv[]);

/* Parses the target, and opens the client. Return: 0, or a negative errno if either is invalid. */
int why_parse_query(struct why *w, struct err *e);
/* Parses only the target: host, port and protocol. */
int why_parse_target(struct why *w, struct err *e);
/* Opens the namespace at path @netns for @point. Return: whether it exists. */
bool why_open_netns(struct why_end_point *point, const char *netns);

/* The verdict as {"result", "cause", "cure", "sentence"}. Return: owned by the caller. */
json_t *verdict_to_json(const struct why *w);
/* Prints such a verdict. Return: EXIT_SUCCESS, EXIT_FAILURE or WHY_STATUS_UNKNOWN. */
int verdict_print(json_t *answer, bool json);

/* Whether the client is "NAMESPACE/POD" and this host runs heddle's Kubernetes agent. */
bool why_client_is_pod(const struct why *w);
/* Has the agent answer the whole query. Return: 0, or a negative errno. */
int why_query_pod_agent(struct why *w, struct err *e);

/* ---- steps. Return: whether the diagnosis has ended ------------------------ */

bool diagnose_client_links(struct why *w); /* are the client's interfaces up? */
bool diagnose_name_resolution(struct why *w);
bool diagnose_service_vip(struct why *w);
bool diagnose_target_address(struct why *w);  /* who has the target address? */
bool diagnose_target_listener(struct why *w); /* does a program listen there? */
bool diagnose_with_probe(struct why *w);      /* sends the probe, and interprets the result */

bool diagnose_host_port(struct why *w);		 /* for a port of this host */
bool diagnose_full_tcp_handshake(struct why *w); /* --connect: the server sees this connection */

/* Without a cause, reports how far the probe got and what is ruled out. Return: true. */
bool report_probe_progress(struct why *w);
/* After a failure: a container has the name, but it has resolved to another address. */
bool diagnose_shadowed_name(struct why *w);
/* An attachment of the container lacks something that `heddle repair` restores. */
bool diagnose_incomplete_attachment(struct why *w, const char *container);

/* @ip is on a LAN of this host, which routes it to a container bridge instead. */
bool diagnose_lan_overlap(struct why *w, const struct ip_addr *ip);
/* A container bridge has the address of the router that leads to the target. */
bool diagnose_gateway_overlap(struct why *w);

/* ---- containers of engines (container-inventory.h).  Return: whether a cause was found, unless noted ------- */

/* Return: NULL if the client is no container. */
const struct inventory_item *why_get_client_container(const struct why *w);
/* Return: "docker", "podman" or "heddle", whose commands manage that container. */
const char *why_get_container_engine(const struct why *w, const struct why_end_point *point);
/*
 * Finds w->from in the inventory.  Return: 0, with a cause if it does not run; -ENOENT without a
 * message; -ENOTUNIQ.
 */
int why_open_client_container(struct why *w, struct err *e);
bool diagnose_stopped_container(struct why *w, const struct inventory_item *c);
/* For a target that does not answer: in a crash loop it runs only for moments.  @c may be NULL. */
bool diagnose_container_restart_loop(struct why *w, const struct inventory_item *c);
/* Return: whether a stopped container exited cleanly, so that starting it should work. */
bool container_exited_cleanly(const struct inventory_item *c);
bool diagnose_no_network(struct why *w);
/* All networks of the client are internal. */
bool diagnose_internal_network(struct why *w);
/* Client and server share no network.  @owner, @chain: of the rule that drops; NULL: heddle's. */
bool diagnose_network_isolation(struct why *w, const char *owner, const char *chain);
/* Why the client cannot resolve w->host, which is a name of @c. */
bool diagnose_container_name_lookup(struct why *w, const struct inventory_item *c);

/* It connects to a container, but the client's HTTP requests would go to a proxy. */
void note_http_proxy(struct why *w);

/* The last start of @c failed because of a port of the host. */
bool diagnose_port_in_use(struct why *w, const struct inventory_item *c);
/* It connects, but a container that requests this port of the host could not start. */
void note_port_conflict(struct why *w);
/* Return: the only container within the client's reach that listens on w->port, or NULL. */
const struct inventory_item *find_listening_container(const struct why *w);

/* ---- helpers of the steps -------------------------------------------------- */

/* After w->packet to this host was not translated.  @ret_ip: where it is relayed to; unset: it is not */
bool diagnose_ipv6_relay(struct why *w, struct ip_addr *ret_ip, uint16_t *ret_port);

/*
 * Initializes w->packet as the client would send it, traced in the client, the host and the server.
 */
void why_prepare_probe(struct why *w);

/*
 * Sends one DNS query from @netns. Return: DNS_OK if it has an answer, another RCODE, or
 * -ETIMEDOUT.
 */
int why_query_dns_server(int netns, const struct ip_addr *server, const char *name, int family);
/*
 * The address for ":8080": the source address of the default route, or else the host's first one.
 * Return: whether the host has one of @family.
 */
bool why_find_host_address(const struct why *w, uint8_t family, struct ip_addr *ret);
bool why_service_exists(const struct why *w, const char *name);

/*
 * Iterates over the live attachments of a container, by name or ID. Start with *@at = 0; NULL at
 * the end.
 */
const struct inventory_endpoint *next_container_attachment(const struct why *w, const char *name,
							   size_t *at);
/* An attachment that is in use and has the address; NULL: none. */
const struct inventory_endpoint *find_attachment_by_ip(const struct why *w,
						       const struct ip_addr *ip);
/* The network of this host or of the cluster that has the address in a subnet; NULL: none. */
const struct network *find_network_by_ip(const struct why *w, const struct ip_addr *ip);
/* Whether a host interface of @kind has @ip or, unless @same, an address in its subnet. */
bool host_has_link_for_ip(const char *kind, const struct ip_addr *ip, bool same);
/* Opens the container of any engine that has @ip. Return: whether there is one. */
bool find_container_by_ip(const struct why *w, const struct ip_addr *ip, struct why_end_point *ret);
/* The client's egress interface for the target. Return: whether it has a route. */
bool find_client_egress_link(const struct why *w, struct link *ret);
/* Whether engines give containers interfaces of this kind; a VPN makes others. */
bool is_engine_link_kind(const char *kind);
/* This host routes the target's subnet via another interface than its bridge. */
bool diagnose_route_conflict(struct why *w);
/* A UDP server on the wildcard address would reply from another address than the query's. */
bool diagnose_udp_reply_source(struct why *w);
/* A LAN client connects: notes if clients behind the router would fail, by asymmetric routing. */
void note_asymmetric_routing(struct why *w);
/* The port is published, but the probe was not DNATed to its container. */
bool diagnose_missing_dnat(struct why *w);

/* The target's MAC address in the client's neighbour table.  Return: owned by the caller; "": none. */
char *neighbour_get_mac(const struct why *w);
/* The client's neighbour entry has another MAC address than the target's; or resolution fails. */
bool diagnose_wrong_neighbour_mac(struct why *w);
bool diagnose_neighbour_failure(struct why *w);

/* Repeats the probe, and reports a rule of iptables-legacy or a qdisc whose drop counter grew. */
bool reprobe_with_drop_counters(struct why *w);
/* Reports rp_filter as the cause, if it dropped that repeated probe. */
bool diagnose_rp_filter(struct why *w);
/* The probe connects, but large packets are lost. */
bool diagnose_mtu_black_hole(struct why *w);

/* Explains why this host does not forward the probe, although no rule drops it. */
bool diagnose_forwarding_route(struct why *w);
bool diagnose_missing_host_route(struct why *w);
/* The probe left via another interface than the one on the target's subnet, such as a VPN's. */
bool diagnose_wrong_egress(struct why *w);

/* ---- listening sockets ----------------------------------------------------- */

struct port_listeners {
	bool any;		 /* a listener matches the port and address */
	bool exact;		 /* it is bound to exactly that address */
	bool full;		 /* its accept queue is full */
	struct ip_addr loopback; /* of a listener on this port; unset: none */
	bool elsewhere;		 /* the port has a listener on another address */
	uint16_t others[8];	 /* other ports at this address */
	size_t n_others;
};

/* Looks for listeners on @port and address @at in @netns. Return: 0 or a negative errno. */
int why_find_listeners(int netns, uint8_t proto, uint16_t port, const struct ip_addr *at,
		       struct port_listeners *ret, struct err *e);
/* The processes in a namespace.  @ret: owned by the caller, free().  Return: how many. */
size_t why_list_netns_pids(int netns, pid_t **ret);

/* ---- firewall rules -------------------------------------------------------- */

/* Reports the rule or chain policy in w->packet.drop as the cause. */
bool diagnose_dropping_rule(struct why *w);
/*
 * Likewise for a rule that drops the ICMP error of path MTU discovery. @bytes: the size that
 * passes.
 */
bool diagnose_dropped_pmtu_icmp(struct why *w, unsigned int bytes);
/* Report a rule that applies SNAT, DNAT or notrack to the probe. */
bool diagnose_snat(struct why *w);
bool diagnose_dnat(struct why *w, enum cause cause);
bool diagnose_notrack(struct why *w);
/* Another program's DNAT rule takes the port that @container publishes. */
bool diagnose_hijacked_port(struct why *w, const char *container);
/* It connects from a guessed address: notes a rule on the way that drops by source address. */
void note_source_blocklist(struct why *w);
/* Whether a rule of another program dropped @p.  @ret: receives @p->drop. */
bool is_dropped_by_foreign_rule(const struct packet *p, struct trace_drop *ret);
bool is_iptables_chain(const struct trace_drop *d);
/*
 * The start of a command that inserts a rule into the chain of @d, such as "iptables -I FORWARD".
 * Return: owned by the caller.
 */
char *format_insert_rule_command(const struct trace_drop *d);
/*
 * A command that accepts only this connection. @inside: from netns_exec_prefix(), or "" for the host.
 * Return: owned by the caller.
 */
char *suggest_accept_rule(const struct why *w, const struct trace_drop *d, const char *inside);

/* ---- other hosts of the cluster ------------------------------------------------------------------ */

/*
 * Diagnoses a target on another node, with netd's help. @bytes: the largest packet that arrives
 * there; 0 if none does.
 */
bool diagnose_remote_target(struct why *w, unsigned int bytes);
/* The connection works: notes why the path to the target's node is not direct, if it is not. */
void note_indirect_path(struct why *w);
/* w->host is a container of @node, which the cluster has declared dead. */
bool diagnose_dead_node(struct why *w, const char *node);
/* A rule of this host dropped w->packet inside the tunnel to that host. */
bool diagnose_dropped_vxlan(struct why *w);

struct path_view {
	json_t *list;	     /* response to path.list */
	bool by_udp, by_tcp; /* some node is reached directly that way */
	struct {
		bool tried, found;
		struct trace_drop drop;
	} rules[2]; /* 0: unsolicited packets; 1: replies to this host's */
};

/*
 * Loads netd's paths. Return: whether the cluster has a tunnel. Call node_paths_clear() in either case.
 */
bool node_paths_load(const struct host_paths *env, struct path_view *ret);
void node_paths_clear(struct path_view *v);
/* Whether no packet reaches @node by any path. */
bool node_has_no_path(const json_t *node);
/*
 * Explains why @node, an item of @v->list, has no direct path. @ret: zeroed by the caller; receives
 * the cause. Return: whether a cause was found.
 */
bool diagnose_indirect_path(struct path_view *v, const json_t *node, struct why *ret);

/* ---- the simulated external host, and probes for doctor and heddle-users --- */

/*
 * Creates a simulated external host with address @ip in w->outside. It lasts until why_release_namespaces() or
 * exit. Return: 0; -ENETUNREACH if this host has no route to @ip; another negative errno.
 */
int simulated_host_create(struct why *w, const struct ip_addr *ip, struct err *e);
void simulated_host_destroy(struct why *w);
struct ip_addr simulated_host_ip(uint8_t family); /* a documentation address */
/* Another address in the subnet of @own; simulated_host_ip() if the subnet has no room. */
struct ip_addr pick_lan_neighbour_ip(const struct ip_addr *own);

/*
 * why_probe_egress() - whether a container reaches what is outside of this host
 * @inventory, @store:	borrowed
 * @ret:		the result; release it with why_release_namespaces()
 *
 * The packet is dropped after this host's last rule, so it does not leave.
 *
 * Return: 0 or a negative errno; -EAFNOSUPPORT if the container has no address of that family.
 */
int why_probe_egress(const struct host_paths *env, const struct store *store,
		     const struct attachment_inventory *inventory,
		     const struct inventory_endpoint *from, uint8_t family, struct why *ret,
		     struct err *e);
/* Whether a UDP datagram reaches a local socket. @netns: the target's path; NULL: this host. */
int why_probe_udp(const struct host_paths *env, const struct store *store,
		  const struct attachment_inventory *inventory,
		  const struct inventory_endpoint *from, const struct ip_addr *to, uint16_t port,
		  const char *netns, struct why *ret, struct err *e);
/**
 * why_probe_user_connection() - whether a container of an ordinary user reaches a target
 * @inventory:	the user's containers alone: all others are machines like any other
 * @to:		of @inventory; NULL: the target is none of them
 * @query:	with ip, port, proto, host and target
 * @ret:	as why_probe_egress(); it may be @query
 */
int why_probe_user_connection(const struct host_paths *env, const struct store *store,
			      const struct attachment_inventory *inventory,
			      const struct inventory_endpoint *from,
			      const struct inventory_endpoint *to, const struct why *query,
			      struct why *ret, struct err *e);
void why_release_namespaces(struct why *w);

#endif
