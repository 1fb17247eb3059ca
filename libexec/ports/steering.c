/* SPDX-License-Identifier: GPL-2.0-or-later */
/* steering - see steering.h. */
#include "libexec/ports/steering.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/filter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/bpf.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/names/zone-file.h"

#define LOOPBACK_INDEX 1
#define MAX_ADDRESSES  (1 << 20)
#define MAX_INTERNAL   4096

/* The kinds of clients.  The map `addresses` gives a source's kind, `ports` those that a port takes. */
enum { FROM_HOST = 1, FROM_LINK_LOCAL = 2, FROM_OUTSIDE = 4 };

/*
 * A key of the LPM trie `addresses`.  The prefix of a link-local address includes the interface: a
 * client on another link may have the same address.  The key of `internal` is only @bits.
 */
struct map_key {
	uint32_t bits;
	uint8_t address[16];
	uint32_t ifindex;
};
#define KEY_BITS 160

/* ---- the program --------------------------------------------------------------------------- */

#define KEY		 (-(int)sizeof(struct map_key))
#define AT(member)	 (KEY + (int)offsetof(struct map_key, member))
#define COPY(field, off) INSN_FIELD(2, field), INSN_STORE(2, off)
#define COPY_ADDRESS(field)                                                                        \
	COPY(field[0], AT(address)), COPY(field[1], AT(address) + 4),                              \
		COPY(field[2], AT(address) + 8), COPY(field[3], AT(address) + 12)

/* Older headers lack bpf_sk_lookup.ingress_ifindex, which follows local_port. */
#define READ_INGRESS_INDEX(dst) INSN_READ(dst, 6, offsetof(struct bpf_sk_lookup, local_port) + 4)

static int load_steering_program(const struct steering *s, const int listeners[2])
{
	/* R7: the clients that the port takes; R8: the kind of this one; R9: its interface. */
	const struct bpf_insn select[] = {
		INSN_FIELD(2, family),
		INSN_UNLESS_EQUAL(2, AF_INET6, INSN_PASS),
		INSN_FIELD(2, protocol),
		INSN_UNLESS_EQUAL(2, IPPROTO_TCP, INSN_PASS),
		COPY(local_port, KEY),
		INSN_LOOKUP(s->ports_map, KEY),
		INSN_IF_ABSENT(INSN_PASS),
		INSN_READ(7, 0, 0),

		INSN_SET(2, KEY_BITS),
		INSN_STORE(2, AT(bits)),
		READ_INGRESS_INDEX(9),
		INSN_STORE(9, AT(ifindex)),
		COPY_ADDRESS(local_ip6),
		INSN_LOOKUP(s->addresses_map, KEY),
		INSN_IF_ABSENT(INSN_PASS),
		INSN_READ(2, 0, 0),
		INSN_UNLESS_EQUAL(2, FROM_HOST, INSN_PASS),

		/* The host's own packets arrive on the interface that has their destination. */
		COPY_ADDRESS(remote_ip6),
		INSN_LOOKUP(s->addresses_map, KEY),
		INSN_SET(8, FROM_OUTSIDE),
		INSN_IF_ABSENT(1),
		INSN_READ(8, 0, 0),
		INSN_UNLESS_EQUAL(9, LOOPBACK_INDEX, 1),
		INSN_SET(8, FROM_HOST),
		INSN_AND(7, 8),
		INSN_IF_EQUAL(7, 0, INSN_PASS),

		INSN_STORE(9, KEY),
		INSN_LOOKUP(s->internal_net_bridges_map, KEY),
		INSN_SET(3, 0),
		INSN_IF_EQUAL(8, FROM_HOST, 2),
		INSN_IF_PRESENT(INSN_PASS),
		INSN_SET(3, 1),
	};

	return sk_lookup_load("heddle_ports", select, ARRAY_SIZE(select), listeners, 2);
}

/* ---- maps ---------------------------------------------------------------------------------- */

static void put_entry(struct steering *s, int map, const void *key, uint32_t value)
{
	if (s->program_fd >= 0 && s->bpf_map_error == 0)
		s->bpf_map_error = bpf_map_put(map, key, value);
}

static int compare_keys(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct map_key));
}

static void append_key(struct map_keys *keys, const struct map_key *key)
{
	keys->list = array_grow(keys->list, keys->count, &keys->capacity, sizeof(*keys->list));
	keys->list[keys->count++] = *key;
}

static bool has_key(const struct map_keys *keys, const struct map_key *key)
{
	return keys->count > 0 && bsearch(key, keys->list, keys->count, sizeof(*key), compare_keys);
}

/* Change the keys of @map from @current to @wanted, which it takes over. */
static void replace_keys(struct steering *s, int map, struct map_keys *current,
			 struct map_keys wanted)
{
	if (wanted.count > 0)
		qsort(wanted.list, wanted.count, sizeof(*wanted.list), compare_keys);
	for (size_t i = 0; i < wanted.count; i++)
		if (!has_key(current, &wanted.list[i]))
			put_entry(s, map, &wanted.list[i], FROM_HOST);
	for (size_t i = 0; i < current->count; i++)
		if (!has_key(&wanted, &current->list[i]))
			put_entry(s, map, &current->list[i], 0);
	free(current->list);
	*current = wanted;
}

/* ---- ports --------------------------------------------------------------------------------- */

enum { RELAY4, RELAY6, NEAR6, OUTSIDE4, OUTSIDE6, FORCED6, PORT6, N_SETS };

static const struct nft_set *const port_sets[N_SETS] = {
	[RELAY4] = &ruleset_relay_local4,
	[RELAY6] = &ruleset_relay_local6,
	[NEAR6] = &ruleset_relay_loopback_linklocal6,
	[OUTSIDE4] = &ruleset_relay_external4,
	[OUTSIDE6] = &ruleset_relay_external6,
	[FORCED6] = &ruleset_relay_despite_filter6,
	[PORT6] = &ruleset_port6,
};

#define IN(set) (1 << (set))

/* Return: the kinds of clients that the relay takes at a TCP port which is in @sets. */
static uint32_t select_clients(uint8_t sets, bool is_filtered)
{
	const uint32_t local = (sets & (IN(RELAY6) | IN(NEAR6))) ? FROM_HOST : 0;

	if (!(sets & IN(OUTSIDE6)) || (is_filtered && !(sets & IN(FORCED6))))
		return local;

	/* DNAT leaves clients of a port in PORT6 only if its conditions are host-only, which forces it. */
	if (sets & IN(PORT6) && !(sets & IN(FORCED6)))
		return local | FROM_LINK_LOCAL;
	return local | FROM_LINK_LOCAL | FROM_OUTSIDE;
}

static void set_port_sets(struct steering *s, bool udp, uint32_t port, uint8_t sets)
{
	const uint8_t before = s->set_bits_by_port[udp][port];
	const uint8_t tproxy_sets = udp ? IN(RELAY6) | IN(NEAR6) | IN(OUTSIDE4) | IN(OUTSIDE6)
					: IN(OUTSIDE4);

	if (sets == before)
		return;
	s->set_bits_by_port[udp][port] = sets;
	s->n_relayed_ports += (size_t)(!!(sets & ~IN(PORT6)) - !!(before & ~IN(PORT6)));
	s->n_tproxy_only_ports += (size_t)(!!(sets & tproxy_sets) - !!(before & tproxy_sets));
	if (!udp && select_clients(sets, s->is_filtered) != select_clients(before, s->is_filtered))
		put_entry(s, s->ports_map, &port, select_clients(sets, s->is_filtered));
}

struct set_change {
	struct steering *steering; /* NULL: change @sets */
	uint8_t (*sets)[1 << 16];
	uint8_t bit;
	bool added;
};

/* The key is protocol . port, each padded to four bytes. */
static int apply_element(const struct nft_elem *elem, void *data)
{
	const struct set_change *c = data;
	const bool udp = elem->key.bytes[0] == IPPROTO_UDP;
	const uint32_t port = (uint32_t)(elem->key.bytes[4] << 8 | elem->key.bytes[5]);
	const uint8_t before = c->sets[udp][port];
	const uint8_t sets = c->added ? before | c->bit : before & ~c->bit;

	if (!udp && elem->key.bytes[0] != IPPROTO_TCP)
		return 0;
	if (c->steering)
		set_port_sets(c->steering, udp, port, sets);
	else
		c->sets[udp][port] = sets;

	return 0;
}

static int count_element(const struct nft_elem *, void *data)
{
	++*(size_t *)data;

	return 0;
}

/* These need tproxy: the program selects by port alone, and cannot tell the host's addresses apart. */
static const struct nft_set *const one_address_sets[] = {
	&ruleset_hostport_relay_despite_filter4,
	&ruleset_hostport_relay_local6,
	&ruleset_program_hostport6,
};

static int count_one_address_ports(struct steering *s, struct nl *nft)
{
	size_t n = 0;

	for (size_t i = 0; i < ARRAY_SIZE(one_address_sets); i++) {
		const int r =
			nft_dump_elems_complete(nft, one_address_sets[i], count_element, &n, NULL);

		if (r < 0)
			return r;
	}
	s->n_relayed_ports += n - s->n_single_address_ports;
	s->n_single_address_ports = n;

	return 0;
}

static int read_port_sets(struct steering *s, struct nl *nft)
{
	AUTO_FREE void *sets = xcalloc(1, sizeof(s->set_bits_by_port));
	struct set_change c = { .sets = sets, .added = true };

	for (int i = 0; i < N_SETS; i++) {
		int r;

		c.bit = (uint8_t)IN(i);
		r = nft_dump_elems_complete(nft, port_sets[i], apply_element, &c, NULL);
		if (r < 0)
			return r;
	}
	for (uint32_t port = 0; port <= UINT16_MAX; port++) {
		set_port_sets(s, false, port, c.sets[false][port]);
		set_port_sets(s, true, port, c.sets[true][port]);
	}

	return count_one_address_ports(s, nft);
}

void steering_set_forward_filter(struct steering *s, bool is_filtered)
{
	if (is_filtered == s->is_filtered)
		return;
	s->is_filtered = is_filtered;
	for (uint32_t port = 0; port <= UINT16_MAX; port++)
		if (s->set_bits_by_port[false][port] & IN(OUTSIDE6))
			put_entry(s, s->ports_map, &port,
				  select_clients(s->set_bits_by_port[false][port], is_filtered));
}

void steering_note_event(struct steering *s, const struct nlmsghdr *nlh)
{
	const int type = nlh ? NFNL_MSG_TYPE(nlh->nlmsg_type) : NFT_MSG_DELTABLE;
	struct set_change c = { s, s->set_bits_by_port, .added = type == NFT_MSG_NEWSETELEM };
	const struct nlattr *attr;

	/* These delete elements without a notification for each. */
	if (type == NFT_MSG_DELTABLE || type == NFT_MSG_DELSET)
		s->sets_stale = s->internal_net_bridges_stale = true;
	if (type != NFT_MSG_NEWSETELEM && type != NFT_MSG_DELSETELEM)
		return;
	mnl_attr_for_each(attr, nlh, sizeof(struct nfgenmsg)) {
		if (mnl_attr_get_type(attr) != NFTA_SET_ELEM_LIST_SET)
			continue;
		s->internal_net_bridges_stale |=
			strcmp(mnl_attr_get_str(attr), ruleset_internal_bridges.name) == 0;
		for (size_t i = 0; i < ARRAY_SIZE(one_address_sets); i++)
			s->sets_stale |=
				strcmp(mnl_attr_get_str(attr), one_address_sets[i]->name) == 0;
		for (int i = 0; i < N_SETS; i++)
			if (strcmp(mnl_attr_get_str(attr), port_sets[i]->name) == 0)
				c.bit = (uint8_t)IN(i);
	}
	if (c.bit)
		(void)nft_parse_elem_message(nlh, apply_element, &c);
}

/* ---- internal networks --------------------------------------------------------------------- */

static int append_internal_link(const struct nft_elem *elem, void *data)
{
	char name[IFNAMSIZ] = "";

	memcpy(name, elem->key.bytes, sizeof(name) - 1);
	append_key(data, &(struct map_key){ .bits = if_nametoindex(name) });

	return 0;
}

static int read_internal_links(struct steering *s, struct nl *nft)
{
	struct map_keys links = { 0 };
	const int r = nft_dump_elems_complete(nft, &ruleset_internal_bridges, append_internal_link,
					      &links, NULL);

	if (r < 0) {
		free(links.list);
		return r;
	}
	replace_keys(s, s->internal_net_bridges_map, &s->internal_net_bridges, links);
	s->awaits_internal_net_bridge =
		has_key(&s->internal_net_bridges, &(struct map_key){ .bits = 0 });

	return 0;
}

/* ---- the host's addresses ------------------------------------------------------------------ */

static int append_local_route(const struct route *route, void *data)
{
	struct map_key key = { .bits = route->dst.len };
	struct ip_addr dns_server_ip;

	/* Port 53 of heddle-names is not a port of the host. */
	if (ip_parse(NAMES_ADDRESS6, &dns_server_ip) == 0 &&
	    memcmp(dns_server_ip.bytes, route->dst.addr.bytes, 8) == 0)
		return 0;
	memcpy(key.address, route->dst.addr.bytes, sizeof(key.address));
	if (key.bits == 128 && IN6_IS_ADDR_LINKLOCAL((const struct in6_addr *)key.address)) {
		key.bits = KEY_BITS;
		key.ifindex = LOOPBACK_INDEX;
		append_key(data, &key);
		key.ifindex = (uint32_t)route->ifindex;
	}
	append_key(data, &key);

	return 0;
}

static int read_local_routes(struct steering *s, struct nl *route_nl)
{
	struct map_keys routes = { 0 };
	const int r = route_each_local(route_nl, AF_INET6, append_local_route, &routes, NULL);

	if (r < 0)
		free(routes.list);
	else
		replace_keys(s, s->addresses_map, &s->local_routes, routes);

	return r;
}

/* Only routes of type local, so that a router's updates wake nobody.  Return: a socket or an errno. */
static int subscribe_to_local_routes(void)
{
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS, NLMSG_HDRLEN + offsetof(struct rtmsg, rtm_type)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RTN_LOCAL, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
		BPF_STMT(BPF_RET | BPF_K, 0),
	};
	const struct sock_fprog filter = { ARRAY_SIZE(code), code };
	const int fd = nl_subscribe(NETLINK_ROUTE, RTMGRP_IPV6_ROUTE);

	if (fd >= 0)
		(void)setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter));

	return fd;
}

/* ---- the whole ----------------------------------------------------------------------------- */

void steering_refresh(struct steering *s, struct nl *nft, struct nl *route_nl)
{
	if (s->sets_stale)
		s->sets_stale = read_port_sets(s, nft) < 0;
	if (s->program_fd < 0)
		return;
	if (nl_drain_events(s->route_events_fd, NULL, NULL) != 0 || s->routes_stale)
		s->routes_stale = read_local_routes(s, route_nl) < 0;
	if (s->internal_net_bridges_stale || s->awaits_internal_net_bridge)
		s->internal_net_bridges_stale = read_internal_links(s, nft) < 0;
}

void steering_init(struct steering *s)
{
	s->program_fd = s->bpf_link = s->ports_map = s->addresses_map =
		s->internal_net_bridges_map = s->route_events_fd = -1;
	s->sets_stale = s->internal_net_bridges_stale = s->routes_stale = true;
}

int steering_load(struct steering *s, int local_listener, int outside_listener)
{
	const struct map_key link_local = { 10, { 0xfe, 0x80 } };
	const int listeners[] = { local_listener, outside_listener };
	int r;

	r = s->ports_map = bpf_map_open(BPF_MAP_TYPE_HASH, sizeof(uint32_t), 1 << 16);
	if (r >= 0)
		r = s->internal_net_bridges_map =
			bpf_map_open(BPF_MAP_TYPE_HASH, sizeof(uint32_t), MAX_INTERNAL);
	if (r >= 0)
		r = s->addresses_map =
			bpf_map_open(BPF_MAP_TYPE_LPM_TRIE, sizeof(struct map_key), MAX_ADDRESSES);
	if (r >= 0)
		r = bpf_map_put(s->addresses_map, &link_local, FROM_LINK_LOCAL);
	if (r >= 0)
		r = s->route_events_fd = subscribe_to_local_routes();
	if (r >= 0)
		r = s->program_fd = load_steering_program(s, listeners);
	if (r < 0) {
		steering_close(s);
		return r;
	}

	return 0;
}

static void close_descriptor(int *fd)
{
	if (*fd >= 0)
		close(*fd);
	*fd = -1;
}

void steering_close(struct steering *s)
{
	int *const all[] = { &s->bpf_link,
			     &s->program_fd,
			     &s->ports_map,
			     &s->addresses_map,
			     &s->internal_net_bridges_map,
			     &s->route_events_fd };

	for (size_t i = 0; i < ARRAY_SIZE(all); i++)
		close_descriptor(all[i]);
}

bool steering_attach(struct steering *s)
{
	if (s->program_fd < 0 || s->bpf_map_error < 0 || s->sets_stale ||
	    s->internal_net_bridges_stale || s->routes_stale)
		return false;
	if (s->bpf_link < 0)
		s->bpf_link = sk_lookup_link(s->program_fd);

	return s->bpf_link >= 0;
}

void steering_detach(struct steering *s)
{
	close_descriptor(&s->bpf_link);
}
