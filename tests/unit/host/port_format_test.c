/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port_format_test - published ports, listed as Docker lists them */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "host/attachments/published-ports.h"
#include "cli/print/table.h"
#include "lib/base/cleanup.h"
#include "tests/unit/json_text.h"

static void ports_are_listed_as_docker_does(void **state)
{
	AUTO_JSON json_t *mappings = json_of_text(
		"[{'hostPort':8080,'containerPort':80,'protocol':'tcp'},"
		"{'HostPort':53,'ContainerPort':5353,'Protocol':'udp','HostIP':'127.0.0.1'},"
		"{'hostPort':443,'containerPort':443,'protocol':'','hostIP':'::1'},"
		"{'hostPort':1,'containerPort':2,'protocol':'sctp','hostIP':'0.0.0.0'},"
		"{'hostPort':1}, {'hostPort':'x','containerPort':1}, 7,"
		"{'hostPort':70000,'containerPort':1}]");
	AUTO_JSON json_t *ports = port_mappings_format(mappings);
	AUTO_JSON json_t *none = port_mappings_format(NULL);
	AUTO_FREE char *text = table_value_to_string(ports);

	(void)state;
	assert_string_equal(text, "8080->80/tcp, 127.0.0.1:53->5353/udp, [::1]:443->443/tcp, "
				  "1->2/sctp");
	assert_int_equal(json_array_size(none), 0);
}

static void consecutive_ports_are_shown_as_a_range(void **state)
{
	AUTO_JSON json_t *mappings =
		json_of_text("[{'hostPort':10000,'containerPort':20000,'protocol':'udp'},"
			     "{'hostPort':10001,'containerPort':20001,'protocol':'udp'},"
			     "{'hostPort':10002,'containerPort':20002,'protocol':'udp'},"
			     "{'hostPort':10003,'containerPort':20003,'protocol':'tcp'},"
			     "{'hostPort':10004,'containerPort':20004,'hostIP':'::1'},"
			     "{'hostPort':10005,'containerPort':20004,'hostIP':'::1'},"
			     "{'hostPort':10007,'containerPort':20005,'hostIP':'::1'}]");
	AUTO_JSON json_t *ports = port_mappings_format(mappings);
	AUTO_FREE char *text = table_value_to_string(ports);

	(void)state;
	assert_string_equal(text, "10000-10002->20000-20002/udp, 10003->20003/tcp, "
				  "[::1]:10004->20004/tcp, [::1]:10005->20004/tcp, "
				  "[::1]:10007->20005/tcp");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(ports_are_listed_as_docker_does),
		cmocka_unit_test(consecutive_ports_are_shown_as_a_range),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
