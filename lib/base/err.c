/* SPDX-License-Identifier: GPL-2.0-or-later */
/* err - see err.h */
#include "lib/base/err.h"

#include <errno.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/text.h"

#define ELLIPSIS  "..."
#define WORD_MAX  160 /* bytes kept of each word in an overlong message */
#define TAIL_KEPT 400 /* bytes kept at its end, where the reason is */

static bool is_utf8_continuation(char c)
{
	return ((unsigned char)c & 0xc0) == 0x80;
}

/* Replaces text[from..to) by an ellipsis, without splitting a character.  Return: the byte after it. */
static char *elide_text_range(char *text, size_t from, size_t to)
{
	while (from > 0 && is_utf8_continuation(text[from]))
		from--;
	while (is_utf8_continuation(text[to]))
		to++;
	memmove(text + from + strlen(ELLIPSIS), text + to, strlen(text + to) + 1);

	return mempcpy(text + from, ELLIPSIS, strlen(ELLIPSIS));
}

/* Makes @text fit into @size bytes: long words lose their middle first, and then the text does. */
static void shorten_error_message(char *text, size_t size)
{
	for (char *word = text; *word; word += strspn(word, " ")) {
		const size_t len = strcspn(word, " ");

		if (len > WORD_MAX + strlen(ELLIPSIS))
			word = elide_text_range(word, WORD_MAX / 2, len - WORD_MAX / 2);
		word += strcspn(word, " ");
	}
	if (strlen(text) >= size)
		(void)elide_text_range(text, size - 1 - strlen(ELLIPSIS) - TAIL_KEPT,
				       strlen(text) - TAIL_KEPT);
}

/* Sets the message to @fmt, followed by ": " and @reason unless that is NULL. */
static void set_error_message(struct err *e, const char *reason, const char *fmt, va_list ap)
{
	const size_t extra = reason ? strlen(reason) + 2 : 0;
	char *text = e->msg, *full_text = NULL;
	size_t size = sizeof(e->msg), len;
	va_list ap_copy;
	int n;

	va_copy(ap_copy, ap);
	n = vsnprintf(text, size, fmt, ap);
	/* If malloc() fails, the message is simply truncated. */
	if (n >= 0 && (size_t)n + extra >= size) {
		full_text = malloc((size_t)n + extra + 1);
		if (full_text) {
			text = full_text;
			size = (size_t)n + extra + 1;
			vsnprintf(text, size, fmt, ap_copy);
		}
	}
	va_end(ap_copy);
	len = strlen(text);
	if (reason)
		snprintf(text + len, size - len, ": %s", reason);
	if (!full_text)
		return;
	shorten_error_message(full_text, sizeof(e->msg));
	snprintf(e->msg, sizeof(e->msg), "%s", full_text);
	free(full_text);
}

static void err_set(struct err *e, int errnum, int cni_code, const char *reason, const char *fmt,
		    va_list ap)
{
	e->errnum = errnum;
	e->cni_code = cni_code;
	e->details[0] = '\0';
	set_error_message(e, reason, fmt, ap);
}

int err_sys(struct err *e, int errnum, const char *fmt, ...)
{
	/* strerror() does not say which limit a name or path exceeds. */
	static const char too_long[] = "the name is too long: the limit is 255 bytes for a file "
				       "name, 4095 for a path and 107 for a socket path";
	va_list ap;

	if (errnum == 0)
		errnum = EIO;
	if (!e)
		return -errnum;

	va_start(ap, fmt);
	err_set(e, errnum, 0, errnum == ENAMETOOLONG ? too_long : strerror(errnum), fmt, ap);
	va_end(ap);

	return -errnum;
}

int err_msg(struct err *e, int errnum, const char *fmt, ...)
{
	va_list ap;

	if (!e)
		return -errnum;

	va_start(ap, fmt);
	err_set(e, errnum, 0, NULL, fmt, ap);
	va_end(ap);

	return -errnum;
}

static int cni_code_to_errno(int cni_code)
{
	switch (cni_code) {
	case CNI_E_AGAIN:
		return EAGAIN;
	case CNI_E_IO:
		return EIO;
	case CNI_E_CHECK:
		return ESTALE;
	case CNI_E_UNAVAILABLE:
	case CNI_E_LIMITED:
		return EBUSY;
	default:
		return EINVAL;
	}
}

int err_cni(struct err *e, int cni_code, const char *fmt, ...)
{
	va_list ap;

	if (!e)
		return -cni_code_to_errno(cni_code);

	va_start(ap, fmt);
	err_set(e, cni_code_to_errno(cni_code), cni_code, NULL, fmt, ap);
	va_end(ap);

	return -cni_code_to_errno(cni_code);
}

int err_wrap(struct err *e, int r, const char *fmt, ...)
{
	char inner[sizeof(e->msg)];
	va_list ap;

	if (!e)
		return r;

	memcpy(inner, e->msg, sizeof(inner));
	va_start(ap, fmt);
	set_error_message(e, inner, fmt, ap);
	va_end(ap);

	return r;
}

void err_detail(struct err *e, const char *fmt, ...)
{
	va_list ap;

	if (!e)
		return;

	va_start(ap, fmt);
	text_vappend(e->details, sizeof(e->details), "; ", fmt, ap);
	va_end(ap);
}

int err_keep_first(int first, struct err *e, int r, const struct err *step_error)
{
	if (r >= 0)
		return first;
	if (first >= 0) {
		if (e)
			*e = *step_error;
		return r;
	}
	err_detail(e, "%s", step_error->msg);

	return first;
}
