/* SPDX-License-Identifier: GPL-2.0-or-later */
/* input-rules - see input-rules.h */
#include "drivers/docker/input-rules.h"

#include <stdio.h>

#include "host/attachments/published-ports.h"
#include "lib/base/cleanup.h"
#include "lib/base/dockerd-process.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/port-mapping.h"

/* Return: a mapping that has only the marks. */
static struct port_mapping read_marks_from_dockerd(void)
{
	struct err e = { 0 };
	const int r = dockerd_process_has_disabled("iptables", &e);

	if (r < 0)
		escape_print_line(stderr, "published ports are left to the input rules: %s", e.msg);

	return (struct port_mapping){
		.obeys_input_rules = r != 0,
		.ipv6_obeys_input_rules = r == 0 &&
					  dockerd_process_has_disabled("ip6tables", NULL) != 0,
	};
}

void input_rules_mark_specs(struct port_spec *ports, size_t n)
{
	const struct port_mapping marks = read_marks_from_dockerd();

	for (size_t i = 0; i < n; i++) {
		ports[i].obeys_input_rules = marks.obeys_input_rules;
		ports[i].ipv6_obeys_input_rules = marks.ipv6_obeys_input_rules;
	}
}

void input_rules_mark_mappings(struct port_mapping *ports, size_t n, const json_t *published)
{
	size_t n_old;
	AUTO_FREE struct port_mapping *old = port_mapping_list_from_json(published, &n_old);
	const struct port_mapping marks = n_old > 0 ? old[0] : read_marks_from_dockerd();

	for (size_t i = 0; i < n; i++) {
		ports[i].list_only_restricts = n_old > 0 ? marks.list_only_restricts
							 : marks.obeys_input_rules ||
								   marks.ipv6_obeys_input_rules;
		ports[i].obeys_input_rules = marks.obeys_input_rules;
		ports[i].ipv6_obeys_input_rules = marks.ipv6_obeys_input_rules;
	}
}
