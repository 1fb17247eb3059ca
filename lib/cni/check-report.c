/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-report - collect the differences that CHECK finds; see cni.h */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "lib/cni/cni.h"

int cni_check_report_mismatch(struct err *e, const char *fmt, ...)
{
	char text[1024];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	if (e && e->cni_code != CNI_E_CHECK)
		(void)err_cni(e, CNI_E_CHECK, "%s", text);
	err_detail(e, "%s", text);

	return -ESTALE;
}

int cni_check_merge_error(struct err *e, int r, const struct err *step)
{
	if (r == -ESTALE)
		return cni_check_report_mismatch(e, "%s",
						 *step->details ? step->details : step->msg);
	if (r < 0 && e)
		*e = *step;

	return r;
}
