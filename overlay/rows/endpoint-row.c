/* SPDX-License-Identifier: GPL-2.0-or-later */
/* endpoint-row - encode and decode the value of an endpoint row */
#include "overlay/rows/endpoint-row.h"

#include <ctype.h>
#include <pb_decode.h>
#include <pb_encode.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "overlay/rows/endpoint.pb.h"

#define FIRST_NAMES (sizeof(((endpoint_Endpoint *)0)->name) / (ENDPOINT_NAME_MAX + 1))

static_assert(sizeof(((endpoint_Endpoint *)0)->name) +
			      sizeof(((endpoint_Endpoint *)0)->more_name) ==
		      sizeof(((struct endpoint_info *)0)->names),
	      "the message has room for all names");

/* ---- health ---------------------------------------------------------------- */

#define HEALTH_BITS 2
#define HEALTH_MASK 3u

static_assert(ENDPOINT_NAMES * HEALTH_BITS <= 32, "the health of all names is a number");

static size_t find_endpoint_name_index(const struct endpoint_info *info, const char *name)
{
	size_t i = 0;

	while (i < info->n_names && strcasecmp(info->names[i], name) != 0)
		i++;

	return i;
}

enum endpoint_health endpoint_health(const struct endpoint_info *info, const char *name)
{
	size_t i = find_endpoint_name_index(info, name);

	if (i < info->n_names)
		return info->health_bits_per_name >> i * HEALTH_BITS & HEALTH_MASK;
	return ENDPOINT_UNCHECKED;
}

void endpoint_set_health(struct endpoint_info *info, const char *name, enum endpoint_health health)
{
	size_t i = find_endpoint_name_index(info, name);

	if (i == info->n_names)
		return;
	if (health != ENDPOINT_UNHEALTHY)
		info->never_healthy_per_name &= (uint16_t)~(1u << i);
	else if (endpoint_health(info, name) == ENDPOINT_STARTING)
		info->never_healthy_per_name |= (uint16_t)(1u << i);
	info->health_bits_per_name &= ~(HEALTH_MASK << i * HEALTH_BITS);
	info->health_bits_per_name |= (uint32_t)health << i * HEALTH_BITS;
}

bool endpoint_was_never_healthy(const struct endpoint_info *info, const char *name)
{
	return endpoint_health(info, name) == ENDPOINT_UNHEALTHY &&
	       (info->never_healthy_per_name >> find_endpoint_name_index(info, name) & 1);
}

/* ---- image ----------------------------------------------------------------- */

static const char *keep_if_printable(const char *text)
{
	for (const char *c = text; *c; c++)
		if (*c <= ' ' || *c > '~')
			return "";

	return text;
}

void endpoint_set_image(struct endpoint_info *info, const char *name, const char *id)
{
	snprintf(info->image, sizeof(info->image), "%s", keep_if_printable(name));
	snprintf(info->image_id, sizeof(info->image_id), "%s", keep_if_printable(id));
}

/* ---- encoding -------------------------------------------------------------- */

static bool decode_wireguard_tunnels(const endpoint_Endpoint *m, struct endpoint_info *info)
{
	for (pb_size_t i = 0; i < m->tunnel_count; i++) {
		const endpoint_Tunnel *from = &m->tunnel[i];
		struct endpoint_tunnel *to = &info->wireguard_keys[info->n_wireguard_keys++];

		if (from->port == 0 || from->port > UINT16_MAX || from->slot >= ENDPOINT_TUNNELS)
			return false;
		memcpy(to->public_key, from->key, sizeof(to->public_key));
		to->port = (uint16_t)from->port;
		to->wg_device_number = (uint8_t)from->slot;
	}

	return true;
}

/* Return: the length; 0 if it does not fit. */
static size_t encode_endpoint_protobuf(const endpoint_Endpoint *m, uint8_t ret[ROW_VALUE_MAX])
{
	pb_ostream_t out = pb_ostream_from_buffer(ret, ROW_VALUE_MAX);

	return pb_encode(&out, endpoint_Endpoint_fields, m) ? out.bytes_written : 0;
}

size_t endpoint_encode_row(const struct endpoint_info *info, uint8_t ret[ROW_VALUE_MAX])
{
	endpoint_Endpoint m = endpoint_Endpoint_init_zero;
	size_t len;

	memcpy(m.mac, info->mac, sizeof(m.mac));
	for (size_t i = 0; i < info->n_ips; i++) {
		m.ip[i].size = (pb_size_t)ip_size(info->ips[i].family);
		memcpy(m.ip[i].bytes, info->ips[i].bytes, m.ip[i].size);
	}
	m.ip_count = (pb_size_t)info->n_ips;
	snprintf(m.container, sizeof(m.container), "%s", info->container_or_endpoint_id);
	snprintf(m.engine_id, sizeof(m.engine_id), "%s", info->engine_container_id);
	snprintf(m.ifname, sizeof(m.ifname), "%s", info->ifname);
	for (size_t i = 0; i < info->n_names; i++) {
		if (i < FIRST_NAMES)
			memcpy(m.name[m.name_count++], info->names[i], sizeof(info->names[i]));
		else
			memcpy(m.more_name[m.more_name_count++], info->names[i],
			       sizeof(info->names[i]));
	}
	m.mtu = info->mtu;
	m.draining = info->draining;
	m.stopping = info->stopping;
	m.health = info->health_bits_per_name;
	m.never_healthy = info->never_healthy_per_name;
	memcpy(m.image, info->image, sizeof(info->image));
	memcpy(m.image_id, info->image_id, sizeof(info->image_id));
	for (size_t i = 0; i < info->n_wireguard_keys; i++) {
		endpoint_Tunnel *to = &m.tunnel[m.tunnel_count++];

		memcpy(to->key, info->wireguard_keys[i].public_key, sizeof(to->key));
		to->port = info->wireguard_keys[i].port;
		to->slot = info->wireguard_keys[i].wg_device_number;
	}
	len = encode_endpoint_protobuf(&m, ret);
	if (len > 0)
		return len;
	m.image[0] = m.image_id[0] = '\0';
	len = encode_endpoint_protobuf(&m, ret);
	if (len > 0)
		return len;
	m.stopping = false;
	len = encode_endpoint_protobuf(&m, ret);
	if (len > 0)
		return len;
	m.engine_id[0] = '\0';
	len = encode_endpoint_protobuf(&m, ret);
	if (len > 0)
		return len;
	m.health = m.never_healthy = 0;

	return encode_endpoint_protobuf(&m, ret);
}

static bool decode_endpoint_addresses(const endpoint_Endpoint *m, struct endpoint_info *info)
{
	for (pb_size_t i = 0; i < m->ip_count; i++) {
		if (m->ip[i].size != 4 && m->ip[i].size != 16)
			return false;
		info->ips[i].family = m->ip[i].size == 4 ? AF_INET : AF_INET6;
		memcpy(info->ips[i].bytes, m->ip[i].bytes, m->ip[i].size);
	}
	info->n_ips = m->ip_count;

	return true;
}

/* The syntax of a CNI container ID, which the row's owner has checked unless it misbehaves. */
static bool is_valid_container_id(const char *id)
{
	for (const char *c = id; *c; c++)
		if (!isalnum((unsigned char)*c) && (c == id || !strchr("_.-", *c)))
			return false;

	return true;
}

bool endpoint_decode_row(const struct row *row, struct endpoint_info *ret)
{
	endpoint_Endpoint m = endpoint_Endpoint_init_zero;
	pb_istream_t in = pb_istream_from_buffer(row->bytes + row->key_len, row->value_len);
	struct endpoint_info info = { 0 };

	if (row->kind != ROW_ENDPOINT || !pb_decode(&in, endpoint_Endpoint_fields, &m) ||
	    !decode_endpoint_addresses(&m, &info) || !decode_wireguard_tunnels(&m, &info))
		return false;
	memcpy(info.mac, m.mac, sizeof(info.mac));
	snprintf(info.container_or_endpoint_id, sizeof(info.container_or_endpoint_id), "%s",
		 m.container);
	if (is_valid_container_id(m.engine_id))
		snprintf(info.engine_container_id, sizeof(info.engine_container_id), "%s",
			 m.engine_id);
	snprintf(info.ifname, sizeof(info.ifname), "%s", m.ifname);
	for (pb_size_t i = 0; i < m.name_count; i++)
		memcpy(info.names[info.n_names++], m.name[i], sizeof(info.names[0]));
	for (pb_size_t i = 0; i < m.more_name_count; i++)
		memcpy(info.names[info.n_names++], m.more_name[i], sizeof(info.names[0]));
	info.mtu = m.mtu;
	info.draining = m.draining;
	info.stopping = m.draining && m.stopping;
	info.health_bits_per_name = m.health;
	info.never_healthy_per_name = (uint16_t)m.never_healthy;
	endpoint_set_image(&info, m.image, m.image_id);
	*ret = info;

	return true;
}
