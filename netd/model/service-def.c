/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-def - see service-def.h */
#include "netd/model/service-def.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/network/conflist-metadata.h"
#include "netd/model/change-history.h"
#include "netd/model/network-def.h"

#define SERVICE_DEF_VERSION 1
#define RESTRICTED_PORTS    "restrictedPorts"

void service_settings_clear(struct service_settings *s)
{
	network_pairs_clear(&s->labels);
	*s = (struct service_settings){ 0 };
}

void service_def_clear(struct service_def *d)
{
	service_settings_clear(&d->settings);
	*d = (struct service_def){ 0 };
}

void service_edit_clear(struct service_change *c)
{
	service_settings_clear(&c->settings);
	*c = (struct service_change){ 0 };
}

int service_def_check_name(const char *name, struct err *e)
{
	size_t len = strlen(name);
	bool ok = len > 0 && len <= DEFINITION_NAME_MAX && !strchr("-_", name[0]) &&
		  !strchr("-_", name[len - 1]);

	for (size_t i = 0; ok && i < len; i++)
		ok = (name[i] >= '0' && name[i] <= '9') || (name[i] >= 'a' && name[i] <= 'z') ||
		     (name[i] >= 'A' && name[i] <= 'Z') || strchr("-_", name[i]);
	if (ok)
		return 0;

	return err_cni(e, CNI_E_CONFIG,
		       "name must be valid as a DNS name component: \"%.80s\" is not 1 to %d "
		       "letters, digits, '-' and '_', the first and last a letter or digit",
		       name, DEFINITION_NAME_MAX);
}

/* ---- ports ----------------------------------------------------------------- */

static int service_port_read_proto(const struct jnode *n, void *data, struct err *e)
{
	static const uint8_t protocols[] = { IPPROTO_TCP, IPPROTO_UDP, IPPROTO_SCTP };
	struct service_port *p = data;
	const char *text;
	int r = jn_str(n, &text, e);

	for (size_t i = 0; r == 0 && i < ARRAY_SIZE(protocols); i++) {
		if (strcmp(text, portmappings_proto_name(protocols[i])) != 0)
			continue;
		p->proto = protocols[i];
		return 0;
	}

	if (r < 0)
		return r;
	return jn_error(n, e, "\"%.16s\" must be tcp, udp or sctp", text);
}

static int service_port_read_publish_mode(const struct jnode *n, void *data, struct err *e)
{
	struct service_port *p = data;
	const char *text;
	int r = jn_str(n, &text, e);

	if (r < 0)
		return r;
	p->host_mode = strcmp(text, "host") == 0;

	if (!p->host_mode && strcmp(text, "ingress") != 0)
		return jn_error(n, e, "\"%.16s\" is neither ingress nor host", text);
	return 0;
}

static int service_port_read_host_ip(const struct jnode *n, void *data, struct err *e)
{
	struct service_port *p = data;
	struct ip_addr ip;
	const char *text;
	int r = jn_str(n, &text, e);

	if (r < 0)
		return r;
	if (ip_parse(text, &ip) == 0)
		p->bind_cidr = ip_host_net(&ip);
	else if (ip_net_parse(text, &p->bind_cidr) < 0 || ip_net_has_host_bits(&p->bind_cidr))
		return jn_error(n, e, "\"%.64s\" is neither an address nor a network's CIDR", text);
	if (ip_is_unspecified(&p->bind_cidr.addr) &&
	    p->bind_cidr.len == 8 * ip_size(p->bind_cidr.addr.family))
		p->bind_cidr.len = 0;
	if (p->bind_cidr.addr.family == AF_INET6 && ip_is_loopback(&p->bind_cidr.addr)) {
		r = jn_error(n, e, "the kernel cannot forward from ::1");
		return err_advise(e, r, ": ", "use 127.0.0.1");
	}

	return 0;
}

/* Return: the value of "hostIP"; NULL if the port is not restricted. */
static json_t *host_ip_json(const struct service_port *p)
{
	if (!ip_is_set(&p->bind_cidr.addr))
		return NULL;

	if (p->bind_cidr.len == 8 * ip_size(p->bind_cidr.addr.family))
		return ip_json(&p->bind_cidr.addr);
	return ip_net_json(&p->bind_cidr);
}

struct service_port_numbers {
	struct service_port port; /* must be first: the callbacks above cast to it */
	uint32_t published, target;
};

static int service_port_read(const struct jnode *n, struct service_port *ret, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "protocol", JN_CALL, .parse = service_port_read_proto },
		{ "publishMode", JN_CALL, .parse = service_port_read_publish_mode },
		{ "hostIP", JN_CALL, .parse = service_port_read_host_ip },
		{ "publishedPort", JN_U32, offsetof(struct service_port_numbers, published), 0,
		  UINT16_MAX },
		{ "targetPort", JN_U32, offsetof(struct service_port_numbers, target), 1,
		  UINT16_MAX },
		{ "chosen", JN_BOOL, offsetof(struct service_port_numbers, port.is_auto_assigned) },
		{ 0 },
	};
	struct service_port_numbers numbers = { .port.proto = IPPROTO_TCP };
	int r = jn_read_object_keys(n, keys, &numbers, e);

	if (r < 0)
		return r;
	if (numbers.target == 0)
		return jn_error(n, e, "targetPort is missing");
	*ret = numbers.port;
	ret->published_port = (uint16_t)numbers.published;
	ret->target_port = (uint16_t)numbers.target;

	return 0;
}

bool service_publishes_port(const struct service_settings *s, uint8_t proto, uint16_t port)
{
	for (size_t i = 0; i < s->n_ports; i++)
		if (s->ports[i].proto == proto && s->ports[i].published_port == port)
			return true;

	return false;
}

/* Add @p, which was read from @item, unless @s has the same port already. */
static int add_port(struct service_settings *s, const struct service_port *p,
		    const struct jnode *item, struct err *e)
{
	for (size_t i = 0; p->published_port && i < s->n_ports; i++) {
		struct service_port *old = &s->ports[i];

		if (old->proto != p->proto || old->published_port != p->published_port)
			continue;
		if (old->target_port != p->target_port || old->host_mode != p->host_mode ||
		    !ip_net_same(&old->bind_cidr, &p->bind_cidr))
			return jn_error(item, e,
					"port %u/%s is published twice, with different target "
					"ports, modes or addresses",
					p->published_port, portmappings_proto_name(p->proto));
		old->is_auto_assigned = old->is_auto_assigned && p->is_auto_assigned;
		return 0;
	}
	if (s->n_ports == SERVICE_PORTS)
		return jn_error(item, e, "a service publishes at most %d ports", SERVICE_PORTS);
	s->ports[s->n_ports++] = *p;

	return 0;
}

static int service_settings_read_ports(const struct jnode *n, void *data, struct err *e)
{
	struct service_settings *s = data;
	int r = jn_array(n, e);

	s->n_ports = 0;
	for (size_t i = 0; r == 0 && i < jn_count(n); i++) {
		const struct jnode item = jn_item(n, i);
		struct service_port p;

		r = service_port_read(&item, &p, e);
		if (r == 0)
			r = add_port(s, &p, &item, e);
	}

	return r;
}

/* ---- settings --------------------------------------------------------------- */

static int service_settings_read_labels(const struct jnode *n, void *data, struct err *e)
{
	struct service_settings *s = data;

	network_pairs_clear(&s->labels);

	return network_pairs_from_json(n, &s->labels, e);
}

static int service_settings_read_engine_health(const struct jnode *n, void *data, struct err *e)
{
	struct service_settings *s = data;
	bool on;
	int r = jn_bool(n, &on, e);

	if (r == 0)
		s->engine_health = on ? SERVICE_ENGINE_HEALTH_ON : SERVICE_ENGINE_HEALTH_OFF;

	return r;
}

enum service_check service_get_check(const struct service_settings *s)
{
	if (service_health_is_enabled(&s->health_check))
		return SERVICE_CHECK_OWN;

	if (s->engine_health == SERVICE_ENGINE_HEALTH_ON)
		return SERVICE_CHECK_ENGINE;
	return SERVICE_CHECK_NONE;
}

int service_settings_read(const struct jnode *n, struct service_settings *s, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "ports", JN_CALL, .parse = service_settings_read_ports },
		{ "affinity", JN_BOOL, offsetof(struct service_settings, session_affinity) },
		{ "preferLocal", JN_BOOL, offsetof(struct service_settings, prefer_local) },
		{ "labels", JN_CALL, .parse = service_settings_read_labels },
		{ "health", JN_CALL, offsetof(struct service_settings, health_check),
		  .parse = service_health_read_config },
		{ "engineHealth", JN_CALL, .parse = service_settings_read_engine_health },
		{ 0 },
	};

	return jn_read_object_keys(n, keys, s, e);
}

json_t *service_settings_json(const struct service_settings *s)
{
	json_t *engine_health = NULL;
	json_t *ports = json_array();

	for (size_t i = 0; i < s->n_ports; i++) {
		const struct service_port *p = &s->ports[i];

		json_array_append_new(ports,
				      json_pack("{s:s, s:i, s:i, s:s, s:o*, s:o*}", "protocol",
						portmappings_proto_name(p->proto), "publishedPort",
						p->published_port, "targetPort", p->target_port,
						"publishMode", p->host_mode ? "host" : "ingress",
						"chosen", p->is_auto_assigned ? json_true() : NULL,
						"hostIP", host_ip_json(p)));
	}
	if (s->engine_health != SERVICE_ENGINE_HEALTH_UNSET)
		engine_health = json_boolean(s->engine_health == SERVICE_ENGINE_HEALTH_ON);

	return json_pack("{s:o, s:o*, s:b, s:o, s:o, s:o*}", "ports", ports, "preferLocal",
			 s->prefer_local ? json_true() : NULL, "affinity", s->session_affinity,
			 "labels", network_pairs_to_json(&s->labels), "health",
			 service_health_config_json(&s->health_check), "engineHealth",
			 engine_health);
}

const char *service_endpoint_mode_name(bool dnsrr)
{
	return dnsrr ? "dnsrr" : "vip";
}

int service_read_endpoint_mode(const struct jnode *n, bool *ret_dnsrr, struct err *e)
{
	const char *mode = service_endpoint_mode_name(false);
	int r = jn_get_str(n, "mode", &mode, e);

	if (r < 0)
		return r;
	*ret_dnsrr = strcmp(mode, service_endpoint_mode_name(true)) == 0;

	if (!*ret_dnsrr && strcmp(mode, service_endpoint_mode_name(false)) != 0)
		return jn_error(n, e, "mode \"%.16s\" is neither vip nor dnsrr", mode);
	return 0;
}

/* ---- definitions --------------------------------------------------------------- */

/* Add the version and the settings to @body and serialize it.  Takes ownership of @body. */
static char *serialize_with_service_settings(json_t *body, const struct service_settings *s)
{
	AUTO_JSON json_t *owned = body, *host_ip_ports = json_array();
	json_t *ports;

	json_object_set_new(owned, "version", json_integer(SERVICE_DEF_VERSION));
	/* These two may be left from the settings before, and are absent by default. */
	json_object_del(owned, "preferLocal");
	json_object_del(owned, RESTRICTED_PORTS);
	json_object_update_new(owned, service_settings_json(s));
	ports = json_object_get(owned, "ports");
	for (size_t i = json_array_size(ports); i-- > 0;) {
		if (!json_object_get(json_array_get(ports, i), "hostIP"))
			continue;
		json_array_insert(host_ip_ports, 0, json_array_get(ports, i));
		json_array_remove(ports, i);
	}
	if (json_array_size(host_ip_ports) > 0)
		json_object_set(owned, RESTRICTED_PORTS, host_ip_ports);

	return json_dumps(owned, JSON_COMPACT);
}

char *service_def_serialize(const struct service_def *d)
{
	AUTO_JSON json_t *vips = json_array();

	for (size_t i = 0; vips && i < d->n_vips; i++)
		if (json_array_append_new(
			    vips,
			    json_pack("{s:o, s:o}", "address", ip_json(&d->vips[i].ip), "return",
				      json_hex_string(d->vips[i].vip_release_grant.bytes,
						      d->vips[i].vip_release_grant.len))) < 0)
			return NULL;

	return serialize_with_service_settings(
		json_pack("{s:o, s:s, s:O}", "network",
			  json_hex_string(d->network.bytes, NETWORK_ID_LEN), "mode",
			  service_endpoint_mode_name(d->dnsrr), "vips", vips),
		&d->settings);
}

/*
 * Return: the body of @before without its immutable keys, as the base of a change.  This preserves
 * settings that only a later release knows.
 */
static json_t *copy_mutable_service_fields(const struct definition *before)
{
	static const char *const fixed[] = { "network", "mode", "vips" };
	json_t *rest = NULL;

	if (!before || jn_parse((const char *)before->body, before->body_len, &rest, NULL) < 0)
		return json_object();
	for (size_t i = 0; i < ARRAY_SIZE(fixed); i++)
		(void)json_object_del(rest, fixed[i]);

	return rest;
}

char *service_edit_serialize(const struct service_change *c, const struct node_id *author,
			     const struct definition *before)
{
	AUTO_JSON json_t *body = copy_mutable_service_fields(before);

	change_set_revision(body, c->revision, author);
	json_object_set_new(body, "service",
			    json_hex_string(c->service_id.bytes, DEFINITION_ID_LEN));

	return serialize_with_service_settings(MOVE_PTR(body), &c->settings);
}

static int service_def_read_vips(const struct jnode *n, struct service_def *d, struct err *e)
{
	struct jnode list, ip;
	int r;

	if (!jn_get(n, "vips", &list))
		return 0;
	if (jn_count(&list) > SERVICE_VIPS)
		return jn_error(&list, e, "there are more than %d", SERVICE_VIPS);
	for (size_t i = 0; i < jn_count(&list); i++) {
		const struct jnode item = jn_item(&list, i);
		struct service_vip *v = &d->vips[i];
		size_t len;

		if (!jn_get(&item, "address", &ip))
			return jn_error(&item, e, "address is missing");
		r = jn_ip(&ip, &v->ip, e);
		if (r < 0)
			return r;
		r = network_def_parse_hex_field(&item, "return", v->vip_release_grant.bytes,
						sizeof(v->vip_release_grant.bytes), &len, e);
		if (r < 0)
			return r;
		if (i > 0 && d->vips[0].ip.family == v->ip.family)
			return jn_error(&item, e, "two VIPs have the same address family");
		v->vip_release_grant.len = (uint16_t)len;
		d->n_vips++;
	}

	return 0;
}

/* A node that does not know these ports may have published the same number since, which stays. */
static int read_restricted_ports(const struct jnode *root, struct service_settings *s,
				 struct err *e)
{
	struct jnode list;
	int r;

	if (!jn_get(root, RESTRICTED_PORTS, &list))
		return 0;
	r = jn_array(&list, e);
	for (size_t i = 0; r == 0 && i < jn_count(&list) && s->n_ports < SERVICE_PORTS; i++) {
		const struct jnode item = jn_item(&list, i);
		struct service_port p;

		r = service_port_read(&item, &p, e);
		if (r == 0 && !ip_is_set(&p.bind_cidr.addr))
			r = jn_error(&item, e, "hostIP is missing");
		if (r == 0 && !service_publishes_port(s, p.proto, p.published_port))
			s->ports[s->n_ports++] = p;
	}

	return r;
}

/* Parse the version and the settings.  The caller owns @ret, even after an error. */
static int parse_version_and_settings(const struct definition *def, json_t **ret,
				      struct service_settings *s, struct err *e)
{
	uint64_t version = 0;
	struct jnode root;
	int r = jn_parse((const char *)def->body, def->body_len, ret, e);

	if (r < 0)
		return r;
	root = jn_root(*ret);
	r = jn_object(&root, e);
	if (r < 0)
		return r;
	r = jn_get_uint(&root, "version", 0, UINT32_MAX, &version, e);
	if (r < 0)
		return r;
	if (version != SERVICE_DEF_VERSION)
		return err_cni(e, CNI_E_CONFIG, "its version is not known to this netd");
	r = service_settings_read(&root, s, e);
	if (r < 0)
		return r;
	r = read_restricted_ports(&root, s, e);
	if (r < 0)
		return r;
	/* Unlike a request, a definition must have every published port assigned. */
	for (size_t i = 0; i < s->n_ports; i++)
		if (s->ports[i].published_port == 0)
			return jn_error(&root, e, "ports[%zu] has no publishedPort", i);

	return 0;
}

int service_def_parse(const struct definition *def, struct service_def *ret, struct err *e)
{
	AUTO(service_def_clear) struct service_def d = { 0 };
	AUTO_JSON json_t *doc = NULL;
	struct jnode root;
	int r = service_def_check_name(def->name, e);

	if (r == 0)
		r = parse_version_and_settings(def, &doc, &d.settings, e);
	root = jn_root(doc);
	if (r >= 0)
		r = service_read_endpoint_mode(&root, &d.dnsrr, e);
	if (r >= 0)
		r = network_def_parse_hex_field(&root, "network", d.network.bytes, NETWORK_ID_LEN,
						NULL, e);
	if (r >= 0)
		r = service_def_read_vips(&root, &d, e);
	if (r < 0)
		return err_wrap(e, r, "definition of service %s", def->name);
	if (d.dnsrr != (d.n_vips == 0))
		return err_cni(e, CNI_E_CONFIG,
			       "definition of service %s: mode vip requires virtual addresses, and "
			       "dnsrr must have none",
			       def->name);
	*ret = d;
	d = (struct service_def){ 0 };

	return 0;
}

int service_edit_parse(const struct definition *def, struct service_change *ret, struct err *e)
{
	struct service_change c = { 0 };
	AUTO_JSON json_t *doc = NULL;
	uint64_t revision = 0;
	struct jnode root;
	int r = parse_version_and_settings(def, &doc, &c.settings, e);

	root = jn_root(doc);
	if (r == 0)
		r = jn_get_uint(&root, "revision", 2, UINT32_MAX, &revision, e);
	if (r == 0)
		r = network_def_parse_hex_field(&root, "service", c.service_id.bytes,
						DEFINITION_ID_LEN, NULL, e);
	if (r == 0 && revision == 0)
		r = err_cni(e, CNI_E_CONFIG, "it has no revision");
	if (r < 0) {
		service_edit_clear(&c);
		return err_wrap(e, r, "change of a service");
	}
	c.revision = (uint32_t)revision;
	*ret = c;

	return 0;
}

/* ---- three-way merge of concurrent changes --------------------------------- */

#define PORTS	  "ports"
#define PUBLISHED "publishedPort"

/* Return: the ports of @settings, keyed by protocol and published port, such as "tcp/8080". */
static json_t *index_ports_by_proto_and_number(json_t *settings)
{
	json_t *ret = json_object();
	char key[32];

	JSON_EACH(port, json_object_get(settings, PORTS)) {
		snprintf(key, sizeof(key), "%s/%d", json_text_or(port, "protocol", NULL),
			 (int)json_int(port, PUBLISHED));
		json_object_set_new(ret, key, json_copy(port));
	}

	return ret;
}

/* If netd assigned the port at @key, reset it to 0 for reassignment.  Return: whether it did. */
static bool unassign_auto_port(json_t *ports, const char *key)
{
	json_t *port = json_object_get(ports, key);
	char other[64];

	if (!json_flag(port, "chosen"))
		return false;
	snprintf(other, sizeof(other), "%s again", key);

	return json_object_set(ports, other, port) == 0 && json_object_del(ports, key) == 0 &&
	       json_object_set_new(port, PUBLISHED, json_integer(0)) == 0;
}

/* Resolve conflicts where both changes publish the same port with different targets. */
static int resolve_port_conflicts(json_t *before, json_t *after, json_t *current, struct err *e)
{
	const char *key;
	json_t *port;
	void *next;

	json_object_foreach_safe(after, next, key, port) {
		json_t *present = json_object_get(current, key);

		if (!present || json_object_get(before, key) || json_equal(port, present) ||
		    unassign_auto_port(after, key) || unassign_auto_port(current, key))
			continue;
		return err_msg(e, EINVAL, "port %s is now published with a different target port",
			       key);
	}

	return 0;
}

static int service_merge_ports(json_t *before, json_t *after, json_t *current, struct err *e)
{
	AUTO_JSON json_t *base = index_ports_by_proto_and_number(before);
	AUTO_JSON json_t *wanted = index_ports_by_proto_and_number(after);
	AUTO_JSON json_t *present = index_ports_by_proto_and_number(current);
	AUTO_JSON json_t *list = json_array();
	int r = resolve_port_conflicts(base, wanted, present, e);

	if (r < 0 || !change_merge(base, wanted, present))
		return r;
	JSON_EACH_MEMBER(key, port, present)
		(void)json_array_append(list, port);
	json_object_set(current, PORTS, list);

	return 1;
}

int service_merge_settings(json_t *before, json_t *after, json_t *current, struct err *e)
{
	AUTO_JSON json_t *base = json_copy(before);
	AUTO_JSON json_t *wanted = json_copy(after);
	int r = service_merge_ports(before, after, current, e);

	if (r < 0)
		return r;
	/* Ports are an array and were merged by key above. */
	(void)json_object_del(base, PORTS);
	(void)json_object_del(wanted, PORTS);

	return change_merge(base, wanted, current) || r > 0;
}
