/* SPDX-License-Identifier: GPL-2.0-or-later */
/* build-id - see build-id.h.  HEDDLE_STAMP comes from the Makefile. */
#include "lib/base/build-id.h"

#include <stdint.h>
#include <string.h>
#include <unistd.h>

STAMP_NOTE(stamp_build_note, STAMP_BUILD, HEDDLE_STAMP);

const char heddle_build_id[] = HEDDLE_STAMP;

#define OUR_CLASS (__ELF_NATIVE_CLASS == 64 ? ELFCLASS64 : ELFCLASS32)

#define MAX_SEGMENTS 32 /* a program has about 14 */

/* The contents of a file's note segments, one after the other. */
struct notes {
	uint8_t bytes[2048];
	size_t len;
};

/* Linkers differ in where they put the notes.  A segment that does not fit is left out. */
static void read_notes(int fd, struct notes *ret)
{
	struct {
		ElfW(Ehdr) elf;
		ElfW(Phdr) segments[MAX_SEGMENTS];
	} head = {};

	ret->len = 0;
	if (pread(fd, &head, sizeof(head), 0) < 0 ||
	    memcmp(head.elf.e_ident, ELFMAG, SELFMAG) != 0 ||
	    head.elf.e_ident[EI_CLASS] != OUR_CLASS || head.elf.e_phoff != sizeof(head.elf))
		return;
	for (size_t i = 0; i < head.elf.e_phnum && i < MAX_SEGMENTS; i++) {
		const ElfW(Phdr) *segment = &head.segments[i];
		const size_t len = segment->p_filesz;

		if (segment->p_type == PT_NOTE && len <= sizeof(ret->bytes) - ret->len &&
		    pread(fd, ret->bytes + ret->len, len, (off_t)segment->p_offset) == (ssize_t)len)
			ret->len += len;
	}
}

static uint64_t align_to_4(uint64_t n)
{
	return (n + 3) & ~(uint64_t)3;
}

/* Return: the text of heddle's note of @type, which points into @notes, or NULL. */
static const char *find_note(const struct notes *notes, uint32_t type)
{
	size_t offset = 0;
	ElfW(Nhdr) note;

	while (notes->len - offset >= sizeof(note)) {
		const char *owner = (const char *)notes->bytes + offset + sizeof(note), *text;
		uint64_t size;

		memcpy(&note, notes->bytes + offset, sizeof(note));
		size = sizeof(note) + align_to_4(note.n_namesz) + align_to_4(note.n_descsz);
		if (size > notes->len - offset)
			return NULL;
		text = owner + align_to_4(note.n_namesz);
		if (note.n_type == type && note.n_namesz == sizeof(STAMP_OWNER) &&
		    memcmp(owner, STAMP_OWNER, sizeof(STAMP_OWNER)) == 0)
			return note.n_descsz > 0 && text[note.n_descsz - 1] == '\0' ? text : NULL;
		offset += size;
	}

	return NULL;
}

bool build_id_matches_plugin(int fd, const char *name)
{
	const char *build, *plugin;
	struct notes notes;

	read_notes(fd, &notes);
	build = find_note(&notes, STAMP_BUILD);
	plugin = find_note(&notes, STAMP_PLUGIN);

	return build && plugin && strcmp(build, heddle_build_id) == 0 && strcmp(plugin, name) == 0;
}

bool is_heddle_binary(int fd)
{
	struct notes notes;

	read_notes(fd, &notes);

	return find_note(&notes, STAMP_BUILD) != NULL;
}

struct version build_id_read_version(int fd)
{
	struct notes notes;
	const char *text;

	read_notes(fd, &notes);
	text = find_note(&notes, STAMP_VERSION);

	return version_parse(text ? text : "");
}
