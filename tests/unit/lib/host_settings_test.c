/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host_settings_test - check that the manual contains the table from host-settings.inc
 *
 * HEDDLE_GOLDEN=write regenerates the table in the manual.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/kernel/host-settings.h"

#define MANUAL "man/heddle-restore-host.8.scd"
#define BEGIN  "; generated from lib/kernel/host-settings.inc\n"
#define END    "; end of the generated part\n"

static const char *const moments[] = {
	[RESTORE_WITH_NETWORK] = "when the network is removed",
	[RESTORE_WITH_FORWARDING] = "by restore-host, if forwarding is still 2",
	[RESTORE_WITH_USE] = "when nothing needs it any more",
	[RESTORE_WITH_PACKAGE] = "by restore-host",
};

static void render_setting(FILE *f, const char *path, const char *value, const char *reason)
{
	fputc('*', f);
	for (const char *c = path; *c; c++)
		if (*c == '*')
			fputs("IFACE", f);
		else
			fputc(*c == '/' ? '.' : *c, f);
	fprintf(f, "* = %s\n\t%s\n\n", value, reason);
}

static void render_group(FILE *f, enum host_restore moment)
{
	fprintf(f, "## Undone %s\n\n", moments[moment]);
#define SETTING(name, path, when, value, reason)                                                   \
	if (RESTORE_##when == moment)                                                              \
		render_setting(f, path, value, reason);
#define RULE(rule, when, reason)                                                                   \
	if (RESTORE_##when == moment)                                                              \
		fprintf(f, "*%s*\n\t%s\n\n", rule, reason);
#include "lib/kernel/host-settings.inc"
}

static char *render(const char *manual)
{
	const char *begin = strstr(manual, BEGIN), *end = strstr(manual, END);
	char *text;
	size_t len;
	FILE *f = open_memstream(&text, &len);

	assert_true(f && begin && end > begin);
	fprintf(f, "%.*s" BEGIN, (int)(begin - manual), manual);
	for (size_t i = 0; i < sizeof(moments) / sizeof(*moments); i++)
		render_group(f, (enum host_restore)i);
	fputs(end, f);
	fclose(f);

	return text;
}

static void the_manual_contains_the_settings_table(void **)
{
	AUTO_FD int fd = open(MANUAL, O_RDONLY | O_CLOEXEC);
	AUTO_FREE char *manual = NULL, *rendered = NULL;
	const char *golden = getenv("HEDDLE_GOLDEN");

	assert_true(fd >= 0);
	assert_int_equal(file_read(fd, 1 << 16, &manual, NULL), 0);
	rendered = render(manual);
	if (golden && strcmp(golden, "write") == 0)
		assert_int_equal(file_replace(AT_FDCWD,
					      &(struct file_new){ .name = MANUAL,
								  .temp_name = MANUAL ".new",
								  .bytes = rendered,
								  .len = strlen(rendered),
								  .mode = 0644 }),
				 0);
	else
		assert_string_equal(manual, rendered);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_manual_contains_the_settings_table),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
