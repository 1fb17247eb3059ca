/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * own-dns-rules - whether a Docker container's own firewall stops what heddle's resolver forwards; see container-sample.h
 *
 * The resolver passes a query on to Docker's as the user nobody, from 127.0.0.11 (drivers/docker/resolver.h).
 * An empty datagram is sent in the same way, and stays in the container.
 */
#include <netinet/in.h> /* before the kernel's headers, which leave out what it has */

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netlink.h>
#include <sys/fsuid.h>
#include <unistd.h>

#include "cli/doctor/container-sample.h"
#include "cli/doctor/doctor.h"
#include "lib/base/cleanup.h"
#include "lib/base/confine.h"
#include "lib/docker-dns/docker-dns.h"
#include "lib/firewall/conntrack/conntrack.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

#define DNS_PORT 53

struct forwarded_query {
	struct conntrack_tuple tuple;
	const char *verdict; /* "rejects", "redirects"; NULL: it reaches Docker's resolver */
};

static int detect_redirect(const struct nlmsghdr *nlh, void *data)
{
	struct forwarded_query *q = data;
	struct conntrack_entry c;

	conntrack_parse_entry(nlh, &c);
	/* Docker's own DNAT changes only the port. */
	if (!ip_equal(&c.reply.src, &q->tuple.dst))
		q->verdict = "redirects";

	return 0;
}

/* An owner match sees the file system UID that a socket was created with. */
static int open_socket_of_nobody(void)
{
	const int uid = setfsuid(CONFINE_NOBODY), gid = setfsgid(CONFINE_NOBODY);
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	(void)setfsuid((uid_t)uid);
	(void)setfsgid((gid_t)gid);

	return fd;
}

static int send_as_resolver(void *data, struct err *)
{
	struct forwarded_query *q = data;
	struct sockaddr_in addr = { .sin_family = AF_INET,
				    .sin_addr.s_addr = inet_addr(RESOLVER_ADDRESS) };
	AUTO_FD int fd = open_socket_of_nobody();
	AUTO(nl_closep) struct nl *nl = NULL;
	socklen_t len = sizeof(addr);

	if (fd < 0 || bind(fd, (struct sockaddr *)&addr, len) < 0 ||
	    getsockname(fd, (struct sockaddr *)&addr, &len) < 0)
		return 0;
	(void)ip_parse(RESOLVER_ADDRESS, &q->tuple.src);
	q->tuple.dst = q->tuple.src;
	q->tuple.sport = ntohs(addr.sin_port);
	addr.sin_port = htons(DNS_PORT);
	if (sendto(fd, "", 0, 0, (struct sockaddr *)&addr, len) < 0) {
		q->verdict = errno == EPERM ? "rejects" : NULL;
	} else if (nl_open(NETLINK_NETFILTER, &nl, NULL) == 0) {
		conntrack_put_lookup(nl, &q->tuple);
		(void)nl_query(nl, detect_redirect, q, NULL);
	}

	return 0;
}

void own_dns_rules_check(struct doctor *d, const struct sample_container *c,
			 const struct inventory_endpoint *dns_endpoint)
{
	struct forwarded_query q = { .tuple = { .proto = IPPROTO_UDP, .dport = DNS_PORT } };

	if (c->engine != SAMPLE_DOCKER ||
	    docker_dns_get_mode(dns_endpoint->netns_path) != DOCKER_DNS_UNCHANGED)
		return;
	(void)netns_run_inside(c->netns, send_as_resolver, &q, NULL);
	if (q.verdict)
		doctor_report(d, CAUSE_OWN_DNS_RULES, dns_endpoint->display_name, q.verdict);
}
