/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cri-dockerd-cache - which of cri-dockerd's cached results are current
 *
 * cri-dockerd keeps libcni's cache one level deeper than other engines.  heddle reads it, and never
 * writes or deletes there.  Its entries outlive a reboot, and name a namespace as /proc/PID/ns/net,
 * which may be any process's by now.
 */
#ifndef ATTACHMENTS_CRI_DOCKERD_CACHE_H
#define ATTACHMENTS_CRI_DOCKERD_CACHE_H

#include "lib/base/well-known-paths.h"

struct cache_entry;

/* Below host_conf.cache_dir. */
#define CRI_DOCKERD_RESULTS_SUBDIR "cache/" CNI_RESULTS_SUBDIR

/**
 * cri_dockerd_accept_entry() - decide whether to use an entry of that directory
 * @netns_path:	cache_entry_netns() of @entry
 *
 * An entry is used if its namespace holds the peer of its veth.  A running pod that has lost its veth
 * keeps its entry, so that gc spares it, but the path is removed from @entry, so that nothing enters it.
 *
 * Return: false if @entry is to be ignored; gc could never remove it.
 */
bool cri_dockerd_accept_entry(struct cache_entry *entry, const char *netns_path);

#endif
