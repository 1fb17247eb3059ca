/* SPDX-License-Identifier: GPL-2.0-or-later */
/* private-networks - see private-networks.h */
#include "host/networks/private-networks.h"

#include <unistd.h>

#include "host/base/progress-and-warnings.h"
#include "host/networks/ownership.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"

bool is_unseen_private_network(const struct network *net)
{
	return geteuid() != 0 && ownership_get_network_creator(net) == CREATOR_PODMAN;
}

static bool has_unseen_private_network(const struct store *s, const char *name)
{
	const struct network *net;

	if (name)
		return store_find_network(s, name, &net, NULL) == 0 &&
		       is_unseen_private_network(net);
	for (size_t i = 0; i < s->n_networks; i++)
		if (is_unseen_private_network(&s->networks[i]))
			return true;

	return false;
}

void private_networks_warn(const struct host_conf *host_conf, const char *command, const char *name)
{
	AUTO(store_clear) struct store s = { 0 };

	if (geteuid() != 0 && store_load(host_conf, NULL, &s, NULL) == 0 &&
	    has_unseen_private_network(&s, name))
		notice_advise(
			xstrdup("this command cannot see the containers of your private networks"),
			": ", "for those, run podman unshare --rootless-netns heddle %s%s%s",
			command, name ? " " : "", name ?: "");
}
