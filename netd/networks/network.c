/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network - finding, joining and leaving one of the networks; see private.h */
#include <errno.h>
#include <jansson.h>
#include <sodium.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/jnode.h"
#include "lib/base/memory.h"
#include "netd/base/store.h"
#include "netd/base/timer.h"
#include "netd/base/underlay.h"
#include "netd/cluster/spaces.h"
#include "netd/networks/private.h"

#define LOG_AREA "networks"
#include "netd/base/log.h"

/* In it for so long without an endpoint: a container that is started again finds it. */
#define IDLE_S 60

#define STAY_MS 60000 /* between entries in the log, while other members have to come back */

/* ---- how large packets may be, and whether IPv6 fits ------------------------ */

/* The largest packet between hosts; 0: unknown. */
static uint32_t network_mtu_under(const struct cluster_network *n)
{
	const struct networks *nets = n->nets;

	return nets->u ? underlay_mtu(nets->u, &cluster_addr(nets->c)->ip) : 0;
}

static uint32_t network_overhead(const struct cluster_network *n)
{
	return plane_overhead(cluster_addr(n->nets->c)->ip.family, network_has_wireguard(n));
}

static uint32_t network_smaller(uint32_t a, uint32_t b)
{
	if (a == 0 || b == 0)
		return a ? a : b;

	return a < b ? a : b;
}

/* The MTU inside the network that this host's underlay allows; 0: unknown. */
static uint32_t network_mtu_here(const struct cluster_network *n)
{
	uint32_t mtu = network_mtu_under(n), overhead = network_overhead(n);

	return mtu > overhead ? mtu - overhead : 0;
}

bool network_lacks_ipv6(const struct cluster_network *n)
{
	uint32_t mtu = network_smaller(n->def.options.mtu, network_mtu_here(n));

	return mtu > 0 && mtu < IPV6_MTU_LEAST && network_count_family(&n->def.net, AF_INET6);
}

int network_say_no_ipv6(const struct cluster_network *n, struct err *e)
{
	const char *rest = network_count_family(&n->def.net, AF_INET)
				   ? ", and containers here get IPv4 alone"
				   : "";
	uint32_t under = network_mtu_under(n), overhead = network_overhead(n);
	char at[IP_STRLEN];

	if (n->def.options.mtu > 0 && n->def.options.mtu < IPV6_MTU_LEAST)
		return err_cni(e, CNI_E_CONFIG,
			       "network %s has an MTU of %u, and IPv6 needs %d%s: create it with a "
			       "larger one",
			       n->def.net.name, n->def.options.mtu, IPV6_MTU_LEAST, rest);

	return err_cni(e, CNI_E_CONFIG,
		       "network %s: IPv6 needs an MTU of %d, and the %u of this host's interface "
		       "with %s leave %u%s: raise it to %u on all hosts, or use IPv4",
		       n->def.net.name, IPV6_MTU_LEAST, under,
		       ip_str(&cluster_addr(n->nets->c)->ip, at), under - overhead, rest,
		       IPV6_MTU_LEAST + overhead);
}

int network_check_ipv6(const struct cluster_network *n, struct err *e)
{
	return network_lacks_ipv6(n) && !network_count_family(&n->def.net, AF_INET)
		       ? network_say_no_ipv6(n, e)
		       : 0;
}

/* ---- all members ----------------------------------------------------------- */

/* The rows of other members have changed.  Return: whether the least of their MTUs has. */
static bool network_mtu_look(struct cluster_network *n)
{
	AUTO_FREE struct owned_row *rows = rows_list(cluster_rows(n->nets->c), &n->id, ROWS_ALL);
	const uint32_t before = n->mtu_least;
	struct endpoint_text t;

	n->mtu_least = 0;
	for (const struct owned_row *at = rows; at->row; at++)
		if (at->row->kind == ROW_ENDPOINT && at->row->key_len == NETWORKS_OWN_KEY_LEN &&
		    endpoint_read(at->row, &t))
			n->mtu_least = network_smaller(n->mtu_least, t.mtu);

	return n->mtu_least != before;
}

/* As far as its options and the other members limit it; 0: not at all. */
static uint32_t network_mtu(const struct cluster_network *n)
{
	return network_smaller(n->def.options.mtu, n->mtu_least);
}

/* ---- the table ----------------------------------------------------------- */

static void network_on_idle(struct ev_loop *loop, struct ev_timer *t, int revents);

static void networks_drop(struct cluster_network *n)
{
	struct networks *nets = n->nets;

	for (struct cluster_network **at = &nets->networks; *at; at = &(*at)->next) {
		if (*at != n)
			continue;
		*at = n->next;
		nets->n_networks--;
		ev_timer_stop(nets->d->loop, &n->idle);
		network_def_clear(&n->def);
		free(n->used);
		names_clear_news(n);
		free(n);
		return;
	}
}

void networks_clear(struct networks *nets)
{
	while (nets->networks)
		networks_drop(nets->networks);
}

static struct cluster_network *networks_add(struct networks *nets, const struct definition *of,
					    struct err *e)
{
	struct cluster_network *n = xcalloc(1, sizeof(*n));

	if (network_def_read(of, &n->def, e) < 0) {
		free(n);
		return NULL;
	}
	n->nets = nets;
	n->id = definition_network(&of->id);
	n->author = of->author;
	n->created = of->created;
	n->wins = of->wins;
	n->stays = config_is_always_in(&nets->d->config, n->def.net.name);
	ev_timer_init(&n->idle, network_on_idle, IDLE_S, 0);
	n->idle.data = n;
	n->next = nets->networks;
	nets->networks = n;
	nets->n_networks++;

	return n;
}

/* ---- definitions --------------------------------------------------------- */

void networks_renamed(struct networks *nets, const struct definition *of)
{
	const struct network_id id = definition_network(&of->id);
	struct cluster_network *n = networks_find(nets, &id);

	if (!n || n->wins == of->wins)
		return;
	n->wins = of->wins;
	nets->conflists_due = true;
	files_change(nets->names, true);
	if (n->stays && nets->up)
		networks_unuse(n);
}

void networks_defined(struct networks *nets, const struct definition *of)
{
	const struct network_id id = definition_network(&of->id);
	struct cluster_network *n = networks_find(nets, &id);
	struct err e = { 0 };

	if (n) {
		networks_renamed(nets, of);
		return;
	}
	n = networks_add(nets, of, &e);
	if (!n) {
		log_warning("a network that this node cannot serve: %s", e.msg);
		return;
	}
	log_info("network %s is defined, with VNI %u", n->def.net.name, n->def.vni);
	conflicts_changed(n);

	/* This node took them for the network, perhaps in an earlier process. */
	for (size_t i = 0; i < n->def.net.n_subnets; i++)
		spaces_hold_subnet(nets->c, &n->def.net.subnets[i].subnet);
	if (n->def.vni > 0)
		spaces_hold_vni(nets->c, n->def.vni);
	numbers_hold_reserved(n);
	nets->conflists_due = true;
}

static void networks_leave(struct cluster_network *n);

void networks_undefined(struct networks *nets, const struct definition *of)
{
	const struct network_id id = definition_network(&of->id);
	struct cluster_network *n = networks_find(nets, &id);

	if (!n || n->removed)
		return;
	n->removed = true;
	nets->conflists_due = true;
	files_change(nets->names, true);
	conflicts_changed(n);
	for (size_t i = 0; i < n->def.net.n_subnets; i++)
		spaces_release_subnet(nets->c, &n->def.net.subnets[i].subnet);
	if (n->def.vni > 0)
		spaces_release_vni(nets->c, n->def.vni);
	watcher_place(n);
	if (n->n_endpoints > 0 || n->n_visits > 0) {
		if (n->n_endpoints > 0)
			log_warning("network %s was removed, and goes here with the last of its %u "
				    "containers",
				    n->def.net.name, n->n_endpoints);
		return;
	}
	log_info("network %s was removed", n->def.net.name);
	networks_leave(n);
	networks_drop(n);
}

void networks_load(struct networks *nets)
{
	struct definition of;

	for (uint32_t at = 0;
	     definitions_next(cluster_definitions(nets->c), DEFINITION_NETWORK, &at, &of);)
		networks_defined(nets, &of);
}

/* ---- settings for the kernel --------------------------------------------- */

/* An address of Ethernet, unicast and local, that is the same whenever it is computed. */
static void network_mac_of(const char *what, const void *of, size_t len,
			   const struct network_id *id, uint8_t ret[6])
{
	crypto_generichash_state state;
	uint8_t hash[crypto_generichash_BYTES_MIN];

	crypto_generichash_init(&state, NULL, 0, sizeof(hash));
	crypto_generichash_update(&state, (const uint8_t *)what, strlen(what) + 1);
	crypto_generichash_update(&state, id->b, NETWORK_ID_LEN);
	crypto_generichash_update(&state, of, len);
	crypto_generichash_final(&state, hash, sizeof(hash));
	memcpy(ret, hash, 6);
	ret[0] = (uint8_t)((ret[0] & 0xfc) | 2);
}

void networks_node_mac(const struct network_id *network, const struct node_id *node, uint8_t ret[6])
{
	network_mac_of("heddle own mac", node->b, NODE_ID_LEN, network, ret);
}

static void network_own_mac(const struct cluster_network *n, uint8_t ret[6])
{
	networks_node_mac(&n->id, engine_id(cluster_engine(n->nets->c)), ret);
}

static int network_serve(struct cluster_network *n, struct err *e)
{
	const struct networks *nets = n->nets;
	struct plane_network p = {
		.id = n->id,
		.name = n->def.net.name,
		.vni = n->def.vni,
		.port = nets->d->config.vxlan_port,
		.mtu = network_mtu(n),
		.no_ipv6 = network_lacks_ipv6(n),
		.internal = n->def.net.internal,
		.masquerade = n->def.options.masquerade && nets->d->config.masquerade,
		.guarded = !config_is_unguarded(&nets->d->config, n->def.net.name),
		.fastpath = nets->d->config.fastpath,
		.multicast = n->def.options.multicast,
		.pin = n->def.options.pin,
		.encrypted = network_has_wireguard(n),
		.n_subnets = n->def.net.n_subnets,
	};

	network_mac_of("heddle gateway mac", "", 0, &n->id, p.gateway_mac);
	network_own_mac(n, p.own_mac);
	for (size_t i = 0; i < p.n_subnets; i++)
		p.subnets[i] = (struct plane_subnet){
			.net = n->def.net.subnets[i].subnet,
			.gateway = n->def.net.subnets[i].gateway,
			.own = n->own[i],
		};

	return plane_serve(nets->p, &p, e);
}

/* ---- being in it --------------------------------------------------------- */

int networks_join(struct cluster_network *n, struct err *e)
{
	int r;

	if (n->state != NETWORK_KNOWN)
		return 0;
	r = rows_join(cluster_rows(n->nets->c), &n->id, cluster_now(n->nets->c), e);
	if (r < 0)
		return err_wrap(e, r, "network %s", n->def.net.name);
	n->state = NETWORK_JOINED;
	watcher_place(n);

	return 0;
}

/*
 * What the store has for the next start: an address of this node for each subnet, or "", and behind
 * them the addresses that networks_keep_address() has kept.
 */
static json_t *network_stored(const struct cluster_network *n)
{
	AUTO_FREE void *text = NULL;
	json_t *doc = NULL;
	size_t len;

	if (store_get(n->nets->d->store, STORE_NETWORKS, n->id.b, NETWORK_ID_LEN, &text, &len,
		      NULL) == 0)
		(void)jn_parse(text, len, &doc, NULL);
	doc = doc ?: json_array();
	while (json_array_size(doc) < n->def.net.n_subnets)
		json_array_append_new(doc, json_string(""));

	return doc;
}

static int network_store(const struct cluster_network *n, const json_t *doc, enum durability how,
			 struct err *e)
{
	AUTO_FREE char *text = json_dumps(doc, JSON_COMPACT);

	return store_put(n->nets->d->store, STORE_NETWORKS, n->id.b, NETWORK_ID_LEN, text,
			 strlen(text), how, e);
}

/* Store this node's own addresses in the network for the next start. */
static int network_remember(struct cluster_network *n, struct err *e)
{
	AUTO_JSON json_t *doc = network_stored(n);
	char text[IP_STRLEN];

	for (size_t i = 0; i < n->def.net.n_subnets; i++)
		json_array_set_new(doc, i,
				   json_string(ip_is_set(&n->own[i]) ? ip_str(&n->own[i], text)
								     : ""));

	return network_store(n, doc, STORE_DURABLE, e);
}

/* ---- addresses without a container ------------------------------------------- */

/* The next one behind *@at, which is 0 at first. */
static bool network_next_kept(const struct cluster_network *n, const json_t *doc, size_t *at,
			      struct ip_addr *ret)
{
	*at = *at ? *at + 1 : n->def.net.n_subnets;

	return *at < json_array_size(doc) &&
	       ip_parse(json_string_value(json_array_get(doc, *at)) ?: "", ret) == 0;
}

static size_t network_find_kept(const struct cluster_network *n, const json_t *doc,
				const struct ip_addr *ip)
{
	struct ip_addr kept;
	size_t at = 0;

	while (network_next_kept(n, doc, &at, &kept))
		if (ip_equal(&kept, ip))
			return at;

	return 0;
}

bool networks_has_kept(const struct cluster_network *n, const struct ip_addr *ip)
{
	AUTO_JSON json_t *doc = network_stored(n);

	return network_find_kept(n, doc, ip) > 0;
}

int networks_keep_address(const struct cluster_network *n, const struct ip_addr *ip, struct err *e)
{
	AUTO_JSON json_t *doc = network_stored(n);
	char text[IP_STRLEN];

	json_array_append_new(doc, json_string(ip_str(ip, text)));

	return network_store(n, doc, STORE_DURABLE, e);
}

void networks_give_address(struct cluster_network *n, const struct ip_addr *ip)
{
	AUTO_JSON json_t *doc = network_stored(n);
	const size_t at = network_find_kept(n, doc, ip);

	if (at == 0)
		return;
	(void)json_array_remove(doc, at);
	/* The engine does not say it again.  A full disk takes it later. */
	(void)network_store(n, doc, STORE_LAZY, NULL);
	(void)store_flush(n->nets->d->store, NULL);
	if (!endpoints_of_ip(n, ip))
		numbers_release(n, ip);
	networks_unuse(n);
}

/* ---- serving it ---------------------------------------------------------------- */

static int network_take_own(struct cluster_network *n, struct err *e)
{
	bool took = false;
	int r = 0;

	for (size_t i = 0; r == 0 && i < n->def.net.n_subnets; i++) {
		if (ip_is_set(&n->own[i]))
			continue;
		r = numbers_take(n, i, &n->own[i], e);
		took |= r == 0;
	}

	return r == 0 && took ? network_remember(n, e) : r;
}

/* Publish this node's own address like a container's, so that others can answer. */
static int networks_publish_own(struct cluster_network *n, struct err *e)
{
	struct endpoint_text t = { .mtu = network_mtu_here(n), .probes = true };
	uint8_t value[ROW_VALUE_MAX];
	struct row_text text = {
		.kind = ROW_ENDPOINT,
		.key = (const uint8_t *)NETWORKS_OWN_KEY,
		.key_len = NETWORKS_OWN_KEY_LEN,
		.value = value,
	};

	network_own_mac(n, t.mac);
	for (size_t i = 0; i < n->def.net.n_subnets; i++)
		if (ip_is_set(&n->own[i]))
			t.ips[t.n_ips++] = n->own[i];
	if (network_has_wireguard(n))
		t.n_tunnels = wireguard_tunnels(n->nets->wireguard, t.tunnels);
	text.value_len = (uint16_t)endpoint_write(&t, value);
	n->mtu_told = t.mtu;

	return rows_put(cluster_rows(n->nets->c), &n->id, &text, cluster_now(n->nets->c), e);
}

static bool network_is_in_kernel(const struct cluster_network *n)
{
	char bridge[IFNAMSIZ];

	plane_bridge_name(&n->id, bridge);

	return if_nametoindex(bridge) != 0;
}

/* After a reboot the addresses are held when this node has arrived, and may be others' by then. */
static bool network_is_to_wait(const struct cluster_network *n)
{
	return !cluster_has_arrived(n->nets->c) && !network_is_in_kernel(n);
}

int networks_serve(struct cluster_network *n, struct err *e)
{
	int r;

	if (n->state == NETWORK_SERVED)
		return 0;
	if (network_is_to_wait(n))
		return networks_say_no_addresses(n->nets, e);
	if ((r = encrypted_begin(n, e)) < 0)
		return err_wrap(e, r, "network %s", n->def.net.name);
	if ((r = networks_join(n, e)) < 0 || (r = network_take_own(n, e)) < 0)
		return r;
	wanted_join(cluster_wanted(n->nets->c), &n->id);
	if ((r = network_serve(n, e)) < 0 || (r = networks_publish_own(n, e)) < 0) {
		wanted_leave(cluster_wanted(n->nets->c), &n->id);
		return err_wrap(e, r, "network %s", n->def.net.name);
	}
	n->state = NETWORK_SERVED;
	n->nets->peers_due = true;
	watcher_place(n);
	log_info("this node is in network %s now", n->def.net.name);

	return 0;
}

/* ---- an own address that another node has now ------------------------------ */

void networks_own_lost(struct cluster_network *n, size_t i, const struct block_event *ev)
{
	const struct ip_addr lost = n->own[i];
	struct err e = { 0 };
	char text[IP_STRLEN];
	uint64_t number;

	if (!ip_is_set(&lost))
		return;
	number = network_def_number(&n->def.net.subnets[i], &lost);
	if (number < ev->run.first || number > ev->run.last)
		return;
	log_warning("network %s: this node's own address %s is another node's: it takes a new one",
		    n->def.net.name, ip_str(&lost, text));
	numbers_release(n, &lost);
	n->own[i] = (struct ip_addr){ 0 };
	/* At once without one: a container elsewhere has it. */
	if (n->state == NETWORK_SERVED && network_serve(n, &e) < 0)
		log_warning("network %s: %s", n->def.net.name, e.msg);
	networks_stay(n->nets);
}

/* Undo the steps up to the network's present state. */
static void networks_leave(struct cluster_network *n)
{
	AUTO_JSON json_t *doc = network_stored(n);
	struct networks *nets = n->nets;
	struct err e = { 0 };
	struct ip_addr kept;

	if (n->state == NETWORK_SERVED) {
		wanted_leave(cluster_wanted(nets->c), &n->id);
		if (plane_unserve(nets->p, &n->id, &e) < 0)
			log_warning("network %s: %s", n->def.net.name, e.msg);
		log_info("this node is in network %s no more", n->def.net.name);
	}
	if (n->state != NETWORK_KNOWN)
		rows_leave(cluster_rows(nets->c), &n->id, cluster_now(nets->c));
	for (size_t i = 0; i < n->def.net.n_subnets; i++) {
		if (ip_is_set(&n->own[i]))
			numbers_release(n, &n->own[i]);
		n->own[i] = (struct ip_addr){ 0 };
	}
	for (size_t at = 0; network_next_kept(n, doc, &at, &kept);)
		numbers_release(n, &kept);
	/* Lazy: if this is lost, the next start joins the network again for a while. */
	(void)store_put(nets->d->store, STORE_NETWORKS, n->id.b, NETWORK_ID_LEN, NULL, 0,
			STORE_LAZY, NULL);
	n->state = NETWORK_KNOWN;
	n->mtu_least = n->mtu_told = 0;
	nets->conflists_due = true;
	encrypted_left(nets);
	watcher_place(n);
}

/* ---- use ----------------------------------------------------------------- */

static bool network_stays(const struct cluster_network *n)
{
	return n->stays && n->wins && !n->removed && n->def.net.scope == NETWORK_SWARM;
}

/* What this node is always in is served, and where it serves it has an address of its own. */
static int network_keep(struct cluster_network *n, struct err *e)
{
	const bool served = n->state == NETWORK_SERVED;
	bool lacks = false;
	int r;

	for (size_t i = 0; served && i < n->def.net.n_subnets; i++)
		lacks |= !ip_is_set(&n->own[i]);
	if (lacks) {
		if ((r = network_take_own(n, e)) == 0 && (r = network_serve(n, e)) == 0)
			r = networks_publish_own(n, e);
		if (r == 0)
			return 0;
		(void)err_wrap(e, r, "network %s: this node has no address of its own there",
			       n->def.net.name);
		return -EAGAIN;
	}
	if (served || !network_stays(n))
		return 0;
	r = lans_check(n, e);

	return r < 0 ? r : networks_serve(n, e);
}

static int network_keep_all(struct waiting *w, struct err *e)
{
	struct networks *nets = (struct networks *)((char *)w - offsetof(struct networks, staying));
	int r = 0;

	for (struct cluster_network *n = nets->networks; nets->up && n; n = n->next) {
		struct err why;
		int one = network_keep(n, &why);

		if (one == 0)
			continue;
		if (one == -EAGAIN || one == -EBUSY) {
			/* Other members have to send addresses, or to come back first. */
			r = -EAGAIN;
			*e = why;
		} else {
			log_warning("always-in: %s", why.msg);
			networks_unuse(n); /* it is looked at again then */
		}
	}

	return r;
}

static void network_kept(struct waiting *w, int r, const struct err *e)
{
	struct networks *nets = (struct networks *)((char *)w - offsetof(struct networks, staying));

	if (r == 0 || !nets->up)
		return;
	log_warning("%s", e->msg);
	networks_stay(nets);
}

void networks_stay(struct networks *nets)
{
	if (nets->staying.at)
		return;
	nets->staying = (struct waiting){ .step = network_keep_all, .done = network_kept };
	waiting_begin(&nets->waitings, &nets->staying, STAY_MS);
}

static void network_on_idle(struct ev_loop *, struct ev_timer *t, int)
{
	struct cluster_network *n = t->data;
	AUTO_JSON json_t *doc = network_stored(n);

	if (!n->nets->up || n->n_endpoints + n->n_visits > 0 ||
	    json_array_size(doc) > n->def.net.n_subnets)
		return;
	if (network_stays(n)) {
		networks_stay(n->nets);
		return;
	}
	/* Containers that this node's disk lacks keep the bridge, too. */
	if (n->n_strangers > 0)
		endpoints_count_strangers(n->nets, false);
	if (n->n_strangers > 0)
		networks_unuse(n);
	else
		networks_leave(n);
}

void networks_use(struct cluster_network *n)
{
	ev_timer_stop(n->nets->d->loop, &n->idle);
}

void networks_unuse(struct cluster_network *n)
{
	if (n->n_endpoints + n->n_visits > 0)
		return;
	if (n->removed && n->nets->up) {
		networks_leave(n);
		networks_drop(n);
		return;
	}
	timer_run(n->nets->d->loop, &n->idle, IDLE_S);
}

/* ---- rows of other nodes ------------------------------------------------- */

/* Use the smallest MTU of all members, so that all underlays can carry the packets. */
void networks_row_changed(struct cluster_network *n)
{
	struct err e = { 0 };

	n->nets->peers_due = true;
	if (network_mtu_look(n) && n->state == NETWORK_SERVED && network_serve(n, &e) < 0)
		log_warning("network %s: %s", n->def.net.name, e.msg);
}

void networks_underlay_changed(struct networks *nets)
{
	struct err e = { 0 };

	for (struct cluster_network *n = nets->networks; nets->up && n; n = n->next) {
		if (n->state != NETWORK_SERVED || n->mtu_told == network_mtu_here(n))
			continue;
		nets->peers_due = true;
		/* This node's own rows cause no event. */
		if (networks_publish_own(n, &e) < 0 ||
		    (network_mtu_look(n), network_serve(n, &e)) < 0)
			log_warning("network %s: %s", n->def.net.name, e.msg);
	}
}

void networks_lans_changed(struct networks *nets)
{
	struct err e;

	if (!nets->up)
		return;
	lans_tell(nets);
	for (struct cluster_network *n = nets->networks; n; n = n->next) {
		if (n->state != NETWORK_SERVED || lans_check(n, &e) == 0)
			continue;
		log_warning("%s", e.msg);
		if (n->n_endpoints + n->n_visits + n->n_strangers == 0)
			networks_leave(n);
	}
}

/* ---- after a start ------------------------------------------------------- */

/* A restored disk may lack this node's own address, which the network needs. */
void networks_recover_own(struct cluster_network *n)
{
	const struct row *row = rows_find(cluster_rows(n->nets->c), &n->id,
					  engine_id(cluster_engine(n->nets->c)), ROW_ENDPOINT,
					  (const uint8_t *)NETWORKS_OWN_KEY, NETWORKS_OWN_KEY_LEN);
	struct endpoint_text t;
	struct err e = { 0 };

	if (n->state == NETWORK_SERVED || !row || !endpoint_read(row, &t))
		return;
	for (size_t i = 0; i < t.n_ips; i++) {
		int at = network_def_subnet_of(&n->def, &t.ips[i]);

		if (at >= 0 && !ip_is_set(&n->own[at]) && numbers_hold(n, &t.ips[i], &e) == 0)
			n->own[at] = t.ips[i];
	}
	if (network_remember(n, &e) < 0)
		log_warning("network %s: this node's own address: %s", n->def.net.name, e.msg);
}

static int network_read_stored(void *ctx, const void *key, size_t key_len, const void *value,
			       size_t len)
{
	AUTO_JSON json_t *own = NULL;
	struct cluster_network *n;
	struct network_id id;

	if (key_len != NETWORK_ID_LEN)
		return -EBADMSG;
	memcpy(id.b, key, NETWORK_ID_LEN);
	n = networks_find(ctx, &id);
	if (!n || n->state == NETWORK_SERVED || network_is_to_wait(n))
		return 0;
	if (jn_parse(value, len, &own, NULL) < 0)
		return -EBADMSG;
	for (size_t i = 0; i < n->def.net.n_subnets; i++)
		(void)ip_parse(json_string_value(json_array_get(own, i)) ?: "", &n->own[i]);
	n->was_served = true;

	return 0;
}

/* After a reboot dockerd has forgotten them, or asks again. */
static void network_hold_kept(struct cluster_network *n)
{
	AUTO_JSON json_t *doc = network_stored(n);
	const size_t first = n->def.net.n_subnets;
	struct ip_addr kept;

	if (json_array_size(doc) == first)
		return;
	if (network_is_in_kernel(n)) {
		for (size_t at = 0; network_next_kept(n, doc, &at, &kept);)
			(void)numbers_hold(n, &kept, NULL);
		return;
	}
	while (json_array_size(doc) > first)
		(void)json_array_remove(doc, first);
	(void)network_store(n, doc, STORE_LAZY, NULL);
}

static void networks_adopt_one(struct cluster_network *n)
{
	struct err e = { 0 };

	n->was_served = false;
	/* An address that is another node's by now is taken anew. */
	for (size_t i = 0; i < n->def.net.n_subnets; i++) {
		if (!ip_is_set(&n->own[i]) || numbers_hold(n, &n->own[i], &e) == 0)
			continue;
		log_warning("network %s: this node's own address: %s", n->def.net.name, e.msg);
		n->own[i] = (struct ip_addr){ 0 };
	}
	network_hold_kept(n);
	if (networks_serve(n, &e) < 0)
		log_warning("network %s: %s", n->def.net.name, e.msg);
	networks_unuse(n);
}

int networks_adopt(struct networks *nets, struct err *e)
{
	int r = store_each(nets->d->store, STORE_NETWORKS, network_read_stored, nets, e);

	if (r < 0)
		return err_wrap(e, r, "read which networks this node was in");
	for (struct cluster_network *n = nets->networks, *next; n; n = next) {
		next = n->next;
		/* The disk may be older than the last process. */
		if (n->was_served || (n->state == NETWORK_KNOWN && network_is_in_kernel(n)))
			networks_adopt_one(n);
	}

	return 0;
}

/* Containers may be on it already: a restored disk can be older than the network. */
void networks_learned(struct networks *nets, const struct definition *of)
{
	const struct network_id id = definition_network(&of->id);
	struct cluster_network *n;

	networks_defined(nets, of);
	n = networks_find(nets, &id);
	if (!nets->up || !n || n->state != NETWORK_KNOWN)
		return;
	if (network_is_in_kernel(n)) {
		networks_adopt_one(n);
		endpoints_count_strangers(nets, false);
	}
	networks_stay(nets);
}

void networks_leave_visited(struct networks *nets)
{
	static const struct network_id cluster;
	AUTO_FREE struct owned_row *rows = rows_list(cluster_rows(nets->c), &cluster, ROWS_LIVE);
	const struct cluster_network *n;
	struct network_id id;

	for (const struct owned_row *at = rows; at->row; at++) {
		if (at->row->kind != ROW_PRESENCE || at->row->key_len != NETWORK_ID_LEN ||
		    !cluster_is_self(nets->c, at->owner))
			continue;
		memcpy(id.b, at->row->bytes, NETWORK_ID_LEN);
		n = networks_find(nets, &id);
		/* One without a definition here may still arrive, with containers of this node. */
		if (n && n->state == NETWORK_KNOWN)
			rows_leave(cluster_rows(nets->c), &id, cluster_now(nets->c));
	}
}

bool networks_place(const struct networks *nets, const struct network_id *id,
		    struct networks_place *ret)
{
	const struct cluster_network *n = nets->up ? networks_find(nets, id) : NULL;

	if (!n || n->removed)
		return false;
	*ret = (struct networks_place){ .name = n->def.net.name, .internal = n->def.net.internal };
	if (n->state == NETWORK_SERVED)
		plane_bridge_name(&n->id, ret->bridge);
	for (size_t i = 0; i < n->def.net.n_subnets; i++) {
		const struct ip_net *net = &n->def.net.subnets[i].subnet;

		ret->own[net->addr.family == AF_INET6] = n->own[i];
		ret->len[net->addr.family == AF_INET6] = net->len;
	}

	return true;
}

int networks_visit(struct networks *nets, const struct network_id *id, struct err *e)
{
	struct cluster_network *n = nets->up ? networks_find(nets, id) : NULL;
	int r;

	if (!n || n->removed)
		return err_cni(e, CNI_E_CONFIG, "the network was removed from the cluster");
	r = networks_join(n, e);
	if (r < 0)
		return r;
	n->n_visits++;
	networks_use(n);

	return 0;
}

void networks_unvisit(struct networks *nets, const struct network_id *id)
{
	struct cluster_network *n = networks_find(nets, id);

	if (!n || n->n_visits == 0)
		return;
	n->n_visits--;
	networks_unuse(n);
}

void network_say_keys(void *ctx)
{
	struct networks *nets = ctx;
	struct err e;

	for (struct cluster_network *n = nets->networks; nets->up && n; n = n->next)
		if (n->state == NETWORK_SERVED && network_has_wireguard(n) &&
		    networks_publish_own(n, &e) < 0)
			log_warning("network %s: %s", n->def.net.name, e.msg);
}
