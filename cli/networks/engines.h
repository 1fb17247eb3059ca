/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engines - a network has its name in the engines that read no CNI files
 *
 * Docker and Podman 5 keep lists of their own.  Each gets an entry with -o network=NAME, by which
 * its driver of heddle puts containers on the network.  An engine that is not here, or does not
 * answer, is no error.
 */
#ifndef ENGINES_H
#define ENGINES_H

#include <jansson.h>

struct command_env;
struct err;
struct network;

void engines_add(const struct command_env *env, const struct network *net);

/* @names: of networks that are gone, an array of texts */
void engines_remove(const struct command_env *env, const json_t *names);

/* For an engine that was started later: all networks.  Return: 0, or as store_load(). */
int engines_sync(const struct command_env *env, struct err *e);

/* The same for Podman alone: dockerd waits while it asks for the change itself. */
void engines_add_podman(const struct command_env *env, const struct network *net);
void engines_remove_podman(const struct command_env *env, const char *name);

#endif
