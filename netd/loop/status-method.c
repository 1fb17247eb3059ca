/* SPDX-License-Identifier: GPL-2.0-or-later */
/* status-method - see status-method.h */
#include "netd/loop/status-method.h"

#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/version.h"
#include "netd/loop/control-server.h"

struct section {
	struct section *next;
	const char *name;
	json_t *(*fn)(void *ctx);
	void *ctx;
};

struct status {
	time_t started_at;
	const char *(*get_not_ready_reason)(void *ctx);
	void *ctx;
	struct section *first, **last;
};

static void handle_status_call(void *ctx, struct control_call *call, const struct jnode *)
{
	const struct status *s = ctx;
	const char *why = s->get_not_ready_reason(s->ctx);
	json_t *doc = json_pack("{s:s, s:i, s:I, s:b}", "version", heddle_version, "pid",
				(int)getpid(), "since", (json_int_t)s->started_at, "ready", !why);

	if (why)
		json_object_set_new(doc, "why", json_string(why));
	for (const struct section *section = s->first; section; section = section->next)
		json_object_set_new(doc, section->name, section->fn(section->ctx));
	control_reply(call, doc);
}

static const struct control_method methods[] = {
	{ "status", handle_status_call },
	{ NULL },
};

struct status *status_reporter_new(struct control *c, const char *(*why)(void *ctx), void *ctx)
{
	struct status *s = xcalloc(1, sizeof(*s));

	s->started_at = time(NULL);
	s->get_not_ready_reason = why;
	s->ctx = ctx;
	s->last = &s->first;
	control_register_methods(c, methods, s);

	return s;
}

void status_reporter_free(struct status *s)
{
	if (!s)
		return;
	while (s->first) {
		struct section *section = s->first;

		s->first = section->next;
		free(section);
	}
	free(s);
}

void status_register_section(struct status *s, const char *name, json_t *(*fn)(void *ctx),
			     void *ctx)
{
	struct section *section = xmalloc(sizeof(*section));

	*section = (struct section){ .name = name, .fn = fn, .ctx = ctx };
	*s->last = section;
	s->last = &section->next;
}
