/* SPDX-License-Identifier: GPL-2.0-or-later */
/* aardvark-file - see aardvark-file.h. */
#include "lib/names/aardvark-file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/names/wildcard-alias.h"
#include "lib/names/zone-file.h"

#define INTERNAL_SUFFIX "%int"
#define MAX_ITEMS	256 /* addresses, and names, of one container */

static void translate_aardvark_line(FILE *f, char *line, bool internal)
{
	const char *names[MAX_ITEMS + 1] = { NULL };
	struct ip_addr addrs[MAX_ITEMS];
	/* Netavark removes the line with the container; lo always exists. */
	struct zone_entry entry = { .owner_tag_key = "-",
				    .host_ifname = "lo",
				    .query_arrival_ifname = "-",
				    .addrs = addrs,
				    .names = names,
				    .blocks_query_forwarding = internal };
	char *lists[3], *item;
	size_t n_names = 0;

	entry.container_id = strsep(&line, " ");
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		lists[i] = strsep(&line, " ");
	if (!lists[2])
		return;
	for (size_t i = 0; i < 2; i++)
		while (entry.n_addrs < MAX_ITEMS && (item = strsep(&lists[i], ",")))
			entry.n_addrs += ip_parse(item, &addrs[entry.n_addrs]) == 0;
	/* aardvark-dns answers no wildcard, so none has an effect on its networks. */
	while (n_names < MAX_ITEMS && (item = strsep(&lists[2], ",")))
		if (dns_name_is_valid(item) && !wildcard_get_domain(item))
			names[n_names++] = item;
	zone_print_entry(f, &entry);
}

/* The text is translated into our format. */
int aardvark_file_parse(char *text, const char *file_name, struct dns_zone *ret)
{
	AUTO_FREE char *name = xstrdup(file_name);
	char *suffix = strstr(name, INTERNAL_SUFFIX), *zone_text = NULL, *line;
	size_t len;
	FILE *f = open_memstream(&zone_text, &len);

	if (!f)
		return -ENOMEM;
	if (suffix)
		*suffix = '\0';
	zone_print_header(f, NAMES_PODMAN_DOMAIN);
	(void)strsep(&text, "\n"); /* the listen addresses */
	while ((line = strsep(&text, "\n")) && text)
		translate_aardvark_line(f, line, suffix != NULL);
	if (fclose(f) != 0) {
		free(zone_text);
		return -ENOMEM;
	}

	return zone_parse(zone_text, name, ret, NULL);
}
