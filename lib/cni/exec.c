/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * exec - see exec.h
 *
 * stdin is a memory file: we need not wait until the plugin reads it, and a plugin
 * that never does causes no broken pipe.
 */
#include "lib/cni/exec.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/cni/error.h"
#include "lib/base/clock.h"

#define OUTPUT_MAX ((size_t)1 << 20)

/* ---- lookup ---------------------------------------------------------------- */

int exec_find_plugin(const char *dirs, const char *type, char ret[PATH_MAX])
{
	struct stat st;

	for (const char *dir = dirs; *dir; dir += strspn(dir, ":")) {
		int len = (int)strcspn(dir, ":");

		if (len > 0 && snprintf(ret, PATH_MAX, "%.*s/%s", len, dir, type) < PATH_MAX &&
		    stat(ret, &st) == 0 && S_ISREG(st.st_mode))
			return 0;
		dir += len;
	}

	return -ENOENT;
}

/* ---- environment --------------------------------------------------------- */

#define N_VARIABLES 6

struct environment {
	char *cni_vars[N_VARIABLES]; /* owned; NULL: not set */
	char **heddle_vars;	     /* owned, of plugin_env_format() */
	char **envp;		     /* owned; has those and borrowed ones */
};

static void exec_environment_clear(struct environment *env)
{
	for (size_t i = 0; i < N_VARIABLES; i++)
		free(env->cni_vars[i]);
	for (size_t i = 0; env->heddle_vars && env->heddle_vars[i]; i++)
		free(env->heddle_vars[i]);
	free(env->heddle_vars);
	free(env->envp);
}

static bool exec_is_cni_variable(const char *assignment, const char *const names[N_VARIABLES])
{
	for (size_t i = 0; i < N_VARIABLES; i++) {
		size_t len = strlen(names[i]);

		if (strncmp(assignment, names[i], len) == 0 && assignment[len] == '=')
			return true;
	}

	return false;
}

/* The caller's environment, with the variables of the protocol and heddle's own as in @exec. */
static void build_plugin_environment(const struct exec *exec, struct environment *env)
{
	static const char *const commands[] = {
		[CNI_ADD] = "ADD",	 [CNI_DEL] = "DEL",	  [CNI_CHECK] = "CHECK",
		[CNI_GC] = "GC",	 [CNI_STATUS] = "STATUS", [CNI_VERSION] = "VERSION",
		[CNI_REPAIR] = "REPAIR",
	};
	static const char *const names[N_VARIABLES] = {
		"CNI_COMMAND", "CNI_CONTAINERID", "CNI_NETNS", "CNI_IFNAME", "CNI_ARGS", "CNI_PATH",
	};
	const char *const values[N_VARIABLES] = {
		commands[exec->command], exec->container_id, exec->netns, exec->ifname, exec->args,
		exec->cni_path,
	};
	size_t n = 0;

	env->heddle_vars = plugin_env_format(&exec->env);
	while (environ[n])
		n++;
	for (char **var = env->heddle_vars; *var; var++)
		n++;
	env->envp = xcalloc(n + N_VARIABLES + 1, sizeof(*env->envp));
	n = 0;
	for (char **old = environ; *old; old++)
		if (!exec_is_cni_variable(*old, names) && !plugin_env_is_variable(*old))
			env->envp[n++] = *old;
	for (char **var = env->heddle_vars; *var; var++)
		env->envp[n++] = *var;
	for (size_t i = 0; i < N_VARIABLES; i++) {
		if (!values[i] || !*values[i])
			continue;
		env->cni_vars[i] = xasprintf("%s=%s", names[i], values[i]);
		env->envp[n++] = env->cni_vars[i];
	}
}

/* ---- running the plugin ---------------------------------------------------- */

static int spawn_plugin(pid_t *pid, const char *path, int in, int out, char **env)
{
	const struct timespec pause = { .tv_nsec = 100 * 1000 * 1000 };
	char *argv[] = { (char *)(uintptr_t)path, NULL };
	posix_spawn_file_actions_t actions;
	sigset_t none, pipe_only;
	posix_spawnattr_t attr;
	int r;

	posix_spawnattr_init(&attr);
	posix_spawn_file_actions_init(&actions);
	/* Give the plugin an empty signal mask and the default SIGPIPE action. */
	sigemptyset(&none);
	sigemptyset(&pipe_only);
	sigaddset(&pipe_only, SIGPIPE);
	posix_spawnattr_setsigmask(&attr, &none);
	posix_spawnattr_setsigdefault(&attr, &pipe_only);
	posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
	r = posix_spawn_file_actions_adddup2(&actions, in, STDIN_FILENO);
	if (r == 0)
		r = posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO);
	/* Also close descriptors that this process merely inherited. */
	if (r == 0)
		r = posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
	if (r == 0) {
		r = posix_spawn(pid, path, &actions, &attr, argv, env);
		/* Like libcni, retry for 5 s while the binary is being written. */
		for (int tries = 0; r == ETXTBSY && tries < 50; tries++) {
			nanosleep(&pause, NULL);
			r = posix_spawn(pid, path, &actions, &attr, argv, env);
		}
	}
	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attr);

	return -r;
}

struct child {
	pid_t pid;
	int stdout_fd; /* its stdout */
	int pidfd;     /* readable once it exits; -1 if unsupported */
	int64_t deadline_ms;
	bool has_deadline;
};

static void close_plugin_process_fds(const struct child *c)
{
	cleanup_fd(&c->stdout_fd);
	cleanup_fd(&c->pidfd);
}

/* Return: milliseconds for poll(), -1 without a limit. */
static int exec_time_left(const struct child *c)
{
	int64_t left = c->deadline_ms - clock_ms();

	if (!c->has_deadline)
		return -1;

	return left < 0 ? 0 : (int)left;
}

/*
 * Read stdout until EOF or until the plugin exits.  Return: 0; -EFBIG if there is more than
 * OUTPUT_MAX; -ETIMEDOUT.
 */
static int read_plugin_output(const struct child *c, char **ret, size_t *ret_len)
{
	struct pollfd fds[] = {
		{ .fd = c->stdout_fd, .events = POLLIN },
		{ .fd = c->pidfd, .events = POLLIN },
	};
	AUTO_FREE char *text = NULL;
	size_t len = 0, capacity = 0;

	for (;;) {
		int n = poll(fds, ARRAY_SIZE(fds), exec_time_left(c));
		ssize_t got;

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return n < 0 ? -errno : -ETIMEDOUT;
		if (!fds[0].revents)
			break;
		if (len == capacity) {
			if (len > OUTPUT_MAX)
				return -EFBIG;
			capacity += 4096 + capacity;
			text = xreallocarray(text, capacity, 1);
		}
		got = read(c->stdout_fd, text + len, capacity - len);
		if (got == 0)
			break;
		if (got < 0 && errno != EINTR)
			return -errno;
		len += got > 0 ? (size_t)got : 0;
	}
	*ret = MOVE_PTR(text);
	*ret_len = len;

	return 0;
}

/* ---- errors -------------------------------------------------------------- */

static int report_plugin_failure(const struct exec *exec, int status, const char *text, size_t len,
				 struct err *e)
{
	const char *name = exec->name;
	AUTO_JSON json_t *obj = NULL;
	int r;

	if (WIFSIGNALED(status)) {
		(void)err_cni(e, CNI_E_INTERNAL, "%s was killed by signal %d (%s)", name,
			      WTERMSIG(status), strsignal(WTERMSIG(status)));
		return -EINTR;
	}
	(void)jn_parse(text, len, &obj, NULL);
	r = cni_error_from_json(obj, e);
	if (r == -EPROTO)
		return err_cni(e, CNI_E_INTERNAL,
			       "%s failed with status %d and without a CNI error: \"%.*s\"", name,
			       WEXITSTATUS(status), (int)(len < 200 ? len : 200), text);

	if (exec->omits_name_from_error)
		return r;
	return err_wrap(e, r, "%s", name);
}

static int wait_for_plugin(const struct exec *exec, const struct child *c, char **ret,
			   size_t *ret_len, struct err *e)
{
	struct pollfd end = { .fd = c->pidfd, .events = POLLIN };
	AUTO_FREE char *text = NULL;
	size_t len = 0;
	int status, n, r = read_plugin_output(c, &text, &len);

	/* The plugin may keep running after it closes stdout. */
	if (r == 0 && c->pidfd >= 0 && c->has_deadline) {
		do {
			n = poll(&end, 1, exec_time_left(c));
		} while (n < 0 && errno == EINTR);
		r = n == 0 ? -ETIMEDOUT : 0;
	}
	if (r < 0)
		kill(c->pid, SIGKILL);
	do {
		n = waitpid(c->pid, &status, 0);
	} while (n < 0 && errno == EINTR);
	if (r == -ETIMEDOUT)
		return err_sys(e, ETIMEDOUT, "%s did not exit within %d s and was killed",
			       exec->name, exec->timeout_ms / 1000);
	if (r == -EFBIG)
		return err_msg(e, EFBIG, "%s printed more than %zu bytes and was killed",
			       exec->name, OUTPUT_MAX);
	if (r < 0)
		return err_sys(e, -r, "read the output of %s", exec->name);
	if (n < 0)
		return err_sys(e, errno, "wait for %s", exec->name);
	if (!WIFEXITED(status) || WEXITSTATUS(status) != 0)
		return report_plugin_failure(exec, status, text, len, e);
	if (ret) {
		*ret = MOVE_PTR(text);
		*ret_len = len;
	}

	return 0;
}

int exec_plugin(const struct exec *exec, char **ret, size_t *ret_len, struct err *e)
{
	AUTO(exec_environment_clear) struct environment env = { 0 };
	AUTO_FD int in = memfd_create("cni-config", MFD_CLOEXEC);
	AUTO(close_plugin_process_fds)
	struct child c = {
		.stdout_fd = -1,
		.pidfd = -1,
		.has_deadline = exec->timeout_ms > 0,
	};
	int pipe_fds[2];
	int r;

	if (in < 0 || write(in, exec->config, exec->config_len) != (ssize_t)exec->config_len ||
	    lseek(in, 0, SEEK_SET) < 0)
		return err_sys(e, errno, "pass the config to the plugin");
	build_plugin_environment(exec, &env);
	if (pipe2(pipe_fds, O_CLOEXEC) < 0)
		return err_sys(e, errno, "run %s", exec->path);
	c.stdout_fd = pipe_fds[0];
	c.deadline_ms = clock_ms() + exec->timeout_ms;
	r = spawn_plugin(&c.pid, exec->path, in, pipe_fds[1], env.envp);
	close(pipe_fds[1]);
	if (r < 0)
		return err_sys(e, -r, "run %s", exec->path);
	c.pidfd = (int)syscall(SYS_pidfd_open, c.pid, 0);

	return wait_for_plugin(exec, &c, ret, ret_len, e);
}

/* Returns a call of the plugin at @path with the variables and the config of @rq. */
static struct exec build_delegate_call(const struct cni_request *rq, const char *path,
				       const char *name, enum cni_command command)
{
	struct exec exec = {
		.path = path,
		.name = name,
		.command = command,
		.container_id = rq->container_id,
		.netns = rq->netns_path,
		.ifname = rq->ifname_at_add ?: rq->ifname,
		.args = rq->args,
		.cni_path = rq->cni_path,
		.env = rq->env,
		.config = rq->conf_text,
		.config_len = rq->conf_len,
	};

	exec.env.caller_locked_attachment = true;
	exec.env.strict_check = cni_check_is_strict(rq);

	return exec;
}

int exec_delegate(const struct cni_request *rq, const char *path, const char *name,
		  enum cni_command command, char **ret, size_t *ret_len, struct err *e)
{
	const struct exec exec = build_delegate_call(rq, path, name, command);

	return exec_plugin(&exec, ret, ret_len, e);
}

int exec_hand_over(const struct cni_request *rq, const char *path, const char *name, struct err *e)
{
	struct exec exec = build_delegate_call(rq, path, name, rq->command);

	exec.omits_name_from_error = true;

	return exec_plugin(&exec, NULL, NULL, e);
}
