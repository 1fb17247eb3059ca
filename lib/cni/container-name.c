/* SPDX-License-Identifier: GPL-2.0-or-later */
/* container-name - see container-name.h */
#include "lib/cni/container-name.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"

#define FULL_ID_LEN 64

const char *container_id_strip_namespace(const char *id)
{
	const char *dash = strrchr(id, '-');

	if (dash && strspn(dash + 1, "0123456789abcdef") == FULL_ID_LEN && !dash[1 + FULL_ID_LEN])
		return dash + 1;
	return id;
}

bool container_id_is_same(const char *a, const char *b)
{
	return strcmp(a, b) == 0 || strcmp(container_id_strip_namespace(a), b) == 0 ||
	       strcmp(a, container_id_strip_namespace(b)) == 0;
}

bool container_id_is_generated(const char *id)
{
	const char *digits = container_id_strip_namespace(id);
	const size_t len = strspn(digits, "0123456789abcdef");

	return len >= CONTAINER_SHORT_ID && !digits[len];
}

bool container_id_has_prefix(const char *id, const char *prefix)
{
	const size_t len = strlen(prefix);

	if (len >= CONTAINER_SHORT_ID && strncmp(id, prefix, len) == 0)
		return true;

	return len > 0 && container_id_is_generated(id) &&
	       strncmp(container_id_strip_namespace(id), prefix, len) == 0;
}

/* Without --hostname, nerdctl's is the short ID. */
static bool is_short_id(const char *name, const char *id)
{
	return strlen(name) == CONTAINER_SHORT_ID &&
	       strncmp(name, container_id_strip_namespace(id), CONTAINER_SHORT_ID) == 0;
}

char *container_name_derive(const char *args, const char *id)
{
	AUTO_FREE char *name = cni_arg(args, CNI_ARG_NAME);
	AUTO_FREE char *group = cni_arg(args, "NOMAD_GROUP_NAME");
	AUTO_FREE char *job = cni_arg(args, "NOMAD_JOB_ID");
	AUTO_FREE char *hostname = cni_arg(args, "NERDCTL_CNI_DHCP_HOSTNAME");

	if (name && *name)
		return NULL;
	if (group && *group && job && *job)
		return xasprintf("%s.%s", group, job);

	return hostname && *hostname && !is_short_id(hostname, id) ? MOVE_PTR(hostname) : NULL;
}

char *container_name_for_dns(const char *args, const char *id)
{
	AUTO_FREE char *derived = container_name_derive(args, id);

	return derived ? xasprintf(DERIVED_NAME_MARK "%s", derived) : cni_arg(args, CNI_ARG_NAME);
}

const char *container_name_strip_mark(const char *name)
{
	return name + (*name == *DERIVED_NAME_MARK && name[1]);
}
