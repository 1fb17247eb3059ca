/* SPDX-License-Identifier: GPL-2.0-or-later */
/* kernel-types - the kernel's members and functions that flows.bpf.c uses; libbpf finds them by BTF */

#pragma clang attribute push(__attribute__((preserve_access_index)), apply_to = record)
struct net {
	struct {
		struct {
			struct {
				__u8 tcp_be_liberal;
			} tcp;
		} nf_ct_proto;
	} ct;
	struct {
		unsigned int policy_count[2]; /* XFRM_POLICY_IN, XFRM_POLICY_OUT */
	} xfrm;
};

struct Qdisc {
	int (*enqueue)(void); /* NULL: noqueue */
};

struct net_device {
	struct {
		struct net *net;
	} nd_net;
	struct Qdisc *qdisc;
};

struct sk_buff {
	struct net_device *dev;
	unsigned long _nfct; /* its conntrack entry, and enum ip_conntrack_info in the low bits */
};

struct nf_conn {
	unsigned long status;
	union {
		struct {
			__u8 state;
		} tcp;
	} proto;
};
#pragma clang attribute pop

struct bpf_ct_opts {
	__s32 netns_id, error;
	__u8 l4proto, dir, reserved[2];
};

extern struct nf_conn *bpf_skb_ct_lookup(struct __sk_buff *, struct bpf_sock_tuple *, __u32,
					 struct bpf_ct_opts *, __u32) __ksym;
extern int bpf_ct_change_timeout(struct nf_conn *, __u32) __ksym;
extern void bpf_ct_release(struct nf_conn *) __ksym;
