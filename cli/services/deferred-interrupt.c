/* SPDX-License-Identifier: GPL-2.0-or-later */
/* deferred-interrupt - see deferred-interrupt.h */
#include "cli/services/deferred-interrupt.h"

#include <signal.h>
#include <stddef.h>

#include "lib/base/cleanup.h"

static volatile sig_atomic_t noted_signal;

static void note_signal(int number)
{
	noted_signal = number;
}

void interrupt_defer(bool on)
{
	static const int signals[] = { SIGINT, SIGTERM, SIGHUP };
	const struct sigaction action = { .sa_handler = on ? note_signal : SIG_DFL,
					  .sa_flags = SA_RESTART };
	struct sigaction current;

	for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
		if (sigaction(signals[i], NULL, &current) == 0 && current.sa_handler != SIG_IGN)
			(void)sigaction(signals[i], &action, NULL);
}

int interrupt_get_signal(void)
{
	return noted_signal;
}
