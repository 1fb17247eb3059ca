/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-options - tables and parsers for the options of `service create` and `update` */
#ifndef SERVICES_SERVICE_OPTIONS_H
#define SERVICES_SERVICE_OPTIONS_H

#include <jansson.h>

#include "cli/print/subcommand-args.h"

/* Return: a table of Docker's options that `create` refuses, with advice for this host's engine. */
const struct command_option *service_get_unsupported_create_options(void);
/*
 * Those that `update` refuses.  An option that would edit the saved command only stores its name in
 * the table's .dest, a const char *, because the advice depends on the service.
 */
extern const struct command_option service_unsupported_update_options[];

/* Parse KEY=VALUE; a bare KEY has an empty value.  @o->dest: a JSON object */
int service_parse_label_option(const struct command_option *o, const char *text, struct err *e);
/* @o->dest: a JSON array */
int service_append_string_option(const struct command_option *o, const char *text, struct err *e);
/* @o->dest: the array for service_add_published_ports() */
int service_parse_publish_option(const struct command_option *o, const char *text, struct err *e);

/*
 * health - the options of a service's health check, as Docker names them
 *
 *	--health-tcp 80  --health-http :80/healthz  --health-http example.com:80/healthz
 *	--health-interval 10s  --health-timeout 5s  --health-start-period 1m  --health-retries 3
 *	--no-healthcheck
 *
 * Source: Docker's documentation of `docker service create`.
 */

/* A nested table for both commands. */
extern const struct command_option service_health_options[];

/* Parse one health option.  @o->dest: the JSON object that becomes "health" of service.create */
int service_parse_health_option(const struct command_option *o, const char *text, struct err *e);

/**
 * service_parse_health_http() - parse the value of --health-http
 * @text: [HOST]:PORT[/PATH] or PORT[/PATH], optionally after http://
 * @health: gets type, port, path and host
 *
 * Return: 0, or -EINVAL.
 */
int service_parse_health_http(const char *text, json_t *health, struct err *e);

/*
 * publish - the ports of a service, from the values of --publish
 *
 *	8080:80  8080:80/udp  80  8000-8002:80-82
 *	127.0.0.1:8080:80  10.0.0.0/24:8080:80  [fd00::/64]:8080:80
 *	published=8080,target=80,protocol=tcp,mode=ingress,host_ip=127.0.0.1
 *
 * Without a published port netd chooses one.
 *
 * Source: Docker's documentation of `docker service create --publish`.
 */

/**
 * service_add_published_ports() - parse one --publish, and append its ports
 * @ports: gets {"protocol", "publishedPort", "targetPort", "publishMode"}, as service.create
 *   expects
 *
 * Return: 0, or -EINVAL.
 */
int service_add_published_ports(const char *text, json_t *ports, struct err *e);

/**
 * service_remove_published_ports() - remove the ports that one --publish-rm names
 * @text: a target port, "80" or "80/udp"
 *
 * Return: the number removed, or -EINVAL.
 */
int service_remove_published_ports(const char *text, json_t *ports, struct err *e);

#endif
