/* SPDX-License-Identifier: GPL-2.0-or-later */
/* probe-progress - how far the packet got and what is ruled out, when no probe shows a cause */
#ifndef WHY_PROBE_PROGRESS_H
#define WHY_PROBE_PROGRESS_H

struct why;

/* Without a cause, reports how far the probe got and what is ruled out. Return: true. */
bool report_probe_progress(struct why *w);

#endif
