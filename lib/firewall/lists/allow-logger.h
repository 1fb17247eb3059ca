/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * allow-logger - requests to heddle-log, which writes refused connections to the logs (allow-log.h)
 *
 * A request is one message on a socket beside the logs.  The logger closes the connection after one
 * byte, which it sends when all earlier refusals of the network are in the file.  No list depends on
 * the logger, so none of these functions fails its caller.  Once a response is overdue, requests are
 * still sent, but no caller waits until the logger has responded again.
 */
#ifndef ALLOW_LOGGER_H
#define ALLOW_LOGGER_H

#include <stdint.h>

#include "lib/firewall/lists/allow-log.h"

struct err;

#define ALLOW_LOGGER_NAME      "heddle-log"
#define ALLOW_LOGGER_SOCKET    "socket" /* in allow_log_dir() */
#define ALLOW_LOGGER_ADDRESSES 8	/* per container; further ones are logged without a name */

/* The prefix of a logged packet is allow_object_name() of its network, and these three flags. */
#define ALLOW_PREFIX_INGRESS 'i' /* or 'e' */
#define ALLOW_PREFIX_AUDIT   'a' /* or 'r' */
#define ALLOW_PREFIX_DNAT    'n' /* or '-' */

/* Plugins of any release may send it, so it can only grow. */
struct allow_logger_request {
	char network[256];
	/*
	 * Unless the mode is ALLOW_LOG_NO_LIST: watch the network, where @container has @addresses.
	 */
	uint8_t mode;
	uint8_t n_addresses;
	char bridge[16];
	struct allow_log_container container;
	struct ip_addr addresses[ALLOW_LOGGER_ADDRESSES];
};

/*
 * Send @rq, and start the logger if necessary.  Rootless Podman's own networks get no log.
 * Return: 0; or -ENOENT, which is only worth a warning, if heddle-log is not installed.
 */
int allow_logger_watch(const struct allow_logger_request *rq, struct err *e);

/* Return: whether the logger has answered, so that @network's log is up to date. */
bool allow_logger_sync(const char *network);

/* Whether a response is overdue. */
bool allow_logger_is_stuck(void);

/* For the logger, at its start and after each response. */
void allow_logger_clear_stuck(void);

/* Whether @log needs a logger, and none runs. */
bool allow_logger_is_dead(const struct allow_log *log);

/* allow_log_mark_probe() in the logs of all networks with containers.  Does nothing without root. */
void allow_logger_mark_probe(const char *target, bool begins);

/* The NFLOG group for @network's rules.  Return: 0 if they must not log. */
uint16_t allow_logger_get_group(const char *network);

/* Note a change of @network's mode, or with ALLOW_LOG_NO_LIST the end of its lists, if it has a log. */
void allow_logger_set_mode(const char *network, enum allow_log_mode mode);

#endif
