/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engine-bridges - the names that other engines give to their containers' bridges
 *
 * A name is only a hint, as anyone can choose it.  heddle's own names are in lib/cni/owner-tag.h.
 */
#ifndef BASE_ENGINE_BRIDGES_H
#define BASE_ENGINE_BRIDGES_H

#define DOCKER_DEFAULT_BRIDGE "docker0"
/* The bridge on which dockerd allocates the ports of containers whose networks give no gateway. */
#define DOCKER_GWBRIDGE	     "docker_gwbridge"
#define PODMAN_BRIDGE_PREFIX "podman"
/* Docker's and nerdctl's further networks have this prefix and twelve hexadecimal digits. */
#define HASHED_BRIDGE_PREFIX "br-"

/* Bits, so that a caller can name the engines that it means. */
enum bridge_engine {
	BRIDGE_OF_DOCKER = 1 << 0,
	BRIDGE_OF_PODMAN = 1 << 1,
	BRIDGE_OF_CNI = 1 << 2, /* the default of the plugin bridge, and Podman with CNI */
	BRIDGE_OF_NERDCTL = 1 << 3,
	BRIDGE_OF_ANY = (1 << 4) - 1,
};

/* Ends with a row whose @prefix is NULL. */
extern const struct engine_bridge {
	enum bridge_engine engine;
	const char *prefix;	 /* of all its patterns */
	const char *patterns[2]; /* for fnmatch(); NULL: unused */
} engine_bridges[];

/* Whether @name has HASHED_BRIDGE_PREFIX and the digits.  The functions below count it as Docker's. */
bool engine_bridge_is_hashed(const char *name);

/* Whether one of @engines would give a bridge exactly this name. */
bool engine_bridge_has_name(unsigned int engines, const char *name);

/* The same for any name with their prefix, which is all that a firewall rule can match. */
bool engine_bridge_has_prefix(unsigned int engines, const char *name);

#endif
