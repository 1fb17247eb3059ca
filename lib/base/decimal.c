/* SPDX-License-Identifier: GPL-2.0-or-later */
/* decimal - see decimal.h */
#include "lib/base/decimal.h"

#include <errno.h>
#include <stdckdint.h>
#include <string.h>

#define PORT_DIGITS 5

int64_t decimal_scan(const char **at, int64_t min, int64_t max)
{
	const char *end = *at;
	int64_t n = 0;

	for (; *end >= '0' && *end <= '9'; end++)
		if (ckd_mul(&n, n, 10) || ckd_add(&n, n, *end - '0'))
			return -EINVAL;
	if (end == *at || n < min || n > max)
		return -EINVAL;
	*at = end;

	return n;
}

int64_t decimal_parse(const char *text, int64_t min, int64_t max)
{
	const int64_t n = decimal_scan(&text, min, max);

	return *text ? -EINVAL : n;
}

int64_t decimal_parse_lenient(const char *text, int64_t min, int64_t max)
{
	text += strspn(text, " \t\n\v\f\r");
	/* Only "-0" is not negative. */
	if (*text == '-')
		return decimal_parse(text + 1, min, 0);

	return decimal_parse(text + (*text == '+'), min, max);
}

static int64_t scan_port(const char **at)
{
	const char *start = *at;
	const int64_t port = decimal_scan(at, 1, UINT16_MAX);

	return *at - start > PORT_DIGITS ? -EINVAL : port;
}

int decimal_parse_port_range(const char *text, uint16_t *ret_first, uint16_t *ret_last)
{
	const int64_t first = scan_port(&text);
	int64_t last = first;

	if (*text == '-') {
		text++;
		last = scan_port(&text);
	}
	if (first < 0 || last < first || *text)
		return -EINVAL;
	*ret_first = (uint16_t)first;
	*ret_last = (uint16_t)last;

	return 0;
}
