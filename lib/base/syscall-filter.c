/* SPDX-License-Identifier: GPL-2.0-or-later */
/* syscall-filter - see syscall-filter.h */
#include "lib/base/syscall-filter.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/netlink.h>
#include <linux/seccomp.h>
#include <linux/sockios.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <ucontext.h>
#include <unistd.h>

#include "lib/base/cleanup.h"

#if defined(__x86_64__) && defined(__LP64__)
#define FILTER_ARCH		 AUDIT_ARCH_X86_64
#define RESULT_REGISTER(context) ((context)->uc_mcontext.gregs[REG_RAX])
#elif defined(__AARCH64EL__)
#define FILTER_ARCH		 AUDIT_ARCH_AARCH64
#define RESULT_REGISTER(context) ((context)->uc_mcontext.regs[0])
#elif defined(__ARMEL__) && defined(__ARM_EABI__)
#define FILTER_ARCH		 AUDIT_ARCH_ARM
#define RESULT_REGISTER(context) ((context)->uc_mcontext.arm_r0)
#endif

/* ---- the log, which a signal handler writes -------------------------------- */

#define LOG_PRIORITY "<28>" /* daemon.warning */

static const char *log_name = "";
static int log_socket = -1;

void syscall_filter_open_log(const char *name)
{
	const struct sockaddr_un to = { .sun_family = AF_UNIX, .sun_path = "/dev/log" };
	AUTO_FD int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	log_name = name;
	if (fd >= 0 && connect(fd, (const struct sockaddr *)&to, sizeof(to)) == 0)
		log_socket = MOVE_FD(fd);
}

#ifdef FILTER_ARCH

static char *append_decimal(char *at, unsigned int n)
{
	unsigned int unit = 1;

	while (n / unit >= 10)
		unit *= 10;
	for (; unit > 0; unit /= 10)
		*at++ = (char)('0' + n / unit % 10);

	return at;
}

/* @text: a short literal, which @number follows */
static void log_with_number(const char *text, unsigned int number)
{
	char line[256] = LOG_PRIORITY, *message = line + strlen(LOG_PRIORITY), *at;

	at = stpcpy(mempcpy(message, log_name, strnlen(log_name, 32)), "[");
	at = stpcpy(append_decimal(at, (unsigned int)getpid()), "]: ");
	at = append_decimal(stpcpy(at, text), number);
	*at++ = '\n';
	if (send(log_socket, line, (size_t)(at - line), MSG_NOSIGNAL) < 0)
		(void)!write(STDERR_FILENO, message, (size_t)(at - message));
}

static void on_refused_syscall(int, siginfo_t *info, void *data)
{
	static bool is_logged[1024];
	const unsigned int number = (unsigned int)info->si_syscall;
	const int saved_errno = errno;
	ucontext_t *context = data;

	if (info->si_code <= 0) /* from kill() */
		return;
	if (!is_logged[number % ARRAY_SIZE(is_logged)])
		log_with_number("seccomp refused system call ", number);
	is_logged[number % ARRAY_SIZE(is_logged)] = true;
	RESULT_REGISTER(context) = (typeof(RESULT_REGISTER(context)))-EPERM;
	errno = saved_errno;
}

/* ---- the allowlist --------------------------------------------------------- */

struct syscall_rule {
	unsigned int group; /* 0: always */
	uint32_t number;
	/* The low 32 bits of each argument @index, masked, must be @value. */
	struct {
		uint32_t index, mask, value;
	} args[2];
};

#define ALWAYS		 0
#define SOCKET_TYPE_MASK 0xf
#define CLONE_UNSHARING                                                                            \
	(CLONE_NEWNS | CLONE_NEWCGROUP | CLONE_NEWUTS | CLONE_NEWIPC | CLONE_NEWUSER |             \
	 CLONE_NEWPID | CLONE_NEWNET)

#ifdef __arm__
#define SYS_mmap_native	 SYS_mmap2
#define SYS_fcntl_native SYS_fcntl64
#else
#define SYS_mmap_native	 SYS_mmap
#define SYS_fcntl_native SYS_fcntl
#endif

/* clang-format off */
#define CALL(group, name)		{ group, SYS_##name }
#define CALL_WITHOUT(group, name, index, bits) { group, SYS_##name, { { index, bits, 0 } } }
#define COMMAND(name, command)		{ ALWAYS, SYS_##name, { { 1, ~0U, command } } }
#define SOCKET(group, name, family, type) \
	{ group, SYS_##name, { { 0, ~0U, family }, { 1, SOCKET_TYPE_MASK, type } } }

/* Before Linux 5.11 the kernel walks the list for each call, so the frequent ones come first. */
static const struct syscall_rule rules[] = {
	CALL(ALWAYS, recvfrom), CALL(ALWAYS, recvmsg), CALL(ALWAYS, recvmmsg), CALL(ALWAYS, read),
	CALL(ALWAYS, sendto), CALL(ALWAYS, sendmsg), CALL(ALWAYS, sendmmsg), CALL(ALWAYS, write),
	CALL(ALWAYS, epoll_pwait), CALL(ALWAYS, epoll_ctl), CALL(ALWAYS, ppoll), CALL(ALWAYS, close),
	/* libev starts over after an event of a closed descriptor that another process still has. */
	CALL(ALWAYS, epoll_create1),
#ifndef __aarch64__
	CALL(ALWAYS, epoll_wait), CALL(ALWAYS, poll),
	CALL(SYSCALLS_WATCH, access), CALL(SYSCALLS_WATCH, dup2),
#endif
#ifdef __arm__
	CALL(ALWAYS, send), CALL(ALWAYS, recv), CALL(ALWAYS, _llseek), CALL(ALWAYS, sigreturn),
	CALL(ALWAYS, fstat64), CALL(ALWAYS, fstatat64), CALL(SYSCALLS_WATCH, statfs64),
	CALL(SYSCALLS_WATCH, stat64), CALL(SYSCALLS_WATCH, lstat64),
	CALL(SYSCALLS_WATCH, timerfd_settime64),
	CALL(ALWAYS, clock_gettime64), CALL(ALWAYS, clock_nanosleep_time64),
	CALL(ALWAYS, ppoll_time64), CALL(ALWAYS, recvmmsg_time64), CALL(ALWAYS, futex_time64),
#else
	CALL(ALWAYS, newfstatat),
#endif
#ifdef __x86_64__
	CALL(ALWAYS, time), CALL(SYSCALLS_FORK, alarm),
	CALL(SYSCALLS_WATCH, stat), CALL(SYSCALLS_WATCH, lstat),
#endif
	/* glibc implements fstat() with the calls that also take a path. */
	CALL(ALWAYS, fstat), CALL(ALWAYS, statx),
	CALL(ALWAYS, pread64), CALL(ALWAYS, lseek), CALL(ALWAYS, writev),

	CALL(ALWAYS, accept4), CALL(SYSCALLS_BIND, bind), CALL(ALWAYS, connect), CALL(ALWAYS, shutdown),
	CALL(ALWAYS, getsockname), CALL(ALWAYS, getpeername),
	CALL(ALWAYS, getsockopt), CALL(ALWAYS, setsockopt),
	SOCKET(SYSCALLS_IPV4, socket, AF_INET, SOCK_DGRAM),
	SOCKET(SYSCALLS_IPV4, socket, AF_INET, SOCK_STREAM),
	SOCKET(SYSCALLS_IPV6, socket, AF_INET6, SOCK_DGRAM),
	SOCKET(SYSCALLS_IPV6, socket, AF_INET6, SOCK_STREAM),
	SOCKET(SYSCALLS_PACKET, socket, AF_PACKET, SOCK_DGRAM),
	SOCKET(SYSCALLS_PACKET, socket, AF_PACKET, SOCK_RAW),
	{ SYSCALLS_ROUTES, SYS_socket, { { 0, ~0U, AF_NETLINK }, { 2, ~0U, NETLINK_ROUTE } } },
	SOCKET(SYSCALLS_SYSLOG, socket, AF_UNIX, SOCK_DGRAM),
	SOCKET(SYSCALLS_BROKER, socketpair, AF_UNIX, SOCK_SEQPACKET),
	CALL(SYSCALLS_BROKER, getdents64),

	/* Only requests that read. */
	COMMAND(ioctl, SIOCGIFINDEX), COMMAND(ioctl, SIOCGIFNAME), COMMAND(ioctl, SIOCGIFFLAGS),
	COMMAND(ioctl, SIOCGIFHWADDR), COMMAND(ioctl, SIOCGARP),
	/* Not F_SETOWN, which sends signals to other processes. */
	COMMAND(fcntl_native, F_GETFD), COMMAND(fcntl_native, F_SETFD),
	COMMAND(fcntl_native, F_GETFL), COMMAND(fcntl_native, F_SETFL),
	COMMAND(fcntl_native, F_OFD_SETLK), COMMAND(fcntl_native, F_OFD_GETLK),

	CALL(ALWAYS, brk), CALL(ALWAYS, munmap), CALL(ALWAYS, mremap), CALL(ALWAYS, madvise),
	CALL_WITHOUT(ALWAYS, mmap_native, 2, PROT_EXEC), CALL_WITHOUT(ALWAYS, mprotect, 2, PROT_EXEC),
	/* glibc's qsort() asks for the size of the memory. */
	CALL(ALWAYS, sysinfo),

	CALL(ALWAYS, clock_gettime), CALL(ALWAYS, gettimeofday), CALL(ALWAYS, getrandom),
	CALL(ALWAYS, clock_nanosleep), CALL(ALWAYS, nanosleep), CALL(ALWAYS, restart_syscall),
	CALL(ALWAYS, futex), CALL(ALWAYS, sched_yield),
	CALL(ALWAYS, rt_sigaction), CALL(ALWAYS, rt_sigprocmask), CALL(ALWAYS, rt_sigreturn),
	CALL(ALWAYS, sigaltstack), CALL(ALWAYS, getpid), CALL(ALWAYS, getppid), CALL(ALWAYS, gettid),
	CALL(ALWAYS, exit), CALL(ALWAYS, exit_group),
	/* A call that a debugger has cancelled. */
	{ ALWAYS, UINT32_MAX },

	CALL_WITHOUT(SYSCALLS_FORK, clone, 0, CLONE_UNSHARING), CALL(SYSCALLS_FORK, set_robust_list),
	CALL(SYSCALLS_FORK, wait4), CALL(SYSCALLS_FORK, setitimer),

	CALL(SYSCALLS_WATCH, inotify_init1), CALL(SYSCALLS_WATCH, inotify_add_watch),
	CALL(SYSCALLS_WATCH, inotify_rm_watch), CALL(SYSCALLS_WATCH, faccessat),
	CALL(SYSCALLS_WATCH, statfs), CALL(SYSCALLS_WATCH, timerfd_settime),
	CALL(SYSCALLS_WATCH, eventfd2), CALL(SYSCALLS_WATCH, dup3),
};
/* clang-format on */

/* ---- the BPF program ------------------------------------------------------- */

#define INSNS_PER_ARG  3
#define INSNS_PER_RULE (3 + 2 * INSNS_PER_ARG) /* at most */

#define LOAD(offset)	  ((struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offset))
#define LOAD_FIELD(name)  LOAD(offsetof(struct seccomp_data, name))
#define MASK(bits)	  ((struct sock_filter)BPF_STMT(BPF_ALU | BPF_AND | BPF_K, bits))
#define SKIP_UNLESS(k, n) ((struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, k, 0, n))
#define SKIP_IF(k, n)	  ((struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, k, n, 0))
#define RETURN(action)	  ((struct sock_filter)BPF_STMT(BPF_RET | BPF_K, action))

/* The accumulator has the call's number before and after the rule.  Return: the end of the rule. */
static struct sock_filter *compile_rule(struct sock_filter *at, const struct syscall_rule *rule)
{
	const int n_args = (rule->args[0].mask != 0) + (rule->args[1].mask != 0);

	*at++ = SKIP_UNLESS(rule->number, (uint8_t)(n_args ? n_args * INSNS_PER_ARG + 2 : 1));
	for (int i = 0; i < n_args; i++) {
		/* All three architectures are little-endian. */
		*at++ = LOAD((uint32_t)offsetof(struct seccomp_data, args) +
			     8 * rule->args[i].index);
		*at++ = MASK(rule->args[i].mask);
		*at++ = SKIP_UNLESS(rule->args[i].value,
				    (uint8_t)((n_args - 1 - i) * INSNS_PER_ARG + 1));
	}
	*at++ = RETURN(SECCOMP_RET_ALLOW);
	if (n_args > 0)
		*at++ = LOAD_FIELD(nr);

	return at;
}

static void install_sigsys_handler(void)
{
	const struct sigaction action = { .sa_sigaction = on_refused_syscall,
					  .sa_flags = SA_SIGINFO | SA_NODEFER };
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGSYS);
	sigaction(SIGSYS, &action, NULL);
	sigprocmask(SIG_UNBLOCK, &set, NULL);
}

void syscall_filter_install(unsigned int groups)
{
	/* For abort(). */
	const struct syscall_rule signal_self = { .number = SYS_tgkill,
						  .args = { { 0, ~0U, (uint32_t)getpid() } } };
	struct sock_filter code[(ARRAY_SIZE(rules) + 2) * INSNS_PER_RULE], *at = code;
	struct sock_fprog program = { .filter = code };

	*at++ = LOAD_FIELD(arch);
	*at++ = SKIP_IF(FILTER_ARCH, 1);
	*at++ = RETURN(SECCOMP_RET_TRAP);
	*at++ = LOAD_FIELD(nr);
	for (size_t i = 0; i < ARRAY_SIZE(rules); i++)
		if (rules[i].group == ALWAYS || (rules[i].group & groups))
			at = compile_rule(at, &rules[i]);
	at = compile_rule(at, &signal_self);
	*at++ = RETURN(SECCOMP_RET_TRAP);
	program.len = (unsigned short)(at - code);
	install_sigsys_handler();
	/* Not seccomp(2), which the filter of a systemd unit may refuse. */
	if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program, 0, 0) < 0)
		log_with_number("running without a seccomp filter: the kernel returned errno ",
				(unsigned int)errno);
}

#else

void syscall_filter_install(unsigned int)
{
}

#endif
