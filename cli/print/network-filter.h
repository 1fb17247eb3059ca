/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * network-filter - select networks for `ls` and `prune`
 *
 *	ls	dangling driver id label name scope type
 *	prune	label label! until
 *
 * A network is selected if every key matches.  One matching value of a key is enough, but all
 * labels must match.  id and name match exactly, or as an unanchored regular expression.
 *
 * Source: Docker's `network ls` and `network prune`, their documentation and output.
 */
#ifndef NETWORK_FILTER_H
#define NETWORK_FILTER_H

#include <stddef.h>

struct command_option;
struct err;
struct network;

struct filter {
	char *key, *value;
};

struct filters {
	struct filter *items;
	size_t count;
};

/**
 * filters_add() - add a value of --filter
 * @text:	"key=value"
 *
 * Return: 0; -EINVAL "bad format of filter".
 */
int filters_add(struct filters *f, const char *text, struct err *e);
/* filters_add() as an option parser; @o->dest is the struct filters. */
int filters_parse_option(const struct command_option *o, const char *text, struct err *e);
void filters_clear(struct filters *f);

/* Checks that `ls` (`prune`) supports the keys and values.  Return: 0, or -EINVAL. */
int filters_validate_for_ls(const struct filters *f, struct err *e);
int filters_validate_for_prune(const struct filters *f, struct err *e);

/* Whether filters_match_network() needs its @in_use argument. */
bool filters_need_attachments(const struct filters *f);

/**
 * filters_match_network() - whether a network passes the filters
 * @f: validated
 * @in_use: whether it has a live attachment; needed only if filters_need_attachments()
 */
bool filters_match_network(const struct filters *f, const struct network *net, bool in_use);

#endif
