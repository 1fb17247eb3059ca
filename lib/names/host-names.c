/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-names - see host-names.h */
#include "lib/names/host-names.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* Whether @text starts with @word, in any case, where a "-" in @text also stands for "_". */
static bool starts_with(const char *text, const char *word)
{
	for (; *word; text++, word++)
		if (tolower((unsigned char)*text) != tolower((unsigned char)*word) &&
		    (*text != '-' || *word != '_'))
			return false;

	return true;
}

/* If the first *@len characters of @name end in the labels @suffix, shorten *@len to those before. */
static bool strip_labels(const char *name, size_t *len, const char *suffix)
{
	const size_t n = strlen(suffix);

	if (*len < n || !starts_with(name + *len - n, suffix) ||
	    (*len > n && name[*len - n - 1] != '.'))
		return false;
	*len -= *len > n ? n + 1 : n;

	return true;
}

bool host_names_is_in_domain(const char *name)
{
	size_t len = strlen(name);

	return strip_labels(name, &len, NETWORK_DOMAIN);
}

bool host_names_split(const char *name, const char *network, char ret[DNS_NAME_SIZE])
{
	size_t len = strlen(name);

	if (!strip_labels(name, &len, NETWORK_DOMAIN) ||
	    (network && !strip_labels(name, &len, network)))
		return false;
	snprintf(ret, DNS_NAME_SIZE, "%.*s", (int)len, name);

	return true;
}

bool host_names_is_exact(const char *name, const char *network)
{
	const size_t n = strlen(network);

	return strncasecmp(name + strlen(name) - sizeof(NETWORK_DOMAIN) - n, network, n) == 0;
}

bool host_names_is_rival(const char *name, const char *network, const char *other)
{
	char rest[DNS_NAME_SIZE];

	return strlen(other) == strlen(network) && strcasecmp(other, network) != 0 &&
	       host_names_split(name, other, rest);
}
