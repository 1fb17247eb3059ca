/* SPDX-License-Identifier: GPL-2.0-or-later */
/* address-holder - see address-holder.h */
#include "host/attachments/address-holder.h"

#include <string.h>

#include "host/attachments/result-cache.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"

void address_holder_name_in_error(const struct host_conf *host_conf, struct err *e)
{
	AUTO(cache_clear) struct cache cache = { 0 };
	AUTO_FREE char *id = NULL, *holder = NULL;

	if (!e || e->reason != ERR_ADDRESS_LEASED || !*e->subject)
		return;
	id = xstrndup(e->subject, strcspn(e->subject, " "));
	if (cache_load_attachments(host_conf, NULL, id, &cache, NULL) < 0 || cache.count == 0 ||
	    strcmp(container_name(cache.entries), id) == 0)
		return;
	holder = xasprintf("the container %s", container_name(cache.entries));
	err_replace_subject(e, holder);
}
