/* SPDX-License-Identifier: GPL-2.0-or-later */
/* request - see request.h */
#include "libexec/users/request.h"

#include <errno.h>
#include <grp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-protocol.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/cni/cni.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/names/wildcard-alias.h"

static int parse_object_strictly(const struct jnode *obj, const struct jn_key *keys, void *ret,
				 struct err *e)
{
	int r = jn_object(obj, e);

	if (r < 0)
		return r;
	/* Reject unknown keys. */
	JSON_EACH_MEMBER(key, value, obj->json) {
		size_t i = 0;

		while (keys[i].name && strcmp(keys[i].name, key) != 0)
			i++;
		if (!keys[i].name)
			return jn_error(obj, e, "\"%.64s\" is unknown to this heddle-users", key);
	}

	return jn_read_object_keys(obj, keys, ret, e);
}

/* ---- validation ------------------------------------------------------------ */

static int validate_identifier(const char *text, size_t size, const char *what, struct err *e)
{
	if (strnlen(text, size) == size)
		return err_cni(e, CNI_E_CONFIG, "%s: too long: more than %zu characters", what,
			       size - 1);

	return cni_validate_id(text, what, CNI_E_CONFIG, e);
}

/* An alias may be a wildcard.  Like any other, it gets the user's domain as a suffix. */
static int validate_alias(const char *alias, size_t size, struct err *e)
{
	const size_t prefix = wildcard_measure_prefix(alias);

	return validate_identifier(alias + prefix, size - prefix, "aliases", e);
}

static int validate_request_lists(const struct request *rq, struct err *e)
{
	int r = 0;

	if (rq->n_ips > REQUEST_LIST_SIZE || rq->n_aliases > REQUEST_LIST_SIZE ||
	    rq->n_ports > REQUEST_PORTS)
		return err_cni(e, CNI_E_CONFIG, "a list is too long");
	for (size_t i = 0; r == 0 && i < rq->n_aliases; i++)
		r = validate_alias(rq->aliases[i], sizeof(rq->aliases[i]), e);
	for (size_t i = 0; r == 0 && i < rq->n_ips; i++)
		if (rq->ips[i].family != AF_INET && rq->ips[i].family != AF_INET6)
			r = err_cni(e, CNI_E_CONFIG, "ips: invalid address");
	for (size_t i = 0; r == 0 && i < rq->n_ports; i++) {
		const struct port_mapping *port = &rq->ports[i];

		if (!ip_protocol_has_ports(port->proto) || !port->host_port ||
		    !port->container_port ||
		    (port->host_ip.family != AF_INET && port->host_ip.family != AF_INET6))
			r = err_cni(e, CNI_E_CONFIG, "ports: invalid port mapping");
	}

	return r;
}

int user_request_validate(const struct request *rq, struct err *e)
{
	static const struct {
		bool id, network;
	} needs[] = {
		[REQUEST_ATTACH] = { true, true },   [REQUEST_DETACH] = { true, false },
		[REQUEST_NETWORK] = { false, true }, [REQUEST_NETWORKS] = { false, false },
		[REQUEST_WHY] = { false, false },    [REQUEST_CONTAINERS] = { false, false },
	};
	/* Characters allowed in a target: none that a terminal or log would interpret. */
	static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789_.-:/[]";
	const char *target = rq->target;
	int r = 0;

	if ((size_t)rq->method >= ARRAY_SIZE(needs) ||
	    strnlen(rq->mac, sizeof(rq->mac)) == sizeof(rq->mac) ||
	    strnlen(rq->ifname, sizeof(rq->ifname)) == sizeof(rq->ifname))
		return err_cni(e, CNI_E_CONFIG, "invalid method, mac or interface");
	if (*rq->container_id || needs[rq->method].id)
		r = validate_identifier(rq->container_id, sizeof(rq->container_id), "id", e);
	if (r == 0 && (*rq->network || needs[rq->method].network))
		r = validate_identifier(rq->network, sizeof(rq->network), "network", e);
	if (r == 0 && *rq->name)
		r = validate_identifier(rq->name, sizeof(rq->name), "name", e);
	if (r == 0 && (*target || rq->method == REQUEST_WHY) &&
	    (!*target || strnlen(target, sizeof(rq->target)) == sizeof(rq->target) ||
	     target[strspn(target, letters)]))
		r = err_cni(e, CNI_E_CONFIG,
			    "target: \"%.64s\" is not NAME:PORT or ADDRESS:PORT, such as db:5432",
			    target);
	if (r == 0 && *rq->ifname)
		r = cni_validate_ifname(rq->ifname, "interface", e);
	if (r < 0)
		return r;
	return validate_request_lists(rq, e);
}

/* ---- parsing --------------------------------------------------------------- */

static int parse_request_method(const struct jnode *n, void *data, struct err *e)
{
	static const char *const names[] = {
		[REQUEST_ATTACH] = "attach",	     [REQUEST_DETACH] = "detach",
		[REQUEST_NETWORK] = "network",	     [REQUEST_NETWORKS] = "networks",
		[REQUEST_CONTAINERS] = "containers", [REQUEST_WHY] = "why",
	};
	struct request *rq = data;
	const char *name;
	int r = jn_str(n, &name, e);

	if (r < 0)
		return r;
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (strcmp(name, names[i]) == 0) {
			rq->method = (enum request_method)i;
			return 0;
		}

	return jn_error(
		n, e,
		"unknown method: expected attach, detach, network, networks, containers or why");
}

static int parse_bounded_string(const struct jnode *n, char *ret, size_t size, struct err *e)
{
	const char *text;
	int r = jn_str(n, &text, e);

	if (r == 0 && strlen(text) >= size)
		return jn_error(n, e, "too long: more than %zu characters", size - 1);
	if (r == 0)
		strcpy(ret, text);

	return r;
}

#define REQUEST_READ_TEXT(member)                                                                  \
	static int request_read_##member(const struct jnode *n, void *data, struct err *e)         \
	{                                                                                          \
		struct request *rq = data;                                                         \
                                                                                                   \
		return parse_bounded_string(n, rq->member, sizeof(rq->member), e);                 \
	}

REQUEST_READ_TEXT(network)
REQUEST_READ_TEXT(container_id)
REQUEST_READ_TEXT(name)
REQUEST_READ_TEXT(ifname)
REQUEST_READ_TEXT(mac)
REQUEST_READ_TEXT(target)

static int get_bounded_array_size(const struct jnode *n, size_t *ret, struct err *e)
{
	int r = jn_array(n, e);

	if (r == 0 && jn_count(n) > REQUEST_LIST_SIZE)
		return jn_error(n, e, "too long: more than %d items", REQUEST_LIST_SIZE);
	*ret = jn_count(n);

	return r;
}

static int parse_request_ips(const struct jnode *n, void *data, struct err *e)
{
	struct request *rq = data;
	int r = get_bounded_array_size(n, &rq->n_ips, e);

	for (size_t i = 0; r == 0 && i < rq->n_ips; i++) {
		const struct jnode item = jn_item(n, i);

		r = jn_ip(&item, &rq->ips[i], e);
	}

	return r;
}

static int parse_request_aliases(const struct jnode *n, void *data, struct err *e)
{
	struct request *rq = data;
	int r = get_bounded_array_size(n, &rq->n_aliases, e);

	for (size_t i = 0; r == 0 && i < rq->n_aliases; i++) {
		const struct jnode item = jn_item(n, i);

		r = parse_bounded_string(&item, rq->aliases[i], sizeof(rq->aliases[i]), e);
	}

	return r;
}

static int parse_request_ports(const struct jnode *n, void *data, struct err *e)
{
	AUTO_FREE struct port_mapping *ports = NULL;
	const struct ip_addr any_address = { 0 };
	struct request *rq = data;
	size_t count = 0;
	int r = portmappings_parse(n, &any_address, &ports, &count, e);

	if (r == 0 && count > REQUEST_PORTS)
		r = jn_error(n, e, "more than %d ports", REQUEST_PORTS / 2);
	if (r < 0)
		return r;
	if (count > 0)
		memcpy(rq->ports, ports, count * sizeof(*ports));
	rq->n_ports = count;

	return 0;
}

static int parse_request_params(const struct jnode *n, void *data, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "network", JN_CALL, 0, .parse = request_read_network },
		{ "id", JN_CALL, 0, .parse = request_read_container_id },
		{ "name", JN_CALL, 0, .parse = request_read_name },
		{ "interface", JN_CALL, 0, .parse = request_read_ifname },
		{ "mac", JN_CALL, 0, .parse = request_read_mac },
		{ "target", JN_CALL, 0, .parse = request_read_target },
		{ "ips", JN_CALL, 0, .parse = parse_request_ips },
		{ "aliases", JN_CALL, 0, .parse = parse_request_aliases },
		{ "ports", JN_CALL, 0, .parse = parse_request_ports },
		{ 0 },
	};

	return parse_object_strictly(n, keys, data, e);
}

int user_request_parse(const char *text, size_t len, struct request *ret, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "method", JN_CALL, 0, .parse = parse_request_method },
		{ "params", JN_CALL, 0, .parse = parse_request_params },
		{ 0 },
	};
	AUTO_JSON json_t *doc = NULL;
	struct jnode root, method;
	int r = jn_parse(text, len, &doc, e);

	if (r < 0)
		return r;
	memset(ret, 0, sizeof(*ret));
	root = jn_root(doc);
	r = parse_object_strictly(&root, keys, ret, e);
	if (r == 0 && !jn_get(&root, "method", &method))
		r = jn_error(&root, e, "the method is missing");
	if (r < 0)
		return r;
	return user_request_validate(ret, e);
}

/* ---- privilege separation -------------------------------------------------- */

#define NOBODY_ID 65534

/* In memory shared by the parent and the child. */
struct parse_result {
	struct request rq;
	struct err error;
	int status;
};

static int drop_privileges(struct err *e)
{
	const struct rlimit none = { 0 };

	if (setgroups(0, NULL) < 0 || setresgid(NOBODY_ID, NOBODY_ID, NOBODY_ID) < 0 ||
	    setresuid(NOBODY_ID, NOBODY_ID, NOBODY_ID) < 0 ||
	    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || setrlimit(RLIMIT_NOFILE, &none) < 0 ||
	    setrlimit(RLIMIT_FSIZE, &none) < 0)
		return err_sys(e, errno, "drop privileges");

	return 0;
}

/* MSG_PEEK leaves a passed descriptor queued: its sender could make close() block indefinitely. */
static int parse_request_unprivileged(int fd, struct request *ret, struct err *e)
{
	static char text[REQUEST_SIZE];
	ssize_t n;
	int r = drop_privileges(e);

	if (r < 0)
		return r;
	n = TEMP_FAILURE_RETRY(recv(fd, text, sizeof(text), MSG_PEEK | MSG_TRUNC));
	if (n <= 0)
		return err_sys(e, n < 0 ? errno : ENOTCONN, "wait for a request");
	if ((size_t)n > sizeof(text))
		return err_msg(e, EMSGSIZE, "the request is longer than %zu bytes", sizeof(text));

	return user_request_parse(text, (size_t)n, ret, e);
}

/* Copies only the codes and the text: the parser's process may have set any lengths and offsets. */
static void copy_untrusted_error(const struct err *from, struct err *to)
{
	(void)err_msg(to, from->errnum, "%.*s", (int)sizeof(from->msg) - 1, from->msg);
	err_detail(to, "%.*s", (int)sizeof(from->details) - 1, from->details);
	to->cni_code = from->cni_code;
}

int user_request_receive(int fd, struct request *ret, struct err *e)
{
	struct parse_result *shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE,
					   MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	int status = -1, r;
	pid_t child;

	if (shared == MAP_FAILED)
		return err_sys(e, errno, "allocate memory for a request");
	child = fork();
	if (child == 0) {
		shared->status = parse_request_unprivileged(fd, &shared->rq, &shared->error);
		_exit(EXIT_SUCCESS);
	}
	if (child < 0 || waitpid(child, &status, 0) < 0 || status != 0) {
		r = err_msg(e, EINVAL, "cannot parse the request");
	} else if (shared->status < 0) {
		copy_untrusted_error(&shared->error, e);
		r = shared->status;
	} else {
		*ret = shared->rq;
		r = user_request_validate(ret, e);
	}
	(void)munmap(shared, sizeof(*shared));

	return r;
}
