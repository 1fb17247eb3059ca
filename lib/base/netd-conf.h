/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netd-conf - the syntax of netd.conf, for netd and for the programs that follow some of its keys
 *
 * Source: netd.conf(5).
 */
#ifndef BASE_NETD_CONF_H
#define BASE_NETD_CONF_H

struct err;

struct netd_conf_line {
	unsigned int number; /* from 1 */
	const char *key;     /* the whole line if it has no '=' */
	const char *value;   /* NULL if it has no '=' */
};

/**
 * netd_conf_read() - read the file's text
 * @file: its path; NULL: NETD_CONF_FILE, which counts as empty if it is missing
 * @ret: owned by the caller
 *
 * Return: 0; the errno of open(); as text_read_file().
 */
int netd_conf_read(const char *file, char **ret, struct err *e);

/**
 * netd_conf_next_line() - split the next line that is neither empty nor a comment
 * @text: the rest of the text, which is modified and advanced
 * @line: all zero before the first call; its strings are trimmed, and point into the text
 *
 * Return: false at the end.
 */
bool netd_conf_next_line(char **text, struct netd_conf_line *line);

/**
 * netd_conf_get() - get one value of NETD_CONF_FILE, without checking the other lines
 * @ret: owned by the caller; NULL if @key is not set
 *
 * Return: as netd_conf_read().
 */
int netd_conf_get(const char *key, char **ret, struct err *e);

#endif
