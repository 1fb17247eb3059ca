/* SPDX-License-Identifier: GPL-2.0-or-later */
/* address-holder - see address-holder.h */
#include "host/attachments/address-holder.h"

#include <stdio.h>
#include <string.h>

#include "host/attachments/result-cache.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/shared-phrases.h"

void address_holder_name_in_error(const struct host_conf *host_conf, struct err *e)
{
	char *holder = e ? strstr(e->msg, PHRASE_LEASED_TO) : NULL;
	AUTO(cache_clear) struct cache cache = { 0 };
	AUTO_FREE char *id = NULL, *rest = NULL;
	const char *end;

	if (!holder)
		return;
	holder += strlen(PHRASE_LEASED_TO);
	id = xstrndup(holder, strcspn(holder, " ;"));
	if (cache_load_attachments(host_conf, NULL, id, &cache, NULL) < 0 || cache.count == 0 ||
	    strcmp(container_name(cache.entries), id) == 0)
		return;
	end = holder + strlen(id);
	if (strncmp(end, " (", 2) == 0 && strchr(end, ')'))
		end = strchr(end, ')') + 1;
	rest = xstrdup(end);
	snprintf(holder, sizeof(e->msg) - (size_t)(holder - e->msg), "the container %s%s",
		 container_name(cache.entries), rest);
}
