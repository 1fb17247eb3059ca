/* SPDX-License-Identifier: GPL-2.0-or-later */
/* seeds - how many seeds a property test runs */
#ifndef SEEDS_H
#define SEEDS_H

/* CI runs the unit tests twice.  The run with sanitizers takes all @n seeds, and the plain one a tenth. */
#ifdef __SANITIZE_ADDRESS__
#define SEED_COUNT(n) (n)
#else
#define SEED_COUNT(n) (((n) + 9) / 10)
#endif

#endif
