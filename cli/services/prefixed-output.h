/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * prefixed-output - run programs side by side, and print each of their lines with its origin
 *
 *	TASK@HOST | a line of a task's log
 *	HOST: any other line from another host
 *
 * Control characters other than the tab are escaped.  Another host sends its tasks' lines as
 * "TASK | …", and its name is added here, so that it cannot speak for a third one.
 */
#ifndef SERVICES_PREFIXED_OUTPUT_H
#define SERVICES_PREFIXED_OUTPUT_H

#include <jansson.h>
#include <stddef.h>

/* The last line of another host's heddle.  A login script can end with 0 before it runs the command. */
#define PREFIXED_OUTPUT_CONFIRMATION "heddle has ended"

struct prefixed_program {
	const json_t *command; /* an array of strings */
	const char *task;      /* whose log it prints; NULL: it runs heddle on another host */
	const char *host;      /* NULL: another host's heddle reads the output, and adds the name */
	const char *docker_query; /* for docker_logs_print(), which precedes @command; or NULL */
	bool must_confirm; /* it fails without PREFIXED_OUTPUT_CONFIRMATION, which clears this */
	bool has_failed;   /* the result */
};

/*
 * Run @n @programs without input, until all have exited, stdout is closed or an interrupt is noted.  Their standard
 * output and error stay apart.  They get SIGTERM if this process ends.
 */
void prefixed_output_run(struct prefixed_program *programs, size_t n);

#endif
