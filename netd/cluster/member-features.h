/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * member-features - which members run a release that lacks a feature
 *
 * A member announces its features in its profile.  The version cannot serve for this: builds between
 * two releases, and those with backports, share a release number.
 */
#ifndef NETD_MEMBER_FEATURES_H
#define NETD_MEMBER_FEATURES_H

#include <jansson.h>
#include <stdint.h>

#include "lib/network/feature-bits.h"

struct cluster;
struct err;

/* Return: the bits of enum member_feature that this build announces. */
uint32_t cluster_local_features(void);

/*
 * Return: a new array with the names of the members that lack @feature, sorted.  Dead members
 * count, because they may return; those that have left do not.  @c must be up.
 */
json_t *cluster_list_members_lacking(const struct cluster *c, enum member_feature feature);

/**
 * cluster_require_feature() - fail unless all members have a feature
 * @what:	what needs it, such as "--prefer-local"
 *
 * Return: 0; -EINVAL with CNI_E_CONFIG, and @e names the nodes and says what to do.
 */
int cluster_require_feature(const struct cluster *c, enum member_feature feature, const char *what,
			    struct err *e);

#endif
