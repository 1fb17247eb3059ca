/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * why - diagnose a failing connection, step by step along the packet's path
 *
 * Each step is a function over struct why.  The first one that explains the failure ends the
 * diagnosis by calling why_blame() with a cause.  `heddle doctor` uses the same table of causes
 * (causes.h).
 *
 * A function diagnose_…() returns whether it has ended the diagnosis.  A function note_…() adds a
 * remark to a connection that works.  This header has the state that they share, and each file's
 * own header has its functions.
 *
 * query.c parses the query, and run_diagnosis_steps() in cli/why.c runs the steps in this order:
 *
 *	diagnose_client_links()		client-interfaces.c	the client's interfaces
 *	diagnose_name_resolution()	dns.c			the target's name
 *	diagnose_service_vip()		service-vip.c		the task behind a service's address
 *	diagnose_target_address()	target-address.c	who has the target's address
 *	diagnose_dns_target()		dns.c			a target that is a DNS server
 *	diagnose_target_listener()	target-listeners.c	the program on the target's port
 *	diagnose_with_probe()		probe-result.c		one traced packet
 *
 * If the probe fails, explanations[] in probe-result.c lists the functions that look for the cause,
 * in order.  If no step ends the diagnosis, probe-progress.c reports how far the packet got.
 * verdict.c formats the result.
 */
#ifndef WHY_H
#define WHY_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "host/base/paths.h"
#include "host/inventory/inventory.h"
#include "host/networks/store.h"
#include "host/why/causes.h"
#include "host/why/probe.h"
#include "lib/base/ip.h"
#include "lib/kernel/link.h"

enum why_outcome { WHY_UNDECIDED, WHY_CONNECTS, WHY_FAULT, WHY_UNKNOWN };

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
	const struct host_conf *host_conf;
	struct store store;
	struct attachment_inventory inventory;
	const char *client_arg, *target_arg; /* as given on the command line */
	char target_host[256];		     /* of the target: a name or an address */
	int host_netns;			     /* this host's namespace */
	struct why_end_point client, server;
	bool is_client_outside;
	int probe_priority; /* that of heddle-ports, by which the probe gets the relay's source; or 0 */
	struct {
		struct ip_addr client_ip;  /* the simulated client's address; unset: choose one */
		bool is_client_ip_guessed; /* no address was given */
		int netns, host_veth_ifindex; /* its namespace and host-side veth; 0: none */
		int in_ifindex;		      /* ingress ifindex; 0: that of the route to it */
		int expected_reply_ifindex;   /* by which a reply must leave; 0: any */
		/* The target is on a macvlan of the ingress interface, and has this MAC address. */
		bool targets_macvlan_directly;
		bool is_on_overlay;   /* it is on another node of the target's overlay; likewise */
		bool arrives_by_mesh; /* another node forwards it to a service's task */
		uint8_t client_mac[MAC_LEN]; /* with @arrives_by_mesh: that of such a node */
		uint8_t target_mac[MAC_LEN];
		/* the query has named it in place of its published port; 0: no */
		uint16_t container_port;
	} outside_client;
	/* the name's further addresses, in order */
	struct ip_addr other_target_ips[WHY_MAX_ADDRESSES];
	size_t n_other_target_ips;
	struct ip_addr target_ip; /* the destination that the client uses */
	uint16_t target_port;	  /* 0: the port that the target listens on */
	uint8_t proto;
	struct ip_addr dnat_ip; /* the destination after DNAT */
	uint16_t dnat_port;
	bool is_target_service;
	struct {
		char name[128]; /* also if something else has its port on this host */
		char task[128],
			node[65]; /* where the load balancer has sent the probe; "": nowhere */
		size_t n_tasks;
		char container_id[128]; /* of the task that the diagnosis follows; "": none */
		char network[NETWORK_NAME_MAX + 1]; /* "" until the diagnosis looks for a task */
		bool are_all_tasks_starting;
		/* The query has the VIP and a published port, which forwards to this one; 0: no. */
		uint16_t meant_port;
	} service;
	bool is_target_ip_from_dns; /* the address came from a DNS server */
	bool is_from_hosts_file;    /* the address came from the client's /etc/hosts */
	bool is_target_this_host;   /* the destination is an address of this host */
	bool has_listener;	    /* the target port has a listener */
	bool has_other_listener;    /* the server listens on another port or address */
	bool is_listener_unchecked; /* the datagram has reached a container of another node */
	bool is_published_port;	    /* the destination is a published port */
	/* The only address that the port is published on, if that is known. */
	struct ip_addr published_ip;

	struct packet probe_packet;
	bool has_unanswered_dns_query; /* the target is port 53, and has not answered a DNS query */
	bool obeys_input_rules; /* the published port has that flag, and the probe was not translated */
	bool rp_filtered;	/* rp_filter dropped the repeated probe */
	const char *probe_name_in_messages; /* what messages call the probe; NULL: "the packet" */
	enum why_outcome outcome;
	/*
	 * The doctor check that the cause belongs to; NULL: none; WHY_OWN_ROUTE: the client's own
	 * route.
	 */
	const char *doctor_check;
	char cause[1024], fix[1024];
	const char *cause_id; /* the name of its row in causes.inc; NULL: it has none */
	struct fix_traits fix_traits;
	bool blamed_rule_matches_daddr; /* the cause is an administrator's rule that matches the destination */
	bool verbose;
	bool keeps_probes_on_host;   /* drop probes before they leave this host */
	bool is_caller_unprivileged; /* the caller is: hide this host's rules, and ask no engine */
};

/* Ends the diagnosis with a cause: why_blame(w, CAUSE_…, arguments …). Return: true. */
#define why_blame(w, cause, ...)                                                                   \
	why_set_cause_of_row(w, cause, (const char *const[]){ "", ##__VA_ARGS__ })
/* The same for a row whose fix is {1}, where that argument may have other @traits than the row says. */
#define why_blame_as(w, traits, cause, ...)                                                        \
	why_set_cause(w, cause, traits, (const char *const[]){ "", __VA_ARGS__ })
bool why_set_cause(struct why *w, enum cause cause, struct fix_traits traits,
		   const char *const args[]);
bool why_set_cause_of_row(struct why *w, enum cause cause, const char *const args[]);
/* Ends it with the cause and the fix of the diagnosis @other.  Return: true. */
bool why_adopt_cause(struct why *w, const struct why *other);
/* Ends the diagnosis without a cause. @text: what is known, or "". Return: true. */
bool why_set_cause_unknown(struct why *w, const char *text);
/* Ends it as unknown if netd has failed to list the cluster's containers, services or nodes. */
bool diagnose_failed_netd_request(struct why *w);
/* The same, also for an engine.  Call it before a cause that says that no container or service exists. */
bool diagnose_failed_request(struct why *w);
/* Reports that this host is out of its cluster, where all other nodes seem dead. */
bool diagnose_lockout(struct why *w);
/* Prints a step's result, with --verbose only. */
void why_print_verbose(const struct why *w, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));

/* ---- end-points.c ---------------------------------------------------------- */

/* Opens the namespace at path @netns for @point. Return: whether it exists. */
bool why_open_netns(struct why_end_point *point, const char *netns);

/*
 * Iterates over the live attachments of a container, by name or ID. Start with *@cursor = 0; NULL
 * at the end.
 */
const struct inventory_endpoint *next_container_attachment(const struct why *w, const char *name,
							   size_t *cursor);

/* Whether a container asks for heddle's DNS server, whose socket BPF finds on another port. */
bool why_is_heddle_dns_target(const struct why *w);

/* Whether the client is "NAMESPACE/POD" and this host runs heddle's Kubernetes agent. */
bool why_client_is_pod(const struct why *w);

#endif
