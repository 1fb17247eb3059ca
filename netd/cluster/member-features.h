/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * member-features - which members run a release that is too old, or lacks a feature
 *
 * A member announces its features in its profile.  The version cannot serve for this: builds between
 * two releases, and those with backports, share a release number.
 *
 * Only the version shows whether a member is too old for this release to know what it supports.  Such
 * a member keeps its ranges and rows, so that a cluster can be upgraded one host at a time.  But it
 * may ignore a restriction: nothing new is created beside it, and each update names it.
 */
#ifndef NETD_MEMBER_FEATURES_H
#define NETD_MEMBER_FEATURES_H

#include <jansson.h>
#include <stdint.h>

#include "lib/network/feature-bits.h"

struct cluster;
struct err;
struct member;

/* Return: the bits of enum member_feature that this build announces. */
uint32_t cluster_local_features(void);

/* Return: those of these bits that all members announce, dead ones too.  @c must be up. */
uint32_t cluster_get_common_features(const struct cluster *c);

/* Whether @m runs a release before OLDEST_PEER_RELEASE.  A dead member may return, so it counts. */
bool cluster_is_member_too_old(const struct member *m);

/* Return: a new array with the sorted names of the members that are too old.  @c must be up. */
json_t *cluster_list_too_old_members(const struct cluster *c);

/* As cluster_require_feature(), but fail if a member is too old. */
int cluster_require_supported_releases(const struct cluster *c, const char *what, struct err *e);

/**
 * cluster_require_feature() - fail unless all members have a feature
 * @what:	what needs it, such as "the option fastpath"
 *
 * Dead members count, because they may return; those that have left do not.  @c must be up.
 *
 * Return: 0; -EINVAL with CNI_E_CONFIG, and @e names the nodes and says what to do.
 */
int cluster_require_feature(const struct cluster *c, enum member_feature feature, const char *what,
			    struct err *e);

#endif
