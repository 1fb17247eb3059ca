/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-host-state - the firewall rules and bridges that dockerd itself keeps on this host */
#ifndef WHY_DOCKER_HOST_STATE_H
#define WHY_DOCKER_HOST_STATE_H

#include <stdint.h>

struct why;
struct why_end_point;

/* Whether dockerd has its table for @family (NFPROTO_IPV4 or _IPV6), as with --firewall-backend=nftables. */
bool docker_has_nftables_backend(uint8_t family);

/* Whether dockerd runs and manages the firewall, but the chains that it writes at startup are gone. */
bool docker_rules_are_flushed(void);

/* @container is on one of Docker's own bridges, which another program has taken down or apart. */
bool diagnose_docker_bridge(struct why *w, const struct why_end_point *container);

#endif
