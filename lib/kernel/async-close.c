/* SPDX-License-Identifier: GPL-2.0-or-later */
/* async-close - see async-close.h. */
#include "lib/kernel/async-close.h"

#include <errno.h>
#include <linux/membarrier.h>
#include <linux/netlink.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/memory.h"
#include "lib/kernel/nl.h"

/* ---- a forked child -------------------------------------------------------- */

int run_detached(int keep_fd, void (*job)(void *data), void *data)
{
	pid_t pid = fork();

	if (pid != 0)
		return pid < 0 ? -errno : 0;
	(void)setsid();
	if ((keep_fd < 0 || dup2(keep_fd, 0) == 0) &&
	    syscall(SYS_close_range, keep_fd < 0 ? 0U : 1U, ~0U, 0) == 0)
		job(data);
	_exit(0);
}

int run_in_child(int (*job)(const void *data), const void *data)
{
	const pid_t pid = fork();
	int status;

	if (pid < 0)
		return job(data);
	if (pid == 0)
		_exit(job(data));
	while (waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			return UINT8_MAX;

	return WIFEXITED(status) ? WEXITSTATUS(status) : UINT8_MAX;
}

/* ---- a child that shares the caller's memory (CLONE_VM) -------------------- */

/*
 * A child's private memory: four pages, of which only the last is touched.  It is reused after the
 * child exits, because netd starts many children.
 */
struct async_child {
	char stack[16384 - 256] __attribute__((aligned(16)));
	pid_t live_pid; /* its PID; the kernel clears it on exit */
	pid_t parent;
	int netlink_fd, held_fd;	  /* -1: none */
	char message[LINGER_MESSAGE_MAX]; /* for @netlink_fd */
	struct async_child *next;
};

static struct async_child *alloc_child_slot(void)
{
	static struct async_child first, *slots = &first;
	struct async_child *c = slots;

	while (c && __atomic_load_n(&c->live_pid, __ATOMIC_ACQUIRE) != 0)
		c = c->next;
	if (c)
		return c;
	c = mmap(NULL, sizeof(*c), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK,
		 -1, 0);
	xcheck_alloc(c == MAP_FAILED ? NULL : c);
	/* NOLINTNEXTLINE(clang-analyzer-core.FixedAddressDereference): MAP_FAILED has exited */
	c->next = slots;
	slots = c;

	return c;
}

/* Wait for the parent to exit, after which the child holds the last reference to the socket. */
static void wait_for_parent_exit(pid_t parent)
{
	const uint64_t death_signal = 1ULL << (SIGUSR1 - 1);

	if (syscall(SYS_prctl, PR_SET_PDEATHSIG, SIGUSR1) < 0)
		return;
	while (syscall(SYS_getppid) == parent &&
	       syscall(SYS_rt_sigtimedwait, &death_signal, NULL, NULL, sizeof(death_signal)) < 0)
		;
}

/*
 * The child runs concurrently in the caller's memory, so it may only make raw system calls.  errno
 * is shared too: an unexpected failure here can at worst garble an error message in the caller.
 */
static int async_child_main(void *data)
{
	const struct async_child *c = data;
	const struct nlmsghdr *nlh = (const struct nlmsghdr *)c->message;
	const int low = c->netlink_fd < c->held_fd ? c->netlink_fd : c->held_fd;
	const int high = c->netlink_fd < c->held_fd ? c->held_fd : c->netlink_fd;

	/*
	 * Start a new session, and close everything but the sockets.  Without close_range() (before
	 * Linux 5.9, or under seccomp) the child keeps the plugin's pipes, and the engine waits
	 * until it exits.
	 */
	(void)syscall(SYS_setsid);
	if (low > 0)
		(void)syscall(SYS_close_range, 0, low - 1, 0);
	if (high > low + 1)
		(void)syscall(SYS_close_range, low + 1, high - 1, 0);
	(void)syscall(SYS_close_range, high + 1, ~0U, 0);
	if (c->netlink_fd >= 0)
		(void)syscall(SYS_sendto, c->netlink_fd, nlh, nlh->nlmsg_len, 0, NULL, 0);
	if (c->held_fd >= 0) {
		wait_for_parent_exit(c->parent);
		(void)syscall(SYS_membarrier, MEMBARRIER_CMD_GLOBAL, 0, 0);
	}
	syscall(SYS_exit_group, 0);

	return 0;
}

/*
 * @message: sent on @netlink_fd; NULL and -1 for none.  @held_fd: descriptor to close last, or -1.
 *   Return: the child's PID or an errno.
 */
static pid_t clone_async_child(int netlink_fd, const struct nlmsghdr *message, int held_fd)
{
	struct async_child *c = alloc_child_slot();
	int flags;
	sigset_t all, old_mask;
	pid_t pid;

	if (message)
		memcpy(c->message, message, message->nlmsg_len);
	c->netlink_fd = netlink_fd;
	c->held_fd = held_fd;
	c->parent = held_fd < 0 ? 0 : getpid();

	flags = CLONE_VM | CLONE_PARENT_SETTID | CLONE_CHILD_CLEARTID | SIGCHLD;
	/* Block all signals: the caller's handlers must not run in the child. */
	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, &old_mask);
	pid = clone(async_child_main, c->stack + sizeof(c->stack), flags, c, &c->live_pid, NULL,
		    &c->live_pid);
	if (pid < 0)
		pid = -errno;
	sigprocmask(SIG_SETMASK, &old_mask, NULL);

	return pid;
}

/* ---- asynchronous send and close ------------------------------------------- */

/*
 * The descriptor that the next child is to hold, and the one that a child already holds; -1: none.
 */
static int fd_to_hold = -1, fd_held = -1;

pid_t async_netlink_send(int netlink_fd, const struct nlmsghdr *message)
{
	pid_t pid = clone_async_child(netlink_fd, message, fd_to_hold);

	if (pid > 0 && fd_to_hold >= 0) {
		fd_held = fd_to_hold;
		fd_to_hold = -1;
	}

	return pid;
}

void async_close_prepare(const struct nl *nl)
{
	fd_to_hold = nl_fd(nl);
}

void async_close_netlink(struct nl *nl)
{
	if (!nl)
		return;
	if (fd_held != nl_fd(nl))
		(void)clone_async_child(-1, NULL, nl_fd(nl));
	fd_to_hold = fd_held = -1;
	nl_close(nl);
}

void async_close_netlinkp(struct nl **nl)
{
	async_close_netlink(*nl);
}
