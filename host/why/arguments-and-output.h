/* SPDX-License-Identifier: GPL-2.0-or-later */
/* arguments-and-output - parse the query, and print the verdict */
#ifndef WHY_ARGUMENTS_AND_OUTPUT_H
#define WHY_ARGUMENTS_AND_OUTPUT_H

#include <jansson.h>
#include <stdbool.h>

struct err;
struct why;

/* Parses the target, and opens the client. Return: 0, or a negative errno if either is invalid. */
int why_parse_query(struct why *w, struct err *e);
/* Parses only the target: host, port and protocol. */
int why_parse_target(struct why *w, struct err *e);

/* The verdict as {"result", "cause", "cure", "sentence"}. Return: owned by the caller. */
json_t *verdict_to_json(const struct why *w);
/* Prints such a verdict. Return: EXIT_SUCCESS, EXIT_FAILURE or WHY_STATUS_UNKNOWN. */
int verdict_print(json_t *answer, bool json);

#endif
