/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * client-loop - create and free a client, and run its libcurl sockets in the event loop
 *
 * Source: libcurl-multi(3), "multi_socket".
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kubernetes/api/private.h"
#include "lib/base/ip.h"
#include "lib/base/memory.h"

/* A socket of libcurl's that the loop watches. */
struct api_socket {
	struct api *api;
	struct api_socket *next, **pprev;
	ev_io io;
};

static void on_curl_socket_ready(struct ev_loop *, ev_io *w, int events)
{
	struct api_socket *s = w->data;
	struct api *a = s->api;
	int running, what = ((events & EV_READ) ? CURL_CSELECT_IN : 0) |
			    ((events & EV_WRITE) ? CURL_CSELECT_OUT : 0);

	curl_multi_socket_action(a->multi, w->fd, what, &running);
	dispatch_curl_transfer_events(a);
}

static void on_curl_timeout(struct ev_loop *, ev_timer *w, int)
{
	struct api *a = w->data;
	int running;

	curl_multi_socket_action(a->multi, CURL_SOCKET_TIMEOUT, 0, &running);
	dispatch_curl_transfer_events(a);
}

static int set_curl_timer(CURLM *, long ms, void *ctx)
{
	struct api *a = ctx;

	ev_timer_stop(a->loop, &a->timer);
	if (ms >= 0) {
		ev_now_update(a->loop);
		ev_timer_set(&a->timer, (double)ms / 1000., 0.);
		ev_timer_start(a->loop, &a->timer);
	}

	return 0;
}

static void unwatch_curl_socket(struct api_socket *s)
{
	ev_io_stop(s->api->loop, &s->io);
	*s->pprev = s->next;
	if (s->next)
		s->next->pprev = s->pprev;
	free(s);
}

static int watch_curl_socket(CURL *, curl_socket_t fd, int what, void *ctx, void *socket_data)
{
	struct api *a = ctx;
	struct api_socket *s = socket_data;
	int events = ((what & CURL_POLL_IN) ? EV_READ : 0) |
		     ((what & CURL_POLL_OUT) ? EV_WRITE : 0);

	if (what == CURL_POLL_REMOVE) {
		if (s)
			unwatch_curl_socket(s);
		return 0;
	}
	if (!s) {
		s = xcalloc(1, sizeof(*s));
		s->api = a;
		s->next = a->sockets;
		s->pprev = &a->sockets;
		if (s->next)
			s->next->pprev = &s->next;
		a->sockets = s;
		ev_io_init(&s->io, on_curl_socket_ready, fd, EV_NONE);
		s->io.data = s;
		curl_multi_assign(a->multi, fd, s);
	}
	ev_io_stop(a->loop, &s->io);
	ev_io_set(&s->io, fd, events);
	ev_io_start(a->loop, &s->io);

	return 0;
}

/* Whether NO_PROXY has a range with the IPv6 address of @url, which libcurl 7.88 ignores. */
static bool is_in_no_proxy_range(const char *url)
{
	const char *list = getenv("no_proxy"), *host = strchr(url, '[');
	char text[IP_NET_STRLEN];
	struct ip_addr server;
	struct ip_net range;

	if (!list || !*list)
		list = getenv("NO_PROXY");
	if (!list || !host)
		return false;
	snprintf(text, sizeof(text), "%.*s", (int)strcspn(host + 1, "]"), host + 1);
	if (ip_parse(text, &server) < 0)
		return false;
	for (size_t len; *list; list += len + !!list[len]) {
		len = strcspn(list, ", ");
		snprintf(text, sizeof(text), "%.*s", (int)len, list);
		if (ip_net_parse(text, &range) == 0 && ip_net_contains(&range, &server))
			return true;
	}

	return false;
}

int api_client_new(struct ev_loop *loop, const struct api_server *server, struct api **ret,
		   struct err *e)
{
	struct api *a;

	if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
		return err_msg(e, ENOSYS, "cannot initialize libcurl");
	a = xcalloc(1, sizeof(*a));
	a->loop = loop;
	a->url = xstrdup(server->url);
	a->skips_proxy = is_in_no_proxy_range(a->url);
	a->token_file = server->token_file ? xstrdup(server->token_file) : NULL;
	a->ca_file = server->ca_file ? xstrdup(server->ca_file) : NULL;
	a->multi = xcheck_alloc(curl_multi_init());
	ev_timer_init(&a->timer, on_curl_timeout, 0., 0.);
	a->timer.data = a;
	curl_multi_setopt(a->multi, CURLMOPT_SOCKETFUNCTION, watch_curl_socket);
	curl_multi_setopt(a->multi, CURLMOPT_SOCKETDATA, a);
	curl_multi_setopt(a->multi, CURLMOPT_TIMERFUNCTION, set_curl_timer);
	curl_multi_setopt(a->multi, CURLMOPT_TIMERDATA, a);
	*ret = a;

	return 0;
}

void api_client_free(struct api *a)
{
	if (!a)
		return;
	api_free_watches(a);
	while (a->transfers)
		api_cancel_request(a->transfers);
	curl_multi_cleanup(a->multi);
	while (a->sockets)
		unwatch_curl_socket(a->sockets);
	ev_timer_stop(a->loop, &a->timer);
	curl_global_cleanup();
	free(a->url);
	free(a->token_file);
	free(a->ca_file);
	free(a);
}
