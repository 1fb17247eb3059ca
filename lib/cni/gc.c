/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gc - see gc.h. */
#include "lib/cni/gc.h"

#include <stdlib.h>
#include <string.h>

#include "lib/cni/cni.h"
#include "lib/base/memory.h"

static int compare_attachment_keys(const void *a, const void *b)
{
	return memcmp(a, b, OWNER_KEY_LEN);
}

void gc_init_valid_attachments(struct gc *gc, const char *network,
			       const struct cni_attachment *valid, size_t n_valid)
{
	char (*keys)[OWNER_KEY_LEN] = xcalloc(n_valid, sizeof(*keys));
	struct owner owner;

	for (size_t i = 0; i < n_valid; i++) {
		owner_init_attachment_tags(&owner, network, valid[i].container_id, valid[i].ifname);
		memcpy(keys[i], owner.tag, OWNER_KEY_LEN);
	}
	qsort(keys, n_valid, sizeof(*keys), compare_attachment_keys);

	*gc = (struct gc){ .network = network,
			   .valid_attachments = valid,
			   .n_valid = n_valid,
			   .valid_keys = keys };
	owner_init_network(&gc->owner, network);
}

void gc_clear_valid_attachments(struct gc *gc)
{
	free(gc->valid_keys);
	gc->valid_keys = NULL;
}

bool gc_is_garbage_tag(const struct gc *gc, const char *tag, size_t len)
{
	if (!owner_tag_matches_network(&gc->owner, tag, len) || len < OWNER_KEY_LEN)
		return false;

	return !bsearch(tag, gc->valid_keys, gc->n_valid, sizeof(*gc->valid_keys),
			compare_attachment_keys);
}

bool gc_is_garbage_id(const struct gc *gc, const char *network, const char *container_id)
{
	if (strcmp(network, gc->network) != 0)
		return false;
	if (gc->only_garbage_container_id)
		return strcmp(container_id, gc->only_garbage_container_id) == 0;
	for (size_t i = 0; i < gc->n_valid; i++)
		if (strcmp(gc->valid_attachments[i].container_id, container_id) == 0)
			return false;

	return true;
}
