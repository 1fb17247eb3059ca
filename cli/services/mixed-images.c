/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mixed-images - see mixed-images.h */
#include "cli/services/mixed-images.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"

constexpr size_t REPORTED_NAME_MAX = 159; /* netd cuts a longer name of an image */

/* Return: the name without what Podman adds to it and Docker does not, for free(). */
static char *shorten_name(const char *name)
{
	static const char *const prefixes[] = { "localhost/", "docker.io/", "library/" };
	const char *tag = strrchr(name, ':');

	for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++)
		if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0)
			name += strlen(prefixes[i]);
	if (tag && strcmp(tag, ":latest") == 0)
		return xstrndup(name, (size_t)(tag - name));
	return xstrdup(name);
}

static bool has_same(const json_t *a, const json_t *b, const char *key)
{
	return json_text_is(a, key, json_text(b, key));
}

bool mixed_images_describe(const json_t *service, enum cause *cause, char ret[MIXED_IMAGES_TEXT])
{
	const json_t *images = json_object_get(service, "images");
	bool differ = false;

	*ret = '\0';
	*cause = CAUSE_IMAGE_IDS_DIFFER;
	JSON_EACH_AT(i, image, images) {
		const json_t *previous = json_array_get(images, i > 0 ? i - 1 : 0);
		AUTO_FREE char *name = shorten_name(json_text(image, "name"));
		AUTO_FREE char *previous_name = shorten_name(json_text(previous, "name"));

		text_append(ret, MIXED_IMAGES_TEXT, ", ", "%s (%s) on %s", name,
			    json_text(image, "id"), json_text(image, "node"));
		if (has_same(image, previous, "id"))
			continue;
		differ = true;
		if (has_same(image, previous, "node") || strcmp(name, previous_name) != 0)
			*cause = CAUSE_IMAGES_DIFFER;
	}

	return differ;
}

static void cut_tag_and_digest(char *name)
{
	char *last_part;

	name[strcspn(name, "@")] = '\0';
	last_part = strrchr(name, '/') ?: name;
	last_part[strcspn(last_part, ":")] = '\0';
}

/* An engine may put a registry before the name, and may report either the tag or the digest. */
static bool is_called(const json_t *image, const char *wanted)
{
	AUTO_FREE char *name = shorten_name(json_text(image, "name")), *end = shorten_name(wanted);
	const char *digest = strchr(end, '@'), *id = json_text(image, "id");
	size_t len, end_len;

	if (strncmp(end, "sha256:", strlen("sha256:")) == 0 ||
	    (*id && strncmp(end, id, strlen(id)) == 0))
		return true;
	if (strlen(json_text(image, "name")) == REPORTED_NAME_MAX)
		return strncmp(name, end, strlen(name)) == 0;
	if (digest && strchr(name, '@'))
		return strcmp(strchr(name, '@'), digest) == 0;
	if (digest) {
		cut_tag_and_digest(name);
		cut_tag_and_digest(end);
	}
	len = strlen(name);
	end_len = strlen(end);

	return len >= end_len && strcmp(name + len - end_len, end) == 0 &&
	       (len == end_len || name[len - end_len - 1] == '/');
}

bool mixed_images_list_others(const json_t *service, const char *wanted,
			      char ret[MIXED_IMAGES_TEXT])
{
	const json_t *images = json_object_get(service, "images");

	*ret = '\0';
	JSON_EACH(image, images) {
		bool has_wanted_id = false;

		JSON_EACH(other, images)
			has_wanted_id |= has_same(image, other, "id") && is_called(other, wanted);
		if (!has_wanted_id)
			text_append(ret, MIXED_IMAGES_TEXT, ", ", "%s (%s) on %s",
				    json_text(image, "name"), json_text(image, "id"),
				    json_text(image, "node"));
	}

	return *ret;
}

void mixed_images_print_note(const json_t *service)
{
	char images[MIXED_IMAGES_TEXT];
	const char *const args[] = { "", json_text(service, "name"), images };
	AUTO_FREE char *text = NULL;
	enum cause cause;

	if (!mixed_images_describe(service, &cause, images))
		return;
	text = cause_format_message(cause, false, NULL, args);
	fflush(stdout);
	escape_print_line(stderr, "%s: %s", cause == CAUSE_IMAGES_DIFFER ? "warning" : "note",
			  text);
}
