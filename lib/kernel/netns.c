/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netns - see netns.h. */
#include "lib/kernel/netns.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/net_namespace.h>
#include <linux/magic.h>
#include <linux/nsfs.h>
#include <linux/rtnetlink.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/dockerd-process.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/proc-walk.h"

/* O_NONBLOCK: a FIFO left at the path must not hang the plugin. */
#define OPEN_FLAGS (O_RDONLY | O_CLOEXEC | O_NONBLOCK)

/* Return: the namespace that dockerd has mounted at @path in a mount namespace of its own; or -1. */
static int open_sandbox_of_dockerd(const char *path)
{
	AUTO_FD int fd = -1;
	struct statfs fs;

	if (dockerd_process_is_sandbox_key(path))
		fd = dockerd_process_open(path, OPEN_FLAGS);
	return fd >= 0 && fstatfs(fd, &fs) == 0 && fs.f_type == NSFS_MAGIC ? MOVE_FD(fd) : -1;
}

static int open_on_host(const char *path, struct err *e)
{
	AUTO_FD int fd = open(path, OPEN_FLAGS);
	int r;

	/* /proc/PID/ns/net of an exiting process gives EACCES; a retry gives ENOENT. */
	if (fd < 0 && errno == EACCES)
		fd = open(path, OPEN_FLAGS);
	if (fd < 0) {
		r = err_sys(e, errno, "open the network namespace %s", path);
	} else {
		int type = ioctl(fd, NS_GET_NSTYPE);
		struct statfs fs;

		if (type == CLONE_NEWNET)
			return MOVE_FD(fd);
		/*
		 * Before Linux 6.3 the ioctl fails for 32-bit programs on 64-bit kernels; setns()
		 * checks the type.
		 */
		if (type < 0 && errno == ENOTTY && fstatfs(fd, &fs) == 0 && fs.f_type == NSFS_MAGIC)
			return MOVE_FD(fd);
		r = err_sys(e, type < 0 && errno != ENOTTY ? errno : EINVAL,
			    "%s is not a network namespace", path);
	}
	if (e)
		e->cni_code = CNI_E_NETNS;

	return r;
}

int netns_open(const char *path, struct err *e)
{
	struct err why = { 0 };
	const int r = open_on_host(path, &why);
	int fd = -1;

	if (r == -ENOENT || r == -EINVAL)
		fd = open_sandbox_of_dockerd(path);
	if (r < 0 && fd < 0 && e)
		*e = why;

	return fd >= 0 ? fd : r;
}

bool netns_is_gone(int r)
{
	static const int gone[] = { ENOENT, ENOTDIR, ESRCH, EINVAL, ENXIO, ELOOP, ENAMETOOLONG };

	for (size_t i = 0; i < ARRAY_SIZE(gone); i++) {
		if (r == -gone[i])
			return true;
	}

	return false;
}

int netns_open_self(struct err *e)
{
	int fd = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return err_sys(e, errno, "open /proc/thread-self/ns/net");

	return fd;
}

bool netns_same(int a, int b)
{
	struct stat sa, sb;

	return fstat(a, &sa) == 0 && fstat(b, &sb) == 0 && sa.st_dev == sb.st_dev &&
	       sa.st_ino == sb.st_ino;
}

bool netns_is_of_other_user(int fd)
{
	int userns = ioctl(fd, NS_GET_USERNS);
	uid_t owner = 0;

	/* The outermost one decides.  The kernel hides the parent of the caller's own. */
	while (userns >= 0) {
		const int parent = ioctl(userns, NS_GET_PARENT);

		if (parent < 0 && errno != EPERM)
			owner = 0;
		if (parent >= 0 && ioctl(userns, NS_GET_OWNER_UID, &owner) < 0)
			owner = 0;
		close(userns);
		userns = parent;
	}

	return owner != 0 && owner != geteuid();
}

int netns_report_no_permission(const char *problem, struct err *e)
{
	if (geteuid() != 0) {
		(void)err_msg(e, EPERM, "%s", problem);
		(void)err_advise(e, 0, ": ", "run heddle as root");
	} else {
		(void)err_msg(e, EPERM,
			      "%s: root's privileges are restricted here, as in most containers",
			      problem);
		(void)err_advise(e, 0, "; ", "run heddle on the host itself");
	}

	return err_set_reason(e, -EPERM, ERR_NEEDS_ROOT);
}

int netns_enter(int fd, struct err *e)
{
	if (setns(fd, CLONE_NEWNET) == 0)
		return 0;
	if (errno != EPERM)
		return err_sys(e, errno, "enter the network namespace");

	return netns_report_no_permission("entering a network namespace needs CAP_SYS_ADMIN", e);
}

int netns_open_current(struct err *e)
{
	static bool can_reenter; /* test once: later namespaces were entered or created by us */
	AUTO_FD int original_ns = netns_open_self(e);
	int r;

	if (original_ns < 0)
		return original_ns;
	if (!can_reenter) {
		r = netns_enter(original_ns, e);
		if (r < 0)
			return r;
		can_reenter = true;
	}

	return MOVE_FD(original_ns);
}

int netns_run_inside(int fd, int (*fn)(void *data, struct err *e), void *data, struct err *e)
{
	AUTO_FD int original_ns = netns_open_current(e);
	int r;

	if (original_ns < 0)
		return original_ns;
	r = netns_enter(fd, e);
	if (r < 0)
		return r;

	r = fn(data, e);

	if (setns(original_ns, CLONE_NEWNET) < 0)
		abort();

	return r;
}

int netns_cookie_of_socket(int fd, uint64_t *ret, struct err *e)
{
	socklen_t len = sizeof(*ret);

	*ret = 0;
	if (getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, ret, &len) < 0 && errno != ENOPROTOOPT)
		return err_sys(e, errno, "get the cookie of the network namespace");

	return 0;
}

static void fclosep(FILE **file)
{
	if (*file)
		fclose(*file);
}

/*
 * The substitute for a cookie before Linux 5.14: the inode number of the kernel's own rtnetlink
 * socket (protocol 0, port 0), which is created and destroyed with the current namespace.  Sockets
 * take their inode numbers from a 32-bit counter, whereas a namespace takes the lowest free one.
 */
static int read_rtnetlink_inode(uint64_t *ret, struct err *e)
{
	static const char path[] = "/proc/thread-self/net/netlink";
	AUTO(fclosep) FILE *sockets = fopen(path, "re");
	char line[256];

	if (!sockets) {
		if (errno != ENOENT && errno != EACCES)
			return err_sys(e, errno, "open %s", path);
		return 0;
	}
	while (fgets(line, sizeof(line), sockets)) {
		unsigned int protocol, port;
		uint64_t inode;

		/* sk Eth Pid Groups Rmem Wmem Dump Locks Drops Inode */
		if (sscanf(line, "%*s %u %u %*s %*s %*s %*s %*s %*s %" SCNu64, &protocol, &port,
			   &inode) == 3 &&
		    protocol == NETLINK_ROUTE && port == 0) {
			*ret = inode;
			return 0;
		}
	}

	if (ferror(sockets))
		return err_sys(e, EIO, "read %s", path);
	return 0;
}

static int netns_read_cookie(void *data, struct err *e)
{
	AUTO_FD int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	uint64_t *cookie = data;
	int r;

	if (fd < 0)
		return err_sys(e, errno, "create a socket in the network namespace");
	r = netns_cookie_of_socket(fd, cookie, e);
	if (r < 0 || *cookie != 0)
		return r;
	return read_rtnetlink_inode(cookie, e);
}

int netns_cookie(int fd, uint64_t *ret, struct err *e)
{
	*ret = 0;

	return netns_run_inside(fd, netns_read_cookie, ret, e);
}

struct nl_open_args {
	int bus;
	struct nl **ret;
};

static int open_netlink_cb(void *data, struct err *e)
{
	struct nl_open_args *args = data;

	return nl_open(args->bus, args->ret, e);
}

int netns_nl_open(int fd, int bus, struct nl **ret, struct err *e)
{
	struct nl_open_args args = { .bus = bus, .ret = ret };

	return netns_run_inside(fd, open_netlink_cb, &args, e);
}

static int parse_nsid_reply(const struct nlmsghdr *nlh, void *data)
{
	const struct nlattr *attr;
	int *ret = data;

	mnl_attr_for_each(attr, nlh, sizeof(struct rtgenmsg)) {
		if (mnl_attr_get_type(attr) == NETNSA_NSID && mnl_attr_get_payload_len(attr) >= 4)
			*ret = (int)mnl_attr_get_u32(attr);
	}

	return 0;
}

/* @attr: NETNSA_FD or NETNSA_NSID, with @value */
static int query_nsid(struct nl *nl, uint16_t attr, int value, int *ret, struct err *e)
{
	struct nlmsghdr *req = nl_put(nl, RTM_GETNSID, 0, "get the nsid of a network namespace");
	struct rtgenmsg *gen = mnl_nlmsg_put_extra_header(req, sizeof(*gen));
	int id = -1, r;

	gen->rtgen_family = AF_UNSPEC;
	mnl_attr_put_u32(req, attr, (uint32_t)value);
	r = nl_query(nl, parse_nsid_reply, &id, e);
	if (r == 0)
		*ret = id;

	return r;
}

int netns_get_nsid(struct nl *nl, int fd, int *ret, struct err *e)
{
	return query_nsid(nl, NETNSA_FD, fd, ret, e);
}

int netns_nsid_exists(struct nl *nl, int nsid, struct err *e)
{
	int id = -1, r = query_nsid(nl, NETNSA_NSID, nsid, &id, e);

	if (r == 0)
		return id >= 0;
	return r == -ENOENT ? 0 : r;
}

int netns_assign_nsid(struct nl *nl, int fd, struct err *e)
{
	struct nlmsghdr *req;
	struct rtgenmsg *gen;
	uint32_t random;
	int nsid, r;

	if (getrandom(&random, sizeof(random), 0) != sizeof(random))
		return err_sys(e, errno, "choose a random nsid");
	nsid = (int)(random % NETNS_FIRST_NSID) + NETNS_FIRST_NSID;
	req = nl_put(nl, RTM_NEWNSID, 0, "assign an nsid to a network namespace");
	gen = mnl_nlmsg_put_extra_header(req, sizeof(*gen));
	gen->rtgen_family = AF_UNSPEC;
	mnl_attr_put_u32(req, NETNSA_FD, (uint32_t)fd);
	mnl_attr_put_u32(req, NETNSA_NSID, (uint32_t)nsid);
	r = nl_commit(nl, e);
	/* It already has an nsid, or this nsid is taken; in that case the lookup gives -1. */
	if (r == -EEXIST || r == -ENOSPC)
		r = netns_get_nsid(nl, fd, &nsid, e);
	if (r < 0)
		return r;
	if (nsid < NETNS_FIRST_NSID)
		return err_msg(e, EEXIST,
			       "the host already has an interface whose peer is in this network "
			       "namespace");

	return nsid;
}

/* ---- iterating over all network namespaces --------------------------------- */

/* mountinfo escapes white space and backslashes as \ and three octal digits. */
static void unescape_mount_path(char *path)
{
	char *to = path;

	for (const char *from = path; *from; to++) {
		if (*from == '\\' && strspn(from + 1, "01234567") >= 3) {
			*to = (char)((from[1] - '0') << 6 | (from[2] - '0') << 3 | (from[3] - '0'));
			from += 4;
		} else {
			*to = *from++;
		}
	}
	*to = '\0';
}

struct seen {
	ino_t *list;
	size_t count;
};

static bool netns_is_seen(const struct seen *seen, ino_t inode)
{
	for (size_t i = 0; i < seen->count; i++) {
		if (seen->list[i] == inode)
			return true;
	}

	return false;
}

static void netns_add_seen(struct seen *seen, ino_t inode)
{
	seen->list = xreallocarray(seen->list, seen->count + 1, sizeof(*seen->list));
	seen->list[seen->count++] = inode;
}

/*
 * Parse a mountinfo line in place.  Return: the mount point of a network namespace; NULL for other
 * mounts.
 */
static char *parse_netns_mountinfo_line(char *line, ino_t *ret)
{
	unsigned long inode;
	int path = 0;

	/* ID, parent, device, root, mount point */
	if (sscanf(line, "%*s %*s %*s net:[%lu] %n", &inode, &path) != 1 || path == 0)
		return NULL;
	line[path + (int)strcspn(line + path, " ")] = '\0';
	unescape_mount_path(line + path);
	*ret = (ino_t)inode;

	return line + path;
}

struct netns_walk {
	int (*fn)(int fd, const char *path, void *data, struct err *e);
	void *data;
	struct seen seen;
};

static int netns_visit_if_unseen(struct netns_walk *w, ino_t inode, const char *path, struct err *e)
{
	AUTO_FD int fd = -1;

	if (netns_is_seen(&w->seen, inode))
		return 0;
	netns_add_seen(&w->seen, inode);
	fd = netns_open(path, e);
	if (fd >= 0)
		return w->fn(fd, path, w->data, e);

	return netns_is_gone(fd) ? 0 : fd;
}

static int netns_visit_mounts(struct netns_walk *w, struct err *e)
{
	AUTO(fclosep) FILE *mounts = fopen("/proc/thread-self/mountinfo", "re");
	AUTO_FREE char *line = NULL;
	size_t size = 0;
	ino_t inode;
	int r = 0;

	if (!mounts)
		return err_sys(e, errno, "open /proc/thread-self/mountinfo");
	while (getline(&line, &size, mounts) >= 0) {
		const char *path = parse_netns_mountinfo_line(line, &inode);
		struct err step_error = { 0 };

		if (path)
			r = err_keep_first(r, e, netns_visit_if_unseen(w, inode, path, &step_error),
					   &step_error);
	}
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): AUTO_FREE frees the line */
	if (ferror(mounts) && r >= 0)
		r = err_sys(e, EIO, "read /proc/thread-self/mountinfo");

	return r;
}

/* Processes that exit during the scan, or that we may not inspect, are skipped. */
static int netns_visit_processes(struct netns_walk *w, struct err *e)
{
	AUTO_DIR DIR *proc = opendir("/proc");
	int r = 0;

	if (!proc)
		return err_sys(e, errno, "list the processes");
	for (pid_t pid; (pid = proc_next_pid(proc));) {
		struct err step_error = { 0 };
		char path[64], target[64];
		unsigned long inode;
		ssize_t len;

		snprintf(path, sizeof(path), "/proc/%d/ns/net", pid);
		len = readlink(path, target, sizeof(target) - 1);
		target[len < 0 ? 0 : len] = '\0';
		if (sscanf(target, "net:[%lu]", &inode) == 1)
			r = err_keep_first(r, e, netns_visit_if_unseen(w, inode, path, &step_error),
					   &step_error);
	}

	return r;
}

static int netns_walk(struct netns_walk *w, bool processes, struct err *e)
{
	AUTO_FD int self = netns_open_self(e);
	struct err step_error = { 0 };
	struct stat st;
	int r;

	if (self < 0)
		return self;
	if (fstat(self, &st) < 0)
		return err_sys(e, errno, "stat /proc/thread-self/ns/net");
	netns_add_seen(&w->seen, st.st_ino);
	r = netns_visit_mounts(w, e);
	if (processes)
		r = err_keep_first(r, e, netns_visit_processes(w, &step_error), &step_error);
	free(w->seen.list);

	return r;
}

int netns_each(int (*fn)(int fd, const char *path, void *data, struct err *e), void *data,
	       struct err *e)
{
	return netns_walk(&(struct netns_walk){ .fn = fn, .data = data }, false, e);
}

int netns_each_incl_processes(int (*fn)(int fd, const char *path, void *data, struct err *e),
			      void *data, struct err *e)
{
	return netns_walk(&(struct netns_walk){ .fn = fn, .data = data }, true, e);
}
