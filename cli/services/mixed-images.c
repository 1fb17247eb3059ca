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

/* Return: the name without what Podman adds to it and Docker does not, for free(). */
static char *shorten_name(const json_t *image)
{
	static const char *const prefixes[] = { "localhost/", "docker.io/", "library/" };
	const char *name = json_text(image, "name"), *tag = strrchr(name, ':');

	for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++)
		if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0)
			name += strlen(prefixes[i]);
	if (tag && strcmp(tag, ":latest") == 0)
		return xstrndup(name, (size_t)(tag - name));
	return xstrdup(name);
}

static bool has_same(const json_t *a, const json_t *b, const char *key)
{
	return strcmp(json_text(a, key), json_text(b, key)) == 0;
}

bool mixed_images_describe(const json_t *service, enum cause *cause, char ret[MIXED_IMAGES_TEXT])
{
	const json_t *images = json_object_get(service, "images"), *image;
	bool differ = false;
	size_t i;

	*ret = '\0';
	*cause = CAUSE_IMAGE_IDS_DIFFER;
	json_array_foreach(images, i, image) {
		const json_t *previous = json_array_get(images, i > 0 ? i - 1 : 0);
		AUTO_FREE char *name = shorten_name(image), *previous_name = shorten_name(previous);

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
