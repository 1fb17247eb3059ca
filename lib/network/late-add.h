/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * late-add - keep an ADD with an outdated config from changing its neighbours' policy
 *
 * An ADD sets the firewall of its whole bridge, and an engine may have read the conflist long before.
 * The record of host/attachments/applied-config.h names the file, so the plugin can read it again.  It
 * does that under CNI_GC_LOCK, by which a repair waits for the ADDs that have not seen an edit.
 *
 * An ADD with a former policy of a network that heddle created joins with the file's.  Any other config may
 * be stricter on purpose, so it keeps its restrictions, and gets those of the file too.
 */
#ifndef NETWORK_LATE_ADD_H
#define NETWORK_LATE_ADD_H

#include <jansson.h>

#include "lib/base/well-known-paths.h"

#define APPLIED_CONFIG_DIR CNI_RUN_DIR "/heddle.applied"

struct cni_request;

/* Changes the built-in firewall in @rq's config as described above. */
void late_add_update_firewall(const struct cni_request *rq);

/* Adds the policy of @conflist, which may be NULL, to the record's array *@policies, or creates that. */
void late_add_note_policy(json_t **policies, const json_t *conflist);

#endif
