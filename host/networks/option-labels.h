/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * option-labels - labels of a network that stand for driver options
 *
 * Podman's Docker-compatible API passes a driver all labels, but no option except the MTU.  So the
 * label heddle.opt.OPTION gives OPTION when Podman creates a network.  It is never read again, and
 * Docker passes no labels in time.
 */
#ifndef NETWORKS_OPTION_LABELS_H
#define NETWORKS_OPTION_LABELS_H

#include <string.h>

#define OPTION_LABEL_PREFIX "heddle.opt."
/* Docker Compose sets it, and uses that API.  podman-compose, which runs podman, does not. */
#define COMPOSE_NETWORK_LABEL "com.docker.compose.network"

/* Return: the option's name, which points into @label; NULL for any other label. */
static inline const char *option_label_get_option(const char *label)
{
	const size_t len = strlen(OPTION_LABEL_PREFIX);

	return strncmp(label, OPTION_LABEL_PREFIX, len) == 0 ? label + len : NULL;
}

#endif
