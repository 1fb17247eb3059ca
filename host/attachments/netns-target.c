/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netns-target - see netns-target.h */
#include "host/attachments/netns-target.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/cni.h"
#include "lib/kernel/netns.h"

#define PID_DIGITS 7 /* of the largest PID, 4194303 */

void netns_target_close(struct target *t)
{
	free(t->path);
	free(t->name);
	if (t->fd >= 0)
		close(t->fd);
	*t = TARGET_NONE;
}

bool netns_target_is_pid(const char *text)
{
	size_t digits = strspn(text, "0123456789");

	return digits > 0 && digits <= PID_DIGITS && !text[digits];
}

/* Whether the namespace @fd is mounted at /run/netns/@name, and @name is a valid container ID. */
static bool netns_has_name(int fd, const char *name)
{
	char path[sizeof(NAMED_NETNS_DIR) + NAME_MAX + 1];
	AUTO_FD int other = -1;

	if (*name == '.')
		return false;
	snprintf(path, sizeof(path), NAMED_NETNS_DIR "/%s", name);
	other = netns_open(path, NULL);

	return other >= 0 && netns_same(fd, other) &&
	       cni_validate_id(name, "", CNI_E_ENV, NULL) == 0;
}

/*
 * Finds the name as `ip netns identify` does.  If a namespace has several names, the one in @text
 * is used.
 */
static void identify_netns(const char *text, struct target *t)
{
	const char *base = strrchr(text, '/') ? strrchr(text, '/') + 1 : text;
	const struct dirent *file;
	AUTO_DIR DIR *dir = NULL;

	if (!netns_target_is_pid(text) && netns_has_name(t->fd, base)) {
		t->name = xstrdup(base);
	} else {
		dir = opendir(NAMED_NETNS_DIR);
		while (dir && !t->name && (file = readdir(dir)))
			if (netns_has_name(t->fd, file->d_name))
				t->name = xstrdup(file->d_name);
	}
	if (t->name) {
		free(t->path);
		t->path = xasprintf(NAMED_NETNS_DIR "/%s", t->name);
	}
}

int netns_target_open(const char *text, struct target *ret, struct err *e)
{
	AUTO(netns_target_close) struct target t = TARGET_NONE;
	AUTO_FD int own_netns = -1;
	int r;

	if (strchr(text, '/'))
		t.path = xstrdup(text);
	else
		t.path = xasprintf(netns_target_is_pid(text) ? "/proc/%s/ns/net"
							     : NAMED_NETNS_DIR "/%s",
				   text);
	t.fd = netns_open(t.path, e);
	if (t.fd == -ENOENT && !strchr(text, '/')) {
		if (netns_target_is_pid(text))
			return err_msg(e, ENOENT, "there is no process %s", text);
		r = err_msg(e, ENOENT, "there is no network namespace %s", text);
		return err_advise(
			e, r, ": ",
			"create it with `ip netns add`, or give a PID or the path of a namespace");
	}
	if (t.fd < 0)
		return t.fd;
	own_netns = netns_open_self(e);
	if (own_netns < 0)
		return own_netns;
	if (netns_same(own_netns, t.fd))
		return err_cni(e, CNI_E_NETNS,
			       "%s is in the network namespace of the host itself: there is "
			       "nothing to attach",
			       text);
	identify_netns(text, &t);
	*ret = t;
	t = TARGET_NONE;

	return 0;
}

int netns_create_anonymous(struct err *e)
{
	AUTO_FD int own_netns = netns_open_current(e);
	AUTO_FD int new_netns = -1;
	int r;

	if (own_netns < 0)
		return own_netns;
	if (unshare(CLONE_NEWNET) < 0)
		return err_sys(e, errno, "make a network namespace");
	new_netns = netns_open_self(e);
	r = netns_enter(own_netns, e);
	if (r < 0)
		abort(); /* everything else would run in the wrong namespace */

	return new_netns < 0 ? new_netns : MOVE_FD(new_netns);
}
