/* SPDX-License-Identifier: GPL-2.0-or-later */
/* bpf - see bpf.h. */
#include "lib/kernel/bpf.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"

static int call_bpf(int command, union bpf_attr *attr)
{
	const int r = (int)syscall(SYS_bpf, command, attr, sizeof(*attr));

	return r < 0 ? -errno : r;
}

/* The kernel refuses an attribute with other bytes set, which an initializer does not clear. */
static int create_map(enum bpf_map_type type, size_t key_size, size_t value_size,
		      uint32_t max_entries)
{
	union bpf_attr attr;

	memset(&attr, 0, sizeof(attr));
	attr.map_type = type;
	attr.key_size = (uint32_t)key_size;
	attr.value_size = (uint32_t)value_size;
	attr.max_entries = max_entries;
	attr.map_flags = type == BPF_MAP_TYPE_SOCKMAP ? 0 : BPF_F_NO_PREALLOC;

	return call_bpf(BPF_MAP_CREATE, &attr);
}

/* @value: NULL deletes the entry */
static int write_map_entry(int map, const void *key, const void *value)
{
	union bpf_attr attr;

	memset(&attr, 0, sizeof(attr));
	attr.map_fd = (uint32_t)map;
	attr.key = (uintptr_t)key;
	attr.value = (uintptr_t)value;

	return call_bpf(value ? BPF_MAP_UPDATE_ELEM : BPF_MAP_DELETE_ELEM, &attr);
}

int bpf_map_open(enum bpf_map_type type, size_t key_size, uint32_t max_entries)
{
	return create_map(type, key_size, sizeof(uint32_t), max_entries);
}

int bpf_map_put(int map, const void *key, uint32_t value)
{
	const int r = write_map_entry(map, key, value ? &value : NULL);

	return r == -ENOENT && !value ? 0 : r;
}

static int create_sockmap(const int sockets[], size_t n)
{
	AUTO_FD int map =
		create_map(BPF_MAP_TYPE_SOCKMAP, sizeof(uint32_t), sizeof(uint64_t), (uint32_t)n);

	if (map < 0)
		return map;
	for (uint32_t i = 0; i < n; i++) {
		const uint64_t socket = (uint64_t)sockets[i];
		int r = 0;

		if (sockets[i] >= 0)
			r = write_map_entry(map, &i, &socket);
		if (r < 0)
			return r;
	}

	return MOVE_FD(map);
}

static int load_program(const char *name, const struct bpf_insn socket_select_insns[],
			size_t n_select, int map)
{
	const struct bpf_insn assign[] = {
		INSN_STORE(3, -4),
		INSN_LOOKUP(map, -4),
		INSN_IF_ABSENT(INSN_PASS),
		INSN_MOVE(7, 0),
		INSN_MOVE(1, 6),
		INSN_MOVE(2, 7),
		INSN_SET(3, 0),
		INSN_CALL(BPF_FUNC_sk_assign),
		INSN_MOVE(1, 7),
		INSN_CALL(BPF_FUNC_sk_release),
	};
	const size_t pass_index = 1 + n_select + ARRAY_SIZE(assign);
	AUTO_FREE struct bpf_insn *program = xcalloc(pass_index + 2, sizeof(*program));
	union bpf_attr attr;

	program[0] = INSN_MOVE(6, 1);
	memcpy(&program[1], socket_select_insns, n_select * sizeof(*socket_select_insns));
	memcpy(&program[1 + n_select], assign, sizeof(assign));
	program[pass_index] = INSN_SET(0, SK_PASS);
	program[pass_index + 1] = INSN(BPF_JMP | BPF_EXIT, 0, 0, 0, 0);
	for (size_t i = 0; i < pass_index; i++)
		if (program[i].off == INSN_PASS)
			program[i].off = (int16_t)(pass_index - i - 1);

	memset(&attr, 0, sizeof(attr));
	attr.prog_type = BPF_PROG_TYPE_SK_LOOKUP;
	attr.expected_attach_type = BPF_SK_LOOKUP;
	attr.insns = (uintptr_t)program;
	attr.insn_cnt = (uint32_t)pass_index + 2;
	attr.license = (uintptr_t)"GPL";
	snprintf(attr.prog_name, sizeof(attr.prog_name), "%s", name);

	return call_bpf(BPF_PROG_LOAD, &attr);
}

int sk_lookup_load(const char *name, const struct bpf_insn socket_select_insns[],
		   size_t n_instructions, const int sockets[], size_t n_sockets)
{
	AUTO_FD int map = create_sockmap(sockets, n_sockets);

	if (map < 0)
		return map;
	return load_program(name, socket_select_insns, n_instructions, map);
}

int sk_lookup_link(int program)
{
	AUTO_FD int netns = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
	union bpf_attr attr;

	if (netns < 0)
		return -errno;
	memset(&attr, 0, sizeof(attr));
	attr.link_create.prog_fd = (uint32_t)program;
	attr.link_create.target_fd = (uint32_t)netns;
	attr.link_create.attach_type = BPF_SK_LOOKUP;

	return call_bpf(BPF_LINK_CREATE, &attr);
}
