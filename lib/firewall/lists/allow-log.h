/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * allow-log - the file behind `heddle network log`: refused connections and lookups of one network
 *
 * It has a header and three hash tables of fixed size: the holders of the network's addresses,
 * connections, and lookups.  A repeat raises the count of its entry.  A new entry replaces the oldest
 * of its bucket, and the header counts that as a loss.
 *
 * heddle-log (allow-logger.h) creates the file and adds holders and connections; heddle-names adds
 * lookups.  There is no lock: a reader skips an entry whose checksum is wrong.  heddle-names parses
 * packets, so nothing in the file is trusted.
 *
 * The structs are stored as they are, in the host's byte order (tests/stored).  Times are
 * microseconds since 1970.
 */
#ifndef ALLOW_LOG_H
#define ALLOW_LOG_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct err;
struct strlist;
struct zone_entry;

#define ALLOW_LOG_SUFFIX      ".log"
#define ALLOW_LOG_FILES	      64 /* per host */
#define ALLOW_LOG_DAYS	      7	 /* an entry is kept, after its last repeat */
#define ALLOW_LOG_HOLDERS     1024
#define ALLOW_LOG_CONNECTIONS 2048
#define ALLOW_LOG_LOOKUPS     1024
#define ALLOW_LOG_ADDRESSES   16 /* per lookup */
#define ALLOW_LOG_PROBES      8	 /* of `heddle why` at once */
#define US_PER_S	      INT64_C(1000000)

enum allow_log_kind { ALLOW_LOG_HOLDER, ALLOW_LOG_EGRESS, ALLOW_LOG_INGRESS, ALLOW_LOG_LOOKUP };

enum allow_log_verdict {
	ALLOW_LOG_ALLOWED, /* lookups only */
	ALLOW_LOG_REFUSED,
	ALLOW_LOG_AUDITED, /* not on the list, and passed in audit mode */
};

struct allow_log_container {
	char host_ifname[16]; /* the host's end of its veth pair, which identifies the attachment */
	char id[13];	      /* short */
	char name[73];	      /* @id while no name is known; "": the container is unknown */
};

struct allow_log_entry {
	uint32_t checksum, count;
	int64_t first_seen_us, last_seen_us;
	uint8_t kind;		     /* enum allow_log_kind */
	struct ip_addr container_ip; /* the container's */
	struct allow_log_container container;

	/* A holder ends here. */
	uint8_t verdict;	/* enum allow_log_verdict */
	uint8_t is_why_probe;	/* `heddle why` caused it */
	uint8_t has_dns_answer; /* a lookup: some response had an answer */
	uint8_t n_answer_ips;
	uint16_t port; /* as the client dialled it; 0: the protocol has none */
	uint8_t protocol;
	/* egress: the address that the container dialled; ingress: the client */
	struct ip_addr peer;
	char dns_name[256]; /* as looked up, with any bytes; "": @peer has none */

	/* A connection ends here. */
	struct ip_addr
		answer_ips[ALLOW_LOG_ADDRESSES]; /* of a lookup's responses, the latest first */
};

enum allow_log_mode { ALLOW_LOG_NO_LIST, ALLOW_LOG_ENFORCE, ALLOW_LOG_AUDIT };

enum allow_log_loss_kind {
	ALLOW_LOSS_FLOOD,	/* connections that came faster than the logger reads them */
	ALLOW_LOSS_CONNECTIONS, /* entries that newer ones have replaced */
	ALLOW_LOSS_LOOKUPS,	/* the same */
	ALLOW_LOSS_NO_SPACE,	/* events that could not be written */
	ALLOW_LOSS_NO_LOGGER,	/* times that the logger had died */
	ALLOW_LOSS_KINDS
};

struct allow_log_header {
	uint32_t magic;
	uint32_t list_mode; /* enum allow_log_mode */
	/* the present list or audit began; 0: before the file was created */
	int64_t list_mode_since_us;
	int64_t created_us;
	/* heddle-log writes these. */
	struct allow_log_source {
		char bridge[16];
		/* Since when no logger has died or lacked a group; INT64_MAX: the rules may lack it. */
		int64_t gapless_since_us;
		/* it last said that it watches the network; 0: it has stopped */
		int64_t heartbeat_us;
		uint32_t nflog_group; /* of NFLOG; 0: none, so no connection is logged */
		uint32_t unused;
	} logger_state;
	struct allow_log_loss {
		int64_t count, first_us, last_us;
	} losses[ALLOW_LOSS_KINDS];
	struct allow_log_probe {
		int64_t from_us, until_us;
		char target[256];
	} why_probes[ALLOW_LOG_PROBES];
	/*
	 * By enum allow_log_kind, without probes; ALLOW_LOG_HOLDER has those of ALLOW_LOSS_FLOOD.  One process
	 * writes each.
	 */
	struct allow_log_total {
		int64_t refused, audited;
	} totals[ALLOW_LOG_LOOKUP + 1];
};

/* An open log. */
struct allow_log {
	int fd;
	struct allow_log_header header; /* as of the open or allow_log_reload() */
};
#define ALLOW_LOG_CLOSED { .fd = -1 }

struct allow_log_entries {
	struct allow_log_entry *items; /* owned */
	size_t count, capacity;
};

int64_t allow_log_now(void);

/* What was last repeated before this time has aged out. */
int64_t allow_log_oldest(void);

/* The directory of this network namespace's logs; constant for the life of the process. */
const char *allow_log_dir(void);

/**
 * allow_log_open() - open a network's log for reading and writing, with file_broker_open()
 * @ret: for allow_log_close()
 *
 * Return: 0; -ENOENT if it has none; -EBADMSG for another format; or another negative errno, such as
 * -EACCES for a user other than root.
 */
int allow_log_open(const char *network, struct allow_log *ret);
void allow_log_close(struct allow_log *log);

/* Read the header again.  Return: 0; -ENOENT if the file has been deleted; or as allow_log_open(). */
int allow_log_reload(struct allow_log *log);

/**
 * allow_log_create() - open a network's log, or create it
 * @logs_in_use: the networks whose logs must not make room for it
 *
 * Return: 0; -EDQUOT if ALLOW_LOG_FILES logs are in use; or another negative errno.
 */
int allow_log_create(const char *network, const struct strlist *logs_in_use, struct allow_log *ret);

/* Append the networks that have a log to @ret. */
void allow_log_list_networks(struct strlist *ret);

/* Erase the entries of all logs that are older than ALLOW_LOG_DAYS, and delete logs of that age. */
void allow_log_prune(void);

/* Delete @network's log unless it has something to show. */
void allow_log_remove_if_empty(const char *network);

/* Store @log->header.logger_state. */
void allow_log_save_source(struct allow_log *log);

/*
 * A new list or a new audit restarts list_mode_since_us.  Does nothing if @mode is the present one.
 */
void allow_log_set_mode(struct allow_log *log, enum allow_log_mode mode);

void allow_log_add_loss(struct allow_log *log, enum allow_log_loss_kind kind, int64_t count,
			int64_t first_us, int64_t last_us);

/* What was lost, as a phrase that begins with the count.  Return: owned by the caller. */
char *allow_log_describe_loss(const struct allow_log *log, enum allow_log_loss_kind kind);

/*
 * Begin or end a time in which the events with @target are probes of this process, of `heddle why`.
 * @target: an address; a name, which stands for itself in any search domain too; or a source port,
 * written with ALLOW_LOG_PROBE_PORT
 */
#define ALLOW_LOG_PROBE_PORT "port %u"
void allow_log_mark_probe(struct allow_log *log, const char *target, bool begins);
bool allow_log_is_probe(const struct allow_log *log, const char *target, int64_t time_us);

/* @name: NULL if it has none.  Strings are cut to fit. */
struct allow_log_container allow_log_make_container(const char *host_ifname, const char *id,
						    const char *name);
struct allow_log_container allow_log_container_of_zone(const struct zone_entry *entry);

/*
 * Add an event at @event->last_seen_us, or count it as a repeat.  The members up to first_seen_us
 * are ignored, and is_why_probe is also set if its name or peer is marked.  A failure is counted as
 * a loss.
 */
void allow_log_add(struct allow_log *log, const struct allow_log_entry *event);

/* Give the holder with @container's link its name, which Docker tells only after the ADD. */
void allow_log_name_holder(const char *network, const struct allow_log_container *container);

/*
 * Append the valid entries of @kind's table that are not too old; ALLOW_LOG_EGRESS and
 * ALLOW_LOG_INGRESS share one.  Return: 0 or a negative errno.
 */
int allow_log_read_table(const struct allow_log *log, enum allow_log_kind kind,
			 struct allow_log_entries *entries);

/*
 * All connections and lookups, by the time of their last repeat.  A container that had no name yet
 * gets that of its holder.  @ret: empty at first; the caller clears it in any case.  Return: 0 or a
 * negative errno.
 */
int allow_log_read(const struct allow_log *log, struct allow_log_entries *ret, struct err *e);
void allow_log_entries_clear(struct allow_log_entries *entries);

/* The latest holder of @address.  Return: whether there is one. */
bool allow_log_find_holder(const struct allow_log *log, const struct ip_addr *address,
			   struct allow_log_container *ret);

bool allow_log_has_address(const struct allow_log_entry *lookup, const struct ip_addr *ip);

/* A string of an entry, with "\xNN" for each byte other than letters, digits and "._-:".  Return: @buf. */
#define ALLOW_LOG_ESCAPED_STRLEN (4 * 255 + 1)
const char *allow_log_escape(const char *text, char buf[ALLOW_LOG_ESCAPED_STRLEN]);

/* "dns" for a lookup; else the protocol's name, or its number in @buf. */
#define ALLOW_LOG_PROTOCOL_STRLEN 4
const char *allow_log_format_protocol(const struct allow_log_entry *entry,
				      char buf[ALLOW_LOG_PROTOCOL_STRLEN]);

#endif
