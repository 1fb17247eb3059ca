/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-options - see service-options.h */
#include "cli/services/service-options.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host/attachments/published-ports.h"
#include "cli/print/subcommand-args.h"
#include "cli/print/time-parse.h"
#include "cli/services/host-engine.h"
#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/firewall/ports/dnat.h"

#define NS_PER_MS 1000000

/* ---- health checks --------------------------------------------------------- */

static int parse_health_port(const char *text, size_t len, json_t *health)
{
	const char *end = text;
	const int64_t port = decimal_scan(&end, 1, UINT16_MAX);

	if (port < 0 || end != text + len)
		return -EINVAL;

	return json_object_set_new(health, "port", json_integer(port));
}

int service_parse_health_http(const char *text, json_t *health, struct err *e)
{
	static const char scheme[] = "http://";
	const char *url = text, *path, *port;
	int r;

	if (strncmp(text, scheme, strlen(scheme)) == 0)
		text += strlen(scheme);
	path = strchrnul(text, '/');
	port = memrchr(text, ':', (size_t)(path - text));
	port = port ? port + 1 : text;
	if (strstr(url, "://") > url && text == url) {
		r = err_msg(e, EINVAL, "--health-http %.80s: only http:// is supported", url);
		return err_advise(e, r, ": ", "for TLS use --health-tcp");
	}
	if (parse_health_port(port, (size_t)(path - port), health) < 0)
		return err_msg(
			e, EINVAL,
			"--health-http %.80s: expected [HOST]:PORT/PATH, such as :80/healthz", url);
	if (json_object_set_new(health, "type", json_string("http")) < 0 ||
	    json_object_set_new(health, "path", json_string(*path ? path : "/")) < 0 ||
	    json_object_set_new(health, "host",
				json_stringn(text, port > text ? (size_t)(port - 1 - text) : 0)) <
		    0)
		return err_msg(e, EINVAL, "--health-http %.80s: it is not UTF-8", url);

	return 0;
}

int service_parse_health_option(const struct command_option *o, const char *text, struct err *e)
{
	static const char *const times[][2] = { { "health-interval", "interval" },
						{ "health-timeout", "timeout" },
						{ "health-start-period", "startPeriod" } };
	int64_t ns;

	if (strcmp(o->name, "health-http") == 0)
		return service_parse_health_http(text, o->dest, e);
	if (strcmp(o->name, "no-healthcheck") == 0) {
		(void)json_object_clear(o->dest);
		return json_object_set_new(o->dest, "type", json_string("none"));
	}
	if (strcmp(o->name, "health-tcp") == 0) {
		if (parse_health_port(text, strlen(text), o->dest) < 0)
			return err_msg(e, EINVAL,
				       "--health-tcp %s: expected a port from 1 to 65535", text);
		return json_object_set_new(o->dest, "type", json_string("tcp"));
	}
	if (strcmp(o->name, "health-retries") == 0) {
		const int64_t retries = decimal_parse(text, 1, 100);

		if (retries < 0 || strlen(text) > 3)
			return err_msg(e, EINVAL,
				       "--health-retries %s: expected a number from 1 to 100",
				       text);
		return json_object_set_new(o->dest, "retries", json_integer(retries));
	}
	if (!go_duration_parse(text, &ns) || ns < 0)
		return err_msg(e, EINVAL,
			       "--%s: \"%s\" is not a duration, such as 500ms, 10s or 1m30s",
			       o->name, text);
	for (size_t i = 0; i < ARRAY_SIZE(times); i++)
		if (strcmp(o->name, times[i][0]) == 0)
			(void)json_object_set_new(o->dest, times[i][1],
						  json_integer(ns / NS_PER_MS));

	return 0;
}

/* ---- published ports ------------------------------------------------------- */

/*
 * Split off the address or CIDR of ADDRESS:[PUBLISHED]:TARGET, in brackets if it is IPv6.  @ports:
 * gets the rest.  Return: the address without brackets, for free(); NULL if there is none.
 */
static char *split_host_address(const char *text, const char **ports)
{
	const char *last = strrchr(text, ':');
	const char *end = last ? memrchr(text, ':', (size_t)(last - text)) : NULL;
	char *address, *to;

	*ports = text;
	if (!end)
		return NULL;
	*ports = end + 1 == last ? last + 1 : end + 1;
	to = address = xstrndup(text, (size_t)(end - text));
	for (const char *from = address; *from; from++)
		if (*from != '[' && *from != ']')
			*to++ = *from;
	*to = '\0';
	if (!*address)
		free(MOVE_PTR(address));

	return address;
}

/* Append the ports of the short syntax in @text, which may have two ranges of equal length. */
static int add_short_syntax_ports(const char *text, const char *mode, json_t *ports, struct err *e)
{
	const char *numbers;
	AUTO_FREE char *address = split_host_address(text, &numbers);
	struct port_spec spec;
	struct ip_net net;
	struct ip_addr ip;
	int r = port_spec_parse(numbers, &spec, e);

	if (r < 0)
		return r;
	if (address && ip_parse(address, &ip) < 0 && ip_net_parse(address, &net) < 0)
		return err_cni(e, CNI_E_CONFIG,
			       "publish %.64s: \"%.64s\" is neither an address nor a CIDR", text,
			       address);
	if (spec.host_port && port_spec_needs_host_port(&spec))
		return err_cni(e, CNI_E_CONFIG,
			       "publish %.64s: the published and target ranges differ in length",
			       text);
	for (uint32_t i = 0; i <= (uint32_t)(spec.last_container_port - spec.container_port); i++) {
		uint16_t published = spec.host_port ? (uint16_t)(spec.host_port + i) : 0;
		uint16_t target = (uint16_t)(spec.container_port + i);
		json_t *port = json_pack("{s:s, s:i, s:i, s:s, s:s*}", "protocol",
					 portmappings_proto_name(spec.proto), "publishedPort",
					 published, "targetPort", target, "publishMode", mode,
					 "hostIP", address);

		(void)json_array_append_new(ports, port);
	}

	return 0;
}

/* ---- published=8080,target=80 ------------------------------------------------ */

struct publish_long {
	const char *published, *target, *protocol, *mode, *host_ip;
};

static int publish_syntax_error(const char *text, const char *why, const char *what, struct err *e)
{
	return err_cni(e, CNI_E_CONFIG, "publish %.64s: %s: \"%.64s\"", text, why, what);
}

static int parse_publish_field(const char *text, char *field, struct publish_long *fields,
			       struct err *e)
{
	const struct {
		const char *key;
		const char **to;
	} keys[] = { { "published", &fields->published },
		     { "target", &fields->target },
		     { "protocol", &fields->protocol },
		     { "mode", &fields->mode },
		     { "host_ip", &fields->host_ip } };
	char *value = strchr(field, '=');

	if (!value)
		return publish_syntax_error(text, "a field is not KEY=VALUE", field, e);
	*value++ = '\0';
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		if (strcmp(keys[i].key, field) != 0)
			continue;
		*keys[i].to = value;
		return 0;
	}

	return publish_syntax_error(text,
				    "the keys are published, target, protocol, mode and host_ip",
				    field, e);
}

static int add_long_syntax_ports(const char *text, json_t *ports, struct err *e)
{
	struct publish_long fields = { "", "", "tcp", "ingress", "" };
	AUTO_FREE char *copy = xstrdup(text), *spec = NULL;
	char *rest = copy, *field;
	int r = 0;

	while (r == 0 && (field = strsep(&rest, ",")))
		r = parse_publish_field(text, field, &fields, e);
	if (r < 0)
		return r;
	if (!*fields.target)
		return publish_syntax_error(text, "the target port is missing", "target", e);
	if (strcmp(fields.mode, "ingress") != 0 && strcmp(fields.mode, "host") != 0)
		return publish_syntax_error(text, "the mode is neither ingress nor host",
					    fields.mode, e);
	spec = xasprintf("%s%s%s%s%s/%s", fields.host_ip, *fields.host_ip ? ":" : "",
			 fields.published, *fields.published || *fields.host_ip ? ":" : "",
			 fields.target, fields.protocol);

	return add_short_syntax_ports(spec, fields.mode, ports, e);
}

/* ---- --publish and --publish-rm -------------------------------------------- */

int service_add_published_ports(const char *text, json_t *ports, struct err *e)
{
	if (strchr(text, '='))
		return add_long_syntax_ports(text, ports, e);
	return add_short_syntax_ports(text, "ingress", ports, e);
}

int service_remove_published_ports(const char *text, json_t *ports, struct err *e)
{
	struct port_spec spec;
	int n = 0, r = port_spec_parse(text, &spec, e);

	if (r < 0)
		return r;
	if (spec.host_port || ip_is_set(&spec.host_ip) ||
	    spec.last_container_port != spec.container_port)
		return err_cni(e, CNI_E_CONFIG,
			       "publish-rm %.64s: expected one target port, such as 80 or 80/udp",
			       text);
	for (size_t i = json_array_size(ports); i-- > 0;) {
		const json_t *p = json_array_get(ports, i);
		const char *proto = json_text_or(p, "protocol", NULL);

		if (json_int(p, "targetPort") == spec.container_port && proto &&
		    strcmp(proto, portmappings_proto_name(spec.proto)) == 0)
			n += json_array_remove(ports, i) == 0;
	}

	return n;
}

/* ---- rows of the option tables --------------------------------------------- */

int service_parse_label_option(const struct command_option *o, const char *text, struct err *e)
{
	AUTO_FREE char *key = xstrndup(text, strcspn(text, "="));
	const char *value = strchr(text, '=');

	if (json_object_set_new(o->dest, key, json_string(value ? value + 1 : "")) < 0)
		return err_msg(e, EINVAL, "\"%s\" is not UTF-8", text);
	return 0;
}

int service_append_string_option(const struct command_option *o, const char *text, struct err *e)
{
	if (json_array_append_new(o->dest, json_string(text)) < 0)
		return err_msg(e, EINVAL, "\"%s\" is not UTF-8", text);
	return 0;
}

int service_parse_publish_option(const struct command_option *o, const char *text, struct err *e)
{
	return service_add_published_ports(text, o->dest, e);
}

/* Store the option's name.  @o->dest: a const char * */
static int store_option_name(const struct command_option *o, const char *, struct err *)
{
	*(const char **)o->dest = o->name;

	return 0;
}

/* Unsupported Docker options. A row with only a name shares the previous row's reason. */
/* clang-format off */
#define PLACED { "heddle does not schedule tasks", "start them on the hosts that should have them" }
#define UNSUPPORTED_CREATE_OPTIONS(engine) \
	{ "restart-condition", .unsupported_reason = { "the engine has other values for it", "use its --restart no, on-failure or always in the whole command, as in SERVICE -- " engine " run --restart on-failure IMAGE" } }, \
	{ "secret", .unsupported_reason = { "heddle stores no secrets or configs", "mount a file of this host, as in --mount type=bind,source=FILE,target=PATH,readonly" } }, \
	{ "config" }, \
	{ "update-order", .unsupported_reason = { "a service has no settings for updates, which replace one task at a time", "leave it out, and choose the order each time, as in heddle service update --order stop-first --image IMAGE SERVICE" } }, \
	{ "update-delay" }, { "update-parallelism" }, \
	{ "with-registry-auth", .unsupported_reason = { "each host's engine pulls with its own credentials", "leave it out" } }, \
	{ "constraint", .unsupported_reason = PLACED }, { "placement-pref" }, { "mode" }, \
	{ 0 }
static const struct command_option unsupported_create_docker[] = { UNSUPPORTED_CREATE_OPTIONS("docker") };
static const struct command_option unsupported_create_podman[] = { UNSUPPORTED_CREATE_OPTIONS("podman") };

const struct command_option service_unsupported_update_options[] = {
	{ "replicas", .unsupported_reason = { .advice = "use heddle service scale SERVICE=REPLICAS" } },
	{ "rollback", .unsupported_reason = { "heddle keeps no previous version", "run heddle service update --image IMAGE SERVICE with the previous image, or give the whole previous command after --" } },
	{ "ip", .unsupported_reason = { "a service's virtual IP cannot be changed", "remove the service, and create it again" } },
	{ "with-registry-auth", .unsupported_reason = { "each host's engine pulls with its own credentials", "leave it out" } },
	{ "constraint-add", .unsupported_reason = PLACED }, { "constraint-rm" },
	{ "args", 0, "VALUE", .parse = store_option_name },
	{ "env-add", 0, "VALUE", .parse = store_option_name },
	{ "env-rm", 0, "VALUE", .parse = store_option_name },
	{ "mount-add", 0, "VALUE", .parse = store_option_name },
	{ "mount-rm", 0, "VALUE", .parse = store_option_name },
	{ 0 },
};

const struct command_option service_health_options[] = {
	{ "health-tcp", 0, "PORT", "Send connections only to tasks that accept TCP on this port",
	  .parse = service_parse_health_option },
	{ "health-http", 0, "[HOST]:PORT/PATH",
	  "Send connections only to tasks that respond to GET with a status below 400",
	  .parse = service_parse_health_option },
	{ "health-interval", 0, "DURATION", "Time between two checks (10s)",
	  .parse = service_parse_health_option },
	{ "health-timeout", 0, "DURATION", "Time for one check (5s)",
	  .parse = service_parse_health_option },
	{ "health-start-period", 0, "DURATION",
	  "Startup period in which failures are ignored (0s)",
	  .parse = service_parse_health_option },
	{ "health-retries", 0, "N", "Failures in a row that make a task unhealthy (3)",
	  .parse = service_parse_health_option },
	{ "no-healthcheck", 0, NULL, "Disable health checks, and ignore those of Docker and Podman",
	  .parse = service_parse_health_option },
	{ "health-cmd", 0, "COMMAND", "Refused: heddle does not run commands in containers",
	  .unsupported_reason = { "heddle does not run commands in containers", "use --health-tcp PORT or --health-http :PORT/PATH" } },
	{ "quiet", 'q', NULL, "Accepted for Docker compatibility; has no effect" },
	{ 0 },
};
/* clang-format on */

const struct command_option *service_get_unsupported_create_options(void)
{
	if (strcmp(host_engine_get_suggested(), "docker") == 0)
		return unsupported_create_docker;

	return unsupported_create_podman;
}
