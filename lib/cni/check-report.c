/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-report - collect the differences that CHECK finds; see cni.h */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/cni/cni.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"

/* @advice: NULL for none.  Return: -ESTALE. */
__attribute__((format(printf, 4, 0))) static int report_difference(struct err *e,
								   enum err_reason reason,
								   const char *advice,
								   const char *fmt, va_list ap)
{
	struct err difference;
	char text[sizeof(e->details)];
	int r;

	vsnprintf(text, sizeof(text), fmt, ap);
	r = err_difference(&difference, reason, "%s", text);
	if (advice)
		r = err_advise(&difference, r, ": ", "%s", advice);

	return cni_check_merge_error(e, r, &difference);
}

int cni_check_report_mismatch(struct err *e, enum err_reason reason, const char *fmt, ...)
{
	va_list ap;
	int r;

	va_start(ap, fmt);
	r = report_difference(e, reason, NULL, fmt, ap);
	va_end(ap);

	return r;
}

int cni_check_report_with_advice(struct err *e, enum err_reason reason, const char *advice,
				 const char *fmt, ...)
{
	va_list ap;
	int r;

	va_start(ap, fmt);
	r = report_difference(e, reason, advice, fmt, ap);
	va_end(ap);

	return r;
}

bool cni_check_get_difference(const struct err *e, size_t i, struct err *ret)
{
	if (i < e->n_lines)
		err_get_line(e, i, ret);
	else if (i == 0)
		*ret = *e;
	else
		return false;

	return true;
}

static bool has_difference(const struct err *e, enum err_reason reason)
{
	for (size_t i = 0; i < e->n_lines; i++)
		if (e->lines[i].reason == reason)
			return true;

	return false;
}

int cni_check_merge_error(struct err *e, int r, const struct err *step)
{
	struct err difference;

	if (r >= 0 || !e)
		return r;
	if (r != -ESTALE) {
		*e = *step;
		return r;
	}
	for (size_t i = 0; cni_check_get_difference(step, i, &difference); i++) {
		if (e->cni_code != CNI_E_CHECK) {
			(void)err_difference(e, difference.reason, "%s",
					     *step->details ? step->details : step->msg);
			err_mark_advice(e, err_get_advice(&difference));
		}
		/* After an upgrade, every part that uses nftables finds the older layout. */
		if (difference.reason != ERR_CHECK_OLDER_LAYOUT ||
		    !has_difference(e, ERR_CHECK_OLDER_LAYOUT))
			err_add_line(e, &difference);
	}

	return r;
}

/*
 * Returns how much of @difference a repair reports.  Advice that interrupts traffic stays, because a
 * repair leaves such a step to the user.
 */
static int measure_reported_text(const struct err *difference)
{
	if (difference->interruption != INTERRUPTION_UNSET)
		return (int)strlen(difference->msg);

	return err_measure_cause(difference);
}

char *cni_check_list_differences(const struct err *e)
{
	char text[sizeof(e->details)] = "";
	struct err difference;

	for (size_t i = 0; cni_check_get_difference(e, i, &difference); i++)
		text_append(text, sizeof(text), "; ", "%.*s", measure_reported_text(&difference),
			    difference.msg);

	return xstrdup(text);
}
