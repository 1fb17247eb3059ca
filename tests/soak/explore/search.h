/* SPDX-License-Identifier: GPL-2.0-or-later */
/* search - breadth-first search of the model's state space */
#ifndef EXPLORE_SEARCH_H
#define EXPLORE_SEARCH_H

#include <stddef.h>

#include "tests/soak/explore/model.h"

struct search;

/**
 * search_run() - search for a state that violates the safety property
 * @broken: the protocol rule to leave out
 *
 * The search is breadth-first, so a counterexample is among the shortest.
 *
 * Return: the result, for search_free(); exits if memory runs out.
 */
struct search *search_run(enum rule broken, const struct bounds *bounds);
void search_free(struct search *s);

/* Whether a violation was found, and the number of moves to it. */
bool search_found_violation(const struct search *s);
size_t search_length(const struct search *s);

/* The number of distinct states visited, and whether that is all of them within the bounds. */
size_t search_states(const struct search *s);
bool search_is_exhaustive(const struct search *s);

/* Print the counterexample, one move per line, each after @indent. */
void search_print_counterexample(const struct search *s, const char *indent);

#endif
