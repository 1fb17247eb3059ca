/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * faulty-netd - netd that gossips wrong values, to test what the other nodes do with them
 *
 * The linker wraps the functions that serialize this node's data.  While one of these files exists,
 * its first line replaces a value:
 *
 *	/run/fault-ip		the first address of a new container
 *	/run/fault-mac		its MAC
 *	/run/fault-vip		the first VIP of a new service
 *	/run/fault-revision	the revision of a service's change
 *	/run/fault-space	any text: a new subnet gets the address space of the one before
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/mac.h"
#include "netd/model/service-def.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/rows/endpoint-row.h"

typeof(endpoint_encode_row) __real_endpoint_encode_row, __wrap_endpoint_encode_row;
typeof(service_def_serialize) __real_service_def_serialize, __wrap_service_def_serialize;
typeof(service_edit_serialize) __real_service_edit_serialize, __wrap_service_edit_serialize;
typeof(blocks_create_address_space) __real_blocks_create_address_space,
	__wrap_blocks_create_address_space;

/* Return: the first line of @path, valid until the next call; "" if there is no such file. */
static const char *read_fault(const char *path)
{
	static char line[64];
	FILE *f = fopen(path, "re");

	if (!f || !fgets(line, sizeof(line), f))
		line[0] = '\0';
	if (f)
		fclose(f);
	line[strcspn(line, "\n")] = '\0';

	return line;
}

size_t __wrap_endpoint_encode_row(const struct endpoint_info *info, uint8_t ret[ROW_VALUE_MAX])
{
	struct endpoint_info wrong = *info;

	if (*info->container_or_endpoint_id) {
		(void)ip_parse(read_fault("/run/fault-ip"), &wrong.ips[0]);
		(void)mac_parse(read_fault("/run/fault-mac"), wrong.mac);
	}

	return __real_endpoint_encode_row(&wrong, ret);
}

char *__wrap_service_def_serialize(const struct service_def *d)
{
	struct service_def wrong = *d;

	(void)ip_parse(read_fault("/run/fault-vip"), &wrong.vips[0].ip);

	return __real_service_def_serialize(&wrong);
}

char *__wrap_service_edit_serialize(const struct service_change *c, const struct node_id *by,
				    const struct definition *before)
{
	struct service_change wrong = *c;

	wrong.revision = (uint32_t)strtoul(read_fault("/run/fault-revision"), NULL, 10)
				 ?: c->revision;

	return __real_service_edit_serialize(&wrong, by, before);
}

int __wrap_blocks_create_address_space(struct blocks *b, uint64_t count, struct grant_id *ret,
				       ms_t now, struct err *e)
{
	static struct grant_id last;
	int r = 0;

	if (!*read_fault("/run/fault-space"))
		r = __real_blocks_create_address_space(b, count, &last, now, e);
	*ret = last;

	return r;
}
