/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netd-wait - see netd-wait.h */
#include "drivers/docker/netd-wait.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/cni/netd-client.h"

#define WAIT_MS	 20000 /* dockerd gives up on a request after 30 s */
#define PAUSE_MS 100   /* before each new attempt */
#define QUEUE_S	 3     /* after a wait in vain, requests fail at once for this long */

/*
 * Until when requests do not wait, in seconds of clock_ms(); shared by all processes.  dockerd
 * starts the containers of a network one after another, and their waits must not add up.
 */
static atomic_uint *no_wait_until;

void netd_wait_init(void)
{
	void *shared = mmap(NULL, sizeof(*no_wait_until), PROT_READ | PROT_WRITE,
			    MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	no_wait_until = xcheck_alloc(shared == MAP_FAILED ? NULL : shared);
}

static bool is_start_method(const char *method)
{
	return strcmp(method, "/IpamDriver.RequestAddress") == 0 ||
	       strcmp(method, "/NetworkDriver.CreateEndpoint") == 0 ||
	       strcmp(method, "/NetworkDriver.Join") == 0;
}

bool netd_wait_for_retry(const char *method, const struct err *e, int64_t start)
{
	AUTO(netd_closep) struct netd *netd = NULL;
	const int64_t now = clock_ms(), left = start + WAIT_MS - now;

	if (!is_start_method(method) || e->reason != ERR_NETD_AWAY || left <= 0 ||
	    now / 1000 < *no_wait_until)
		return false;
	fprintf(stderr, "%s: waiting for netd\n", method);
	(void)poll(NULL, 0, PAUSE_MS);
	if (netd_connect_retry(NULL, (int)left, &netd, NULL) == 0)
		return true;
	*no_wait_until = (unsigned int)(clock_ms() / 1000 + QUEUE_S);

	return false;
}
