/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * template - see template.h
 *
 *	template  = { text | "{{" action "}}" }
 *	action    = comment | keyword … | [ variables ( ":=" | "=" ) ] pipeline
 *	pipeline  = command { "|" command }
 *	command   = operand { operand }
 *	operand   = ( "." | ".Field" | "$name" | literal | function | "(" pipeline ")" ) { ".Field" }
 *
 * The template is evaluated as it is parsed. A range's body is parsed again for each item, and
 * a branch that is not taken is still parsed, so that its syntax errors are reported.
 */
#include "cli/print/template.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/print/subcommand-args.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"

/* More than a useful template needs; it stops nested loops. */
#define STEPS_MAX  1000000
#define OUTPUT_MAX (64 << 20)
#define DEPTH_MAX  64 /* nesting of parentheses and blocks, which recurse */
#define ARGS_MAX   64

/* ---- scanner --------------------------------------------------------------- */

struct format_variable {
	const char *name; /* in the template, @len bytes; NULL: none */
	size_t len;
	json_t *value;
};

struct format {
	const char *template, *pos; /* @pos: the read position */
	json_t *root;
	FILE *out;
	struct format_variable *variables; /* the innermost last */
	size_t n_variables, steps;
	unsigned int depth;
	bool is_skipping; /* in a branch that is not taken, or an argument that is not needed */
	bool renders_table_heading;
	struct err *err;
	int result; /* the first error, which stops parsing */
};

static json_t *eval_template_pipeline(struct format *f, json_t *dot);

/* "template, line 1, column 7: TEXT".  Return: NULL. */
__attribute__((format(printf, 3, 4))) static json_t *
template_error(struct format *f, const char *pos, const char *fmt, ...)
{
	unsigned int line = 1, column = 1;
	char text[512];
	va_list ap;

	if (f->result < 0)
		return NULL;
	for (const char *c = f->template; c < pos; c++) {
		column = *c == '\n' ? 1 : column + 1;
		line += *c == '\n';
	}
	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	f->result = err_msg(f->err, EINVAL, "template, line %u, column %u: %s", line, column, text);

	return NULL;
}

static bool is_identifier_char(char c)
{
	return isalnum((unsigned char)c) || c == '_';
}

static size_t identifier_length(const char *text)
{
	size_t len = 0;

	while (is_identifier_char(text[len]))
		len++;

	return len;
}

static void skip_whitespace(struct format *f)
{
	f->pos += strspn(f->pos, " \t\r\n");
}

static void push_nesting_level(struct format *f)
{
	if (++f->depth > DEPTH_MAX)
		template_error(f, f->pos, "more than %d nested blocks and parentheses", DEPTH_MAX);
}

/* Consumes @word if it is the next token. */
static bool accept_keyword(struct format *f, const char *word)
{
	const size_t len = strlen(word);

	if (identifier_length(f->pos) != len || strncmp(f->pos, word, len) != 0)
		return false;
	f->pos += len;

	return true;
}

static struct format_variable *find_template_variable(const struct format *f, const char *name,
						      size_t len)
{
	for (size_t i = f->n_variables; i-- > 0;)
		if (f->variables[i].len == len && memcmp(f->variables[i].name, name, len) == 0)
			return &f->variables[i];

	return NULL;
}

static void declare_template_variable(struct format *f, const struct format_variable *v,
				      json_t *value)
{
	if (!v->name)
		return;
	f->variables = xreallocarray(f->variables, f->n_variables + 1, sizeof(*f->variables));
	f->variables[f->n_variables++] =
		(struct format_variable){ v->name, v->len, json_incref(value) };
}

/* Drops all but the first @n variables, at the end of a block. */
static void pop_template_variables(struct format *f, size_t n)
{
	while (f->n_variables > n)
		json_decref(f->variables[--f->n_variables].value);
}

/* ---- operands ----------------------------------------------------------------------- */

/* The function or field at the start of a command, which may take arguments. */
struct format_head {
	const struct format_function *function;
	const char *field, *pos; /* @field_len bytes */
	size_t field_len;
};

static json_t *parse_quoted_string(struct format *f)
{
	static const char from[] = "ntr\\\"'", to[] = "\n\t\r\\\"'";
	const char *begin = f->pos++, *found;
	AUTO_FREE char *text = xcalloc(1, strlen(begin) + 1);
	size_t len = 0;

	for (; *f->pos && *f->pos != '"' && *f->pos != '\n'; f->pos++) {
		text[len] = *f->pos;
		if (*f->pos == '\\') {
			found = f->pos[1] ? strchr(from, f->pos[1]) : NULL;
			if (!found)
				return template_error(f, f->pos,
						      "the only supported escapes are \\n \\t \\r "
						      "\\\\ \\\" and \\'");
			text[len] = to[found - from];
			f->pos++;
		}
		len++;
	}
	if (*f->pos != '"')
		return template_error(f, begin, "a string without its closing \"");
	f->pos++;

	return json_stringn_nocheck(text, len);
}

static json_t *parse_template_identifier(struct format *f, struct format_head *head)
{
	const char *begin = f->pos;

	if (accept_keyword(f, "true"))
		return json_true();
	if (accept_keyword(f, "false"))
		return json_false();
	if (accept_keyword(f, "nil"))
		return json_null();
	head->function = format_function(begin, identifier_length(begin));
	head->pos = begin;
	f->pos += identifier_length(begin);
	if (head->function)
		return json_null();

	return template_error(f, begin, "no function '%.*s'; there are: %s",
			      (int)identifier_length(begin), begin, FORMAT_FUNCTIONS);
}

static json_t *eval_template_primary(struct format *f, json_t *dot, struct format_head *head)
{
	const char *begin = f->pos, *end;
	struct format_variable *v;
	json_t *value = NULL;
	char *after;
	json_int_t number;
	size_t len;

	switch (*begin) {
	case '.':
		f->pos += !is_identifier_char(begin[1]);
		return json_incref(dot);
	case '$':
		len = identifier_length(begin + 1);
		f->pos += 1 + len;
		v = len > 0 ? find_template_variable(f, begin + 1, len) : NULL;
		if (len > 0 && !v && !f->is_skipping)
			return template_error(f, begin, "no variable '$%.*s'", (int)len, begin + 1);
		return json_incref(v ? v->value : f->root);
	case '"':
		return parse_quoted_string(f);
	case '`':
		end = strchr(begin + 1, '`');
		if (!end)
			return template_error(f, begin, "a string without its closing `");
		f->pos = end + 1;
		return json_stringn_nocheck(begin + 1, (size_t)(end - begin - 1));
	case '(':
		f->pos++;
		push_nesting_level(f);
		if (f->result == 0)
			value = eval_template_pipeline(f, dot);
		f->depth--;
		skip_whitespace(f);
		if (f->result == 0 && *f->pos != ')')
			template_error(f, begin, "a ( without its )");
		if (f->result == 0) {
			f->pos++;
			return value;
		}
		json_decref(value);
		return NULL;
	}
	if (isdigit((unsigned char)*begin) || (*begin == '-' && isdigit((unsigned char)begin[1]))) {
		errno = 0;
		number = strtoll(begin, &after, 10);
		if (errno != 0 || *after == '.' || is_identifier_char(*after))
			return template_error(f, begin, "a number must be a 64-bit integer");
		f->pos = after;
		return json_integer(number);
	}
	if (is_identifier_char(*begin))
		return parse_template_identifier(f, head);

	if (*begin)
		return template_error(f, begin, "unexpected '%c'", *begin);
	return template_error(f, begin, "{{ without its }}");
}

/* In a map such as labels or options, a missing key is "" and not an error. */
static bool is_string_map(json_t *object)
{
	JSON_EACH_MEMBER(key, member, object)
		if (!json_is_string(member))
			return false;

	return true;
}

/* @head: the field's name; @is_dot: @base is "." or "$", where a missing field is an error */
static json_t *eval_template_field(struct format *f, json_t *base, const struct format_head *head,
				   bool is_dot)
{
	AUTO_FREE char *hidden = xasprintf(".%.*s", (int)head->field_len, head->field);
	char names[256] = "";
	json_t *member;

	if (f->is_skipping || json_is_null(base))
		return json_null();
	if (!json_is_object(base))
		return template_error(f, head->pos, "%s has no field '%s'",
				      template_type_name(base), hidden + 1);
	member = json_object_get(base, hidden + 1) ?: json_object_get(base, hidden);
	if (member)
		return json_incref(member);
	if (!is_dot && is_string_map(base))
		return json_string("");
	JSON_EACH_MEMBER(key, value, base)
		if (*key != '.')
			text_append(names, sizeof(names), ", ", "%s", key);

	return template_error(f, head->pos, "no field '%s'; there are: %s", hidden + 1, names);
}

static json_t *eval_template_operand(struct format *f, json_t *dot, struct format_head *head)
{
	const char *begin = f->pos;
	json_t *value = eval_template_primary(f, dot, head), *base;
	bool is_dot = *begin == '.' || (*begin == '$' && !is_identifier_char(begin[1]));

	for (; value && *f->pos == '.' && is_identifier_char(f->pos[1]); is_dot = false) {
		*head = (struct format_head){ .field = f->pos + 1,
					      .field_len = identifier_length(f->pos + 1),
					      .pos = f->pos };
		f->pos += 1 + head->field_len;
		base = value;
		value = eval_template_field(f, base, head, is_dot);
		json_decref(base);
	}

	return value;
}

/* ---- pipelines ---------------------------------------------------------------------- */

/* Applies the head of a command, whose value is @value, to its arguments. */
static json_t *apply_template_arguments(struct format *f, const struct format_head *head,
					json_t *value, json_t *const *args, size_t n)
{
	const struct format_function *fn = head->function;
	const size_t min_args = fn ? strlen(fn->arg_types) : 0;
	struct err why = { 0 };
	json_t *ret;

	if (f->is_skipping || (!fn && n == 0))
		return json_incref(value);
	if (fn && (n < min_args || (n > min_args && !fn->is_variadic)))
		return template_error(f, head->pos, "%s expects %zu arguments%s, not %zu", fn->name,
				      min_args, fn->is_variadic ? " or more" : "", n);
	if (fn && fn->is_noop_in_table_heading && f->renders_table_heading && n > 0 &&
	    json_is_string(args[0]))
		return json_incref(args[0]);
	if (fn) {
		ret = template_call_function(fn, args, n, &why);
		if (!ret)
			return template_error(f, head->pos, "%s: %s", fn->name, why.msg);
		return ret;
	}
	/* .Label "k" */
	if (n != 1 || !json_is_object(value) || !json_is_string(args[0]))
		return template_error(f, head->pos, ".%.*s does not take these arguments",
				      (int)head->field_len, head->field);
	ret = json_object_get(value, json_string_value(args[0]));

	return ret ? json_incref(ret) : json_string("");
}

/* Whether another operand follows, as opposed to the end of the command or action. */
static bool is_at_template_operand(const struct format *f)
{
	return f->result == 0 && *f->pos && *f->pos != '|' && *f->pos != ')' &&
	       strncmp(f->pos, "}}", 2) != 0 && strncmp(f->pos, "-}}", 3) != 0;
}

/* Whether the argument @value decides the result of @fn, so that the later ones are not evaluated. */
static bool is_short_circuit(const struct format_function *fn, const json_t *value)
{
	return fn && strcmp(fn->name, template_is_truthy(value) ? "or" : "and") == 0;
}

/* @piped: the value from before the "|" at @bar, passed as the last argument; may be NULL */
static json_t *eval_template_command(struct format *f, json_t *dot, json_t *piped, const char *bar)
{
	struct format_head head = { 0 };
	AUTO_JSON json_t *first = NULL;
	json_t *args[ARGS_MAX + 1], *ret = NULL;
	const bool was_skipping = f->is_skipping;
	size_t n = 0;

	skip_whitespace(f);
	first = eval_template_operand(f, dot, &head);
	for (skip_whitespace(f); is_at_template_operand(f); skip_whitespace(f)) {
		struct format_head arg_head = { 0 };
		json_t *arg = NULL;

		if (!head.function && !head.field)
			template_error(
				f, f->pos,
				"unexpected argument: the preceding operand is not a function");
		else if (n == ARGS_MAX)
			template_error(f, f->pos, "more than %d arguments", ARGS_MAX);
		else
			arg = eval_template_operand(f, dot, &arg_head);
		if (arg)
			args[n++] = arg;
		if (n > 0 && is_short_circuit(head.function, args[n - 1]))
			f->is_skipping = true;
	}
	f->is_skipping = was_skipping;
	if (piped && !head.function && !head.field)
		template_error(f, bar, "the text after | is not a function");
	if (piped)
		args[n++] = json_incref(piped);
	if (f->result == 0)
		ret = apply_template_arguments(f, &head, first, args, n);
	while (n > 0)
		json_decref(args[--n]);

	return ret;
}

static json_t *eval_template_pipeline(struct format *f, json_t *dot)
{
	json_t *value = eval_template_command(f, dot, NULL, NULL);

	while (value && *f->pos == '|') {
		AUTO_JSON json_t *piped = value;
		const char *bar = f->pos++;

		value = eval_template_command(f, dot, piped, bar);
	}

	return value;
}

/* ---- actions ------------------------------------------------------------------------ */

/* The action that ended a template body. */
enum format_end { FORMAT_NO_END, FORMAT_END, FORMAT_ELSE };

static enum format_end eval_template_body(struct format *f, json_t *dot);

static void expect_template_action_end(struct format *f)
{
	skip_whitespace(f);
	if (strncmp(f->pos, "-}}", 3) == 0) {
		f->pos += 3;
		skip_whitespace(f);
	} else if (strncmp(f->pos, "}}", 2) == 0) {
		f->pos += 2;
	} else if (*f->pos == '\0') {
		template_error(f, f->pos, "{{ without its }}");
	} else {
		template_error(f, f->pos, "unexpected '%c'", *f->pos);
	}
}

/* Consumes "$a, $b :=" if it is next. Return: ':' for :=, '=' for =, or 0. */
static char parse_template_assignment(struct format *f, struct format_variable ret[2])
{
	struct format_variable names[2] = { { 0 } };
	const char *c = f->pos;
	size_t n = 0;

	do {
		c += n > 0 ? strspn(c, ", ") : 0;
		if (*c != '$')
			return 0;
		names[n].name = c + 1;
		names[n].len = identifier_length(c + 1);
		c += 1 + names[n++].len;
		c += strspn(c, " ");
	} while (*c == ',' && n < 2);
	if (strncmp(c, ":=", 2) != 0 && *c != '=')
		return 0;
	memcpy(ret, names, sizeof(names));
	f->pos = c + (*c == ':' ? 2 : 1);

	return *c;
}

/* {{.Name}}, {{$x := .Name}} or {{$x = .Name}} */
static void eval_output_or_assignment(struct format *f, json_t *dot)
{
	struct format_variable names[2] = { { 0 } }, *v;
	const char assign_op = parse_template_assignment(f, names), *pos;
	AUTO_JSON json_t *value = NULL;

	skip_whitespace(f);
	pos = f->pos;
	value = eval_template_pipeline(f, dot);
	if (f->result == 0)
		expect_template_action_end(f);
	if (f->result < 0 || f->is_skipping)
		return;
	if (assign_op == ':') {
		declare_template_variable(f, &names[0], value);
	} else if (assign_op == '=') {
		v = find_template_variable(f, names[0].name, names[0].len);
		if (!v) {
			template_error(f, pos, "no variable '$%.*s': := declares it",
				       (int)names[0].len, names[0].name);
			return;
		}
		json_decref(v->value);
		v->value = json_incref(value);
	} else {
		template_print_value(value, f->out);
		if (ftell(f->out) > OUTPUT_MAX)
			template_error(f, pos, "the output exceeds %d MiB", OUTPUT_MAX >> 20);
	}
}

static enum format_end eval_template_branch(struct format *f, json_t *dot, bool taken)
{
	const bool was_skipping = f->is_skipping;
	enum format_end end;

	f->is_skipping = was_skipping || !taken;
	end = eval_template_body(f, dot);
	f->is_skipping = was_skipping;

	return end;
}

/* Like Go, iterates over objects in key order. A single variable in @names receives the item. */
static enum format_end eval_range_loop(struct format *f, json_t *dot, const json_t *value,
				       const struct format_variable names[2])
{
	AUTO_FREE const char **keys = NULL;
	const size_t n = json_is_object(value) ? template_sorted_keys(value, &keys)
					       : json_array_size(value);
	const size_t variables = f->n_variables;
	const char *body = f->pos;
	enum format_end end = FORMAT_NO_END;

	for (size_t i = 0; i < n && f->result == 0; i++) {
		AUTO_JSON json_t *key = keys ? json_string_nocheck(keys[i])
					     : json_integer((json_int_t)i);
		json_t *item = keys ? json_object_get(value, keys[i]) : json_array_get(value, i);

		f->pos = body;
		if (names[1].name)
			declare_template_variable(f, &names[0], key);
		declare_template_variable(f, &names[names[1].name ? 1 : 0], item);
		end = eval_template_body(f, item);
		pop_template_variables(f, variables);
	}

	if (n == 0)
		return eval_template_branch(f, dot, false);
	return end;
}

/* Evaluates from after the keyword to its {{end}}. @kind: the keyword's first letter */
static void eval_control_block(struct format *f, json_t *dot, char kind)
{
	struct format_variable names[2] = { { 0 } };
	const char *begin = f->pos, *pos;
	const size_t variables = f->n_variables;
	AUTO_JSON json_t *value = NULL;
	enum format_end end;
	bool taken;

	push_nesting_level(f);
	skip_whitespace(f);
	(void)parse_template_assignment(f, names);
	skip_whitespace(f);
	pos = f->pos;
	if (f->result == 0)
		value = eval_template_pipeline(f, dot);
	if (f->result == 0)
		expect_template_action_end(f);
	if (f->result < 0)
		return;
	taken = !f->is_skipping && template_is_truthy(value);
	if (kind == 'r' && !f->is_skipping && !json_is_array(value) && !json_is_object(value) &&
	    !json_is_null(value)) {
		template_error(f, pos, "range expects a list, not %s", template_type_name(value));
		return;
	}
	if (kind != 'r')
		declare_template_variable(f, &names[0], value);
	if (kind == 'r' && taken)
		end = eval_range_loop(f, dot, value, names);
	else
		end = eval_template_branch(f, kind == 'w' ? value : dot, taken);
	if (end == FORMAT_NO_END)
		template_error(f, begin, "a block without its {{end}}");
	if (end == FORMAT_ELSE && f->result == 0) {
		begin = f->pos;
		skip_whitespace(f);
		if (identifier_length(f->pos) == 0) {
			expect_template_action_end(f);
			if (eval_template_branch(f, dot, !taken) != FORMAT_END)
				template_error(f, begin, "an else without its {{end}}");
		} else if (kind == 'i' && accept_keyword(f, "if")) {
			const bool was_skipping = f->is_skipping;

			f->is_skipping = was_skipping || taken;
			eval_control_block(f, dot, 'i');
			f->is_skipping = was_skipping;
		} else {
			template_error(f, f->pos,
				       "else can only be followed by if, and only in an if block");
		}
	}
	pop_template_variables(f, variables);
	f->depth--;
}

/* One action, after its "{{". */
static enum format_end eval_template_action(struct format *f, json_t *dot)
{
	static const char *const blocks[] = { "if", "with", "range" };
	const char *end;

	skip_whitespace(f);
	if (strncmp(f->pos, "/*", 2) == 0) {
		end = strstr(f->pos + 2, "*/");
		if (!end) {
			template_error(f, f->pos, "a comment without its */");
			return FORMAT_NO_END;
		}
		f->pos = end + 2;
		expect_template_action_end(f);
		return FORMAT_NO_END;
	}
	for (size_t i = 0; i < ARRAY_SIZE(blocks); i++) {
		if (accept_keyword(f, blocks[i])) {
			eval_control_block(f, dot, *blocks[i]);
			return FORMAT_NO_END;
		}
	}
	if (accept_keyword(f, "end")) {
		expect_template_action_end(f);
		return FORMAT_END;
	}
	if (accept_keyword(f, "else"))
		return FORMAT_ELSE;
	eval_output_or_assignment(f, dot);

	return FORMAT_NO_END;
}

/* Copies text up to the next "{{", which is consumed. Return: whether there is one. */
static bool emit_literal_text(struct format *f)
{
	const char *begin = f->pos, *open = strstr(begin, "{{");
	size_t len = open ? (size_t)(open - begin) : strlen(begin);

	f->pos = open ? open + 2 : begin + len;
	if (open && *f->pos == '-' && isspace((unsigned char)f->pos[1])) {
		/* "{{- " removes the white space before it. */
		while (len > 0 && strchr(" \t\r\n", begin[len - 1]))
			len--;
		f->pos++;
	}
	/* Expand \t and \n, which shell quotes pass literally. */
	for (size_t i = 0; i < len && !f->is_skipping; i++) {
		char c = begin[i];

		if (c == '\\' && i + 1 < len && (begin[i + 1] == 't' || begin[i + 1] == 'n'))
			c = begin[++i] == 't' ? '\t' : '\n';
		fputc(c, f->out);
	}

	return open;
}

static enum format_end eval_template_body(struct format *f, json_t *dot)
{
	const size_t variables = f->n_variables;
	enum format_end end = FORMAT_NO_END;

	while (end == FORMAT_NO_END && f->result == 0 && emit_literal_text(f)) {
		if (++f->steps > STEPS_MAX)
			template_error(f, f->template, "the template takes more than %d steps",
				       STEPS_MAX);
		else
			end = eval_template_action(f, dot);
	}
	pop_template_variables(f, variables);

	return end;
}

/* ---- entry points ---------------------------------------------------------- */

static int render(const char *template, const json_t *value, bool is_heading, char **ret,
		  struct err *e)
{
	struct format f = {
		.template = template,
		.pos = template,
		.root = (json_t *)(uintptr_t)value, /* only its reference count changes */
		.renders_table_heading = is_heading,
		.err = e,
	};
	AUTO_JSON json_t *valid = json_string(template);
	AUTO_FREE char *text = NULL;
	enum format_end end;
	size_t len;

	if (!valid) { /* string literals become JSON values */
		template_error(&f, template, "the template is not UTF-8");
		return f.result;
	}
	f.out = xcheck_alloc(open_memstream(&text, &len));
	end = eval_template_body(&f, f.root);
	if (end != FORMAT_NO_END)
		template_error(&f, f.pos, "{{%s}} without a block",
			       end == FORMAT_ELSE ? "else" : "end");
	free(f.variables);
	(void)xcheck_alloc(ferror(f.out) || fclose(f.out) != 0 ? NULL : text);
	if (f.result == 0)
		*ret = MOVE_PTR(text);

	return f.result;
}

int template_render(const char *template, const json_t *value, char **ret, struct err *e)
{
	return render(template, value, false, ret, e);
}

int template_render_heading(const char *template, const json_t *headings, char **ret, struct err *e)
{
	return render(template, headings, true, ret, e);
}

/* Return: a copy of @value with the control characters of its keys and strings escaped; owned. */
static json_t *copy_escaped(const json_t *value)
{
	json_t *copy = json_is_object(value) ? json_object() : json_array();

	JSON_EACH(member, value)
		json_array_append_new(copy, copy_escaped(member));
	JSON_EACH_MEMBER(key, member, (json_t *)value) {
		AUTO_FREE char *escaped = escape_text(key);

		json_object_set_new(copy, escaped, copy_escaped(member));
	}
	if (json_is_object(value) || json_is_array(value))
		return copy;
	json_decref(copy);
	if (json_is_string(value)) {
		AUTO_FREE char *escaped = escape_text(json_string_value(value));

		return json_string(escaped);
	}

	return json_deep_copy(value);
}

int template_print_line(const char *template, const json_t *value, struct err *e)
{
	AUTO_FREE char *text = NULL, *safe = NULL;
	AUTO_JSON json_t *escaped = NULL;
	int r = template_render(template, value, &text, e);

	if (r < 0)
		return r;
	/* The escaped values show which control characters are the template's own. */
	if (escape_count_controls(text) > 0 && isatty(STDOUT_FILENO)) {
		escaped = copy_escaped(value);
		r = template_render(template, escaped, &safe, e);
		if (r < 0)
			return r;
	}
	puts(safe && escape_count_controls(safe) != escape_count_controls(text) ? safe : text);

	return 0;
}

int template_print_documents(const char *format, const json_t *docs, struct err *e)
{
	AUTO_JSON json_t *visible = template_strip_hidden_keys(docs);
	int r = 0;

	if (!format || strcmp(format, "json") == 0) {
		command_print_json(visible, format ? JSON_COMPACT : JSON_INDENT(4));
		return 0;
	}
	for (size_t i = 0; r == 0 && i < json_array_size(docs); i++)
		r = template_print_line(format, json_array_get(docs, i), e);

	return r;
}
