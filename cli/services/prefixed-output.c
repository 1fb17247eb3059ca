/* SPDX-License-Identifier: GPL-2.0-or-later */
/* prefixed-output - see prefixed-output.h */
#include "cli/services/prefixed-output.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/services/deferred-interrupt.h"
#include "cli/services/docker-logs.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/escape.h"
#include "lib/base/memory.h"

#define LINE_SIZE 65536 /* a longer line is split */

/* A program's standard output or error. */
struct stream {
	struct prefixed_program *program;
	FILE *to;
	size_t len;
	char unfinished_line[LINE_SIZE];
};

static void print_escaped(FILE *to, const char *text, size_t len)
{
	char escaped[ESCAPE_CHAR_SIZE];

	for (size_t i = 0; i < len;) {
		const bool is_tab = text[i] == '\t';

		i += escape_char(text + i, len - i, escaped);
		fputs(is_tab ? "\t" : escaped, to);
	}
}

static void print_line(const struct stream *s, const char *line, size_t len)
{
	const char *task = s->program->task, *host = s->program->host;
	const char *space = memchr(line, ' ', len);
	const size_t end_len = strlen(PREFIXED_OUTPUT_CONFIRMATION);

	if (len > 0 && line[len - 1] == '\r')
		len--;
	/* It may follow a login script's unfinished line. */
	if (s->program->must_confirm && len >= end_len &&
	    memcmp(line + len - end_len, PREFIXED_OUTPUT_CONFIRMATION, end_len) == 0) {
		s->program->must_confirm = false;
		return;
	}
	if (task) {
		print_escaped(s->to, task, strlen(task));
		fprintf(s->to, "%s%s | ", host ? "@" : "", host ?: "");
	} else if (space && line + len - space >= 2 && space[1] == '|' &&
		   !memchr(line, '@', (size_t)(space - line))) {
		print_escaped(s->to, line, (size_t)(space - line));
		fprintf(s->to, "@%s", host);
		len -= (size_t)(space - line);
		line = space;
	} else {
		fprintf(s->to, "%s: ", host);
	}
	print_escaped(s->to, line, len);
	fputc('\n', s->to);
}

/* Print the lines that @fd completes.  Return: whether more may follow. */
static bool read_lines(struct stream *s, int fd)
{
	const ssize_t n = read(fd, s->unfinished_line + s->len, LINE_SIZE - s->len);
	const char *line = s->unfinished_line, *end, *newline;

	end = line + s->len + (n > 0 ? n : 0);
	while ((newline = memchr(line, '\n', (size_t)(end - line)))) {
		print_line(s, line, (size_t)(newline - line));
		line = newline + 1;
	}
	s->len = (size_t)(end - line);
	if (s->len == LINE_SIZE || (n <= 0 && s->len > 0)) {
		print_line(s, line, s->len);
		s->len = 0;
	}
	memmove(s->unfinished_line, line, s->len);
	fflush(s->to);

	return n > 0;
}

[[noreturn]] static void exec_program(const struct prefixed_program *program, int out, int err)
{
	const json_t *command = program->command;
	char **argv = xcalloc(json_array_size(command) + 1, sizeof(*argv));
	int r = -ENOENT;

	for (size_t i = 0; i < json_array_size(command); i++)
		argv[i] = xstrdup(json_string_value(json_array_get(command, i)));
	(void)prctl(PR_SET_PDEATHSIG, SIGTERM);
	if (dup2(out, STDOUT_FILENO) >= 0 && dup2(err, STDERR_FILENO) >= 0 &&
	    freopen("/dev/null", "r", stdin)) {
		if (program->docker_query)
			r = docker_logs_print(program->task, program->docker_query);
		if (r != -ENOENT)
			_exit(fflush(nullptr) != 0 || r < 0);
		execvp(argv[0], argv);
	}
	dprintf(STDERR_FILENO, "cannot run %s: %s\n", argv[0], strerror(errno));
	_exit(EXIT_FAILURE);
}

/* @ret: gets the program's output and error.  Return: its PID, or -1. */
static pid_t start_program(const struct prefixed_program *program, struct pollfd ret[2])
{
	int out[2] = { -1, -1 }, err[2] = { -1, -1 };
	pid_t pid = -1;

	if (pipe2(out, O_CLOEXEC) == 0 && pipe2(err, O_CLOEXEC) == 0)
		pid = fork();
	if (pid == 0)
		exec_program(program, out[1], err[1]);
	if (pid < 0)
		notice_warn("cannot start a process: %s", strerror(errno));
	cleanup_fd(&out[1]);
	cleanup_fd(&err[1]);
	ret[0] = (struct pollfd){ .fd = out[0], .events = POLLIN };
	ret[1] = (struct pollfd){ .fd = err[0], .events = POLLIN };

	return pid;
}

/* A host may have 1,000 tasks, and the usual soft limit is 1,024 descriptors. */
static void raise_file_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) < 0)
		return;
	limit.rlim_cur = limit.rlim_max;
	(void)setrlimit(RLIMIT_NOFILE, &limit);
}

void prefixed_output_run(struct prefixed_program *programs, size_t n)
{
	AUTO_FREE struct stream *streams = xcalloc(2 * n + 1, sizeof(*streams));
	AUTO_FREE struct pollfd *fds = xcalloc(2 * n + 1, sizeof(*fds));
	AUTO_FREE pid_t *pids = xcalloc(n + 1, sizeof(*pids));
	struct pollfd *reader = &fds[2 * n];
	size_t n_open = 0;

	raise_file_limit();
	fflush(NULL);
	for (size_t i = 0; i < n; i++)
		pids[i] = start_program(&programs[i], &fds[2 * i]);
	for (size_t i = 0; i < 2 * n; i++) {
		streams[i].program = &programs[i / 2];
		streams[i].to = i % 2 ? stderr : stdout;
		n_open += fds[i].fd >= 0;
	}
	/* Without events, poll() reports only that the reader has gone, as when ssh has ended. */
	reader->fd = STDOUT_FILENO;
	while (n_open > 0 && !reader->revents && !interrupt_get_signal()) {
		if (poll(fds, 2 * n + 1, -1) < 0 && errno != EINTR)
			break;
		for (size_t i = 0; i < 2 * n; i++)
			if (fds[i].revents && !read_lines(&streams[i], fds[i].fd)) {
				close(MOVE_FD(fds[i].fd));
				n_open--;
			}
	}
	for (size_t i = 0; i < n; i++) {
		int status = -1;

		cleanup_fd(&fds[2 * i].fd);
		cleanup_fd(&fds[2 * i + 1].fd);
		if (pids[i] > 0 && n_open > 0)
			(void)kill(pids[i], SIGTERM);
		if (pids[i] > 0)
			(void)waitpid(pids[i], &status, 0);
		if (status == 0 && n_open == 0 && programs[i].must_confirm)
			notice_warn("ssh to %s has ended without running heddle: check the login's "
				    "shell scripts and forced command",
				    programs[i].host);
		programs[i].has_failed = status != 0 || programs[i].must_confirm;
	}
}
