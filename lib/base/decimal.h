/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * decimal - parse a decimal number within bounds
 *
 * The bounds are inclusive, and @min is not negative.  Leading zeros are allowed and do not mean
 * octal.
 */
#ifndef DECIMAL_H
#define DECIMAL_H

#include <stdint.h>

/**
 * decimal_parse() - parse @text, which must consist of digits only
 *
 * Return: the number; -EINVAL for any other text, or a number outside @min to @max.
 */
int64_t decimal_parse(const char *text, int64_t min, int64_t max);

/**
 * decimal_parse_lenient() - decimal_parse(), but allow white space and then a sign before the digits
 *
 * This is the syntax of strtol(3), for input that has always accepted it.
 */
int64_t decimal_parse_lenient(const char *text, int64_t min, int64_t max);

/**
 * decimal_scan() - parse all the digits at the start of *@at
 * @at: advanced past them; unchanged on failure
 *
 * Return: the number; -EINVAL if there is no digit, or the number is outside @min to @max.
 */
int64_t decimal_scan(const char **at, int64_t min, int64_t max);

/**
 * decimal_parse_port_range() - parse "8000" or "8000-8010"
 * @ret_last: equals @ret_first for a single port
 *
 * A port is from 1 to 65535 and has at most five digits.
 *
 * Return: 0; -EINVAL for any other text, or a range that ends before it begins.
 */
int decimal_parse_port_range(const char *text, uint16_t *ret_first, uint16_t *ret_last);

#endif
