/* SPDX-License-Identifier: GPL-2.0-or-later */
/* config-warnings - settings of netd.conf that are accepted, but probably do harm or nothing */
#ifndef NODE_CONFIG_WARNINGS_H
#define NODE_CONFIG_WARNINGS_H

struct config;

/* Return: one line for each such setting, ending with a newline, or ""; owned by the caller. */
char *config_warnings_format(const struct config *c);

/* Write them to the log. */
void config_warnings_log(const struct config *c);

#endif
