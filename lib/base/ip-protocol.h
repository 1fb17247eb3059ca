/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ip-protocol - the names of the IP protocols that ports and rules can have: tcp, udp, sctp and icmp */
#ifndef IP_PROTOCOL_H
#define IP_PROTOCOL_H

#include <stdint.h>

/* @name: in any case.  Return: its IPPROTO_ number; 0 for any other name. */
uint8_t ip_protocol_find_number(const char *name);

/* Return: in lower case; NULL for any other number, including IPPROTO_ICMPV6. */
const char *ip_protocol_find_name(uint8_t number);

/* Whether @number is TCP, UDP or SCTP. */
bool ip_protocol_has_ports(uint8_t number);

#endif
