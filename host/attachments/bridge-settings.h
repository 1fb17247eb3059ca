/* SPDX-License-Identifier: GPL-2.0-or-later */
/* bridge-settings - the config by which an attachment is checked; see live-settings.h */
#ifndef ATTACHMENTS_BRIDGE_SETTINGS_H
#define ATTACHMENTS_BRIDGE_SETTINGS_H

#include "host/attachments/live-settings.h"
#include "lib/network/network.h"

static inline json_t *bridge_settings_merge(const struct cache_entry *entry,
					    const struct network *net)
{
	return live_settings_merge(entry, net, net ? net->conf : NULL, false);
}

#endif
