/* SPDX-License-Identifier: GPL-2.0-or-later */
/* drain_test - counting the UDP datagrams that a container has received */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/services/drain.h"

static void received_datagrams_are_counted_for_both_families(void **state)
{
	static const char snmp[] =
		"Tcp: RtoAlgorithm\nTcp: 1\nUdp: InDatagrams NoPorts\nUdp: 42 7\n"
		"UdpLite: InDatagrams\nUdpLite: 9\n";

	(void)state;
	assert_int_equal(snmp_count_udp_datagrams(snmp, "Udp6InDatagrams   \t3\n"), 45);
	assert_int_equal(snmp_count_udp_datagrams("", ""), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(received_datagrams_are_counted_for_both_families),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
