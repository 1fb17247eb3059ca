/* SPDX-License-Identifier: GPL-2.0-or-later */
/* incomplete-attachment - what an attachment lacks, and which form of `heddle repair` restores it */
#ifndef WHY_INCOMPLETE_ATTACHMENT_H
#define WHY_INCOMPLETE_ATTACHMENT_H

#include "host/attachments/container-inside.h"
#include "host/why/causes.h"
#include "lib/base/err-reason.h"

struct cache_entry;
struct host_conf;
struct store;
struct why;

struct attachment_gaps {
	/* The first difference that CHECK reports, apart from what is closed.  Owned; NULL: none. */
	char *missing_part;
	enum err_reason reason; /* of @missing_part */
	/*
	 * For @missing_part: CAUSE_PART_MISSING, or CAUSE_INSIDE_CHANGED if the host's side is
	 * complete.
	 */
	enum cause cause;
	struct inside_state container_state;
	char *repair_reopens_text;   /* inside_describe_reopening(); owned */
	char *repair_reopens_clause; /* the same as a clause to append to a message, or ""; owned */
};

/* Runs CHECK, and changes nothing.  @ret: attachment_gaps_clear() frees it. */
void attachment_gaps_find(const struct host_conf *host_conf, const struct store *store,
			  const struct cache_entry *entry, struct attachment_gaps *ret);
void attachment_gaps_clear(struct attachment_gaps *gaps);

/*
 * Whether a probe from the container says nothing about the host: it may have cut itself off from the
 * outside on purpose, or it is a sandbox.  @entry: may be NULL.
 */
bool attachment_is_closed(const struct cache_entry *entry, uint8_t family);

/* Whether @container runs its own network stack, whose sockets and routes the kernel does not know. */
bool why_is_sandbox(const struct why *w, const char *container);

/*
 * The clause that says what `heddle repair @container` would reopen on any of its networks.
 * Return: owned by the caller; "" if there is nothing.
 */
char *why_format_reopening_caution(const struct host_conf *host_conf, const char *container);

#endif
