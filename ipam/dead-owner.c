/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dead-owner - see dead-owner.h */
#include "ipam/dead-owner.h"

#include <fcntl.h>
#include <linux/netlink.h>
#include <sys/stat.h>
#include <time.h>

#include "ipam/lease.h"
#include "ipam/range.h"
#include "lib/base/cleanup.h"
#include "lib/cni/attach-record.h"
#include "lib/cni/attachment-liveness.h"
#include "lib/cni/cni.h"
#include "lib/firewall/elements/owned-nft-elements.h"
#include "lib/kernel/nl.h"

#define STARTING_SECONDS   60 /* for this long, gc too spares a lease without an interface */
#define MAX_NETNS_SEARCHES 8  /* each enters every namespace, under the network's lock */

bool dead_owner_is_predecessor(const struct cni_request *rq, const struct ip_addr *leased_ips,
			       size_t n)
{
	struct liveness_query q = { .owner_tag = rq->owner.tag, .skipped_netns_fd = rq->netns_fd };
	bool is_dead = rq->netns_fd >= 0;

	for (size_t i = 0; is_dead && i < n; i++) {
		q.ip = &leased_ips[i];
		is_dead = liveness_check(&q, NULL) == LIVENESS_DEAD;
	}

	return is_dead;
}

int dead_owner_release(const struct cni_request *rq, struct lease_store *s,
		       const struct lease_owner *owner, const struct ip_addr *leased_ips, size_t n,
		       struct err *e)
{
	AUTO(nl_closep) struct nl *nft = NULL;
	int r = 0;

	if (nl_open(NETLINK_NETFILTER, &nft, NULL) == 0)
		(void)owned_elements_delete_dead_owner(nft, NULL, &rq->owner, NULL);
	for (size_t i = 0; r >= 0 && i < n; i++)
		r = lease_release(s, owner, &leased_ips[i], e);

	return r < 0 ? r : 0;
}

/* Whether the container that holds @ip is gone.  @searches: counts searches of all namespaces */
static bool is_lease_dead(const char *network, const struct lease_store *s,
			  const struct ip_addr *ip, int *searches)
{
	AUTO(attach_record_clear) struct attach_record record = { 0 };
	char name[IP_STRLEN], content[LEASE_TEXT_MAX + 1];
	const int len = lease_file_read(s->dir_fd, ip_str(ip, name), content, NULL);
	struct owner owner;
	struct liveness_query q = { .scope = LIVENESS_ONE_NETNS, .owner_tag = owner.tag, .ip = ip };
	struct lease_text text;
	struct stat st;

	if (len < 0 || !lease_text_parse(content, (size_t)len, &text) || !text.ifname)
		return false;
	owner_init_attachment_tags(&owner, network, text.container_id, text.ifname);
	if (attach_record_read(owner.tag, &record))
		q.netns_path = record.netns;
	else if (fstatat(s->dir_fd, name, &st, 0) < 0 ||
		 st.st_mtime > time(NULL) - STARTING_SECONDS)
		return false;
	if (liveness_check(&q, NULL) != LIVENESS_DEAD)
		return false;
	++*searches;
	q.scope = LIVENESS_ALL_NETNS;

	return liveness_check(&q, NULL) == LIVENESS_DEAD;
}

bool dead_owner_has_lease_in_set(const char *network, struct lease_store *s,
				 const struct range_set *set)
{
	AUTO_FREE struct ip_addr *taken = NULL;
	int searches = 0;
	size_t n;

	if (lease_list(s, &taken, &n, NULL) < 0)
		return false;
	for (size_t i = 0; i < n && searches < MAX_NETNS_SEARCHES; i++)
		if (range_set_is_dynamic(set, &taken[i]) &&
		    is_lease_dead(network, s, &taken[i], &searches))
			return true;

	return false;
}
