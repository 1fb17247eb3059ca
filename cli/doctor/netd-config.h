/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netd-config - report changes of netd.conf that netd has not applied
 *
 * netd compares the file with its settings, because only it knows which file it reads.
 */
#ifndef DOCTOR_NETD_CONFIG_H
#define DOCTOR_NETD_CONFIG_H

#include <jansson.h>

struct doctor;

/*
 * Note a file that netd cannot load, keys that it has not applied, and names that match no network.
 * @result: of config.changes, or NULL
 */
void doctor_report_netd_config_changes(struct doctor *d, const json_t *result);

#endif
