/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dns-lookup - resolve DNS queries in the names of one container's networks; see resolver.h
 *
 * The files are checked for changes once per batch of queries.  inotify would avoid that, but allows
 * root only 128 instances by default, and there is one resolver per container.
 */
#include <fcntl.h>
#include <jansson.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/file-broker.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/sandbox-state.h"
#include "lib/names/responder.h"
#include "lib/names/dns-policy.h"
#include "lib/names/dns-wire.h"
#include "lib/names/host-names.h"
#include "drivers/docker/network-order.h"
#include "drivers/docker/resolver.h"
#include "lib/docker-dns/inherited-dns.h"

#define ORDER_WAIT_MS 1000 /* after a Join; at boot dockerd's API takes much longer */
#define ORDER_POLL_MS 2
#define ALIVE_LINKS   8 /* remembered during a batch; further ones are looked up each time */
#define STATE_MAX     (16U << 20) /* bytes */

/* A JSON file that is only ever replaced as a whole. */
struct cached_file {
	char *path;
	json_t *doc;
	int fd;		      /* of @doc; a replaced file has no links left */
	int64_t loaded_at_ms; /* ms */
};

struct lookup {
	const char *zone_dir;
	int host_socket; /* any socket of the host's namespace, for SIOCGIFINDEX */
	struct cached_file state_file, network_order;
	struct sandbox_state state; /* parsed from @state_file */
	struct dns_zone *zones;
	int *zone_fds; /* of @zones, kept open so that a replacement gets another inode number */
	size_t n_zones;
	/* What has been checked since dns_lookup_expire_checks(): */
	bool are_zones_checked, is_order_checked;
	char live_links[ALIVE_LINKS][IFNAMSIZ];
	size_t n_live_links;
};

void dns_lookup_expire_checks(struct lookup *l)
{
	l->are_zones_checked = l->is_order_checked = false;
	l->n_live_links = 0;
}

/* Sleep briefly, after which files and interfaces are checked again. */
static void wait_for_changes(struct lookup *l)
{
	(void)poll(NULL, 0, ORDER_POLL_MS);
	dns_lookup_expire_checks(l);
}

struct lookup *dns_lookup_create(const char *state_file)
{
	struct lookup *l = xcalloc(1, sizeof(*l));
	int pair[2];

	l->state_file = (struct cached_file){ .path = xstrdup(state_file), .fd = -1 };
	l->network_order =
		(struct cached_file){ .path = xasprintf("%s" NETWORK_ORDER_SUFFIX, state_file),
				      .fd = -1 };
	l->zone_dir = zone_dir();
	/* Unlike any other socket, an end of a pair cannot be connected to the host's servers. */
	l->host_socket = socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0 ? -1
											 : pair[0];
	if (l->host_socket >= 0)
		close(pair[1]);

	return l;
}

static void unload_dns_zone(struct lookup *l, size_t i)
{
	zone_clear(&l->zones[i]);
	cleanup_fd(&l->zone_fds[i]);
	l->n_zones--;
	l->zones[i] = l->zones[l->n_zones];
	l->zone_fds[i] = l->zone_fds[l->n_zones];
}

void dns_lookup_flush_zones(struct lookup *l)
{
	while (l->n_zones > 0)
		unload_dns_zone(l, 0);
	network_order_flush_index();
}

static bool is_dns_zone_current(struct lookup *l, size_t i)
{
	struct stat st;

	return fstat(l->zone_fds[i], &st) == 0 && st.st_nlink > 0 && st.st_ino == l->zones[i].ino &&
	       ((size_t)st.st_size == l->zones[i].bytes_read ||
		zone_read_changes(l->zone_dir, &l->zones[i]) == 0);
}

static void load_dns_zone(struct lookup *l, const char *name)
{
	AUTO_FREE char *path = NULL;
	AUTO_FD int fd = -1;

	for (size_t i = 0; i < l->n_zones; i++)
		if (strcmp(l->zones[i].name, name) == 0)
			return;
	l->zones = xreallocarray(l->zones, l->n_zones + 1, sizeof(*l->zones));
	l->zone_fds = xreallocarray(l->zone_fds, l->n_zones + 1, sizeof(*l->zone_fds));
	path = xasprintf("%s/%s", l->zone_dir, name);
	fd = file_broker_open(path, O_RDONLY);
	if (fd >= 0 && zone_read(l->zone_dir, name, &l->zones[l->n_zones], NULL) == 0)
		l->zone_fds[l->n_zones++] = MOVE_FD(fd);
}

/* An attachment exists as long as its interface on the host does. */
static bool is_attachment_alive(const struct zone_entry *entry, void *data)
{
	struct lookup *l = data;
	struct ifreq request = { .ifr_ifindex = 0 };

	for (size_t i = 0; i < l->n_live_links; i++)
		if (strcmp(l->live_links[i], entry->host_ifname) == 0)
			return true;
	snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", entry->host_ifname);
	if (ioctl(l->host_socket, SIOCGIFINDEX, &request) < 0)
		return false;
	if (l->n_live_links < ALIVE_LINKS)
		memcpy(l->live_links[l->n_live_links++], request.ifr_name, IFNAMSIZ);

	return true;
}

/* Return: borrowed; NULL if there is none. */
static const json_t *reload_cached_file(struct cached_file *f)
{
	AUTO_FREE char *text = NULL;
	struct stat st;
	size_t len;

	if (f->doc && fstat(f->fd, &st) == 0 && st.st_nlink > 0)
		return f->doc;
	json_decref(f->doc);
	cleanup_fd(&f->fd);
	f->fd = file_broker_open(f->path, O_RDONLY);
	f->doc = f->fd >= 0 && file_read(f->fd, STATE_MAX, &text, &len) == 0
			 ? json_loadb(text, len, 0, NULL)
			 : NULL;
	f->loaded_at_ms = clock_ms();

	return f->doc;
}

/* Load the container's state and the zones of its networks, where they have changed. */
static void reload_dns_zones(struct lookup *l)
{
	if (l->are_zones_checked)
		return;
	l->are_zones_checked = true;
	if (reload_cached_file(&l->state_file) != l->state.source) {
		sandbox_state_clear(&l->state);
		l->state = sandbox_state_from_json(l->state_file.doc);
	}
	for (size_t i = l->n_zones; i-- > 0;) {
		const struct sandbox_network *network =
			sandbox_state_find_network(&l->state, l->zones[i].name);

		if (!network || !network->has_dns || !is_dns_zone_current(l, i))
			unload_dns_zone(l, i);
	}
	for (size_t i = 0; i < l->state.n_networks; i++)
		if (l->state.networks[i].has_dns)
			load_dns_zone(l, l->state.networks[i].name);
}

/* Return: whether @client was set to the container's attachment to @net. */
static bool find_client_attachment(struct lookup *l, const struct dns_zone *net,
				   struct dns_client *client)
{
	const struct sandbox_network *network = sandbox_state_find_network(&l->state, net->name);
	const struct zone_entry *entry;
	size_t cursor = 0;

	if (!network || !ip_is_set(&network->address.addr))
		return false;
	while ((entry = zone_find_entry(net, NAMES_IP, &network->address.addr, &cursor)))
		if (strcmp(entry->query_arrival_ifname, "-") != 0 &&
		    is_attachment_alive(entry, l)) {
			client->ip = network->address.addr;
			client->query_ifname = entry->query_arrival_ifname;
			return true;
		}

	return false;
}

/* ---- Docker's order ------------------------------------------------------- */

/* Return: the position of @zone among the container's networks; SIZE_MAX if it is not known yet. */
static size_t find_zone_position(const struct lookup *l, const char *zone)
{
	JSON_EACH_AT(i, network, json_object_get(l->network_order.doc, "networks"))
		if (json_text_is(network, "zone", zone))
			return i;

	return SIZE_MAX;
}

struct ranked_zone {
	const struct dns_zone *zone;
	size_t position;
};

static int compare_ranked_zones(const void *one, const void *other)
{
	const struct ranked_zone *a = one, *b = other;

	if (a->position != b->position)
		return a->position < b->position ? -1 : 1;

	return strcmp(a->zone->name, b->zone->name);
}

/* @ret: @l->n_zones items.  Return: whether all positions are known. */
static bool rank_dns_zones(struct lookup *l, struct ranked_zone *ret)
{
	if (!l->is_order_checked)
		(void)reload_cached_file(&l->network_order);
	l->is_order_checked = true;
	for (size_t i = 0; i < l->n_zones; i++)
		ret[i] = (struct ranked_zone){ &l->zones[i],
					       find_zone_position(l, l->zones[i].name) };
	qsort(ret, l->n_zones, sizeof(*ret), compare_ranked_zones);

	return l->n_zones == 0 || ret[l->n_zones - 1].position != SIZE_MAX;
}

static bool is_on_dockers_own_network(const char *name)
{
	AUTO_JSON json_t *networks = network_order_find_name(name);

	JSON_EACH_MEMBER(id, zone, networks)
		if (json_is_null(zone))
			return true;

	return false;
}

/* Whether the answer for @name may depend on the order of the container's networks. */
static bool is_order_relevant(const struct lookup *l, const char *name)
{
	return l->n_zones != 1 || is_on_dockers_own_network(name);
}

/*
 * A container runs before `docker inspect` responds, and its first query is often for its database.
 * Return: whether @zones have been ranked again.
 */
static bool wait_for_network_order(struct lookup *l, const char *name, struct ranked_zone *zones)
{
	const int64_t deadline = l->state_file.loaded_at_ms + ORDER_WAIT_MS;

	if (clock_ms() >= deadline || !is_order_relevant(l, name))
		return false;
	while (!rank_dns_zones(l, zones) && clock_ms() < deadline)
		wait_for_changes(l);

	return true;
}

static bool has_unread_names(const struct zone_entry *entry)
{
	return entry->names_state == ZONE_NAMES_UNREAD || entry->names_state == ZONE_NAMES_DELAYED;
}

static bool has_entry_with_unread_names(const struct dns_zone *zone)
{
	for (size_t i = 0; i < zone->n_entries; i++)
		if (has_unread_names(&zone->entries[i]))
			return true;

	return false;
}

/* Whether Docker's resolver may know names on @network that heddle does not. */
static bool may_lack_dockers_names(const struct lookup *l, const json_t *network)
{
	for (size_t i = 0; i < l->n_zones; i++)
		if (json_text_is(network, "zone", l->zones[i].name))
			return has_entry_with_unread_names(&l->zones[i]);

	return true;
}

static void add_preceding_subnets(struct lookup_verdict *v, const json_t *network)
{
	JSON_EACH(address, json_object_get(network, "addresses")) {
		v->preceding_subnets = xreallocarray(v->preceding_subnets,
						     v->n_preceding_subnets + 1,
						     sizeof(*v->preceding_subnets));
		if (ip_net_parse(json_string_value(address) ?: "",
				 &v->preceding_subnets[v->n_preceding_subnets]) == 0)
			v->n_preceding_subnets++;
	}
}

/*
 * Docker's resolver is asked even if only the network at @position is known to have the name: the
 * names of Docker's own networks are saved by the watcher, which may lag.
 */
static struct lookup_verdict check_preceding_networks(const struct lookup *l,
						      const struct dns_query *q, size_t position)
{
	const json_t *networks = json_object_get(l->network_order.doc, "networks");
	struct lookup_verdict v = { .result = LOOKUP_FOUND, .query = *q };
	AUTO_JSON json_t *found = NULL;

	JSON_EACH_AT(i, network, networks)
		if (i < position && may_lack_dockers_names(l, network))
			add_preceding_subnets(&v, network);
	if (v.n_preceding_subnets == 0)
		return v;
	found = network_order_find_name(q->name);
	JSON_EACH_AT(i, network, networks) {
		if (!json_object_get(found, json_text(network, "id")))
			continue;
		v.result = LOOKUP_CONTESTED;
		v.is_in_preceding_network |= i < position;
	}

	return v;
}

/* The alias of a link precedes the names of all networks, while the linked container runs. */
static struct lookup_verdict check_link_aliases(const struct lookup *l, const struct dns_query *q)
{
	struct lookup_verdict v = { .result = LOOKUP_CONTESTED,
				    .query = *q,
				    .is_in_preceding_network = true };

	JSON_EACH(network, json_object_get(l->network_order.doc, "networks")) {
		const char *linked = json_text(json_object_get(network, "links"), q->name);
		AUTO_JSON json_t *found = *linked ? network_order_find_name(linked) : NULL;

		if (json_object_get(found, json_text(network, "id")))
			add_preceding_subnets(&v, network);
	}

	return v;
}

/* Whether Docker's resolver has @name on one of the container's zones, and so will not forward it. */
static bool is_known_to_docker(const struct lookup *l, const char *name)
{
	AUTO_JSON json_t *networks = network_order_find_name(name);

	JSON_EACH_MEMBER(id, zone, networks)
		for (size_t i = 0; i < l->n_zones; i++)
			if (strcmp(json_string_value(zone) ?: "", l->zones[i].name) == 0)
				return true;

	return false;
}

/* Whether a container that dockerd has joined, but not told about yet, has @name. */
static bool is_stored_name(const struct lookup *l, const char *name)
{
	for (size_t i = 0; i < l->n_zones; i++) {
		const struct zone_entry *entry;
		size_t cursor = 0;

		while ((entry = zone_find_entry(&l->zones[i], NAMES_NAME, name, &cursor)))
			if (entry->names_state == ZONE_NAMES_STORED)
				return true;
	}

	return false;
}

static struct docker_dns_view get_policy_view(const struct lookup *l)
{
	return (struct docker_dns_view){ &l->state, l->network_order.doc, l->zones, l->n_zones };
}

/* Whether to ask Docker's resolver for @name while dockerd starts: only that knows the order of the networks then. */
static bool should_ask_starting_docker(const struct lookup *l, const char *name)
{
	const struct docker_dns_view view = get_policy_view(l);

	return is_stored_name(l, name) &&
	       docker_dns_choose_upstream(&view, name) == DOCKER_DNS_DOCKER;
}

/* Whether a container of another host has @name in @zone.  netd writes its ID as ID@NODE. */
static bool has_remote_container(const struct dns_zone *zone, const char *name)
{
	const struct zone_entry *entry;
	size_t cursor = 0;

	while ((entry = zone_find_entry(zone, NAMES_NAME, name, &cursor)))
		if (!entry->is_stopping_or_unhealthy && strchr(entry->container_id, '@'))
			return true;

	return false;
}

/* heddle has found @q's name on the network at @position.  Decide whether to ask Docker too. */
static struct lookup_verdict judge_found_name(const struct lookup *l, const struct dns_query *q,
					      size_t position)
{
	struct lookup_verdict v = check_link_aliases(l, q);

	if (v.n_preceding_subnets > 0)
		return v;
	lookup_verdict_clear(&v);
	if (position != SIZE_MAX)
		return check_preceding_networks(l, q, position);
	v.result = LOOKUP_FOUND;
	/* Docker's resolver would answer with this host's containers alone. */
	if (!is_order_relevant(l, q->name) && has_remote_container(l->zones, q->name))
		return v;
	/* After a reboot, another stack's names may be saved before this container's order. */
	if (is_known_to_docker(l, q->name) || should_ask_starting_docker(l, q->name))
		v.result = LOOKUP_FALLBACK;

	return v;
}

void lookup_verdict_clear(struct lookup_verdict *v)
{
	free(v->preceding_subnets);
	*v = (struct lookup_verdict){ 0 };
}

void lookup_verdict_correct_rcode(const struct lookup_verdict *v, uint8_t *response, size_t len)
{
	if (len < DNS_HEADER || dns_rcode(response) != DNS_NXDOMAIN)
		return;
	if (v->name_exists)
		response[3] ^= DNS_NXDOMAIN;
	else if (v->name_may_exist)
		response[3] ^= DNS_NXDOMAIN ^ DNS_SERVFAIL;
}

bool lookup_verdict_prefers_docker(const struct lookup_verdict *v, const uint8_t *response,
				   size_t len)
{
	struct ip_addr ip;
	int r;

	if (len < DNS_HEADER)
		return false;
	if (v->result != LOOKUP_CONTESTED)
		return v->result == LOOKUP_UNKNOWN || dns_rcode(response) == DNS_OK;
	r = dns_parse_first_address(response, len, &v->query, &ip);
	for (size_t i = 0; r > 0 && i < v->n_preceding_subnets; i++)
		if (ip_net_contains(&v->preceding_subnets[i], &ip))
			return true;

	/* The preceding network lacks this address family; a later one must not fill in. */
	return r == 0 && v->is_in_preceding_network;
}

/* ---- queries -------------------------------------------------------------- */

struct request {
	const uint8_t *packet;
	size_t len;
	struct dns_query query;
	bool by_tcp;
	uint8_t *response;
	size_t *response_len;
	bool *name_exists; /* see struct lookup_verdict */
};

static bool is_address_query(const struct dns_query *q)
{
	return q->type == DNS_A || q->type == DNS_AAAA || q->type == DNS_ANY;
}

/* Return: a view of all of the container's zones, in no particular order. */
static struct dns_zone_view get_zone_view(struct lookup *l)
{
	return (struct dns_zone_view){
		.zones = l->zones, .n_zones = l->n_zones, .is_alive = is_attachment_alive, .data = l
	};
}

/*
 * Addresses come from the exact names of @net alone, since a wildcard must not hide a name on a later
 * network.  Whether other types are forwarded depends on all networks.
 */
static enum dns_action respond_from_zone(struct lookup *l, const struct dns_zone *net,
					 const struct request *rq, bool with_derived)
{
	struct dns_zone_view view = get_zone_view(l);
	struct dns_client client = { .by_tcp = rq->by_tcp };
	struct dns_route route;
	enum dns_action kind;

	if (!find_client_attachment(l, net, &client))
		return DNS_DROP;
	if (is_address_query(&rq->query)) {
		view.zones = net;
		view.n_zones = 1;
		view.wildcard_mode = DNS_WILDCARDS_OFF;
		view.omits_derived_names = !with_derived;
	}

	kind = dns_respond_and_route(&view, &client, rq->packet, rq->len, rq->response,
				     rq->response_len, &route);
	if (kind == DNS_FORWARD_WITH_FALLBACK &&
	    route.use_local_answer_on == DNS_FALLBACK_ON_NXDOMAIN) {
		*rq->name_exists = true;
		return DNS_FORWARD;
	}

	return kind;
}

/*
 * A name that an internal network refuses may exist on one of Docker's networks.  @ret_position: of
 * the network that has the name; unchanged if none has it
 */
static enum lookup_result search_dns_zones(struct lookup *l, const struct ranked_zone *zones,
					   const struct request *rq, size_t *ret_position)
{
	const struct dns_zone *with_fallback = NULL;
	bool is_ours = host_names_is_in_domain(rq->query.name);
	struct dns_response resp;

	for (size_t i = 0; i < l->n_zones; i++) {
		const enum dns_action kind = respond_from_zone(l, zones[i].zone, rq, false);

		if (kind == DNS_FORWARD_WITH_FALLBACK && !with_fallback)
			with_fallback = zones[i].zone;
		if (kind == DNS_RESPOND && dns_rcode(rq->response) == DNS_OK) {
			*ret_position = zones[i].position;
			/* Access lists of databases rely on Docker's reverse names, NAME.NETWORK. */
			return rq->query.type == DNS_PTR ? LOOKUP_FALLBACK : LOOKUP_FOUND;
		}
		is_ours |= kind == DNS_RESPOND &&
			   dns_name_is_below(rq->query.name, zones[i].zone->domain);
	}
	/* A derived name ranks behind all networks, also Docker's own. */
	for (size_t i = 0; is_address_query(&rq->query) && i < l->n_zones; i++)
		if (respond_from_zone(l, zones[i].zone, rq, true) == DNS_RESPOND &&
		    dns_rcode(rq->response) == DNS_OK) {
			*ret_position = SIZE_MAX - 1;
			return LOOKUP_FOUND;
		}
	if (with_fallback &&
	    respond_from_zone(l, with_fallback, rq, false) == DNS_FORWARD_WITH_FALLBACK)
		return LOOKUP_FALLBACK;
	if (!is_ours)
		return LOOKUP_UNKNOWN;
	dns_response_begin(&resp, rq->response, DNS_UDP_SIZE, rq->packet, &rq->query, DNS_NXDOMAIN);
	*rq->response_len = dns_response_finish(&resp);

	return LOOKUP_FOUND;
}

/* Answer the alias of a link to another host's container, which Docker's resolver does not know.  Return: whether it is one. */
static bool respond_to_remote_link(struct lookup *l, const struct request *rq)
{
	JSON_EACH(network, json_object_get(l->network_order.doc, "networks")) {
		const char *linked = json_text(json_object_get(network, "links"), rq->query.name);
		AUTO_JSON json_t *found = *linked ? network_order_find_name(linked) : NULL;
		struct dns_client client = { .by_tcp = rq->by_tcp };
		struct dns_zone_view view = get_zone_view(l);

		if (json_object_get(found, json_text(network, "id")))
			return false;
		view.n_zones = 1;
		view.wildcard_mode = DNS_WILDCARDS_OFF;
		view.linked_name = linked;
		for (; *linked && view.zones < l->zones + l->n_zones; view.zones++)
			if (json_text_is(network, "zone", view.zones->name) &&
			    find_client_attachment(l, view.zones, &client) &&
			    dns_respond(&view, &client, rq->packet, rq->len, rq->response,
					rq->response_len) == DNS_RESPOND &&
			    dns_rcode(rq->response) == DNS_OK)
				return true;
	}

	return false;
}

/* Whether the response to @rq has the VIP of a service. */
static bool has_vip(const struct lookup *l, const struct request *rq)
{
	struct ip_addr ip;

	if (dns_parse_first_address(rq->response, *rq->response_len, &rq->query, &ip) <= 0)
		return false;
	for (size_t i = 0; i < l->n_zones; i++) {
		const struct zone_entry *entry =
			zone_find_entry(&l->zones[i], NAMES_IP, &ip, &(size_t){ 0 });

		if (entry && entry->is_service)
			return true;
	}

	return false;
}

static struct lookup_verdict look_up_name(struct lookup *l, const struct request *rq)
{
	AUTO_FREE struct ranked_zone *zones = xcalloc(l->n_zones + 1, sizeof(*zones));
	const bool is_ranked = rank_dns_zones(l, zones);
	size_t position = 0;
	enum lookup_result result;

	if (is_address_query(&rq->query) && respond_to_remote_link(l, rq))
		return (struct lookup_verdict){ .result = LOOKUP_FOUND };
	result = search_dns_zones(l, zones, rq, &position);
	if (result != LOOKUP_FOUND || (rq->query.type != DNS_A && rq->query.type != DNS_AAAA))
		return (struct lookup_verdict){ .result = result };
	if (!is_ranked && wait_for_network_order(l, rq->query.name, zones)) {
		result = search_dns_zones(l, zones, rq, &position);
		if (result != LOOKUP_FOUND)
			return (struct lookup_verdict){ .result = result };
	}
	/* Docker's resolver would forward the name, or answer with the service's local tasks. */
	if (host_names_is_in_domain(rq->query.name) || (position == SIZE_MAX && has_vip(l, rq)))
		return (struct lookup_verdict){ .result = LOOKUP_FOUND };

	return judge_found_name(l, &rq->query, position);
}

/* ---- the upstream server -------------------------------------------------- */

/* Whether @q asks for the address of a container or link that only Docker's resolver knows. */
static bool is_query_for_docker(const struct lookup *l, const struct dns_query *q)
{
	AUTO_JSON json_t *found = NULL;

	if (q->type != DNS_A && q->type != DNS_AAAA)
		return false;
	found = network_order_find_name(q->name);
	JSON_EACH(network, json_object_get(l->network_order.doc, "networks"))
		if (json_object_get(found, json_text(network, "id")) ||
		    json_object_get(json_object_get(network, "links"), q->name))
			return true;

	return false;
}

/* The container has a route to heddle-names in IPv6 only on a network without IPv4. */
static struct ip_addr choose_names_server(const struct sandbox_state *state)
{
	const char *server = NAMES_ADDRESS6;
	struct ip_addr ip;

	for (size_t i = 0; i < state->n_networks; i++)
		if (state->networks[i].has_dns &&
		    state->networks[i].address.addr.family != AF_INET6)
			server = NAMES_ADDRESS;
	(void)ip_parse(server, &ip);

	return ip;
}

/* A new container that looks closed may turn out to have one of Docker's networks too. */
static bool is_container_closed(struct lookup *l)
{
	struct docker_dns_view view = get_policy_view(l);

	if (!docker_dns_is_closed(&view))
		return false;
	while (!reload_cached_file(&l->network_order) &&
	       clock_ms() < l->state_file.loaded_at_ms + ORDER_WAIT_MS)
		wait_for_changes(l);
	view = get_policy_view(l);

	return docker_dns_is_closed(&view);
}

/* Change a verdict that asks Docker's resolver, if the container's networks do not allow that. */
static void apply_forward_policy(struct lookup *l, const struct request *rq,
				 struct lookup_verdict *v)
{
	const bool is_closed = is_container_closed(l);
	const struct docker_dns_view view = get_policy_view(l);
	const enum docker_dns_upstream upstream = docker_dns_choose_upstream(&view, rq->query.name);
	struct dns_response resp;

	if (upstream == DOCKER_DNS_DOCKER)
		return;
	/* Docker's resolver has the name, or the reverse name of a container. */
	if (!is_closed && (v->result == LOOKUP_CONTESTED || is_query_for_docker(l, &rq->query) ||
			   (v->result == LOOKUP_FALLBACK && rq->query.type == DNS_PTR)))
		return;
	if (v->result != LOOKUP_UNKNOWN && is_closed) {
		v->result = LOOKUP_FOUND;
	} else if (upstream == DOCKER_DNS_HEDDLE_NAMES) {
		v->heddle_names_ip = choose_names_server(&l->state);
	} else {
		dns_response_begin(&resp, rq->response, DNS_UDP_SIZE, rq->packet, &rq->query,
				   *rq->name_exists ? DNS_OK : DNS_NXDOMAIN);
		*rq->response_len = dns_response_finish(&resp);
		v->result = LOOKUP_FOUND;
	}
}

/*
 * Whether the zone at index @i has changed within ALIAS_WAIT_MS, and has a container whose names are unread.  The age
 * limits the cost of a container whose names never come.
 */
static bool has_new_container(const struct lookup *l, size_t i)
{
	struct timespec now;
	struct stat st;
	int64_t age_ms;

	if (fstat(l->zone_fds[i], &st) < 0 || clock_gettime(CLOCK_REALTIME, &now) < 0)
		return false;
	age_ms = (int64_t)(now.tv_sec - st.st_mtim.tv_sec) * 1000 +
		 (now.tv_nsec - st.st_mtim.tv_nsec) / 1000000;

	return age_ms >= 0 && age_ms < ALIAS_WAIT_MS && has_entry_with_unread_names(&l->zones[i]);
}

static bool has_new_neighbour(const struct lookup *l)
{
	for (size_t i = 0; i < l->n_zones; i++)
		if (has_new_container(l, i))
			return true;

	return false;
}

static bool has_just_joined(const struct lookup *l)
{
	return clock_ms() < l->state_file.loaded_at_ms + ALIAS_WAIT_MS;
}

/* Whether the client has just joined a network, and its own names there are unread. */
static bool is_new_client(const struct lookup *l)
{
	const struct docker_dns_view view = get_policy_view(l);

	if (!has_just_joined(l))
		return false;
	for (size_t i = 0; i < l->n_zones; i++) {
		const struct zone_entry *entry = docker_dns_find_own_entry(&view, i);

		if (entry && has_unread_names(entry))
			return true;
	}

	return false;
}

static bool is_listed_name(const struct docker_dns_view *view, const char *name)
{
	for (size_t i = 0; i < view->n_zones; i++) {
		const struct zone_entry *entry = docker_dns_find_own_entry(view, i);

		if (entry && dns_policy_is_listed(entry, name))
			return true;
	}

	return false;
}

/*
 * Whether the answer to @q may change with names that are not in their zone yet, and that Docker's resolver is not asked
 * for.  A server that binds to its service's name looks it up at once, and exits on NXDOMAIN; a client
 * may look a neighbour up as soon as dockerd has started it.  Where outside names resolve, only those
 * of one label are suspected.
 */
static bool should_wait_for_names(const struct lookup *l, const struct dns_query *q)
{
	const struct docker_dns_view view = get_policy_view(l);

	if (docker_dns_choose_upstream(&view, q->name) == DOCKER_DNS_DOCKER)
		return false;
	/* heddle-names relates a container's networks by its ID, and would judge by the one on which the query arrives. */
	if (l->n_zones > 1 && is_new_client(l))
		return true;
	if ((!dns_query_is_single_label(q) && !docker_dns_is_closed(&view)) ||
	    is_listed_name(&view, q->name))
		return false;
	/* The name may be on one of Docker's own networks, which only dockerd's API reveals. */
	if (!l->network_order.doc && has_just_joined(l))
		return true;

	return is_new_client(l) || (q->type != DNS_PTR && has_new_neighbour(l));
}

/* Whether a starting dockerd has a container on one of the networks whose names cannot be read. */
static bool has_delayed_names(const struct lookup *l)
{
	for (const struct dns_zone *zone = l->zones; zone < l->zones + l->n_zones; zone++)
		for (size_t i = 0; zone->ever_had_delayed_names && i < zone->n_entries; i++)
			if (zone->entries[i].names_state == ZONE_NAMES_DELAYED)
				return true;

	return false;
}

/* Answer the name of a container whose host is dead, which Docker's resolver would forward. */
static bool respond_to_lost_name(const struct lookup *l, const struct request *rq)
{
	struct dns_response resp;
	bool is_lost = false;

	for (size_t i = 0; i < l->n_zones; i++)
		is_lost |= dns_query_is_for_lost_container(&rq->query, &l->zones[i]);
	if (!is_lost || is_query_for_docker(l, &rq->query))
		return false;
	dns_response_begin(&resp, rq->response, DNS_UDP_SIZE, rq->packet, &rq->query, DNS_NXDOMAIN);
	*rq->response_len = dns_response_finish(&resp);

	return true;
}

/* ---- wildcard aliases ----------------------------------------------------- */

/* Whether @name has the form NAME.NETWORK for one of the container's networks, of any driver. */
static bool has_docker_network_suffix(const struct lookup *l, const char *name)
{
	JSON_EACH(network, json_object_get(l->network_order.doc, "networks"))
		if (dns_name_is_below(name, json_text(network, "name")))
			return true;

	return false;
}

/* Answer a name that no zone has from the longest wildcard.  Return: whether one has answered. */
static bool respond_from_wildcard(struct lookup *l, const struct request *rq)
{
	struct dns_zone_view view = get_zone_view(l);
	struct dns_client client = { .by_tcp = rq->by_tcp };
	AUTO_FREE struct ranked_zone *ranked = NULL;
	AUTO_FREE struct dns_zone *nets = NULL; /* shallow copies, in Docker's order */
	bool is_attached = false;

	if (!responder_has_wildcard(&view) || !is_address_query(&rq->query) ||
	    has_docker_network_suffix(l, rq->query.name))
		return false;
	ranked = xcalloc(l->n_zones, sizeof(*ranked));
	nets = xcalloc(l->n_zones, sizeof(*nets));
	(void)rank_dns_zones(l, ranked);
	for (size_t i = 0; i < l->n_zones; i++) {
		nets[i] = *ranked[i].zone;
		is_attached |= find_client_attachment(l, &nets[i], &client);
	}
	view.zones = nets;
	view.wildcard_mode = DNS_WILDCARDS_FIRST_NETWORK;
	if (!is_attached || dns_respond(&view, &client, rq->packet, rq->len, rq->response,
					rq->response_len) != DNS_RESPOND)
		return false;

	return dns_rcode(rq->response) == DNS_OK && !is_query_for_docker(l, &rq->query);
}

/* Whether `docker inspect` is about to reveal the networks of a new client, whose names override a wildcard. */
static bool is_order_pending(const struct lookup *l)
{
	return !l->network_order.doc && clock_ms() < l->state_file.loaded_at_ms + ORDER_WAIT_MS;
}

/* ---- the host's servers under an egress list ------------------------------- */

static bool is_in_network_subnets(const json_t *network, const struct ip_addr *ip)
{
	struct ip_net subnet;

	JSON_EACH(address, json_object_get(network, "addresses"))
		if (ip_net_parse(json_string_value(address) ?: "", &subnet) == 0 &&
		    ip_net_contains(&subnet, ip))
			return true;

	return false;
}

/* Whether @name is NAME.NETWORK for a container of @network.  The suffix alone may also be a top-level domain. */
static bool is_qualified_container_name(const json_t *network, const char *name)
{
	const char *suffix = json_text(network, "name");
	AUTO_FREE char *container = NULL;
	AUTO_JSON json_t *found = NULL;

	if (!dns_name_is_below(name, suffix))
		return false;
	container = xstrndup(name, strlen(name) - strlen(suffix) - 1);
	found = network_order_find_name(container);

	return json_object_get(found, json_text(network, "id")) != NULL;
}

/* Whether Docker's resolver may answer @q itself.  Swarm's names, NAME and tasks.NAME, are in no file of heddle's. */
static bool may_be_dockers_name(const struct lookup *l, const struct dns_query *q)
{
	const bool is_short =
		dns_query_is_single_label(q) ||
		(q->n_labels == 2 && strncmp(q->name, "tasks.", strlen("tasks.")) == 0);
	struct ip_addr ip;

	if (!l->network_order.doc)
		return is_short;
	JSON_EACH(network, json_object_get(l->network_order.doc, "networks")) {
		if (dns_parse_reverse_name(q->name, &ip) && is_in_network_subnets(network, &ip))
			return true;
		if (is_qualified_container_name(network, q->name) ||
		    (is_short && may_lack_dockers_names(l, network)))
			return true;
	}

	return is_query_for_docker(l, q);
}

/* Ask heddle-names if Docker's resolver would forward @rq to a server that an egress list refuses. */
static void redirect_refused_query(const struct lookup *l, const struct request *rq,
				   struct lookup_verdict *v)
{
	const struct docker_dns_view view = get_policy_view(l);

	if (!inherited_dns_is_redirected(&view) || may_be_dockers_name(l, &rq->query))
		return;
	v->heddle_names_ip = choose_names_server(&l->state);
	/* The name may turn out to be a new neighbour's alias. */
	v->should_retry |= has_new_neighbour(l) || is_order_pending(l);
}

/* ---- the whole lookup ----------------------------------------------------- */

struct lookup_verdict dns_lookup_answer_query(struct lookup *l, const uint8_t *query, size_t len,
					      bool by_tcp, uint8_t *ret, size_t *ret_len)
{
	struct request rq = { .packet = query, .len = len, .by_tcp = by_tcp };
	struct lookup_verdict v = { .result = LOOKUP_UNKNOWN };
	bool name_exists = false;

	reload_dns_zones(l);
	rq.name_exists = &name_exists;
	rq.response = ret;
	rq.response_len = ret_len;
	if (dns_parse_query(query, len, &rq.query) < 0) {
		const struct docker_dns_view view = get_policy_view(l);

		/* Docker's resolver forwards some queries that heddle cannot parse. */
		if (docker_dns_choose_upstream(&view, "") != DOCKER_DNS_DOCKER)
			v.heddle_names_ip = choose_names_server(&l->state);
		return v;
	}
	v = look_up_name(l, &rq);
	if (v.result == LOOKUP_UNKNOWN && respond_from_wildcard(l, &rq))
		return (struct lookup_verdict){ .result = LOOKUP_FOUND,
						.should_retry = is_order_pending(l) };
	v.should_retry = v.result == LOOKUP_UNKNOWN && should_wait_for_names(l, &rq.query);
	v.name_exists = name_exists;
	if (v.result == LOOKUP_UNKNOWN && respond_to_lost_name(l, &rq))
		v.result = LOOKUP_FOUND;
	if (v.result != LOOKUP_FOUND)
		apply_forward_policy(l, &rq, &v);
	if (v.result == LOOKUP_UNKNOWN && !ip_is_set(&v.heddle_names_ip))
		redirect_refused_query(l, &rq, &v);
	/* Docker's resolver has the names that heddle lacks, so its NXDOMAIN is certain. */
	v.name_may_exist = (v.result == LOOKUP_FOUND || ip_is_set(&v.heddle_names_ip)) &&
			   has_delayed_names(l);
	if (v.result == LOOKUP_FOUND)
		lookup_verdict_correct_rcode(&v, ret, *ret_len);

	return v;
}
