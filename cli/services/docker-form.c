/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-form - see docker-form.h */
#include "cli/services/docker-form.h"

#include <ctype.h>
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/print/subcommand-args.h"
#include "cli/services/host-engine.h"
#include "host/base/message-layout.h"
#include "lib/base/cleanup.h"
#include "lib/base/escape.h"
#include "lib/base/memory.h"
#include "lib/base/shell-word.h"
#include "lib/base/strlist.h"
#include "lib/base/text.h"

#define KEY_NAME     1000 /* no letter */
#define ENGINE_WORDS 2	  /* ENGINE run */

/* ---- finding the end of the options ---------------------------------------- */

/* A command's options as getopt_long() takes them. */
struct getopt_tables {
	struct option *names;
	size_t count, capacity;
	char letters[128];
};

static void add_long_option(struct getopt_tables *t, struct option option)
{
	t->names = array_grow(t->names, t->count, &t->capacity, sizeof(*t->names));
	t->names[t->count++] = option;
}

static void add_options(struct getopt_tables *t, const struct command_option *options)
{
	for (const struct command_option *o = options; o->name; o++) {
		const bool needs_value = o->value_name && !o->flag && !o->implicit_value;

		if (o->nested_options) {
			add_options(t, o->nested_options);
			continue;
		}
		add_long_option(t, (struct option){
					   .name = o->name,
					   .has_arg = needs_value ? required_argument
								  : optional_argument,
					   .val = strcmp(o->name, "name") == 0 ? KEY_NAME : 0,
				   });
		if (o->letter)
			text_append(t->letters, sizeof(t->letters), "", "%c%s", o->letter,
				    needs_value ? ":" : "");
	}
}

void docker_form_rewrite(struct command_line *line, const struct command_option *options,
			 struct docker_form *ret)
{
	/* The "--" is new, and NAME may have shared a word with its option. */
	AUTO_FREE char **argv = xcalloc((size_t)line->argc + 2 + ENGINE_WORDS, sizeof(*argv));
	struct getopt_tables tables = { .letters = "+" }; /* stop at the first argument */
	int n = 1, next = 1, key;
	char *name = NULL;

	add_options(&tables, options);
	add_long_option(&tables, (struct option){ .name = "json" });
	add_long_option(&tables, (struct option){ 0 });
	argv[0] = line->argv[0];
	opterr = optind = 0;
	while ((key = getopt_long(line->argc, line->argv, tables.letters, tables.names, NULL)) >=
		       0 &&
	       key != '?') {
		if (key == KEY_NAME)
			name = optarg;
		for (; next < optind; next++)
			if (key != KEY_NAME)
				argv[n++] = line->argv[next];
	}
	free(tables.names);
	*ret = (struct docker_form){ .is_cut_short = key == '?' && name };
	/* The command's own parser reports a wrong option, or prints the help. */
	if (!name || key == '?')
		return;

	/* getopt_long() has skipped a word only if that is "--". */
	*ret = (struct docker_form){ .n_leading = n, .has_image = optind == next };
	argv[n++] = (char *)"--";
	argv[n++] = name;
	for (int i = optind; i < line->argc; i++)
		argv[n++] = line->argv[i];
	line->argv = ret->argv = MOVE_PTR(argv);
	line->argc = n;
}

void docker_form_clear(struct docker_form *form)
{
	free(form->argv);
}

/* ---- the words after the options ------------------------------------------- */

static bool is_engine_command(const char *word)
{
	return word_in_list(" docker podman ", word);
}

__attribute__((noreturn)) static void exit_with_advice(const struct command_line *line,
						       const char *cause, const char *advice)
{
	struct err e;

	(void)err_msg(&e, EINVAL, "%s", cause);
	(void)err_advise(&e, 0, ": ", "%s", advice);
	command_exit_usage_error(line, &e);
}

void docker_form_check(const struct docker_form *form, const struct command_line *line)
{
	const char *first = line->argv[1];

	/* Only argp's hidden options, such as --program-name, get this far. */
	if (form->is_cut_short)
		command_exit_usage(line, "--name is combined with an unknown option");
	if (!form->argv)
		return;
	if (!first)
		exit_with_advice(line, "missing argument IMAGE",
				 "for a service whose tasks you start yourself, give the name "
				 "without --name");
	/* Docker would take it for an image, so it must not run as a program of the host. */
	if (!form->has_image && !is_engine_command(basename(first)))
		exit_with_advice(line, "with --name, only docker or podman can follow --",
				 "omit -- before an image, or give the name without --name");
	if (!form->has_image)
		return;
	if (is_engine_command(first) && line->argc > 2 && strcmp(line->argv[2], "run") == 0)
		exit_with_advice(line, "an engine's command is in the place of IMAGE",
				 "put -- before it, or give only the image");
	/* Such as an option whose hyphen a word processor has replaced. */
	if (!isalnum((unsigned char)*first))
		command_exit_usage(line, "\"%s\" is neither an option nor an image", first);
}

/* Print a space and @word for a shell, on one line: a word with control characters is in $'…'. */
static void print_shell_word(FILE *out, const char *word)
{
	AUTO_FREE char *quoted = shell_word_quote(word);
	char escaped[ESCAPE_CHAR_SIZE];

	if (escape_count_controls(word) == 0) {
		fprintf(out, " %s", quoted);
		return;
	}
	fputs(" $'", out);
	while (*word) {
		if (*word == '\\' || *word == '\'')
			fputc('\\', out);
		word += escape_char(word, strlen(word), escaped);
		fputs(escaped, out);
	}
	fputc('\'', out);
}

/* The command has a line of its own, because a wrapped one could not be pasted. */
static void print_form_with_engine(const struct docker_form *form, const struct command_line *line,
				   const char *reason)
{
	AUTO_FREE char *text =
		xasprintf("cannot choose an engine, because %s; name the engine after --, as in:",
			  reason);

	message_print("heddle", &(struct message){ .text = text });
	fprintf(stderr, "  %s", line->name);
	for (int i = 1; i < form->n_leading; i++)
		print_shell_word(stderr, form->argv[i]);
	print_shell_word(stderr, line->argv[0]);
	fprintf(stderr, " -- %s run", host_engine_get_suggested());
	for (int i = 1; i < line->argc; i++)
		print_shell_word(stderr, line->argv[i]);
	fputc('\n', stderr);
}

void docker_form_insert_engine(const struct docker_form *form, struct command_line *line)
{
	char **image = line->argv + 1;
	const char *engine_or_reason;

	if (!form->has_image)
		return;
	if (!host_engine_find_only(&engine_or_reason)) {
		print_form_with_engine(form, line, engine_or_reason);
		exit(COMMAND_USAGE);
	}
	memmove(image + ENGINE_WORDS, image, (size_t)(line->argc - 1) * sizeof(*image));
	image[0] = (char *)engine_or_reason;
	image[1] = (char *)"run";
	line->argc += ENGINE_WORDS;
}
