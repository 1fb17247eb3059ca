/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cni_args_fuzz - fuzz CNI_ARGS and the values that plugins read from it
 *
 * Input is either rejected with an error, or yields a unicast MAC address and valid IP addresses.
 */
#include "tests/fuzz/fuzz.h"

#include <errno.h>
#include <string.h>

#include "ipam/requested-ips.h"
#include "lib/base/cleanup.h"
#include "lib/cni/cni.h"

/* The pointer must be NULL or point into the copy that @a owns. */
static void must_be_inside(const struct cni_args *a, const char *value, size_t size)
{
	MUST(!value || (value > a->text && value <= a->text + size));
}

static void try_addresses(const struct cni_args *a)
{
	struct requested list = { 0 };
	struct err e;

	for (int need_len = 0; need_len < 2; need_len++) {
		if (requested_ips_from_env(a, need_len, &list, &e) == 0) {
			for (size_t i = 0; i < list.count; i++)
				MUST(ip_is_set(&list.ips[i].address.addr) &&
				     list.ips[i].address.len <=
					     ip_bits(list.ips[i].address.addr.family));
		} else {
			MUST(e.cni_code == CNI_E_ENV && *e.msg);
		}
		requested_ips_clear(&list);
		list = (struct requested){ 0 };
	}
}

static void try_mac(const char *text)
{
	const struct cni_request rq = { .args = text };
	bool given = false;
	uint8_t mac[6];
	struct err e;

	if (cni_get_requested_mac(&rq, mac, &given, &e) < 0)
		MUST(e.cni_code == CNI_E_ENV && *e.msg);
	else if (given)
		MUST(!(mac[0] & 1));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO_FREE char *text = strndup((const char *)data, size);
	struct cni_args a = { .ip = "untouched" };
	struct err e;

	if (cni_args_parse(text, &a, &e) < 0) {
		MUST(e.cni_code == CNI_E_ENV && *e.msg && strcmp(a.ip, "untouched") == 0);
	} else {
		must_be_inside(&a, a.ip, size);
		must_be_inside(&a, a.mac, size);
		must_be_inside(&a, a.gateway, size);
		try_addresses(&a);
		cni_args_clear(&a);
	}
	try_mac(text);

	return 0;
}
