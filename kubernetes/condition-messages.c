/* SPDX-License-Identifier: GPL-2.0-or-later */
/* condition-messages - see condition-messages.h */
#include "kubernetes/condition-messages.h"

#include <errno.h>
#include <stdlib.h>

#include "kubernetes/pod-network-config.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"

/* ---- why the node is not ready --------------------------------------------- */

int condition_check_netd_ready(const json_t *status, const char *namespace, struct err *e)
{
	const json_t *cluster = json_object_get(status, "cluster");
	const char *why = json_text_or(status, "why", "netd is not ready");

	if (json_flag(status, "ready"))
		return 0;
	if (json_object_get(cluster, "copy_of"))
		return err_msg(e, EAGAIN,
			       "%s. In Kubernetes, run rm -r /var/lib/heddle/netd on this node and "
			       "reboot it; it then joins by itself",
			       why);
	/* In these states, netd's reason names a heddle command. */
	if (json_flag(cluster, "draining") ||
	    json_is_false(json_object_get(cluster, "numbers_ready")))
		return err_msg(
			e, EAGAIN,
			"%s. In Kubernetes, put \"kubectl -n %s exec POD -c netd --\" before the "
			"command, where POD is heddle's pod on this node",
			why, namespace);

	return err_msg(e, EAGAIN, "%s", why);
}

/* The agent passes no options, so only "encrypt = all" sets this one, and always to "true". */
static bool is_encrypted(const json_t *network)
{
	return json_text_is(json_object_get(network, "options"), "encrypted", "true");
}

int condition_check_network_joined(const json_t *status, const json_t *network,
				   bool kernel_has_wireguard, struct err *e)
{
	const json_t *troubles = json_object_get(json_object_get(status, "networks"), "troubles");
	int r;

	if (json_text_is(network, "state", "served"))
		return 0;
	JSON_EACH(trouble, troubles) {
		if (!json_text_is(trouble, "network", PODS_NETWORK))
			continue;
		if (kernel_has_wireguard || !is_encrypted(network))
			return err_msg(e, EAGAIN, "%s", json_text(trouble, "error"));
		r = err_msg(e, EAGAIN, "%s. In Kubernetes, only the kernel's WireGuard works",
			    json_text(trouble, "error"));
		return err_advise(e, r, ": ",
				  "give this node a kernel that has it, or " CONDITION_REINSTALL
				  " without encrypt = all");
	}

	return 0;
}

int condition_check_encryption(const json_t *network, const char *namespace, struct err *e)
{
	int r;

	if (!json_flag(network, "refusedByEncryptAll"))
		return 0;

	r = err_msg(
		e, EINVAL,
		"network " PODS_NETWORK
		" is not encrypted, so this node takes no new pods (encrypt = all in netd.conf)");

	return err_advise(
		e, r, ": ",
		"delete that line from the ConfigMap heddle, and run kubectl -n %s rollout restart "
		"daemonset/heddle. To encrypt the network, " CONDITION_REINSTALL,
		namespace);
}

/* ---- notes that do not affect readiness ------------------------------------ */

/* Join the strings in @array, or those under @key of its objects.  Return: owned by the caller. */
static char *join_strings(const json_t *array, const char *key, const char *separator)
{
	char *joined = xstrdup("");

	JSON_EACH_AT(i, item, array) {
		const char *text = key ? json_text(item, key) : json_string_value(item);
		AUTO_FREE char *before = joined;

		joined = xasprintf("%s%s%s", before, i > 0 ? separator : "", text ?: "");
	}

	return joined;
}

static bool has_subnet(const json_t *subnets, const char *cidr)
{
	struct ip_net wanted, net;

	JSON_EACH(item, subnets)
		if (ip_net_parse(cidr, &wanted) == 0 &&
		    ip_net_parse(json_text(item, "subnet"), &net) == 0 &&
		    ip_net_same(&net, &wanted))
			return true;

	return false;
}

static bool has_exactly_subnets(const json_t *subnets, const char *cidrs)
{
	AUTO_JSON json_t *params = NULL;
	const json_t *wanted;

	if (pod_network_build_create_params(cidrs, &params, NULL) < 0)
		return false;
	wanted = json_object_get(params, "subnets");
	JSON_EACH(item, wanted)
		if (!has_subnet(subnets, json_text(item, "subnet")))
			return false;

	return json_array_size(wanted) == json_array_size(subnets);
}

int condition_check_pod_cidr(const json_t *network, const char *cidrs, const char *source,
			     struct err *e)
{
	const json_t *subnets = json_object_get(network, "subnets");
	AUTO_FREE char *actual = join_strings(subnets, "subnet", ",");
	int r;

	if (!*cidrs || !*actual || has_exactly_subnets(subnets, cidrs))
		return 0;

	r = err_msg(e, EINVAL,
		    "the pod CIDR %s of the ConfigMap %s is ignored, because the pods' network was "
		    "created with %s",
		    cidrs, source, actual);

	return err_advise(e, r, ": ", "to change it, " CONDITION_REINSTALL);
}

char *condition_format_node_addresses(const json_t *network)
{
	return join_strings(json_object_get(network, "own"), NULL, " and ");
}
