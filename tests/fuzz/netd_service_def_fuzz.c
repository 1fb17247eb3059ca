/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netd_service_def_fuzz - fuzz service definitions and service changes
 *
 * Accepted input must have every field that netd needs, and survive a round trip.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "netd/model/change-history.h"
#include "netd/model/service-def.h"

static struct definition service_def_define(uint8_t kind, const char *text, size_t len)
{
	return (struct definition){ .kind = kind,
				    .name = "hello",
				    .body = (const uint8_t *)text,
				    .body_len = (uint16_t)len };
}

static void check_settings(const struct service_settings *s)
{
	MUST(s->n_ports <= SERVICE_PORTS);
	for (size_t i = 0; i < s->n_ports; i++)
		MUST(s->ports[i].published_port && s->ports[i].target_port && s->ports[i].proto);
}

static void as_service(const char *data, size_t size)
{
	const struct definition of = service_def_define(DEFINITION_SERVICE, data, size);
	AUTO(service_def_clear) struct service_def d = { 0 }, again = { 0 };
	AUTO_FREE char *text = NULL, *twice = NULL;
	struct definition written;
	struct err e = { 0 };

	if (service_def_parse(&of, &d, &e) < 0) {
		MUST(*e.msg);
		return;
	}
	MUST(d.n_vips <= SERVICE_VIPS && d.dnsrr == (d.n_vips == 0));
	check_settings(&d.settings);
	text = service_def_serialize(&d);
	MUST(text);
	if (strlen(text) > UINT16_MAX)
		return;
	written = service_def_define(DEFINITION_SERVICE, text, strlen(text));
	MUST(service_def_parse(&written, &again, NULL) == 0);
	twice = service_def_serialize(&again);
	MUST(twice && strcmp(text, twice) == 0);
}

static void as_change(const char *data, size_t size)
{
	const struct definition of = service_def_define(DEFINITION_SERVICE_CHANGE, data, size);
	AUTO(service_edit_clear) struct service_change c = { 0 };
	struct err e = { 0 };

	if (service_edit_parse(&of, &c, &e) < 0) {
		MUST(*e.msg);
		return;
	}
	MUST(c.revision >= 2);
	(void)change_get_included_revision(&of, &(struct node_id){ { 1 } });
	check_settings(&c.settings);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size > UINT16_MAX)
		return 0;
	as_service((const char *)data, size);
	as_change((const char *)data, size);

	return 0;
}
