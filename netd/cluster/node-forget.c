/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * node-forget - node.forget: remove a node permanently, so that others can reuse its addresses
 *
 * Often only its netd is down, or its host is partitioned, and its containers still run.  So a node
 * that owns container addresses is probed first, by TCP connections to its host and its containers.
 * A reset proves that it is alive just as an accepted connection does.  Firewalls allow these paths
 * anyway, because netd and VXLAN need them.
 */
#define LOG_AREA "cluster"

#include <errno.h>
#include <ev.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/kubernetes-node.h"
#include "netd/loop/sockaddr.h"
#include "netd/cluster/private.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"
#include "overlay/rows/endpoint-row.h"
#include "overlay/rows/row-replication.h"

#define MIN_SILENCE_S	 180  /* long enough for a reboot or a replugged cable */
#define PROBE_TIMEOUT_MS 1500 /* a lost SYN is retransmitted after a second */
#define PROBES_MAX	 12   /* the host and some of its containers */
#define PROBE_PORT	 1    /* to probe containers at: any port will do */
#define PROBE_NAME_SIZE	 128  /* size of a probe target's description */

struct forget_request {
	struct node_id id;
	bool force;
	bool host_is_gone; /* the caller knows that the host is gone or was reinstalled */
	bool without_key;  /* even if it is the last node with the cluster key */
	bool only_check;   /* reply with the outcome of the safety checks, and change nothing */
};

struct liveness_check;

struct liveness_probe {
	struct liveness_check *check;
	struct ev_io io;
	int fd;
	char name[PROBE_NAME_SIZE];
};

struct liveness_check {
	struct cluster *cluster;
	struct control_call *call;
	struct forget_request request;
	struct ev_timer timer;
	struct liveness_probe probes[PROBES_MAX];
	size_t n_probes;
};

/* ---- safety checks --------------------------------------------------------- */

/* Whether node @id has an endpoint in @network; true if this node lacks that network's rows. */
static bool may_have_endpoint(const struct cluster *c, const struct node_id *id,
			      const struct network_id *network)
{
	AUTO_FREE struct owned_row *rows = rows_list_in_network(c->rows, network, ROWS_ALL);

	for (const struct owned_row *entry = rows; entry->row; entry++)
		if (entry->row->kind == ROW_ENDPOINT && node_id_equal(entry->owner, id))
			return true;

	return !rows->row || !rows_initial_sync_is_done(c->rows, network);
}

/* Whether node @id may have had a container in any network when it was last heard. */
static bool may_have_containers(const struct cluster *c, const struct node_id *id)
{
	static const struct network_id cluster_wide;
	AUTO_FREE struct owned_row *rows = rows_list_in_network(c->rows, &cluster_wide, ROWS_ALL);
	struct network_id network;

	for (const struct owned_row *entry = rows; entry->row; entry++) {
		if (entry->row->kind != ROW_PRESENCE || entry->row->key_len != NETWORK_ID_LEN ||
		    !node_id_equal(entry->owner, id))
			continue;
		memcpy(network.bytes, entry->row->bytes, NETWORK_ID_LEN);
		if (may_have_endpoint(c, id, &network))
			return true;
	}

	return false;
}

/* Whether node @id owns addresses of a network.  The shares of an idle node do not count. */
static bool node_owns_addresses(const struct cluster *c, const struct node_id *id)
{
	AUTO_JSON json_t *owned = cluster_owned_ranges_json(c, id);
	const bool is_idle = !may_have_containers(c, id);

	JSON_EACH(range, owned)
		if (json_object_get(range, "network") &&
		    !(is_idle && json_object_get(range, "share")))
			return true;

	return false;
}

static bool is_last_cluster_key_holder(const struct cluster *c, const struct member *subject)
{
	const struct members *members = gossip_members(c->gossip);

	if (!subject->profile->is_admitter)
		return false;
	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (m->profile && m != subject && m->profile->is_admitter &&
		    m->state != MEMBER_LEFT)
			return false;
	}

	return true;
}

/* @responder: describes the probe target that responded; "": none did */
static int check_node_is_gone(const struct cluster *c, const struct forget_request *request,
			      const struct member *m, const char *responder, struct err *e)
{
	const char *name = m->profile->name;
	int silent_s = (int)(cluster_now_ms(c) / 1000 -
			     (m->state_since_s ? m->state_since_s : c->started_at_s));
	int r;

	if (*responder) {
		const char *what = kubernetes_node_has_daemonset()
					   ? "heddle's pod there"
					   : "netd there: systemctl start heddle-netd";

		r = err_cni(e, CNI_E_CONFIG,
			    "netd on node %s does not answer, but %s does: its containers would be "
			    "cut off and their addresses reassigned",
			    name, responder);
		return err_advise(e, r, ". ", "Start %s. If that host was reinstalled, use --force",
				  what);
	}
	if (!request->host_is_gone && silent_s < MIN_SILENCE_S &&
	    node_owns_addresses(c, &request->id)) {
		r = err_cni(e, CNI_E_CONFIG,
			    "node %s has been silent for only %d s: if its host is partitioned or "
			    "rebooting, its containers' addresses would be reassigned",
			    name, silent_s);
		return err_advise(e, r, ". ",
				  "Wait for %d minutes, or use --force if that host is off",
				  MIN_SILENCE_S / 60);
	}

	return 0;
}

static int check_cluster_key_survives(const struct cluster *c, const struct forget_request *request,
				      const struct member *m, struct err *e)
{
	int r;

	/* The Kubernetes agent, which passes "lost", keeps the key in a Secret. */
	if (request->without_key || (request->host_is_gone && !request->force) ||
	    !is_last_cluster_key_holder(c, m))
		return 0;

	r = err_cni(e, CNI_E_CONFIG,
		    "only node %s holds the cluster's key: without it no host can join any more",
		    m->profile->name);

	return err_advise(
		e, r, ". ",
		"If that host runs or can be started, copy the key first (heddle key "
		"seal); else use --without-key. Should it start later, heddle key seal %s "
		"there and heddle key open here rescue the key",
		c->daemon->self.name);
}

static int check_node_not_alive(const struct cluster *c, const struct forget_request *request,
				const struct member *m, struct err *e)
{
	int r;

	if (node_id_equal(&request->id, gossip_node_id(c->gossip))) {
		r = err_cni(e, CNI_E_CONFIG, "node %s is this one", m->profile->name);
		return err_advise(e, r, ": ", "to remove it, run heddle cluster leave instead");
	}
	if (!request->force && (m->state == MEMBER_ALIVE || m->state == MEMBER_SUSPECT)) {
		r = err_cni(e, CNI_E_CONFIG,
			    "node %s is alive: its addresses would be assigned twice",
			    m->profile->name);
		return err_advise(e, r, ". ", "Stop it first, or run heddle cluster leave there");
	}

	return 0;
}

static void accept_forget_request(struct cluster *c, struct control_call *call,
				  const struct forget_request *request)
{
	struct err e = { 0 };

	if (request->only_check)
		control_reply(call, json_pack("{s:b}", "allowed", true));
	else if (blocks_forget_node(c->block_allocator, &request->id, cluster_now_ms(c), &e) < 0)
		control_reply_error(call, &e);
	else
		cluster_defer_forget_reply(c, call, &request->id);
}

/* ---- liveness probes ------------------------------------------------------- */

static void liveness_check_free(struct liveness_check *check)
{
	for (size_t i = 0; i < check->n_probes; i++) {
		ev_io_stop(check->cluster->daemon->loop, &check->probes[i].io);
		close(check->probes[i].fd);
	}
	ev_timer_stop(check->cluster->daemon->loop, &check->timer);
	free(check);
}

static void on_liveness_check_cancelled(void *ctx, struct control_call *)
{
	liveness_check_free(ctx);
}

/* Finish probing.  Repeat the checks, because the cluster may have changed in the meantime. */
static void finish_node_liveness_check(struct liveness_check *check, const char *responder)
{
	struct cluster *c = check->cluster;
	struct control_call *call = check->call;
	const struct forget_request request = check->request;
	const struct member *m = NULL;
	struct err e = { 0 };
	int r = cluster_require_up(c, &e);
	uint32_t slot = r == 0 ? members_find(gossip_members(c->gossip), &request.id) : MEMBER_NONE;

	if (slot != MEMBER_NONE)
		m = members_at(gossip_members(c->gossip), slot);
	if (m)
		r = check_node_not_alive(c, &request, m, &e);
	if (m && r == 0)
		r = check_node_is_gone(c, &request, m, responder, &e);
	if (m && r == 0)
		r = check_cluster_key_survives(c, &request, m, &e);
	control_set_cancel_callback(call, NULL, NULL);
	liveness_check_free(check);
	if (r < 0)
		control_reply_error(call, &e);
	else
		accept_forget_request(c, call, &request);
}

static void on_liveness_check_timeout(struct ev_loop *, struct ev_timer *timer, int)
{
	finish_node_liveness_check(timer->data, "");
}

static void on_liveness_probe_result(struct ev_loop *loop, struct ev_io *io, int)
{
	struct liveness_probe *p = io->data;
	int error = 0;
	socklen_t len = sizeof(error);

	if (getsockopt(p->fd, SOL_SOCKET, SO_ERROR, &error, &len) == 0 &&
	    (error == 0 || error == ECONNREFUSED))
		finish_node_liveness_check(p->check, p->name);
	else
		ev_io_stop(loop, io);
}

static void start_tcp_probe(struct liveness_check *check, const struct node_addr *addr,
			    const char *name)
{
	struct liveness_probe *p = &check->probes[check->n_probes];
	struct sockaddr_storage to;
	socklen_t len = node_addr_to_sockaddr(addr, &to);

	if (check->n_probes == PROBES_MAX)
		return;
	p->fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (p->fd < 0)
		return;
	if (connect(p->fd, (struct sockaddr *)&to, len) < 0 && errno != EINPROGRESS) {
		close(p->fd);
		return;
	}
	p->check = check;
	snprintf(p->name, sizeof(p->name), "%s", name);
	ev_io_init(&p->io, on_liveness_probe_result, p->fd, EV_WRITE);
	p->io.data = p;
	ev_io_start(check->cluster->daemon->loop, &p->io);
	check->n_probes++;
}

static void probe_node_containers(struct liveness_check *check, const struct network_id *network)
{
	AUTO_FREE struct owned_row *rows =
		rows_list_in_network(check->cluster->rows, network, ROWS_ALL);
	struct node_addr addr = { .port = PROBE_PORT };
	char ip[IP_STRLEN], name[PROBE_NAME_SIZE];
	struct endpoint_info info;

	for (const struct owned_row *o = rows; o->row; o++) {
		if (!node_id_equal(o->owner, &check->request.id) ||
		    !endpoint_decode_row(o->row, &info) || !*info.container_or_endpoint_id ||
		    info.n_ips == 0)
			continue;
		addr.ip = info.ips[0];
		snprintf(name, sizeof(name), "its container %.12s at %s", endpoint_get_id(&info),
			 ip_str(&addr.ip, ip));
		start_tcp_probe(check, &addr, name);
	}
}

static void probe_node_before_forget(struct cluster *c, struct control_call *call,
				     const struct forget_request *request, const struct member *m)
{
	struct liveness_check *check = xcalloc(1, sizeof(*check));
	const struct node_addr *host = &m->profile->addr;
	char text[ADDRESS_STRLEN], name[PROBE_NAME_SIZE];
	struct definition d;

	check->cluster = c;
	check->call = call;
	check->request = *request;
	/* Its address may now belong to a new node: the same host, reinstalled. */
	if (!request->host_is_gone && !cluster_find_member_at_address(c, &host->ip, nullptr)) {
		snprintf(name, sizeof(name), "its host at %s", format_ip_and_port(host, text));
		start_tcp_probe(check, host, name);
	}
	for (uint32_t i = 0;
	     definitions_next_of_kind(c->definitions, DEFINITION_NETWORK, &i, &d);) {
		const struct network_id network = definition_network(&d.id);

		probe_node_containers(check, &network);
	}
	ev_timer_init(&check->timer, on_liveness_check_timeout, PROBE_TIMEOUT_MS / 1000., 0);
	check->timer.data = check;
	ev_now_update(c->daemon->loop);
	ev_timer_start(c->daemon->loop, &check->timer);
	control_set_cancel_callback(call, on_liveness_check_cancelled, check);
}

/* ---- the method -------------------------------------------------------------------------- */

void cluster_handle_node_forget(void *ctx, struct control_call *call, const struct jnode *params)
{
	struct cluster *c = ctx;
	struct forget_request request = { .force = false };
	const struct member *m;
	struct err e = { 0 };
	bool dry_run = false, is_already_forgotten;

	if (cluster_require_up(c, &e) < 0 ||
	    cluster_find_node_from_params(c, params, true, &m, &e) < 0 ||
	    jn_get_bool(params, "dry_run", &dry_run, &e) < 0 ||
	    jn_get_bool(params, "check", &request.only_check, &e) < 0 ||
	    jn_get_bool(params, "force", &request.force, &e) < 0 ||
	    jn_get_bool(params, "lost", &request.host_is_gone, &e) < 0 ||
	    jn_get_bool(params, "without_key", &request.without_key, &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	if (dry_run && !request.only_check) {
		json_t *o = cluster_member_detail_json(c, m);

		json_object_set_new(o, "last_key", json_boolean(is_last_cluster_key_holder(c, m)));
		control_reply(call, o);
		return;
	}
	request.id = m->profile->id;
	/* The command is idempotent: repeating it waits for the other nodes again. */
	is_already_forgotten = ledger_is_forgotten(blocks_get_grant_ledger(c->block_allocator),
						   &request.id, m->generation, false);
	if (check_node_not_alive(c, &request, m, &e) < 0 ||
	    (!is_already_forgotten && check_cluster_key_survives(c, &request, m, &e) < 0))
		control_reply_error(call, &e);
	else if (!request.force && !is_already_forgotten && m->state == MEMBER_DEAD &&
		 node_owns_addresses(c, &request.id))
		probe_node_before_forget(c, call, &request, m);
	else
		accept_forget_request(c, call, &request);
}
