/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine_bridges_test - which names are those of an engine's bridges */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/engine-bridges.h"

static void each_name_belongs_to_one_engine_or_none(void **)
{
	static const struct {
		const char *name;
		unsigned int by_name, by_prefix;
	} rows[] = {
		{ "docker0", BRIDGE_OF_DOCKER, BRIDGE_OF_DOCKER },
		{ "docker_gwbridge", BRIDGE_OF_DOCKER, BRIDGE_OF_DOCKER },
		{ "br-0123456789ab", BRIDGE_OF_DOCKER, BRIDGE_OF_DOCKER },
		{ "dockerlan", 0, BRIDGE_OF_DOCKER },
		{ "podman12", BRIDGE_OF_PODMAN, BRIDGE_OF_PODMAN },
		{ "podman", 0, BRIDGE_OF_PODMAN },
		{ "cni0", BRIDGE_OF_CNI, BRIDGE_OF_CNI },
		{ "cni-podman0", BRIDGE_OF_CNI, BRIDGE_OF_CNI },
		{ "cni-lan", 0, BRIDGE_OF_CNI },
		{ "nerdctl0", BRIDGE_OF_NERDCTL, BRIDGE_OF_NERDCTL },
		{ "br-lan" },
		{ "br-0123456789a" },
		{ "br-0123456789AB" },
		{ "br-office-vlan1" },
		{ "br0" },
		{ "virbr0" },
		{ "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		for (unsigned int engine = 1; engine & BRIDGE_OF_ANY; engine <<= 1)
			if (engine_bridge_has_name(engine, rows[i].name) !=
				    (rows[i].by_name == engine) ||
			    engine_bridge_has_prefix(engine, rows[i].name) !=
				    (rows[i].by_prefix == engine))
				fail_msg("%s, engine %u", rows[i].name, engine);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(
		each_name_belongs_to_one_engine_or_none) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}
