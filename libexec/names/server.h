/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * server - the components of heddle-names
 *
 *	sockets.c     listening sockets, which outlive a server process
 *	sk-lookup.c   the BPF program that steers port 53 to them
 *	supervisor.c  restarts the server
 *	fd-reserve.c  keeps descriptors free for reading zone files
 *	zones.c       the zones of all networks
 *	aardvark.c    the zones of Podman's own networks
 *	udp.c, tcp.c  receive queries, and respond or forward
 *	forwarder.c   chooses the servers, and applies egress lists
 *	upstream.c    the exchange with those servers
 *	set-writer.c  adds the addresses of listed names to nftables sets
 */
#ifndef NAMES_SERVER_H
#define NAMES_SERVER_H

#include <ev.h>
#include <net/if.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/base/file-broker.h"
#include "lib/base/file-watch.h"
#include "lib/base/hash-table.h"
#include "lib/names/responder.h"
#include "libexec/names/aardvark.h"
#include "libexec/names/forwarder.h"
#include "libexec/names/resolv-conf.h"

struct err;

/* ---- sockets ---------------------------------------------------------------------------- */

/*
 * Queries that arrive while no server runs are queued in the sockets. Between two servers, systemd
 * or our supervisor holds the descriptors and passes them on with systemd's protocol.
 *
 * Source: sd_listen_fds(3), sd_pid_notify_with_fds(3).
 */
enum sockets_kind {
	SOCKETS_TCP4,
	SOCKETS_UDP4,
	SOCKETS_RAW4, /* sends responses from port 53 */
	SOCKETS_TCP6,
	SOCKETS_UDP6,
	SOCKETS_RAW6,
	SOCKETS_LOOKUP,	     /* BPF link that steers port 53 to the sockets */
	SOCKETS_SERVER_LOCK, /* the lock NAMES_SERVER_LOCK */
	SOCKETS_LOOKUP_LOCK, /* the lock NAMES_SK_LOOKUP_LOCK */
	SOCKETS_PACKET,	     /* sends responses that a firewall blocks on raw4 */
	SOCKETS_BATCH,	     /* memfd with the queries in progress */
	SOCKETS_SET_WRITER,  /* only for a new supervisor, whose servers have no capabilities */
	SOCKETS_KINDS
};

struct sockets {
	int fd[SOCKETS_KINDS]; /* -1: none */
};

/* Adopt the descriptors passed to this process, and close all others except 0 to 2. */
void sockets_inherit_fds(struct sockets *ret);

/**
 * sockets_open_dns_listeners() - open each descriptor that was not inherited
 *
 * systemd may hand back only some: under SELinux it cannot receive raw and packet sockets.
 *
 * Without BPF there are no raw sockets, and the IPv6 sockets are bound to port 53 itself, if it is
 * free.
 *
 * Return: 1; 0 if another heddle-names is listening; or an errno.
 */
int sockets_open_dns_listeners(struct sockets *s, struct err *e);

/* Under systemd: put the listeners and locks into its fd store, and report readiness. */
void sockets_store_in_systemd(const struct sockets *s);

/* Close this process's lock descriptors.  A duplicate in the supervisor keeps its lock. */
void sockets_close_server_locks(struct sockets *s);

/* Release the locks, also for all duplicates of their descriptors. */
void sockets_release_server_locks(const struct sockets *s);

/* Prepare all descriptors to be inherited across exec.  Return: 0 or -ENOMEM. */
int sockets_export_for_exec(struct sockets *s);

enum { LOOKUP_UDP4, LOOKUP_TCP4, LOOKUP_UDP6, LOOKUP_TCP6, LOOKUP_SOCKETS };

/*
 * Steer port 53 to @sockets (-1: none) in this network namespace.
 *
 * Return: a BPF link, which is in effect until its last descriptor is closed; -EPERM or -EINVAL if
 * the kernel forbids or lacks sk_lookup; or another errno.
 */
int sk_lookup_attach(const int sockets[LOOKUP_SOCKETS], struct err *e);

/*
 * Raise RLIMIT_NOFILE to its maximum, and reserve the top descriptors. Each forwarded query has its
 * own sockets; if those used up all descriptors, new zone files could not be read.
 */
void fd_reserve_init(void);
/* Return: the number of descriptors below the reserve. */
size_t fd_reserve_count_unreserved(void);
/* Return: @fd, a new socket or -1; or -1 with EMFILE, after closing it, if it is in the reserve. */
int fd_reserve_reject_reserved_fd(int fd);

/* ---- supervisor: restart after a crash, a kill or an upgrade --------------- */

/*
 * Without systemd, a second process, "names-keeper", holds the server's descriptors and waits for
 * it to exit. If that supervisor dies, the confined server has its file broker start another, and
 * makes way for that one's server. A new server is executed from the binary on disk, which may be
 * another release by then.
 */

/*
 * Its argument is the server's PID for a supervisor, 0 for a supervisor that has no server yet, and
 * the supervisor's negated PID for a server.
 */
#define SUPERVISOR_OPTION "--keep"
#define EXIT_RESTART	  75 /* exit status of a server that requests a restart */

/* Record the binary's path and attributes; call this first. */
void supervisor_record_binary(void);

/* Whether the binary has been replaced, and is unchanged since the previous call. */
bool supervisor_is_binary_replaced(void);

/* Whether the file from which this process started is still there, and unchanged. */
bool supervisor_is_binary_installed(void);

/**
 * supervisor_run() - start the server, and restart it whenever it dies
 * @server: PID of a child that is already the server; 0: none yet
 * @ready_fd: of helper_fork_daemon(); only the first server keeps it
 *
 * Returns in each new server. The supervisor itself exits when a server exits with 0.
 *
 * Return: the supervisor's PID.
 */
pid_t supervisor_run(struct sockets *s, pid_t server, int *ready_fd);

/*
 * Execute the binary as a supervisor without a server.  @fds: those of struct sockets.
 * Return: a negative errno.
 */
int supervisor_exec_replacement(const int fds[FILE_BROKER_FDS_MAX]);

/* ---- zones ----------------------------------------------------------------- */

/* Cache of interface names and indexes, invalidated by any link notification. */
#define LINK_CACHE_SLOTS 4096

struct link_cache_slot {
	unsigned int generation; /* of the cache when the slot was filled */
	int index;		 /* 0: there is no such interface */
	char name[IFNAMSIZ];
};

struct link_cache {
	int ioctl_fd;		 /* any socket, for ioctl() */
	unsigned int generation; /* starts at 1; incremented by each change */
	ev_io link_events_io;
	struct link_cache_slot by_name[LINK_CACHE_SLOTS], by_index[LINK_CACHE_SLOTS];
};

/*
 * A change of a zone file is applied before any later query; without inotify, before any that is 10 ms
 * later. A file that cannot be read keeps its old entries and is retried every second.
 */
struct dns_zones {
	const char *dir;
	struct ev_loop *loop;
	struct dns_zone *items;
	size_t count;
	struct file_watch dir_watch;
	ev_io dir_io;
	ev_check dir_poll;
	ev_timer reload_timer;	       /* reloads all files */
	bool has_reload_failed;	       /* the last reload failed for some file */
	bool was_dir_deleted;	       /* its watch has ended with it */
	void (*on_change)(void *data); /* called before any later query; or NULL */
	void *on_change_data;
	struct link_cache link_cache;
	struct aardvark aardvark;
};

/**
 * zones_load_and_watch() - load all zone files of a directory, and watch it
 * @zones: its dir is set, and exists
 *
 * Return: 0 or an errno.
 */
int zones_load_and_watch(struct dns_zones *zones, struct ev_loop *loop, struct err *e);

/* Whether any registered local container exists. True while a file cannot be read. */
bool zones_have_live_container(struct dns_zones *zones);

/* Whether the egress list of some container has or had names. */
bool zones_have_listed_names(const struct dns_zones *zones);

/* Reload all files. Return: 0 or an errno. */
int zones_reload_files(struct dns_zones *zones);

/*
 * Delete all zone files, once all their containers are gone. The caller holds the lock NAMES_DIR_LOCK.
 * The directory stays, and tells the next DEL to remove the server's address.
 */
void zones_delete_files(const struct dns_zones *zones);

/* As dns_respond_and_route(), and logs a refused name. @ifindex: the query's ingress interface */
enum dns_action zones_answer_dns_query(struct dns_zones *zones, const struct ip_addr *client_ip,
				       int ifindex, bool by_tcp, const uint8_t *packet, size_t len,
				       uint8_t *ret, size_t *ret_len, struct dns_route *route);

/* ---- queries --------------------------------------------------------------- */

struct udp_memory;
struct tcp_client;

/* A listening UDP socket. */
struct udp_port {
	ev_io io;
	int raw_fd;	     /* responds from port 53 when io is bound to another; -1: none */
	uint16_t bound_port; /* the port that io is bound to */
};

/* What outstanding queries count against the limits. */
struct udp_usage {
	size_t n_queries;
	size_t n_sockets; /* one for each of a query's upstream servers, also if not yet opened */
};

struct udp {
	struct ev_loop *loop;
	struct dns_zones *zones;
	struct forwarder *forwarder;
	struct udp_port ports[2];	     /* IPv4, IPv6 */
	int packet_fd;			     /* a packet socket; -1: none */
	struct hash_table forwarded_queries; /* the outstanding ones, by their packet */
	struct hash_table sources;	     /* their source addresses */
	struct udp_usage usage;		     /* of all of them */
	size_t max_sockets;		     /* the limit of @usage.n_sockets */
	/* shared with the next server, in case this one is killed */
	struct udp_memory *shared_memory;
	size_t next_shared_slot; /* next slot to try in that memory */
};

struct tcp {
	struct ev_loop *loop;
	struct dns_zones *zones;
	struct forwarder *forwarder;
	ev_io io[2];		    /* IPv4, IPv6 */
	ev_timer accept_retry;	    /* resumes accepting after an error */
	struct tcp_client *clients; /* list of connections */
	size_t n_queries;	    /* of all connections */
	uint64_t last_wait_seq;	    /* given to a connection that has to wait */
};

/* Start the watchers, but read no query; the caller sets the first three members. Return: 0 or an errno. */
int dns_udp_server_start(struct udp *udp, const struct sockets *s, struct err *e);
void dns_tcp_server_start(struct tcp *tcp, const struct sockets *s);
/*
 * Handle the queries that the previous server has left in the shared memory, and drop those with an
 * impossible length or client.  This parses containers' packets: call it once the process is
 * confined, and before the event loop runs.
 */
void dns_udp_server_replay(struct udp *udp);
/* Stop receiving queries; pending ones continue. */
void dns_udp_server_stop(struct udp *udp);
void dns_tcp_server_stop(struct tcp *tcp);

#endif
