#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Load an sk_lookup program that reads ingress_ifindex, as heddle-ports' does, without attaching it.

Prints nothing if the kernel accepts it, or else the reason: the field is new in Linux 5.17, and a user namespace has no BPF.
"""
import ctypes
import os
import struct

SYS_BPF = {"x86_64": 321, "i686": 357, "aarch64": 280, "riscv64": 280, "armv7l": 386, "ppc64le": 361}
BPF_PROG_LOAD, BPF_PROG_TYPE_SK_LOOKUP, BPF_SK_LOOKUP = 5, 30, 36
INGRESS_IFINDEX = 64  # its offset in struct bpf_sk_lookup

# r0 = ctx->ingress_ifindex; r0 = SK_PASS; exit
program = ctypes.create_string_buffer(struct.pack("<" + "BBhi" * 3, 0x61, 0x10, INGRESS_IFINDEX, 0, 0xb7, 0, 0, 1, 0x95, 0, 0, 0))
licence = ctypes.create_string_buffer(b"GPL")
# union bpf_attr: prog_type, insn_cnt, insns, license, …, expected_attach_type
attr = struct.pack("<IIQQ44xI", BPF_PROG_TYPE_SK_LOOKUP, 3, ctypes.addressof(program), ctypes.addressof(licence), BPF_SK_LOOKUP)
if ctypes.CDLL(None, use_errno=True).syscall(SYS_BPF[os.uname().machine], BPF_PROG_LOAD, attr, len(attr)) < 0:
    print(os.strerror(ctypes.get_errno()))
