/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-local-conf - parse and validate host-local's config; see host-local.h */
#include <stdlib.h>

#include "ipam/host-local.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/cni.h"

const char *host_local_data_dir(const struct cni_request *rq)
{
	struct jnode ipam, dir;

	if (jn_get(&rq->conf, "ipam", &ipam) && jn_get(&ipam, "dataDir", &dir) &&
	    json_string_length(dir.json) > 0)
		return json_string_value(dir.json);

	return DEFAULT_LEASE_DIR;
}

/* Parse a list of range sets or, in the legacy form, the keys of a single range. */
static int parse_range_sets(const struct jnode *n, bool legacy, struct host_local_conf *conf,
			    struct err *e)
{
	int r = 0;

	if (!legacy)
		r = jn_array(n, e);
	for (size_t i = 0; r == 0 && i < (legacy ? 1 : jn_count(n)); i++) {
		const struct jnode set = legacy ? *n : jn_item(n, i);

		if (!legacy) {
			r = jn_array(&set, e);
			if (r < 0)
				break;
		}
		conf->range_sets = xreallocarray(conf->range_sets, conf->n_sets + 1,
						 sizeof(*conf->range_sets));
		r = range_set_parse_config(&set, &conf->range_sets[conf->n_sets], e);
		conf->n_sets += r == 0;
	}

	return r;
}

static int validate_range_sets(const struct cni_request *rq, const struct host_local_conf *conf,
			       struct err *e)
{
	size_t n_ipv4 = 0;
	char text[2][256];
	int r;

	for (size_t i = 0; i < conf->n_sets; i++)
		n_ipv4 += range_set_family(&conf->range_sets[i]) == AF_INET;
	r = requested_ips_check_cni_version(rq, n_ipv4, conf->n_sets - n_ipv4, e);
	if (r < 0)
		return r;
	for (size_t i = 1; i < conf->n_sets; i++) {
		for (size_t k = 0; k < i; k++) {
			const struct range_set *a = &conf->range_sets[k], *b = &conf->range_sets[i];

			if (range_set_overlaps(a, b))
				return err_cni(e, CNI_E_CONFIG,
					       "range set %zu, %s, overlaps range set %zu, %s; an "
					       "address may be in one set only",
					       i, range_set_str(b, text[0], sizeof(text[0])), k,
					       range_set_str(a, text[1], sizeof(text[1])));
		}
	}

	return 0;
}

static int parse_configured_ranges(const struct jnode *ipam, struct host_local_conf *conf,
				   struct err *e)
{
	struct jnode n;
	int r = 0;

	if (jn_get(ipam, "subnet", &n))
		r = parse_range_sets(ipam, true, conf, e);
	if (r == 0 && jn_get(ipam, "ranges", &n))
		r = parse_range_sets(&n, false, conf, e);

	return r;
}

int host_local_read_ranges(const struct jnode *ipam, struct host_local_conf *conf, struct err *e)
{
	int r = parse_configured_ranges(ipam, conf, e);

	if (r == 0 && conf->n_sets == 0) {
		r = jn_error(ipam, e, "no address range is configured");
		r = err_advise(e, r, "; ", "set subnet or ranges");
	}

	return r;
}

/* Whether the runtime may supply ranges that @rq lacks.  It sends no runtimeConfig with STATUS. */
static bool can_lack_runtime_ranges(const struct cni_request *rq)
{
	const json_t *capabilities = json_object_get(rq->conf.json, "capabilities");

	return rq->command == CNI_STATUS && json_flag(capabilities, "ipRanges");
}

int host_local_conf_read(const struct cni_request *rq, struct host_local_conf *ret, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "dataDir", JN_STR, offsetof(struct host_local_conf, data_dir) },
		{ "resolvConf", JN_STR, offsetof(struct host_local_conf, resolv_conf) },
		{ "fromTop", JN_BOOL, offsetof(struct host_local_conf, allocates_from_top) },
		{ 0 },
	};
	AUTO(host_local_conf_clear) struct host_local_conf conf = { 0 };
	struct jnode ipam, parent, sets;
	struct cni_args args = { 0 };
	int r;

	if (!jn_get(&rq->conf, "ipam", &ipam))
		return jn_error(&rq->conf, e, "the key ipam is missing");
	r = jn_read_object_keys(&ipam, keys, &conf, e);
	if (r < 0)
		return r;
	/* Order matters: a set's index names its last_reserved_ip file. */
	r = 0;
	if (cni_get_runtime_config(rq, "ipRanges", &parent, &sets))
		r = parse_range_sets(&sets, false, &conf, e);
	if (r == 0 && can_lack_runtime_ranges(rq))
		r = parse_configured_ranges(&ipam, &conf, e);
	else if (r == 0)
		r = host_local_read_ranges(&ipam, &conf, e);
	if (r < 0)
		return r;
	r = validate_range_sets(rq, &conf, e);
	if (r < 0)
		return r;
	if (!conf.data_dir || !*conf.data_dir)
		conf.data_dir = DEFAULT_LEASE_DIR;
	if (*conf.data_dir != '/')
		return jn_error(&ipam, e,
				"dataDir: \"%s\" must begin with '/': a relative path would depend "
				"on the caller's working directory",
				conf.data_dir);
	if (conf.resolv_conf && !*conf.resolv_conf)
		conf.resolv_conf = NULL;

	r = cni_args_parse(rq->args, &args, e);
	if (r == 0)
		r = requested_ips_from_env(&args, false, &conf.requested_ips, e);
	cni_args_clear(&args);
	if (r < 0)
		return r;
	r = requested_ips_from_args(rq, false, &conf.requested_ips, e);
	if (r < 0)
		return r;
	r = requested_ips_from_runtime(rq, false, &conf.requested_ips, e);
	if (r < 0)
		return r;
	*ret = conf;
	conf = (struct host_local_conf){ 0 };

	return 0;
}

void host_local_conf_clear(struct host_local_conf *conf)
{
	for (size_t i = 0; i < conf->n_sets; i++)
		range_set_clear(&conf->range_sets[i]);
	free(conf->range_sets);
	requested_ips_clear(&conf->requested_ips);
	*conf = (struct host_local_conf){ 0 };
}
