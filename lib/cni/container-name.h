/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-name - names for the containers of callers that pass none, as Nomad and nerdctl
 *
 * Such a name is derived from other CNI_ARGS.  The user did not choose it, so it counts only
 * where no container or service has that name explicitly, and it never selects a service's tasks.
 * Zone files and netd's rows therefore store it behind DERIVED_NAME_MARK.
 */
#ifndef CONTAINER_NAME_H
#define CONTAINER_NAME_H

#define DERIVED_NAME_MARK  "~"
#define CONTAINER_SHORT_ID 12 /* characters of a container's ID that engines show */

/* @id without the containerd namespace of nerdctl's "NAMESPACE-<64 hex digits>".  Return: within @id. */
const char *container_id_strip_namespace(const char *id);

/* Whether two IDs are those of one container; one of them may lack the containerd namespace. */
bool container_id_is_same(const char *a, const char *b);

/* Whether an engine has generated @id: it has at least CONTAINER_SHORT_ID characters, all hexadecimal. */
bool container_id_is_generated(const char *id);

/*
 * Whether @prefix may stand for @id.  Only a generated ID can be cut below CONTAINER_SHORT_ID characters:
 * another one is a name, and "web" does not mean "web2".
 */
bool container_id_has_prefix(const char *id, const char *prefix);

/**
 * container_name_derive() - Nomad's "GROUP.JOB", or the host name of nerdctl's container
 * @args:	CNI_ARGS
 * @id:		CNI_CONTAINERID
 *
 * Return: owned by the caller, without the mark; NULL if @args has an explicit name, or gives none.
 */
char *container_name_derive(const char *args, const char *id);

/* The name to register in DNS: the explicit one, or a marked derived one.  Return: owned, or NULL. */
char *container_name_for_dns(const char *args, const char *id);

/* A stored name as users see it.  Return: within @name. */
const char *container_name_strip_mark(const char *name);

#endif
