/* SPDX-License-Identifier: GPL-2.0-or-later */
/* build-id - see build-id.h.  HEDDLE_STAMP comes from the Makefile. */
#include "lib/base/build-id.h"

#include <stdint.h>
#include <string.h>
#include <unistd.h>

STAMP_NOTE(stamp_build_note, STAMP_BUILD, HEDDLE_STAMP);

const char heddle_build_id[] = HEDDLE_STAMP;

#define OUR_CLASS (__ELF_NATIVE_CLASS == 64 ? ELFCLASS64 : ELFCLASS32)

/* The notes are near the start of the file, so only this many bytes are searched. */
#define ELF_HEAD_SIZE 4096

struct elf_head {
	uint8_t bytes[ELF_HEAD_SIZE];
	size_t len;
};

static bool is_in_bounds(const struct elf_head *head, uint64_t offset, uint64_t len)
{
	return len <= head->len && offset <= head->len - len;
}

static uint64_t align_to_4(uint64_t n)
{
	return (n + 3) & ~(uint64_t)3;
}

/* Return: the text of heddle's note of @type in the segment at offset @offset, or NULL. */
static const char *find_note_in_segment(const struct elf_head *head, uint64_t offset, uint64_t len,
					uint32_t type)
{
	const uint64_t end = offset + len;
	ElfW(Nhdr) note;

	if (!is_in_bounds(head, offset, len))
		return NULL;
	while (end - offset >= sizeof(note)) {
		const char *owner = (const char *)head->bytes + offset + sizeof(note), *text;
		uint64_t size;

		memcpy(&note, head->bytes + offset, sizeof(note));
		size = sizeof(note) + align_to_4(note.n_namesz) + align_to_4(note.n_descsz);
		if (size > end - offset)
			return NULL;
		text = owner + align_to_4(note.n_namesz);
		if (note.n_type == type && note.n_namesz == sizeof(STAMP_OWNER) &&
		    memcmp(owner, STAMP_OWNER, sizeof(STAMP_OWNER)) == 0)
			return note.n_descsz > 0 && text[note.n_descsz - 1] == '\0' ? text : NULL;
		offset += size;
	}

	return NULL;
}

/* Return: the text of heddle's note of @type, which points into @head, or NULL. */
static const char *find_note(const struct elf_head *head, uint32_t type)
{
	const char *text = NULL;
	ElfW(Ehdr) elf;
	ElfW(Phdr) segment;

	if (!is_in_bounds(head, 0, sizeof(elf)))
		return NULL;
	memcpy(&elf, head->bytes, sizeof(elf));
	if (memcmp(elf.e_ident, ELFMAG, SELFMAG) != 0 || elf.e_ident[EI_CLASS] != OUR_CLASS)
		return NULL;

	for (size_t i = 0; !text && i < elf.e_phnum; i++) {
		uint64_t offset = elf.e_phoff + i * sizeof(segment);

		if (!is_in_bounds(head, offset, sizeof(segment)))
			return NULL;
		memcpy(&segment, head->bytes + offset, sizeof(segment));
		if (segment.p_type == PT_NOTE)
			text = find_note_in_segment(head, segment.p_offset, segment.p_filesz, type);
	}

	return text;
}

static void read_elf_head(int fd, struct elf_head *head)
{
	const ssize_t len = pread(fd, head->bytes, sizeof(head->bytes), 0);

	head->len = len < 0 ? 0 : (size_t)len;
}

bool build_id_matches_plugin(int fd, const char *name)
{
	const char *build, *plugin;
	struct elf_head head;

	read_elf_head(fd, &head);
	build = find_note(&head, STAMP_BUILD);
	plugin = find_note(&head, STAMP_PLUGIN);

	return build && plugin && strcmp(build, heddle_build_id) == 0 && strcmp(plugin, name) == 0;
}

bool is_heddle_binary(int fd)
{
	struct elf_head head;

	read_elf_head(fd, &head);

	return find_note(&head, STAMP_BUILD) != NULL;
}

struct version build_id_read_version(int fd)
{
	struct elf_head head;
	const char *text;

	read_elf_head(fd, &head);
	text = find_note(&head, STAMP_VERSION);

	return version_parse(text ? text : "");
}
