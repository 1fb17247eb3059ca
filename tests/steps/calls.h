/* SPDX-License-Identifier: GPL-2.0-or-later */
/* calls - recognize and describe the system calls that change the network or a file */
#ifndef STEPS_CALLS_H
#define STEPS_CALLS_H

#include <stdint.h>
#include <sys/types.h>

/* The exit status if the machine does not let one process inspect another. */
#define EXIT_REFUSED 77

struct call {
	pid_t tid;
	char text[400]; /* such as "+link:eth0" or "-element:admitted"; empty if nothing changes */
};

/*
 * Set @call->text for the system call @number with the six arguments @args, at whose entry the
 * traced thread @call->tid has stopped.  Exits with EXIT_REFUSED if it may not inspect the thread.
 */
void calls_describe(struct call *call, uint64_t number, const uint64_t *args);

#endif
