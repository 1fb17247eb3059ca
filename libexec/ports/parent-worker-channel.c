/* SPDX-License-Identifier: GPL-2.0-or-later */
/* parent-worker-channel - pass messages and descriptors between parent and worker; see ports.h */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "libexec/ports/ports.h"

int channel_send_message(int channel, const struct message *m)
{
	const size_t len = (size_t)((m->fds[0] >= 0) + (m->fds[1] >= 0)) * sizeof(int);
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(m->fds))] = { 0 };
	struct message copy = *m;
	struct iovec iov = { &copy, offsetof(struct message, fds) };
	struct msghdr msg = { .msg_iov = &iov, .msg_iovlen = 1 };

	if (len > 0) {
		struct cmsghdr *c = (void *)control;

		*c = (struct cmsghdr){ CMSG_LEN(len), SOL_SOCKET, SCM_RIGHTS };
		memcpy(CMSG_DATA(c), m->fds, len);
		msg.msg_control = control;
		msg.msg_controllen = CMSG_SPACE(len);
	}

	return TEMP_FAILURE_RETRY(sendmsg(channel, &msg, MSG_NOSIGNAL)) < 0 ? -errno : 0;
}

int channel_receive_message(int channel, struct message *ret)
{
	struct message m = { .fds = { -1, -1 } };
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(m.fds))];
	struct iovec iov = { &m, offsetof(struct message, fds) };
	struct msghdr msg = { NULL, 0, &iov, 1, control, sizeof(control) };
	const ssize_t n = TEMP_FAILURE_RETRY(recvmsg(channel, &msg, MSG_CMSG_CLOEXEC));
	const struct cmsghdr *c = n < 0 ? NULL : CMSG_FIRSTHDR(&msg);

	if (n < 0)
		return errno == ECONNRESET ? -EPIPE : -errno;
	if (c && c->cmsg_type == SCM_RIGHTS && c->cmsg_len <= CMSG_LEN(sizeof(m.fds)))
		memcpy(m.fds, CMSG_DATA(c), c->cmsg_len - CMSG_LEN(0));
	if ((size_t)n != iov.iov_len || msg.msg_flags & (MSG_TRUNC | MSG_CTRUNC)) {
		message_close_fds(&m);
		if (n == 0)
			return -EPIPE;
		return (msg.msg_flags & MSG_CTRUNC) ? -EMFILE : -EPROTO;
	}
	*ret = m;

	return 0;
}

void message_close_fds(struct message *m)
{
	for (size_t i = 0; i < 2; i++) {
		if (m->fds[i] >= 0)
			close(m->fds[i]);
		m->fds[i] = -1;
	}
}

static int send_request(const struct flow *f, enum message_kind kind)
{
	const struct message m = {
		.kind = kind, .result = f->user, .id = f->id, .fds = { -1, -1 }
	};

	return channel_send_message(f->worker->parent_channel, &m);
}

/* The result of the message is also that of receiving it. */
static struct message receive_response(const struct worker *w)
{
	struct message m;
	const int r = channel_receive_message(w->parent_channel, &m);

	if (r < 0)
		return (struct message){ .result = r };
	return m;
}

static int apply_response(struct flow *f, const struct message *m)
{
	if (m->result < 0)
		return m->result;
	f->id.container_addr = m->id.container_addr;
	f->user = m->result;

	return m->kind == MESSAGE_CONNECT ? m->fds[0] : 0;
}

int worker_request_from_parent(struct flow *f, enum message_kind kind)
{
	struct worker *w = f->worker;
	const int r = send_request(f, kind);
	struct message m;

	if (r < 0)
		return r;
	if (w->connect.is_under_way && !w->connect.has_response) {
		w->connect.response = receive_response(w);
		w->connect.has_response = true;
		ev_feed_event(w->loop, &w->channel_io, EV_READ);
	}
	m = receive_response(w);

	return apply_response(f, &m);
}

void worker_report_closed(const struct flow *f)
{
	(void)send_request(f, MESSAGE_CLOSED);
}

int worker_begin_connect(struct flow *f)
{
	const int r = send_request(f, MESSAGE_CONNECT);

	f->worker->connect.is_under_way = r == 0;

	return r;
}

int worker_finish_connect(struct flow *f)
{
	struct worker *w = f->worker;

	if (!w->connect.has_response)
		w->connect.response = receive_response(w);
	w->connect.is_under_way = w->connect.has_response = false;

	return apply_response(f, &w->connect.response);
}
