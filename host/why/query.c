/* SPDX-License-Identifier: GPL-2.0-or-later */
/* query - see query.h */
#include "host/why/query.h"

#include <errno.h>
#include <linux/nsfs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

#include "host/attachments/container-find.h"
#include "host/attachments/netns-target.h"
#include "host/engines/engine.h"
#include "host/why/address-owner.h"
#include "host/why/cluster-request.h"
#include "host/why/container-inventory.h"
#include "host/why/container-state.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/network.h"

/* Accepts a number or a name from services(5). */
static bool parse_port(const char *text, struct why *w)
{
	const struct servent *service = getservbyname(text, NULL);
	const int64_t port = decimal_parse_lenient(text, 1, UINT16_MAX);

	if (service)
		w->target_port = ntohs((uint16_t)service->s_port);
	else if (port > 0)
		w->target_port = (uint16_t)port;

	return service || w->target_port;
}

/*
 * "db:5432", "[fd00::3]:80", "10.1.0.3:53/udp", ":8080", "http://db/page"; for pods "shop/db:5432"
 * and "shop/db"
 */
int why_parse_target(struct why *w, struct err *e)
{
	AUTO_FREE char *text = xstrdup(w->target_arg);
	char *host = text, *scheme = strstr(text, "://"), *at_sign, *end, *port;

	w->proto = IPPROTO_TCP;
	if (scheme) {
		*scheme = '\0';
		host = scheme + strlen("://");
		host[strcspn(host, "/?#")] = '\0';
		at_sign = strrchr(host, '@');
		host = at_sign ? at_sign + 1 : host;
		(void)parse_port(text, w);
	}
	end = strrchr(host, '/');
	if (end && why_client_is_pod(w) && (strchr(end, ':') || !strchr(host, ':')))
		end = NULL; /* the slash is part of NAMESPACE/NAME */
	if (end && strcmp(end, "/udp") == 0)
		w->proto = IPPROTO_UDP;
	else if (end && end[1] && strcmp(end, "/tcp") != 0)
		return err_msg(e, EINVAL, "%s: the port can only be followed by /tcp or /udp",
			       w->target_arg);
	if (end)
		*end = '\0';
	port = strrchr(host, ':');
	/* An IPv6 address without a port has colons, too. */
	if (port && ip_parse(host, &w->target_ip) < 0) {
		*port = '\0';
		if (!parse_port(port + 1, w))
			return err_msg(e, EINVAL,
				       "%s: a target is NAME:PORT or ADDRESS:PORT, as db:5432",
				       w->target_arg);
	}
	if (*host == '[' && host[strlen(host) - 1] == ']') {
		host[strlen(host) - 1] = '\0';
		host++;
	}
	snprintf(w->target_host, sizeof(w->target_host), "%s", host);

	return 0;
}

/* Return: whether @ret is a container.  An ordinary user can read only the engines' answers. */
static bool find_client(const struct why *w, struct found_container *ret)
{
	struct container_query query = { .ref = w->client_arg };
	int r = container_find(w->host_conf, &query, ret, NULL);

	if (r == -EACCES) {
		found_container_clear(ret);
		query.skips_result_cache = true;
		r = container_find(w->host_conf, &query, ret, NULL);
	}

	return r == 0;
}

static int open_client_container_netns(struct why *w, struct err *e)
{
	AUTO(found_container_clear) struct found_container found = FOUND_CONTAINER_NONE;
	const struct inventory_endpoint *ep =
		next_container_attachment(w, w->client_arg, &(size_t){ 0 });
	const bool is_found = find_client(w, &found);
	const struct inventory_container *remote;
	const char *similar;
	int r;

	w->client.is_container = true;
	if (ep && !found.netns_owner_id &&
	    (why_open_netns(&w->client, found.netns.path) ||
	     why_open_netns(&w->client, ep->netns_path)))
		return 0;
	/* The inventory knows why a container does not run, and also its host name and aliases. */
	if (!found.is_bare_netns) {
		r = why_open_client_container(w, is_found ? found.id : NULL, e);
		if (r != -ENOENT)
			return r;
	}
	if (is_found && why_open_netns(&w->client, found.netns.path)) {
		if (found.attachments.count > 0)
			snprintf(w->client.name, sizeof(w->client.name), "%s",
				 found.netns_owner_name ?: found.name);
		return 0;
	}
	inventory_add_remote_containers(w);
	remote = inventory_find_container(w, w->client_arg, NULL);
	if (remote && *remote->remote_node) {
		r = err_msg(e, ENOENT, "%s is on node %s", w->client_arg, remote->remote_node);
		return err_advise(e, r, ": ", "run this command there");
	}
	similar = inventory_find_similar_name(w, w->client_arg);
	if (similar && strcmp(similar, w->client_arg) != 0) {
		r = err_msg(e, ENOENT, "No such container: %s", w->client_arg);
		r = err_advise(e, r, "; ", "did you mean %s?", similar);
	} else {
		r = err_msg(e, ENOENT,
			    "No such container: %s (there are also \"host\" and \"outside\")",
			    w->client_arg);
	}
	engine_add_silence_details(e);
	if (why_get_netd_failure(w))
		err_detail(e, "another host may have this container: %s", why_get_netd_failure(w));

	return r;
}

/* The client is a container, this host, "outside", or an address. */
static int open_query_client(struct why *w, struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	struct ip_addr ip;
	const bool is_ip = ip_parse(w->client_arg, &ip) == 0 && nl_open(NETLINK_ROUTE, &nl, e) == 0;
	/* Another node's client may have an address that also exists here. */
	const bool may_be_local = is_ip && !w->outside_client.arrives_by_mesh;

	if (strcmp(w->client_arg, "host") == 0 || strcmp(w->client_arg, "localhost") == 0 ||
	    (may_be_local && route_is_local_address(nl, &ip, NULL) > 0)) {
		snprintf(w->client.name, sizeof(w->client.name), "this host");
		w->client.netns = netns_open_self(e);
		return w->client.netns < 0 ? w->client.netns : 0;
	}
	if (may_be_local && find_container_by_ip(w, &ip, &w->client))
		return 0;
	w->is_client_outside = is_ip || strcmp(w->client_arg, "outside") == 0;
	snprintf(w->client.name, sizeof(w->client.name), "%s",
		 strcmp(w->client_arg, "outside") == 0 ? "a machine outside" : w->client_arg);
	w->outside_client.client_ip = is_ip ? ip : (struct ip_addr){ 0 };
	w->outside_client.is_client_ip_guessed = !is_ip;

	if (w->is_client_outside)
		return 0;
	return open_client_container_netns(w, e);
}

/* Whether our user namespace owns @netns. It does not for a rootless engine with slirp4netns. */
static bool userns_owns_netns(int netns)
{
	AUTO_FD int owner = ioctl(netns, NS_GET_USERNS);
	struct stat owner_stat, own_stat;

	/*
	 * A 64-bit Linux before 6.3 does not answer a 32-bit program.  A raw socket needs a
	 * capability in the user namespace that owns ours, which a rootless engine lacks.
	 */
	if (owner < 0 && errno == ENOTTY) {
		AUTO_FD int raw = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);

		return raw >= 0;
	}

	return owner >= 0 && fstat(owner, &owner_stat) == 0 &&
	       stat("/proc/self/ns/user", &own_stat) == 0 && owner_stat.st_ino == own_stat.st_ino;
}

/* A service's VIP is a local address, which other machines do not reach. */
static bool is_in_overlay(const struct why *w, const struct ip_addr *ip)
{
	const struct network *net = find_network_by_ip(w, ip);

	return net && net->scope == NETWORK_SWARM;
}

/* The default client: "outside" for a port of this host, otherwise "host". */
static const char *choose_default_client(const struct why *w)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	struct ip_addr ip;

	if (!*w->target_host ||
	    (ip_parse(w->target_host, &ip) == 0 && !ip_is_loopback(&ip) && !is_in_overlay(w, &ip) &&
	     nl_open(NETLINK_ROUTE, &nl, NULL) == 0 && route_is_local_address(nl, &ip, NULL) > 0))
		return "outside";
	return "host";
}

bool why_client_is_host_or_outside(const struct why *w)
{
	return !w->client_arg || strcmp(w->client_arg, "host") == 0 ||
	       strcmp(w->client_arg, "outside") == 0;
}

int why_open_client(struct why *w, struct err *e)
{
	if (!w->client_arg)
		w->client_arg = choose_default_client(w);

	return open_query_client(w, e);
}

int why_parse_query(struct why *w, struct err *e)
{
	int r;

	w->client.netns = w->server.netns = -1;
	w->host_netns = netns_open_self(e);
	if (w->host_netns < 0)
		return w->host_netns;
	r = why_parse_target(w, e);
	if (r < 0)
		return r;
	r = store_load(w->host_conf, NULL, &w->store, e);
	if (r < 0)
		return r;
	r = inventory_load_attachments(w->host_conf, &w->store, &w->inventory, e);
	if (r < 0)
		return r;
	r = why_open_client(w, e);
	if (r < 0 || w->outcome != WHY_UNDECIDED || !w->client.is_container ||
	    userns_owns_netns(w->host_netns))
		return r;
	if (netns_enter(w->client.netns, NULL) < 0) {
		(void)err_msg(e, EPERM, "No such container: %s is not one of yours", w->client_arg);
		(void)err_advise(e, -EPERM, ": ", "run heddle why as root");
		return err_set_reason(e, -EPERM, ERR_NEEDS_ROOT);
	}
	close(w->host_netns);
	w->host_netns = netns_open_self(e);

	return w->host_netns < 0 ? w->host_netns : 0;
}
