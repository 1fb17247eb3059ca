/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * follow - what dockerd tells no driver
 *
 * After Join a process waits until the container has its namespace.  Then it writes into the cached
 * result where that is, how Docker has named the interface, and of which container it is: `heddle ps`,
 * check, repair, gc and why go by that.
 */
#include <errno.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/attachments/cache.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/cni/netd.h"
#include "lib/cni/owner.h"
#include "lib/docker/dockerd.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/names/names.h"
#include "libexec/docker-driver/driver.h"

#define ASK_MS	 10000
#define START_MS 300000 /* from Join to a namespace with routes, of a hundred at once */

struct follow_link {
	const char *mac;
	char name[IFNAMSIZ];
};

static int follow_look_at(const struct link *link, void *data)
{
	struct follow_link *l = data;
	char mac[MAC_STRLEN];

	if (strcmp(mac_str(link->mac, mac), l->mac) == 0)
		snprintf(l->name, sizeof(l->name), "%s", link->name);

	return 0;
}

/* Docker names interfaces itself, and others than before at each start.  Return: "eth0"; "". */
static void follow_find(const json_t *doc, int netns, struct follow_link *ret)
{
	AUTO(nl_closep) struct nl *nl = NULL;

	*ret = (struct follow_link){ .mac = driver_text(doc, "mac") };
	if (netns_nl_open(netns, NETLINK_ROUTE, &nl, NULL) == 0)
		(void)link_each(nl, follow_look_at, ret, NULL);
}

static void follow_set_sandbox(struct cache_entry *entry, const char *path, const char *inside)
{
	json_t *iface;
	size_t i;

	free(entry->netns);
	entry->netns = xstrdup(path);
	json_array_foreach(json_object_get(entry->result, "interfaces"), i, iface)
		if (json_object_get(iface, "sandbox")) {
			json_object_set_new(iface, "sandbox", json_string(path));
			json_object_set_new(iface, "name", json_string(inside));
		}
}

/* docker_gwbridge has the default route, and this network the one to heddle-names. */
static json_t *follow_routes(const json_t *doc, const json_t *result)
{
	const json_t *ip, *gateway = NULL;
	char way[IP_NET_STRLEN];
	size_t i;

	json_array_foreach(json_object_get(result, "ips"), i, ip)
		if (!gateway && strchr(driver_text(ip, "gateway"), '.'))
			gateway = json_object_get(ip, "gateway");
	if (!gateway || !json_is_true(json_object_get(doc, "names")))
		return json_array();

	return json_pack("[{s:s, s:O}]", "dst",
			 driver_way((int)json_integer_value(json_object_get(doc, "way")), way),
			 "gw", gateway);
}

/* The attachment is one of the container's own namespace now.  @names: its own one first. */
static int follow_hand_over(const struct driver *d, const json_t *doc, int netns,
			    const char *container, const json_t *names, struct err *e)
{
	const char *id = driver_text(doc, "id"), *network = driver_text(doc, "network");
	const char *name = json_string_value(json_array_get(names, 0));
	AUTO(cache_entry_clear) struct cache_entry entry = { 0 };
	AUTO_FD int lock = cache_lock(d->env, id, e);
	struct follow_link link;
	json_t *heddle;
	int r = lock;

	if (r < 0 ||
	    (r = cache_load_one(d->env, network, id, driver_text(doc, "ifname"), &entry, e)) <= 0)
		return r;
	heddle = cache_describe(name ? name : id, netns, e);
	if (!heddle)
		return -EIO;
	json_object_update_missing(heddle, entry.heddle);
	json_object_set_new(heddle, "container", json_string(container));
	json_decref(entry.heddle);
	entry.heddle = heddle;
	follow_find(doc, netns, &link);
	json_object_set_new(heddle, "inside", json_string(link.name));
	follow_set_sandbox(&entry, driver_text(doc, "sandbox"), link.name);
	/* An internal network has none. */
	if (!json_is_true(json_object_get(doc, "gateway")) &&
	    json_array_size(json_object_get(entry.result, "routes")) > 0)
		json_object_set_new(entry.result, "routes", follow_routes(doc, entry.result));
	if (name)
		json_object_set_new(entry.capability_args, "aliases",
				    json_pack("{s:O}", network, names));

	return cache_write(d->env, &entry, e);
}

/* Put the names in the place of the attachment's own, which are only its ID. */
static int follow_put_names(const json_t *doc, const json_t *names, struct err *e)
{
	AUTO_FREE const char **list = xcalloc(json_array_size(names) + 1, sizeof(*list));
	const char *network = driver_text(doc, "network");
	AUTO(names_clear) struct names_network net = { 0 };
	struct names_entry entry;
	struct owner owner;
	size_t i, n = 0;
	json_t *name;
	int r = names_read(names_dir(), network, &net, e);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	json_array_foreach(names, i, name)
		if (names_is_valid(json_string_value(name)))
			list[n++] = json_string_value(name);
	owner_init(&owner, network, driver_text(doc, "id"), driver_text(doc, "ifname"));
	for (i = 0; i < net.n; i++) {
		if (!net.entries[i].key ||
		    strncmp(net.entries[i].key, owner.tag, OWNER_KEY_LEN) != 0)
			continue;
		entry = net.entries[i];
		entry.names = list;
		return names_put(names_dir(), network, net.domain, &entry, e);
	}

	return 0;
}

bool driver_ask(const struct driver *d, const json_t *doc, char **container, json_t *names)
{
	AUTO_FREE char *what = xasprintf("/networks/%s", driver_text(doc, "NetworkID"));
	AUTO_JSON json_t *net = dockerd_get(d->dockerd, what);
	const char *key;
	const json_t *c;

	json_object_foreach(json_object_get(net, "Containers"), key, c)
		if (strcmp(driver_text(c, "EndpointID"), driver_text(doc, "id")) == 0 &&
		    strncmp(key, "ep-", 3) != 0) {
			*container = xstrdup(key);
			json_array_append(names, json_object_get(c, "Name"));
			return true;
		}

	return false;
}

/* The other hosts of the cluster learn them by netd. */
static int follow_tell_netd(const json_t *doc, const char *container, const json_t *names,
			    struct err *e)
{
	AUTO_JSON json_t *aliases = json_copy((json_t *)(uintptr_t)names);
	AUTO_JSON json_t *params = json_pack("{s:O, s:O, s:O, s:s, s:O, s:O}", "owner",
					     json_object_get(doc, "network"), "container",
					     json_object_get(doc, "id"), "ifname",
					     json_object_get(doc, "ifname"), "engineID", container,
					     "name", json_array_get(names, 0), "names", aliases);

	json_array_remove(aliases, 0);

	return json_is_true(json_object_get(doc, "shared"))
		       ? netd_ask(NULL, "endpoint.name", params, ASK_MS, NULL, e)
		       : 0;
}

/*
 * A task of Docker's swarm has the name of its service, which is STACK_SERVICE in a stack; there its
 * neighbours know it as SERVICE.
 */
static void follow_add_service(const json_t *container, json_t *names)
{
	const json_t *labels = json_object_get(json_object_get(container, "Config"), "Labels");
	const char *service = driver_text(labels, "com.docker.swarm.service.name");
	const char *stack = driver_text(labels, "com.docker.stack.namespace");
	const size_t len = strlen(stack);

	if (*service)
		json_array_append_new(names, json_string(service));
	if (len > 0 && strncmp(service, stack, len) == 0 && service[len] == '_' && service[len + 1])
		json_array_append_new(names, json_string(service + len + 1));
}

static int follow_put_all(const struct driver *d, const json_t *doc, int netns,
			  const char *container, const json_t *names, struct err *e)
{
	int r = follow_hand_over(d, doc, netns, container, names, e);

	if (r >= 0)
		r = follow_put_names(doc, names, e);

	return r < 0 ? r : follow_tell_netd(doc, container, names, e);
}

/*
 * dockerd tells a driver no names.  It is asked when the container has its namespace: about the
 * network at once, and about the aliases when the container runs.  After a reboot dockerd answers
 * when it has started all containers.
 */
static void follow_name(const struct driver *d, const json_t *doc, int netns)
{
	const struct timespec t = { .tv_nsec = 20000000 };
	AUTO_JSON json_t *all = NULL, *names = json_array();
	AUTO_FREE char *container = NULL, *what = NULL;
	const char *id = driver_text(doc, "id"), *key;
	const json_t *endpoint, *own = NULL;
	struct err e = { 0 };

	for (int i = 0; i < 100 && !driver_ask(d, doc, &container, names); i++)
		nanosleep(&t, NULL);
	if (!container || follow_put_all(d, doc, netns, container, names, &e) < 0) {
		fprintf(stderr, "endpoint %.12s: no name: %s\n", id, e.msg);
		return;
	}
	what = xasprintf("/containers/%s/json", container);
	all = dockerd_get(d->dockerd, what);
	json_object_foreach(json_object_get(json_object_get(all, "NetworkSettings"), "Networks"),
			    key, endpoint)
		if (strcmp(driver_text(endpoint, "EndpointID"), id) == 0)
			own = endpoint;
	json_array_extend(names, json_object_get(own, "Aliases"));
	follow_add_service(all, names);
	/* Also without an alias: only now the interface is sure to have its last name. */
	if (own)
		(void)follow_put_all(d, doc, netns, container, names, NULL);
}

void driver_follow(const struct driver *d, const json_t *doc)
{
	const bool has_names = json_is_true(json_object_get(doc, "names"));
	const char *path = driver_text(doc, "sandbox");
	AUTO_FREE char *record = xasprintf(PLUGIN_ENDPOINTS "/%s", driver_text(doc, "id"));
	AUTO_FD int netns = -1;

	for (int ms = 0, step; ms < START_MS; ms += step) {
		const struct timespec t = { .tv_nsec = 1000000L * (step = ms < 2000 ? 2 : 50) };

		if (netns < 0 && (netns = netns_open(path, NULL)) >= 0)
			(void)follow_hand_over(d, doc, netns, "", NULL, NULL);
		/* Docker's resolver asks heddle-names for what it does not know. */
		if ((netns >= 0 && (!has_names || driver_divert(path, NULL) > 0)) ||
		    access(record, F_OK) < 0)
			break;
		nanosleep(&t, NULL);
	}
	if (netns >= 0)
		follow_name(d, doc, netns);
}

void driver_unfollow(const char *path)
{
	const struct timespec t = { .tv_nsec = 20000000 };

	/* dockerd takes the route to heddle-names away after Leave.  Another network may have one. */
	for (int i = 0; i < 100 && driver_divert(path, NULL) > 0; i++)
		nanosleep(&t, NULL);
}

void driver_name(const struct driver *d, const json_t *doc)
{
	AUTO_FD int netns = netns_open(driver_text(doc, "sandbox"), NULL);

	if (netns >= 0)
		follow_name(d, doc, netns);
}
