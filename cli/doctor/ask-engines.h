/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ask-engines - a check's questions to Docker and Podman */
#ifndef DOCTOR_ASK_ENGINES_H
#define DOCTOR_ASK_ENGINES_H

#include "host/engines/engine.h"

struct doctor;

/* Return: whether @reply of @engine is an answer.  Silence is noted as a check that could not run, as below. */
bool doctor_has_answer(struct doctor *d, enum engine engine, enum engine_reply reply);

/* Return: dockerd's answer, owned by the caller; NULL without one, without root, or if there is no such container. */
struct engine_container_list *doctor_list_docker_containers(struct doctor *d,
							    enum engine_selection which);
struct engine_network_list *doctor_list_docker_networks(struct doctor *d);
struct engine_container *doctor_inspect_docker_container(struct doctor *d, const char *id);

/*
 * List Docker's running containers, unless an earlier call has.  @cached: NULL at first; the caller frees it.
 * Return: *@cached, which is empty without an answer.
 */
const struct engine_container_list *doctor_list_running_once(struct doctor *d,
							     struct engine_container_list **cached);

#endif
