/* SPDX-License-Identifier: GPL-2.0-or-later */
/* subcommand-args - see subcommand-args.h */
#include "cli/print/subcommand-args.h"

#include <argp.h>
#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/print/time-parse.h"
#include "host/base/message-layout.h"
#include "lib/base/decimal.h"
#include "lib/base/escape.h"
#include "lib/base/strlist.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"

#define NS_PER_S 1000000000

enum { KEY_JSON = 0x10000, KEY_FIRST }; /* argp keys: KEY_FIRST + the option's index */

struct parse_state {
	struct command_line *line;
	const struct command_option *options;
	struct err_text
		hint; /* the last .value_hint of the flags that were given without a value */
};

/* A row with only a name is an alias of the previous option. */
static bool is_option_alias(const struct command_option *o)
{
	return !o->help && !o->parse && !err_text_is_set(o->unsupported_reason);
}

static int parse_integer_option(const struct command_option *o, const char *text, struct err *e)
{
	int64_t n = decimal_parse(text, o->min, o->max), ns;

	/* A time may also have units, as in 20s or 1m30s. */
	if (n < 0 && strcmp(o->value_name, "SECONDS") == 0 && go_duration_parse(text, &ns) &&
	    ns % NS_PER_S == 0 && ns / NS_PER_S >= o->min && ns / NS_PER_S <= o->max)
		n = ns / NS_PER_S;
	if (n < 0)
		return err_msg(e, EINVAL, "--%s %s: must be a number from %d to %d", o->name, text,
			       o->min, o->max);
	*o->number = (unsigned int)n;

	return 0;
}

/* Reports @problem, followed by a flag's @hint if it has one.  Return: -EINVAL. */
static int report_with_hint(const char *problem, struct err_text hint, struct err *e)
{
	int r;

	if (!err_text_is_set(hint))
		return err_msg(e, EINVAL, "%s", problem);
	r = err_msg(e, EINVAL, "%s; %s", problem, hint.cause);

	return err_advise(e, r, ": ", "%s", hint.advice);
}

static int store_option_value(const struct command_option *o, const char *text, struct err *e)
{
	const int value = o->flag && text ? boolean_parse(text) : 1;

	if (value < 0) {
		AUTO_FREE char *problem = xasprintf(
			"invalid argument \"%s\" for \"--%s\" flag: neither true nor false", text,
			o->name);

		return report_with_hint(problem, o->value_hint, e);
	}
	if (o->set_if_present)
		*o->set_if_present = true;
	if (o->parse)
		return o->parse(o, text, e);
	if (o->number && text)
		return parse_integer_option(o, text, e);
	if (o->number)
		*o->number = (unsigned int)o->implicit_value;
	if (o->flag)
		*o->flag = value;
	if (o->text)
		*o->text = text;
	if (o->list)
		strlist_add_csv(o->list, text);

	return 0;
}

static error_t handle_argp_key(int key, char *arg, struct argp_state *state)
{
	struct parse_state *p = state->input;
	const struct command_option *o = p->options, *named;
	struct err e;

	switch (key) {
	case 'h':
		argp_state_help(state, stdout, ARGP_HELP_STD_HELP);
		return 0;
	case KEY_JSON:
		p->line->json = true;
		message_disable_terminal_layout();
		return 0;
	case ARGP_KEY_ARGS:
		p->line->argv = state->argv + state->next;
		p->line->argc = state->argc - state->next;
		p->line->has_double_dash = state->quoted > 0;
		return 0;
	}
	while (o->name && key != (o->letter ? o->letter : KEY_FIRST + (int)(o - p->options)))
		o++;
	if (!o->name)
		return ARGP_ERR_UNKNOWN;
	/* Docker reads -d=bridge as -d bridge.  In -d =x and --driver==x, the sign is part of the value. */
	if (arg && *arg == '=' && arg != state->argv[state->next - 1] &&
	    state->argv[state->next - 1][1] != '-')
		arg++;
	for (named = o; is_option_alias(o);)
		o--;
	if (err_text_is_set(o->value_hint) && !arg)
		p->hint = o->value_hint;
	if (err_text_is_set(o->unsupported_reason)) {
		(void)err_msg(&e, EINVAL, "--%s", named->name);
		(void)err_append_text(&e, 0, o->unsupported_reason);
		if (!o->unsupported_reason.cause)
			(void)err_set_reason_about(&e, 0, ERR_NO_SUCH_OPTION, named->name);
		command_exit_usage_error(p->line, &e);
	}
	if (store_option_value(o, arg, &e) < 0)
		command_exit_usage_error(p->line, &e);

	return 0;
}

static const char *const dashes[] = { "\u2012", "\u2013", "\u2014", "\u2212" };

[[noreturn]] static void exit_with_usage(const struct command_line *line,
					 const struct message *message)
{
	message_print(line->name, message);
	argp_help(&(struct argp){ 0 }, stderr, ARGP_HELP_SEE, (char *)line->name);
	exit(COMMAND_USAGE);
}

/* The argument may be a whole allow-list, which a struct err would shorten. */
static void exit_for_extra_argument(const struct command_line *line, int max_args,
				    struct err_text hint)
{
	const char *extra = line->argv[max_args];
	struct message message = { .advice = hint.advice, .reason = line->extra_argument_reason };
	AUTO_FREE char *text = NULL;

	if (err_text_is_set(hint))
		text = xasprintf("\"%s\" is one argument too many; %s: %s", extra, hint.cause,
				 hint.advice);
	else if (max_args == 0)
		text = xasprintf("this command takes no arguments: '%s'", extra);
	else
		text = xasprintf("\"%s\" is one argument too many", extra);
	message.text = text;
	exit_with_usage(line, &message);
}

/* @option and @last are the last two words: an option without its value may have consumed @last. */
static void check_argument_count(const struct command_line *line, const char *args,
				 const char *option, const char *last, struct err_text hint)
{
	int min_args = 0, max_args = 0;

	/* Word processors and web pages turn "--" into a dash. */
	for (int i = 0; i < line->argc && !line->has_double_dash; i++)
		for (size_t k = 0; k < ARRAY_SIZE(dashes); k++)
			if (strncmp(line->argv[i], dashes[k], strlen(dashes[k])) == 0)
				command_exit_usage(line,
						   "\"%s\" begins with a typographic dash: options "
						   "begin with plain hyphens, as in --help",
						   line->argv[i]);
	for (const char *word = args; *word; word += strcspn(word, " "), word += *word == ' ') {
		const size_t len = strcspn(word, " ");

		if (strncmp(word, "[--", len) == 0) {
			max_args = line->has_double_dash ? INT_MAX : max_args;
			break;
		}
		if (*word != '[' && line->argc == min_args && min_args == 0 && *last != '-')
			command_exit_usage(line, "missing argument %.*s: \"%s\" is the value of %s",
					   (int)strcspn(word, " .["), word, last, option);
		if (*word != '[' && line->argc == min_args++)
			command_exit_usage(line, "missing argument %.*s", (int)strcspn(word, " .["),
					   word);
		max_args = memmem(word, len, "...", 3) ? INT_MAX : max_args + 1;
	}
	if (line->argc > max_args)
		exit_for_extra_argument(line, max_args, hint);
}

/* Copies all rows, including nested tables, to @ret unless that is NULL. Return: their number. */
static int flatten_option_tables(const struct command_option *options, void *dest,
				 struct command_option *ret)
{
	int n = 0;

	for (const struct command_option *o = options; o && o->name; o++) {
		if (o->nested_options) {
			n += flatten_option_tables(o->nested_options, o->dest,
						   ret ? ret + n : NULL);
			continue;
		}
		if (ret)
			ret[n] = *o;
		if (ret && dest)
			ret[n].dest = dest;
		n++;
	}

	return n;
}

void command_parse_args(struct command_line *line, const struct command_option *options,
			const char *args, const char *doc)
{
	const int n = flatten_option_tables(options, NULL, NULL);
	AUTO_FREE struct command_option *rows = xcalloc((size_t)n + 1, sizeof(*rows));
	struct parse_state input = { .line = line, .options = rows };
	const char *last = line->argc > 2 ? line->argv[line->argc - 1] : "-";
	const char *option = line->argc > 2 ? line->argv[line->argc - 2] : "";
	AUTO_FREE struct argp_option *all = NULL;
	struct argp argp = { .parser = handle_argp_key, .args_doc = args, .doc = doc };
	char **argv = line->argv;
	bool hidden = false;
	int argc = line->argc;

	(void)flatten_option_tables(options, NULL, rows);
	argp.options = all = xcalloc((size_t)n + 3, sizeof(*all));
	all[n] = (struct argp_option){ "json", KEY_JSON, NULL, 0, "Print JSON", -2 };
	/* The name keeps --h from being ambiguous beside an option such as --host-names. */
	all[n + 1] = (struct argp_option){ "h", 'h', NULL, OPTION_HIDDEN, "As -?", 0 };
	for (int i = 0; i < n; i++) {
		const struct command_option *o = &rows[i];
		const bool is_alias = is_option_alias(o);
		const int key = o->letter ? o->letter : KEY_FIRST + i;

		hidden = is_alias ? hidden : !o->help;
		all[i] = (struct argp_option){
			.name = *o->name ? o->name : NULL,
			.key = is_alias && !hidden ? 0 : key,
			.arg = hidden ? "VALUE" : o->value_name,
			.doc = o->help,
			.flags = is_alias ? OPTION_ALIAS : 0,
		};
		if (hidden)
			all[i].flags |= OPTION_HIDDEN;
		if ((hidden && !o->value_name) || (o->value_name && (o->flag || o->implicit_value)))
			all[i].flags |= OPTION_ARG_OPTIONAL;
	}
	/* An invalid option may come before --json. */
	for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
		if (strcmp(argv[i], "--json") == 0)
			message_disable_terminal_layout();
	line->argc = 0;
	argp_err_exit_status = COMMAND_USAGE;
	(void)argp_parse(&argp, argc, argv, 0, NULL, &input);
	check_argument_count(line, args ? args : "", option, last, input.hint);
	if (line->wants_exit_code && !line->dry_run)
		command_exit_usage(line, "--exit-code needs --dry-run");
}

void command_exit_usage(const struct command_line *line, const char *fmt, ...)
{
	AUTO_FREE char *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	text = xvasprintf(fmt, ap);
	va_end(ap);
	exit_with_usage(line, &(struct message){ .text = text });
}

void command_exit_usage_error(const struct command_line *line, const struct err *e)
{
	struct message message = message_from_error(e);

	message.details = NULL;
	exit_with_usage(line, &message);
}

void command_print_json(const json_t *doc, size_t flags)
{
	escape_print_json(stdout, doc, flags);
}

/* Returns the length of @text without the newlines with which another program's message may end. */
static int measure_trimmed(const char *text)
{
	int len = (int)strlen(text);

	while (len > 0 && text[len - 1] == '\n')
		len--;

	return len;
}

int command_error(const struct err *e)
{
	const bool is_refused = (e->errnum == EACCES || e->errnum == EPERM) && geteuid() != 0 &&
				e->reason != ERR_NEEDS_ROOT;
	struct err shown = *e;
	struct message message;

	shown.msg[measure_trimmed(e->msg)] = '\0';
	shown.details[measure_trimmed(e->details)] = '\0';
	if (is_refused)
		(void)err_advise(&shown, 0, ": ", "run heddle as root");
	message = message_from_error(&shown);

	if (e->reason != ERR_INVALID_NETWORK_CONFIG) {
		message_print("heddle", &message);
		return COMMAND_FAILED;
	}
	/* Only Docker's list of a network's errors keeps its lines. */
	fprintf(stderr, "heddle: %s\n", message.text);
	if (*message.details)
		message_print("heddle", &(struct message){ .text = message.details });

	return COMMAND_FAILED;
}

int command_usage_error(const char *fmt, ...)
{
	AUTO_FREE char *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	text = xvasprintf(fmt, ap);
	va_end(ap);
	message_print("heddle", &(struct message){ .text = text });

	return COMMAND_USAGE;
}

bool command_confirm(const char *question)
{
	char line[16];

	fputs(question, stdout);
	fflush(stdout);

	return fgets(line, sizeof(line), stdin) && (line[0] == 'y' || line[0] == 'Y') &&
	       strcmp(line + 1, "\n") == 0;
}
