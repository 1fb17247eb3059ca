/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ask - one request to netd, for tests, which wait for an answer by asking again and again
 *
 *	ask METHOD [PARAMS]	print the result, or fail with the error
 *
 * NETD_CONTROL names another socket than netd's default one.
 */
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/cni/netd-client.h"

#define ASK_MS 60000

static int ask_netd(const char *method, const char *params, struct err *e)
{
	AUTO(netd_closep) struct netd *netd = NULL;
	AUTO_JSON json_t *object = json_loads(params, 0, NULL), *result = NULL;
	int r;

	if (!object)
		return err_cni(e, CNI_E_DECODE, "PARAMS is no JSON: %s", params);
	if ((r = netd_connect(getenv("NETD_CONTROL"), &netd, e)) < 0 ||
	    (r = netd_call(netd, method, object, ASK_MS, &result, e)) < 0)
		return r;
	json_dumpf(result, stdout, JSON_ENCODE_ANY);
	putchar('\n');

	return 0;
}

int main(int argc, char **argv)
{
	struct err e = { 0 };

	if (argc < 2 || argc > 3) {
		fputs("usage: ask METHOD [PARAMS]\n", stderr);
		return 2;
	}
	if (ask_netd(argv[1], argc > 2 ? argv[2] : "{}", &e) < 0) {
		fprintf(stderr, "%d: %s %s\n", e.cni_code, e.msg, e.details);
		return 1;
	}

	return 0;
}
