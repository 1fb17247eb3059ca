/* SPDX-License-Identifier: GPL-2.0-or-later */
/* icc-except-checks - refuse an update after which any container could get the address of icc-except */
#ifndef UPDATE_ICC_EXCEPT_CHECKS_H
#define UPDATE_ICC_EXCEPT_CHECKS_H

struct err;
struct host_conf;
struct network;
struct network_update;

/*
 * Check the addresses against the ranges of @new, which @request makes of @old.  A network whose option
 * already exempts no container accepts updates of other settings.  Return: 0 or -EINVAL.
 */
int icc_except_check_update(const struct network *old, const struct network *new,
			    const struct network_update *request, struct err *e);

/*
 * Check newly exempt addresses against Docker's own IPAM, which keeps its range through any update.  It asks
 * dockerd, so do not hold store_lock().  Return: 0; -EINVAL; -EAGAIN if dockerd does not answer.
 */
int icc_except_check_docker(const struct host_conf *host_conf, const struct network *old,
			    const struct network *new, struct err *e);

#endif
