/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * interruption-kind - how following a piece of advice interrupts traffic
 *
 * The place that gives the advice says so: a row of host/why/causes.inc, or the function that raises an error.
 * host/base/interruption.h turns the kind into a note for the user.
 */
#ifndef BASE_INTERRUPTION_KIND_H
#define BASE_INTERRUPTION_KIND_H

struct json_t;

/* The widest effect comes first.  Advice with several effects names the widest. */
enum interruption {
	INTERRUPTION_UNSET,  /* none, except by a well-known command in the advice */
	INTERRUPTION_STATED, /* the advice itself says what it interrupts */
	CUTS_OFF_HOST,
	REBOOTS_HOST,
	RESTARTS_DOCKER,
	LEAVES_CLUSTER,
	STOPS_COMPOSE_PROJECT,
	RECREATES_COMPOSE_SERVICES,
	STOPS_CONTAINER, /* or restarts, recreates or removes it */
	RECREATES_NETWORK,
	DISCONNECTS_CONTAINER,
	RELOADS_FIREWALLD,
	N_INTERRUPTIONS
};

/* Stores @kind in @object, which holds the advice.  INTERRUPTION_UNSET removes the key. */
void interruption_set_in_json(struct json_t *object, enum interruption kind);

/* Returns the kind in @object; INTERRUPTION_UNSET if it has none, or one of a later release. */
enum interruption interruption_from_json(const struct json_t *object);

#endif
