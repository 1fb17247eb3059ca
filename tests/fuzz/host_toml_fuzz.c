/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host_toml_fuzz - fuzz the TOML editor
 *
 * A key that was set must be found, and undoing the edit may add only a trailing newline.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "host/base/toml-edit.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"

static bool has_our_lines(const char *text)
{
	AUTO_FREE char *undone = toml_undo_edits(text);

	MUST(undone);
	return strcmp(undone, text) != 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct toml_key key = { { "plugins", "a.b", "cni", "bin_dir" }, 4 };
	AUTO_FREE char *text = strndup((const char *)data, size);
	AUTO_FREE char *changed = NULL, *undone = NULL, *value = NULL;
	struct err e = { 0 };

	MUST(text);
	if (has_our_lines(text))
		return 0;
	if (toml_set(text, &key, "\"/ours\"", &changed, &e) < 0) {
		MUST(*e.msg);
		return 0;
	}
	MUST(toml_get(changed, &key, &value, &e) == 0);
	MUST(value && strcmp(value, "\"/ours\"") == 0);
	undone = toml_undo_edits(changed);
	MUST(undone && strncmp(undone, text, strlen(text)) == 0);
	MUST(strcmp(undone + strlen(text), "") == 0 || strcmp(undone + strlen(text), "\n") == 0);

	return 0;
}
