/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * kernel-options - name the build option whose absence made the kernel refuse a netlink request
 *
 * The kernel loads modules on demand, so a refusal means that it was built without the option, or
 * that the module is not installed.  The refusal itself tells which, so nothing is probed.
 * docs/install.md lists the options.
 */
#ifndef KERNEL_OPTIONS_H
#define KERNEL_OPTIONS_H

#include <stddef.h>

struct err;
struct nlmsghdr;

/* Advice for a host without /proc/sys/net/bridge. */
#define KERNEL_OPTION_LOAD_BR_NETFILTER                                                            \
	"the kernel module br_netfilter: load it (modprobe br_netfilter, and list it in "          \
	"/etc/modules-load.d); RHEL 10 has it in the package kernel-modules-extra"

/* The kernel's refusal of a netlink request. */
struct kernel_refusal {
	const struct nlmsghdr *request; /* the whole message */
	int errnum;			/* the positive errno */
	const char *ext_ack;		/* NLMSGERR_ATTR_MSG, or NULL */
	size_t bad_attr_offset;		/* NLMSGERR_ATTR_OFFS, or 0 */
};

/*
 * If a missing option has caused @refusal, set @e to say so, with the same errno.  @description:
 * describes the request.  Return: whether it has.
 */
bool kernel_option_report_missing(const struct kernel_refusal *refusal, const char *description,
				  struct err *e);

#endif
