/* SPDX-License-Identifier: GPL-2.0-or-later */
/* message_layout_test - where a message is split and wrapped at a terminal */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <pty.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "host/base/message-layout.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"

/* Returns what a terminal of @columns shows of @message; valid until the next call. */
static const char *show(const char *message, unsigned short columns)
{
	static char text[1024];
	const struct winsize size = { .ws_col = columns };
	AUTO_FD int saved = dup(STDERR_FILENO);
	AUTO_FD int screen = -1;
	size_t len = 0;
	ssize_t n = 0;
	int terminal;

	assert_int_equal(openpty(&screen, &terminal, NULL, NULL, &size), 0);
	assert_true(dup2(terminal, STDERR_FILENO) >= 0);
	close(terminal);
	message_print("heddle", message, "");
	assert_true(dup2(saved, STDERR_FILENO) >= 0);
	do {
		len += (size_t)n;
		n = read(screen, text + len, sizeof(text) - 1 - len);
	} while (n > 0);
	text[len] = '\0';

	return text;
}

static void a_command_stays_on_one_line_at_any_width(void **)
{
	static const char *const commands[] = {
		"podman stop web db cache proxy",
		"sysctl -w net/ipv4/conf/br0/route_localnet=0",
		"heddle network update --allow-egress lan,host web",
		"heddle repair",
		"(heddle key seal)",
		"(`ip link delete br0`)",
		"'heddle network --help'",
	};

	for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
		AUTO_FREE char *message =
			xasprintf("that has failed, and this may help: %s", commands[i]);

		for (unsigned short columns = 40; columns <= 100; columns++)
			assert_non_null(strstr(show(message, columns), commands[i]));
	}
}

static void advice_gets_a_line_but_a_failed_operation_does_not(void **)
{
	assert_string_equal(show("no netd; start it: systemctl start heddle-netd", 80),
			    "heddle: no netd\r\n  Start it: systemctl start heddle-netd\r\n");
	assert_string_equal(show("the list is empty: write none", 80),
			    "heddle: the list is empty\r\n  Write none\r\n");
	assert_string_equal(show("web: write /etc/a.conf: Read-only file system", 80),
			    "heddle: web: write /etc/a.conf: Read-only file system\r\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_command_stays_on_one_line_at_any_width),
		cmocka_unit_test(advice_gets_a_line_but_a_failed_operation_does_not),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
