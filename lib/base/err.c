/* SPDX-License-Identifier: GPL-2.0-or-later */
/* err - see err.h.  Texts that do not fit are cut at the end, context first. */
#include "lib/base/err.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/text.h"

static void err_set(struct err *e, int sys, int cni, const char *fmt, va_list ap)
{
	e->sys = sys;
	e->cni = cni;
	e->details[0] = '\0';
	vsnprintf(e->msg, sizeof(e->msg), fmt, ap);
}

int err_sys(struct err *e, int sys, const char *fmt, ...)
{
	va_list ap;
	size_t len;

	if (sys == 0)
		sys = EIO;
	if (!e)
		return -sys;

	va_start(ap, fmt);
	err_set(e, sys, 0, fmt, ap);
	va_end(ap);
	len = strlen(e->msg);
	/* strerror() lacks the limit that a name or path breaks. */
	snprintf(e->msg + len, sizeof(e->msg) - len, ": %s",
		 sys == ENAMETOOLONG
			 ? "the name is too long: a file's has at most 255 bytes, a path 4095, and "
			   "that of a socket 107"
			 : strerror(sys));

	return -sys;
}

int err_say(struct err *e, int sys, const char *fmt, ...)
{
	va_list ap;

	if (!e)
		return -sys;

	va_start(ap, fmt);
	err_set(e, sys, 0, fmt, ap);
	va_end(ap);

	return -sys;
}

static int err_errno_of(int cni)
{
	switch (cni) {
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

int err_cni(struct err *e, int cni, const char *fmt, ...)
{
	va_list ap;

	if (!e)
		return -err_errno_of(cni);

	va_start(ap, fmt);
	err_set(e, err_errno_of(cni), cni, fmt, ap);
	va_end(ap);

	return -err_errno_of(cni);
}

int err_wrap(struct err *e, int r, const char *fmt, ...)
{
	char inner[sizeof(e->msg)];
	va_list ap;
	size_t len;

	if (!e)
		return r;

	memcpy(inner, e->msg, sizeof(inner));
	va_start(ap, fmt);
	vsnprintf(e->msg, sizeof(e->msg), fmt, ap);
	va_end(ap);
	len = strlen(e->msg);
	snprintf(e->msg + len, sizeof(e->msg) - len, ": %s", inner);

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

int err_keep(int first, struct err *e, int r, const struct err *next)
{
	if (r >= 0)
		return first;
	if (first >= 0) {
		if (e)
			*e = *next;
		return r;
	}
	err_detail(e, "%s", next->msg);

	return first;
}
