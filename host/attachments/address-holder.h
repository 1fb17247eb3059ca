/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * address-holder - name the container that has a requested address
 *
 * A lease has only the ID of its holder.  For Docker that is the endpoint's, which no command shows.
 */
#ifndef ATTACHMENTS_ADDRESS_HOLDER_H
#define ATTACHMENTS_ADDRESS_HOLDER_H

struct err;
struct host_conf;

/*
 * If @e says that an address "is leased to" a container with a cached result, replace that
 * container's ID in the message by its name.  @e may be NULL.
 */
void address_holder_name_in_error(const struct host_conf *host_conf, struct err *e);

#endif
