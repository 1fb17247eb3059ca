/* SPDX-License-Identifier: GPL-2.0-or-later */
/* containers-conf - see containers-conf.h */
#include "host/networks/containers-conf.h"

#include <ctype.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>

#include "host/base/toml-edit.h"
#include "host/engines/podman-conf.h"
#include "ipam/subnet-pools.h"
#include "lib/base/cleanup.h"
#include "lib/base/dns-servers.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"

/* @array: a TOML array, which is overwritten.  It replaces @servers unless it has {append=true}. */
static void parse_dns_servers(char *array, struct dns_servers *servers)
{
	const char *attribute = strstr(array, "append");
	char *line, *word;

	if (!attribute || !strstr(attribute, "true"))
		servers->count = 0;
	while ((line = strsep(&array, "\n"))) {
		line[strcspn(line, "#")] = '\0';
		while ((word = strsep(&line, "\"'"))) {
			struct ip_addr ip;

			if (ip_parse(word, &ip) == 0)
				(void)dns_servers_add_text(servers, word, NULL);
		}
	}
}

char *containers_conf_get_dns_servers(struct dns_servers *ret)
{
	static const struct toml_key key = { { "containers", "dns_servers" }, 2 };
	AUTO(globfree) glob_t files = { 0 };
	const char *file = NULL;

	podman_conf_list_files("", &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		AUTO_FREE char *value = podman_conf_read_value(files.gl_pathv[i], &key);

		if (!value)
			continue;
		parse_dns_servers(value, ret);
		file = files.gl_pathv[i];
	}

	return file && ret->count > 0 ? xstrdup(file) : NULL;
}

/* Sorts the words of the TOML @value, which is overwritten, into subnets and prefix lengths. */
static void list_pool_words(char *value, struct strlist *bases, struct strlist *sizes)
{
	char *line, *word;

	while ((line = strsep(&value, "\n"))) {
		line[strcspn(line, "#")] = '\0';
		while ((word = strsep(&line, " \t\r\"'=,{}[]")))
			if (strchr(word, '/'))
				strlist_add(bases, word);
			else if (isdigit((unsigned char)*word))
				strlist_add(sizes, word);
	}
}

/* Return: 1; 0 if @file does not set the pools; -EINVAL. */
static int read_subnet_pools(const char *file, struct pools *pools, struct err *e)
{
	static const struct toml_key keys[] = {
		{ { "network", "default_subnet_pools" }, 2 },
		{ { "network", "default_subnet_pools", "base" }, 3 },
		{ { "network", "default_subnet_pools", "size" }, 3 },
	};
	AUTO(strlist_clear) struct strlist values = { 0 }, bases = { 0 }, sizes = { 0 };
	AUTO_FREE char *text = podman_conf_read_text(file);

	for (size_t i = 0; text && i < ARRAY_SIZE(keys); i++)
		toml_list_values(text, &keys[i], &values);
	for (size_t i = 0; i < values.count; i++)
		list_pool_words(values.items[i], &bases, &sizes);
	for (size_t i = 0; i < bases.count; i++) {
		const int r = subnet_pools_add_of_engine(pools, bases.items[i],
							 i < sizes.count ? sizes.items[i] : "0", e);

		if (r < 0)
			return err_wrap(e, r, "default_subnet_pools of %s", file);
	}

	return values.count > 0;
}

int containers_conf_add_subnet_pools(struct pools *pools, struct err *e)
{
	static const struct toml_key key = { { "network", "default_subnet" }, 2 };
	struct pools_use podman_network = { .must_not_overlap = true };
	AUTO(globfree) glob_t files = { 0 };
	AUTO_FREE char *subnet = NULL;
	int r = 0;

	podman_conf_list_files("", &files);
	for (size_t i = files.gl_pathc; i-- > 0;) {
		if (r == 0)
			r = read_subnet_pools(files.gl_pathv[i], pools, e);
		if (!subnet)
			subnet = podman_conf_read_value(files.gl_pathv[i], &key);
	}
	/* Podman's default network has no file, and without containers no route. */
	if (subnet)
		subnet[strlen(subnet) - 1] = '\0'; /* the closing quote */
	if (r > 0 &&
	    ip_net_parse(subnet && *subnet ? subnet + 1 : "10.88.0.0/16", &podman_network.net) == 0)
		subnet_pools_mark_used(pools, &podman_network);

	return r < 0 ? r : 0;
}
