/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gwbridge-port - find Docker's containers that use docker_gwbridge, which heddle's rules do not cover */
#ifndef ATTACHMENTS_GWBRIDGE_PORT_H
#define ATTACHMENTS_GWBRIDGE_PORT_H

#include <stdbool.h>

struct cache_entry;
struct link_list;

/*
 * Whether a port of docker_gwbridge that is up leads to the namespace of @entry.  The port of a spare
 * interface is down.  @links: the host's links.
 */
bool attachment_has_gwbridge_port(const struct cache_entry *entry, const struct link_list *links);

#endif
