/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * driver-kind - whether the name of an engine's network or IPAM driver is heddle's
 *
 * heddle installs two names.  Docker also lets a user give a plugin any alias, so a similar name may be heddle's too.  A
 * caller that needs certainty compares with one kind.  The two predicates accept similar names as well.
 */
#ifndef DOCKER_DRIVER_KIND_H
#define DOCKER_DRIVER_KIND_H

enum driver_kind {
	DRIVER_OTHER,
	DRIVER_HEDDLE,		/* "heddle" */
	DRIVER_HEDDLE_SWARM,	/* SWARM_PLUGIN, "heddle:swarm" */
	DRIVER_HEDDLE_AT_START, /* any other name that starts so, such as "heddle:latest" */
	DRIVER_HEDDLE_INSIDE,	/* such as "example/heddle:1" */
};

enum driver_kind driver_kind_parse(const char *name);

static inline bool driver_has_heddle_prefix(enum driver_kind kind)
{
	return kind == DRIVER_HEDDLE || kind == DRIVER_HEDDLE_SWARM ||
	       kind == DRIVER_HEDDLE_AT_START;
}

static inline bool driver_has_heddle_in_name(enum driver_kind kind)
{
	return kind != DRIVER_OTHER;
}

#endif
