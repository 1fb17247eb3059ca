/* SPDX-License-Identifier: GPL-2.0-or-later */
/* living - see living.h. */
#include "lib/cni/living.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <net/if.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/ip.h"
#include "lib/base/turn.h"
#include "lib/cni/owner.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

struct living_search {
	const struct living *l;
	struct owner owner;
	char host_ifname[IFNAMSIZ];
	struct nl *host;
	int host_fd;
	/* Of the namespace that is being looked at. */
	int host_id;		/* the host's number there */
	const struct link *way; /* the interface with the address */
	bool found;
};

static bool living_is_marked(const struct link *link)
{
	char name[IFNAMSIZ];

	return owner_link(link->alias, strlen(link->alias), name);
}

/* An interface with a mark, on either end, is another attachment's, which has the address by now.
 */
static int living_look_for_address(struct living_search *s, struct nl *nl, struct err *e)
{
	AUTO(addr_list_clear) struct addr_list l = { 0 };
	struct link inside, outside;
	int host_id = -1, index = 0, r = addr_all(nl, 0, &l, e);

	for (size_t i = 0; i < l.n; i++)
		if (ip_equal(&l.list[i].net.addr, s->l->ip))
			index = l.list[i].index;
	if (r < 0 || index == 0 || (r = link_get_index(nl, index, &inside, e)) < 0)
		return r == -ENODEV ? 0 : r;
	r = netns_id(nl, s->host_fd, &host_id, e);
	if (r < 0 || (s->l->tag && living_is_marked(&inside)))
		return r;
	/* One that leads to a third namespace is a container of another host, as tests make them.
	 */
	s->found = inside.peer_netns_id < 0 ||
		   (inside.peer_netns_id == host_id &&
		    (!s->l->tag || link_get_index(s->host, inside.peer, &outside, NULL) < 0 ||
		     !living_is_marked(&outside)));

	return 0;
}

static int living_look_inside(int fd, const char *, void *data, struct err *e)
{
	AUTO(link_list_clear) struct link_list all = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	struct living_search *s = data;
	int r;

	if (s->found || (s->l->beside > 0 && netns_same(fd, s->l->beside)))
		return 0;
	r = netns_nl_open(fd, NETLINK_ROUTE, &nl, e);
	if (r == 0 && s->l->tag)
		r = link_all(nl, &all, e);
	/* Skips the host's ends of pairs: a namespace may be a nested host with its own containers. */
	for (size_t i = 0; i < all.n; i++)
		s->found |= strcmp(all.list[i].name, s->host_ifname) != 0 &&
			    owner_has(&s->owner, all.list[i].alias, strlen(all.list[i].alias));
	if (r == 0 && !s->found && s->l->ip)
		r = living_look_for_address(s, nl, e);

	return r;
}

/* The kernel takes a pair apart a moment after the namespace of either end has ended. */
static bool living_is_ending(struct nl *host, const struct link *link)
{
	struct link peer;
	int r;

	if (strcmp(link->kind, "veth") != 0)
		return false;
	if (link->peer_netns_id >= 0)
		return netns_has_number(host, link->peer_netns_id, NULL) == 0;
	r = link_get_index(host, link->peer, &peer, NULL);

	return r == -ENODEV || (r == 0 && peer.peer != link->index);
}

/* The mark of a network alone, which its containers share, ends behind the network's name. */
static bool living_has_container(const char *tag)
{
	const char *id = strchr(owner_words(tag), ' ');

	return id && id[1] && id[1] != ' ';
}

bool living(const struct living *l)
{
	struct living_search s = { .l = l };
	AUTO(nl_closep) struct nl *host = NULL;
	AUTO_FD int self = netns_open_self(NULL);
	struct link link;
	int r;

	if (self < 0 || nl_open(NETLINK_ROUTE, &host, NULL) < 0 ||
	    (l->tag &&
	     (!owner_link(l->tag, strlen(l->tag), s.host_ifname) || !living_has_container(l->tag))))
		return true;
	if (l->tag) {
		r = link_find(host, s.host_ifname, &link, NULL);
		if (r != 0)
			return r < 0 || !living_is_ending(host, &link);
		if (l->by_link)
			return false;
		memcpy(s.owner.tag, l->tag, OWNER_KEY_LEN);
	}
	s.host = host;
	s.host_fd = self;

	return netns_each_held(living_look_inside, &s, NULL) < 0 || s.found;
}

/* ---- attachments whose DEL has begun -------------------------------------------------------- */

#define DEPARTED_DIR  "/run/cni"
#define DEPARTED_FILE DEPARTED_DIR "/heddle.departed"
#define N_NOTES	      4096

struct departed_entry {
	char ifname[IFNAMSIZ];
	uint64_t netns; /* of the host: containers may be hosts, and share this /run */
	int64_t at;	/* clock_ms(); 0: none */
};

/* netd reads it as a user of its own. */
static int living_departed_open(int flags)
{
	return open(DEPARTED_FILE, flags | O_CLOEXEC | O_NOFOLLOW, 0644);
}

/* The names are hashes themselves. */
static off_t living_departed_place(const char *host_ifname)
{
	uint32_t hash = (uint32_t)own_netns();

	for (const char *c = host_ifname; *c; c++)
		hash = hash * 31 + (unsigned char)*c;

	return (off_t)(hash % N_NOTES * sizeof(struct departed_entry));
}

static bool living_departed_read(int fd, const char *host_ifname, struct departed_entry *ret)
{
	return pread(fd, ret, sizeof(*ret), living_departed_place(host_ifname)) == sizeof(*ret) &&
	       strncmp(ret->ifname, host_ifname, IFNAMSIZ) == 0 && ret->at != 0 &&
	       ret->netns == own_netns();
}

void departed_note(const char *host_ifname)
{
	AUTO_FD int fd = living_departed_open(O_WRONLY | O_CREAT);
	struct departed_entry entry = { .netns = own_netns(), .at = clock_ms() };

	if (fd < 0 && file_make_dirs(DEPARTED_DIR, 0755) == 0)
		fd = living_departed_open(O_WRONLY | O_CREAT);
	strncpy(entry.ifname, host_ifname, IFNAMSIZ - 1);
	/* Without a note a repair at the same moment leaves something for gc. */
	if (fd >= 0 && pwrite(fd, &entry, sizeof(entry), living_departed_place(host_ifname)) < 0)
		return;
}

void departed_forget(const char *host_ifname)
{
	AUTO_FD int fd = living_departed_open(O_RDWR);
	struct departed_entry entry;

	if (fd < 0 || !living_departed_read(fd, host_ifname, &entry))
		return;
	entry.at = 0;
	if (pwrite(fd, &entry, sizeof(entry), living_departed_place(host_ifname)) < 0)
		return;
}

int64_t departed_ago(const char *host_ifname)
{
	AUTO_FD int fd = living_departed_open(O_RDONLY);
	struct departed_entry entry;

	return fd >= 0 && living_departed_read(fd, host_ifname, &entry) ? clock_ms() - entry.at
									: DEPARTED_NEVER;
}

bool departed_is(const char *host_ifname)
{
	return departed_ago(host_ifname) < DEPARTED_S * 1000;
}

bool departed_lately(void)
{
	struct stat st;

	return stat(DEPARTED_FILE, &st) == 0 && time(NULL) - st.st_mtime <= 2;
}
