/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * service-filter - --filter for rows of `service ls` and `service ps`
 *
 *	ls	id label mode name
 *	ps	desired-state id name node
 *
 * A row is selected if every key matches.  One matching value per key is enough, but all labels
 * must match.  id, name and node match by prefix.
 *
 * Source: Docker's `service ls` and `service ps`, their documentation.
 */
#ifndef SERVICES_SERVICE_FILTER_H
#define SERVICES_SERVICE_FILTER_H

#include <jansson.h>

#include "cli/print/network-filter.h"

struct err;

enum service_filter_kind { SELECT_LS, SELECT_PS };

/* Return: 0, or -EINVAL for a key that the command does not support. */
int service_filter_check(const struct filters *f, enum service_filter_kind kind, struct err *e);

/* @row: from service_format_row() or service_format_task().  @f: has passed service_filter_check() */
bool service_filter_matches(const struct filters *f, enum service_filter_kind kind,
			    const json_t *row);

#endif
