/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dhcp - CNI plugin for IPAM: addresses from the DHCP server of the container's network
 *
 * A lease must be renewed, so `dhcp daemon` runs on the host and does that; the plugin only
 * forwards requests to it.  IPv4 only.
 *
 * Source: CNI specification; keys, option names and flags follow the upstream dhcp plugin 1.9.
 */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/json.h"
#include "lib/cni/netd-client.h"
#include "lib/cni/cni.h"
#include "lib/cni/plugin-env.h"
#include "plugins/dhcp/rpc.h"
#include "plugins/dhcp/message.h"

struct dhcp_conf {
	const char *daemon_socket_path;
	uint32_t route_metric;
	const char *args; /* CNI_ARGS */
	json_t *requested_options, *options_to_send;
	bool no_defaults;
	char address[IP_STRLEN]; /* address to request, "": any */
};

/* ---- config -------------------------------------------------------------- */

static int parse_dhcp_option_name(const struct jnode *n, uint8_t *ret, struct err *e)
{
	static const struct {
		const char *name;
		uint8_t code;
	} names[] = {
		{ "dhcp-client-identifier", DHCP_O_CLIENT },
		{ "subnet-mask", DHCP_O_MASK },
		{ "routers", DHCP_O_ROUTER },
		{ "host-name", DHCP_O_HOST },
		{ "user-class", DHCP_O_USER_CLASS },
		{ "vendor-class-identifier", DHCP_O_VENDOR_CLASS },
	};
	const char *text;
	int64_t code;
	int r = jn_str(n, &text, e);

	if (r < 0)
		return r;
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (strcmp(text, names[i].name) == 0) {
			*ret = names[i].code;
			return 0;
		}
	}
	code = decimal_parse_lenient(text, 1, 254);
	if (code < 0) {
		r = jn_error(n, e, "\"%.64s\" is not a DHCP option", text);
		return err_advise(
			e, r, ": ",
			"use its code, 1 to 254, or host-name, user-class, "
			"vendor-class-identifier, routers, subnet-mask, dhcp-client-identifier");
	}
	*ret = (uint8_t)code;

	return 0;
}

struct dhcp_conf_option {
	uint8_t code;
	bool skip_default;
	const char *value, *from_arg;
};

static int parse_dhcp_option_key(const struct jnode *n, void *data, struct err *e)
{
	return parse_dhcp_option_name(n, &((struct dhcp_conf_option *)data)->code, e);
}

static const struct jn_key option_keys[] = {
	{ "skipDefault", JN_BOOL, offsetof(struct dhcp_conf_option, skip_default) },
	{ "option", JN_CALL, 0, .parse = parse_dhcp_option_key },
	{ "value", JN_STR, offsetof(struct dhcp_conf_option, value) },
	{ "fromArg", JN_STR, offsetof(struct dhcp_conf_option, from_arg) },
	{ 0 },
};

static int parse_requested_dhcp_options(const struct jnode *list, void *data, struct err *e)
{
	struct dhcp_conf *conf = data;
	int r = jn_array(list, e);

	for (size_t i = 0; r == 0 && i < jn_count(list); i++) {
		const struct jnode n = jn_item(list, i);
		struct dhcp_conf_option o = { 0 };

		r = jn_read_object_keys(&n, option_keys, &o, e);
		conf->no_defaults |= o.skip_default;
		if (r == 0 && o.code)
			json_array_append_new(conf->requested_options, json_integer(o.code));
	}

	return r;
}

/* The value of NAME in "NAME=VALUE;NAME=VALUE", NULL if it is not there. */
static const char *find_cni_arg(const char *args, const char *name, size_t *ret_len)
{
	const size_t len = strlen(name);

	while (args && *args) {
		const size_t pair_len = strcspn(args, ";");

		if (pair_len > len && strncmp(args, name, len) == 0 && args[len] == '=') {
			*ret_len = pair_len - len - 1;
			return args + len + 1;
		}
		args += pair_len + (args[pair_len] == ';');
	}

	return NULL;
}

static int parse_provided_dhcp_options(const struct jnode *list, void *data, struct err *e)
{
	struct dhcp_conf *conf = data;
	int r = jn_array(list, e);

	for (size_t i = 0; r == 0 && i < jn_count(list); i++) {
		const struct jnode n = jn_item(list, i);
		struct dhcp_conf_option o = { 0 };
		size_t len = 0;
		const char *value;

		r = jn_read_object_keys(&n, option_keys, &o, e);
		if (r < 0)
			break;
		if (!o.code)
			return jn_error(&n, e, "option is missing");
		value = o.value;
		if (value)
			len = strlen(value);
		else if (o.from_arg)
			value = find_cni_arg(conf->args, o.from_arg, &len);
		/* An option without a value from the runtime is not sent. */
		if (value && len > 0)
			json_array_append_new(conf->options_to_send,
					      json_pack("[i, s%]", o.code, value, len));
	}

	return r;
}

static const struct jn_key conf_keys[] = {
	{ "daemonSocketPath", JN_STR, offsetof(struct dhcp_conf, daemon_socket_path) },
	{ "priority", JN_U32, offsetof(struct dhcp_conf, route_metric) },
	{ "request", JN_CALL, 0, .parse = parse_requested_dhcp_options },
	{ "provide", JN_CALL, 0, .parse = parse_provided_dhcp_options },
	{ 0 },
};

static void dhcp_conf_clear(struct dhcp_conf *conf)
{
	json_decref(conf->requested_options);
	json_decref(conf->options_to_send);
}

static int dhcp_conf_read(const struct cni_request *rq, struct dhcp_conf *ret, struct err *e)
{
	/* A server drops the last options if its reply is too long; the order is from RFC 3442. */
	static const uint8_t defaults[] = { DHCP_O_MASK,	  DHCP_O_ROUTES, DHCP_O_ROUTER,
					    DHCP_O_STATIC_ROUTES, DHCP_O_DNS,	 DHCP_O_DOMAIN };
	struct jnode ipam;
	int r;

	*ret = (struct dhcp_conf){ .daemon_socket_path = "",
				   .args = rq->args,
				   .requested_options = json_array(),
				   .options_to_send = json_array() };
	if (jn_get(&rq->conf, "ipam", &ipam)) {
		r = jn_object(&ipam, e);
		if (r < 0)
			return r;
		r = jn_read_object_keys(&ipam, conf_keys, ret, e);
		if (r < 0)
			return r;
	}
	if (!*ret->daemon_socket_path)
		ret->daemon_socket_path = DHCP_SOCKET;
	for (size_t i = 0; !ret->no_defaults && i < sizeof(defaults); i++)
		json_array_insert_new(ret->requested_options, i, json_integer(defaults[i]));

	return 0;
}

/* ---- the daemon ---------------------------------------------------------- */

static int connect_to_dhcp_daemon(const char *path, struct err *e)
{
	struct sockaddr_un addr = { .sun_family = AF_UNIX };
	AUTO_FD int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	int r;

	if (fd < 0)
		return err_sys(e, errno, "open a socket");
	if (strlen(path) >= sizeof(addr.sun_path))
		return err_cni(
			e, CNI_E_CONFIG,
			"ipam.daemonSocketPath: %s: a socket's path has at most %zu characters",
			path, sizeof(addr.sun_path) - 1);
	strcpy(addr.sun_path, path);
	if (connect(fd, (const struct sockaddr *)&addr, sizeof(addr)) == 0)
		return MOVE_FD(fd);
	if (errno == EPROTOTYPE) {
		r = err_msg(e, EPROTOTYPE, "%s belongs to another dhcp plugin's daemon", path);
		return err_advise(
			e, r, ": ",
			"stop that daemon, and run `dhcp daemon` from this plugin's directory");
	}

	return err_sys(
		e, errno,
		"connect to the dhcp daemon at %s (start heddle-dhcp.socket, or run `dhcp daemon`)",
		path);
}

static int call_dhcp_daemon(const struct cni_request *rq, const struct dhcp_conf *conf,
			    const char *verb, json_t **ret, struct err *e)
{
	AUTO_JSON json_t *valid = rq->command == CNI_GC ? json_array() : NULL;
	const struct dhcp_rpc_request call = {
		.verb = verb,
		.network = rq->network,
		.container_id = rq->container_id,
		.ifname = rq->ifname,
		.netns = rq->netns_path,
		.previous_address = conf->address,
		.route_metric = conf->route_metric,
		.requested_options = conf->requested_options,
		.options_to_send = conf->options_to_send,
		.valid_attachments = valid,
	};
	AUTO_JSON json_t *doc = NULL, *answer = NULL;
	AUTO_FD int fd = connect_to_dhcp_daemon(conf->daemon_socket_path, e);
	const char *error;
	int r;

	if (fd < 0)
		return fd;
	for (size_t i = 0; valid && i < rq->n_valid_attachments; i++)
		json_array_append_new(valid,
				      json_pack("[s, s]", rq->valid_attachments[i].container_id,
						rq->valid_attachments[i].ifname));
	doc = dhcp_rpc_encode_request(&call);
	if (!doc)
		return err_msg(e, EINVAL,
			       "cannot call the dhcp daemon: a name or path is not valid UTF-8");
	r = dhcp_rpc_send(fd, doc, e);
	if (r < 0)
		return r;
	r = dhcp_rpc_receive(fd, &answer, e);
	if (r < 0)
		return r;
	error = json_text_or(answer, "error", NULL);
	if (error)
		return err_msg(e, EIO, "%s", error);
	if (ret)
		*ret = MOVE_PTR(answer);

	return 0;
}

static int read_conf_and_call_dhcp_daemon(const struct cni_request *rq, const char *verb,
					  struct err *e)
{
	AUTO(dhcp_conf_clear) struct dhcp_conf conf;
	int r = dhcp_conf_read(rq, &conf, e);

	if (r < 0)
		return r;
	return call_dhcp_daemon(rq, &conf, verb, NULL, e);
}

/* ---- CNI commands ---------------------------------------------------------- */

/* @wanted: the address to ask for, or NULL. */
static int request_dhcp_lease(const struct cni_request *rq, const struct ip_addr *wanted,
			      struct cni_result *res, struct err *e)
{
	AUTO(dhcp_conf_clear) struct dhcp_conf conf;
	AUTO_JSON json_t *answer = NULL;
	struct jnode root, result;
	int r = dhcp_conf_read(rq, &conf, e);

	if (r < 0)
		return r;
	if (wanted)
		ip_str(wanted, conf.address);
	r = call_dhcp_daemon(rq, &conf, "ADD", &answer, e);
	if (r < 0)
		return r;
	daemon_status_mark_answered(conf.daemon_socket_path);
	root = jn_root(answer);
	if (!jn_get(&root, "result", &result))
		return err_msg(e, EPROTO, "the dhcp daemon returned no lease");

	return cni_result_from_json(&result, CNI_1_1_0, res, e);
}

static int dhcp_add(const struct cni_request *rq, struct cni_result *res, struct err *e)
{
	return request_dhcp_lease(rq, NULL, res, e);
}

/* If the daemon is down, remove the lease file so that the next daemon does not renew it. */
static int dhcp_del(const struct cni_request *rq, struct err *e)
{
	AUTO(dhcp_conf_clear) struct dhcp_conf conf;
	struct err why = { 0 };
	char file[PATH_MAX];
	int r;

	/* DEL needs only the socket, whose key is read first. */
	if (dhcp_conf_read(rq, &conf, NULL) < 0 && !*conf.daemon_socket_path)
		conf.daemon_socket_path = DHCP_SOCKET;
	r = call_dhcp_daemon(rq, &conf, "DEL", NULL, &why);
	if (r != -ENOENT && r != -ECONNREFUSED)
		return err_keep_first(0, e, r, &why);
	dhcp_lease_file_path(conf.daemon_socket_path, rq->container_id, rq->ifname, file);

	if (remove(file) < 0 && errno != ENOENT && errno != ENOTDIR)
		return err_sys(e, errno, "remove the lease %s", file);
	return 0;
}

static int dhcp_check(const struct cni_request *rq, struct err *e)
{
	struct err why = { 0 };
	int r;

	/* The address works without the daemon, and the interface plugin notices if it is gone. */
	if (!cni_check_is_strict(rq))
		return 0;
	r = read_conf_and_call_dhcp_daemon(rq, "CHECK", &why);
	/* EIO is an error reported by the daemon: it has no valid lease. */
	if (r == -EIO)
		return cni_check_report_mismatch(e, ERR_CHECK_LEASE, "%s", why.msg);
	if (r < 0 && e)
		*e = why;

	return r;
}

/* The address of a running container cannot change. */
static int dhcp_repair(const struct cni_request *rq, struct err *e)
{
	AUTO(cni_result_clear) struct cni_result res = { 0 };
	char old_ip[IP_STRLEN], new_ip[IP_STRLEN];
	const struct ip_addr *ip = NULL;
	int r;

	for (size_t i = 0; i < rq->prev_result->n_ips && !ip; i++)
		if (rq->prev_result->ips[i].address.addr.family == AF_INET)
			ip = &rq->prev_result->ips[i].address.addr;
	if (!ip)
		return err_cni(e, CNI_E_CONFIG, "prevResult: ips has no IPv4 address to lease");
	r = request_dhcp_lease(rq, ip, &res, e);
	if (r < 0 || (res.n_ips > 0 && ip_equal(&res.ips[0].address.addr, ip)))
		return r;
	(void)dhcp_del(rq, NULL);

	r = err_msg(e, EADDRNOTAVAIL,
		    "the DHCP server now leases %s instead of %s, which the container uses",
		    res.n_ips > 0 ? ip_str(&res.ips[0].address.addr, new_ip) : "nothing",
		    ip_str(ip, old_ip));

	return err_advise_interrupting(e, r, STOPS_CONTAINER, ": ", "restart the container");
}

static int dhcp_gc(const struct cni_request *rq, struct err *e)
{
	if (!rq->has_gc_list)
		return 0;
	return read_conf_and_call_dhcp_daemon(rq, "GC", e);
}

static int dhcp_status(const struct cni_request *rq, struct err *e)
{
	AUTO(dhcp_conf_clear) struct dhcp_conf conf;
	struct err why = { 0 };
	int r = dhcp_conf_read(rq, &conf, e);

	if (r < 0)
		return r;
	r = call_dhcp_daemon(rq, &conf, "STATUS", NULL, &why);

	return daemon_status_result(conf.daemon_socket_path, r, &why, e);
}

int main(int argc, char **argv)
{
	static const struct cni_plugin dhcp = {
		.name = "dhcp",
		.is_ipam = true,
		.add = dhcp_add,
		.del = dhcp_del,
		.check = dhcp_check,
		.gc = dhcp_gc,
		.status = dhcp_status,
		.repair = dhcp_repair,
	};

	if (argc > 1 && strcmp(argv[1], "daemon") == 0)
		return dhcp_daemon_main(argc - 1, argv + 1);
	return cni_main(&dhcp);
}
