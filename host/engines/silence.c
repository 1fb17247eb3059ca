/* SPDX-License-Identifier: GPL-2.0-or-later */
/* silence - which engine has not answered, and why; see engine.h */
#include <stdarg.h>
#include <stdio.h>

#include "host/engines/private.h"
#include "lib/base/err.h"

static struct silence {
	char reason[256]; /* "": the engine has answered */
	bool is_timeout;
} silences[N_ENGINES];

static bool is_remembering;

void engine_remember_silence(bool remember)
{
	is_remembering = remember;
}

const char *engine_describe_silence(enum engine engine)
{
	return *silences[engine].reason ? silences[engine].reason : NULL;
}

void engine_add_silence_details(struct err *e)
{
	for (size_t i = 0; i < N_ENGINES; i++)
		if (*silences[i].reason)
			err_detail(e, "%s, so it may have this container", silences[i].reason);
}

bool silence_is_remembered(enum engine engine)
{
	return is_remembering && silences[engine].is_timeout;
}

void silence_clear(enum engine engine)
{
	silences[engine] = (struct silence){ 0 };
}

enum engine_reply silence_record(enum engine engine, bool is_timeout, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(silences[engine].reason, sizeof(silences[engine].reason), fmt, ap);
	va_end(ap);
	silences[engine].is_timeout = is_timeout;

	return ENGINE_SILENT;
}
