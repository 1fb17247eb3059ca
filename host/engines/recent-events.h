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

/*
 * Return: [{"Engine", "ID", "Name", "Action", "ExitStatus"}, …] of the last two minutes, oldest first, owned by
 * the caller.  The actions are Docker's: start, kill, oom, die, stop and destroy.  A stop may have only its ID.
 * An engine that does not answer has none.
 */
json_t *recent_events_list(void);

#endif
