/* SPDX-License-Identifier: GPL-2.0-or-later */
/* error - see error.h */
#include "lib/cni/error.h"

#include <errno.h>
#include <stdint.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"

/*
 * Make a JSON string from text that may be invalid UTF-8: truncated, or from a file or the
 * environment.
 */
static json_t *sanitized_json_string(const char *text)
{
	AUTO_FREE char *ascii = NULL;
	json_t *value = json_string(text);

	if (value)
		return value;
	ascii = xstrdup(text);
	for (char *s = ascii; *s; s++) {
		if ((unsigned char)*s >= 0x80)
			*s = '?';
	}

	return json_string(ascii);
}

/* Without an explicit CNI code, EAGAIN maps to CNI_E_AGAIN and the rest to CNI_E_INTERNAL. */
static int cni_code_of_error(const struct err *e)
{
	if (e->cni_code)
		return e->cni_code;

	return e->errnum == EAGAIN ? CNI_E_AGAIN : CNI_E_INTERNAL;
}

void cni_error_to_json(const struct err *e, json_t *obj)
{
	(void)json_object_set_new(obj, "code", json_integer(cni_code_of_error(e)));
	(void)json_object_set_new(obj, "msg", sanitized_json_string(e->msg));
	if (*e->details)
		(void)json_object_set_new(obj, "details", sanitized_json_string(e->details));
}

int cni_error_from_json(const json_t *obj, struct err *e)
{
	const char *msg = json_string_value(json_object_get(obj, "msg"));
	const char *details = json_string_value(json_object_get(obj, "details"));
	const json_int_t number = json_integer_value(json_object_get(obj, "code"));
	const int code = number > 0 && number <= INT32_MAX ? (int)number : CNI_E_INTERNAL;
	int r;

	if (!msg)
		return -EPROTO;
	if (*msg)
		r = err_cni(e, code, "%s", msg);
	else
		r = err_cni(e, code, "error %d, with no message", code);
	if (details && *details)
		err_detail(e, "%s", details);

	return r;
}
