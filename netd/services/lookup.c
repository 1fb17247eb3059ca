/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lookup - index services by name, ID and published port, and keep the dirty list; see private.h */
#include <ctype.h>
#include <sodium.h>
#include <string.h>
#include <strings.h>

#include "lib/base/seniority.h"
#include "netd/services/private.h"

const char *service_id_str(const struct definition_id *id, char ret[DEFINITION_ID_TEXT])
{
	return sodium_bin2hex(ret, DEFINITION_ID_TEXT, id->bytes, DEFINITION_ID_LEN);
}

void service_mark_dirty(struct service *s)
{
	if (s->dirty)
		return;
	s->dirty = true;
	s->next_dirty = s->svcs->dirty_list;
	s->svcs->dirty_list = s;
}

/* Service names are DNS names, so the hash ignores case. */
static uint32_t hash_service_name(const struct network_id *network, const char *name)
{
	char key[NETWORK_ID_LEN + ENDPOINT_NAME_MAX];
	size_t len = strnlen(name, ENDPOINT_NAME_MAX);

	memcpy(key, network->bytes, NETWORK_ID_LEN);
	for (size_t i = 0; i < len; i++)
		key[NETWORK_ID_LEN + i] = (char)tolower((unsigned char)name[i]);

	return hash_table_fnv1a(key, NETWORK_ID_LEN + len);
}

struct service *service_next_by_name(const struct services *svcs, const struct network_id *network,
				     const char *name, struct hash_node **cursor)
{
	struct hash_node *n =
		*cursor ? hash_table_find_next(*cursor)
			: hash_table_find(&svcs->by_name, hash_service_name(network, name));

	for (; n; n = hash_table_find_next(n)) {
		struct service *s = HASH_ENTRY(struct service, by_name, n);

		if (!network_id_equal(&s->def.network, network) || strcasecmp(s->name, name) != 0)
			continue;
		*cursor = n;
		return s;
	}

	return NULL;
}

struct service *service_find_by_id(const struct services *svcs, const struct definition_id *id)
{
	struct hash_node *n =
		hash_table_find(&svcs->by_id, hash_table_fnv1a(id->bytes, DEFINITION_ID_LEN));

	while (n && !definition_id_equal(&HASH_ENTRY(struct service, by_id, n)->id, id))
		n = hash_table_find_next(n);

	return n ? HASH_ENTRY(struct service, by_id, n) : NULL;
}

struct service *service_find_by_name_or_id(const struct services *svcs, const char *ref)
{
	struct service *found = NULL;
	char id[DEFINITION_ID_TEXT];

	for (struct service *s = svcs->services; s; s = s->next)
		if (s->is_name_winner && strcmp(s->name, ref) == 0)
			return s;
	for (struct service *s = svcs->services; strlen(ref) >= NETWORK_ID_PREFIX_MIN && s;
	     s = s->next) {
		if (strncmp(service_id_str(&s->id, id), ref, strlen(ref)) != 0)
			continue;
		if (found)
			return NULL;
		found = s;
	}

	return found;
}

size_t service_list_accepted_vips(const struct service *s, struct ip_addr ret[SERVICE_VIPS])
{
	size_t n = 0;

	for (size_t i = 0; i < s->def.n_vips; i++)
		if (networks_accept_remote_ip(s->svcs->nets, &s->def.network, &s->author,
					      &s->def.vips[i].ip))
			ret[n++] = s->def.vips[i].ip;

	return n;
}

bool service_is_older(const struct service *a, const struct service *b)
{
	return seniority_is_older(a->created_at, a->id.bytes, b->created_at, b->id.bytes,
				  DEFINITION_ID_LEN);
}

void services_mark_name_dirty(struct services *svcs, const char *name)
{
	for (struct service *s = svcs->services; s; s = s->next) {
		if (strcasecmp(s->name, name) != 0)
			continue;
		service_mark_dirty(s);
		networks_mark_dns_names_dirty(svcs->nets, &s->def.network);
	}
}

void service_index_add(struct service *s)
{
	hash_table_add(&s->svcs->by_name, &s->by_name, hash_service_name(&s->def.network, s->name));
	hash_table_add(&s->svcs->by_id, &s->by_id,
		       hash_table_fnv1a(s->id.bytes, DEFINITION_ID_LEN));
}

/* ---- published ports ------------------------------------------------------------ */

static uint32_t hash_port(uint8_t proto, uint16_t port)
{
	const uint8_t key[] = { proto, (uint8_t)(port >> 8), (uint8_t)port };

	return hash_table_fnv1a(key, sizeof(key));
}

/* Iterate over the claims of a port.  @last: NULL on the first call */
static struct port_claim *next_published_port_claim(const struct services *svcs, uint8_t proto,
						    uint16_t port, const struct port_claim *last)
{
	struct hash_node *n = last ? hash_table_find_next(&last->by_port)
				   : hash_table_find(&svcs->claims_by_port, hash_port(proto, port));

	for (; n; n = hash_table_find_next(n)) {
		struct port_claim *c = HASH_ENTRY(struct port_claim, by_port, n);

		if (c->proto == proto && c->port == port)
			return c;
	}

	return NULL;
}

struct service *service_find_by_published_port(const struct services *svcs, uint8_t proto,
					       uint16_t port)
{
	struct service *best = NULL;

	for (const struct port_claim *c = NULL;
	     (c = next_published_port_claim(svcs, proto, port, c));)
		if (!best || service_is_older(c->service, best))
			best = c->service;

	return best;
}

/* Mark all services that claim a port as dirty, as its owner may have changed. */
static void mark_port_claimants_dirty(const struct services *svcs, uint8_t proto, uint16_t port)
{
	for (const struct port_claim *c = NULL;
	     (c = next_published_port_claim(svcs, proto, port, c));) {
		c->service->auto_ports_may_conflict = c->service->svcs->has_conflicts = true;
		service_mark_dirty(c->service);
	}
}

void service_claim_ports(struct service *s, size_t n)
{
	for (size_t i = 0; i < s->n_claims; i++) {
		hash_table_remove(&s->svcs->claims_by_port, &s->port_claims[i].by_port);
		mark_port_claimants_dirty(s->svcs, s->port_claims[i].proto, s->port_claims[i].port);
	}
	for (s->n_claims = 0; s->n_claims < n; s->n_claims++) {
		const struct service_port *p = &s->settings.ports[s->n_claims];
		struct port_claim *c = &s->port_claims[s->n_claims];

		*c = (struct port_claim){ .service = s,
					  .proto = p->proto,
					  .port = p->published_port };
		hash_table_add(&s->svcs->claims_by_port, &c->by_port, hash_port(c->proto, c->port));
		mark_port_claimants_dirty(s->svcs, c->proto, c->port);
	}
	service_mark_dirty(s);
}
