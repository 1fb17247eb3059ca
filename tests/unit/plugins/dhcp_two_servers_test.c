/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The DHCP client against two modelled servers, in simulated time.  A seed chooses loss, delays,
 * outages, the servers' timers, the container's firewall and restarts of the daemon.
 *
 * The lease's process, its file, the exchanges and the messages are real.  The linker replaces the
 * clock, the sockets, the namespace and the interface's address (tests/tests.mk).
 */
#include "plugins/dhcp/lease-process.h"

#include <errno.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/udp.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "plugins/dhcp/confined-client.h"
#include "tests/unit/seeds.h"

#define HEADERS	  (sizeof(struct iphdr) + sizeof(struct udphdr))
#define OPTIONS	  240 /* offset in a message */
#define CIADDR	  12
#define YIADDR	  16
#define LIVES	  8 /* of the daemon in one seed; the last has no faults */
#define IN_FLIGHT 64

#define MUST(condition) ((condition) ? (void)0 : fail_seed(#condition))

/* Hosts are the last byte of an address in 192.0.2.0/24. */
struct server {
	uint8_t host, leases;
	bool is_authoritative; /* NAKs every request that it does not ACK */
	bool is_down, has_revoked;
	unsigned int delay_ms;
};

struct reply {
	int64_t at; /* 0: a free slot */
	uint8_t type, server, address;
	uint32_t seconds, t1, t2; /* UINT32_MAX: the timer is not sent */
	uint8_t header[OPTIONS];
};

/* Shared by the daemons of a seed. */
static struct world {
	unsigned int seed, random;
	int64_t now, timer, killed_at;
	struct server servers[2];
	struct reply replies[IN_FLIGHT];
	unsigned int loss_percent, lease_s;
	bool has_firewall;

	/* What RFC 2131 makes of the messages so far. */
	uint8_t xid[4];
	int64_t requested_at; /* the transaction's first REQUEST; 0: none */
	int64_t last_request, t1, t2, expiry;
	uint8_t server, address;
	bool is_revoked, has_address, knows_timers;

	unsigned int renewals, rebindings, expiries, revocations, foreign_naks;
} *w;

/* The far end of the client's latest socket. */
static int peer = -1;
static bool is_raw;

[[noreturn]] static void fail_seed(const char *condition)
{
	fprintf(stdout, "seed %u at %lld ms: %s\n", w->seed, (long long)w->now, condition);
	fflush(stdout);
	_exit(1);
}

static unsigned int pick(unsigned int n)
{
	return (unsigned int)rand_r(&w->random) % n;
}

/* ---- the servers ---------------------------------------------------------- */

/* Return: the last byte of an option; 0 if there is none. */
static uint8_t get_option(const uint8_t *msg, uint8_t code)
{
	for (const uint8_t *at = msg + OPTIONS; *at != 255; at += 2 + at[1])
		if (*at == code)
			return at[1 + at[1]];

	return 0;
}

static uint32_t pick_timer(uint32_t seconds)
{
	const uint32_t odd[] = { 0, seconds, 2 * seconds, seconds / 4, seconds * 3 / 4 };

	return pick(2) ? UINT32_MAX : odd[pick(ARRAY_SIZE(odd))];
}

static void serve(const struct server *s, const uint8_t *msg)
{
	const uint8_t named = get_option(msg, DHCP_O_SERVER);
	const uint8_t wanted = msg[CIADDR + 3] ?: get_option(msg, DHCP_O_REQUESTED_ADDRESS);
	struct reply r = { .at = w->now + 1 + pick(s->delay_ms),
			   .server = s->host,
			   .address = (uint8_t)(s->leases + s->has_revoked),
			   .seconds = w->lease_s + pick(w->lease_s) };

	if (get_option(msg, DHCP_O_TYPE) == DHCP_DISCOVER)
		r.type = DHCP_OFFER;
	else if (wanted == r.address && (!named || named == s->host))
		r.type = DHCP_ACK;
	else if (s->is_authoritative || wanted == s->leases)
		r.type = DHCP_NAK;
	if (!r.type || s->is_down || pick(100) < w->loss_percent)
		return;
	r.t1 = pick_timer(r.seconds);
	r.t2 = pick_timer(r.seconds);
	memcpy(r.header, msg, OPTIONS);
	for (size_t i = 0; i < IN_FLIGHT; i++)
		if (!w->replies[i].at) {
			w->replies[i] = r;
			return;
		}
}

static uint8_t *put_u32_option(uint8_t *at, uint8_t code, uint32_t value)
{
	const uint32_t wire = htonl(value);

	if (value == UINT32_MAX)
		return at;
	*at++ = code;
	*at++ = sizeof(wire);

	return mempcpy(at, &wire, sizeof(wire));
}

/* Return: whether the client has a socket for it. */
static bool send_reply(const struct reply *r)
{
	struct {
		struct iphdr ip;
		struct udphdr udp;
		uint8_t msg[300];
	} p = { .ip = { .ihl = 5, .protocol = IPPROTO_UDP, .tot_len = htons(sizeof(p)) },
		.udp = { .source = htons(67), .dest = htons(68) } };
	uint8_t *at = mempcpy(p.msg, r->header, OPTIONS);

	p.msg[0] = 2;
	memcpy(p.msg + YIADDR, (uint8_t[]){ 192, 0, 2, r->address }, 4);
	at = mempcpy(at, (uint8_t[]){ DHCP_O_TYPE, 1, r->type }, 3);
	at = put_u32_option(at, DHCP_O_SERVER, 0xc0000200u | r->server);
	at = put_u32_option(at, DHCP_O_MASK, 0xffffff00u);
	at = put_u32_option(at, DHCP_O_LEASE_TIME, r->seconds);
	at = put_u32_option(at, DHCP_O_RENEW, r->t1);
	*put_u32_option(at, DHCP_O_REBIND, r->t2) = 255;

	return send(peer, is_raw ? (void *)&p : p.msg, is_raw ? sizeof(p) : sizeof(p.msg),
		    MSG_NOSIGNAL) > 0;
}

/* ---- the rules ------------------------------------------------------------ */

static void record_reply(const struct reply *r)
{
	uint32_t t1 = r->t1 == UINT32_MAX ? r->seconds / 2 : r->t1;
	uint32_t t2 = r->t2 == UINT32_MAX ? r->seconds * 7 / 8 : r->t2;

	if (memcmp(r->header + 4, w->xid, sizeof(w->xid)) != 0 || r->type == DHCP_OFFER)
		return;
	if (r->type == DHCP_NAK) {
		w->is_revoked |= r->server == w->server;
		w->foreign_naks += r->server != w->server && w->has_address;
		return;
	}
	if (t1 == 0 || t1 >= t2 || t2 >= r->seconds) {
		t1 = r->seconds / 2;
		t2 = r->seconds * 7 / 8;
	}
	MUST(!w->address || w->address == r->address);
	w->has_address |= !w->address; /* by the result of ADD */
	w->address = r->address;
	w->server = r->server;
	w->t1 = w->requested_at + 1000 * (int64_t)t1;
	w->t2 = w->requested_at + 1000 * (int64_t)t2;
	w->expiry = w->requested_at + 1000 * (int64_t)r->seconds;
	w->is_revoked = false;
	w->knows_timers = true;
}

static void check_request(const uint8_t *msg)
{
	if (memcmp(w->xid, msg + 4, sizeof(w->xid)) != 0)
		w->requested_at = 0;
	memcpy(w->xid, msg + 4, sizeof(w->xid));
	if (get_option(msg, DHCP_O_TYPE) == DHCP_DISCOVER) {
		MUST(!w->has_address);
		return;
	}
	MUST(get_option(msg, DHCP_O_TYPE) == DHCP_REQUEST);
	w->requested_at = w->requested_at ?: w->now;
	w->last_request = w->now;
	if (!msg[CIADDR + 3])
		return;
	MUST(w->has_address && w->now < w->expiry);
	MUST(!w->knows_timers || (w->now >= w->t1 && is_raw == (w->now >= w->t2)));
	w->renewals += !is_raw;
	w->rebindings += is_raw;
}

/* The daemon is about to do nothing until @until. */
static void check_wait(int64_t until)
{
	/* The client lets a second pass between two attempts. */
	const int64_t due = MAX(w->now, w->requested_at + 1000);

	if (!w->has_address) {
		MUST(w->now >= w->expiry || w->is_revoked);
		return;
	}
	MUST(until <= w->expiry && !w->is_revoked);
	MUST(!w->knows_timers || until <= MAX(w->t1, due) || w->last_request >= w->t1);
	MUST(!w->knows_timers || until <= MAX(w->t2, due) || w->last_request >= w->t2);
}

/* ---- what the linker puts in ---------------------------------------------- */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
#define WRAP(type, name, ...)                                                                      \
	type __wrap_##name(__VA_ARGS__);                                                           \
	type __wrap_##name(__VA_ARGS__)

WRAP(int, clock_gettime, clockid_t, struct timespec *t)
{
	*t = (struct timespec){ w->now / 1000, w->now % 1000 * 1000000 };

	return 0;
}

WRAP(int, timerfd_settime, int, int, const struct itimerspec *at, struct itimerspec *)
{
	w->timer = at->it_value.tv_sec * 1000 + at->it_value.tv_nsec / 1000000;

	return 0;
}

/* Advance the time to the timeout, the next reply or the daemon's death. */
WRAP(int, poll, struct pollfd *fds, nfds_t n, int ms)
{
	const int64_t end = MIN(ms < 0 ? MAX(w->timer, w->now) : w->now + ms, w->killed_at);

	for (;;) {
		struct reply *next = NULL, r;

		for (struct reply *o = w->replies; o < w->replies + IN_FLIGHT; o++)
			if (o->at && o->at < end && (!next || o->at < next->at))
				next = o;
		if ((next ? next->at : end) > w->now) {
			check_wait(next ? next->at : end);
			w->now = next ? next->at : end;
		}
		if (w->now == w->killed_at)
			_exit(0);
		if (!next)
			return 0;
		r = *next;
		next->at = 0;
		if (send_reply(&r)) {
			record_reply(&r);
			return ppoll(fds, n, &(struct timespec){ 0 }, NULL);
		}
	}
}

WRAP(int, socket, int family, int, int)
{
	int pair[2];

	MUST(socketpair(AF_UNIX, SOCK_DGRAM, 0, pair) == 0);
	cleanup_fd(&peer);
	peer = pair[1];
	is_raw = family == AF_PACKET;

	return pair[0];
}

WRAP(ssize_t, sendto, int, const uint8_t *bytes, size_t len, int, const struct sockaddr_in *to,
     socklen_t)
{
	const uint8_t *msg = bytes + (is_raw ? HEADERS : 0);

	check_request(msg);
	if (!is_raw && w->has_firewall) {
		errno = EPERM;
		return -1;
	}
	for (const struct server *s = w->servers; s < w->servers + ARRAY_SIZE(w->servers); s++)
		if (is_raw || (ntohl(to->sin_addr.s_addr) & 0xff) == s->host)
			serve(s, msg);

	return (ssize_t)len;
}

#define WRAP_AS_SUCCESS(name)                                                                      \
	WRAP(int, name, void)                                                                      \
	{                                                                                          \
		return 0;                                                                          \
	}

WRAP_AS_SUCCESS(bind)
WRAP_AS_SUCCESS(setsockopt)
WRAP_AS_SUCCESS(ioctl)
WRAP_AS_SUCCESS(addr_conflict_probe)

WRAP(int, netns_open, const char *, struct err *)
{
	return dup(STDERR_FILENO);
}

WRAP(int, netns_cookie, int, uint64_t *ret, struct err *)
{
	*ret = 1;

	return 0;
}

WRAP(int, netns_run_inside, int, int (*fn)(void *, struct err *), void *data, struct err *e)
{
	return fn(data, e);
}

WRAP(int, dhcp_confined_acquire, const struct dhcp_client *c, const struct ip_addr *wanted,
     int timeout, struct dhcp_lease *ret, struct err *e)
{
	return dhcp_client_acquire(c, wanted, timeout, ret, e);
}

WRAP(int, dhcp_confined_renew, const struct dhcp_client *c, struct dhcp_lease *lease, bool any,
     int64_t end, struct err *e)
{
	return dhcp_client_renew(c, lease, any, end, e);
}

WRAP(int, dhcp_address_snapshot, const char *, const struct ip_addr *, json_t **ret, struct err *)
{
	if (w->has_address)
		*ret = json_object();

	return 0;
}

WRAP(int, dhcp_address_remove, const char *, const struct ip_addr *, struct err *)
{
	MUST(w->now >= w->expiry || w->is_revoked);
	w->revocations += w->has_address && w->is_revoked;
	w->expiries += w->has_address && !w->is_revoked;
	w->has_address = false;

	return 0;
}

WRAP(int, dhcp_address_restore, const char *, json_t *, struct err *)
{
	MUST(!w->is_revoked);
	w->has_address = true;

	return 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* ---- the runs ------------------------------------------------------------- */

/* Run a daemon for @ms.  Without a lease file, it gets an ADD. */
static void run_daemon(const char *file, int64_t ms, bool as_of_2_3_0)
{
	static const struct dhcp_options o = { .netns_path_prefix = "",
					       .attempt_timeout_ms = 10000,
					       .max_backoff_ms = 62000,
					       .add_timeout_ms = DHCP_RESEND_TIMEOUT_MS };
	AUTO_JSON json_t *saved = json_load_file(file, 0, NULL);
	AUTO_JSON json_t *add = json_pack("{s:s, s:s, s:s, s:s}", "network", "lan", "container",
					  "c1", "ifname", "eth0", "netns", "/proc/self/ns/net");
	int status, conn[2];
	pid_t pid;

	w->killed_at = w->now + ms;
	if (as_of_2_3_0 && saved) {
		json_object_del(saved, "renew");
		json_object_del(saved, "rebind");
		w->knows_timers = false;
	}
	pid = fork();
	if (pid == 0) {
		MUST(freopen("/dev/null", "w", stderr) &&
		     socketpair(AF_UNIX, SOCK_SEQPACKET, 0, conn) == 0);
		(void)dhcp_lease_process_run(&o, saved ?: add, saved ? -1 : conn[0], file);
		fail_seed("the lease's process has ended");
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}

static void run_seed(unsigned int seed, const char *file)
{
	static const unsigned int lease_s[] = { 20, 120, 3600 }, delay_ms[] = { 2, 300, 4000 };

	memset(w, 0, offsetof(struct world, renewals));
	w->seed = w->random = seed;
	w->now = 1000000;
	w->lease_s = lease_s[pick(3)];
	w->has_firewall = pick(4) == 0;
	for (uint8_t i = 0; i < 2; i++)
		w->servers[i] = (struct server){ .host = (uint8_t)(1 + i),
						 .leases = i && pick(4) ? 150 : 50,
						 .is_authoritative = pick(4) > 0 };
	for (int life = 0; life < LIVES; life++) {
		const bool is_calm = life == 0 || life == LIVES - 1;
		const unsigned int lease_ms = 1000 * w->lease_s;

		w->loss_percent = is_calm ? 0 : 30 * pick(3);
		for (size_t i = 0; i < 2; i++) {
			w->servers[i].delay_ms = delay_ms[pick(is_calm ? 2 : 3)];
			w->servers[i].is_down = !is_calm && pick(4) == 0;
			w->servers[i].has_revoked = !is_calm && pick(6) == 0;
		}
		run_daemon(file, is_calm ? 4 * lease_ms + 90000 : 1 + pick(3 * lease_ms),
			   pick(6) == 0);
		assert_true(!is_calm || w->has_address);
		w->now += pick(3) ? pick(2000) : pick(2 * lease_ms);
		memset(w->replies, 0, sizeof(w->replies));
	}
	assert_int_equal(remove(file), 0);
}

static void the_address_is_in_use_exactly_while_it_is_leased(void **)
{
	char dir[] = "/tmp/dhcp-two-servers.XXXXXX", file[sizeof(dir) + 16];

	assert_non_null(mkdtemp(dir));
	snprintf(file, sizeof(file), "%s/c1:eth0", dir);
	for (unsigned int seed = 1; seed <= SEED_COUNT(60); seed++)
		run_seed(seed, file);
	assert_int_equal(rmdir(dir), 0);
	print_message("%u renewals, %u rebindings, %u expiries, %u revocations, %u foreign NAKs\n",
		      w->renewals, w->rebindings, w->expiries, w->revocations, w->foreign_naks);
	assert_true(w->renewals && w->rebindings && w->expiries && w->revocations &&
		    w->foreign_naks);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_address_is_in_use_exactly_while_it_is_leased),
	};

	w = mmap(NULL, sizeof(*w), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	return w == MAP_FAILED ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
