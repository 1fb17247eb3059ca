/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * pod-policy-model - compile a cluster's NetworkPolicies into the desired nftables state of one node
 *
 * Theory of operation
 *
 * The caller passes in all pods, namespaces and NetworkPolicies as the watches deliver them. The
 * output is the nftables chains and set elements that this node needs.
 *
 *	an isolated pod   has a chain with the rules of all its policies, and a final drop
 *	a rule            refers to sets of peers and ports (parse.h)
 *	any pod           has an element in each set whose selector matches it
 *
 * Pods with the same policies share a chain, and rules with the same selectors share a set. Adding
 * or removing a pod therefore changes one element in each matching set, however many pods and
 * policies there are.
 *
 * After a change, pod-policy-model.c selects the chains of the local pods again, fills the sets
 * that they refer to, and recomputes the elements of the pods whose chains have changed. Unchanged
 * elements stay in the kernel (nft-element-sync.h).
 *
 * A large chain is prepared in steps, between which the caller commits and serves other events. Its
 * pods keep their previous chains until it is complete, so a change is still atomic for each pod.
 *
 * Until policy_finish_initial_sync(), objects are only collected.
 *
 * A local pod may run before the watch reports it, and after its deletion: `kubectl delete --force`
 * removes the object at once. So a pod has chains from policy_attach_pod() to policy_detach_pod(), whatever
 * the API says meanwhile; until it is reported, they deny everything. hostNetwork pods have no
 * policies and match no selector.
 *
 * A Pod's status can keep an address that another pod has by now. The address then counts only for the
 * Pod that got it last or, in the first list, that started last.
 *
 * This module does no I/O; ruleset.h writes to the kernel.
 */
#ifndef POD_POLICY_MODEL_H
#define POD_POLICY_MODEL_H

#include <jansson.h>
#include <net/if.h>

#include "kubernetes/policy/parse.h"

struct err;

enum policy_kind { POLICY_NAMESPACE, POLICY_POD, POLICY_POLICY, POLICY_KINDS };

/* The nftables chain that filters one direction of a pod's traffic. */
struct policy_chain {
	struct policy_chain *next;
	char name[IFNAMSIZ];	  /* hash of everything its rules depend on */
	char *description;	  /* "ingress of NS: POLICY, …"; NULL: left by a previous process */
	uint32_t skb_priority_id; /* unique among chains; see ruleset.h */
	enum policy_direction direction;
	struct policy_rules allow_rules;
	size_t n_prepared_rules;   /* this many rules have their sets filled, and can be written */
	size_t n_written_rules;	   /* this many are in the kernel, if @exists_in_kernel */
	uint32_t dumped_use_count; /* its use count in the last dump, without the jumps from maps */
	bool is_needed_by_pod;	   /* some pod has it, or waits for it */
	bool exists_in_kernel;	   /* it exists in the kernel */
	bool written_by_this_process; /* this process has written it */
};

/* An interface of a pod. */
struct policy_iface {
	struct policy_iface *next;
	char *attachment_id;	  /* from the plugin; "": known only from the API */
	char host_veth[IFNAMSIZ]; /* host end of the veth; "": none or unknown */
	struct ip_addr ips[2];	  /* IPv4, IPv6; unset: none */
};

enum policy_pod_state {
	POLICY_POD_NEW,	  /* not yet reported by the API: fully isolated */
	POLICY_POD_KNOWN, /* exists in the API */
	POLICY_POD_GONE,  /* deleted from the API, but still attached */
};

/* Pods may share a name: the one in the API, and others that run before or after it. */
struct policy_pod {
	struct hash_node by_name, by_address[2];
	uint64_t
		address_serial; /* orders the changes of @facts.ips; 0: none since the first list */
	struct policy_pod *next;
	char *namespace, *name;
	enum policy_pod_state state;
	struct pod_facts facts;
	struct policy_iface *ifaces;
	bool attached_by_plugin; /* attached by the plugin: ignore the API's addresses, which may be stale */
	bool has_earlier_policies; /* the policies that predate the pod are known */
	bool is_open_while_new[2]; /* by direction: not isolated in the state POLICY_POD_NEW */
	bool br_netfilter_checked; /* br_netfilter is enabled on its bridges, if any (ruleset.h) */
	/* policy_find_bridge_ports() has tried to find its bridge port */
	bool bridge_port_searched;
	struct policy_chain *chains[2]; /* by direction; NULL: not isolated */
	/* differs from @chains while it is being prepared */
	struct policy_chain *desired_chains[2];
	struct element_list elements;
};

struct policy {
	char *own_node_name; /* only this node's pods get chains */
	bool initial_list_done;
	json_t *namespace_labels; /* {name: labels} */
	struct network_policy *policies;
	struct policy_pod *pods;
	struct hash_table pods_by_name;
	struct hash_table pods_by_address[2]; /* running pods of the API, by @facts.ips */
	uint64_t last_address_serial;
	struct policy_sets sets;
	struct policy_chain *chain_list;
	struct nft_element_table elements;
	bool kernel_tables_in_sync;	 /* the kernel's tables are believed to be in sync */
	bool has_written_elements;	 /* elements have been written to the kernel */
	uint64_t n_selector_evaluations; /* number of selector evaluations, for tests */
};

struct policy *policy_model_new(const char *node);
void policy_model_free(struct policy *p);

/**
 * policy_update_kube_object() - add or update an object
 * @object: as the API returns it; references to parts of it are kept
 *
 * Return: 0; -EINVAL for an invalid object. A policy then applies without its invalid rules, a pod
 * is treated as by policy_mark_pod_unreadable(), and a namespace keeps its previous state.
 */
int policy_update_kube_object(struct policy *p, enum policy_kind kind, json_t *object,
			      struct err *e);

/* Remove an object, if it is known. @namespace: NULL if the object is itself a namespace. */
void policy_remove_kube_object(struct policy *p, enum policy_kind kind, const char *namespace,
			       const char *name);

/*
 * Record that a pod's latest version cannot be parsed, so that its labels are unknown. It leaves all
 * sets, and policy_get_effect_on_pod() decides about its chains. An unknown pod stays unknown.
 */
void policy_mark_pod_unreadable(struct policy *p, const char *namespace, const char *name);

/*
 * Declare the initial lists complete, and compute the sets and chains. They are prepared in one
 * step, because the chains of a previous process cannot be kept meanwhile.
 */
void policy_finish_initial_sync(struct policy *p);

/* Whether a pod waits for a chain that is still being prepared. @pod: NULL for any pod. */
bool policy_is_preparing(const struct policy *p, const struct policy_pod *pod);
/* Take one step in each namespace that has such a pod. */
void policy_prepare_next_step(struct policy *p);

enum policy_effect {
	POLICY_IGNORES,
	POLICY_ISOLATES, /* it may select an unreadable pod, so none of its rules applies */
	POLICY_APPLIES,
};

/* Return: what a policy does to one direction of a pod's traffic. */
enum policy_effect policy_get_effect_on_pod(const struct network_policy *np,
					    const struct policy_pod *pod,
					    enum policy_direction direction);

/* Return: the pod of this name that exists in the API, or NULL. */
struct policy_pod *policy_find_pod(const struct policy *p, const char *namespace, const char *name);
/* Return: the pod with this address, or NULL. Ignores hostNetwork and terminated pods. */
const struct policy_pod *policy_find_pod_by_ip(const struct policy *p, const struct ip_addr *ip);
/* Whether the selectors of a POLICY_PODS set match a pod. */
bool policy_set_selects_pod(const struct policy *p, const struct policy_set *s,
			    const struct policy_pod *pod);

/* ---- local pods ------------------------------------------------------------ */

/* A pod's interface as the plugin reports it. All strings are borrowed. */
struct policy_attachment {
	const char *iface_id; /* unique per interface; differs between sandboxes of one pod */
	const char *namespace, *pod_name;
	const char *uid;       /* pod UID from the container runtime; NULL: unknown */
	const char *host_veth; /* host end of the veth; NULL: none */
	struct ip_addr ips[2]; /* IPv4, IPv6; unset: none */
};

/*
 * Add an interface to a local pod, or update its addresses. Any other local pod that had one of the
 * addresses is taken to have terminated.
 */
void policy_attach_pod(struct policy *p, const struct policy_attachment *a);

/* Remove an interface, if it is known. */
void policy_detach_pod(struct policy *p, const char *namespace, const char *id);

/* The pod that has an interface of this id, or NULL. */
struct policy_pod *policy_find_pod_by_iface(const struct policy *p, const char *namespace,
					    const char *id);
/* Whether the API has reported the pod that has this interface. */
bool policy_is_pod_reported(const struct policy *p, const char *namespace, const char *id);

/* Set the bridge port of the interface with this address, unless the plugin has reported it. */
void policy_record_pod_bridge_port(struct policy *p, const struct ip_addr *ip, const char *port);

/* ---- for ruleset.c ---------------------------------------------------------------------------- */

/* Record that the kernel has this chain. One that only a previous process used is marked unused. */
void policy_mark_chain_installed(struct policy *p, const char *name, uint32_t use_count);

/* Free the chains and sets that are neither needed nor in the kernel. */
void policy_free_unused_chains_sets(struct policy *p);

#endif
