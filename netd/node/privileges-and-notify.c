/* SPDX-License-Identifier: GPL-2.0-or-later */
/* privileges-and-notify - see privileges-and-notify.h */
#include "netd/node/privileges-and-notify.h"

#include <errno.h>
#include <ev.h>
#include <grp.h>
#include <linux/capability.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/confine.h"
#include "lib/base/err.h"
#include "lib/base/helper-daemon.h"
#include "netd/node/config.h"

#define FIRST_UNPRIVILEGED_PORT 1024 /* lower ports need CAP_NET_BIND_SERVICE */

/* CAP_NET_ADMIN is ambient because netd runs iptables to open other firewalls (firewall-coexist.h). */
static int drop_unneeded_capabilities(const struct config *c, struct err *e)
{
	uint32_t keep = 1u << CAP_NET_ADMIN | 1u << CAP_NET_RAW;
	int r;

	if (c->listen.list[0].port < FIRST_UNPRIVILEGED_PORT)
		keep |= 1u << CAP_NET_BIND_SERVICE;
	r = confine_set_capabilities(keep, 1u << CAP_NET_ADMIN);
	if (r < 0)
		return err_sys(e, -r, "drop capabilities");

	return 0;
}

int privileges_drop(const struct config *c, struct err *e)
{
	/*
	 * Keep only our own group and control-group: a member can chgrp the socket without
	 * CAP_CHOWN.
	 */
	gid_t groups[] = { c->has_run_as_user ? c->gid : getegid(), c->control_socket_gid };
	const bool is_root = geteuid() == 0;
	int r;

	/* In a container without CAP_SETGID, keep the inherited groups. */
	if (is_root && setgroups(c->control_socket_gid == (gid_t)-1 ? 1 : 2, groups) < 0 &&
	    errno != EPERM)
		return err_sys(e, errno, "drop supplementary groups");
	if (is_root && c->has_run_as_user) {
		if (prctl(PR_SET_KEEPCAPS, 1L) < 0)
			return err_sys(e, errno, "keep capabilities");
		if (setresgid(c->gid, c->gid, c->gid) < 0)
			return err_sys(e, errno, "become group %u", c->gid);
		if (setresuid(c->uid, c->uid, c->uid) < 0)
			return err_sys(e, errno, "become user %u", c->uid);
	}
	r = drop_unneeded_capabilities(c, e);
	if (r < 0)
		return r;
	/* Keys are in memory: disable core dumps, and debuggers of other users. */
	if (prctl(PR_SET_DUMPABLE, 0L) < 0)
		return err_sys(e, errno, "disable core dumps");

	return 0;
}

void privileges_use_data_dir_owner(struct config *c)
{
	struct stat st;

	if (c->has_run_as_user || geteuid() != 0 || stat(c->data_dir, &st) < 0 || st.st_uid == 0)
		return;
	c->has_run_as_user = true;
	c->uid = st.st_uid;
	c->gid = st.st_gid;
}

int privileges_chown_dir(const struct config *c, const char *path, struct err *e)
{
	if (!c->has_run_as_user || geteuid() != 0)
		return 0;
	if (chown(path, c->uid, c->gid) < 0)
		return err_sys(e, errno, "give %s to user %u", path, c->uid);

	return 0;
}

/* ---- service manager notifications ----------------------------------------- */

void notify_systemd_ready(void)
{
	helper_sd_notify("READY=1", -1);
}

void notify_systemd_reloading(void)
{
	char text[64];
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	snprintf(text, sizeof(text), "RELOADING=1\nMONOTONIC_USEC=%lld",
		 (long long)t.tv_sec * 1000000 + t.tv_nsec / 1000);
	helper_sd_notify(text, -1);
}

void notify_systemd_stopping(void)
{
	helper_sd_notify("STOPPING=1", -1);
}

/* ---- the watchdog ---------------------------------------------------------------- */

static ev_timer watchdog;

static void send_watchdog_ping(struct ev_loop *, ev_timer *, int)
{
	helper_sd_notify("WATCHDOG=1", -1);
}

void notify_watchdog_start(struct ev_loop *loop)
{
	/* Source: sd_watchdog_enabled(3). */
	const char *us = getenv("WATCHDOG_USEC"), *pid = getenv("WATCHDOG_PID");
	double interval_s = us ? (double)strtoull(us, NULL, 10) / 2e6 : 0;

	ev_init(&watchdog, send_watchdog_ping);
	if (interval_s <= 0 || (pid && strtol(pid, NULL, 10) != getpid()))
		return;
	ev_timer_set(&watchdog, interval_s, interval_s);
	ev_timer_start(loop, &watchdog);
	ev_unref(loop); /* the watchdog must not keep the loop running */
}

void notify_watchdog_stop(struct ev_loop *loop)
{
	if (!ev_is_active(&watchdog))
		return;
	ev_ref(loop);
	ev_timer_stop(loop, &watchdog);
}
