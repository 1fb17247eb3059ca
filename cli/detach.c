/* SPDX-License-Identifier: GPL-2.0-or-later */
/* detach - heddle detach: detach a container from networks; its namespace may be gone */
#include <errno.h>
#include <stdlib.h>

#include "cli/commands.h"
#include "cli/disconnect.h"
#include "cli/services/drain.h"
#include "host/attachments/container-attach.h"
#include "host/networks/store.h"
#include "host/users/users-daemon-client.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/strlist.h"

int command_detach(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	AUTO(strlist_clear) struct strlist networks = { 0 };
	AUTO(store_clear) struct store store = { 0 };
	struct disconnect_request rq = { .networks = &networks, .is_detach_command = true };
	const struct command_option options[] = {
		{ "network", 'n', "NETWORK", "Detach from this network only; may be repeated",
		  .list = &networks },
		{ "all", 'a', NULL,
		  "Also detach from networks that the container's engine attached",
		  .flag = &rq.includes_engine_networks },
		{ "drain", 0, "SECONDS",
		  "First stop sending new service connections to the container, and wait for "
		  "existing ones to close (60)",
		  .number = &rq.drain_timeout_s, .min = 1, .max = DRAIN_WAIT_MAX_S,
		  .implicit_value = DRAIN_WAIT_S },
		{ 0 },
	};
	int r = 0;

	command_parse_args(
		line, options, "TARGET",
		"Detach a container from the networks that heddle attach gave it, or from all "
		"if it has exited. TARGET is its name, its ID or an ID prefix, or its network "
		"namespace, which may be gone.");
	rq.container = line->argv[0];
	rq.failed_attach_ifname = getenv(CONTAINER_ROLLBACK_VARIABLE);
	if (!users_daemon_is_needed(host_conf)) {
		r = store_load_skip_bridge_subnet(host_conf, &store, e);
		if (r < 0)
			return r;
		return disconnect_container(host_conf, &store, &rq, e);
	}

	/* Rootless: only the user's own containers, by the name given to `heddle attach`. */
	if (rq.drain_timeout_s > 0)
		return err_msg(e, EPERM, "--drain: only root can drain connections");
	for (size_t i = 0; r == 0 && i < (networks.count > 0 ? networks.count : 1); i++)
		r = users_daemon_call("detach",
				      json_pack("{s:s, s:s}", "id", rq.container, "network",
						networks.count > 0 ? networks.items[i] : ""),
				      -1, NULL, e);

	return r;
}
