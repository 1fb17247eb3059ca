/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dnsname - CNI plugin: DNS resolution of container names within a network
 *
 * Chained after the plugin that created the interface.  The bridge plugin has the same function
 * built in, with the key "names".
 *
 * Source: CNI specification; the keys of Podman 4, which adds the plugin to its networks if it is
 * installed.
 */

#include <errno.h>
#include <stdio.h>

#include "lib/base/cleanup.h"
#include "lib/cni/cni.h"
#include "lib/cni/plugin-env.h"
#include "lib/names/dns-policy.h"
#include "lib/names/register-names.h"
#include "lib/names/server-setup.h"
#include "plugins/chained/dns-step.h"

struct dnsname {
	const char *domain;
};

static int dnsname_read_conf(const struct cni_request *rq, struct dnsname *ret, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "domainName", JN_CALL, offsetof(struct dnsname, domain),
		  .parse = dns_parse_domain_option },
		{ 0 },
	};

	*ret = (struct dnsname){ .domain = "" };

	return jn_read_object_keys(&rq->conf, keys, ret, e);
}

/*
 * Register the container's names.  If heddle-names is not installed, only warn, unless the engine would
 * then send queries where the config does not want them.
 */
static int dnsname_add(const struct cni_request *rq, struct cni_result *res, struct err *e)
{
	struct dnsname d;
	struct err why;
	int r = dnsname_read_conf(rq, &d, e);

	if (r == 0)
		r = dns_register(rq, d.domain, res, NULL, e);
	if (r != -ENOENT || dns_policy_is_configured(rq) || dns_server_find_binary(&why) == 0)
		return r;
	fprintf(stderr, "dnsname: cannot register container %s in DNS: %s\n", rq->container_id,
		why.msg);

	return 0;
}

static int dnsname_cni_check(const struct cni_request *rq, struct err *e)
{
	struct dnsname d;
	int r = dnsname_read_conf(rq, &d, e);

	if (r < 0 || !cni_check_is_strict(rq))
		return r;
	return dns_step_check(rq, d.domain, e);
}

static int dnsname_repair(const struct cni_request *rq, struct err *e)
{
	struct dnsname d;
	int r = dnsname_read_conf(rq, &d, e);

	if (r < 0)
		return r;
	return dns_step_repair(rq, d.domain, e);
}

static int dnsname_status(const struct cni_request *rq, struct err *e)
{
	struct err why = { 0 };
	struct dnsname d;
	int r = dnsname_read_conf(rq, &d, e);

	if (r < 0 || dns_server_find_binary(&why) == 0)
		return r;

	r = err_cni(e, CNI_E_UNAVAILABLE, "%s", why.msg);

	return err_inherit(e, r, &why);
}

const struct cni_plugin dnsname_plugin = {
	.name = "dnsname",
	.chained = true,
	.add = dnsname_add,
	.del = dns_unregister,
	.check = dnsname_cni_check,
	.gc = dns_registration_gc,
	.status = dnsname_status,
	.repair = dnsname_repair,
};
