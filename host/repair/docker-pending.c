/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-pending - see docker-pending.h */
#include "host/repair/docker-pending.h"

#include <dirent.h>
#include <net/if.h>
#include <string.h>

#include "host/attachments/sandbox-endpoints.h"
#include "host/repair/docker-names.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/endpoint-record.h"
#include "lib/names/docker-dns.h"

static bool has_awaited_endpoint(const json_t *state)
{
	const json_t *id;
	size_t i;

	json_array_foreach(json_object_get(state, "endpoints"), i, id)
		if (docker_names_is_awaited(json_string_value(id) ?: ""))
			return true;

	return false;
}

json_t *docker_pending_list_starts(size_t *n_busy)
{
	AUTO_DIR DIR *dir = opendir(SANDBOX_DIR);
	json_t *states = json_array();
	const struct dirent *entry;
	size_t n_still_joining = 0;

	while (dir && (entry = readdir(dir))) {
		AUTO_FREE char *file = xasprintf(SANDBOX_DIR "/%s", entry->d_name);
		AUTO_JSON json_t *state = NULL;
		AUTO_JSON json_t *reread_state = NULL;

		if (!strchr(entry->d_name, '.'))
			state = json_load_file(file, 0, NULL);
		if (json_object_size(json_object_get(state, SANDBOX_PENDING)) == 0)
			continue;
		/* The Join may have ended between the first reading and the test. */
		if (!has_awaited_endpoint(state))
			reread_state = json_load_file(file, 0, NULL);
		if (json_equal(state, reread_state))
			json_array_append(states, state);
		else
			n_still_joining++;
	}
	if (n_busy)
		*n_busy = n_still_joining;

	return states;
}

bool docker_pending_may_need_teardown(const struct docker_endpoint *record)
{
	const char *sandbox = *record->netd_attachment.netns ? record->netd_attachment.netns
							     : record->sandbox_key;

	/* Leave clears the sandbox, and keeps the name. */
	if (!*sandbox)
		return *record->ifname_at_add && !record->is_adopted_from_netd;

	return sandbox_is_gone(sandbox) || if_nametoindex(record->ifname_at_add) > 0;
}

bool docker_pending_is_listed(const json_t *network, const char *id)
{
	const json_t *container;
	const char *key;

	json_object_foreach(json_object_get(network, "Containers"), key, container)
		if (strcmp(json_text(container, "EndpointID"), id) == 0)
			return true;

	return false;
}
