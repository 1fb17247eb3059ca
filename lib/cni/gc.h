/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * gc - decide which owner tags are stale, given CNI GC's list of valid attachments
 *
 * An object is garbage if its tag (owner-tag.h) belongs to this network but to no listed attachment.
 * Untagged objects and those of other networks are never garbage.
 */
#ifndef GC_H
#define GC_H

#include <stddef.h>

#include "lib/cni/owner-tag.h"

struct cni_attachment;

struct gc {
	const char *network; /* borrowed, like the list */
	const struct cni_attachment *valid_attachments;
	size_t n_valid;
	struct owner owner;		   /* the network's tags */
	char (*valid_keys)[OWNER_KEY_LEN]; /* of the valid ones, sorted */
	const char *firewalld_zone; /* firewalld zone that may hold its addresses; NULL: none */
	/* gc_is_garbage_id(): if set, only this container is garbage */
	const char *only_garbage_container_id;
};

/**
 * gc_init_valid_attachments() - index the list of valid attachments
 * @gc:		filled in; gc_clear_valid_attachments() frees it
 * @network:	network name
 * @valid:	attachments that are in use, @n_valid of them
 */
void gc_init_valid_attachments(struct gc *gc, const char *network,
			       const struct cni_attachment *valid, size_t n_valid);
void gc_clear_valid_attachments(struct gc *gc);

/* Whether @tag (a comment or an alias, @len bytes, NULL for none) is garbage. */
bool gc_is_garbage_tag(const struct gc *gc, const char *tag, size_t len);

/* As gc_is_garbage_tag(), for an object that is labelled only with a network and a container ID. */
bool gc_is_garbage_id(const struct gc *gc, const char *network, const char *container_id);

#endif
