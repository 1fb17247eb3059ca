/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * bpf - small sk_lookup programs and their maps, without a BPF compiler or libbpf
 *
 * Such a program runs when the kernel looks for the listener of a packet, and may choose a socket
 * that is bound elsewhere.  It is attached for as long as its link's descriptor is open.
 *
 * All functions return a negative errno on failure, and the caller owns the descriptors.  They need
 * CAP_BPF and CAP_NET_ADMIN.
 *
 * Source: Documentation/bpf/prog_sk_lookup.rst of the kernel (since 5.9).
 */
#ifndef KERNEL_BPF_H
#define KERNEL_BPF_H

#include <linux/bpf.h>
#include <stddef.h>
#include <stdint.h>

/* ---- instructions: R6 is the struct bpf_sk_lookup, and R10 the frame pointer ---------------- */

#define INSN(code_, dst, src, off_, imm_)                                                          \
	((struct bpf_insn){ .code = (code_),                                                       \
			    .dst_reg = (dst),                                                      \
			    .src_reg = (src),                                                      \
			    .off = (int16_t)(off_),                                                \
			    .imm = (int32_t)(imm_) })
#define INSN_MOVE(dst, src)	 INSN(BPF_ALU64 | BPF_MOV | BPF_X, dst, src, 0, 0)
#define INSN_SET(dst, value)	 INSN(BPF_ALU64 | BPF_MOV | BPF_K, dst, 0, 0, value)
#define INSN_ADD(dst, value)	 INSN(BPF_ALU64 | BPF_ADD | BPF_K, dst, 0, 0, value)
#define INSN_AND(dst, src)	 INSN(BPF_ALU64 | BPF_AND | BPF_X, dst, src, 0, 0)
#define INSN_READ(dst, src, off) INSN(BPF_LDX | BPF_MEM | BPF_W, dst, src, off, 0)
#define INSN_FIELD(dst, field)	 INSN_READ(dst, 6, offsetof(struct bpf_sk_lookup, field))
#define INSN_STORE(src, off)	 INSN(BPF_STX | BPF_MEM | BPF_W, 10, src, off, 0)
#define INSN_CALL(function)	 INSN(BPF_JMP | BPF_CALL, 0, 0, 0, function)

/* Jumps go over @n instructions, or with INSN_PASS to the kernel's own lookup.  32-bit values. */
#define INSN_PASS			 INT16_MAX
#define INSN_IF_EQUAL(dst, value, n)	 INSN(BPF_JMP32 | BPF_JEQ | BPF_K, dst, 0, n, value)
#define INSN_UNLESS_EQUAL(dst, value, n) INSN(BPF_JMP32 | BPF_JNE | BPF_K, dst, 0, n, value)
#define INSN_IF_ABSENT(n)		 INSN(BPF_JMP | BPF_JEQ | BPF_K, 0, 0, n, 0)
#define INSN_IF_PRESENT(n)		 INSN(BPF_JMP | BPF_JNE | BPF_K, 0, 0, n, 0)

/* Set R0 to the value of the key at @off of the frame, or to NULL.  R1 to R5 are lost. */
#define INSN_LOOKUP(map, off)                                                                      \
	INSN(BPF_LD | BPF_DW | BPF_IMM, 1, BPF_PSEUDO_MAP_FD, 0, map), INSN(0, 0, 0, 0, 0),        \
		INSN_MOVE(2, 10), INSN_ADD(2, off), INSN_CALL(BPF_FUNC_map_lookup_elem)

/* ---- programs ------------------------------------------------------------------------------ */

/**
 * sk_lookup_load() - load a program that chooses one of @sockets
 * @name:	for bpftool; 15 characters at most
 * @socket_select_insns:	sets R3 to an index of @sockets, or jumps to INSN_PASS
 * @sockets:	listening TCP sockets or unconnected UDP sockets; negative: none
 *
 * Return: the program's descriptor.
 */
int sk_lookup_load(const char *name, const struct bpf_insn socket_select_insns[],
		   size_t n_instructions, const int sockets[], size_t n_sockets);

/* Attach a program to the thread's network namespace.  Return: the link's descriptor. */
int sk_lookup_link(int program);

/* ---- maps with 32-bit values --------------------------------------------------------------- */

/* @type: a hash or an LPM trie, which allocate their entries on demand.  Return: its descriptor. */
int bpf_map_open(enum bpf_map_type type, size_t key_size, uint32_t max_entries);
/* Add or replace an entry; the @value 0 deletes it, also if there is none.  Return: 0. */
int bpf_map_put(int map, const void *key, uint32_t value);

#endif
