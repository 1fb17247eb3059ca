/* SPDX-License-Identifier: GPL-2.0-or-later */
/* repair-preconditions - what every plugin verifies before REPAIR changes anything */
#ifndef REPAIR_PRECONDITIONS_H
#define REPAIR_PRECONDITIONS_H

struct cni_request;
struct err;

/**
 * repair_check_preconditions() - refuse to repair in a namespace or an interface that is not the attachment's
 * @rq:		a REPAIR with prevResult, under the attachment's lock
 * @may_write_record:	the plugin makes attachments.  It writes a missing record
 *		(attach-record.h) if the interface proves the namespace
 *
 * Return: 0; -EAGAIN if its DEL has begun; -EEXIST or -ESTALE if it is not the attachment's; the errno
 * of netlink.
 */
int repair_check_preconditions(const struct cni_request *rq, bool may_write_record, struct err *e);

#endif
