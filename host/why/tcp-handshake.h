/* SPDX-License-Identifier: GPL-2.0-or-later */
/* tcp-handshake - a complete TCP connection, for --connect, which the server may close at once; see why.h */
#ifndef WHY_TCP_HANDSHAKE_H
#define WHY_TCP_HANDSHAKE_H

struct why;

bool diagnose_full_tcp_handshake(struct why *w); /* --connect: the server sees this connection */

#endif
