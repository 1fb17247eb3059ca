/* SPDX-License-Identifier: GPL-2.0-or-later */
/* id-format - format node and network IDs in hexadecimal */
#ifndef NETD_ID_FORMAT_H
#define NETD_ID_FORMAT_H

#include <sodium.h>

#include "overlay/rows/row.h"

#define NODE_ID_TEXT	(2 * NODE_ID_LEN + 1)
#define NETWORK_ID_TEXT (2 * NETWORK_ID_LEN + 1)

static inline const char *node_id_text(const struct node_id *id, char ret[NODE_ID_TEXT])
{
	return sodium_bin2hex(ret, NODE_ID_TEXT, id->bytes, NODE_ID_LEN);
}

static inline const char *network_id_text(const struct network_id *id, char ret[NETWORK_ID_TEXT])
{
	return sodium_bin2hex(ret, NETWORK_ID_TEXT, id->bytes, NETWORK_ID_LEN);
}

#endif
