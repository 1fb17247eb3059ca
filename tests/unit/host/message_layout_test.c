/* SPDX-License-Identifier: GPL-2.0-or-later */
/* message_layout_test - where a message is split and wrapped at a terminal */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <pty.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "host/base/message-layout.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/cni/error.h"

/* Returns what a terminal of @columns shows of @e; valid until the next call. */
static const char *show(const struct err *e, unsigned short columns)
{
	static char text[1024];
	const struct message message = message_from_error(e);
	const struct winsize size = { .ws_col = columns };
	AUTO_FD int saved = dup(STDERR_FILENO);
	AUTO_FD int screen = -1;
	size_t len = 0;
	ssize_t n = 0;
	int terminal;

	assert_int_equal(openpty(&screen, &terminal, NULL, NULL, &size), 0);
	assert_true(dup2(terminal, STDERR_FILENO) >= 0);
	close(terminal);
	message_print("heddle", &message);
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
		struct err e;

		(void)err_msg(&e, EIO, "that has failed, and this may help: %s", commands[i]);
		for (unsigned short columns = 40; columns <= 100; columns++)
			assert_non_null(strstr(show(&e, columns), commands[i]));
	}
}

static void only_declared_advice_gets_a_line(void **)
{
	struct err e;

	(void)err_sys(&e, EROFS, "web: write a.conf");
	assert_string_equal(show(&e, 80), "heddle: web: write a.conf: Read-only file system\r\n");
	(void)err_msg(&e, ENOENT, "no name: use x");
	assert_string_equal(show(&e, 80), "heddle: no name: use x\r\n");
	(void)err_advise(&e, 0, "; ", "invent one");
	assert_string_equal(show(&e, 80), "heddle: no name: use x\r\n  Invent one\r\n");
}

static void a_command_keeps_its_small_letter(void **)
{
	struct err e;

	(void)err_msg(&e, ENOENT, "web");
	(void)err_append_text(&e, 0, (struct err_text){ "it is gone", "heddle gc cleans up" });
	assert_string_equal(show(&e, 80), "heddle: web: it is gone\r\n  heddle gc cleans up\r\n");
}

static void advice_may_precede_the_inner_error(void **)
{
	struct err e;

	(void)err_msg(&e, ENOSPC, "disk full");
	(void)err_wrap_with_advice(&e, 0, "cannot leave", "free some space");
	assert_string_equal(e.msg, "cannot leave: free some space: disk full");
	assert_string_equal(show(&e, 80),
			    "heddle: cannot leave\r\n  Free some space: disk full\r\n");
}

#define STEP_AND_NOTE                                                                              \
	"  Replace it\r\n  # Stopping or restarting a container interrupts its traffic.\r\n"

static void an_interruption_survives_copies_and_other_processes(void **)
{
	AUTO_JSON json_t *reply = json_object();
	struct err inner, sent, received;

	(void)err_msg(&inner, EIO, "broken");
	(void)err_advise_interrupting(&inner, 0, STOPS_CONTAINER, ": ", "replace it");
	(void)err_msg(&sent, EIO, "web is %s", inner.msg);
	(void)err_inherit(&sent, 0, &inner);
	err_detail(&sent, "db");
	err_add_line(&sent, &inner);
	cni_error_to_json(&sent, reply);
	(void)cni_error_from_json(reply, &received);
	(void)err_wrap(&received, 0, "check");
	assert_string_equal(show(&received, 80), "heddle: check: web is broken\r\n" STEP_AND_NOTE
						 "  db; broken\r\n" STEP_AND_NOTE);
}

static void the_reason_selects_a_rewording_unless_its_command_is_unsafe(void **)
{
	struct err e;

	(void)err_msg(&e, EBUSY, "any words");
	(void)err_set_reason_about(&e, 0, ERR_NETWORK_IN_USE, "web: a on n1, b on n2");
	assert_non_null(
		strstr(show(&e, 80), "network web still has containers: a on n1, b on n2\r\n"));
	(void)err_set_reason_about(&e, 0, ERR_NETWORK_IN_USE, "web;id: a");
	assert_string_equal(show(&e, 80), "heddle: any words\r\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_command_stays_on_one_line_at_any_width),
		cmocka_unit_test(only_declared_advice_gets_a_line),
		cmocka_unit_test(a_command_keeps_its_small_letter),
		cmocka_unit_test(advice_may_precede_the_inner_error),
		cmocka_unit_test(an_interruption_survives_copies_and_other_processes),
		cmocka_unit_test(the_reason_selects_a_rewording_unless_its_command_is_unsafe),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
