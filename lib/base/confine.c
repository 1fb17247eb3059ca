/* SPDX-License-Identifier: GPL-2.0-or-later */
/* confine - see confine.h */
#include "lib/base/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/err.h"

/* A directory that every host has, and in which nothing can be created or run. */
#define EMPTY_ROOT "/proc/self/fdinfo"

int confine_set_capabilities(uint64_t keep, uint32_t ambient)
{
	struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
	struct __user_cap_data_struct caps[_LINUX_CAPABILITY_U32S_3] = { 0 };

	if (syscall(SYS_capget, &header, caps) < 0)
		return -errno;
	caps[0].effective = caps[0].permitted &= (uint32_t)keep;
	caps[1].effective = caps[1].permitted &= (uint32_t)(keep >> 32);
	caps[0].inheritable = caps[0].permitted & ambient;
	caps[1].inheritable = 0;
	if (syscall(SYS_capset, &header, caps) < 0)
		return -errno;
	for (long cap = 0; cap < 32; cap++)
		if ((caps[0].inheritable & 1U << cap) &&
		    prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, cap, 0L, 0L) < 0)
			return -errno;

	return 0;
}

int confine_drop_capabilities(uint64_t keep)
{
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
		return -errno;
	return confine_set_capabilities(keep, 0);
}

int confine_close_other_fds(int fd)
{
	const int first = STDERR_FILENO + 1;

	if (fd != first && dup3(fd, first, O_CLOEXEC) < 0)
		return -errno;
	closefrom(first + 1);

	return first;
}

/* A service may lack CAP_SYS_CHROOT. */
static bool enter_empty_root(void)
{
	return chroot(EMPTY_ROOT) < 0 || chdir("/") == 0;
}

/* A user namespace may have no such IDs, or forbid setgroups(). */
static bool become_nobody(void)
{
	return prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) == 0 &&
	       (setgroups(0, NULL) == 0 || errno == EPERM) &&
	       (setresgid(CONFINE_NOBODY, CONFINE_NOBODY, CONFINE_NOBODY) == 0 || errno == EPERM ||
		errno == EINVAL) &&
	       (setresuid(CONFINE_NOBODY, CONFINE_NOBODY, CONFINE_NOBODY) == 0 || errno == EPERM ||
		errno == EINVAL);
}

int confine_process(const struct confinement *c, struct err *e)
{
	int r;

	/* Otherwise the first syslog() would try to open /etc/localtime. */
	tzset();
	syscall_filter_open_log(c->name);
	if (!c->keeps_uid_and_root_dir && (!enter_empty_root() || !become_nobody()))
		return err_sys(e, errno, "drop the privileges of %s", c->name);
	r = confine_drop_capabilities(c->kept_capabilities);
	if (r < 0)
		return err_sys(e, -r, "drop the capabilities of %s", c->name);
	syscall_filter_install(c->syscall_groups);

	return 0;
}
