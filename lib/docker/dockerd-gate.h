/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dockerd-gate - connect to dockerd only while that cannot make systemd start it
 *
 * docker.socket stays open when dockerd stops.  Any connection that dockerd has not accepted by then
 * starts it again, even if the client has closed its end.  dockerd accepts nothing while it starts,
 * nor from its SIGTERM on, although it still calls its drivers and sends events.
 *
 * Theory of operation
 *
 * A client holds a shared lock, the client lock, while it checks dockerd's state and connects.  It
 * gets that state from systemd, and a queued stop of docker.service counts as stopping.  Running
 * systemctl is slow, so `heddle-docker --watch` marks the dockerd that it is connected to as ready,
 * with a second lock.
 *
 * The watcher's unit is PartOf= and After= docker.service, so systemd sends dockerd its SIGTERM only
 * when the watcher has exited.  Before that, the watcher removes that mark and waits for all client
 * locks.  Thus a client either connects before that SIGTERM, or sees the queued stop.  Without the
 * watcher, or if the signal does not come from a stop of the unit, a client can be late by the time
 * of one check.
 *
 * On a host without systemd the gate is always open.
 */
#ifndef DOCKERD_GATE_H
#define DOCKERD_GATE_H

#include "lib/base/well-known-paths.h"

#define DOCKERD_SOCKET	  "/run/docker.sock"
#define DOCKERD_GATE_FILE CNI_RUN_DIR "/heddle-dockerd.lock"

/*
 * Whether dockerd is starting, running or stopping.  An interactive command checks it first:
 * connecting to a stopped one's socket makes systemd start it.
 */
bool dockerd_is_running(void);

/**
 * dockerd_gate_enter() - get permission to connect to DOCKERD_SOCKET
 * @timeout_ms:	for the wait while dockerd starts; 0: no limit
 * @gate_fd:	gets a descriptor, or -1.  Close it once connected: it delays a stop of dockerd
 *		by up to 2 s
 *
 * Return: 0; -ESHUTDOWN if dockerd is stopped or stopping; -ETIMEDOUT if it is still starting.
 */
int dockerd_gate_enter(int timeout_ms, int *gate_fd);

/* The same, but always 0 in an interactive command.  dockerd-client.c calls it for each request. */
int dockerd_gate_enter_if_unattended(int timeout_ms, int *gate_fd);

/* Declare this process a command that a user has typed, unless an ancestor has called the next function. */
void dockerd_gate_set_interactive(void);

/* Undo that, also for the programs that this process runs. */
void dockerd_gate_set_unattended(void);

/* ---- for the watcher -------------------------------------------------------- */

/* Make SIGTERM end this process only when no other holds the client lock, or after 2 s. */
void dockerd_gate_drain_on_sigterm(void);

/*
 * Tell clients that dockerd accepts connections, until the next function is called or this process
 * ends.
 * @idle_conn: borrowed for that time; from dockerd_open_idle(), or negative
 */
void dockerd_gate_mark_ready(int idle_conn);
void dockerd_gate_unmark_ready(void);

#endif
