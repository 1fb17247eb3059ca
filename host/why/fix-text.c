/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fix-text - see fix-text.h */
#include "host/why/fix-text.h"

#include <ctype.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/escape.h"
#include "lib/base/memory.h"
#include "lib/base/shell-word.h"
#include "lib/cni/kubernetes-node.h"

enum context {
	IN_PROSE,
	IN_COMMAND,
	IN_REPARSED, /* a command in which added quotes do not protect a value */
};

/* Return: the context of the position @at in the fix @text. */
static enum context find_context(const char *text, const char *at)
{
	const bool is_sentence = isupper((unsigned char)*text);
	bool in_backquotes = false, after_colon = false;
	char quote = '\0';

	for (const char *c = text; c < at; c++) {
		if (*c == '`') {
			in_backquotes = !in_backquotes;
		} else if ((*c == ':' || *c == '.') && c[1] == ' ') {
			after_colon = *c == ':';
		} else if ((!is_sentence || in_backquotes || after_colon) && strchr("'\"", *c)) {
			if (!quote)
				quote = *c;
			else if (quote == *c)
				quote = '\0';
		}
	}
	if (is_sentence && !in_backquotes && !after_colon)
		return IN_PROSE;

	return quote || strstr(text, "nft ") || strstr(text, "ssh ") ? IN_REPARSED : IN_COMMAND;
}

/* Whether @value has only plain words and [IPv6] addresses, and no later word looks like an option. */
static bool is_plain_phrase(const char *value)
{
	AUTO_FREE char *copy = xstrdup(value);

	for (char *c = copy; (c = strpbrk(c, " []"));)
		*c = '_';

	return shell_word_is_plain(copy) && !strstr(value, " -");
}

void fix_write_value(FILE *out, const char *text, const char *at, size_t len, const char *value)
{
	const enum context context = find_context(text, at);
	const bool begins_word = at == text || strchr(" `", at[-1]);
	const bool is_word = begins_word && strchr(" `", at[len]);
	const bool is_option = begins_word && *value == '-' && strcmp(value, "-4") != 0 &&
			       strcmp(value, "-6") != 0;
	const bool needs_quotes = context == IN_PROSE
					  ? !is_plain_phrase(value)
					  : !shell_word_is_plain(value) || (!*value && is_word);
	AUTO_FREE char *quoted = shell_word_quote(value);

	if (is_option || !escape_is_printable(value) || strchr(value, '`') ||
	    (needs_quotes && context == IN_REPARSED))
		fputs(FIX_UNSAFE_VALUE, out);
	else
		fputs(needs_quotes ? quoted : value, out);
}

bool fix_is_safe_nft_name(const char *name)
{
	return *name && *name != '-' && shell_word_is_plain(name) && !strpbrk(name, "@%+=:,");
}

const char *fix_get_safe_text(const char *fix)
{
	if (strstr(fix, FIX_UNSAFE_CHAIN))
		return "Add an exception for this traffic to that chain by hand. Its name, or the "
		       "name of its table, is not safe to use in a command.";
	if (strstr(fix, FIX_FIREWALLD_CHAIN))
		return "On the host that drops it, add a rich rule for its source with "
		       "firewall-cmd, once with --permanent and once without. For a tunnel, allow "
		       "the service heddle from every other node.";
	if (!escape_is_printable(fix))
		return "Correct this by hand. The fix would contain a name that is not safe to use "
		       "in a command.";

	return fix;
}

const char *fix_adapt_to_daemonset(enum fix_kind kind, const char *fix)
{
	const char *other = fix_kind_get_daemonset_text(kind);

	return other && kubernetes_node_has_daemonset() ? other : fix;
}
