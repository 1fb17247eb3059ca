/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * watch - one network whose refused connections heddle-log writes to its log
 *
 * Each network has an NFLOG group and a socket of its own, so a flood on one drops nothing from
 * another's log, and the socket counts what it has dropped.
 */
#ifndef LOG_WATCH_H
#define LOG_WATCH_H

#include <stdint.h>

#include "lib/firewall/lists/allow-log.h"

struct nl;
struct parser;

struct watch {
	char network[256];
	struct allow_log log;
	int nflog_fd;			/* -1: the kernel has no NFLOG, or no group was free */
	uint32_t logged_nflog_drops;	/* of @nflog_fd, that the log has */
	int64_t last_plugin_request_ms; /* by clock_ms(), as is the next */
	int64_t paused_until_ms;
};

/* Bind a group for @w, whose network and log are set, and store it in the log. */
void watch_start(struct watch *w, bool has_nflog);

/* Note in the log that no logger is needed, and release everything. */
void watch_stop(struct watch *w);

/* Move one batch of packets to the log.  @nft: for published ports.  Return: whether more may wait. */
bool watch_read(struct watch *w, struct parser *parser, struct nl *nft);

#endif
