/* SPDX-License-Identifier: GPL-2.0-or-later */
/* stray-sources - masqueraded addresses that may not leave the host through their container's other network */
#ifndef STRAY_SOURCES_H
#define STRAY_SOURCES_H

#include "lib/firewall/nft/nft.h"

/* They have the keys of ruleset_floating4 and ruleset_floating6. */
extern const struct nft_set ruleset_strays4, ruleset_strays6;

#endif
