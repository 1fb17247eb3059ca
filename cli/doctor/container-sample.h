/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-sample - what the programs in a sample of running containers see; see doctor.h
 *
 * The other checks compare the kernel's state with what the plugins have set.  These look at the
 * result, whoever has made it: the engine, another tool, or the container itself.
 *
 *	container-sample.c	the sample, the default route, and what the engine has copied from the host
 *	resolv-conf.c	a name server that responds
 *	own-dns-rules.c	a firewall in the container that stops heddle's resolver
 *	published-port-path.c	published ports that lead to the container
 */
#ifndef DOCTOR_CONTAINER_SAMPLE_H
#define DOCTOR_CONTAINER_SAMPLE_H

#include <stddef.h>

struct doctor;
struct err;
struct inventory_endpoint;

#define SAMPLE_PER_ENGINE 16

enum sample_engine { SAMPLE_DOCKER, SAMPLE_PODMAN, SAMPLE_OTHER, SAMPLE_ENGINES };

struct sample_container {
	enum sample_engine engine;
	int netns;				     /* open */
	const struct inventory_endpoint **endpoints; /* all that are alive, at least one */
	size_t n_endpoints;
};

struct sample {
	struct sample_container containers[SAMPLE_ENGINES * SAMPLE_PER_ENGINE];
	size_t count;
};

/* Both add their findings to @d.  Return: 0, or a negative errno if the check could not be made. */
int resolv_conf_check(struct doctor *d, const struct sample *s, struct err *e);
int check_published_port_paths(struct doctor *d, const struct sample *s, struct err *e);

/* Adds its finding to @d.  @dns_endpoint: an endpoint of @c whose network has DNS names */
void own_dns_rules_check(struct doctor *d, const struct sample_container *c,
			 const struct inventory_endpoint *dns_endpoint);

#endif
