/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * compose-hash - whether Podman has dropped driver_opts of a network of Docker Compose
 *
 * Podman's Docker-compatible API drops them without a trace (option-labels.h).  But Compose labels
 * a network with the SHA-256 of its settings, as `compose config --format json` prints them without
 * white space.  If settings that did arrive give that hash, the file has no others.  Some settings
 * do not matter and do not arrive either, such as "attachable", so each of their values is tried.
 *
 * Compose 2.26 sets no hash.  A new format would match nothing, which is why there is an override.
 */
#ifndef NETWORKS_COMPOSE_HASH_H
#define NETWORKS_COMPOSE_HASH_H

#include <jansson.h>
#include <stddef.h>

#define COMPOSE_OVERRIDE_LABEL "heddle.ignore-driver-opts"

/*
 * Each option label may also be in driver_opts, which doubles the work.  Past either limit, only
 * files with all or none of them in driver_opts are recognised.
 */
constexpr size_t COMPOSE_MIXED_LABELS_MAX = 8;
constexpr size_t COMPOSE_MIXED_BYTES_MAX = 8192; /* of the labels and subnets, as JSON */

enum compose_verdict {
	COMPOSE_ACCEPTED,   /* also if the network is not Compose's */
	COMPOSE_NO_LABEL,   /* it has neither a hash nor an option label */
	COMPOSE_OTHER_HASH, /* its file has a setting that has not arrived */
};

enum compose_source {
	COMPOSE_REQUEST, /* of a create, before its labels are applied */
	COMPOSE_STORED,	 /* Podman's file, to which heddle has added subnets and gateways */
};

/* Decide whether Podman's network @doc may be created. */
enum compose_verdict compose_check_network(json_t *doc, enum compose_source source);

#endif
