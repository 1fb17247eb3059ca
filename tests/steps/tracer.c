/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * step-tracer - hold programs at each system call that changes the network or a file
 *
 *	step-tracer [-b] [-p PID]... -- COMMAND...
 *
 * It traces COMMAND, the running processes PID, and all their children.  After each such call, or
 * with -b before it, it prints "step PROGRAM: CALL" and reads one byte:
 *
 *	c	continue to the next step
 *	k	kill COMMAND and its children, and continue with the others
 *	r	release: let all run without further steps
 *
 * Meanwhile the other traced threads stop at their next system call.  It prints "exit STATUS" when
 * COMMAND ends, whose output goes to stderr.  SIGTERM ends the tracer, and lets the rest run on.
 *
 * A preloaded library would not do: the plugins can be static, and the daemons already run.
 */
#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "tests/steps/calls.h"

#define SYSCALL_STOP (SIGTRAP | 0x80)

struct tracee {
	struct call call; /* the one in progress; its tid is 0 in an unused slot */
	bool belongs_to_command;
};

static struct tracee tracees[4096];
static bool holds_before, is_released;

/* Return: the thread's slot, which is created if necessary. */
static struct tracee *get_tracee(pid_t tid)
{
	struct tracee *unused = NULL;

	for (size_t i = 0; i < ARRAY_SIZE(tracees); i++) {
		if (tracees[i].call.tid == tid)
			return &tracees[i];
		if (!tracees[i].call.tid && !unused)
			unused = &tracees[i];
	}
	if (!unused)
		errx(1, "too many threads");
	*unused = (struct tracee){ .call.tid = tid };

	return unused;
}

/* Return: the file name of the thread's program, until the next call; "" if the thread has ended. */
static const char *find_program(pid_t tid)
{
	static char program[4096];
	char link[64];
	ssize_t n;

	snprintf(link, sizeof(link), "/proc/%d/exe", tid);
	n = readlink(link, program, sizeof(program) - 1);
	program[n < 0 ? 0 : n] = '\0';

	return basename(program);
}

/* Whether the thread's program carries or answers probes, and so must not be held. */
static bool is_server(pid_t tid)
{
	static const char *const servers[] = { "heddle-names",	  "heddle-ports", "heddle-log",
					       "heddle-resolver", "wireguard-go", "docker-proxy" };
	const char *program = find_program(tid);

	for (size_t i = 0; i < ARRAY_SIZE(servers); i++)
		if (strcmp(program, servers[i]) == 0)
			return true;

	return false;
}

/* ---- attaching ------------------------------------------------------------------------------ */

/* Return: whether the thread is traced now, possibly already as another one's child. */
static bool seize(pid_t tid)
{
	const long options = PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK |
			     PTRACE_O_TRACECLONE | PTRACE_O_TRACEEXEC;
	const int error = ptrace(PTRACE_SEIZE, tid, NULL, options) < 0 ? errno : 0;

	if (ptrace(PTRACE_INTERRUPT, tid, NULL, NULL) == 0)
		return true;
	errno = error;

	return false;
}

static void seize_process(const char *pid)
{
	const struct dirent *entry;
	char path[64];
	DIR *threads;

	snprintf(path, sizeof(path), "/proc/%s/task", pid);
	threads = opendir(path);
	if (!threads)
		return; /* it has ended */
	while ((entry = readdir(threads))) {
		const pid_t tid = strtol(entry->d_name, NULL, 10);

		if (tid > 0 && !seize(tid) && *find_program(tid))
			err(1, "cannot trace thread %d", tid);
	}
	closedir(threads);
}

/* Start @command, which waits until it is traced.  Return: its PID. */
static pid_t start_command(char **command)
{
	int gate[2];
	pid_t pid;
	char byte;

	if (pipe2(gate, O_CLOEXEC) < 0)
		err(1, "pipe");
	pid = fork();
	if (pid < 0)
		err(1, "fork");
	if (pid == 0) {
		close(gate[1]);
		if (read(gate[0], &byte, 1) == 1 && freopen("/dev/null", "r", stdin) &&
		    dup2(STDERR_FILENO, STDOUT_FILENO) >= 0)
			execvp(*command, command);
		_exit(127);
	}
	if (!seize(pid))
		err(EXIT_REFUSED, "ptrace");
	get_tracee(pid)->belongs_to_command = true;
	if (write(gate[1], "", 1) != 1)
		err(1, "start %s", *command);
	close(gate[0]);
	close(gate[1]);

	return pid;
}

/* ---- stops ---------------------------------------------------------------------------------- */

/* Report @call if it is a step, and wait for the answer. */
static void hold(const struct call *call)
{
	char answer;

	if (!*call->text || is_released)
		return;
	printf("step %s: %s\n", find_program(call->tid), call->text);
	if (read(STDIN_FILENO, &answer, 1) != 1)
		exit(0);
	is_released = answer == 'r';
	for (size_t i = 0; answer == 'k' && i < ARRAY_SIZE(tracees); i++)
		if (tracees[i].call.tid && tracees[i].belongs_to_command)
			kill(tracees[i].call.tid, SIGKILL);
}

static void handle_syscall_stop(struct call *call)
{
	struct __ptrace_syscall_info info = { 0 };

	if (ptrace(PTRACE_GET_SYSCALL_INFO, call->tid, sizeof(info), &info) < 0)
		return; /* it has been killed */
	if (info.op == PTRACE_SYSCALL_INFO_ENTRY) {
		calls_describe(call, info.entry.nr, info.entry.args);
		if (holds_before)
			hold(call);
	} else if (!holds_before && !info.exit.is_error) {
		hold(call);
	}
}

static void handle_stop(struct tracee *t, int status)
{
	const pid_t tid = t->call.tid;
	const int event = status >> 16;
	unsigned long child;
	long signal = 0;

	if (WSTOPSIG(status) == SYSCALL_STOP) {
		handle_syscall_stop(&t->call);
	} else if (event == PTRACE_EVENT_FORK || event == PTRACE_EVENT_VFORK ||
		   event == PTRACE_EVENT_CLONE) {
		if (ptrace(PTRACE_GETEVENTMSG, tid, NULL, &child) == 0)
			get_tracee(child)->belongs_to_command = t->belongs_to_command;
	} else if (event == PTRACE_EVENT_EXEC && is_server(tid)) {
		ptrace(PTRACE_DETACH, tid, NULL, NULL);
		t->call.tid = 0;
		return;
	} else if (!event) {
		signal = WSTOPSIG(status);
	}
	ptrace(is_released ? PTRACE_CONT : PTRACE_SYSCALL, tid, NULL, signal);
}

int main(int argc, char **argv)
{
	pid_t command, tid;
	int option, status;

	setlinebuf(stdout);
	while ((option = getopt(argc, argv, "+bp:")) == 'b' || option == 'p') {
		if (option == 'b')
			holds_before = true;
		else
			seize_process(optarg);
	}
	if (option != -1 || optind == argc)
		errx(2, "usage: step-tracer [-b] [-p PID]... -- COMMAND...");
	command = start_command(argv + optind);

	while ((tid = waitpid(-1, &status, __WALL)) > 0) {
		if (WIFSTOPPED(status)) {
			handle_stop(get_tracee(tid), status);
			continue;
		}
		get_tracee(tid)->call.tid = 0;
		if (tid == command)
			printf("exit %d\n",
			       WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
	}

	return 0;
}
