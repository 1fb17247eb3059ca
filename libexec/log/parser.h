/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * parser - the confined child of heddle-log that reads and parses the logged packets
 *
 * "log-parser" runs as nobody, without capabilities and files.  A request is an NFLOG socket, and the
 * response an array of struct nflog_packet.  It exits with its parent.
 */
#ifndef LOG_PARSER_H
#define LOG_PARSER_H

#include <stddef.h>
#include <sys/types.h>

#include "lib/firewall/nft/nflog.h"

#define PARSER_BATCH 256

struct parser {
	pid_t pid; /* 0: it does not run */
	int channel_fd;
};

/* Return: 0 or a negative errno. */
int parser_start(struct parser *p);

/* Kill and reap it, if it runs.  parser_read() starts another. */
void parser_stop(struct parser *p);

/*
 * Take up to PARSER_BATCH waiting packets from the socket @nflog.  A parser that has died or hangs is
 * replaced.  Return: their number; their addresses are valid, and their prefixes terminated.
 */
size_t parser_read(struct parser *p, int nflog, struct nflog_packet ret[PARSER_BATCH]);

#endif
