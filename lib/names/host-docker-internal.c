/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-docker-internal - see host-docker-internal.h */
#include "lib/names/host-docker-internal.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/cni/attachment.h"
#include "lib/cni/cni.h"
#include "lib/firewall/coexist/firewalld.h"
#include "lib/names/zone-file.h"

#define USERS_SUFFIX ".users" /* of every container name that heddle-users gives */

/* Attached by heddle-users, or by a plugin in a user namespace, whose "host" is not the machine. */
static bool is_rootless(const struct cni_request *rq)
{
	AUTO_FREE char *name = cni_arg(rq->args, CNI_ARG_NAME);
	const char *suffix = name && !rq->env.engine_container_id ? strrchr(name, '.') : NULL;

	return (suffix && strcmp(suffix, USERS_SUFFIX) == 0) || !firewalld_bus_allowed();
}

/* Connecting a UDP socket looks up the route, and sends nothing.  Return: unset without a route. */
static struct ip_addr get_route_source_address(const struct ip_addr *to)
{
	AUTO_FD int fd = socket(to->family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct sockaddr_storage addr;
	socklen_t len = ip_to_sockaddr(to, 9, &addr);

	if (fd < 0 || connect(fd, (struct sockaddr *)&addr, len) < 0 ||
	    getsockname(fd, (struct sockaddr *)&addr, &len) < 0)
		return (struct ip_addr){ 0 };

	return ip_from_sockaddr(&addr, NULL);
}

void host_address_fill_zone_entry(const struct cni_request *rq, struct zone_entry *entry)
{
	if ((entry->blocks_query_forwarding && entry->allow_list_mode == ZONE_LIST_NONE) ||
	    attachment_is_kubernetes_pod(rq) || is_rootless(rq))
		return;
	for (size_t i = 0; i < entry->n_addrs; i++) {
		struct ip_addr *host =
			&entry->host_docker_internal_ips[entry->addrs[i].family == AF_INET6];

		if (!ip_is_set(host))
			*host = get_route_source_address(&entry->addrs[i]);
	}
}
