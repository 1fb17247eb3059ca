/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network-option-flags - the flags that `heddle network create` and `update` share */
#ifndef NETWORK_OPTION_FLAGS_H
#define NETWORK_OPTION_FLAGS_H

#include "cli/print/subcommand-args.h"

/* -o, and the flags --NAME that mean -o NAME=VALUE.  A nested table; @dest: struct network_pairs */
extern const struct command_option network_option_flags[];

/* The flags --NAME-add and --NAME-rm of list options.  Likewise; @dest: struct network_update */
extern const struct command_option network_list_flags[];

/* The @parse of a KEY=VALUE flag; a bare KEY has an empty value.  @o->dest: struct network_pairs */
int network_flag_parse_pair(const struct command_option *o, const char *arg, struct err *e);

/* jansson and all readers of a conflist need UTF-8.  Return: 0 or -EINVAL. */
int network_flag_check_utf8(const char *text, struct err *e);

#define NETWORK_DNS_FLAG_HINT { "--dns takes no address", "use --dns-servers" }

#endif
