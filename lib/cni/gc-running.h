/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * gc-running - add running containers to the list of a runtime's GC
 *
 * A runtime's list of valid attachments may be incomplete: CRI-O sends GC to every network in its
 * directory, but knows the pods behind Multus only as members of Multus's network.  The plugins
 * therefore also keep each attachment whose recorded namespace (attach-record.h) still exists.
 *
 * Source: CNI specification 1.1.0, which lets GC assume that unlisted namespaces are gone.
 */
#ifndef GC_RUNNING_H
#define GC_RUNNING_H

#include <jansson.h>

struct cni_request;

/**
 * gc_complete_valid_list() - the attachments of a GC's list, and the running ones that it omits
 *
 * A namespace whose path cannot be examined counts as existing.  Changes nothing.
 *
 * Return: a value for "cni.dev/valid-attachments", owned by the caller; NULL if none is omitted.
 */
json_t *gc_complete_valid_list(const struct cni_request *rq);

#endif
