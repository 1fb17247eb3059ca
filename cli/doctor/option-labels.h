/* SPDX-License-Identifier: GPL-2.0-or-later */
/* option-labels - a part of the check "options": labels heddle.opt.OPTION that are missing or not in effect */
#ifndef DOCTOR_OPTION_LABELS_H
#define DOCTOR_OPTION_LABELS_H

struct doctor;
struct engine_network;
struct network;

/* @entry: of Docker's list of networks.  @net: the network behind it; NULL if that is not heddle's. */
void option_labels_check_docker_entry(struct doctor *d, const struct engine_network *entry,
				      const struct network *net);

/* All networks that Docker has not created, including those of Podman's own drivers. */
void option_labels_check_networks(struct doctor *d);

#endif
