/* SPDX-License-Identifier: GPL-2.0-or-later */
/* time-parse - see time-parse.h */
#include "cli/print/time-parse.h"

#include <errno.h>
#include <stdckdint.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/decimal.h"

#define NSEC_PER_SEC 1000000000LL
#define FAR_SEC	     ((int64_t)1 << 40) /* 34,865 years: sums do not overflow */

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

/* ---- parts --------------------------------------------------------------- */

/* Scans exactly @len digits. Return: the rest of @text, or NULL. */
static const char *scan_fixed_digits(const char *text, size_t len, int *ret)
{
	int n = 0;

	for (size_t i = 0; i < len; i++) {
		if (!is_digit(text[i]))
			return NULL;
		n = n * 10 + (text[i] - '0');
	}
	*ret = n;

	return text + len;
}

/* Scans an optional ".digits" as nanoseconds. Return: the rest of @text. */
static const char *scan_fraction(const char *text, long *ret)
{
	long unit = NSEC_PER_SEC / 10;

	*ret = 0;
	if (*text != '.' || !is_digit(text[1]))
		return text;
	for (text++; is_digit(*text); text++, unit /= 10)
		*ret += (*text - '0') * unit;

	return text;
}

/* ---- durations ----------------------------------------------------------- */

/* Return: the length in nanoseconds of the unit at the start of @text; 0 if there is none. */
static int64_t scan_duration_unit(const char *text, size_t *ret_len)
{
	static const struct {
		const char *name; /* longer ones first, where one begins with another */
		int64_t ns;
	} units[] = {
		{ "ns", 1 },
		{ "us", 1000 },
		{ "\u00b5s", 1000 },
		{ "ms", 1000000 },
		{ "s", NSEC_PER_SEC },
		{ "m", 60 * NSEC_PER_SEC },
		{ "h", 3600 * NSEC_PER_SEC },
		{ "d", 86400 * NSEC_PER_SEC }, /* not in Go */
	};

	for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
		*ret_len = strlen(units[i].name);
		if (strncmp(text, units[i].name, *ret_len) == 0)
			return units[i].ns;
	}

	return 0;
}

/* Scans a term such as "1.5h". Return: the rest of @text, or NULL. */
static const char *scan_duration_term(const char *text, int64_t *ret_ns)
{
	int64_t n = 0, ns, whole_ns;
	long fraction;
	size_t len;

	if (*text != '.')
		n = decimal_scan(&text, 0, FAR_SEC);
	if (n < 0)
		return NULL;
	text = scan_fraction(text, &fraction);
	ns = scan_duration_unit(text, &len);
	if (ns == 0 || ckd_mul(&whole_ns, n, ns))
		return NULL;
	if (ckd_add(ret_ns, whole_ns, (int64_t)((double)fraction / NSEC_PER_SEC * (double)ns)))
		return NULL;

	return text + len;
}

bool go_duration_parse(const char *text, int64_t *ret_ns)
{
	const bool negative = *text == '-';
	int64_t sum = 0, ns;

	text += *text == '-' || *text == '+';
	do {
		text = scan_duration_term(text, &ns);
		if (!text || ckd_add(&sum, sum, ns))
			return false;
	} while (*text);
	*ret_ns = negative ? -sum : sum;

	return true;
}

/* ---- dates --------------------------------------------------------------- */

/* Accepts "Z", "+02:00" or "" (local time), which must end the string. */
static bool parse_utc_offset(const char *text, int *ret_offset_s, bool *ret_local)
{
	int hours, minutes, sign = *text == '-' ? -1 : 1;
	const char *colon;

	*ret_offset_s = 0;
	*ret_local = *text == '\0';
	if (*text == '\0' || strcmp(text, "Z") == 0)
		return true;
	if (*text != '+' && *text != '-')
		return false;
	colon = scan_fixed_digits(text + 1, 2, &hours);
	if (!colon || *colon != ':')
		return false;
	text = scan_fixed_digits(colon + 1, 2, &minutes);
	if (!text || *text || hours > 23 || minutes > 59)
		return false;
	*ret_offset_s = sign * (hours * 60 + minutes) * 60;

	return true;
}

/* "T08:00:00.5".  Return: the text after it; NULL if the time is invalid. */
static const char *scan_time_of_day(const char *text, struct tm *tm, long *ret_ns)
{
	*ret_ns = 0;
	if (*text != 'T')
		return text;
	text = scan_fixed_digits(text + 1, 2, &tm->tm_hour);
	if (!text || *text != ':')
		return NULL;
	text = scan_fixed_digits(text + 1, 2, &tm->tm_min);
	if (!text)
		return NULL;
	if (*text != ':')
		return text;
	text = scan_fixed_digits(text + 1, 2, &tm->tm_sec);

	return text ? scan_fraction(text, ret_ns) : NULL;
}

static bool parse_date(const char *text, struct timespec *ret)
{
	struct tm tm = { .tm_isdst = -1 }, normalized;
	bool local;
	int utc_offset_s;

	text = scan_fixed_digits(text, 4, &tm.tm_year);
	if (!text || *text != '-')
		return false;
	text = scan_fixed_digits(text + 1, 2, &tm.tm_mon);
	if (!text || *text != '-')
		return false;
	text = scan_fixed_digits(text + 1, 2, &tm.tm_mday);
	if (!text)
		return false;
	text = scan_time_of_day(text, &tm, &ret->tv_nsec);
	if (!text || !parse_utc_offset(text, &utc_offset_s, &local))
		return false;
	tm.tm_year -= 1900;
	tm.tm_mon -= 1;
	/* timegm() normalises an invalid day into the next month. */
	normalized = tm;
	(void)timegm(&normalized);
	if (normalized.tm_mon != tm.tm_mon || tm.tm_mon < 0 || tm.tm_mon > 11 || tm.tm_mday < 1 ||
	    tm.tm_mday > 31 || tm.tm_hour > 23 || tm.tm_min > 59 || tm.tm_sec > 60)
		return false;
	ret->tv_sec = local ? mktime(&tm) : timegm(&tm) - utc_offset_s;

	return true;
}

static bool parse_unix_time(const char *text, struct timespec *ret)
{
	const int64_t n = decimal_scan(&text, 0, FAR_SEC);

	if (n < 0)
		return false;
	text = scan_fraction(text, &ret->tv_nsec);
	ret->tv_sec = n;

	return *text == '\0';
}

int timestamp_parse(const char *text, const struct timespec *now, struct timespec *ret)
{
	struct timespec t;
	int64_t ns;

	if (go_duration_parse(text, &ns)) {
		t.tv_sec = now->tv_sec - ns / NSEC_PER_SEC;
		t.tv_nsec = now->tv_nsec - ns % NSEC_PER_SEC;
		if (t.tv_nsec < 0) {
			t.tv_sec--;
			t.tv_nsec += NSEC_PER_SEC;
		} else if (t.tv_nsec >= NSEC_PER_SEC) {
			t.tv_sec++;
			t.tv_nsec -= NSEC_PER_SEC;
		}
	} else if (!parse_date(text, &t) && !parse_unix_time(text, &t)) {
		return -EINVAL;
	}
	*ret = t;

	return 0;
}
