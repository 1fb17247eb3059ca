/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * foreign-attachment - an engine's CHECK of an attachment that other plugins made
 *
 * A host may switch from the upstream plugins to heddle's while containers run.  Their veths then have
 * other names, and their rules are in other tables.  An engine's CHECK looks at the interfaces,
 * addresses and routes of such an attachment, and does not expect heddle's rules.  The strict level
 * (plugin-env.h) makes no exception.
 */
#ifndef FOREIGN_ATTACHMENT_H
#define FOREIGN_ATTACHMENT_H

struct cni_request;

/* The host end of the veth pair that CHECK expects.  Return: borrowed from @rq. */
const char *cni_check_get_host_veth(const struct cni_request *rq);

/* Whether CHECK expects an interface plugin's own rules, such as those of ipMasq. */
bool cni_check_expects_own_veth(const struct cni_request *rq);

/* Whether CHECK expects the rules of heddle's chained plugins, such as portmap. */
bool cni_check_expects_own_rules(const struct cni_request *rq);

#endif
