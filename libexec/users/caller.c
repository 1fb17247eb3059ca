/* SPDX-License-Identifier: GPL-2.0-or-later */
/* caller - see caller.h */
#include "libexec/users/caller.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/nsfs.h>
#include <pwd.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/kernel/missing-features.h"
#include "lib/kernel/netns.h"

#define GROUPS_LIMIT 65536 /* the kernel's NGROUPS_MAX */

/* ---- the user ------------------------------------------------------------ */

void caller_clear(struct caller *c)
{
	free(c->name);
	free(c->groups);
	*c = (struct caller){ 0 };
}

static int load_user_groups(struct caller *c, gid_t primary_gid, struct err *e)
{
	int capacity = 64, n;

	do {
		c->groups = xreallocarray(c->groups, (size_t)capacity, sizeof(*c->groups));
		n = capacity;
		if (getgrouplist(c->name, primary_gid, c->groups, &n) >= 0) {
			c->n_groups = n;
			return 0;
		}
		capacity *= 2;
	} while (capacity <= GROUPS_LIMIT);

	return err_msg(e, E2BIG, "%s is in more than %d groups", c->name, GROUPS_LIMIT);
}

int caller_from_socket(int fd, struct caller *ret, struct err *e)
{
	AUTO(caller_clear) struct caller c = { 0 };
	const struct passwd *user;
	struct ucred peer;
	socklen_t len = sizeof(peer);
	int r;

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) < 0)
		return err_sys(e, errno, "get the client's credentials");
	/* Attachments with UID 0 are those of root's own commands. */
	if (peer.uid == 0)
		return err_msg(e, EPERM, "heddle-users serves only unprivileged users, not root");
	user = getpwuid(peer.uid);
	if (!user)
		return err_msg(e, EPERM, "user %u has no name on this host", peer.uid);
	c.uid = peer.uid;
	c.name = xstrdup(user->pw_name);
	r = load_user_groups(&c, user->pw_gid, e);
	if (r < 0)
		return r;
	*ret = c;
	c = (struct caller){ 0 };

	return 0;
}

bool caller_is_in_group(const char *group, const void *caller)
{
	const struct caller *c = caller;
	const struct group *found = getgrnam(group);
	/* GIDs are accepted because directory services allow spaces in group names. */
	const int64_t gid = found ? found->gr_gid : decimal_parse_lenient(group, 0, UINT32_MAX);

	for (int i = 0; i < c->n_groups; i++)
		if (c->groups[i] == gid)
			return true;

	return false;
}

void caller_get_dns_label(const struct caller *c, char ret[64])
{
	static const char letters[] = "abcdefghijklmnopqrstuvwxyz0123456789-";

	/* A name that starts with a digit could collide with another user's UID. */
	if (*c->name >= 'a' && *c->name <= 'z' && strlen(c->name) < 64 &&
	    !c->name[strspn(c->name, letters)])
		strcpy(ret, c->name);
	else
		snprintf(ret, 64, "%u", c->uid);
}

/* ---- namespace ownership --------------------------------------------------- */

/*
 * Walk up from the network namespace's user namespace. The initial one, which has no parent, is the
 * host's and never counts.
 */
static bool user_owns_netns(const struct caller *c, int netns)
{
	int userns_fd = ioctl(netns, NS_GET_USERNS);
	bool owns = false;

	while (userns_fd >= 0 && !owns) {
		int parent = ioctl(userns_fd, NS_GET_PARENT);
		uid_t owner;

		owns = parent >= 0 && ioctl(userns_fd, NS_GET_OWNER_UID, &owner) == 0 &&
		       owner == c->uid;
		close(userns_fd);
		userns_fd = parent;
	}
	if (userns_fd >= 0)
		close(userns_fd);

	return owns;
}

int caller_check_owns_netns(const struct caller *c, int fd, struct err *e)
{
	struct statx own, given;
	int type = 0;

	/*
	 * The descriptor could be on a FUSE file system of the caller's, which could forge the
	 * reply to an ioctl() or block it. So first check, from cached attributes only, that it is
	 * on nsfs.
	 */
	if (statx(AT_FDCWD, "/proc/self/ns/net", AT_STATX_DONT_SYNC, 0, &own) == 0 &&
	    statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &given) == 0 &&
	    own.stx_dev_major == given.stx_dev_major && own.stx_dev_minor == given.stx_dev_minor)
		type = ioctl(fd, NS_GET_NSTYPE);
	if (type < 0 && errno == ENOTTY)
		return feature_report_kernel_lacks(FEATURE_COMPAT_NSFS, e);
	if (type != CLONE_NEWNET)
		return err_msg(e, EINVAL, "the descriptor is not a network namespace");
	if (!user_owns_netns(c, fd))
		return err_msg(e, EPERM,
			       "the network namespace is not yours: it must belong to a user "
			       "namespace that you created, as in rootless Podman");

	return 0;
}
