/* SPDX-License-Identifier: GPL-2.0-or-later */
/* replica-command - see replica-command.h */
#include "cli/services/replica-command.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/err.h"
#include "lib/base/hash-table.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"
#include "lib/cni/cni.h"

#define LABEL	      "heddle.service"
#define COMMAND_LABEL "heddle.command"
#define STARTED_LABEL "heddle.started"
#define NUMBER_MAX    10000

static const char *get_command_argument(const json_t *command, size_t i)
{
	const char *word = json_string_value(json_array_get(command, i));

	return word ? word : "";
}

/* Return: the index of "run", which the engine's global options may precede. */
static size_t find_run_argument(const json_t *command)
{
	size_t i = 1;

	while (i < json_array_size(command) && strcmp(get_command_argument(command, i), "run") != 0)
		i++;

	return i;
}

int replica_command_check(const json_t *command, struct err *e)
{
	if (find_run_argument(command) + 1 < json_array_size(command))
		return 0;

	return err_msg(e, EINVAL,
		       "\"%s%s%s\" starts no container: write the command as podman run IMAGE, or "
		       "docker run IMAGE",
		       get_command_argument(command, 0), json_array_size(command) > 1 ? " " : "",
		       get_command_argument(command, 1));
}

int replica_check_names(const struct replica_service *s, struct err *e)
{
	const int r = cni_validate_id(s->name, "the service's name", CNI_E_CONFIG, e);

	return r < 0 || !*s->network
		       ? r
		       : cni_validate_id(s->network, "the service's network", CNI_E_CONFIG, e);
}

static bool is_option(const char *word)
{
	return word[0] == '-' && word[1] && !isdigit((unsigned char)word[1]);
}

/* Whether the word after this option of `run` is its value.  Unknown options are assumed to have one. */
static bool takes_next_word(const char *option)
{
	static const char switches[] =
		" detach disable-content-trust env-host help http-proxy init interactive "
		"no-healthcheck no-hostname no-hosts oom-kill-disable passwd privileged "
		"publish-all quiet read-only read-only-tmpfs replace rm rmi rootfs sig-proxy "
		"tls-verify tty unsetenv-all use-api-socket ";

	if (option[1] == '-')
		return !strchr(option, '=') && !word_in_list(switches, option + 2);

	/* In -itp 80:80 the last letter takes the next word; in -p80:80 the value is attached. */
	return strlen(option + 1 + strspn(option + 1, "diPqt")) == 1;
}

/* An option of `run`. */
struct run_option {
	char name[32]; /* without dashes; of -itp the last letter */
	const char *value;
};

/*
 * Iterate over the options between "run" and the image: later words are arguments of the container's
 * command.  *@at: 0 at first
 */
static bool next_run_option(const json_t *command, size_t *at, struct run_option *ret)
{
	const char *word, *name;
	size_t len;

	if (*at == 0)
		*at = find_run_argument(command) + 1;
	word = get_command_argument(command, (*at)++);
	if (!is_option(word) || strcmp(word, "--") == 0)
		return false;
	name = word[1] == '-' ? word + 2 : word + 1 + strspn(word + 1, "diPqt");
	len = word[1] == '-' ? strcspn(name, "=") : strnlen(name, 1);
	snprintf(ret->name, sizeof(ret->name), "%.*s", (int)len, name);
	ret->value = name + len + (name[len] == '=');
	/* An unknown option that another one follows has no value. */
	if (takes_next_word(word) && !is_option(get_command_argument(command, *at)))
		ret->value = get_command_argument(command, (*at)++);

	return true;
}

static bool command_has_option(const json_t *command, const char *name)
{
	struct run_option o;

	for (size_t at = 0; next_run_option(command, &at, &o);)
		if (strcmp(o.name, name) == 0)
			return true;

	return false;
}

/* Whether @field is one of the parts of @value between colons and commas. */
static bool has_field(const char *value, const char *field)
{
	for (const char *at = value; *at; at += strcspn(at, ":,"), at += *at != '\0')
		if (strcspn(at, ":,") == strlen(field) && strncmp(at, field, strlen(field)) == 0)
			return true;

	return false;
}

static bool is_writable_volume(const struct run_option *o)
{
	static const char *const harmless[] = { "ro",	      "ro=true",       "ro=1",
						"readonly",   "readonly=true", "readonly=1",
						"type=tmpfs", "type=image" };

	if (word_in_list(" v volume volumes-from ", o->name))
		return !has_field(strchrnul(o->value, ':'), "ro");
	if (strcmp(o->name, "mount") != 0)
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(harmless); i++)
		if (has_field(o->value, harmless[i]))
			return false;

	return true;
}

const char *replica_find_exclusive_resource(const json_t *command)
{
	struct run_option o;

	for (size_t at = 0; next_run_option(command, &at, &o);) {
		if (is_writable_volume(&o))
			return "a writable volume";
		if (word_in_list(" p publish ", o.name))
			return "a host port";
		if (word_in_list(" ip ip6 mac-address ", o.name) ||
		    (word_in_list(" net network ", o.name) &&
		     (strstr(o.value, "ip=") || strstr(o.value, "ip6=") ||
		      strstr(o.value, "mac=") || strstr(o.value, "mac-address="))))
			return "a fixed address";
	}

	return NULL;
}

/* ---- building commands ----------------------------------------------------- */

/* Return: a copy of the engine's name and global options. */
static json_t *copy_engine_argv_prefix(const json_t *command)
{
	json_t *ret = json_array();
	size_t end = find_run_argument(command);

	for (size_t i = 0; i < end; i++)
		(void)json_array_append(ret, json_array_get(command, i));

	return ret;
}

static void append_arguments(json_t *command, const char *const words[])
{
	for (size_t i = 0; words[i]; i++)
		(void)json_array_append_new(command, json_string(words[i]));
}

bool replica_commands_share_engine(const json_t *a, const json_t *b)
{
	AUTO_JSON json_t *of_a = copy_engine_argv_prefix(a), *of_b = copy_engine_argv_prefix(b);

	return json_equal(of_a, of_b);
}

char *replica_get_name(const struct replica_service *s, unsigned int number)
{
	return xasprintf("%s.%u", s->name, number);
}

/* Return: the label that tells the tasks of this command from those of others, for free(). */
static char *make_command_label(const struct replica_service *s)
{
	AUTO_FREE char *text = xcheck_alloc(json_dumps(s->command, JSON_COMPACT));

	return xasprintf(COMMAND_LABEL "=%08x", hash_table_fnv1a(text, strlen(text)));
}

json_t *replica_build_run_command(const struct replica_service *s, unsigned int number)
{
	json_t *ret = copy_engine_argv_prefix(s->command);
	AUTO_FREE char *name = replica_get_name(s, number);
	AUTO_FREE char *label = xasprintf(LABEL "=%s", s->name), *hash = make_command_label(s);
	AUTO_FREE char *started = xasprintf(STARTED_LABEL "=%" PRId64, s->started);
	/* The engines reject --restart together with --rm. */
	bool restarts = !command_has_option(s->command, "rm") &&
			!command_has_option(s->command, "restart");

	append_arguments(ret,
			 (const char *const[]){ "run", "--detach", "--name", name, "--network",
						s->network, "--network-alias", s->name, "--label",
						label, "--label", hash, "--label", started, NULL });
	if (restarts)
		append_arguments(ret, (const char *const[]){ "--restart", "always", NULL });
	for (size_t i = find_run_argument(s->command) + 1; i < json_array_size(s->command); i++)
		(void)json_array_append(ret, json_array_get(s->command, i));

	return ret;
}

json_t *replica_build_list_command(const struct replica_service *s)
{
	json_t *ret = copy_engine_argv_prefix(s->command);
	AUTO_FREE char *filter = xasprintf("label=" LABEL "=%s", s->name);

	append_arguments(ret, (const char *const[]){ "ps", "--all", "--filter", filter, "--format",
						     "{{.Names}} {{.State}}", NULL });

	return ret;
}

json_t *replica_build_list_current_command(const struct replica_service *s)
{
	json_t *ret = replica_build_list_command(s);
	AUTO_FREE char *hash = make_command_label(s), *filter = xasprintf("label=%s", hash);

	append_arguments(ret, (const char *const[]){ "--filter", filter, NULL });

	return ret;
}

json_t *replica_build_list_images_command(const struct replica_service *s)
{
	json_t *ret = copy_engine_argv_prefix(s->command);
	AUTO_FREE char *filter = xasprintf("label=" LABEL "=%s", s->name);

	append_arguments(ret, (const char *const[]){ "images", "--all", "--quiet", "--filter",
						     filter, NULL });

	return ret;
}

json_t *replica_build_inspect_command(const struct replica_service *s, const char *kind,
				      json_t *names)
{
	json_t *ret = copy_engine_argv_prefix(s->command);

	append_arguments(ret, (const char *const[]){ kind, "inspect", "--", NULL });
	(void)json_array_extend(ret, names);

	return ret;
}

json_t *replica_build_command(const struct replica_service *s, const char *words,
			      unsigned int number)
{
	json_t *ret = copy_engine_argv_prefix(s->command);
	AUTO_FREE char *name = replica_get_name(s, number);

	for (const char *at = words; *at; at += strcspn(at, " "), at += *at == ' ')
		(void)json_array_append_new(ret, json_stringn(at, strcspn(at, " ")));
	append_arguments(ret, (const char *const[]){ name, NULL });

	return ret;
}

json_t *replica_build_remove_command(const struct replica_service *s, unsigned int number)
{
	return replica_build_command(s, "rm --force", number);
}

/* ---- parsing the engine's list --------------------------------------------- */

/* Return: the replica's number in a line such as "hello.12 running"; 0 for any other name. */
static unsigned int parse_replica_number(const struct replica_service *s, const char *line)
{
	size_t len = strlen(s->name);
	int64_t n;

	if (strncmp(line, s->name, len) != 0 || line[len] != '.' || line[len + 1] == '0')
		return 0;
	line += len + 1;
	n = decimal_scan(&line, 1, NUMBER_MAX);

	return n < 0 || *line != ' ' ? 0 : (unsigned int)n;
}

static void insert_sorted_integer(json_t *list, unsigned int number)
{
	size_t i = 0;

	while (i < json_array_size(list) &&
	       json_integer_value(json_array_get(list, i)) < (json_int_t)number)
		i++;

	(void)json_array_insert_new(list, i, json_integer(number));
}

void replica_parse_list(const struct replica_service *s, const char *text, json_t **running,
			json_t **ended)
{
	*running = json_array();
	*ended = json_array();
	for (const char *line = text; *line; line += strcspn(line, "\n"), line += *line == '\n') {
		unsigned int number = parse_replica_number(s, line);
		const char *state = line + strcspn(line, " \n");
		/* Podman 4.3 prints the status instead: "Up 2 seconds ago". */
		bool runs = strncmp(state, " running", 8) == 0 || strncmp(state, " Up ", 4) == 0;

		if (number > 0)
			insert_sorted_integer(runs ? *running : *ended, number);
	}
}

bool replica_has_own_label(const json_t *container, const json_t *image)
{
	static const char *const keys[] = { LABEL, COMMAND_LABEL, STARTED_LABEL };
	const json_t *own = json_object_get(json_object_get(container, "Config"), "Labels");
	const json_t *inherited = json_object_get(json_object_get(image, "Config"), "Labels");

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		if (strcmp(json_text(own, keys[i]), json_text(inherited, keys[i])) != 0)
			return true;

	return false;
}
