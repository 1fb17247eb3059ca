/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mtu-black-hole - detect a path that silently drops large packets; see why.h */
#ifndef WHY_MTU_BLACK_HOLE_H
#define WHY_MTU_BLACK_HOLE_H

struct why;

/* The probe connects, but large packets are lost. */
bool diagnose_mtu_black_hole(struct why *w);

#endif
