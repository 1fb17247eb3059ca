/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * flows - tc programs that forward established TCP connections of containers past the bridge
 *
 *	port_ingress ---- bridge, rules ----> port_egress	neighbours
 *	port_ingress ---- ..., VXLAN -------> uplink_egress	to another host
 *	uplink_ingress -- VXLAN, ... -------> port_egress	from another host
 *
 * Theory of operation
 *
 * The programs know nothing about networks or policy: they repeat what the kernel has just done.
 * An ingress program notes a packet as the CPU's sample and leaves it to the kernel.  If an egress
 * program sees the same packet with the same addresses and ports, every rule has accepted it and
 * none has translated it.  The flow then gets a lease, during which its packets are redirected to
 * that interface, with a copy of the VXLAN header if there was one.  The first packet after the
 * lease is the next sample.  SYN, FIN and RST always take the kernel's path.
 *
 * So a flow that the kernel encrypts, delays, fragments or drops gets no lease, and a change of rules,
 * routes or ports takes effect within LEASE_NS.  The programs can be detached at any time.
 *
 * Source: RFC 7348; RFC 6040; bpf-helpers(7); nf_conntrack_bpf.c of the kernel.
 */
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/ipv6.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/pkt_cls.h>
#include <linux/tcp.h>
#include <linux/udp.h>
#include <stdbool.h>

#include <bpf/bpf_core_read.h>
#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#include "libexec/fastpath/kernel-types.inc"

#define LEASE_NS      1000000000ull
#define SAMPLE_ONE_IN 16 /* packets of an unknown flow: few short connections get an entry */
#define MAX_FLOWS     32768

#define KERNEL_PATH   TC_ACT_UNSPEC
#define IP_FRAGMENT   bpf_htons(0x3fff)
#define ECN_CE	      3
#define ECN_ECT0      2
#define VXLAN_HAS_VNI bpf_htonl(0x08000000)
#define DECAP_L3_IPV6 (1ull << 8) /* BPF_F_ADJ_ROOM_DECAP_L3_IPV6, since Linux 6.3 */
#define NFCT_PTRMASK  (~7ull)
#define INLINE	      static __always_inline
#define PACKED	      __attribute__((packed, aligned(2)))

struct ether {
	__u16 dst[3], src[3], type;
};

/* Everything before the inner frame. */
struct outer {
	struct ether eth;
	struct iphdr ip;
	struct udphdr udp;
	__u32 flags, vni;
} PACKED;

/* An interface, and on an uplink the VXLAN tunnel. */
struct hop {
	__u32 ifindex, local, remote, vni, udp_port;
};

struct flow_key {
	struct hop in;
	__u32 saddr[4], daddr[4];
	__u16 sport, dport;
	struct ether eth;
	__u16 zero;
};

struct flow {
	__u64 expires_ns;	 /* 0: the opposite direction has not been seen */
	const void *xfrm_counts; /* of this network namespace, see has_ipsec() */
	struct hop out;
	__u32 max_segment; /* the largest one that the kernel has forwarded in this lease */
	struct outer outer;
};

struct packet {
	struct flow_key key;
	__u32 seq, ack;
	__u32 segment_len; /* bytes of the inner frame on the wire, after GSO */
	__u8 ecn;
	bool is_control; /* SYN, FIN or RST */
};

struct sample {
	struct packet packet;
	__u64 skb;
	bool has_socket; /* the container has sent it, and does not forward it */
};

struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, MAX_FLOWS);
	__uint(key_size, sizeof(struct flow_key));
	__uint(value_size, sizeof(struct flow));
} heddle_flows SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__uint(key_size, sizeof(__u32));
	__uint(value_size, sizeof(struct sample));
} heddle_sample SEC(".maps");

/* nf_conntrack_tcp_timeout_established; the loader sets it. */
const volatile __u32 established_ms SEC(".rodata.conf") = 0;

/* ---- parsing ----------------------------------------------------------------------------- */

/* @len bytes at @offset, or NULL.  It invalidates earlier pointers into the packet. */
INLINE const void *header_at(struct __sk_buff *skb, __u32 offset, __u32 len)
{
	const volatile struct __sk_buff *volatile_skb = skb;
	const void *data = (void *)(long)volatile_skb->data;

	if (data + offset + len <= (void *)(long)volatile_skb->data_end)
		return data + offset;
	if (skb->len < offset + len || bpf_skb_pull_data(skb, offset + len))
		return NULL;
	data = (void *)(long)volatile_skb->data;

	return data + offset + len <= (void *)(long)volatile_skb->data_end ? data + offset : NULL;
}

INLINE bool is_plain_ip4(const struct iphdr *ip, __u8 protocol)
{
	return ip->protocol == protocol && ip->version == 4 && ip->ihl == 5 &&
	       !(ip->frag_off & IP_FRAGMENT);
}

INLINE bool parse_tcp(struct __sk_buff *skb, __u32 frame, __u32 ip_len, struct packet *p)
{
	const struct tcphdr *tcp = header_at(skb, frame + ETH_HLEN + ip_len, sizeof(*tcp));

	if (!tcp)
		return false;
	p->key.sport = tcp->source;
	p->key.dport = tcp->dest;
	p->seq = tcp->seq;
	p->ack = tcp->ack_seq;
	p->is_control = tcp->syn || tcp->fin || tcp->rst || !tcp->ack;
	p->segment_len = skb->gso_size ? ETH_HLEN + ip_len + tcp->doff * 4 + skb->gso_size
				       : skb->len - frame;

	return true;
}

/* Whether the frame at @offset is TCP without a VLAN tag, IP options or extension headers. */
INLINE bool parse_frame(struct __sk_buff *skb, __u32 offset, struct packet *p)
{
	const struct ether *eth = header_at(skb, offset, ETH_HLEN + sizeof(struct iphdr));
	const struct ipv6hdr *ip6;
	const struct iphdr *ip;

	if (!eth || skb->vlan_present)
		return false;
	p->key.in.ifindex = skb->ifindex;
	p->key.eth = *eth;
	ip = (const void *)(eth + 1);
	if (eth->type == bpf_htons(ETH_P_IP)) {
		p->key.saddr[0] = ip->saddr;
		p->key.daddr[0] = ip->daddr;
		p->ecn = ip->tos & ECN_CE;
		return is_plain_ip4(ip, IPPROTO_TCP) && parse_tcp(skb, offset, sizeof(*ip), p);
	}
	if (eth->type != bpf_htons(ETH_P_IPV6))
		return false;
	ip6 = header_at(skb, offset + ETH_HLEN, sizeof(*ip6));
	if (!ip6 || ip6->nexthdr != IPPROTO_TCP)
		return false;
	__builtin_memcpy(p->key.saddr, &ip6->saddr, sizeof(ip6->saddr));
	__builtin_memcpy(p->key.daddr, &ip6->daddr, sizeof(ip6->daddr));
	p->ecn = ip6->flow_lbl[0] >> 4 & ECN_CE;

	return parse_tcp(skb, offset, sizeof(*ip6), p);
}

/* The outer headers of VXLAN over IPv4, or NULL. */
INLINE const struct outer *parse_outer(struct __sk_buff *skb)
{
	const struct iphdr *ip;
	const struct outer *o;

	if (skb->protocol != bpf_htons(ETH_P_IP))
		return NULL;
	ip = header_at(skb, ETH_HLEN, sizeof(*ip));
	if (!ip || !is_plain_ip4(ip, IPPROTO_UDP))
		return NULL;
	o = header_at(skb, 0, sizeof(*o));

	return o && o->flags == VXLAN_HAS_VNI ? o : NULL;
}

/* ---- learning ---------------------------------------------------------------------------- */

INLINE bool words_equal(const void *a, const void *b, __u32 size)
{
	__u32 differ = 0;

#pragma unroll
	for (__u32 i = 0; i < size / sizeof(__u32); i++)
		differ |= ((const __u32 *)a)[i] ^ ((const __u32 *)b)[i];

	return !differ;
}

INLINE struct flow_key reverse_key(const struct flow_key *key, const struct hop *out)
{
	struct flow_key reverse = {
		.in = *out, .sport = key->dport, .dport = key->sport, .eth.type = key->eth.type
	};

	__builtin_memcpy(reverse.saddr, key->daddr, sizeof(reverse.saddr));
	__builtin_memcpy(reverse.daddr, key->saddr, sizeof(reverse.daddr));
	__builtin_memcpy(reverse.eth.src, key->eth.dst, ETH_ALEN);
	__builtin_memcpy(reverse.eth.dst, key->eth.src, ETH_ALEN);

	return reverse;
}

INLINE struct sample *get_sample(void)
{
	const __u32 zero = 0;

	return bpf_map_lookup_elem(&heddle_sample, &zero);
}

/* The sample, if @skb is that packet.  A sample is used once. */
INLINE const struct sample *take_sample(struct __sk_buff *skb)
{
	struct sample *s = get_sample();

	if (!s || s->skb != (__u64)skb)
		return NULL;
	s->skb = 0;

	return s;
}

/* An IPsec policy for incoming or outgoing packets applies at once, and not after the lease. */
INLINE bool has_ipsec(const struct flow *flow)
{
	__u64 in_and_out;

	return bpf_probe_read_kernel(&in_and_out, sizeof(in_and_out), flow->xfrm_counts) ||
	       in_and_out;
}

/*
 * Conntrack sees only the samples.  It must not check their sequence numbers, and must not take
 * their data for unacknowledged, which would end an idle connection's entry after five minutes.
 *
 * The lookup is in zone 0, so a packet whose own entry it does not find is in another zone.  At the
 * uplink that entry is VXLAN's, but a lease also needs the opposite direction, which leaves by a port.
 */
INLINE bool conntrack_allows(struct __sk_buff *skb, const struct net *net,
			     const struct flow_key *key, bool is_encapsulated)
{
	const __u64 skb_ct =
		is_encapsulated ? 0 : BPF_CORE_READ((struct sk_buff *)skb, _nfct) & NFCT_PTRMASK;
	struct bpf_ct_opts opts = { .netns_id = BPF_F_CURRENT_NETNS, .l4proto = IPPROTO_TCP };
	struct bpf_sock_tuple t = { .ipv6 = { .sport = key->sport, .dport = key->dport } };
	struct nf_conn *ct;
	bool allows;

	if (key->eth.type == bpf_htons(ETH_P_IP)) {
		t.ipv4.saddr = key->saddr[0];
		t.ipv4.daddr = key->daddr[0];
		t.ipv4.sport = key->sport;
		t.ipv4.dport = key->dport;
		ct = bpf_skb_ct_lookup(skb, &t, sizeof(t.ipv4), &opts, sizeof(opts));
	} else {
		__builtin_memcpy(t.ipv6.saddr, key->saddr, sizeof(key->saddr));
		__builtin_memcpy(t.ipv6.daddr, key->daddr, sizeof(key->daddr));
		ct = bpf_skb_ct_lookup(skb, &t, sizeof(t.ipv6), &opts, sizeof(opts));
	}
	if (!ct)
		return !skb_ct && opts.error == -2; /* ENOENT: a bridge without br_netfilter */
	allows = (!skb_ct || skb_ct == (__u64)ct) &&
		 ct->proto.tcp.state == TCP_CONNTRACK_ESTABLISHED &&
		 !(ct->status & (IPS_NAT_MASK | IPS_SEQ_ADJUST | IPS_HELPER)) &&
		 BPF_CORE_READ(net, ct.nf_ct_proto.tcp.tcp_be_liberal);
	if (allows)
		bpf_ct_change_timeout(ct, established_ms);
	bpf_ct_release(ct);

	return allows;
}

/* The sample @s leaves by @new->out, with its frame at @offset. */
INLINE void learn(struct __sk_buff *skb, const struct sample *s, __u32 offset, struct flow *new)
{
	const struct net *net = BPF_CORE_READ((struct sk_buff *)skb, dev, nd_net.net);
	const __u64 now = bpf_ktime_get_coarse_ns();
	const struct flow *old, *reverse;
	struct packet p = { 0 };
	struct flow_key key;

	if (!parse_frame(skb, offset, &p))
		return;
	p.key.in = s->packet.key.in;
	if (!words_equal(&p, &s->packet, offsetof(struct packet, segment_len)) ||
	    !conntrack_allows(skb, net, &p.key, offset != 0))
		return;
	if (bpf_core_field_exists(net->xfrm.policy_count))
		new->xfrm_counts = &net->xfrm.policy_count;
	new->max_segment = s->packet.segment_len;
	/* Replies must come from there: a flooded frame shows nothing about its receiver. */
	key = reverse_key(&p.key, &new->out);
	reverse = bpf_map_lookup_elem(&heddle_flows, &key);
	if (reverse && words_equal(&reverse->out, &p.key.in, sizeof(reverse->out)))
		new->expires_ns = now + LEASE_NS;
	/* A packet that the lease could not redirect must not lower its limit. */
	old = bpf_map_lookup_elem(&heddle_flows, &p.key);
	if (!old || old->expires_ns <= now || old->max_segment < new->max_segment)
		bpf_map_update_elem(&heddle_flows, &p.key, new, BPF_ANY);
}

/* The flow of a packet that may be redirected.  Any other packet may become the sample. */
INLINE const struct flow *find_lease(struct __sk_buff *skb, const struct packet *p)
{
	const struct flow *flow = bpf_map_lookup_elem(&heddle_flows, &p->key);
	struct sample *s;

	if (p->is_control) {
		if (flow) {
			const struct flow_key reverse = reverse_key(&p->key, &flow->out);

			bpf_map_delete_elem(&heddle_flows, &reverse);
			bpf_map_delete_elem(&heddle_flows, &p->key);
		}
		return NULL;
	}
	if (flow && p->segment_len <= flow->max_segment &&
	    bpf_ktime_get_coarse_ns() < flow->expires_ns)
		return flow;
	if (flow || bpf_get_prandom_u32() % SAMPLE_ONE_IN == 0) {
		s = get_sample();
		if (s) {
			s->packet = *p;
			s->skb = (__u64)skb;
			s->has_socket = skb->sk;
		}
	}

	return NULL;
}

SEC("tc") int port_egress(struct __sk_buff *skb)
{
	const struct sample *s = take_sample(skb);

	/* Redirected packets would skip the port's qdisc, such as the tbf of a bandwidth limit. */
	if (s && !BPF_CORE_READ((struct sk_buff *)skb, dev, qdisc, enqueue)) {
		struct flow new = { .out.ifindex = skb->ifindex };

		learn(skb, s, 0, &new);
	}

	return KERNEL_PATH;
}

/*
 * Only for connections that end in the container.  A decapsulated packet keeps the GSO type of a
 * tunnel, so the container could not forward it.
 */
SEC("tc") int uplink_egress(struct __sk_buff *skb)
{
	const struct sample *s = take_sample(skb);
	const struct outer *o;

	if (s && s->has_socket && !s->packet.key.in.remote) {
		o = parse_outer(skb);
		if (o) {
			struct flow new = {
				.out = { skb->ifindex, o->ip.saddr, o->ip.daddr, o->vni,
					 o->udp.dest },
				.outer = *o,
			};

			learn(skb, s, sizeof(*o), &new);
		}
	}

	return KERNEL_PATH;
}

/* ---- forwarding -------------------------------------------------------------------------- */

INLINE int encapsulate(struct __sk_buff *skb, const struct packet *p, const struct flow *flow)
{
	const __u64 flags = BPF_F_ADJ_ROOM_FIXED_GSO | BPF_F_ADJ_ROOM_ENCAP_L3_IPV4 |
			    BPF_F_ADJ_ROOM_ENCAP_L4_UDP | BPF_F_ADJ_ROOM_ENCAP_L2_ETH |
			    BPF_F_ADJ_ROOM_ENCAP_L2(ETH_HLEN);
	struct {
		struct outer outer;
		struct ether inner;
	} headers = { flow->outer, p->key.eth };
	const __u32 len = skb->len + sizeof(headers.outer) - ETH_HLEN;
	__u32 sum = 0;

	if (len > 0xffff || has_ipsec(flow) ||
	    bpf_skb_adjust_room(skb, sizeof(headers.outer), BPF_ADJ_ROOM_MAC, flags))
		return KERNEL_PATH;
	headers.outer.ip.tos = (headers.outer.ip.tos & ~ECN_CE) |
			       (p->ecn == ECN_CE ? ECN_ECT0 : p->ecn);
	headers.outer.ip.tot_len = bpf_htons(len);
	headers.outer.ip.id = (__u16)bpf_get_prandom_u32();
	headers.outer.ip.check = 0;
	headers.outer.udp.len = bpf_htons(len - sizeof(headers.outer.ip));
	headers.outer.udp.check = 0;
#pragma unroll
	for (__u32 i = 0; i < sizeof(headers.outer.ip) / 2; i++)
		sum += ((const __u16 *)&headers)[ETH_HLEN / 2 + i];
	sum = (sum & 0xffff) + (sum >> 16);
	headers.outer.ip.check = (__u16) ~(sum + (sum >> 16));
	if (bpf_skb_store_bytes(skb, 0, &headers, sizeof(headers), 0))
		return TC_ACT_SHOT;

	return (int)bpf_redirect(flow->out.ifindex, 0);
}

SEC("tc") int port_ingress(struct __sk_buff *skb)
{
	struct packet p = { 0 };
	const struct flow *flow;

	if (!parse_frame(skb, 0, &p))
		return KERNEL_PATH;
	flow = find_lease(skb, &p);
	if (!flow)
		return KERNEL_PATH;
	if (flow->out.remote)
		return encapsulate(skb, &p, flow);
	bpf_skb_change_type(skb, PACKET_HOST);

	return (int)bpf_redirect_peer(flow->out.ifindex, 0);
}

SEC("tc") int uplink_ingress(struct __sk_buff *skb)
{
	const struct outer *o = parse_outer(skb);
	__u64 flags = BPF_F_ADJ_ROOM_FIXED_GSO;
	struct packet p = { 0 };
	const struct flow *flow;

	/* The kernel copies a congestion mark to the inner header. */
	if (!o || skb->pkt_type != PACKET_HOST || (o->ip.tos & ECN_CE) == ECN_CE || !o->ip.saddr)
		return KERNEL_PATH;
	p.key.in = (struct hop){ skb->ifindex, o->ip.daddr, o->ip.saddr, o->vni, o->udp.dest };
	if (!parse_frame(skb, sizeof(*o), &p))
		return KERNEL_PATH;
	flow = find_lease(skb, &p);
	if (!flow || has_ipsec(flow))
		return KERNEL_PATH;
	if (p.key.eth.type == bpf_htons(ETH_P_IPV6))
		flags |= DECAP_L3_IPV6;
	if (bpf_skb_adjust_room(skb, -(int)sizeof(*o), BPF_ADJ_ROOM_MAC, flags))
		return KERNEL_PATH;
	if (bpf_skb_store_bytes(skb, 0, &p.key.eth, ETH_HLEN, 0))
		return TC_ACT_SHOT;

	return (int)bpf_redirect_peer(flow->out.ifindex, 0);
}

char program_license[] SEC("license") = "GPL";
