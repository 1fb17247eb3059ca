/* SPDX-License-Identifier: GPL-2.0-or-later */
/* icc-steps - the step of `heddle why` for two containers of a network with icc=false */
#ifndef WHY_ICC_STEPS_H
#define WHY_ICC_STEPS_H

struct network;
struct why;

/* Blame the isolation of @net, unless icc-except exempts the client or the server.  Return: whether it did. */
bool diagnose_icc_isolation(struct why *w, const struct network *net);

#endif
