/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * subcommand-args - shared code of heddle's sub-commands
 *
 *	heddle [GLOBAL OPTIONS] COMMAND [SUBCOMMAND] [OPTIONS] [ARGUMENTS]
 *
 * main.c has the table of commands and reads the global options.  The commands of a
 * noun are in one file, `heddle network …` in cli/network.c:
 *
 *	static int cmd_service_drain(const struct host_conf *host_conf, struct command_line *line,
 *				 struct err *e)
 *	{
 *		unsigned int wait_s = 60;
 *		bool off = false;
 *		const struct command_option options[] = {
 *			{ "off", 0, NULL, "Resume sending connections", .flag = &off },
 *			{ "timeout", 't', "SECONDS", "Drain timeout (60)",
 *			  .number = &wait_s, .max = 86400 },
 *			{ 0 },
 *		};
 *
 *		command_parse_args(line, options, "CONTAINER", "Drain a container.");
 *
 * Commands print only results on stdout; errors and warnings go to stderr.
 */
#ifndef PRINT_SUBCOMMAND_ARGS_H
#define PRINT_SUBCOMMAND_ARGS_H

#include <jansson.h>
#include <stddef.h>

#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/err.h"

struct strlist;

/* Exit codes, as in Docker. */
enum command_exit {
	COMMAND_OK = 0,
	COMMAND_FAILED = 1,  /* the reason is on stderr */
	COMMAND_DIFFERS = 2, /* a dry run with --exit-code has found a change */
	COMMAND_USAGE = 125, /* invalid command line */
};

/* A subcommand's command line, which command_parse_args() parses. */
struct command_line {
	const char *name; /* "heddle network create" */
	char **argv;	  /* after command_parse_args(): the @argc positional arguments */
	int argc;
	bool has_double_dash; /* there was a "--" */
	bool json;
	bool dry_run, wants_exit_code;	       /* of commands that have DRY_RUN_OPTIONS */
	enum err_reason extra_argument_reason; /* of the error for one argument too many */
};

/* Return: enum command_exit; or a negative errno, and @e is printed. */
typedef int command_run(const struct host_conf *host_conf, struct command_line *line,
			struct err *e);

struct command {
	const char *name;    /* one word, NULL ends a table */
	const char *summary; /* one line for the list of commands */
	command_run *run;
	const char *alias;		   /* such as "list" for "ls"; NULL: none */
	const struct command *subcommands; /* a table of sub-commands instead of run, or NULL */
};

/*
 * An option. Its value goes to one of @flag, @text, @list, @number or @parse.  If the value is optional,
 * give the letter a row of its own, with the name "": it would otherwise take the q of -dq as its value.
 */
struct command_option {
	const char *name;	/* NULL ends a table; a row with only a name is an alias */
	char letter;		/* 0: none */
	const char *value_name; /* placeholder in the help; NULL: takes no value */
	const char *help;	/* NULL hides an option that has @parse or @unsupported_reason */
	bool *flag;		/* with @value_name: takes an optional true or false */
	const char **text;
	struct strlist *list; /* for a repeatable option */
	unsigned int *number;
	int min, max;
	unsigned long implicit_value; /* @number if the value is omitted; 0: it is required */
	/* Parses @text into @dest. Return: 0, or a negative errno with a message for the user. */
	int (*parse)(const struct command_option *o, const char *text, struct err *e);
	void *dest;
	bool *set_if_present;		    /* set if the option is present */
	struct err_text value_hint;	    /* for users who give @flag a value of another kind */
	struct err_text unsupported_reason; /* why the option is unsupported */
	const struct command_option *nested_options; /* a nested table, whose rows use this @dest */
};

/**
 * command_parse_args() - parse a command's options and arguments
 * @options: may be NULL; --json and --help are always added
 * @args: "NODE" is required, "[NODE]" optional, "NODE..." one or more; also "SERVICE [-- COMMAND]";
 *   NULL for none
 * @doc: the description for --help
 *
 * Exits on a usage error and after --help.
 */
void command_parse_args(struct command_line *line, const struct command_option *options,
			const char *args, const char *doc);

/* Print a usage error, prefixed with the command's name, and a pointer to --help, then exit. */
[[noreturn]] void command_exit_usage(const struct command_line *line, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));
/* The same for an error that may have a next step or a reason.  Its details are not printed. */
[[noreturn]] void command_exit_usage_error(const struct command_line *line, const struct err *e);

/* Print @doc on stdout. @flags: for json_dumpf() */
void command_print_json(const json_t *doc, size_t flags);

/* Print "heddle: MESSAGE" and its details on stderr. Return: COMMAND_FAILED. */
int command_error(const struct err *e);
/* Print "heddle: TEXT" on stderr. Return: COMMAND_USAGE. */
int command_usage_error(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
/* Prompt on stdout. Return: whether the user entered "y" or "Y". */
bool command_confirm(const char *question);
#endif
