/* SPDX-License-Identifier: GPL-2.0-or-later */
/* plugin-env - see plugin-env.h */
#include "lib/cni/plugin-env.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"
#include "lib/cni/cni.h"

static const struct plugin_variable {
	const char *name;
	size_t offset;	/* in struct plugin_env */
	bool is_string; /* otherwise a flag */
} variables[] = {
	{ "HEDDLE_STRICT_CHECK", offsetof(struct plugin_env, strict_check), false },
	{ "HEDDLE_HAS_TURN", offsetof(struct plugin_env, caller_locked_attachment), false },
	{ "HEDDLE_WAS_RECORDED", offsetof(struct plugin_env, caller_saw_attach_record), false },
	{ "HEDDLE_KEEP_INSIDE", offsetof(struct plugin_env, skips_container_side), false },
	{ "HEDDLE_KEEP_IPV6_OFF", offsetof(struct plugin_env, keep_ipv6_off), false },
	{ "HEDDLE_NO_DEFAULT_ROUTE", offsetof(struct plugin_env, skips_default_route), false },
	{ "HEDDLE_BARE", offsetof(struct plugin_env, dockerd_configures_ips), false },
	{ "HEDDLE_PORTS_ONLY", offsetof(struct plugin_env, repairs_only_ports), false },
	{ "HEDDLE_PORTS_RESERVED", offsetof(struct plugin_env, ports_reserved_by_dockerd), false },
	{ "HEDDLE_BRIDGE_CHECKED", offsetof(struct plugin_env, caller_checked_allow_lists), false },
	{ "HEDDLE_KEEP_CLOSED", offsetof(struct plugin_env, keeps_bridge_closed), false },
	{ "HEDDLE_KEEP_ROUND_ROBIN", offsetof(struct plugin_env, fixed_ip_keeps_round_robin),
	  false },
	{ "HEDDLE_INSIDE", offsetof(struct plugin_env, ifname_given_by_dockerd), true },
	{ "HEDDLE_ENGINE_ID", offsetof(struct plugin_env, engine_container_id), true },
	{ "HEDDLE_PRUNE", offsetof(struct plugin_env, parts_to_prune), true },
};

struct plugin_env plugin_env_read(void)
{
	struct plugin_env env = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(variables); i++) {
		const char *value = getenv(variables[i].name);
		void *member = (char *)&env + variables[i].offset;

		if (!value || !*value)
			continue;
		if (variables[i].is_string)
			*(const char **)member = value;
		else
			*(bool *)member = true;
	}

	return env;
}

bool plugin_env_is_variable(const char *assignment)
{
	for (size_t i = 0; i < ARRAY_SIZE(variables); i++) {
		const size_t len = strlen(variables[i].name);

		if (strncmp(assignment, variables[i].name, len) == 0 && assignment[len] == '=')
			return true;
	}

	return false;
}

char **plugin_env_format(const struct plugin_env *env)
{
	char **list = xcalloc(ARRAY_SIZE(variables) + 1, sizeof(*list));
	size_t n = 0;

	for (size_t i = 0; i < ARRAY_SIZE(variables); i++) {
		const void *member = (const char *)env + variables[i].offset;
		const char *value = NULL;

		if (variables[i].is_string)
			value = *(const char *const *)member;
		else if (*(const bool *)member)
			value = "1";
		if (value && *value)
			list[n++] = xasprintf("%s=%s", variables[i].name, value);
	}

	return list;
}

bool cni_check_is_strict(const struct cni_request *rq)
{
	return rq->command != CNI_CHECK || rq->env.strict_check;
}

bool cni_skips_family(const struct cni_request *rq, uint8_t family)
{
	return family == AF_INET6 && rq->env.keep_ipv6_off;
}

bool cni_prunes(const struct cni_request *rq, const char *part)
{
	return word_in_list(rq->env.parts_to_prune ?: "", part);
}
