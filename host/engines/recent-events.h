/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * recent-events - how the containers of Docker and rootful Podman have ended lately
 *
 * A container's state does not tell a crash from `docker stop`, which may also end with SIGKILL, and --rm
 * removes it.  The engines' events keep both.
 */
#ifndef ENGINES_RECENT_EVENTS_H
#define ENGINES_RECENT_EVENTS_H

#include <jansson.h>
#include <stdint.h>

/*
 * Starts a process for each engine, which follows its events until the caller ends.  Call it once, before forking
 * the processes that call the other functions.
 */
void recent_events_follow(void);

/* Whether the followers are still reading the events from before their start. */
bool recent_events_is_incomplete(void);

/* Return: a number that changes with each event. */
uint64_t recent_events_count(void);

/*
 * Return: [{"Engine", "ID", "Name", "Action", "ExitStatus", "AgeMs"}, …] of the last five minutes, each engine's
 * oldest first, owned by the caller.  The actions are Docker's: start, kill, oom, die, stop and destroy.
 * An engine that does not answer has none.
 */
json_t *recent_events_list(void);

#endif
