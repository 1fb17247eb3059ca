/* SPDX-License-Identifier: GPL-2.0-or-later */
/* driver-records - see driver-records.h */
#include "netd/compat/driver-records.h"

#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/docker/dockerd-client.h"
#include "netd/loop/control-server.h"
#include "netd/node/daemon-context.h"
#include "netd/node/lmdb-store.h"

#define LOG_AREA "docker"
#include "netd/loop/log.h"

/* A key is a type letter followed by a Docker ID. */
static const struct {
	char letter;
	const char *name;
} kinds[] = {
	{ 'n', "networks" },  { 'p', "pools" }, { 'e', "endpoints" },
	{ 'a', "addresses" }, { 'o', "ports" }, { 'x', "removed" },
};

static int add_record(void *ctx, const void *key, size_t key_len, const void *value, size_t len)
{
	AUTO_JSON json_t *doc = json_loadb(value, len, 0, NULL);
	const char *text = key;
	json_t *ret = ctx;

	if (key_len < 2 || !doc)
		return 0;
	/* This counter changed at each dockerd start, so it shows whether the records are new. */
	if (*text == 'd')
		json_object_set_new(ret, "number",
				    json_sprintf("%lld", (long long)json_int(doc, "number")));
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (*text == kinds[i].letter)
			json_object_setn(json_object_get(ret, kinds[i].name), text + 1, key_len - 1,
					 doc);

	return 0;
}

/* The caller owns @ret, even after a failure. */
static int read_records(const struct daemon *d, json_t **ret, struct err *e)
{
	*ret = json_pack("{s:s}", "number", "0");
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		json_object_set_new(*ret, kinds[i].name, json_object());

	return store_each(d->store, STORE_DOCKER, add_record, *ret, e);
}

void driver_records_reply(const struct daemon *d, struct control_call *call)
{
	AUTO_JSON json_t *records = NULL;
	struct err e = { 0 };

	if (read_records(d, &records, &e) < 0)
		control_reply_error(call, &e);
	else
		control_reply(call, MOVE_PTR(records));
}

void driver_records_warn_of_missing_driver(const struct daemon *d)
{
	AUTO_JSON json_t *records = NULL;

	if (d->config.extra_driver_socket_path && access(SYSTEMD_BOOTED_DIR, F_OK) < 0 &&
	    access(PLUGIN_SOCKET, F_OK) < 0 && read_records(d, &records, NULL) == 0 &&
	    json_object_size(json_object_get(records, "networks")) > 0)
		log_warning(
			"netd no longer serves Docker's networks: start heddle-docker and "
			"heddle-docker --watch, from the directory of the plugins, before dockerd");
}
