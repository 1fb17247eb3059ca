/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ownership - which tool created a network, and may therefore delete it
 *
 * These keys of a conflist's "heddle" object describe the network on this host.  They are not part
 * of the definition that a cluster replicates.
 *
 *	"creator"	"heddle" or "docker"; absent in cluster networks and those of earlier releases
 *	"creatorID"	Docker's ID of the one entry whose removal deletes the network
 *	"alias"		a second name, which commands accept
 *
 * A network of `podman network create` has no conflist: its file is Podman's.
 */
#ifndef NETWORKS_CREATOR_AND_ALIAS_H
#define NETWORKS_CREATOR_AND_ALIAS_H

struct network;

enum creator { CREATOR_UNKNOWN, CREATOR_COMMAND, CREATOR_DOCKER, CREATOR_PODMAN };

enum creator ownership_get_network_creator(const struct network *net);

/* Return: borrowed from @net; "" if Docker did not create it. */
const char *ownership_get_docker_id(const struct network *net);

/* Return: borrowed from @net; "" if it has none. */
const char *ownership_get_network_alias(const struct network *net);

/* Whether @name is its name or its alias. */
bool ownership_has_name_or_alias(const struct network *net, const char *name);

/*
 * The setters change @net->conflist only: store_add_network() or store_replace_network() saves it,
 * and network_build_conflist() discards it.  @docker_id: NULL unless @creator is CREATOR_DOCKER
 */
void ownership_set_network_creator(const struct network *net, enum creator creator,
				   const char *docker_id);
void ownership_set_network_alias(const struct network *net, const char *alias);

#endif
