/* SPDX-License-Identifier: GPL-2.0-or-later */
/* confined-client - see confined-client.h */
#include "plugins/dhcp/confined-client.h"

#include <errno.h>
#include <linux/capability.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/confine.h"
#include "lib/base/err.h"
#include "lib/kernel/proc-walk.h"

#define ERRNO_MAX 4095

struct exchange {
	const struct ip_addr *requested_ip; /* NULL: renew */
	int timeout_ms;			    /* of acquiring */
	bool rebind;			    /* of renewing, as is @deadline_ms */
	int64_t deadline_ms;
};

struct exchange_result {
	int status;
	struct dhcp_lease lease;
	char msg[sizeof((struct err){ 0 }.msg)];
};

static const struct confinement client_confinement = {
	.name = PROC_NAME_DHCP_CLIENT,
	.kept_capabilities = 1U << CAP_NET_RAW | 1U << CAP_NET_BIND_SERVICE,
	.syscall_groups = SYSCALLS_IPV4 | SYSCALLS_PACKET | SYSCALLS_BIND,
};

/* The exchange is cancelled when the parent closes @channel. */
[[noreturn]] static void run_child(struct dhcp_client c, const struct exchange *exchange,
				   const struct dhcp_lease *lease, int channel)
{
	struct exchange_result result = { .lease = *lease };
	struct err e = { 0 };

	(void)prctl(PR_SET_NAME, client_confinement.name);
	c.cancel_fd = confine_close_other_fds(channel);
	c.plugin_conn_fd = -1;
	if (c.cancel_fd < 0)
		_exit(1);
	result.status = confine_process(&client_confinement, &e);
	if (result.status == 0 && exchange->requested_ip)
		result.status = dhcp_client_acquire(&c, exchange->requested_ip,
						    exchange->timeout_ms, &result.lease, &e);
	else if (result.status == 0)
		result.status = dhcp_client_renew(&c, &result.lease, exchange->rebind,
						  exchange->deadline_ms, &e);
	memcpy(result.msg, e.msg, sizeof(result.msg));
	_exit(send(c.cancel_fd, &result, sizeof(result), MSG_NOSIGNAL) < 0);
}

static bool is_ipv4_or_unset(const struct ip_addr *ip)
{
	return ip->family == AF_INET || ip->family == 0;
}

static bool is_ipv4_net(const struct ip_net *net)
{
	return net->addr.family == AF_INET && net->len <= ip_bits(AF_INET);
}

static bool is_valid_lease(const struct dhcp_lease *l)
{
	bool ok = is_ipv4_net(&l->address) && is_ipv4_or_unset(&l->server) &&
		  is_ipv4_or_unset(&l->router) && l->n_routes <= DHCP_ROUTES &&
		  l->n_dns <= DHCP_DNS && memchr(l->domain, '\0', sizeof(l->domain)) &&
		  l->start_ms >= 0 && l->start_ms <= dhcp_now_ms();

	for (size_t i = 0; ok && i < l->n_routes; i++)
		ok = is_ipv4_net(&l->routes[i].dst) && is_ipv4_or_unset(&l->routes[i].gw);
	for (size_t i = 0; ok && i < l->n_dns; i++)
		ok = l->dns[i].family == AF_INET;

	return ok;
}

static int receive_result(const struct dhcp_client *c, int channel, struct dhcp_lease *ret,
			  struct err *e)
{
	struct pollfd fds[] = { { .fd = channel, .events = POLLIN },
				{ .fd = c->cancel_fd, .events = POLLIN },
				{ .fd = c->plugin_conn_fd } };
	struct exchange_result result;

	if (TEMP_FAILURE_RETRY(poll(fds, ARRAY_SIZE(fds), -1)) < 0)
		return err_sys(e, errno, "wait for the DHCP client of %s", c->ifname);
	if (!fds[0].revents)
		return dhcp_client_report_cancelled(c, e);
	if (recv(channel, &result, sizeof(result), 0) != sizeof(result) || result.status > 0 ||
	    result.status < -ERRNO_MAX || (result.status == 0 && !is_valid_lease(&result.lease)))
		return err_msg(e, EIO, "the DHCP client of %s ended without a valid result",
			       c->ifname);
	if (result.status < 0)
		return err_msg(e, -result.status, "%.*s", (int)sizeof(result.msg) - 1, result.msg);
	*ret = result.lease;

	return 0;
}

static int run_exchange(const struct dhcp_client *c, const struct exchange *exchange,
			struct dhcp_lease *lease, struct err *e)
{
	int pair[2], r = dhcp_client_bring_up(c, e);
	pid_t child;

	if (r < 0)
		return r;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return err_sys(e, errno, "start the DHCP client of %s", c->ifname);
	child = fork();
	if (child == 0)
		run_child(*c, exchange, lease, pair[1]);
	if (child < 0)
		r = err_sys(e, errno, "start the DHCP client of %s", c->ifname);
	else
		r = 0;
	close(pair[1]);
	if (r == 0)
		r = receive_result(c, pair[0], lease, e);
	close(pair[0]);
	/* The child would keep the namespace alive. */
	if (child > 0) {
		(void)kill(child, SIGKILL);
		(void)TEMP_FAILURE_RETRY(waitpid(child, NULL, 0));
	}

	return r;
}

int dhcp_confined_acquire(const struct dhcp_client *c, const struct ip_addr *wanted, int timeout,
			  struct dhcp_lease *ret, struct err *e)
{
	const struct exchange exchange = { .requested_ip = wanted, .timeout_ms = timeout };
	struct dhcp_lease lease = { 0 };
	const int r = run_exchange(c, &exchange, &lease, e);

	if (r == 0)
		*ret = lease;

	return r;
}

int dhcp_confined_renew(const struct dhcp_client *c, struct dhcp_lease *lease, bool rebind,
			int64_t deadline_ms, struct err *e)
{
	return run_exchange(c, &(struct exchange){ .rebind = rebind, .deadline_ms = deadline_ms },
			    lease, e);
}
