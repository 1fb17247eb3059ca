/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * userspace - the userspace backend: wireguard-go, over its UAPI socket; see device.h
 *
 * Source: https://www.wireguard.com/xplatform/
 */
#include <errno.h>
#include <netinet/in.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "netd/wireguard/device.h"

#define SOCKETS	 "/var/run/wireguard"
#define TUN	 "/dev/net/tun"
#define WAIT_MS	 500  /* netd blocks meanwhile; callers retry after a timeout */
#define START_MS 3000 /* for the first request, which also waits for wireguard-go to start */
#define CHUNK	 16384

static void uapi_socket_address(const char *name, struct sockaddr_un *ret)
{
	*ret = (struct sockaddr_un){ .sun_family = AF_UNIX };
	snprintf(ret->sun_path, sizeof(ret->sun_path), SOCKETS "/%s.sock", name);
}

bool wg_userspace_has_interface(const char *name)
{
	struct sockaddr_un addr;

	uapi_socket_address(name, &addr);

	return access(addr.sun_path, F_OK) == 0;
}

void wg_userspace_remove_socket(const char *name)
{
	struct sockaddr_un addr;

	uapi_socket_address(name, &addr);
	(void)unlink(addr.sun_path);
}

static int set_no_wireguard_error(struct err *e)
{
	const bool has_apt = access("/usr/bin/apt-get", X_OK) == 0;

	return err_cni(e, CNI_E_CONFIG,
		       "this host cannot encrypt: its kernel has no WireGuard (modprobe "
		       "wireguard), and there is no program wireguard-go (%s)",
		       has_apt ? "apt-get install wireguard-go" : "install it in PATH");
}

int wg_userspace_check_support(struct err *e)
{
	const char *const argv[] = { "wireguard-go", "--version", NULL };
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	int r = subprocess_run(argv, "", &result, e);

	if (r == -ENOENT)
		return set_no_wireguard_error(e);
	if (r < 0)
		return r;
	if (access(TUN, F_OK) == 0)
		return 0;

	return err_cni(e, CNI_E_CONFIG,
		       "this host cannot encrypt: its kernel has no WireGuard (modprobe "
		       "wireguard), and the program wireguard-go needs " TUN ", which does not "
		       "exist (modprobe tun)");
}

/* wireguard-go daemonizes, so it keeps running after this returns. */
int wg_userspace_start(const char *name, struct err *e)
{
	const char *const argv[] = { "wireguard-go", name, NULL };
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	const char *why;
	int r = subprocess_run(argv, "", &result, e);

	if (r == -ENOENT)
		return set_no_wireguard_error(e);
	if (r < 0 || result.status == 0)
		return r;
	/* The reason is on stdout.  stderr only has a banner that is printed on every start. */
	why = result.output + strspn(result.output, "\n");

	return err_msg(e, EIO, "wireguard-go %s failed with status %d%s%.*s", name, result.status,
		       *why ? ": " : "", (int)strcspn(why, "\n"), why);
}

/* ---- UAPI requests --------------------------------------------------------- */

/* SIGCHLD interrupts calls on a socket that has a timeout, regardless of SA_RESTART. */
static int uapi_send(int fd, const char *text, size_t len)
{
	while (len > 0) {
		ssize_t n = TEMP_FAILURE_RETRY(send(fd, text, len, MSG_NOSIGNAL));

		if (n < 0)
			return -errno;
		text += n;
		len -= (size_t)n;
	}

	return 0;
}

/* A response ends with an empty line. */
static int uapi_receive(int fd, char **ret)
{
	AUTO_FREE char *text = NULL;
	size_t len = 0, capacity = 0;

	while (len < 2 || memcmp(text + len - 2, "\n\n", 2) != 0) {
		ssize_t n;

		if (capacity - len < CHUNK) {
			capacity = 2 * capacity + CHUNK;
			text = xreallocarray(text, capacity + 1, 1);
		}
		n = TEMP_FAILURE_RETRY(recv(fd, text + len, capacity - len, 0));
		if (n <= 0)
			return n < 0 ? -errno : -EPIPE;
		len += (size_t)n;
	}
	text[len] = '\0';
	*ret = MOVE_PTR(text);

	return 0;
}

static int uapi_request(const char *name, const char *text, size_t len, int ms, char **ret,
			struct err *e)
{
	const struct timeval limit = { .tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000 };
	AUTO_FD int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct sockaddr_un addr;
	int r;

	uapi_socket_address(name, &addr);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) < 0 ||
	    TEMP_FAILURE_RETRY(connect(fd, (struct sockaddr *)&addr, sizeof(addr))) < 0)
		return err_sys(e, errno, "contact wireguard-go at %s", addr.sun_path);
	r = uapi_send(fd, text, len);
	if (r == 0)
		r = uapi_receive(fd, ret);
	if (r < 0)
		return err_sys(e, -r, "contact wireguard-go at %s", addr.sun_path);
	return 0;
}

/* ---- writing ------------------------------------------------------------------------------ */

static void uapi_print_hex_key(FILE *f, const char *field, const uint8_t key[WG_KEY_LEN])
{
	char hex[2 * WG_KEY_LEN + 1];

	fprintf(f, "%s=%s\n", field, sodium_bin2hex(hex, sizeof(hex), key, WG_KEY_LEN));
	sodium_memzero(hex, sizeof(hex));
}

/* Close the memory stream @f, and send its contents @text as a "set" request. */
static int uapi_send_settings(const char *name, FILE *f, char **text, size_t *len, int ms,
			      struct err *e)
{
	AUTO_FREE char *answer = NULL;
	struct wg_state none = { .n_peers = 0 };
	int r;

	fputc('\n', f);
	fclose(f);
	xcheck_alloc(*text);
	r = uapi_request(name, *text, *len, ms, &answer, e);
	sodium_memzero(*text, *len);
	if (r < 0)
		return r;
	r = wg_uapi_parse(answer, &none);
	if (r < 0)
		return err_sys(e, -r, "wireguard-go: set up %s", name);
	return 0;
}

/* Whether a socket of either family is bound to this UDP port. */
static bool is_udp_port_in_use(uint16_t port)
{
	const struct sockaddr_in any4 = { .sin_family = AF_INET, .sin_port = htons(port) };
	const struct sockaddr_in6 any6 = { .sin6_family = AF_INET6, .sin6_port = htons(port) };
	AUTO_FD int fd4 = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	AUTO_FD int fd6 = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	const int on = 1;

	if (fd4 >= 0 && bind(fd4, (const struct sockaddr *)&any4, sizeof(any4)) < 0 &&
	    errno == EADDRINUSE)
		return true;

	return fd6 >= 0 && setsockopt(fd6, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on)) == 0 &&
	       bind(fd6, (const struct sockaddr *)&any6, sizeof(any6)) < 0 && errno == EADDRINUSE;
}

static int uapi_set_private_key_and_port(const char *name, const uint8_t secret[WG_KEY_LEN],
					 uint16_t port, struct err *e)
{
	AUTO_FREE char *text = NULL;
	size_t len;
	FILE *f;
	int r;

	/*
	 * Until wireguard-go has noticed that its interface is up, it accepts any port.  It binds
	 * the port later, and if that fails it silently takes a random one.
	 */
	if (is_udp_port_in_use(port)) {
		r = err_msg(e, EADDRINUSE, "UDP port %u, which %s needs, is in use", port, name);
		return err_advise(e, r, ": ", "set wireguard-port in netd.conf, and restart netd");
	}
	f = xcheck_alloc(open_memstream(&text, &len));
	fputs("set=1\n", f);
	uapi_print_hex_key(f, "private_key", secret);
	fprintf(f, "listen_port=%u\n", port);

	return uapi_send_settings(name, f, &text, &len, START_MS, e);
}

static int uapi_change_peers(const char *name, const struct wg_change *changes, size_t n,
			     struct err *e)
{
	AUTO_FREE char *text = NULL;
	size_t len;
	FILE *f = xcheck_alloc(open_memstream(&text, &len));
	char ip[IP_STRLEN];

	fputs("set=1\n", f);
	for (const struct wg_change *c = changes; c < changes + n; c++) {
		if (c->remove || c->recreate) {
			uapi_print_hex_key(f, "public_key", c->public_key);
			fputs("remove=true\n", f);
		}
		if (c->remove)
			continue;
		uapi_print_hex_key(f, "public_key", c->public_key);
		if (ip_is_set(&c->endpoint.ip))
			fprintf(f,
				c->endpoint.ip.family == AF_INET ? "endpoint=%s:%u\n"
								 : "endpoint=[%s]:%u\n",
				ip_str(&c->endpoint.ip, ip), c->endpoint.port);
		for (size_t i = 0; i < c->n_ips; i++)
			fprintf(f, "allowed_ip=%s/%u\n", ip_str(&c->ips[i], ip),
				ip_bits(c->ips[i].family));
		if (c->allowed_prefix.len)
			fprintf(f, "allowed_ip=%s/%u\n", ip_str(&c->allowed_prefix.addr, ip),
				c->allowed_prefix.len);
		if (c->keepalive_s >= 0)
			fprintf(f, "persistent_keepalive_interval=%d\n", c->keepalive_s);
	}

	return uapi_send_settings(name, f, &text, &len, WAIT_MS, e);
}

/* ---- reading -------------------------------------------------------------------------------- */

static int parse_hex_key(const char *text, uint8_t ret[WG_KEY_LEN])
{
	size_t len;

	if (sodium_hex2bin(ret, WG_KEY_LEN, text, strlen(text), NULL, &len, NULL) != 0 ||
	    len != WG_KEY_LEN)
		return -EBADMSG;
	return 0;
}

/* Parse an endpoint: "10.0.0.1:51820" or "[fd00::1]:51820". */
static void parse_wg_endpoint(char *text, struct node_addr *ret)
{
	char *colon = strrchr(text, ':');
	struct node_addr addr = { 0 };

	if (!colon)
		return;
	*colon = '\0';
	if (*text == '[' && colon > text)
		colon[-1] = '\0';
	if (ip_parse(text + (*text == '['), &addr.ip) < 0)
		return;
	addr.port = (uint16_t)strtoul(colon + 1, NULL, 10);
	*ret = addr;
}

/* wireguard-go reports only its private key, so derive the public one. */
static int public_key_from_hex_private(const char *value, uint8_t ret[WG_KEY_LEN])
{
	uint8_t secret[WG_KEY_LEN];
	int r = parse_hex_key(value, secret);

	if (r == 0 && crypto_scalarmult_base(ret, secret) < 0)
		r = -EBADMSG;
	sodium_memzero(secret, sizeof(secret));

	return r;
}

static int uapi_parse_field(const char *field, char *value, struct wg_state *s)
{
	struct wg_peer *p = s->n_peers > 0 ? &s->peers[s->n_peers - 1] : NULL;
	uint8_t key[WG_KEY_LEN];
	struct ip_net net;

	if (strcmp(field, "errno") == 0) {
		long error = strtol(value, NULL, 10);

		if (error == 0)
			return 0;
		return error > -4096 && error < 4096 ? -abs((int)error) : -EIO;
	}
	if (strcmp(field, "private_key") == 0)
		return public_key_from_hex_private(value, s->public_key);
	if (strcmp(field, "listen_port") == 0) {
		s->port = (uint16_t)strtoul(value, NULL, 10);
	} else if (strcmp(field, "public_key") == 0) {
		if (parse_hex_key(value, key) < 0)
			return -EBADMSG;
		wg_state_append_peer(s, key);
	} else if (!p) {
		return 0;
	} else if (strcmp(field, "endpoint") == 0) {
		parse_wg_endpoint(value, &p->endpoint);
	} else if (strcmp(field, "allowed_ip") == 0) {
		if (ip_net_parse(value, &net) == 0)
			wg_peer_add_allowed_ip(p, &net.addr, net.len);
	} else if (strcmp(field, "persistent_keepalive_interval") == 0) {
		p->keepalive_s = (uint16_t)strtoul(value, NULL, 10);
	} else if (strcmp(field, "last_handshake_time_sec") == 0) {
		p->last_handshake = strtoll(value, NULL, 10);
	} else if (strcmp(field, "rx_bytes") == 0) {
		p->rx_bytes = strtoull(value, NULL, 10);
	} else if (strcmp(field, "tx_bytes") == 0) {
		p->tx_bytes = strtoull(value, NULL, 10);
	}

	return 0;
}

int wg_uapi_parse(char *text, struct wg_state *ret)
{
	char *next, *equals;
	int r = 0;

	for (char *line = text; r == 0 && *line; line = next) {
		next = line + strcspn(line, "\n");
		if (*next)
			*next++ = '\0';
		equals = strchr(line, '=');
		if (!equals)
			continue;
		*equals = '\0';
		r = uapi_parse_field(line, equals + 1, ret);
	}

	return r;
}

static int uapi_read_state(const char *name, struct wg_state *ret, struct err *e)
{
	static const char get[] = "get=1\n\n";
	AUTO_FREE char *text = NULL;
	int r = uapi_request(name, get, sizeof(get) - 1, WAIT_MS, &text, e);
	size_t len;

	if (r < 0)
		return r;
	len = strlen(text);
	r = wg_uapi_parse(text, ret);
	sodium_memzero(text, len); /* it contains the private key */

	if (r < 0)
		return err_sys(e, -r, "wireguard-go: read %s", name);
	return 0;
}

const struct wg_backend wg_userspace = { uapi_set_private_key_and_port, uapi_change_peers,
					 uapi_read_state };
