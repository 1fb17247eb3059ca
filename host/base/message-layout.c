/* SPDX-License-Identifier: GPL-2.0-or-later */
/* message-layout - see message-layout.h */
#include "host/base/message-layout.h"

#include <ctype.h>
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

/* ---- wrapping -------------------------------------------------------------- */

/* Whether @text begins with a command.  Prose capitalises the engines' names, but not heddle's. */
static bool begins_with_command(const char *text)
{
	static const char *const commands[] = {
		"docker ",	 "heddle attach", "heddle cluster",  "heddle detach",
		"heddle doctor", "heddle gc",	  "heddle graph",    "heddle install",
		"heddle key",	 "heddle map",	  "heddle network ", "heddle node",
		"heddle ps",	 "heddle repair", "heddle service",  "heddle token",
		"heddle why",	 "journalctl ",	  "kubectl ",	     "make install",
		"modprobe ",	 "podman ",	  "sysctl -",	     "systemctl ",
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

struct message message_from_error(const struct err *e)
{
	struct message message = {
		.text = e->msg,
		.advice = err_get_advice(e),
		.interruption = e->interruption,
		.details = e->details,
		.reason = e->reason,
		.subject = e->subject,
	};

	for (const struct err_line *line = e->lines; line < e->lines + e->n_lines; line++) {
		const int offset = line->cause_len + ERR_SEPARATOR_LEN;

		if (!message.advice_in_details && line->cause_len > 0 && offset < line->len)
			message.advice_in_details = e->details + line->start + offset;
		if (message.interruption_in_details == INTERRUPTION_UNSET)
			message.interruption_in_details = line->interruption;
	}

	return message;
}

static void print_next_step(const char *step)
{
	const int initial = begins_with_command(step) ? *step : toupper((unsigned char)*step);
	AUTO_FREE char *line = xasprintf("  %c%s", initial, step + 1);

	message_print_wrapped(stderr, line, WRAP_INDENT);
}

/* Returns the length of @text without @advice and its separator, if it ends with them. */
static size_t measure_cause(const char *text, const char *advice)
{
	const size_t len = strlen(text), advice_len = strlen(advice);

	if (advice_len == 0 || len <= advice_len + ERR_SEPARATOR_LEN ||
	    strcmp(text + len - advice_len, advice) != 0)
		return len;

	return len - advice_len - ERR_SEPARATOR_LEN;
}

/* Prints @lead and the cause in @text, then @advice, and then what that interrupts. */
static void print_split(const char *lead, const char *text, const char *advice,
			enum interruption interruption)
{
	const size_t cause_len = measure_cause(text, advice ?: "");
	AUTO_FREE char *cause = xasprintf("%s%.*s", lead, (int)cause_len, text);

	message_print_wrapped(stderr, cause, WRAP_INDENT);
	if (text[cause_len])
		print_next_step(text + cause_len + ERR_SEPARATOR_LEN);
	interruption_print(stderr, interruption, text, 2);
}

void message_print(const char *prefix, const struct message *message)
{
	AUTO(everyday_message_clear) struct everyday_message reworded = { 0 };
	AUTO_FREE char *lead = xasprintf("%s: ", prefix);
	const char *text = message->text, *details = message->details ?: "";
	const bool is_reworded = everyday_message_find(message, &reworded);

	if (is_layout_disabled || !isatty(STDERR_FILENO)) {
		escape_print_line(stderr, "%s%s", lead, text);
		if (*details)
			escape_print_line(stderr, "%s%s", lead, details);
		if (reworded.prints_step_without_tty)
			escape_print_line(stderr, "%s%s", lead, reworded.next_step);
	} else if (is_reworded) {
		print_split(lead, reworded.cause, NULL, INTERRUPTION_UNSET);
		print_next_step(reworded.next_step);
	} else {
		print_split(lead, text, message->advice, message->interruption);
		if (*details)
			print_split("  ", details, message->advice_in_details,
				    message->interruption_in_details);
	}
}
