/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gwbridge-port - find Docker's containers that use docker_gwbridge, which heddle's rules do not cover */
#ifndef ATTACHMENTS_GWBRIDGE_PORT_H
#define ATTACHMENTS_GWBRIDGE_PORT_H

struct cache_entry;
struct link_list;

/*
 * Whether a port of docker_gwbridge that is up leads to the namespace of @entry.  The port of a spare
 * interface is down.  @links: the host's links.
 */
bool attachment_has_gwbridge_port(const struct cache_entry *entry, const struct link_list *links);

/*
 * Whether the running attachment @entry has made dockerd add an interface on docker_gwbridge, although no device has that
 * name.  The network's device then has another one, so heddle cannot find the interface, and it stays up.  Also true
 * while another network gives the container a gateway: dockerd adds the interface when that network leaves.
 */
bool attachment_has_unknown_spare(const struct cache_entry *entry, const struct link_list *links);

#endif
