/* SPDX-License-Identifier: GPL-2.0-or-later */
/* firewall-coexist - keeps heddle's accept rules in third-party firewall chains; see private.h */
#include <errno.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/coexist/firewall-coexist.h"
#include "lib/base/err.h"
#include "lib/kernel/async-close.h"
#include "lib/kernel/nl.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "netd/plane/private.h"

#define LOG_AREA "pass"
#include "netd/loop/log.h"

static const uint8_t families[] = { AF_INET, AF_INET6 };
/* INPUT is for packets from WireGuard (vxlan-filter.c). */
static const struct {
	uint8_t family;
	const char *name;
} coexist_chains[] = { { AF_INET, "FORWARD" }, { AF_INET6, "FORWARD" }, { AF_INET6, "INPUT" } };

static void log_forward_rule_failure(struct coexist_job *job, const char *why)
{
	static struct log_ratelimit ratelimit;

	if (job->failures)
		++*job->failures;
	log_ratelimited(
		&ratelimit, LOG_WARNING, LOG_AREA,
		"cannot update the FORWARD chain, so traffic from other hosts' containers may be "
		"dropped: %s",
		why);
}

/* ---- the child --------------------------------------------------------------- */

static int insert_forward_accept_rules(struct err *e)
{
	struct nl *nl = NULL;
	struct err step_error;
	uint32_t mark;
	int r = nl_open(NETLINK_NETFILTER, &nl, e);

	if (r == 0)
		r = ruleset_get_mark(nl, 0, &mark, e);
	for (size_t i = 0; r == 0 && i < ARRAY_SIZE(coexist_chains); i++)
		r = err_keep_first(
			r, e,
			coexist_add_mark_rule(&(struct coexist){ nl, coexist_chains[i].family,
								 coexist_chains[i].name, mark },
					      &step_error),
			&step_error);
	for (size_t i = 0; r == 0 && i < ARRAY_SIZE(families); i++)
		r = err_keep_first(r, e, docker_bridges_sync(nl, families[i], &step_error),
				   &step_error);
	nl_close(nl);

	return r;
}

/* Descriptor 0 is the pipe. */
static void run_iptables_child(void *)
{
	static const int handled[] = { SIGCHLD, SIGTERM, SIGINT, SIGHUP };
	struct err e = { 0 };

	/*
	 * The event loop's handlers would write to descriptors that are other files in the child.
	 */
	for (size_t i = 0; i < ARRAY_SIZE(handled); i++)
		signal(handled[i], SIG_DFL);
	if (insert_forward_accept_rules(&e) < 0)
		(void)!write(0, e.msg, strlen(e.msg));
}

/* ---- the parent ------------------------------------------------------------ */

/*
 * Return: 1 if an accept rule is missing or misplaced, or Docker's bridges have changed; 0; or a
 * negative errno.
 */
static int forward_accept_rules_missing(struct coexist_job *job, struct err *e)
{
	uint32_t mark;
	int r = ruleset_get_mark(job->nl, 0, &mark, e), in_sync = 1;

	for (size_t i = 0; r == 0 && in_sync > 0 && i < ARRAY_SIZE(coexist_chains); i++)
		in_sync = coexist_mark_rule_is_current(&(struct coexist){ job->nl,
									  coexist_chains[i].family,
									  coexist_chains[i].name,
									  mark },
						       e);
	for (size_t i = 0; r == 0 && in_sync > 0 && i < ARRAY_SIZE(families); i++)
		in_sync = docker_bridges_are_synced(job->nl, families[i], e);
	/* The ruleset kept changing: the child tries again, outside the event loop. */
	if (in_sync == -EAGAIN)
		in_sync = 0;

	if (r < 0)
		return r;
	return in_sync < 0 ? in_sync : !in_sync;
}

static void read_iptables_child_error(struct ev_loop *, ev_io *io, int)
{
	struct coexist_job *job = io->data;
	ssize_t n = read(io->fd, job->output + job->output_len,
			 sizeof(job->output) - 1 - job->output_len);

	if (n > 0)
		job->output_len += (size_t)n;
	if (n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR)))
		return;
	ev_io_stop(job->loop, &job->child_pipe_io);
	close(job->child_pipe_io.fd);
	job->output[job->output_len] = '\0';
	if (job->output_len > 0)
		log_forward_rule_failure(job, job->output);
	job->output_len = 0;
	if (!job->rerun)
		return;
	job->rerun = false;
	coexist_ensure_accept_rules(job);
}

/* Return: 0, or a negative errno if no child was started. */
static int fork_iptables_child(struct coexist_job *job)
{
	int pipes[2], r;

	if (pipe2(pipes, O_CLOEXEC | O_NONBLOCK) < 0)
		return -errno;
	r = run_detached(pipes[1], run_iptables_child, NULL);
	close(pipes[1]);
	if (r < 0) {
		close(pipes[0]);
		return r;
	}
	ev_io_set(&job->child_pipe_io, pipes[0], EV_READ);
	ev_io_start(job->loop, &job->child_pipe_io);

	return 0;
}

void coexist_ensure_accept_rules(struct coexist_job *job)
{
	struct err e = { 0 };
	int r;

	if (ev_is_active(&job->child_pipe_io)) {
		job->rerun = true;
		return;
	}
	r = forward_accept_rules_missing(job, &e);
	if (r > 0) {
		r = fork_iptables_child(job);
		if (r < 0)
			(void)err_sys(&e, -r, "start a child");
	}
	if (r < 0)
		log_forward_rule_failure(job, e.msg);
}

int coexist_check_rules_inserted(const struct coexist_job *job, struct err *e)
{
	if (!ev_is_active(&job->child_pipe_io))
		return 0;

	return err_cni(e, CNI_E_AGAIN,
		       "the FORWARD chain does not accept traffic from other hosts' containers "
		       "yet: waiting for iptables");
}

void coexist_iptables_job_init(struct coexist_job *job, struct ev_loop *loop, struct nl *nl,
			       uint64_t *failures)
{
	*job = (struct coexist_job){ .loop = loop, .nl = nl, .failures = failures };
	ev_init(&job->child_pipe_io, read_iptables_child_error);
	job->child_pipe_io.data = job;
}

void coexist_iptables_job_stop(struct coexist_job *job)
{
	if (!job->loop || !ev_is_active(&job->child_pipe_io))
		return;
	ev_io_stop(job->loop, &job->child_pipe_io);
	close(job->child_pipe_io.fd);
}
