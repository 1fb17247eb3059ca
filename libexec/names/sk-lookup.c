/* SPDX-License-Identifier: GPL-2.0-or-later */
/* sk-lookup - steer port 53 to the server's sockets with BPF; see server.h */
#include "libexec/names/server.h"

#include <netinet/in.h>
#include <stdint.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip.h"
#include "lib/kernel/bpf.h"
#include "lib/names/zone-file.h"

/*
 * The kernel runs this BPF program when it looks up a packet's socket. Packets for port 53 of our
 * addresses are assigned to our sockets, which are bound to another port, so other programs can
 * have the host's port 53. No nftables rule is needed, so flushing the ruleset loses no query.
 */

#define DNS_PORT 53

static int load_dns_program(const int sockets[LOOKUP_SOCKETS])
{
	struct ip_addr ip4, ip6;
	uint32_t addr4, addr6[4];

	(void)ip_parse(NAMES_ADDRESS, &ip4);
	(void)ip_parse(NAMES_ADDRESS6, &ip6);
	memcpy(&addr4, ip4.bytes, sizeof(addr4));
	memcpy(addr6, ip6.bytes, sizeof(addr6));

	const struct bpf_insn select[] = {
		INSN_FIELD(2, local_port),
		/* A ruleset that was rebuilt without the chain "names" DNATs 53 to this port. */
		INSN_IF_EQUAL(2, NAMES_PORT, 1),
		INSN_UNLESS_EQUAL(2, DNS_PORT, INSN_PASS),
		INSN_SET(3, LOOKUP_UDP4),
		INSN_FIELD(2, local_ip4),
		INSN_IF_EQUAL(2, addr4, 9),
		INSN_SET(3, LOOKUP_UDP6),
		INSN_FIELD(2, local_ip6[0]),
		INSN_UNLESS_EQUAL(2, addr6[0], INSN_PASS),
		INSN_FIELD(2, local_ip6[1]),
		INSN_UNLESS_EQUAL(2, addr6[1], INSN_PASS),
		INSN_FIELD(2, local_ip6[2]),
		INSN_UNLESS_EQUAL(2, addr6[2], INSN_PASS),
		INSN_FIELD(2, local_ip6[3]),
		INSN_UNLESS_EQUAL(2, addr6[3], INSN_PASS),
		/* The index for TCP is that for UDP plus one. */
		INSN_FIELD(2, protocol),
		INSN_IF_EQUAL(2, IPPROTO_UDP, 1),
		INSN_ADD(3, 1),
	};

	return sk_lookup_load("heddle_names", select, ARRAY_SIZE(select), sockets, LOOKUP_SOCKETS);
}

int sk_lookup_attach(const int sockets[LOOKUP_SOCKETS], struct err *e)
{
	AUTO_FD int program = load_dns_program(sockets);
	int r = program;

	if (r >= 0)
		r = sk_lookup_link(program);
	if (r < 0)
		return err_sys(e, -r, "steer port 53 to a socket with BPF");
	return r;
}
