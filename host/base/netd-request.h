/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Send single requests to netd's control socket. */
#ifndef HOST_NETD_REQUEST_H
#define HOST_NETD_REQUEST_H

#include <jansson.h>

struct host_conf;
struct err;

/**
 * netd_request_send() - send one request and wait for the response
 * @params: consumed; NULL, as from a failed json_pack(), is reported as invalid UTF-8
 * @timeout_ms: how long to wait for the response
 * @ret: owned by the caller; may be NULL
 *
 * Return: 0; as netd_connect() and netd_call().
 */
int netd_request_send(const struct host_conf *host_conf, const char *method, json_t *params,
		      int timeout_ms, json_t **ret, struct err *e);

/**
 * netd_list_rows() - call a list method and convert the result into table rows
 * @array_key: the key of the array in the response
 * @row_of: returns a new row for an item
 * @ret: owned by the caller
 *
 * Return: as netd_request_send().
 */
int netd_list_rows(const struct host_conf *host_conf, const char *method, const char *array_key,
		   json_t *(*row_of)(const json_t *item), json_t **ret, struct err *e);

#define NETD_REQUEST_MS 10000 /* timeout of requests that involve no other node */

#endif
