/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cluster-request - ask netd for containers, services or nodes, and tell a failure from an empty list */
#ifndef WHY_CLUSTER_REQUEST_H
#define WHY_CLUSTER_REQUEST_H

#include <jansson.h>

struct why;

/* @params: consumed.  Return: the result, owned by the caller; NULL after a failure, or if netd has no such object. */
json_t *why_request_from_netd(const struct why *w, const char *method, json_t *params);

/* Return: why the last such request has failed; NULL if it has not, without an overlay, or for an ordinary user. */
const char *why_get_netd_failure(const struct why *w);

#endif
