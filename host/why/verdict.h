/* SPDX-License-Identifier: GPL-2.0-or-later */
/* verdict - end the diagnosis with a cause, and format the verdict */
#ifndef WHY_VERDICT_H
#define WHY_VERDICT_H

#include <jansson.h>

struct why;

/* The verdict as {"result", "cause", "fix", "sentence", "interruption"}. Return: owned by the caller. */
json_t *verdict_to_json(const struct why *w);
/* Prints such a verdict. Return: EXIT_SUCCESS, EXIT_FAILURE or WHY_STATUS_UNKNOWN. */
int verdict_print(json_t *answer, bool json);

#endif
