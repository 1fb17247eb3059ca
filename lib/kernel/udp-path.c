/* SPDX-License-Identifier: GPL-2.0-or-later */
/* udp-path - see udp-path.h. */
#include "lib/kernel/udp-path.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"

int udp_path_find(const struct ip_addr *from, const struct ip_addr *to, uint16_t port,
		  struct udp_path *ret)
{
	const bool v4 = to->family == AF_INET;
	AUTO_FD int fd = socket(to->family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct sockaddr_storage addr;
	struct sockaddr *sa = (struct sockaddr *)&addr;
	socklen_t len = sizeof(addr);

	if (fd < 0 || (from && bind(fd, sa, ip_to_sockaddr(from, 0, &addr)) < 0) ||
	    connect(fd, sa, ip_to_sockaddr(to, port, &addr)) < 0 || getsockname(fd, sa, &len) < 0)
		return -errno;
	*ret = (struct udp_path){ .source = ip_from_sockaddr(&addr, NULL) };
	len = sizeof(ret->mtu);
	(void)getsockopt(fd, v4 ? IPPROTO_IP : IPPROTO_IPV6, v4 ? IP_MTU : IPV6_MTU, &ret->mtu,
			 &len);

	return 0;
}
