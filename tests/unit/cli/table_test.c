/* SPDX-License-Identifier: GPL-2.0-or-later */
/* table_test - table output in each format, to a file and to a terminal */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/print/table.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"

#define ID_1 "0123456789abcdef0123"
#define ID_2 "fedcba9876543210fedc"

static const struct table_column columns[] = {
	{ .heading = "NETWORK ID",
	  .field = "ID",
	  .max_width = TABLE_ID_LEN,
	  .hide_order_if_narrow = 1 },
	{ .heading = "NAME", .field = "Name" },
	{ .heading = "STATUS", .field = "Status", .red_value = "gone" },
	{ .heading = "LABELS", .field = "Labels", .is_hidden = true },
	{ .heading = "INTERNAL", .field = "Internal", .is_hidden = true },
	{ .heading = "PORTS", .field = "Ports", .is_hidden = true },
};

static json_t *two_rows(void)
{
	json_t *rows = json_pack(
		"[{s:s,s:s,s:s,s:{s:s,s:s},s:b,s:[s,s],s:{s:s}},{s:s,s:s,s:s,s:{},s:b,s:[],s:{}}]",
		"ID", ID_1, "Name", "lows", "Status", "alive", "Labels", "b", "2", "a", "1",
		"Internal", 1, "Ports", "80", "443", ".Label", "a", "1", "ID", ID_2, "Name",
		"a-name-that-is-rather-long", "Status", "gone", "Labels", "Internal", 0, "Ports",
		".Label");

	assert_non_null(rows);

	return rows;
}

/* ---- captured output ------------------------------------------------------- */

struct capture {
	int saved, fd;
	char text[4096];
};

/* Redirect stdout to @fd. */
static void capture_begin(struct capture *c, int fd)
{
	fflush(stdout);
	c->saved = dup(STDOUT_FILENO);
	c->fd = fd;
	assert_true(c->saved >= 0 && dup2(fd, STDOUT_FILENO) >= 0);
}

static void capture_end(struct capture *c)
{
	fflush(stdout);
	assert_true(dup2(c->saved, STDOUT_FILENO) >= 0);
	close(c->saved);
}

static const char *captured_output(const json_t *rows, const struct table_style *style)
{
	static struct capture c;
	AUTO_FD int fd = memfd_create("stdout", MFD_CLOEXEC);
	struct err e = { 0 };
	ssize_t len;
	int r;

	capture_begin(&c, fd);
	r = table_print(columns, ARRAY_SIZE(columns), rows, style, &e);
	capture_end(&c);
	if (r < 0)
		fail_msg("%s", e.msg);
	len = pread(fd, c.text, sizeof(c.text) - 1, 0);
	assert_true(len >= 0);
	c.text[len] = '\0';

	return c.text;
}

static void assert_printed(struct table_style style, const char *want)
{
	AUTO_JSON json_t *rows = two_rows();

	assert_string_equal(captured_output(rows, &style), want);
}

static void the_default_output_is_a_table(void **state)
{
	(void)state;
	assert_printed((struct table_style){ 0 },
		       "NETWORK ID     NAME                         STATUS\n"
		       "0123456789ab   lows                         alive\n"
		       "fedcba987654   a-name-that-is-rather-long   gone\n");
	assert_printed((struct table_style){ .no_trunc = true },
		       "NETWORK ID             NAME                         STATUS\n" ID_1
		       "   lows                         alive\n" ID_2
		       "   a-name-that-is-rather-long   gone\n");
}

static void short_columns_are_aligned_like_dockers(void **state)
{
	AUTO_JSON json_t *rows =
		json_pack("[{s:s,s:s,s:s}]", "ID", "1", "Name", "n", "Status", "s");
	const struct table_style style = { 0 };

	(void)state;
	assert_string_equal(captured_output(rows, &style), "NETWORK ID   NAME      STATUS\n"
							   "1            n         s\n");
}

static void a_table_without_rows_has_its_headings(void **state)
{
	AUTO_JSON json_t *rows = json_array();
	const struct table_style style = { 0 }, ids = { .quiet = true }, array = { .json = true };

	(void)state;
	assert_string_equal(captured_output(rows, &style), "NETWORK ID   NAME      STATUS\n");
	assert_string_equal(captured_output(rows, &ids), "");
	assert_string_equal(captured_output(rows, &array), "[]\n");
}

static void quiet_prints_ids_and_json_prints_one_object_a_line(void **state)
{
	(void)state;
	assert_printed((struct table_style){ .quiet = true }, "0123456789ab\nfedcba987654\n");
	assert_printed((struct table_style){ .quiet = true, .no_trunc = true },
		       ID_1 "\n" ID_2 "\n");
	assert_printed((struct table_style){ .format = "json" },
		       "{\"ID\":\"0123456789ab\",\"Internal\":\"true\",\"Labels\":\"a=1,b=2\","
		       "\"Name\":\"lows\",\"Ports\":\"80, 443\",\"Status\":\"alive\"}\n"
		       "{\"ID\":\"fedcba987654\",\"Internal\":\"false\",\"Labels\":\"\","
		       "\"Name\":\"a-name-that-is-rather-long\",\"Ports\":\"\",\"Status\":\"gone\"}"
		       "\n");
}

static void json_array_output_has_typed_untruncated_values(void **state)
{
	AUTO_JSON json_t *rows = two_rows();
	const struct table_style style = { .json = true };
	AUTO_JSON json_t *got = json_loads(captured_output(rows, &style), 0, NULL);

	(void)state;
	assert_int_equal(json_array_size(got), 2);
	assert_true(json_is_true(json_object_get(json_array_get(got, 0), "Internal")));
	assert_string_equal(json_string_value(json_object_get(json_array_get(got, 0), "ID")), ID_1);
	assert_null(json_object_get(json_array_get(got, 0), ".Label"));
}

static void templates_get_all_fields_as_text(void **state)
{
	(void)state;
	assert_printed((struct table_style){ .format = "{{.Name}} {{.Internal}} {{.Label \"a\"}}" },
		       "lows true 1\na-name-that-is-rather-long false \n");
	assert_printed((struct table_style){ .format = "{{.ID}} {{.Ports}}", .no_trunc = true },
		       ID_1 " 80, 443\n" ID_2 " \n");
	assert_printed((struct table_style){ .format = "table {{.Name}}\\t{{.Internal}}\\t{{.Label "
						       "\"a\"}}" },
		       "NAME                         INTERNAL   a\n"
		       "lows                         true       1\n"
		       "a-name-that-is-rather-long   false      \n");
	assert_printed((struct table_style){ .format = "table{{truncate .Name 2 | lower | json}}" },
		       "NAME\n\"lo\"\n\"a-\"\n");
	assert_printed((struct table_style){ .format = "table {{slice (json .Name) 1 5}}" },
		       "NAME\nlows\na-na\n");
	assert_printed((struct table_style){ .format = "table={{.Internal}}" },
		       "table=true\ntable=false\n");
	assert_printed((struct table_style){ .format = "table{a} {{.Internal}}" },
		       "table{a} true\ntable{a} false\n");
}

static void a_bad_template_prints_nothing(void **state)
{
	static const char *const templates[] = { "{{.Nmae}}", "table {{.Nmae}}", "{{" };
	AUTO_JSON json_t *rows = two_rows();
	AUTO_FD int fd = memfd_create("stdout", MFD_CLOEXEC);
	struct capture c;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(templates); i++) {
		const struct table_style style = { .format = templates[i] };
		struct err e = { 0 };
		int r;

		capture_begin(&c, fd);
		r = table_print(columns, ARRAY_SIZE(columns), rows, &style, &e);
		capture_end(&c);
		assert_int_equal(r, -EINVAL);
		assert_int_equal(strncmp(e.msg, "template, line 1, column ", 25), 0);
		assert_int_equal(lseek(fd, 0, SEEK_END), 0);
	}
}

static void a_failed_write_is_an_error(void **state)
{
	AUTO_JSON json_t *rows = two_rows();
	AUTO_FD int fd = open("/dev/full", O_WRONLY | O_CLOEXEC);
	const struct table_style style = { .quiet = true };
	struct capture c;
	int r;

	(void)state;
	capture_begin(&c, fd);
	r = table_print(columns, ARRAY_SIZE(columns), rows, &style, NULL);
	capture_end(&c);
	clearerr(stdout);
	assert_int_equal(r, -ENOSPC);
}

/* ---- terminal output ------------------------------------------------------- */

/* Return the output on a terminal of the given width. */
static const char *terminal_output(unsigned short width)
{
	static struct capture c;
	AUTO_JSON json_t *rows = two_rows();
	const struct table_style style = { 0 };
	struct winsize size = { .ws_col = width, .ws_row = 24 };
	AUTO_FD int screen = posix_openpt(O_RDWR | O_NOCTTY);
	AUTO_FD int fd = -1;
	ssize_t len;
	int r;

	assert_true(screen >= 0 && grantpt(screen) == 0 && unlockpt(screen) == 0);
	fd = open(ptsname(screen), O_RDWR | O_NOCTTY);
	assert_true(fd >= 0 && ioctl(fd, TIOCSWINSZ, &size) == 0);
	capture_begin(&c, fd);
	r = table_print(columns, ARRAY_SIZE(columns), rows, &style, NULL);
	capture_end(&c);
	assert_int_equal(r, 0);
	len = read(screen, c.text, sizeof(c.text) - 1);
	assert_true(len > 0);
	c.text[len] = '\0';

	return c.text;
}

static void a_table_fits_the_terminal(void **state)
{
	const char *text;

	(void)state;
	setenv("NO_COLOR", "1", 1);
	text = terminal_output(45);
	assert_non_null(strstr(text, "a-name-that-is-rather-long"));
	assert_null(strstr(text, "NETWORK ID"));
	for (const char *line = text; *line; line = strchr(line, '\n') + 1)
		assert_true(strcspn(line, "\r\n") <= 45);
	/* The remaining columns are not truncated, however narrow the terminal is. */
	assert_non_null(strstr(terminal_output(10), "a-name-that-is-rather-long"));
	assert_non_null(strstr(terminal_output(80), "fedcba987654   a-name-that-is-rather-long"));
}

static void colours_are_used_only_on_terminals_that_allow_them(void **state)
{
	const char *text;

	(void)state;
	setenv("TERM", "xterm", 1);
	unsetenv("NO_COLOR");
	text = terminal_output(80);
	assert_non_null(strstr(text, "\033[1mNETWORK ID"));
	assert_non_null(strstr(text, "\033[31mgone"));
	setenv("NO_COLOR", "1", 1);
	assert_null(strchr(terminal_output(80), '\033'));
	unsetenv("NO_COLOR");
	setenv("TERM", "dumb", 1);
	assert_null(strchr(terminal_output(80), '\033'));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_default_output_is_a_table),
		cmocka_unit_test(short_columns_are_aligned_like_dockers),
		cmocka_unit_test(a_table_without_rows_has_its_headings),
		cmocka_unit_test(quiet_prints_ids_and_json_prints_one_object_a_line),
		cmocka_unit_test(json_array_output_has_typed_untruncated_values),
		cmocka_unit_test(templates_get_all_fields_as_text),
		cmocka_unit_test(a_bad_template_prints_nothing),
		cmocka_unit_test(a_failed_write_is_an_error),
		cmocka_unit_test(a_table_fits_the_terminal),
		cmocka_unit_test(colours_are_used_only_on_terminals_that_allow_them),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
