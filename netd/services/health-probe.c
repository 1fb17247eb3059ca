/* SPDX-License-Identifier: GPL-2.0-or-later */
/* health-probe - see health-probe.h */
#include "netd/services/health-probe.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "netd/loop/sockaddr.h"

#define STATUS_LINE_MIN (sizeof("HTTP/1.1 200") - 1)

int health_probe_parse_http_status(const char *text, size_t len)
{
	static const char form[] = "HTTP/1.";
	const char *code = text + sizeof(form) + 1;

	if (memcmp(text, form, len < sizeof(form) - 1 ? len : sizeof(form) - 1) != 0)
		return -EBADMSG;
	if (len < STATUS_LINE_MIN)
		return -EAGAIN;
	if (code[-1] != ' ' || code[0] < '1' || code[0] > '5' || code[1] < '0' || code[1] > '9' ||
	    code[2] < '0' || code[2] > '9')
		return -EBADMSG;

	return (code[0] - '0') * 100 + (code[1] - '0') * 10 + (code[2] - '0');
}

/* ---- completion ------------------------------------------------------------ */

void health_probe_cancel(struct health_probe *probe)
{
	ev_io_stop(probe->loop, &probe->io);
	ev_timer_stop(probe->loop, &probe->timer);
	close(probe->fd);
}

static void finish_health_probe(struct health_probe *probe, const char *why)
{
	health_probe_cancel(probe);
	probe->done(probe, why);
}

static void finish_probe_with_http_status(struct health_probe *probe)
{
	char why[32];

	snprintf(why, sizeof(why), "HTTP status %d", probe->http_status);
	finish_health_probe(probe,
			    probe->http_status >= 200 && probe->http_status <= 399 ? NULL : why);
}

static void on_health_probe_timeout(struct ev_loop *, ev_timer *t, int)
{
	struct health_probe *probe = t->data;

	if (probe->http_status > 0)
		finish_probe_with_http_status(probe);
	else
		finish_health_probe(probe, "the check timed out");
}

/* ---- HTTP ------------------------------------------------------------------ */

static void send_http_request(struct health_probe *probe)
{
	char text[SERVICE_HEALTH_PATH + SERVICE_HEALTH_HOST + 128], ip[IP_STRLEN];
	bool v6 = probe->ip.family == AF_INET6;
	int len = snprintf(text, sizeof(text),
			   "GET %s HTTP/1.1\r\nHost: %s%s%s\r\nUser-Agent: heddle-health\r\n"
			   "Accept: */*\r\nConnection: close\r\n\r\n",
			   probe->config->path, v6 && !*probe->config->http_host_header ? "[" : "",
			   *probe->config->http_host_header ? probe->config->http_host_header
							    : ip_str(&probe->ip, ip),
			   v6 && !*probe->config->http_host_header ? "]" : "");

	/* The send buffer is empty, so the whole request fits. */
	if (send(probe->fd, text, (size_t)len, MSG_NOSIGNAL) != len) {
		finish_health_probe(probe, "cannot send the HTTP request");
		return;
	}
	ev_io_stop(probe->loop, &probe->io);
	ev_io_set(&probe->io, probe->fd, EV_READ);
	ev_io_start(probe->loop, &probe->io);
}

static void read_http_response(struct health_probe *probe)
{
	char text[4096];
	ssize_t n = recv(probe->fd, text, sizeof(text), 0);
	size_t len = n > 0 ? (size_t)n : 0,
	       space_left = sizeof(probe->response) - probe->response_len;

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (len > 0 && probe->http_status <= 0) {
		space_left = len < space_left ? len : space_left;
		memcpy(probe->response + probe->response_len, text, space_left);
		probe->response_len += space_left;
		probe->http_status =
			health_probe_parse_http_status(probe->response, probe->response_len);
	}
	if (probe->http_status == -EBADMSG) {
		finish_health_probe(probe, "the response is not HTTP");
		return;
	}
	probe->bytes_read += len;
	if (len > 0 && probe->bytes_read < HEALTH_PROBE_READ_MAX)
		return;
	if (probe->http_status > 0)
		finish_probe_with_http_status(probe);
	else
		finish_health_probe(probe, "connection closed without a response");
}

/* ---- the connection ------------------------------------------------------------------ */

static void on_health_probe_io(struct ev_loop *, ev_io *io, int events)
{
	struct health_probe *probe = io->data;
	socklen_t len = sizeof(int);
	int error = 0;

	if (events & EV_READ) {
		read_http_response(probe);
		return;
	}
	if (getsockopt(probe->fd, SOL_SOCKET, SO_ERROR, &error, &len) < 0)
		error = errno;
	if (error)
		finish_health_probe(probe, strerror(error));
	else if (probe->config->type == SERVICE_HEALTH_HTTP)
		send_http_request(probe);
	else
		finish_health_probe(probe, NULL);
}

int health_probe_start(struct health_probe *probe, struct ev_loop *loop,
		       const struct service_health *config, const struct ip_addr *ip,
		       const char *bind_ifname)
{
	AUTO_FD int fd =
		socket(ip->family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_TCP);
	const struct node_addr target = { *ip, (uint16_t)config->port };
	struct sockaddr_storage to;

	if (fd < 0)
		return -errno;
	*probe = (struct health_probe){
		.done = probe->done, .loop = loop, .config = config, .ip = *ip
	};
	/* Without the privilege to bind to a device, the routing table decides. */
	(void)setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, bind_ifname,
			 (socklen_t)strlen(bind_ifname));
	if (connect(fd, (struct sockaddr *)&to, node_addr_to_sockaddr(&target, &to)) < 0 &&
	    errno != EINPROGRESS)
		return -errno;
	probe->fd = MOVE_FD(fd);
	ev_io_init(&probe->io, on_health_probe_io, probe->fd, EV_WRITE);
	ev_timer_init(&probe->timer, on_health_probe_timeout, config->timeout_ms / 1000., 0.);
	probe->io.data = probe->timer.data = probe;
	ev_io_start(loop, &probe->io);
	ev_timer_start(loop, &probe->timer);

	return 0;
}
