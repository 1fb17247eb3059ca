/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * steps - run a program, and count its instructions in user space and its page faults
 *
 *	steps FILE PROGRAM [ARGUMENT...]
 *
 * Both numbers are written to FILE.  The processor stops after each instruction, so a program takes
 * a thousand times as long.  It runs with its own system calls, and its children run as usual: they
 * are not counted.  Unlike valgrind, this follows a program that shares its memory with a child.
 *
 * The exit status is the program's.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

[[noreturn]] static void steps_die(const char *what)
{
	fprintf(stderr, "steps: %s: %s\n", what, strerror(errno));
	exit(125);
}

static pid_t steps_start(char **argv)
{
	pid_t pid = fork();

	if (pid != 0)
		return pid;
	if (ptrace(PTRACE_TRACEME, 0, NULL, NULL) == 0)
		execv(argv[0], argv);
	steps_die(argv[0]);
}

/* Return: the wait status of the program that has ended. */
static int steps_count(pid_t pid, unsigned long *ret, struct rusage *used)
{
	int status, signal = 0;

	for (*ret = 0;; ++*ret) {
		if (wait4(pid, &status, 0, used) != pid)
			steps_die("wait");
		if (!WIFSTOPPED(status))
			return status;
		/* A step and execve() stop with SIGTRAP; other signals are the program's own. */
		signal = WSTOPSIG(status) == SIGTRAP ? 0 : WSTOPSIG(status);
		if (ptrace(PTRACE_SINGLESTEP, pid, NULL, (void *)(long)signal) < 0)
			steps_die("step");
	}
}

int main(int argc, char **argv)
{
	struct rusage used;
	unsigned long n;
	pid_t pid;
	FILE *out;
	int status;

	if (argc < 3) {
		fprintf(stderr, "usage: steps FILE PROGRAM [ARGUMENT...]\n");
		return 125;
	}
	pid = steps_start(argv + 2);
	if (pid < 0)
		steps_die("fork");
	status = steps_count(pid, &n, &used);
	out = fopen(argv[1], "w");
	if (!out || fprintf(out, "%lu %ld\n", n, used.ru_minflt) < 0 || fclose(out) != 0)
		steps_die(argv[1]);

	return WIFEXITED(status) ? WEXITSTATUS(status) : 125;
}
