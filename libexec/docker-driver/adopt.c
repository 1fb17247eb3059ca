/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * adopt - Docker's networks of earlier releases, which netd served
 *
 * netd keeps their records, so that a host can go back to such a release.  Each network of this host
 * becomes one of `heddle network ls` with the subnets and the bridge that it has, and Docker's IDs
 * of networks and pools get their links.  Containers go on; their endpoints are removed as netd made
 * them, by the marks in the kernel.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/attachments/chain.h"
#include "cli/networks/docker-ids.h"
#include "cli/networks/engines.h"
#include "cli/networks/new.h"
#include "cli/print/command.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/cni/netd.h"
#include "lib/docker/dockerd.h"
#include "libexec/docker-driver/driver.h"

#define ASK_MS	   5000
#define OLD_IFNAME "docker"  /* in the marks of such an endpoint */
#define DONE	   "adopted" /* beside the links: a number of netd's records */

static const char *const families[] = { "ipv4", "ipv6" };

/* ---- networks ------------------------------------------------------------- */

static void adopt_describe(const json_t *old, const char *name, struct network_new *n)
{
	const json_int_t mtu = json_integer_value(json_object_get(old, "mtu"));
	char text[16];

	n->net.name = xstrdup(name);
	n->net.ipv4 = json_object_get(old, "ipv4");
	n->net.ipv6 = json_object_get(old, "ipv6");
	n->net.internal = json_is_true(json_object_get(old, "internal"));
	n->names_default = n->force = true;
	n->has_bridge = !json_is_true(json_object_get(old, "adopted"));
	for (size_t i = 0; i < ARRAY_SIZE(families); i++) {
		const json_t *subnet = json_object_get(old, families[i]);

		if (!subnet)
			continue;
		words_add(&n->ipam.subnets, driver_text(subnet, "net"));
		if (*driver_text(subnet, "gateway"))
			words_add(&n->ipam.gateways, driver_text(subnet, "gateway"));
	}
	network_pairs_add(&n->net.options, "com.docker.network.bridge.name",
			  driver_text(old, "bridge"));
	if (json_is_true(json_object_get(old, "ports")))
		network_pairs_add(&n->net.options, "ports", "heddle");
	snprintf(text, sizeof(text), "%d", (int)mtu);
	if (mtu > 0)
		network_pairs_add(&n->net.options, "mtu", text);
}

/* Its name is Docker's, if Docker answers, and no other network has it. */
static int adopt_network(const struct driver *d, const char *id, const json_t *old, bool ask,
			 struct err *e)
{
	AUTO_FREE char *what = xasprintf("/networks/%s", id);
	AUTO_FREE char *fallback = xasprintf("docker-%.12s", id);
	AUTO_JSON json_t *doc = ask ? dockerd_get(d->dockerd, what) : NULL;
	const char *names[] = { driver_text(doc, "Name"), fallback };
	const char *shared = driver_text(old, "shared");
	int r = -EEXIST;

	if (*shared)
		return docker_ids_write(d->env, id, shared,
					json_is_true(json_object_get(old, "ports")), e);
	for (size_t i = 0; r == -EEXIST && i < ARRAY_SIZE(names); i++) {
		AUTO(network_new_clear) struct network_new n = { .force = false };

		if (!*names[i])
			continue;
		adopt_describe(old, names[i], &n);
		r = network_new_add(d->env, &n, e);
		if (r == 0)
			r = docker_ids_write(d->env, id, names[i], false, e);
		if (r == 0)
			engines_add_podman(d->env, &n.net);
	}

	return r;
}

/* ---- all ------------------------------------------------------------------ */

static bool adopt_is_done(const struct driver *d, const json_t *records)
{
	AUTO_FREE char *done = docker_ids_read(d->env, DONE, NULL);

	return done && strcmp(done, driver_text(records, "number")) == 0;
}

static void adopt_say(const char *what, const char *id, const struct err *e)
{
	fprintf(stderr, "Docker's %s %.12s, which netd had: %s\n", what, id, e->msg);
}

bool driver_adopt(const struct driver *d, bool ask)
{
	AUTO_FREE char *netd = xasprintf("%s/netd", d->env->state_dir);
	AUTO_JSON json_t *records = NULL;
	const json_t *pools, *networks, *endpoints, *doc;
	const char *id;
	struct err e = { 0 };

	if (access(netd, F_OK) < 0)
		return true;
	if (netd_ask(NULL, "docker.records", NULL, ASK_MS, &records, NULL) < 0)
		return false;
	if (adopt_is_done(d, records))
		return true;
	pools = json_object_get(records, "pools");
	networks = json_object_get(records, "networks");
	endpoints = json_object_get(records, "endpoints");
	json_object_foreach((json_t *)(uintptr_t)networks, id, doc)
		if (adopt_network(d, id, doc, ask, &e) < 0)
			adopt_say("network", id, &e);
	json_object_foreach((json_t *)(uintptr_t)pools, id, doc) {
		AUTO_FREE char *subnet = xstrdup(driver_text(doc, "net"));

		subnet[strcspn(subnet, "/")] = '_';
		if (docker_ids_write(d->env, id, subnet, false, &e) < 0)
			adopt_say("subnet", subnet, &e);
	}
	json_object_foreach((json_t *)(uintptr_t)endpoints, id, doc)
		if (driver_adopt_endpoint(d, id, doc, ask, &e) < 0)
			adopt_say("endpoint", id, &e);
	(void)docker_ids_write(d->env, DONE, driver_text(records, "number"), false, NULL);

	return true;
}

int driver_detach_old(const struct driver *d, const json_t *endpoint, struct err *e)
{
	const bool shared = json_is_true(json_object_get(endpoint, "shared"));
	const char *id = driver_text(endpoint, "NetworkID");
	AUTO_JSON json_t *conf = json_pack("{s:s, s:s, s:[{s:s, s:{}, s:{}}]}", "cniVersion",
					   "1.0.0", "name", id, "plugins", "type",
					   shared ? "overlay" : "bridge", "portmap", "firewall");
	const struct network old = { .name = (char *)(uintptr_t)id, .conf = conf };
	const struct chain_attachment a = { .network = id,
					    .container_id = driver_text(endpoint, "id"),
					    .ifname = OLD_IFNAME,
					    .force = true };

	return chain_del(d->env, &old, &a, e);
}
