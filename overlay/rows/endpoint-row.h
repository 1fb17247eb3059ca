/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * endpoint-row - the value of a ROW_ENDPOINT row: an endpoint's addresses and its container
 *
 * Forwarding reads only the first fields (desired-fdb.c).  Listings, DNS names and error messages
 * need all of them.
 */
#ifndef OVERLAY_ENDPOINT_ROW_H
#define OVERLAY_ENDPOINT_ROW_H

#include "overlay/rows/row.h"

#define ENDPOINT_IPS	   4
#define ENDPOINT_NAMES	   16
#define ENDPOINT_ALIASES   (ENDPOINT_NAMES - 1) /* besides the container's own name */
#define ENDPOINT_SHORT_ID  12  /* length of a container's short ID, which is also a name */
#define ENDPOINT_NAME_MAX  63  /* one DNS label */
#define ENDPOINT_ID_MAX	   128 /* characters of a container's ID; listings cut longer ones */
#define ENDPOINT_IFNAME	   16
#define ENDPOINT_TUNNELS   2
#define ENDPOINT_IMAGE_MAX 159 /* characters of an image's name; longer ones are cut */

/* A WireGuard interface of a node. */
struct endpoint_tunnel {
	uint8_t public_key[32];	  /* public */
	uint16_t port;		  /* UDP */
	uint8_t wg_device_number; /* 0 or 1, the number of the interface */
};

/* The result of a container's health check as a backend of the service with one of its names. */
enum endpoint_health {
	ENDPOINT_UNCHECKED, /* no check, or its node's netd does not support checks */
	ENDPOINT_STARTING,  /* it has not passed a check yet */
	ENDPOINT_HEALTHY,
	ENDPOINT_UNHEALTHY,
};

struct endpoint_info {
	uint8_t mac[6];
	struct ip_addr ips[ENDPOINT_IPS];
	size_t n_ips;
	char container_or_endpoint_id[ENDPOINT_ID_MAX + 1]; /* "": the owner's own address */
	/*
	 * Docker's container ID, where @container_or_endpoint_id is Docker's endpoint ID; otherwise
	 * "".
	 */
	char engine_container_id[ENDPOINT_ID_MAX + 1];
	char ifname[ENDPOINT_IFNAME];
	char names[ENDPOINT_NAMES][ENDPOINT_NAME_MAX + 1]; /* the container's own first */
	size_t n_names;
	uint32_t mtu;		       /* 0: not specified */
	bool draining;		       /* gets no new connections as a service backend */
	bool stopping;		       /* only if @draining: its UDP flows move to other backends */
	uint32_t health_bits_per_name; /* endpoint_health() */
	uint16_t never_healthy_per_name; /* endpoint_was_never_healthy() */
	/* Only of a service's task, once its engine's watcher has reported it; otherwise "". */
	char image[ENDPOINT_IMAGE_MAX + 1], image_id[ENDPOINT_SHORT_ID + 1];
	bool is_image_reported; /* even if as unknown; not in the row */
	/*
	 * Only for a node's own address in an encrypted network.  During key rotation the new one
	 * is first.
	 */
	struct endpoint_tunnel wireguard_keys[ENDPOINT_TUNNELS];
	size_t n_wireguard_keys;
};

/* The ID by which users and the engine know the container.  Return: a pointer into @info. */
static inline const char *endpoint_get_id(const struct endpoint_info *info)
{
	if (*info->engine_container_id)
		return info->engine_container_id;
	return info->container_or_endpoint_id;
}

/*
 * Get or set the health for one of the endpoint's names, ignoring case.  Other names are unchecked.
 */
enum endpoint_health endpoint_health(const struct endpoint_info *info, const char *name);
void endpoint_set_health(struct endpoint_info *info, const char *name, enum endpoint_health health);

/* Whether the health for @name has gone from starting to unhealthy, and stayed so. */
bool endpoint_was_never_healthy(const struct endpoint_info *info, const char *name);

/* Set the image.  A text with anything but printable ASCII counts as unknown. */
void endpoint_set_image(struct endpoint_info *info, const char *name, const char *id);

/*
 * Encode @info as a row value.  If it does not fit, the image is omitted, then @info->stopping, then
 * the engine's ID, and then the health, so that the container counts as unchecked.
 *
 * Return: the length, or 0 if it still exceeds ROW_VALUE_MAX, which takes many or long names.
 */
size_t endpoint_encode_row(const struct endpoint_info *info, uint8_t ret[ROW_VALUE_MAX]);

/* Decode an endpoint row.  Return: whether it is valid. */
bool endpoint_decode_row(const struct row *row, struct endpoint_info *ret);

#endif
