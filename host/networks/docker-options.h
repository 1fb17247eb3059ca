/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * docker-options - compare the options of Docker's entry with the network that it refers to
 *
 * An entry that links an existing network cannot change that network.  The driver therefore refuses
 * an option that would have no effect, and `heddle doctor` reports those of existing entries.
 */
#ifndef NETWORKS_DOCKER_OPTIONS_H
#define NETWORKS_DOCKER_OPTIONS_H

#include <jansson.h>

struct err;
struct network;

#define DOCKER_OPTION_MTU      "com.docker.network.driver.mtu"
#define DOCKER_OPTION_ICC      "com.docker.network.bridge.enable_icc"
#define DOCKER_OPTION_INTERNAL "com.docker.network.internal"

/* Options of a container's endpoint. */
#define DOCKER_OPTION_IFNAME  "com.docker.network.endpoint.ifname"
#define DOCKER_OPTION_SYSCTLS "com.docker.network.endpoint.sysctls"

/* Whether dockerd has already decided the network's address families by this option. */
bool docker_option_is_family_switch(const char *key, const char *value);

/**
 * docker_option_check_applied() - check that an option of an entry holds on its network
 * @key: a driver option, or one of the entry's own: network, scope, ports, DOCKER_OPTION_INTERNAL
 *
 * Return: 0; -EEXIST if @net has another value; -EINVAL if the option is invalid for @net.
 */
int docker_option_check_applied(const struct network *net, const char *key, const char *value,
				struct err *e);

/* Check the driver @options of a container's endpoint.  Return: 0; -EINVAL if one is an allow-list that @net lacks. */
int docker_option_check_container_lists(const struct network *net, json_t *options, struct err *e);

#endif
