/* SPDX-License-Identifier: GPL-2.0-or-later */
/* template_test - expansion of --format templates for a network, and template errors */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/print/template.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"

static const char network[] =
	"{'Name':'lows-network','Id':'0123456789abcdef','Internal':false,'Attachable':true,"
	"'Empty':'','Nothing':null,"
	"'IPAM':{'Driver':'default','Options':null,'Config':["
	"  {'Subnet':'192.168.1.0/24','Gateway':'192.168.1.1','.IPRange':''},"
	"  {'Subnet':'fd00::/64','Gateway':'fd00::1','.IPRange':''}]},"
	"'Containers':{'b':{'Name':'db','N':2},'a':{'Name':'web','N':10}},"
	"'Labels':{'tier':'front','a.b':'c'},'.Label':{'tier':'front'},'Options':{},"
	"'Words':['x','y']}";

/* @json uses ' in place of ". */
static json_t *value_of(const char *json)
{
	AUTO_FREE char *text = strdup(json);
	json_error_t error;
	json_t *value;

	for (char *c = text; *c; c++)
		if (*c == '\'')
			*c = '"';
	value = json_loads(text, JSON_DECODE_ANY, &error);
	if (!value)
		fail_msg("%s: %s", text, error.text);

	return value;
}

static void assert_expands(const char *template, const char *want)
{
	AUTO_JSON json_t *value = value_of(network);
	AUTO_FREE char *got = NULL;
	struct err e = { 0 };

	if (template_render(template, value, &got, &e) < 0)
		fail_msg("%s: %s", template, e.msg);
	if (strcmp(got, want) != 0)
		fail_msg("%s gave \"%s\", not \"%s\"", template, got, want);
}

struct fills {
	const char *template, *want;
};

static void assert_all(const struct fills *cases, size_t n)
{
	for (size_t i = 0; i < n; i++)
		assert_expands(cases[i].template, cases[i].want);
}

static void fields_are_found_by_their_path(void **state)
{
	static const struct fills cases[] = {
		{ "", "" },
		{ "no action at all", "no action at all" },
		{ "{{.Name}}", "lows-network" },
		{ "{{ .Name }}: {{.Internal}}", "lows-network: false" },
		{ "{{.IPAM.Driver}}", "default" },
		{ "{{(index .IPAM.Config 1).Gateway}}", "fd00::1" },
		{ "{{$.Name}}", "lows-network" },
		{ "{{.IPAM.Config}}", "[map[Gateway:192.168.1.1 Subnet:192.168.1.0/24] "
				      "map[Gateway:fd00::1 Subnet:fd00::/64]]" },
		{ "{{slice \"abcdef\" 1 3}} {{slice \"abc\" 1}} {{slice \"abc\" 3}}.", "bc bc ." },
		{ "{{range slice .IPAM.Config 1}}{{.Subnet}}{{end}}", "fd00::/64" },
		{ "{{printf \"%.2s|%-4.3s|%.9s\" \"äbc\" \"abcde\" \"a\"}}", "äb|abc |a" },
		{ "{{.Nothing}}", "<no value>" },
		{ "{{.Nothing.More}}", "<no value>" },
	};

	(void)state;
	assert_all(cases, ARRAY_SIZE(cases));
}

static void labels_are_looked_up_by_key(void **state)
{
	static const struct fills cases[] = {
		{ "{{.Labels}}", "map[a.b:c tier:front]" },
		{ "{{.Labels.tier}}", "front" },
		{ "{{.Labels.other}}", "" },
		{ "{{.Label \"tier\"}}", "front" },
		{ "{{.Label \"other\"}}", "" },
		{ "{{index .Labels \"a.b\"}}", "c" },
		{ "{{index .Labels \"other\"}}", "" },
	};

	(void)state;
	assert_all(cases, ARRAY_SIZE(cases));
}

static void fields_for_templates_only_are_found_but_not_listed(void **state)
{
	static const struct fills cases[] = {
		{ "{{range .IPAM.Config}}[{{.IPRange}}]{{end}}", "[][]" },
		{ "{{json (index .IPAM.Config 0)}}",
		  "{\"Subnet\":\"192.168.1.0/24\",\"Gateway\":\"192.168.1.1\"}" },
		{ "{{range .}}{{if eq . \"front\"}}shown{{end}}{{end}}", "" },
	};

	(void)state;
	assert_all(cases, ARRAY_SIZE(cases));
}

static void conditional_and_loop_blocks_are_evaluated(void **state)
{
	static const struct fills cases[] = {
		{ "{{range .IPAM.Config}}{{.Subnet}} {{end}}", "192.168.1.0/24 fd00::/64 " },
		{ "{{range $k, $c := .Containers}}{{$k}}={{$c.Name}};{{end}}", "a=web;b=db;" },
		{ "{{range $i, $w := .Words}}{{$i}}{{$w}}{{end}}", "0x1y" },
		{ "{{range $w := .Words}}{{$w}}{{end}}", "xy" },
		{ "{{range .Options}}some{{else}}none{{end}}", "none" },
		{ "{{range .Nothing}}some{{else}}none{{end}}", "none" },
		{ "{{if .Internal}}yes{{else}}no{{end}}", "no" },
		{ "{{if .Internal}}1{{else if .Attachable}}2{{else}}3{{end}}", "2" },
		{ "{{if .Empty}}1{{else if .Options}}2{{else if .Nothing}}3{{else}}4{{end}}", "4" },
		{ "{{with .IPAM}}{{.Driver}}{{end}}", "default" },
		{ "{{with .Empty}}some{{else}}{{.Name}}{{end}}", "lows-network" },
		{ "{{with $x := .Name}}{{$x}}{{end}}", "lows-network" },
		{ "{{$x := 1}}{{if true}}{{$x = .Name}}{{end}}{{$x}}", "lows-network" },
		{ "{{$x := 1}}{{range .Words}}{{$x := .}}{{$x}}{{end}}{{$x}}", "xy1" },
		{ "{{range .Words}}{{$.Name}}{{end}}", "lows-networklows-network" },
	};

	(void)state;
	assert_all(cases, ARRAY_SIZE(cases));
}

static void functions_behave_as_in_go(void **state)
{
	static const struct fills cases[] = {
		{ "{{upper .Name}} {{lower \"ABC\"}} {{title \"a bc\"}}", "LOWS-NETWORK abc A Bc" },
		{ "{{.Name | upper | printf \"%-14s|\"}}", "LOWS-NETWORK  |" },
		{ "{{printf \"%s has %d, %q %v %%\" .Name 2 \"a\" true}}",
		  "lows-network has 2, \"a\" true %" },
		{ "{{printf \"%5s|%-5s|\" \"ab\" \"cd\"}}", "   ab|cd   |" },
		{ "{{println .Internal .Name 1}}", "false lows-network 1\n" },
		{ "{{print 1 2 \"a\" 3}}", "1 2a3" },
		{ "{{len .Containers}} {{len .Words}} {{len .Id}}", "2 2 16" },
		{ "{{join .Words \", \"}}", "x, y" },
		{ "{{join (split \"a.b\" \".\") \"/\"}}", "a/b" },
		{ "{{truncate .Id 12}}|{{truncate \"a\\\"b\" 9}}", "0123456789ab|a\"b" },
		{ "{{truncate `äöü` 2}}", "äö" },
		{ "{{pad \"x\" 1 2}}|{{pad \"\" 3 3}}|", " x  ||" },
		{ "{{json .Labels}}", "{\"tier\":\"front\",\"a.b\":\"c\"}" },
		{ "{{json .Name}}{{json .Nothing}}", "\"lows-network\"null" },
		{ "{{eq .Name \"a\" \"lows-network\"}} {{ne 1 2}}", "true true" },
		{ "{{lt 1 2}}{{le 2 2}}{{gt \"b\" \"a\"}}{{ge 1 2}}", "truetruetruefalse" },
		{ "{{printf \"%05d|%04d|%-03d|%03s|%2s\" 42 -7 1 \"a\" \"ä\"}}",
		  "00042|-007|1  |00a| ä" },
		{ "{{printf \"%q\" `a\"b\\ä\n\033`}}", "\"a\\\"b\\\\ä\\n\\x1b\"" },
		{ "{{and 0 (index .Name 9) 1}} {{or 0 2 (len 1)}} {{3 | and 1}} {{or (and 0 1) 4}}",
		  "0 2 3 4" },
		{ "{{and 1 0 2}} {{or 0 \"\" 3}} {{not false}}", "0 3 true" },
		{ "{{index .IPAM \"Config\" 0 \"Gateway\"}}", "192.168.1.1" },
		{ "{{range .Containers}}{{if gt .N 5}}{{.Name}}{{end}}{{end}}", "web" },
		{ "{{-3}} {{true}} {{nil}}", "-3 true <no value>" },
	};

	(void)state;
	assert_all(cases, ARRAY_SIZE(cases));
}

static void whitespace_is_kept_trimmed_or_generated(void **state)
{
	static const struct fills cases[] = {
		{ "a\\tb\\nc", "a\tb\nc" },
		{ "{{\"\\t\"}}{{`\\t`}}", "\t\\t" },
		{ "a \n {{- .Internal -}} \n b", "afalseb" },
		{ "a {{/* nothing */}} b", "a  b" },
		{ "a {{- /* nothing */ -}} b", "ab" },
		{ "\\x", "\\x" },
	};

	(void)state;
	assert_all(cases, ARRAY_SIZE(cases));
}

static void errors_include_the_position(void **state)
{
	static const struct {
		const char *template, *want;
	} cases[] = {
		{ "{{.Nmae}}", "line 1, column 3: no field 'Nmae'; there are: Name, Id," },
		{ "{{.IPAM.Cofnig}}", "line 1, column 8: no field 'Cofnig'; there are: Driver" },
		{ "a\nb{{.Name", "line 2, column 9: {{ without its }}" },
		{ "{{uper .Name}}", "column 3: no function 'uper'; there are: and, eq," },
		{ "{{if .Name}}", "column 5: a block without its {{end}}" },
		{ "{{if .Name}}a{{else}}b", "column 20: an else without its {{end}}" },
		{ "a{{end}}", "{{end}} without a block" },
		{ "a{{else}}", "{{else}} without a block" },
		{ "{{\"a}}", "column 3: a string without its closing \"" },
		{ "{{`a}}", "column 3: a string without its closing `" },
		{ "{{\"\\q\"}}", "column 4: the only supported escapes are \\n \\t" },
		{ "{{(.Name}}", "column 3: a ( without its )" },
		{ "{{(", "column 4: {{ without its }}" },
		{ "{{}}", "column 3: unexpected '}'" },
		{ "{{.Name )}}", "column 9: unexpected ')'" },
		{ "{{1.5}}", "column 3: a number must be a 64-bit integer" },
		{ "{{99999999999999999999}}", "column 3: a number must be a 64-bit integer" },
		{ "{{$x}}", "column 3: no variable '$x'" },
		{ "{{$x = 1}}", "no variable '$x': := declares it" },
		{ "{{.Name 1}}", "column 3: .Name does not take these arguments" },
		{ "{{1 2}}", "column 5: unexpected argument: the preceding operand" },
		{ "{{.Name | 1}}", "column 9: the text after | is not a function" },
		{ "{{upper 1}}", "column 3: upper: expected a string, not a number" },
		{ "{{upper}}", "column 3: upper expects 1 arguments, not 0" },
		{ "{{index .Words 2}}", "index: there is no item 2 in a list of 2" },
		{ "{{index .Words \"a\"}}",
		  "index: expected an integer as the list index, not a string" },
		{ "{{index .Name 0}}", "index: a string has no items" },
		{ "{{lt 1 \"a\"}}", "lt: cannot order a number and a string" },
		{ "{{slice \"abc\" 0 4}}", "slice: expected a string or a list" },
		{ "{{slice \"abc\" 2 1}}", "slice: expected a string or a list" },
		{ "{{slice \"äb\" 1}}", "slice: the result is not UTF-8" },
		{ "{{printf \"%.\" 1}}", "printf: the format supports only" },
		{ "{{printf \"%x\" 1}}", "printf: the format supports only %s %v %d %q" },
		{ "{{printf \"%d\" \"a\"}}", "printf: %d expects a number, not a string" },
		{ "{{printf \"%s\"}}", "printf: the format has more verbs than values" },
		{ "{{printf \"%9999s\" 1}}", "a precision, of up to 1024" },
		{ "{{pad \"a\" 1 9999}}", "pad: expected a number from 0 to 1024" },
		{ "{{range .Name}}{{end}}", "range expects a list, not a string" },
		{ "{{.Name.More}}", "a string has no field 'More'" },
		{ "{{/* }}", "a comment without its */" },
		{ "{{with .Name}}{{else if 1}}{{end}}{{end}}", "else can only be followed by if" },
		{ "{{len 1}}", "len: a number has no length" },
		{ "{{\"\xb1\"}}", "the template is not UTF-8" },
		{ "{{define \"x\"}}", "no function 'define'" },
	};
	AUTO_JSON json_t *value = value_of(network);

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct err e = { 0 };
		char *got = NULL;

		if (template_render(cases[i].template, value, &got, &e) != -EINVAL || got)
			fail_msg("%s should be refused", cases[i].template);
		if (strncmp(e.msg, "template, line ", 15) != 0 || !strstr(e.msg, cases[i].want))
			fail_msg("%s: \"%s\" should have \"%s\"", cases[i].template, e.msg,
				 cases[i].want);
	}
}

static void assert_refused(const char *template, const char *want)
{
	AUTO_JSON json_t *value = value_of(network);
	char *got = NULL;
	struct err e = { 0 };

	assert_int_equal(template_render(template, value, &got, &e), -EINVAL);
	assert_null(got);
	if (!strstr(e.msg, want))
		fail_msg("\"%s\" should have \"%s\"", e.msg, want);
}

static void nesting_has_a_limit(void **state)
{
	char template[512] = "{{";

	(void)state;
	memset(template + 2, '(', 400);
	assert_refused(template, "more than 64 nested blocks and parentheses");
}

static void a_template_with_too_many_steps_or_too_much_text_is_refused(void **state)
{
	AUTO_FREE char *loops = calloc(1, 1024), *doubles = calloc(1, 2048);

	(void)state;
	for (size_t i = 0; i < 30; i++)
		strcat(loops, "{{range $.Words}}");
	for (size_t i = 0; i < 30; i++)
		strcat(loops, "{{end}}");
	assert_refused(loops, "more than 1000000 steps");

	strcat(doubles, "{{$x := \"0123456789\"}}");
	for (size_t i = 0; i < 30; i++)
		strcat(doubles, "{{$x = print $x $x}}");
	assert_refused(doubles, "print: the result exceeds 16 MiB");
}

static void the_input_value_is_not_modified(void **state)
{
	AUTO_JSON json_t *value = value_of(network);
	AUTO_JSON json_t *before = json_deep_copy(value);
	AUTO_FREE char *got = NULL;

	(void)state;
	assert_int_equal(template_render("{{$x := .}}{{range $k, $v := $x}}{{json $v}}{{end}}",
					 value, &got, NULL),
			 0);
	assert_true(json_equal(value, before));
	assert_int_equal(value->refcount, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(fields_are_found_by_their_path),
		cmocka_unit_test(labels_are_looked_up_by_key),
		cmocka_unit_test(fields_for_templates_only_are_found_but_not_listed),
		cmocka_unit_test(conditional_and_loop_blocks_are_evaluated),
		cmocka_unit_test(functions_behave_as_in_go),
		cmocka_unit_test(whitespace_is_kept_trimmed_or_generated),
		cmocka_unit_test(errors_include_the_position),
		cmocka_unit_test(nesting_has_a_limit),
		cmocka_unit_test(a_template_with_too_many_steps_or_too_much_text_is_refused),
		cmocka_unit_test(the_input_value_is_not_modified),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
