/* SPDX-License-Identifier: GPL-2.0-or-later */
/* foreign-attachment - see foreign-attachment.h */
#include "lib/cni/foreign-attachment.h"

#include <string.h>

#include "lib/cni/attach-record.h"
#include "lib/cni/cni.h"
#include "lib/cni/attachment.h"
#include "lib/cni/plugin-env.h"

const char *cni_check_get_host_veth(const struct cni_request *rq)
{
	const struct cni_result *prev = rq->prev_result;

	if (cni_check_is_strict(rq) || !prev || attach_record_find_host_mac(rq->owner.tag, prev))
		return rq->owner.host_ifname;

	return attachment_find_host_veth(rq, prev) ?: rq->owner.host_ifname;
}

bool cni_check_expects_own_veth(const struct cni_request *rq)
{
	return strcmp(cni_check_get_host_veth(rq), rq->owner.host_ifname) == 0;
}

bool cni_check_expects_own_rules(const struct cni_request *rq)
{
	return cni_check_is_strict(rq) || attach_record_exists(rq->owner.tag) ||
	       (rq->prev_result && attach_record_find_host_mac(rq->owner.tag, rq->prev_result));
}
