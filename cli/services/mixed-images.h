/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mixed-images - whether the tasks of a service run different images */
#ifndef SERVICES_MIXED_IMAGES_H
#define SERVICES_MIXED_IMAGES_H

#include <jansson.h>

#include "host/why/causes.h"

#define MIXED_IMAGES_TEXT 512

/**
 * mixed_images_describe() - compare the images of a service's tasks
 * @service: as from service.list
 * @ret: gets the images and their nodes
 *
 * One name may have different IDs on hosts of different architectures, or with their own builds.
 *
 * Return: whether they differ.  *@cause then takes the service's name and @ret.
 */
bool mixed_images_describe(const json_t *service, enum cause *cause, char ret[MIXED_IMAGES_TEXT]);

/*
 * Whether a task of @service, as from service.inspect, runs another image than @wanted.  IDs may differ between
 * hosts.
 * @ret: gets those images and their nodes
 */
bool mixed_images_list_others(const json_t *service, const char *wanted,
			      char ret[MIXED_IMAGES_TEXT]);

/* Print a line on stderr if the images of @service differ. */
void mixed_images_print_note(const json_t *service);

#endif
