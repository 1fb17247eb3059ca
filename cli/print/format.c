/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * format - see format.h
 *
 *	template  = { text | "{{" action "}}" }
 *	action    = comment | keyword … | [ variables ( ":=" | "=" ) ] pipeline
 *	pipeline  = command { "|" command }
 *	command   = operand { operand }
 *	operand   = ( "." | ".Field" | "$name" | literal | function | "(" pipeline ")" ) { ".Field" }
 *
 * The text is filled while it is read.  The body of a range is read again for each item, and a
 * branch that is not taken is read all the same: its errors are errors.
 */
#include "cli/print/format.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "cli/print/command.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"

/* More than a useful template needs; it stops nested loops. */
#define STEPS_MAX  1000000
#define OUTPUT_MAX (64 << 20)
#define DEPTH_MAX  64 /* of parentheses and blocks, which are read by recursion */
#define ARGS_MAX   64

/* ---- reading ------------------------------------------------------------------------ */

struct format_variable {
	const char *name; /* in the template, @len bytes; NULL: none */
	size_t len;
	json_t *value;
};

struct format {
	const char *template, *at; /* what is being read */
	json_t *root;
	FILE *out;
	struct format_variable *variables; /* the innermost last */
	size_t n_variables, steps;
	unsigned int depth;
	bool skips; /* in a branch that is not taken */
	struct err *e;
	int r; /* the first error; reading goes no further */
};

static json_t *format_pipeline(struct format *f, json_t *dot);

/* "template, line 1, column 7: TEXT".  Return: NULL. */
__attribute__((format(printf, 3, 4))) static json_t *format_fail(struct format *f, const char *at,
								 const char *fmt, ...)
{
	unsigned int line = 1, column = 1;
	char text[512];
	va_list ap;

	if (f->r < 0)
		return NULL;
	for (const char *c = f->template; c < at; c++) {
		column = *c == '\n' ? 1 : column + 1;
		line += *c == '\n';
	}
	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	f->r = err_say(f->e, EINVAL, "template, line %u, column %u: %s", line, column, text);

	return NULL;
}

static bool format_is_word(char c)
{
	return isalnum((unsigned char)c) || c == '_';
}

static size_t format_word_len(const char *text)
{
	size_t len = 0;

	while (format_is_word(text[len]))
		len++;

	return len;
}

static void format_skip_space(struct format *f)
{
	f->at += strspn(f->at, " \t\r\n");
}

static void format_enter(struct format *f)
{
	if (++f->depth > DEPTH_MAX)
		format_fail(f, f->at, "more than %d blocks and parentheses inside each other",
			    DEPTH_MAX);
}

/* Skips a keyword, if it is next. */
static bool format_take_word(struct format *f, const char *word)
{
	const size_t len = strlen(word);

	if (format_word_len(f->at) != len || strncmp(f->at, word, len) != 0)
		return false;
	f->at += len;

	return true;
}

static struct format_variable *format_find_variable(const struct format *f, const char *name,
						    size_t len)
{
	for (size_t i = f->n_variables; i-- > 0;)
		if (f->variables[i].len == len && memcmp(f->variables[i].name, name, len) == 0)
			return &f->variables[i];

	return NULL;
}

static void format_declare(struct format *f, const struct format_variable *v, json_t *value)
{
	if (!v->name)
		return;
	f->variables = xreallocarray(f->variables, f->n_variables + 1, sizeof(*f->variables));
	f->variables[f->n_variables++] =
		(struct format_variable){ v->name, v->len, json_incref(value) };
}

/* Back to the first @n, at the end of a block. */
static void format_forget(struct format *f, size_t n)
{
	while (f->n_variables > n)
		json_decref(f->variables[--f->n_variables].value);
}

/* ---- operands ----------------------------------------------------------------------- */

/* What stands at the beginning of a command, if it takes arguments. */
struct format_head {
	const struct format_function *function;
	const char *field, *at; /* @len bytes */
	size_t len;
};

static json_t *format_quoted(struct format *f)
{
	static const char from[] = "ntr\\\"'", to[] = "\n\t\r\\\"'";
	const char *begin = f->at++, *found;
	AUTO_FREE char *text = xcalloc(1, strlen(begin) + 1);
	size_t len = 0;

	for (; *f->at && *f->at != '"' && *f->at != '\n'; f->at++) {
		text[len] = *f->at;
		if (*f->at == '\\') {
			found = f->at[1] ? strchr(from, f->at[1]) : NULL;
			if (!found)
				return format_fail(f, f->at,
						   "only \\n \\t \\r \\\\ \\\" and \\' can be "
						   "written with a \\");
			text[len] = to[found - from];
			f->at++;
		}
		len++;
	}
	if (*f->at != '"')
		return format_fail(f, begin, "a string without its closing \"");
	f->at++;

	return json_stringn_nocheck(text, len);
}

static json_t *format_word(struct format *f, struct format_head *head)
{
	const char *begin = f->at;

	if (format_take_word(f, "true"))
		return json_true();
	if (format_take_word(f, "false"))
		return json_false();
	if (format_take_word(f, "nil"))
		return json_null();
	head->function = format_function(begin, format_word_len(begin));
	head->at = begin;
	f->at += format_word_len(begin);
	if (head->function)
		return json_null();

	return format_fail(f, begin, "no function '%.*s'; there are: %s",
			   (int)format_word_len(begin), begin, FORMAT_FUNCTIONS);
}

static json_t *format_primary(struct format *f, json_t *dot, struct format_head *head)
{
	const char *begin = f->at, *end;
	struct format_variable *v;
	json_t *value;
	char *behind;
	json_int_t number;
	size_t len;

	switch (*begin) {
	case '.':
		f->at += !format_is_word(begin[1]);
		return json_incref(dot);
	case '$':
		len = format_word_len(begin + 1);
		f->at += 1 + len;
		v = len > 0 ? format_find_variable(f, begin + 1, len) : NULL;
		if (len > 0 && !v && !f->skips)
			return format_fail(f, begin, "no variable '$%.*s'", (int)len, begin + 1);
		return json_incref(v ? v->value : f->root);
	case '"':
		return format_quoted(f);
	case '`':
		end = strchr(begin + 1, '`');
		if (!end)
			return format_fail(f, begin, "a string without its closing `");
		f->at = end + 1;
		return json_stringn_nocheck(begin + 1, (size_t)(end - begin - 1));
	case '(':
		f->at++;
		format_enter(f);
		value = f->r == 0 ? format_pipeline(f, dot) : NULL;
		f->depth--;
		format_skip_space(f);
		if (f->r == 0 && *f->at != ')')
			format_fail(f, begin, "a ( without its )");
		if (f->r == 0) {
			f->at++;
			return value;
		}
		json_decref(value);
		return NULL;
	}
	if (isdigit((unsigned char)*begin) || (*begin == '-' && isdigit((unsigned char)begin[1]))) {
		errno = 0;
		number = strtoll(begin, &behind, 10);
		if (errno != 0 || *behind == '.' || format_is_word(*behind))
			return format_fail(f, begin, "numbers are integers of 64 bits");
		f->at = behind;
		return json_integer(number);
	}
	if (format_is_word(*begin))
		return format_word(f, head);

	return *begin ? format_fail(f, begin, "'%c' is not understood here", *begin)
		      : format_fail(f, begin, "{{ without its }}");
}

/* Labels, options: whatever is not in there is empty. */
static bool format_has_strings_only(json_t *object)
{
	const char *key;
	json_t *member;

	json_object_foreach(object, key, member)
		if (!json_is_string(member))
			return false;

	return true;
}

/* @head: the name; @is_dot: @base is "." or "$", which has all of its fields */
static json_t *format_field(struct format *f, json_t *base, const struct format_head *head,
			    bool is_dot)
{
	AUTO_FREE char *hidden = xasprintf(".%.*s", (int)head->len, head->field);
	char names[256] = "";
	const char *key;
	json_t *member;

	if (f->skips || json_is_null(base))
		return json_null();
	if (!json_is_object(base))
		return format_fail(f, head->at, "%s has no field '%s'", format_type_name(base),
				   hidden + 1);
	member = json_object_get(base, hidden + 1) ?: json_object_get(base, hidden);
	if (member)
		return json_incref(member);
	if (!is_dot && format_has_strings_only(base))
		return json_string("");
	json_object_foreach(base, key, member)
		if (*key != '.')
			text_append(names, sizeof(names), ", ", "%s", key);

	return format_fail(f, head->at, "no field '%s'; there are: %s", hidden + 1, names);
}

static json_t *format_operand(struct format *f, json_t *dot, struct format_head *head)
{
	const char *begin = f->at;
	json_t *value = format_primary(f, dot, head), *base;
	bool is_dot = *begin == '.' || (*begin == '$' && !format_is_word(begin[1]));

	for (; value && *f->at == '.' && format_is_word(f->at[1]); is_dot = false) {
		*head = (struct format_head){ .field = f->at + 1,
					      .len = format_word_len(f->at + 1),
					      .at = f->at };
		f->at += 1 + head->len;
		base = value;
		value = format_field(f, base, head, is_dot);
		json_decref(base);
	}

	return value;
}

/* ---- pipelines ---------------------------------------------------------------------- */

/* The head of a command with its arguments.  @value: of the head */
static json_t *format_apply(struct format *f, const struct format_head *head, json_t *value,
			    json_t *const *args, size_t n)
{
	const struct format_function *fn = head->function;
	const size_t need = fn ? strlen(fn->args) : 0;
	struct err why = { 0 };
	json_t *ret;

	if (f->skips || (!fn && n == 0))
		return json_incref(value);
	if (fn && (n < need || (n > need && !fn->more)))
		return format_fail(f, head->at, "%s wants %zu arguments%s, not %zu", fn->name, need,
				   fn->more ? " or more" : "", n);
	if (fn) {
		ret = format_call(fn, args, n, &why);
		return ret ? ret : format_fail(f, head->at, "%s: %s", fn->name, why.msg);
	}
	/* .Label "k" */
	if (n != 1 || !json_is_object(value) || !json_is_string(args[0]))
		return format_fail(f, head->at, ".%.*s cannot be asked with arguments",
				   (int)head->len, head->field);
	ret = json_object_get(value, json_string_value(args[0]));

	return ret ? json_incref(ret) : json_string("");
}

/* Neither the end of a command nor that of the action, with or without its trim mark, is next. */
static bool format_at_operand(const struct format *f)
{
	return f->r == 0 && *f->at && *f->at != '|' && *f->at != ')' &&
	       strncmp(f->at, "}}", 2) != 0 && strncmp(f->at, "-}}", 3) != 0;
}

/* @piped: the last argument, from before the | at @bar; NULL: none */
static json_t *format_command(struct format *f, json_t *dot, json_t *piped, const char *bar)
{
	struct format_head head = { 0 };
	AUTO_JSON json_t *first = NULL;
	json_t *args[ARGS_MAX + 1], *ret = NULL;
	size_t n = 0;

	format_skip_space(f);
	first = format_operand(f, dot, &head);
	for (format_skip_space(f); format_at_operand(f); format_skip_space(f)) {
		struct format_head own = { 0 };

		if (!head.function && !head.field)
			format_fail(f, f->at,
				    "the text before it is not a function and takes no argument");
		else if (n == ARGS_MAX)
			format_fail(f, f->at, "more than %d arguments", ARGS_MAX);
		else if ((args[n] = format_operand(f, dot, &own)))
			n++;
	}
	if (piped && !head.function && !head.field)
		format_fail(f, bar, "the text after | is not a function");
	if (piped)
		args[n++] = json_incref(piped);
	if (f->r == 0)
		ret = format_apply(f, &head, first, args, n);
	while (n > 0)
		json_decref(args[--n]);

	return ret;
}

static json_t *format_pipeline(struct format *f, json_t *dot)
{
	json_t *value = format_command(f, dot, NULL, NULL);

	while (value && *f->at == '|') {
		AUTO_JSON json_t *piped = value;
		const char *bar = f->at++;

		value = format_command(f, dot, piped, bar);
	}

	return value;
}

/* ---- actions ------------------------------------------------------------------------ */

/* What ends a list of texts and actions. */
enum format_end { FORMAT_NO_END, FORMAT_END, FORMAT_ELSE };

static enum format_end format_list(struct format *f, json_t *dot);

static void format_close(struct format *f)
{
	format_skip_space(f);
	if (strncmp(f->at, "-}}", 3) == 0) {
		f->at += 3;
		format_skip_space(f);
	} else if (strncmp(f->at, "}}", 2) == 0) {
		f->at += 2;
	} else if (*f->at == '\0') {
		format_fail(f, f->at, "{{ without its }}");
	} else {
		format_fail(f, f->at, "'%c' is not understood here", *f->at);
	}
}

/* Reads "$a, $b :=", if that is next.  Return: ':' for := and '=' for =; 0: it is not. */
static char format_names(struct format *f, struct format_variable ret[2])
{
	struct format_variable names[2] = { { 0 } };
	const char *c = f->at;
	size_t n = 0;

	do {
		c += n > 0 ? strspn(c, ", ") : 0;
		if (*c != '$')
			return 0;
		names[n].name = c + 1;
		names[n].len = format_word_len(c + 1);
		c += 1 + names[n++].len;
		c += strspn(c, " ");
	} while (*c == ',' && n < 2);
	if (strncmp(c, ":=", 2) != 0 && *c != '=')
		return 0;
	memcpy(ret, names, sizeof(names));
	f->at = c + (*c == ':' ? 2 : 1);

	return *c;
}

/* {{.Name}}, {{$x := .Name}} or {{$x = .Name}} */
static void format_value(struct format *f, json_t *dot)
{
	struct format_variable names[2] = { { 0 } }, *v;
	const char how = format_names(f, names), *at;
	AUTO_JSON json_t *value = NULL;

	format_skip_space(f);
	at = f->at;
	value = format_pipeline(f, dot);
	if (f->r == 0)
		format_close(f);
	if (f->r < 0 || f->skips)
		return;
	if (how == ':') {
		format_declare(f, &names[0], value);
	} else if (how == '=') {
		v = format_find_variable(f, names[0].name, names[0].len);
		if (!v) {
			format_fail(f, at, "no variable '$%.*s': := declares it", (int)names[0].len,
				    names[0].name);
			return;
		}
		json_decref(v->value);
		v->value = json_incref(value);
	} else {
		format_print(value, f->out);
		if (ftell(f->out) > OUTPUT_MAX)
			format_fail(f, at, "more than %d MiB come out of this", OUTPUT_MAX >> 20);
	}
}

static enum format_end format_branch(struct format *f, json_t *dot, bool taken)
{
	const bool skips = f->skips;
	enum format_end end;

	f->skips = skips || !taken;
	end = format_list(f, dot);
	f->skips = skips;

	return end;
}

/* The body once for each item, an object's by key, as Go does.  @names: of one, it is the item's */
static enum format_end format_range(struct format *f, json_t *dot, const json_t *value,
				    const struct format_variable names[2])
{
	AUTO_FREE const char **keys = NULL;
	const size_t n = json_is_object(value) ? format_keys(value, &keys) : json_array_size(value);
	const size_t variables = f->n_variables;
	const char *body = f->at;
	enum format_end end = FORMAT_NO_END;

	for (size_t i = 0; i < n && f->r == 0; i++) {
		AUTO_JSON json_t *key = keys ? json_string_nocheck(keys[i])
					     : json_integer((json_int_t)i);
		json_t *item = keys ? json_object_get(value, keys[i]) : json_array_get(value, i);

		f->at = body;
		if (names[1].name)
			format_declare(f, &names[0], key);
		format_declare(f, &names[names[1].name ? 1 : 0], item);
		end = format_list(f, item);
		format_forget(f, variables);
	}

	return n > 0 ? end : format_branch(f, dot, false);
}

/* From behind the keyword, which begins with @kind, to its {{end}}. */
static void format_block(struct format *f, json_t *dot, char kind)
{
	struct format_variable names[2] = { { 0 } };
	const char *begin = f->at, *at;
	const size_t variables = f->n_variables;
	AUTO_JSON json_t *value = NULL;
	enum format_end end;
	bool taken;

	format_enter(f);
	format_skip_space(f);
	(void)format_names(f, names);
	format_skip_space(f);
	at = f->at;
	value = f->r == 0 ? format_pipeline(f, dot) : NULL;
	if (f->r == 0)
		format_close(f);
	if (f->r < 0)
		return;
	taken = !f->skips && format_is_true(value);
	if (kind == 'r' && !f->skips && !json_is_array(value) && !json_is_object(value) &&
	    !json_is_null(value)) {
		format_fail(f, at, "range wants a list, not %s", format_type_name(value));
		return;
	}
	if (kind != 'r')
		format_declare(f, &names[0], value);
	end = kind == 'r' && taken ? format_range(f, dot, value, names)
				   : format_branch(f, kind == 'w' ? value : dot, taken);
	if (end == FORMAT_NO_END)
		format_fail(f, begin, "a block without its {{end}}");
	if (end == FORMAT_ELSE && f->r == 0) {
		begin = f->at;
		format_skip_space(f);
		if (format_word_len(f->at) == 0) {
			format_close(f);
			if (format_branch(f, dot, !taken) != FORMAT_END)
				format_fail(f, begin, "an else without its {{end}}");
		} else if (kind == 'i' && format_take_word(f, "if")) {
			const bool skips = f->skips;

			f->skips = skips || taken;
			format_block(f, dot, 'i');
			f->skips = skips;
		} else {
			format_fail(f, f->at, "only if can stand behind else, in an if");
		}
	}
	format_forget(f, variables);
	f->depth--;
}

/* One action, after its "{{". */
static enum format_end format_action(struct format *f, json_t *dot)
{
	static const char *const blocks[] = { "if", "with", "range" };
	const char *end;

	format_skip_space(f);
	if (strncmp(f->at, "/*", 2) == 0) {
		end = strstr(f->at + 2, "*/");
		if (!end) {
			format_fail(f, f->at, "a comment without its */");
			return FORMAT_NO_END;
		}
		f->at = end + 2;
		format_close(f);
		return FORMAT_NO_END;
	}
	for (size_t i = 0; i < ARRAY_SIZE(blocks); i++) {
		if (format_take_word(f, blocks[i])) {
			format_block(f, dot, *blocks[i]);
			return FORMAT_NO_END;
		}
	}
	if (format_take_word(f, "end")) {
		format_close(f);
		return FORMAT_END;
	}
	if (format_take_word(f, "else"))
		return FORMAT_ELSE;
	format_value(f, dot);

	return FORMAT_NO_END;
}

/* Up to the next "{{", which is skipped, or to the end.  Return: whether there is one. */
static bool format_text(struct format *f)
{
	const char *begin = f->at, *open = strstr(begin, "{{");
	size_t len = open ? (size_t)(open - begin) : strlen(begin);

	f->at = open ? open + 2 : begin + len;
	if (open && *f->at == '-' && isspace((unsigned char)f->at[1])) {
		/* "{{- " removes the white space before it. */
		while (len > 0 && strchr(" \t\r\n", begin[len - 1]))
			len--;
		f->at++;
	}
	/* \t and \n are written as such in a shell's quotes. */
	for (size_t i = 0; i < len && !f->skips; i++) {
		char c = begin[i];

		if (c == '\\' && i + 1 < len && (begin[i + 1] == 't' || begin[i + 1] == 'n'))
			c = begin[++i] == 't' ? '\t' : '\n';
		fputc(c, f->out);
	}

	return open;
}

static enum format_end format_list(struct format *f, json_t *dot)
{
	const size_t variables = f->n_variables;
	enum format_end end = FORMAT_NO_END;

	while (end == FORMAT_NO_END && f->r == 0 && format_text(f)) {
		if (++f->steps > STEPS_MAX)
			format_fail(f, f->template, "it takes more than %d steps", STEPS_MAX);
		else
			end = format_action(f, dot);
	}
	format_forget(f, variables);

	return end;
}

/* ---- the whole ---------------------------------------------------------------------- */

int format_run(const char *template, const json_t *value, char **ret, struct err *e)
{
	struct format f = {
		.template = template,
		.at = template,
		.root = (json_t *)(uintptr_t)value, /* references are counted in it, no more */
		.e = e,
	};
	AUTO_JSON json_t *valid = json_string(template);
	AUTO_FREE char *text = NULL;
	enum format_end end;
	size_t len;

	if (!valid) { /* strings of a template become values */
		format_fail(&f, template, "it is not UTF-8");
		return f.r;
	}
	f.out = xneed(open_memstream(&text, &len));
	end = format_list(&f, f.root);
	if (end != FORMAT_NO_END)
		format_fail(&f, f.at, "{{%s}} without a block",
			    end == FORMAT_ELSE ? "else" : "end");
	free(f.variables);
	(void)xneed(ferror(f.out) || fclose(f.out) != 0 ? NULL : text);
	if (f.r == 0)
		*ret = MOVE_PTR(text);

	return f.r;
}

int format_docs(const char *format, const json_t *docs, struct err *e)
{
	AUTO_JSON json_t *visible = format_visible(docs);
	int r = 0;

	if (!format || strcmp(format, "json") == 0) {
		command_print(visible, format ? JSON_COMPACT : JSON_INDENT(4));
		return 0;
	}
	for (size_t i = 0; r == 0 && i < json_array_size(docs); i++) {
		AUTO_FREE char *text = NULL;

		r = format_run(format, json_array_get(docs, i), &text, e);
		if (r == 0)
			puts(text);
	}

	return r;
}
