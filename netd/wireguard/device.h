/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * device - one API for a WireGuard interface, in the kernel or in userspace (wireguard-go)
 *
 * The kernel's is configured by generic netlink, wireguard-go's by a text protocol (UAPI) on a
 * socket in /run/wireguard.  Both keep working without netd.  wireguard-go exits when its interface
 * is deleted.
 *
 * Each operation on wireguard-go's socket times out after half a second, the first after three.
 *
 * Source: linux/wireguard.h; https://www.wireguard.com/xplatform/
 */
#ifndef NETD_WG_DEVICE_H
#define NETD_WG_DEVICE_H

#include <net/if.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"
#include "overlay/base/node-id.h"

#define WG_KEY_LEN 32
#define WG_IPS	   3 /* maximum number of allowed host addresses per peer */

#define WG_KEEPALIVE_S 25
/* Session lifetime (Reject-After-Time).  Source: the WireGuard paper, section 6.1. */
#define WG_SESSION_S 180

struct err;
struct nl;

struct wg_peer {
	uint8_t public_key[WG_KEY_LEN];
	struct node_addr endpoint;   /* its endpoint; unset: unknown */
	uint16_t keepalive_s;	     /* seconds; 0: off */
	int64_t last_handshake;	     /* last handshake: seconds since 1970, 0: none */
	uint64_t rx_bytes, tx_bytes; /* bytes */
	struct ip_addr allowed_ips[WG_IPS];
	size_t n_allowed_ips;
	struct ip_net allowed_prefix; /* one allowed prefix besides @allowed_ips; length 0: none */
	bool is_ip_list_truncated;    /* it has further allowed IPs that did not fit */
};

/* A snapshot of an interface's state.  Free it with wg_state_clear(). */
struct wg_state {
	uint8_t public_key[WG_KEY_LEN]; /* public; zeros: none */
	uint16_t port;
	struct wg_peer *peers; /* sorted by key */
	size_t n_peers;
};

/* A change to one peer. */
struct wg_change {
	uint8_t public_key[WG_KEY_LEN];
	bool remove;		    /* if set, the other fields are ignored */
	bool recreate;		    /* remove the peer first, which drops its session */
	struct node_addr endpoint;  /* the endpoint; unset: unchanged */
	int keepalive_s;	    /* -1: unchanged */
	struct ip_addr ips[WG_IPS]; /* allowed IPs to add, or to move from another peer */
	size_t n_ips;
	struct ip_net allowed_prefix; /* likewise; length 0: none */
};

/**
 * wg_create_interface() - create an interface, initially down
 * @route_nl:	an open rtnetlink socket
 *
 * Return: 0; -EINVAL: neither the kernel nor wireguard-go is available, as @e explains; -EEXIST;
 * other errnos.
 */
int wg_create_interface(struct nl *route_nl, const char *name, struct err *e);

/**
 * wg_check_support() - check that this host supports WireGuard, in the kernel or in userspace
 *
 * Return: 0, also if this process lacks the privilege to find out; -EINVAL: @e names what to
 * install or load; other errnos.
 */
int wg_check_support(struct err *e);

/* Set the private key and UDP port.  Return: 0; -EADDRINUSE: the port is in use; other errnos. */
int wg_set_private_key_and_port(const char *name, const uint8_t secret[WG_KEY_LEN], uint16_t port,
				struct err *e);

/*
 * Bring the interface up, and commit what is queued on @nl.  @port_usage_text: a phrase for the
 * error message, such as "encrypted networks need".  Return: 0; -EADDRINUSE; other errnos.
 */
int wg_bring_up_interface(struct nl *nl, int index, uint16_t port, const char *port_usage_text,
			  struct err *e);

/* Apply @n changes in order.  After a failure, the later ones may not have been applied. */
int wg_change(const char *name, const struct wg_change *changes, size_t n, struct err *e);

int wg_read_device_state(const char *name, struct wg_state *ret, struct err *e);
void wg_state_clear(struct wg_state *s);

/* Find a peer by public key.  Return: NULL if there is none. */
const struct wg_peer *wg_find_peer(const struct wg_state *s, const uint8_t key[WG_KEY_LEN]);
bool wg_has_session(const struct wg_peer *p); /* false for NULL */
/* Whether @ip is one of the peer's allowed host addresses. */
bool wg_peer_allows_ip(const struct wg_peer *p, const struct ip_addr *ip);

/* ---- backends: kernel.c, userspace.c ----------------------------------------- */

struct wg_backend {
	int (*set_key)(const char *name, const uint8_t secret[WG_KEY_LEN], uint16_t port,
		       struct err *e);
	int (*change)(const char *name, const struct wg_change *changes, size_t n, struct err *e);
	int (*read)(const char *name, struct wg_state *ret, struct err *e);
};

extern const struct wg_backend wg_kernel, wg_userspace;

/* Whether wireguard-go serves an interface of that name. */
bool wg_userspace_has_interface(const char *name);
int wg_userspace_start(const char *name, struct err *e);
/* Check that wireguard-go could be started.  Return: 0; -EINVAL; other errnos. */
int wg_userspace_check_support(struct err *e);
/* Remove the stale socket that a killed wireguard-go leaves behind. */
void wg_userspace_remove_socket(const char *name);

/* Add an empty peer. */
struct wg_peer *wg_state_append_peer(struct wg_state *s, const uint8_t key[WG_KEY_LEN]);
void wg_peer_add_allowed_ip(struct wg_peer *p, const struct ip_addr *ip, unsigned int len);

/*
 * Add (@on) or remove a blackhole route for tunnel addresses, so that packets to them cannot leave
 * unencrypted while there is no interface.
 */
void wg_set_blackhole_route(struct nl *nl, struct ip_net net, bool on);

/* Parse a response of wireguard-go, modifying @text.  Return: 0; -EBADMSG; the errno in it. */
int wg_uapi_parse(char *text, struct wg_state *ret);

#endif
