/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lease-process - see lease-process.h */
#include "plugins/dhcp/lease-process.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json-file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/result.h"
#include "lib/kernel/netns.h"
#include "plugins/dhcp/suspend-address.h"
#include "plugins/dhcp/rpc.h"
#include "plugins/dhcp/confined-client.h"

#define RETRY_MS 60000 /* the least after a failed renewal: RFC 2131, section 4.4.5 */
#define NEVER	 INT64_MAX

struct lease_process {
	const struct dhcp_options *settings;
	struct dhcp_rpc_request request;
	json_t *doc; /* that @request points into */
	const char *file;
	struct dhcp_client client;
	uint8_t encoded_options[DHCP_ENCODED_OPTIONS_MAX], requested_option_codes[64];
	struct dhcp_lease lease;
	int64_t renew_at, rebind_at, expires_at; /* dhcp_now_ms(), or NEVER */
	int64_t attempted_at;			 /* when the last attempt began */
	uint64_t cookie;			 /* netns cookie, 0: unknown */
	struct err loss_reason;			 /* why the address is not leased; empty: it is */
	json_t *snapshot; /* the configuration to restore, see suspend-address.h; NULL: none */
	int timer_fd;
};

/* ---- DHCP options to send -------------------------------------------------- */

static int append_dhcp_option(struct lease_process *proc, uint8_t code, const char *data,
			      size_t len, struct err *e)
{
	uint8_t *pos = proc->encoded_options + proc->client.encoded_options_len;

	if (len > 255 || proc->client.encoded_options_len + 2 + len > sizeof(proc->encoded_options))
		return err_msg(e, E2BIG,
			       "provide: option %u has %zu bytes; the limits are 255 per option "
			       "and %d in total",
			       code, len, DHCP_ENCODED_OPTIONS_MAX);
	pos[0] = code;
	pos[1] = (uint8_t)len;
	memcpy(pos + 2, data, len);
	proc->client.encoded_options_len += 2 + len;

	return 0;
}

static int build_dhcp_options(struct lease_process *proc, struct err *e)
{
	bool has_id = false;
	char id[256] = "";
	int r;

	JSON_EACH(item, proc->request.requested_options)
		if (proc->client.n_requested_options < sizeof(proc->requested_option_codes))
			proc->requested_option_codes[proc->client.n_requested_options++] =
				(uint8_t)json_integer_value(item);
	JSON_EACH_AT(i, item, proc->request.options_to_send) {
		const json_t *value = json_array_get(item, 1);
		uint8_t code = (uint8_t)json_integer_value(json_array_get(item, 0));

		if (!json_is_string(value))
			return err_msg(e, EINVAL, "provide[%zu] is not [NUMBER, TEXT]", i);
		has_id |= code == DHCP_O_CLIENT;
		r = append_dhcp_option(proc, code, json_string_value(value),
				       json_string_length(value), e);
		if (r < 0)
			return r;
	}

	if (has_id)
		return 0;

	/* As upstream, the client ID is a zero byte followed by the attachment's names. */
	r = snprintf(id + 1, sizeof(id) - 1, "%s/%s/%s", proc->request.container_id,
		     proc->request.network, proc->request.ifname);
	/* A truncated ID could be equal to another one. */
	if (r >= (int)sizeof(id) - 1)
		return err_msg(e, ENAMETOOLONG,
			       "the names of container, network and interface have %d characters "
			       "in total, but a DHCP client ID allows at most 252",
			       r - 2);

	return append_dhcp_option(proc, DHCP_O_CLIENT, id, (size_t)r + 1, e);
}

/* ---- the lease's file ---------------------------------------------------- */

/* Write the lease file.  CHECK reads its key "lost". */
static int save_lease_file(const struct lease_process *proc, struct err *e)
{
	char address[IP_NET_STRLEN], server[IP_STRLEN], temp[PATH_MAX];
	AUTO_JSON json_t *doc = json_copy(proc->doc);
	int r;

	ip_str(&proc->lease.address.addr, address);
	ip_str(&proc->lease.server, server);
	/* Without a colon, the temporary name cannot be that of a lease. */
	snprintf(temp, sizeof(temp), "%.*s/" TEMP_FILE_FORMAT,
		 (int)(strrchr(proc->file, '/') - proc->file), proc->file, getpid());
	(void)json_object_set_new(doc, "address", json_string(address));
	(void)json_object_set_new(doc, "server", json_string(server));
	(void)json_object_set_new(doc, "cookie", json_integer((json_int_t)proc->cookie));
	(void)json_object_del(doc, "lost");
	(void)json_object_del(doc, "withdrawn");
	(void)json_object_set_new(doc, "renew", json_integer(proc->renew_at));
	(void)json_object_set_new(doc, "rebind", json_integer(proc->rebind_at));
	(void)json_object_set_new(doc, "expires", json_integer(proc->expires_at));
	if (proc->loss_reason.msg[0])
		(void)json_object_set_new(doc, "lost",
					  json_string(proc->loss_reason.msg)
						  ?: json_string("it is not leased"));
	if (proc->snapshot)
		(void)json_object_set(doc, "withdrawn", proc->snapshot);
	r = json_file_save(AT_FDCWD, doc, JSON_COMPACT,
			   (struct file_new){
				   .name = proc->file, .temp_name = temp, .mode = 0600 });

	if (r < 0)
		return err_sys(e, -r, "save a lease as %s", proc->file);
	return 0;
}

/* ---- in the container ---------------------------------------------------- */

static int64_t lease_deadline(const struct dhcp_lease *lease, uint32_t seconds)
{
	return seconds == UINT32_MAX ? NEVER : lease->start_ms + 1000 * (int64_t)seconds;
}

static void enter_dhcp_bound_state(struct lease_process *proc, const struct dhcp_lease *lease)
{
	proc->lease = *lease;
	proc->renew_at = lease_deadline(lease, lease->t1_s);
	proc->rebind_at = lease_deadline(lease, lease->t2_s);
	proc->expires_at = lease_deadline(lease, lease->lease_time_s);
	proc->loss_reason = (struct err){ 0 };
}

/* REPAIR names the address that it wants, and gets one attempt: its caller retries. */
static int acquire_initial_lease(void *data, struct err *e)
{
	struct lease_process *proc = data;
	struct ip_addr previous = { 0 };
	struct dhcp_lease lease;
	int r;

	(void)ip_parse(proc->request.previous_address, &previous);
	r = dhcp_confined_acquire(&proc->client, &previous,
				  ip_is_set(&previous) ? MIN(proc->settings->attempt_timeout_ms,
							     proc->settings->add_timeout_ms)
						       : proc->settings->add_timeout_ms,
				  &lease, e);
	if (r == 0)
		enter_dhcp_bound_state(proc, &lease);

	return r;
}

static int renew_dhcp_lease(void *data, struct err *e)
{
	struct lease_process *proc = data;
	const bool rebinding = dhcp_now_ms() >= proc->rebind_at;
	struct dhcp_lease lease = proc->lease;
	int r = dhcp_confined_renew(&proc->client, &lease, rebinding,
				    rebinding ? proc->expires_at : proc->rebind_at, e);

	if (r == 0)
		enter_dhcp_bound_state(proc, &lease);

	return r;
}

static int release_dhcp_lease(void *data, struct err *e)
{
	const struct lease_process *proc = data;

	return dhcp_client_release(&proc->client, &proc->lease, e);
}

/*
 * Withdraw an address whose lease is lost and request it again.  The container cannot use another.
 */
static int reacquire_lost_lease(void *data, struct err *e)
{
	struct lease_process *proc = data;
	const struct ip_addr address = proc->lease.address.addr;
	struct dhcp_lease next;
	int r;

	if (!proc->snapshot) {
		r = dhcp_address_snapshot(proc->request.ifname, &address, &proc->snapshot, e);
		if (r < 0)
			return r;
	}
	/* Saved first, so that the next daemon can restore the routes if this one is killed. */
	(void)save_lease_file(proc, NULL);
	r = dhcp_address_remove(proc->request.ifname, &address, e);
	if (r < 0)
		return r;
	r = dhcp_confined_acquire(&proc->client, &address, proc->settings->attempt_timeout_ms,
				  &next, e);
	if (r < 0)
		return r;
	if (!ip_equal(&next.address.addr, &address)) {
		(void)dhcp_client_release(&proc->client, &next, NULL);
		return dhcp_client_report_other_address(&next.address.addr, e);
	}
	enter_dhcp_bound_state(proc, &next);
	if (proc->snapshot)
		r = dhcp_address_restore(proc->request.ifname, proc->snapshot, e);
	else
		r = 0;
	json_decref(MOVE_PTR(proc->snapshot));

	return r;
}

/*
 * The namespace is opened each time: an open descriptor would keep it alive.  @fn: NULL only checks
 * that it exists.
 */
static int run_in_container_netns(struct lease_process *proc, int (*fn)(void *k, struct err *e),
				  struct err *e)
{
	char path[PATH_MAX];
	AUTO_FD int fd = -1;
	uint64_t cookie;
	int r;

	snprintf(path, sizeof(path), "%s%s", proc->settings->netns_path_prefix,
		 proc->request.netns);
	fd = netns_open(path, e);
	if (fd < 0)
		return fd;
	r = netns_cookie(fd, &cookie, e);
	if (r < 0)
		return r;
	/* A path such as /proc/PID/ns/net may by now be another process's, or the host's. */
	if (proc->cookie && cookie && cookie != proc->cookie)
		return err_msg(
			e, ENOENT,
			"the container's namespace is gone: %s now refers to a different one",
			path);
	proc->cookie = cookie ?: proc->cookie;

	if (!fn)
		return 0;
	return netns_run_inside(fd, fn, proc, e);
}

/* ---- responding to ADD ----------------------------------------------------- */

static int send_lease_result(const struct lease_process *proc, int conn, struct err *e)
{
	const struct dhcp_lease *l = &proc->lease;
	const struct cni_ip ip = { .iface_index = -1, .address = l->address, .gateway = l->router };
	struct cni_result res = { 0 };
	AUTO_JSON json_t *answer = json_object();
	json_t *result = NULL;
	char text[IP_STRLEN];
	int r;

	cni_result_add_ip(&res, &ip);
	for (size_t i = 0; i < l->n_routes; i++) {
		struct cni_route route = { .dst = l->routes[i].dst,
					   .gw = l->routes[i].gw,
					   .priority = proc->request.route_metric,
					   .scope = -1 };

		cni_result_add_route(&res, &route);
	}
	for (size_t i = 0; i < l->n_dns; i++)
		cni_dns_append_string(&res.dns.nameservers, ip_str(&l->dns[i], text));
	if (*l->domain)
		res.dns.domain = xstrdup(l->domain);
	r = cni_result_to_json(&res, CNI_1_1_0, &result, e);
	cni_result_clear(&res);
	if (r < 0)
		return r;
	(void)json_object_set_new(answer, "result", result);

	return dhcp_rpc_send(conn, answer, e);
}

static int acquire_lease_and_respond(struct lease_process *proc, int conn, struct err *e)
{
	int r = run_in_container_netns(proc, acquire_initial_lease, e);

	if (r < 0)
		return r;
	r = save_lease_file(proc, e);
	if (r == 0)
		r = send_lease_result(proc, conn, e);
	/* A caller that got no response will not use the address. */
	if (r < 0) {
		(void)run_in_container_netns(proc, release_dhcp_lease, NULL);
		remove(proc->file);
	}

	return r;
}

static int64_t get_saved_time(const struct lease_process *proc, const char *key)
{
	return MAX(json_int(proc->doc, key), 0);
}

/* Resume a lease of an earlier daemon, in the state that its timers give. */
static int resume_saved_lease(struct lease_process *proc, struct err *e)
{
	const char *server = json_text_or(proc->doc, "server", NULL);

	if (ip_parse(proc->request.previous_address, &proc->lease.address.addr) < 0 || !server ||
	    ip_parse(server, &proc->lease.server) < 0)
		return err_msg(e, EINVAL, "%s: not a valid lease file", proc->file);
	proc->expires_at = get_saved_time(proc, "expires");
	proc->renew_at = get_saved_time(proc, "renew");
	proc->rebind_at = get_saved_time(proc, "rebind");
	proc->cookie = (uint64_t)json_int(proc->doc, "cookie");
	if (json_object_get(proc->doc, "lost"))
		err_msg(&proc->loss_reason, EADDRNOTAVAIL, "%s", json_text(proc->doc, "lost"));
	proc->snapshot = json_incref(json_object_get(proc->doc, "withdrawn"));

	return 0;
}

/* ---- renewal loop ---------------------------------------------------------- */

static void log_lease_error(const struct lease_process *proc, const struct err *e)
{
	char text[IP_STRLEN] = "";

	if (ip_is_set(&proc->lease.address.addr))
		ip_str(&proc->lease.address.addr, text);
	fprintf(stderr, "dhcp: %s %s of %s: %s\n", proc->request.ifname, text,
		proc->request.container_id, e->msg);
}

/* Sleep until dhcp_now_ms() reaches @when.  Return: the signal that interrupted it, or 0. */
static uint32_t sleep_until(const struct lease_process *proc, int64_t when)
{
	/* All zeros would disarm the timer. */
	const struct itimerspec timer = { .it_value = {
						  .tv_sec = (time_t)MIN(when / 1000, INT32_MAX),
						  .tv_nsec = (long)(when % 1000) * 1000000 + 1 } };
	struct pollfd fds[] = { { .fd = proc->client.cancel_fd, .events = POLLIN },
				{ .fd = proc->timer_fd, .events = POLLIN } };
	struct signalfd_siginfo info;

	timerfd_settime(proc->timer_fd, TFD_TIMER_ABSTIME, &timer, NULL);
	(void)TEMP_FAILURE_RETRY(poll(fds, ARRAY_SIZE(fds), -1));

	if (read(proc->client.cancel_fd, &info, sizeof(info)) == sizeof(info))
		return info.ssi_signo;
	return 0;
}

/* One transition of RFC 2131, figure 5. */
static int advance_lease_state(struct lease_process *proc, struct err *e)
{
	int r;

	if (!proc->loss_reason.msg[0] && dhcp_now_ms() >= proc->expires_at) {
		err_msg(&proc->loss_reason, ETIMEDOUT, "the lease has expired");
		log_lease_error(proc, &proc->loss_reason);
	}
	if (!proc->loss_reason.msg[0]) {
		r = run_in_container_netns(proc, renew_dhcp_lease, e);
		if (r != -EADDRNOTAVAIL)
			return r;
		proc->loss_reason = *e;
		log_lease_error(proc, e);
	}
	r = run_in_container_netns(proc, reacquire_lost_lease, e);
	if (r < 0 && r != -ECANCELED && proc->loss_reason.msg[0])
		proc->loss_reason = *e;

	return r;
}

/*
 * When to act after advance_lease_state() gave @r.  A failed renewal is repeated after half the time
 * that is left until T2, and a failed rebinding after half the time until the expiry.
 */
static int64_t next_dhcp_attempt_time(const struct lease_process *proc, int r)
{
	const int64_t now = dhcp_now_ms();
	const int64_t limit = proc->rebind_at > proc->attempted_at
				      ? MIN(proc->rebind_at, proc->expires_at)
				      : proc->expires_at;

	if (proc->loss_reason.msg[0]) {
		if (r == -ETIMEDOUT || r == -EADDRNOTAVAIL)
			return now + MIN(proc->settings->attempt_timeout_ms,
					 proc->settings->max_backoff_ms);
		return now + RETRY_MS;
	}
	if (r == 0 || proc->renew_at > now)
		return MIN(MAX(proc->renew_at, proc->attempted_at + 1000), proc->expires_at);

	return MIN(now + MAX(RETRY_MS, (limit - now) / 2), limit);
}

static int run_dhcp_renewal_loop(struct lease_process *proc)
{
	struct err last = { 0 };
	int64_t when = proc->loss_reason.msg[0] ? 0 : next_dhcp_attempt_time(proc, 0);
	uint32_t signal;

	/* The container of a resumed lease may have ended while no daemon ran. */
	if (netns_is_gone(run_in_container_netns(proc, NULL, NULL))) {
		remove(proc->file);
		return 0;
	}
	while ((signal = sleep_until(proc, when)) == 0) {
		struct err e = { 0 };
		int r;

		proc->attempted_at = dhcp_now_ms();
		r = advance_lease_state(proc, &e);
		if (r == -ECANCELED) /* the signal is still pending */
			continue;
		if (netns_is_gone(r)) {
			remove(proc->file);
			return 0;
		}
		if (r < 0 && strcmp(e.msg, last.msg) != 0)
			log_lease_error(proc, &e);
		last = e;
		(void)save_lease_file(proc, NULL);
		when = next_dhcp_attempt_time(proc, r);
	}
	if (signal == SIGUSR1) {
		if (!proc->loss_reason.msg[0])
			(void)run_in_container_netns(proc, release_dhcp_lease, NULL);
		remove(proc->file);
	}

	return 0;
}

/* The daemon has blocked these signals. */
static int open_signal_and_timer_fds(struct lease_process *proc, struct err *e)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGUSR1);
	proc->client.cancel_fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	if (proc->client.cancel_fd < 0)
		return err_sys(e, errno, "wait for signals");
	proc->timer_fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);

	if (proc->timer_fd < 0)
		return err_sys(e, errno, "create the timer of a lease");
	return 0;
}

int dhcp_lease_process_run(const struct dhcp_options *o, json_t *doc, int conn, const char *file)
{
	struct lease_process proc = { .settings = o, .doc = doc, .file = file };
	struct err e = { 0 };
	int r = dhcp_rpc_decode_request(doc, &proc.request, &e);

	proc.client = (struct dhcp_client){
		.ifname = proc.request.ifname,
		.encoded_options = proc.encoded_options,
		.requested_options = proc.requested_option_codes,
		.sets_broadcast_flag = o->sets_broadcast_flag,
		.attempt_timeout_ms = o->attempt_timeout_ms,
		.max_backoff_ms = o->max_backoff_ms,
		.plugin_conn_fd = conn,
	};
	if (r == 0)
		r = open_signal_and_timer_fds(&proc, &e);
	if (r == 0)
		r = build_dhcp_options(&proc, &e);
	if (r == 0) {
		if (conn >= 0)
			r = acquire_lease_and_respond(&proc, conn, &e);
		else
			r = resume_saved_lease(&proc, &e);
	}
	if (r < 0) {
		AUTO_JSON json_t *answer = json_pack("{s:s}", "error", e.msg);

		log_lease_error(&proc, &e);
		if (conn >= 0)
			(void)dhcp_rpc_send(conn, answer, NULL);
		return 1;
	}
	if (conn >= 0)
		close(conn);
	proc.client.plugin_conn_fd = -1;

	return run_dhcp_renewal_loop(&proc);
}
