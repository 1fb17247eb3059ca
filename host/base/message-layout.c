/* SPDX-License-Identifier: GPL-2.0-or-later */
/* message-layout - see message-layout.h */
#include "host/base/message-layout.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "host/base/everyday-messages.h"
#include "host/base/interruption.h"
#include "lib/base/cleanup.h"
#include "lib/base/escape.h"
#include "lib/base/memory.h"

#define WRAP_MIN_COLUMNS 40
#define WRAP_INDENT	 4 /* deeper than a next step */

static bool is_layout_disabled;

void message_disable_terminal_layout(void)
{
	is_layout_disabled = true;
}

/* Whether @text begins with one of the NULL-terminated @phrases, in either case, and a space. */
static bool begins_with_phrase(const char *text, const char *const *phrases)
{
	for (; *phrases; phrases++)
		if (strncasecmp(text, *phrases, strlen(*phrases)) == 0 &&
		    text[strlen(*phrases)] == ' ')
			return true;

	return false;
}

/* Whether @at is the punctuation between two clauses. */
static bool is_clause_end(const char *at)
{
	return strchr(":;.", *at) && at[1] == ' ';
}

/* ---- wrapping -------------------------------------------------------------- */

/* Whether @text begins with a command.  Prose capitalises the engines' names, but not heddle's. */
static bool begins_with_command(const char *text)
{
	static const char *const commands[] = {
		"docker ",	 "heddle attach", "heddle cluster",  "heddle detach",
		"heddle doctor", "heddle gc",	  "heddle graph",    "heddle install",
		"heddle key",	 "heddle map",	  "heddle network ", "heddle node",
		"heddle ps",	 "heddle repair", "heddle service",  "heddle token",
		"heddle why",	 "journalctl ",	  "kubectl ",	     "podman ",
		"sysctl -",	 "systemctl ",
	};

	for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
		if (strncmp(text, commands[i], strlen(commands[i])) == 0)
			return true;

	return false;
}

/* Returns the length of the word or the command with which @text begins. */
static size_t measure_unbreakable(const char *text)
{
	const char *end = text + strspn(text, "('");

	if (*end == '`') {
		end = strchr(end + 1, '`') ?: text;
	} else if (begins_with_command(end)) {
		/* Without backquotes, a command extends to the next punctuation. */
		while (*end && !(strchr(",:;.)", *end) && end[1] == ' '))
			end++;
	}

	return (size_t)(strchrnul(end, ' ') - text);
}

/* Returns how many bytes of @text go on a line of @columns, whose last stays free: at least one word. */
static size_t measure_line(const char *text, size_t columns)
{
	size_t len = 0;

	while (text[len]) {
		const size_t word = len + strspn(text + len, " ");
		const size_t end = word + measure_unbreakable(text + word);

		if (len > 0 && end >= columns)
			break;
		len = end;
	}

	return len;
}

void message_print_wrapped(FILE *to, const char *text, int indent)
{
	AUTO_FREE char *escaped = escape_text(text);
	struct winsize size = { 0 };
	int margin = 0;

	/* After stderr_escape_control_chars(), stderr has no fileno(). */
	(void)ioctl(to == stderr ? STDERR_FILENO : STDOUT_FILENO, TIOCGWINSZ, &size);
	if (size.ws_col < WRAP_MIN_COLUMNS) {
		fprintf(to, "%s\n", escaped);
		return;
	}
	for (const char *rest = escaped; *rest; rest += strspn(rest, " ")) {
		const size_t len = measure_line(rest, (size_t)(size.ws_col - margin));

		fprintf(to, "%*s%.*s\n", margin, "", (int)len, rest);
		rest += len;
		margin = indent;
	}
}

/* ---- the cause and the next step ------------------------------------------- */

/* Whether strerror()'s text follows @clause, as in "write FILE: No space left on device". */
static bool is_failed_operation(const char *clause)
{
	while (*clause && !is_clause_end(clause))
		clause++;

	return *clause == ':' && isupper((unsigned char)clause[2]);
}

/*
 * Returns the punctuation before the first clause of @text that gives advice, or else the end of @text.
 * Quoted names and parentheses are skipped.
 */
static const char *find_end_of_cause(const char *text)
{
	/* Not "add", "create" or "set", with which a message also names the operation that failed. */
	static const char *const advice[] = {
		"choose",	"copy it",    "did you mean", "for that,", "give",
		"name another", "omit",	      "pass",	      "put",	   "remove it",
		"remove them",	"restart",    "run",	      "save it",   "save its",
		"see",		"specify",    "start it",     "start it:", "start netd",
		"start one",	"start them", "stop",	      "to",	   "try",
		"upgrade",	"use",	      "wait for",     "write",	   NULL,
	};
	bool is_quoted = false;
	int depth = 0;

	for (; *text; text++) {
		if (*text == '"' || *text == '`')
			is_quoted = !is_quoted;
		if (is_quoted)
			continue;
		depth += (*text == '(') - (*text == ')');
		if (depth == 0 && is_clause_end(text) && begins_with_phrase(text + 2, advice) &&
		    !is_failed_operation(text + 2))
			break;
	}

	return text;
}

static void print_next_step(const char *step)
{
	AUTO_FREE char *line = xasprintf("  %c%s", toupper((unsigned char)*step), step + 1);

	message_print_wrapped(stderr, line, WRAP_INDENT);
}

/* Prints @lead and the cause in @text, and then the next step in @text, if it has one. */
static void print_split(const char *lead, const char *text)
{
	const char *end = find_end_of_cause(text);
	AUTO_FREE char *cause = xasprintf("%s%.*s", lead, (int)(end - text), text);

	message_print_wrapped(stderr, cause, WRAP_INDENT);
	if (*end)
		print_next_step(end + 2);
	interruption_print(stderr, INTERRUPTION_UNSET, text, 2);
}

void message_print(const char *prefix, const char *text, const char *details)
{
	AUTO(everyday_message_clear) struct everyday_message reworded = { 0 };
	AUTO_FREE char *lead = xasprintf("%s: ", prefix);
	AUTO_FREE char *whole = xasprintf("%s%s%s%s", lead, text, *details ? "; " : "", details);
	const bool is_reworded = everyday_message_find(whole, &reworded);

	if (is_layout_disabled || !isatty(STDERR_FILENO)) {
		escape_print_line(stderr, "%s%s", lead, text);
		if (*details)
			escape_print_line(stderr, "%s%s", lead, details);
		if (reworded.prints_step_without_tty)
			escape_print_line(stderr, "%s%s", lead, reworded.next_step);
	} else if (is_reworded) {
		print_split(lead, reworded.cause);
		print_next_step(reworded.next_step);
	} else {
		print_split(lead, text);
		if (*details)
			print_split("  ", details);
	}
}
