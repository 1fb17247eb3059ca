/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * path_select_test - NAT traversal and path selection, in a simulated internet with a virtual clock
 *
 * A seed determines packet loss, delays and each node's start time.  Only WireGuard's handshake is
 * modelled: simultaneous initiations cancel each other, and a lost one is retransmitted after 5 s.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "netd/model/tunnel-address.h"
#include "netd/tunnel/path-select.h"
#include "tests/unit/addresses.h"
#include "tests/unit/seeds.h"

#define PORT	 51840
#define HOSTS	 7
#define PACKETS	 512
#define MAPPINGS 64
#define STEP_MS	 10
#define SEEDS	 SEED_COUNT(30)

enum kind { PUBLIC, KEEPS_PORT, NEW_PORTS }; /* of a host, or of its NAT */

/* A NAT mapping: packets from @to to the external @port reach @host. */
struct pcp_mapping {
	int host;
	uint16_t port;
	struct node_addr to;
};

struct router {
	enum kind kind;
	struct ip_addr ip;
	struct pcp_mapping mappings[MAPPINGS];
	int n_mappings;
	uint16_t next;
};

enum what { QUESTION, ANSWER, HANDSHAKE, RESPONSE };

struct packet {
	ms_t at; /* 0: unused slot */
	enum what what;
	int from, to;
	struct node_addr source;
	struct node_addr seen; /* in a reply */
};

/* One host's WireGuard session with one peer. */
struct session {
	struct node_addr at;
	bool on;
	ms_t begun; /* start of the pending handshake; 0: none */
};

struct host {
	struct internet *net;
	int number;
	struct router *router; /* NULL: public */
	struct ip_addr ip;
	struct path_table *paths;
	struct session with[HOSTS];
	struct reflexive_endpoints seen;
	ms_t starts, tells; /* its new advertisement; 0: none */
};

struct internet {
	ms_t now;
	unsigned int seed, loss; /* per thousand packets */
	struct host hosts[HOSTS];
	struct router routers[3];
	struct packet packets[PACKETS];
};

static unsigned int random_below(struct internet *net, unsigned int below)
{
	net->seed = net->seed * 1103515245u + 12345u;

	return (net->seed >> 8) % below;
}

static struct node_id node_id_of(int host)
{
	return (struct node_id){ { (uint8_t)(host + 1) } };
}

static struct node_addr at_port(const struct ip_addr *ip, uint16_t port)
{
	return (struct node_addr){ *ip, port };
}

/* ---- NATs ------------------------------------------------------------------ */

/* Return the external port for a host's outbound packet. */
static uint16_t nat_outbound(struct router *r, int host, const struct node_addr *to)
{
	uint16_t port = 0;
	bool taken = false;

	for (int i = 0; i < r->n_mappings; i++) {
		const struct pcp_mapping *m = &r->mappings[i];

		if (m->host == host && node_addr_equal(&m->to, to))
			return m->port;
		port = m->host == host ? m->port : port;
		taken = taken || (m->host != host && m->port == PORT);
	}
	if (r->kind == NEW_PORTS || (!port && taken))
		port = r->next++;
	assert_true(r->n_mappings < MAPPINGS);
	r->mappings[r->n_mappings++] = (struct pcp_mapping){ host, port ? port : PORT, *to };

	return r->mappings[r->n_mappings - 1].port;
}

/* Return the host that receives an inbound packet, or -1. */
static int nat_inbound(const struct router *r, uint16_t port, const struct node_addr *from)
{
	for (int i = 0; i < r->n_mappings; i++)
		if (r->mappings[i].port == port && node_addr_equal(&r->mappings[i].to, from))
			return r->mappings[i].host;

	return -1;
}

static int route(struct host *h, const struct node_addr *to, struct node_addr *source);

/* Return whether @h has a session with @other at its real endpoint, not through a relay. */
static bool is_direct(struct host *h, int other)
{
	const struct session *s = &h->with[other];
	struct node_addr source;

	return s->on && ip_is_set(&s->at.ip) && !tunnel_contains_address(&s->at.ip) &&
	       route(h, &s->at, &source) == other;
}

/* An address inside the tunnel identifies the relay host. */
static int route_by_relay(struct host *h, const struct node_addr *to, struct node_addr *source)
{
	struct internet *net = h->net;

	for (int r = 0; r < HOSTS; r++)
		for (int i = 0; i < HOSTS; i++) {
			const struct node_id relay = node_id_of(r), id = node_id_of(i),
					     own = node_id_of(h->number);
			const struct ip_addr at = tunnel_relayed_address(&relay, &id);

			if (!ip_equal(&at, &to->ip))
				continue;
			*source = at_port(&(struct ip_addr){ 0 }, PORT);
			source->ip = tunnel_relayed_address(&relay, &own);
			return !net->hosts[r].router && is_direct(h, r) &&
					       is_direct(&net->hosts[r], i)
				       ? i
				       : -1;
		}

	return -1;
}

/*
 * Find the receiver of a packet from @h to @to, and the source that it sees.  Return: the host, or
 * -1.
 */
static int route(struct host *h, const struct node_addr *to, struct node_addr *source)
{
	struct internet *net = h->net;

	if (tunnel_contains_address(&to->ip))
		return route_by_relay(h, to, source);
	*source = at_port(&h->ip, PORT);
	for (int i = 0; i < HOSTS; i++)
		if (net->hosts[i].router == h->router && ip_equal(&net->hosts[i].ip, &to->ip))
			return to->port == PORT ? i : -1;
	if (to->ip.bytes[0] == 192)
		return -1;
	if (h->router)
		*source = at_port(&h->router->ip, nat_outbound(h->router, h->number, to));
	for (int i = 0; i < HOSTS; i++)
		if (!net->hosts[i].router && ip_equal(&net->hosts[i].ip, &to->ip))
			return to->port == PORT ? i : -1;
	for (int i = 0; i < 3; i++)
		if (&net->routers[i] != h->router && ip_equal(&net->routers[i].ip, &to->ip))
			return nat_inbound(&net->routers[i], to->port, source);

	return -1;
}

static void send_packet(struct host *h, const struct node_addr *to, enum what what)
{
	struct internet *net = h->net;
	struct packet p = { .what = what, .from = h->number, .seen = *to };

	p.to = route(h, to, &p.source);
	if (p.to < 0 || random_below(net, 1000) < net->loss)
		return;
	p.at = net->now + 5 + random_below(net, 60);
	for (int i = 0; i < PACKETS; i++)
		if (!net->packets[i].at) {
			net->packets[i] = p;
			return;
		}
	fail();
}

/* ---- nodes ---------------------------------------------------------------------------------- */

static void send_probe(void *ctx, const struct node_id *id, const struct node_addr *at)
{
	(void)id;
	send_packet(ctx, at, QUESTION);
}

static void use_path(void *ctx, const struct node_id *id, const struct node_addr *at,
		     enum path_action step)
{
	struct host *h = ctx;
	struct session *s = &h->with[id->bytes[0] - 1];

	if (step == PATH_START_HANDSHAKE && s->on)
		return;
	s->at = *at;
	if (step == PATH_SWITCH_ENDPOINT)
		return;
	s->begun = h->net->now;
	send_packet(h, at, HANDSHAKE);
}

static const struct path_table_ops ops = { send_probe, use_path };

static void receive_handshake(struct host *h, const struct packet *p)
{
	struct session *s = &h->with[p->from];

	/* The host's own initiation is now void, and so is the response to it. */
	s->begun = 0;
	s->at = p->source;
	send_packet(h, &p->source, RESPONSE);
}

static void receive_response(struct host *h, const struct packet *p)
{
	struct session *s = &h->with[p->from];

	if (!s->begun)
		return;
	s->on = h->net->hosts[p->from].with[h->number].on = true;
	s->at = p->source;
	s->begun = 0;
}

static void receive(struct internet *net, const struct packet *p)
{
	struct host *h = &net->hosts[p->to];
	const struct node_id from = node_id_of(p->from);

	if (net->now < h->starts)
		return;
	switch (p->what) {
	case QUESTION:
		path_table_on_probe(h->paths, &from, &p->source, net->now);
		send_packet(h, &p->source, ANSWER);
		break;
	case ANSWER:
		path_table_on_probe_reply(h->paths, &from, &p->source, PATH_GOOD, net->now);
		if (!ip_equal(&p->seen.ip, &h->ip) && !tunnel_contains_address(&p->seen.ip) &&
		    reflexive_endpoint_record(&h->seen, &p->seen, net->now))
			h->tells = net->now + 100 + random_below(net, 400);
		break;
	case HANDSHAKE:
		receive_handshake(h, p);
		break;
	case RESPONSE:
		receive_response(h, p);
		break;
	}
}

/* ---- endpoint advertisements ----------------------------------------------- */

static struct endpoint_advert advert_of(const struct host *h)
{
	struct endpoint_advert c = {
		.wg_port = PORT, .public_key = { 1 }, .n_local_addrs = 1, .is_relay = !h->router
	};
	struct node_addr at = at_port(&h->ip, PORT);

	advert_add_endpoint(&c, &at);
	for (size_t i = 0; i < h->seen.count; i++)
		advert_add_endpoint(&c, &h->seen.addrs[i]);

	return c;
}

static void publish_advert(struct internet *net, int of)
{
	const struct endpoint_advert advert = advert_of(&net->hosts[of]);
	const struct node_id id = node_id_of(of);

	for (int i = 0; i < HOSTS; i++)
		if (i != of)
			path_table_set_peer(net->hosts[i].paths, &id, &advert, net->now);
}

/* WireGuard retransmits handshakes, and netd polls its sessions. */
static void poll_wireguard(struct host *h)
{
	for (int i = 0; i < HOSTS; i++) {
		struct session *s = &h->with[i];
		const struct node_id id = node_id_of(i);

		if (s->begun && h->net->now - s->begun >= 5000) {
			s->begun = h->net->now;
			send_packet(h, &s->at, HANDSHAKE);
		}
		if (i != h->number && h->net->now % 500 == 0)
			path_table_on_wg_state(h->paths, &id, s->on, &s->at, h->net->now);
	}
}

static void run_simulation(struct internet *net, ms_t ms)
{
	for (const ms_t end = net->now + ms; net->now < end; net->now += STEP_MS) {
		for (int i = 0; i < PACKETS; i++) {
			const struct packet p = net->packets[i];

			if (!p.at || p.at > net->now)
				continue;
			net->packets[i].at = 0;
			receive(net, &p);
		}
		for (int i = 0; i < HOSTS; i++) {
			if (net->now < net->hosts[i].starts)
				continue;
			if (net->hosts[i].tells && net->hosts[i].tells <= net->now) {
				net->hosts[i].tells = 0;
				publish_advert(net, i);
			}
			poll_wireguard(&net->hosts[i]);
			path_table_run_timers(net->hosts[i].paths, net->now);
		}
	}
}

/* ---- simulated internet ---------------------------------------------------- */

/*
 * Two public hosts, two behind separate port-preserving NATs, two that share a third one, and one
 * behind a symmetric NAT.
 */
static void start_simulation(struct internet *net, unsigned int seed, unsigned int loss)
{
	static const struct {
		const char *ip;
		int router;
	} hosts[HOSTS] = { { "203.0.113.11", -1 }, { "203.0.113.12", -1 }, { "192.168.1.10", 0 },
			   { "192.168.3.10", 1 },  { "192.168.3.11", 1 },  { "192.168.2.10", 2 },
			   { "203.0.113.31", -1 } };
	static const char *const routers[] = { "203.0.113.21", "203.0.113.23", "203.0.113.22" };

	*net = (struct internet){ .now = 1000, .seed = seed, .loss = loss };
	for (int i = 0; i < 3; i++)
		net->routers[i] = (struct router){ .kind = i == 2 ? NEW_PORTS : KEEPS_PORT,
						   .ip = ip_of(routers[i]),
						   .next = (uint16_t)(20000 + 100 * i) };
	for (int i = 0; i < HOSTS; i++) {
		struct host *h = &net->hosts[i];
		const struct node_id id = node_id_of(i);

		*h = (struct host){ .net = net, .number = i, .ip = ip_of(hosts[i].ip) };
		h->router = hosts[i].router < 0 ? NULL : &net->routers[hosts[i].router];
		h->starts = net->now + random_below(net, 3000);
		h->paths = path_table_new(&id, &ops, h);
		assert_non_null(h->paths);
	}
	for (int i = 0; i < HOSTS; i++)
		publish_advert(net, i);
}

static void stop_simulation(struct internet *net)
{
	for (int i = 0; i < HOSTS; i++)
		path_table_free(net->hosts[i].paths);
}

/* A host behind a symmetric NAT reaches only public hosts directly, and the others through them. */
static bool can_connect_directly(const struct host *a, const struct host *b)
{
	const bool odd = (a->router && a->router->kind == NEW_PORTS) ||
			 (b->router && b->router->kind == NEW_PORTS);

	return !odd || !a->router || !b->router;
}

static bool internet_talk(struct internet *net, int a, int b)
{
	struct host *h = &net->hosts[a];
	const struct session *s = &h->with[b];
	struct node_addr source;

	return s->on && ip_is_set(&s->at.ip) && route(h, &s->at, &source) == b;
}

static void all_connected(struct internet *net, unsigned int seed)
{
	for (int a = 0; a < HOSTS; a++)
		for (int b = 0; b < HOSTS; b++) {
			if (a == b || (internet_talk(net, a, b) &&
				       can_connect_directly(&net->hosts[a], &net->hosts[b]) ==
					       is_direct(&net->hosts[a], b)))
				continue;
			printf("seed %u: %d does not reach %d\n", seed, a, b);
			fail();
		}
}

/* ---- tests ---------------------------------------------------------------------------------- */

static void all_hosts_that_can_connect_directly_do(void **state)
{
	static struct internet net;

	(void)state;
	for (unsigned int seed = 1; seed <= SEEDS; seed++) {
		start_simulation(&net, seed, 0);
		/*
		 * The last host to start may have to wait for the next hello from a host behind a
		 * NAT.
		 */
		run_simulation(&net, 9000);
		all_connected(&net, seed);
		stop_simulation(&net);
	}
}

static void packet_loss_only_delays_connectivity(void **state)
{
	static struct internet net;

	(void)state;
	for (unsigned int seed = 1; seed <= SEEDS; seed++) {
		start_simulation(&net, seed, 200);
		run_simulation(&net, 40000);
		all_connected(&net, seed);
		stop_simulation(&net);
	}
}

static void a_host_that_moves_is_found_again(void **state)
{
	static struct internet net;

	(void)state;
	for (unsigned int seed = 1; seed <= SEEDS; seed++) {
		start_simulation(&net, seed, 20);
		run_simulation(&net, 10000);
		net.hosts[6].ip = ip_of("203.0.113.32");
		path_table_restart_discovery(net.hosts[6].paths, NULL, net.now);
		run_simulation(&net, 1000 + 10 * random_below(&net, 100));
		publish_advert(&net, 6);
		run_simulation(&net, 10000);
		all_connected(&net, seed);
		stop_simulation(&net);
	}
}

static void a_path_recovers_after_a_nat_loses_its_mappings(void **state)
{
	static struct internet net;

	(void)state;
	for (unsigned int seed = 1; seed <= SEEDS; seed++) {
		start_simulation(&net, seed, 20);
		run_simulation(&net, 10000);
		for (int i = 0; i < 3; i++)
			net.routers[i].n_mappings = 0;
		run_simulation(&net, 20000);
		all_connected(&net, seed);
		stop_simulation(&net);
	}
}

static void few_hellos_are_sent_when_idle(void **state)
{
	static struct internet net;
	int sent = 0;

	(void)state;
	start_simulation(&net, 1, 0);
	run_simulation(&net, 100000);
	for (int i = 0; i < 1000; i++) {
		run_simulation(&net, STEP_MS);
		for (int k = 0; k < PACKETS; k++)
			sent += net.packets[k].at > net.now + 5;
	}
	/*
	 * In 10 s, each of the 42 paths has two probes and their replies, in flight for several
	 * steps.
	 */
	assert_in_range(sent, 1, 42 * 2 * 2 * 7);
	stop_simulation(&net);
}

/* ---- TCP fallback ---------------------------------------------------------- */

/* Records the requests of a node whose firewall drops UDP; no packets are simulated. */
struct blocked {
	unsigned int calls[4]; /* indexed by the first byte of the ID */
	unsigned int direct;   /* hellos to external addresses */
	unsigned int carried;  /* hellos over TCP */
	struct node_addr used;
};

static void blocked_send_probe(void *ctx, const struct node_id *id, const struct node_addr *at)
{
	struct blocked *b = ctx;

	(void)id;
	b->direct += !ip_is_loopback(&at->ip) && !tunnel_contains_address(&at->ip);
	b->carried += ip_is_loopback(&at->ip);
}

static void blocked_use_path(void *ctx, const struct node_id *id, const struct node_addr *at,
			     enum path_action step)
{
	struct blocked *b = ctx;

	(void)id;
	(void)step;
	b->used = *at;
}

static void blocked_dial_tcp(void *ctx, const struct node_id *id)
{
	struct blocked *b = ctx;

	b->calls[id->bytes[0]]++;
}

static const struct path_table_ops blocked_ops = { blocked_send_probe, blocked_use_path,
						   blocked_dial_tcp };

static struct path_table *blocked_start(struct blocked *b)
{
	const struct node_id self = { { 0 } };
	struct path_table *w = path_table_new(&self, &blocked_ops, b);

	assert_non_null(w);
	for (uint8_t i = 1; i < 4; i++) {
		const struct node_addr at = { ip_of("203.0.113.11"), (uint16_t)(PORT - 1 + i) };
		struct endpoint_advert c = { .wg_port = PORT,
					     .public_key = { 1 },
					     .n_local_addrs = 1 };

		/* The last member is also behind a NAT. */
		c.is_publicly_reachable = c.is_relay = i < 3;
		advert_add_endpoint(&c, &at);
		path_table_set_peer(w, &(struct node_id){ { i } }, &c, 1000);
	}

	return w;
}

static ms_t blocked_run(struct path_table *w, ms_t now, ms_t ms)
{
	for (const ms_t end = now + ms; now < end; now += STEP_MS)
		path_table_run_timers(w, now);

	return now;
}

static void tcp_fallback_dials_one_member_and_ends_when_udp_works(void **state)
{
	const struct node_addr here = { ip_of("127.0.0.1"), 40000 };
	const struct node_addr outside = { ip_of("203.0.113.11"), PORT };
	const struct node_id first = { { 1 } };
	struct blocked b = { 0 };
	struct path_table *w = blocked_start(&b);
	ms_t now = blocked_run(w, 1000, 1700);

	(void)state;
	assert_int_equal(b.calls[1] + b.calls[2] + b.calls[3], 0);
	now = blocked_run(w, now, 600);
	assert_int_equal(b.calls[1], 1);
	path_table_on_probe_reply(w, &first, &here, PATH_GOOD, now);
	path_table_on_wg_state(w, &first, true, &here, now);
	assert_int_equal(path_state(w, &first, NULL), PATH_TCP);
	assert_true(node_addr_equal(&b.used, &here));

	/* That member relays, so no other is dialed.  UDP is still retried. */
	for (int i = 0; i < 20; i++) {
		now = blocked_run(w, now, 5000);
		path_table_on_probe_reply(w, &first, &here, PATH_GOOD, now);
	}
	assert_int_equal(b.calls[2] + b.calls[3], 0);
	b.direct = 0;
	now = blocked_run(w, now, 5000);
	assert_in_range(b.direct, 1, 10);

	path_table_on_probe_reply(w, &first, &outside, PATH_GOOD, now);
	assert_int_equal(path_state(w, &first, NULL), PATH_DIRECT);
	assert_true(node_addr_equal(&b.used, &outside));
	assert_int_equal(path_counts(w).direct, 1);
	path_table_free(w);
}

static void the_next_member_is_dialed_when_one_is_silent(void **state)
{
	struct blocked b = { 0 };
	struct path_table *w = blocked_start(&b);

	(void)state;
	(void)blocked_run(w, 1000, 60000);
	assert_in_range(b.calls[1], 2, 40);
	assert_in_range(b.calls[2], 2, 40);
	assert_int_equal(b.calls[3], 0);
	path_table_free(w);
}

/*
 * The first member lacks this node's advertisement: it replies to hellos, but its WireGuard does
 * not respond.
 */
static void the_next_member_is_dialed_when_one_answers_only_hellos(void **state)
{
	const struct node_addr here = { ip_of("127.0.0.1"), 40000 };
	struct blocked b = { 0 };
	struct path_table *w = blocked_start(&b);
	ms_t now = 1000;

	(void)state;
	for (int i = 0; i < 6; i++) {
		path_table_on_probe_reply(w, &(struct node_id){ { 1 } }, &here, PATH_GOOD, now);
		now = blocked_run(w, now, 5000);
	}
	assert_in_range(b.calls[2], 1, 20);
	path_table_free(w);
}

/* The second member is a relay, and may reach this node only through the first. */
static void a_relay_does_not_replace_tcp(void **state)
{
	const struct node_addr here = { ip_of("127.0.0.1"), 40000 };
	const struct node_addr outside = { ip_of("203.0.113.11"), PORT + 1 };
	const struct node_id first = { { 1 } }, second = { { 2 } };
	const struct node_addr by_first = { tunnel_relayed_address(&first, &second), PORT };
	const struct node_addr by_second = { tunnel_relayed_address(&second, &first), PORT };
	struct blocked b = { 0 };
	struct path_table *w = blocked_start(&b);

	(void)state;
	/* The relayed path does not count before TCP is connected either. */
	path_table_on_probe_reply(w, &second, &by_first, PATH_GOOD, 1000);
	path_table_on_probe_reply(w, &first, &by_second, PATH_GOOD, 1000);
	path_table_on_wg_state(w, &first, true, &by_second, 1000);
	assert_int_equal(path_state(w, &first, NULL), PATH_NONE);

	path_table_on_probe_reply(w, &first, &here, PATH_GOOD, 1000);
	path_table_on_probe_reply(w, &second, &outside, PATH_GOOD, 1000);
	assert_int_equal(path_state(w, &second, NULL), PATH_DIRECT);
	path_table_on_probe_reply(w, &first, &by_second, PATH_GOOD, 1000);
	assert_int_equal(path_state(w, &first, NULL), PATH_TCP);

	/* WireGuard roams to the source of a relayed packet, and its endpoint is reset. */
	b.used = by_second;
	path_table_on_wg_state(w, &first, true, &by_second, 1000);
	assert_true(node_addr_equal(&b.used, &here));
	assert_int_equal(path_state(w, &first, NULL), PATH_TCP);
	path_table_free(w);
}

static void a_reprobe_covers_each_path_even_if_a_reply_comes_first(void **state)
{
	const struct node_addr here = { ip_of("127.0.0.1"), 40000 };
	const struct node_id first = { { 1 } };
	struct blocked b = { 0 };
	struct path_table *w = blocked_start(&b);

	(void)state;
	path_table_on_probe_reply(w, &first, &here, PATH_GOOD, 1000);
	b.direct = b.carried = 0;
	path_table_restart_discovery(w, &first, 1000);
	path_table_on_probe_reply(w, &first, &here, PATH_GOOD, 1000);
	assert_int_equal(b.direct, 1);
	assert_int_equal(b.carried, 1);
	path_table_free(w);
}

/* Two nodes without UDP use different members: packets encapsulated three times exceed the MTU. */
static void tcp_is_used_when_relays_pass_only_short_packets(void **state)
{
	const struct node_addr here = { ip_of("127.0.0.1"), 40000 };
	const struct node_id first = { { 1 } }, second = { { 2 } }, third = { { 3 } };
	const struct node_addr to_second = { tunnel_relayed_address(&first, &second), PORT };
	const struct node_addr to_third = { tunnel_relayed_address(&first, &third), PORT };
	struct blocked b = { 0 };
	struct path_table *w = blocked_start(&b);
	ms_t now = 1000;

	(void)state;
	path_table_on_probe_reply(w, &first, &here, PATH_GOOD, now);
	path_table_on_wg_state(w, &first, true, &here, now);
	path_table_on_probe_reply(w, &second, &to_second, PATH_GOOD, now);
	path_table_on_probe_reply(w, &third, &to_third, PATH_GOOD, now);
	now = blocked_run(w, now, 2000);
	assert_int_equal(b.calls[2], 0);
	path_table_on_probe_reply(w, &third, &to_third, PATH_LOW_MTU, now);
	(void)blocked_run(w, now, 2000);
	assert_in_range(b.calls[2], 1, 20);
	path_table_free(w);
}

static void count_probe(void *ctx, const struct node_id *, const struct node_addr *)
{
	++*(int *)ctx;
}

static void probes_trigger_a_limited_number_of_probes_per_round(void **)
{
	static const struct path_table_ops counting = { .send_probe = count_probe };
	static const struct node_id self = { { 1 } }, peer = { { 2 } };
	static const struct node_addr from = { { AF_INET, { 192, 0, 2, 2 } }, PORT };
	int probes = 0;
	struct path_table *w = path_table_new(&self, &counting, &probes);

	path_table_set_peer(w, &peer, &(struct endpoint_advert){ 0 }, 0);
	for (ms_t now = 0; now < 3000; now += 1000) {
		path_table_run_timers(w, now);
		probes = 0;
		for (int i = 0; i < 1000; i++)
			path_table_on_probe(w, &peer, &from, now);
		assert_in_range(probes, 1, 32);
	}
	path_table_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(all_hosts_that_can_connect_directly_do),
		cmocka_unit_test(packet_loss_only_delays_connectivity),
		cmocka_unit_test(a_host_that_moves_is_found_again),
		cmocka_unit_test(a_path_recovers_after_a_nat_loses_its_mappings),
		cmocka_unit_test(few_hellos_are_sent_when_idle),
		cmocka_unit_test(tcp_fallback_dials_one_member_and_ends_when_udp_works),
		cmocka_unit_test(the_next_member_is_dialed_when_one_is_silent),
		cmocka_unit_test(the_next_member_is_dialed_when_one_answers_only_hellos),
		cmocka_unit_test(a_relay_does_not_replace_tcp),
		cmocka_unit_test(a_reprobe_covers_each_path_even_if_a_reply_comes_first),
		cmocka_unit_test(tcp_is_used_when_relays_pass_only_short_packets),
		cmocka_unit_test(probes_trigger_a_limited_number_of_probes_per_round),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
