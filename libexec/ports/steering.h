/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * steering - deliver IPv6 clients of published TCP ports to the relay with an sk_lookup program
 *
 * The program makes the selection of the chains relay_select and relay_outside (ruleset-relay.c),
 * but runs only when the host looks for a listener, so forwarded packets cost nothing.  It cannot
 * read nftables' sets or routes: the parent copies them into its maps whenever they change.
 *
 * The program also runs for other tools' socket lookups in prerouting, such as `-m socket`.  So it
 * takes neither packets that are routed nor those that DNAT is about to translate.
 */
#ifndef STEERING_H
#define STEERING_H

#include <stddef.h>
#include <stdint.h>

#include "lib/firewall/coexist/forward-drop-search.h"

struct nl;
struct nlmsghdr;

/* The keys that one of the maps has, sorted. */
struct map_keys {
	struct map_key *list;
	size_t count, capacity;
};

struct steering {
	/* Descriptors; -1: none.  Without the program, only the copy of the sets is kept. */
	int program_fd, bpf_link, ports_map, addresses_map, internal_net_bridges_map;
	int route_events_fd; /* readable when steering_refresh() should run */
	struct map_keys local_routes, internal_net_bridges;
	bool is_filtered;
	bool sets_stale, internal_net_bridges_stale, routes_stale;
	bool awaits_internal_net_bridge; /* an internal network's bridge does not exist yet */
	int bpf_map_error;		 /* of a map update; the program must not be used then */
	size_t n_relayed_ports;		 /* elements of the relay's sets */
	size_t n_tproxy_only_ports;	 /* of these, those that only tproxy can serve */
	size_t n_single_address_ports;	 /* and those of one address, which need tproxy too */
	/* for TCP and UDP, by port: a bit for each set that has it */
	uint8_t set_bits_by_port[2][1 << 16];
};

void steering_init(struct steering *s);
/*
 * Load the program for the listeners of the host's own and of outside clients.  Return: 0, or a
 * negative errno: it needs Linux 5.17 and CAP_BPF.
 */
int steering_load(struct steering *s, int local_listener, int outside_listener);
/* Close the descriptors, which detaches the program unless another process has them too. */
void steering_close(struct steering *s);

/* Take a notification of nftables about table inet heddle; NULL if some were lost. */
void steering_note_event(struct steering *s, const struct nlmsghdr *nlh);
/* Read what the notifications have left open, and the host's addresses if they have changed. */
void steering_refresh(struct steering *s, struct nl *nft, struct nl *route_nl);
void steering_set_forward_filter(struct steering *s, bool is_filtered);

/* Attach the program if it is loaded and its maps are complete.  Return: whether it is attached. */
bool steering_attach(struct steering *s);
void steering_detach(struct steering *s);

#endif
