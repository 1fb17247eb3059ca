/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lxc - see lxc.h */
#include "cli/lxc.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/attach-options.h"
#include "host/attachments/result-cache.h"
#include "host/attachments/container-attach.h"
#include "host/attachments/ip-reservation.h"
#include "host/attachments/resolv-conf.h"
#include "cli/commands.h"
#include "cli/install/engine-config.h"
#include "host/networks/hook-attached-containers.h"
#include "host/networks/docker-id-map.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/cni.h"
#include "lib/kernel/netns.h"
#include "lib/network/conflist.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

/* ---- heddle lxc-hook ------------------------------------------------------- */

#define CONFIG_MAX ((size_t)1 << 20)

struct lxc_hook_request {
	struct attach_options *options;
	const char *name, *type; /* the container's name and the hook's type */
	const char *ifprefix;	 /* NULL: the default of `heddle attach` */
};

/* Applies the container's environment variable @variable as the option @option. */
static int apply_lxc_env_option(const char *config, const char *variable, struct attach_options *o,
				const char *option, struct err *e)
{
	AUTO_FREE char *value = lxc_environment_get(config, variable);
	int r;

	if (value) {
		r = attach_options_add(o, option, value, e);
		if (r < 0)
			return err_wrap(e, r, "%s", variable);
	}
	return 0;
}

/* `heddle attach web` and an LXC container named web would have the same ID. */
static int check_netns_name_conflict(const struct host_conf *host_conf, const char *name,
				     struct err *e)
{
	AUTO(cache_clear) struct cache c = { 0 };
	int r = cache_load_attachments(host_conf, NULL, name, &c, e);

	for (size_t i = 0; r == 0 && i < c.count; i++) {
		const char *netns = cache_entry_netns(&c.entries[i]);
		AUTO_FD int fd = -1;

		if (strncmp(netns, NAMED_NETNS_DIR "/", strlen(NAMED_NETNS_DIR "/")) != 0)
			continue;
		fd = cache_entry_open_netns(&c.entries[i], NULL);
		if (!netns_is_gone(fd)) {
			r = err_msg(e, EEXIST, "%s is attached as the container %s already", netns,
				    name);
			r = err_advise_interrupting(e, r, DISCONNECTS_CONTAINER, ": ",
						    "detach it, or rename one of them");
		}
	}

	return r;
}

static int lxc_hook_attach(const struct host_conf *host_conf, const struct store *store,
			   struct lxc_hook_request *rq, struct err *e)
{
	struct container c = { .id = rq->name, .name = rq->name };
	const char *pid = getenv("LXC_PID"), *path = getenv("LXC_CONFIG_FILE");
	AUTO_FD int fd = -1;
	struct attach_options *o = rq->options;
	AUTO_FREE char *config = NULL;
	struct container_request request;
	char netns[64];
	int r;

	if (path)
		fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd >= 0) {
		r = file_read(fd, CONFIG_MAX, &config, NULL);
		if (r < 0)
			return err_sys(e, -r, "read %s", path);
	}
	if (config) {
		r = lxc_environment_check(config, e);
		if (r < 0)
			return r;
	}
	/* Options in the hook's own line take precedence over the container's environment. */
	if (config && o->networks.count == 0) {
		r = apply_lxc_env_option(config, "HEDDLE_NETWORK", o, "network", e);
		if (r < 0)
			return r;
	}
	if (config && o->n_ports == 0) {
		r = apply_lxc_env_option(config, "HEDDLE_PUBLISH", o, "publish", e);
		if (r < 0)
			return r;
	}
	r = attach_options_finish(o, "bridge", &request, e);
	if (r < 0)
		return r;
	request.ifname_prefix = rq->ifprefix;
	request.is_from_engine = request.is_from_hook = true;

	if (!pid || !*pid || pid[strspn(pid, "0123456789")])
		return err_msg(e, EINVAL,
			       "the start-host hook needs a PID in LXC_PID, but got \"%.32s\"",
			       pid ? pid : "");
	snprintf(netns, sizeof(netns), "/proc/%.32s/ns/net", pid);
	c.netns_path = netns;
	r = container_attach(host_conf, store, &c, &request, NULL, e);
	if (r == 0)
		resolv_conf_mount_in_container(host_conf, c.id, atoi(pid), "/");

	return r;
}

static int lxc_hook_run(const struct host_conf *host_conf, struct lxc_hook_request *rq,
			struct err *e)
{
	AUTO(store_clear) struct store store = { 0 };
	const struct network *net;
	struct container_request request;
	AUTO_FD int lock = -1;
	int r;

	r = cni_validate_id(rq->name, "the container's name", CNI_E_ENV, e);
	if (r < 0)
		return r;
	r = store_load(host_conf, NULL, &store, e);
	if (r < 0)
		return r;
	if (strcmp(rq->type, "pre-start") == 0) {
		const bool names_networks = rq->options->networks.count > 0;

		r = attach_options_finish(rq->options, "bridge", &request, e);
		for (size_t i = 0; r == 0 && i < request.networks->count; i++) {
			r = store_find_network(&store, request.networks->items[i].network, &net, e);
			if (r == 0)
				r = network_precreate_bridge(host_conf, net, e);
			/* Record the use here: with lxc-config, this is the only hook. */
			if (r == 0 && names_networks)
				hook_users_record_container(host_conf, net, rq->name);
		}
		return r;
	}

	lock = cache_lock_container(host_conf, rq->name, e);
	if (lock < 0)
		return lock;
	r = check_netns_name_conflict(host_conf, rq->name, e);
	if (r < 0)
		return r;
	if (strcmp(rq->type, "post-stop") == 0)
		return container_detach_by_id(host_conf, &store, rq->name, e);
	if (strcmp(rq->type, "start-host") != 0)
		return err_msg(e, EINVAL,
			       "unsupported hook type %.32s: lxc-hook handles pre-start, "
			       "start-host and post-stop",
			       rq->type);
	/* An earlier run may have ended without its post-stop. */
	r = container_detach_by_id(host_conf, &store, rq->name, e);
	if (r < 0)
		return r;
	return lxc_hook_attach(host_conf, &store, rq, e);
}

static int parse_ifprefix_option(const struct command_option *o, const char *text, struct err *e)
{
	if (strlen(text) > IFPREFIX_MAX || cni_validate_ifname(text, "prefix", e) < 0)
		return err_msg(
			e, EINVAL,
			"--ifprefix %s: with a number appended it is not a valid interface name",
			text);
	*(const char **)o->dest = text;

	return 0;
}

int command_lxc_hook(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	AUTO(attach_options_clear) struct attach_options wanted = { 0 };
	struct lxc_hook_request rq = { .options = &wanted,
				       .name = getenv("LXC_NAME"),
				       .type = getenv("LXC_HOOK_TYPE") };
	const struct command_option options[] = {
		ATTACH_OPTIONS(&wanted),
		{ "ifprefix", 0, "NAME",
		  "Prefix of the default interface names NAME0, NAME1 … (eth)",
		  .parse = parse_ifprefix_option, .dest = &rq.ifprefix },
		{ 0 },
	};

	command_parse_args(
		line, options, "[NAME [lxc [TYPE...]]]",
		"LXC hook: attaches a container at start-host, detaches it at post-stop, and "
		"creates its networks' bridges at pre-start.");
	/* lxc.hook.version 0 appends NAME, the section "lxc" and TYPE; version 1 has variables. */
	if (line->argc > 0)
		rq.name = line->argv[0];
	if (line->argc > 2)
		rq.type = line->argv[2];
	if (!rq.name || !rq.type)
		command_exit_usage(line,
				   "LXC_NAME and LXC_HOOK_TYPE are not set: this command must be "
				   "run by LXC as a hook");

	return lxc_hook_run(host_conf, &rq, e);
}

/* ---- heddle lxc-config --------------------------------------------------------------- */

static int print_pre_start_hook(const struct host_conf *host_conf, const struct network *net,
				struct err *e)
{
	struct install_options paths = { .root_dir = "" };
	AUTO_FREE char *command = NULL;
	const int r = install_find_own_binary(&paths, e);

	if (r < 0)
		return r;
	command = install_format_hook_command(host_conf, &paths);
	printf("# makes the bridge if it is missing\n");
	printf("lxc.hook.version = 1\n");
	printf("lxc.hook.pre-start = %s lxc-hook --network %s\n", command, net->name);

	return 0;
}

int command_lxc_config(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	AUTO(endpoint_spec_clear) struct endpoint_spec spec = { 0 };
	const char *name = NULL;
	unsigned int index = 0;
	bool release = false;
	const struct command_option options[] = {
		{ "name", 0, "NAME", "The container's name in LXC", .text = &name },
		{ "ip", 0, "ADDRESS", "Reserve this address; may be repeated for IPv6",
		  .parse = endpoint_spec_parse_option, .dest = &spec },
		{ "index", 0, "NUMBER", "Interface index, as in lxc.net.NUMBER (0)",
		  .number = &index, .max = 999 },
		{ "release", 0, NULL, "Release the reserved address, and print nothing",
		  .flag = &release },
		{ 0 },
	};
	AUTO(store_clear) struct store store = { 0 };
	AUTO_FREE struct ip_net *ips = NULL;
	const struct network *net;
	AUTO_FD int lock = -1;
	size_t n = 0;
	int r;

	command_parse_args(
		line, options, "NETWORK",
		"Reserve an address of a network for an LXC container, and print the lines of "
		"its config. Repeating it for the same name gives the same address.");
	if (!name)
		command_exit_usage(line, "--name is missing: the container's name in LXC");
	docker_ids_wait_for_network(host_conf, line->argv[0]);
	r = store_load(host_conf, NULL, &store, e);
	if (r < 0)
		return r;
	r = store_find_network(&store, line->argv[0], &net, e);
	if (r < 0)
		return r;
	lock = cache_lock_container(host_conf, name, e);
	if (lock < 0)
		return lock;
	if (release)
		return ip_reservation_release(host_conf, net, name, e);
	r = network_precreate_bridge(host_conf, net, e);
	if (r < 0)
		return r;
	r = ip_reservation_create(host_conf, net, name, &spec, &ips, &n, e);
	if (r < 0)
		return r;

	printf("# network %s, reserved for %s\n", net->name, name);
	printf("lxc.net.%u.type = veth\n", index);
	printf("lxc.net.%u.link = %s\n", index, net->bridge_or_parent);
	printf("lxc.net.%u.flags = up\n", index);
	printf("lxc.net.%u.name = eth%u\n", index, index);
	for (size_t i = 0; i < n; i++) {
		const struct ip_addr *gateway = network_get_default_gateway(net, &ips[i].addr);
		const char *family = ips[i].addr.family == AF_INET ? "ipv4" : "ipv6";
		char text[IP_NET_STRLEN];

		printf("lxc.net.%u.%s.address = %s\n", index, family, ip_net_str(&ips[i], text));
		if (gateway && !net->internal)
			printf("lxc.net.%u.%s.gateway = %s\n", index, family,
			       ip_str(gateway, text));
	}

	return print_pre_start_hook(host_conf, net, e);
}
