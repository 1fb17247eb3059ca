/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a confined process can and cannot do, directly and through its file broker. */
#include "lib/base/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/file-broker.h"

#define EXIT_SKIPPED 77

/* cmocka's assertions do not work in a child. */
#define EXPECT(condition)                                                                          \
	do {                                                                                       \
		if (!(condition)) {                                                                \
			dprintf(STDOUT_FILENO, "line %d: %s: %m\n", __LINE__, #condition);         \
			_exit(1);                                                                  \
		}                                                                                  \
	} while (0)
#define EXPECT_ERRNO(call, number) EXPECT((call) < 0 && errno == (number))

/* The child's stderr, which is its log as it has no /dev/log. */
static char log_text[4096];

static void create_file(const char *path)
{
	const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	EXPECT(fd >= 0 && write(fd, "x", 1) == 1 && close(fd) == 0);
}

/* The files are on a private tmpfs at /dev. */
static void create_files(void)
{
	if (geteuid() != 0 || unshare(CLONE_NEWNS) < 0 ||
	    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
	    mount("none", "/dev", "tmpfs", 0, NULL) < 0)
		_exit(EXIT_SKIPPED);
	EXPECT(mkdir("/dev/zones", 0700) == 0 && mkdir("/dev/zones2", 0700) == 0 &&
	       symlink("../secret", "/dev/zones/link") == 0);
	create_file("/dev/secret");
	create_file("/dev/lock");
	create_file("/dev/zones/web");
	create_file("/dev/zones2/web");
	create_file("/dev/zones2/web.list");
}

static void run_in_child(void (*body)(void))
{
	const int log = memfd_create("log", MFD_CLOEXEC);
	const pid_t child = fork();
	int status;

	assert_true(log >= 0 && child >= 0);
	if (child == 0) {
		dup2(log, STDERR_FILENO);
		create_files();
		body();
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	memset(log_text, 0, sizeof(log_text));
	assert_true(pread(log, log_text, sizeof(log_text) - 1, 0) >= 0);
	close(log);
	if (WIFEXITED(status) && WEXITSTATUS(status) == EXIT_SKIPPED)
		skip();
	assert_int_equal(status, 0);
}

static void need_filter(void)
{
#if !defined(__x86_64__) && !defined(__aarch64__) && !defined(__arm__)
	_exit(EXIT_SKIPPED);
#endif
	if (prctl(PR_GET_SECCOMP) < 0)
		_exit(EXIT_SKIPPED);
}

/* This process stays root and sees all files, so only the filter refuses. */
static void make_refused_calls(void)
{
	const struct confinement c = { "test",
				       .syscall_groups = SYSCALLS_IPV4 | SYSCALLS_FORK |
							 SYSCALLS_SYSLOG,
				       .keeps_uid_and_root_dir = true };
	const struct sockaddr_un new_file = { AF_UNIX, "/dev/new" };
	const pid_t parent = getppid();
	int fd;

	need_filter();
	EXPECT(confine_process(&c, NULL) == 0);
	EXPECT_ERRNO(open("/dev/secret", O_RDONLY | O_CLOEXEC), EPERM);
	EXPECT_ERRNO(open("/dev/lock", O_RDONLY | O_CLOEXEC), EPERM);
	EXPECT_ERRNO(unlink("/dev/secret"), EPERM);
	EXPECT_ERRNO(execl("/dev/secret", "secret", NULL), EPERM);
	EXPECT_ERRNO(kill(parent, 0), EPERM);
	EXPECT_ERRNO(syscall(SYS_tgkill, parent, parent, 0), EPERM);
	EXPECT_ERRNO(syscall(SYS_clone, CLONE_NEWUSER | SIGCHLD, 0, 0, 0, 0), EPERM);
	EXPECT_ERRNO(socket(AF_UNIX, SOCK_STREAM, 0), EPERM);
	EXPECT_ERRNO(socket(AF_INET6, SOCK_DGRAM, 0), EPERM);
	EXPECT(mmap(NULL, 1, PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) == MAP_FAILED &&
	       errno == EPERM);
	fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	EXPECT(fd >= 0 && fcntl(fd, F_GETFL) & O_NONBLOCK);
	EXPECT_ERRNO(fcntl(fd, F_SETOWN, parent), EPERM);
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	EXPECT(fd >= 0);
	EXPECT_ERRNO(bind(fd, (const struct sockaddr *)&new_file, sizeof(new_file)), EPERM);
}

static void a_refused_call_returns_an_error_and_is_logged_once(void **)
{
	const char *first;
	char line[64];

	run_in_child(make_refused_calls);
	snprintf(line, sizeof(line), "]: seccomp refused system call %d\n", (int)SYS_openat);
	first = strstr(log_text, line);
	assert_true(first && !strstr(first + 1, line));
	assert_true(strncmp(log_text, "test[", 5) == 0);
}

static void use_broker(void)
{
	static const struct file_rule rules[] = {
		{ "/dev/zones", FILE_ACCESS_ENTRIES | FILE_ACCESS_UNLINK },
		{ "/dev/zones2", FILE_ACCESS_ENTRIES, ".list" },
		{ "/dev/lock", FILE_ACCESS_WRITE },
		{ 0 },
	};
	static const char *const refused[] = { "/dev/secret",	"/dev/zones/../secret",
					       "/dev/zones/..", "/dev/zones2/web",
					       "/dev",		"" };
	const struct confinement c = { "test", .syscall_groups = SYSCALLS_BROKER };
	struct stat st;
	char byte;
	DIR *dir;

	EXPECT(file_broker_start(&(struct file_broker){ "test-files", rules }, NULL) > 0);
	EXPECT(confine_process(&c, NULL) == 0);
	/* Only root can search the empty root directory of older kernels. */
	EXPECT(stat("/dev/secret", &st) < 0 && (errno == ENOENT || errno == EACCES));
	for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++)
		EXPECT_ERRNO(file_broker_open(refused[i], O_RDONLY), EACCES);
	EXPECT_ERRNO(file_broker_open("/dev/zones/link", O_RDONLY), ELOOP);
	EXPECT_ERRNO(file_broker_open("/dev/zones/web", O_WRONLY), EACCES);
	EXPECT_ERRNO(file_broker_open("/dev/zones/new", O_RDONLY | O_CREAT), ENOENT);
	EXPECT(read(file_broker_open("/dev/zones/web", O_RDONLY | O_TRUNC), &byte, 1) == 1);
	EXPECT(read(file_broker_open("/dev/zones2/web.list", O_RDONLY), &byte, 1) == 1);
	EXPECT(write(file_broker_open("/dev/lock", O_RDWR), "y", 1) == 1);
	dir = file_broker_opendir("/dev/zones");
	EXPECT(dir && readdir(dir));
	EXPECT_ERRNO(file_broker_unlink("/dev/lock"), EACCES);
	EXPECT_ERRNO(file_broker_unlink("/dev/zones2/web.list"), EACCES);
	EXPECT(file_broker_unlink("/dev/zones/web") == 0);
	EXPECT_ERRNO(file_broker_open("/dev/zones/web", O_RDONLY), ENOENT);
	EXPECT(file_broker_spawn(NULL, 0) == -EACCES);
}

static void the_broker_gives_access_only_by_its_rules(void **)
{
	run_in_child(use_broker);
	assert_true(!strstr(log_text, "seccomp refused"));
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_refused_call_returns_an_error_and_is_logged_once),
		cmocka_unit_test(the_broker_gives_access_only_by_its_rules),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
