/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * glibc-stubs - stubs that keep unused parts of glibc out of static plugins
 *
 * The linker finds these definitions before those in libc.a.  They are marked as used, as LTO
 * would drop them before the linker sees the parts of libc.a that refer to them.
 */
#include <stdlib.h>

/* Saves 70 KB: no plugin scans floating-point numbers or uses wide-character streams. */
#define NEVER(function)                                                                            \
	[[noreturn]] void never_##function(void) __asm__("__" #function "_internal")               \
		__attribute__((weak, used));                                                       \
	[[noreturn]] void never_##function(void)                                                   \
	{                                                                                          \
		abort();                                                                           \
	}
NEVER(strtof)
NEVER(strtold)
NEVER(strtof128)
NEVER(vfwprintf)
