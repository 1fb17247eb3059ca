/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ifb-name - recognise the ifb device that the bandwidth plugin appends to a result */
#ifndef IFB_NAME_H
#define IFB_NAME_H

#include <net/if.h>

#define IFB_PREFIX	    "hi"
#define IFB_UPSTREAM_PREFIX "bwp"

struct owner;

/* The name of heddle's ifb for an attachment. */
void ifb_format_name(const struct owner *owner, char ret[IFNAMSIZ]);

/* Whether @name has heddle's or upstream's prefix, and a hash that fills the rest of the name. */
bool ifb_is_name(const char *name);

#endif
