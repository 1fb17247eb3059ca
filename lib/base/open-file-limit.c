/* SPDX-License-Identifier: GPL-2.0-or-later */
/* open-file-limit - see open-file-limit.h */
#include "lib/base/open-file-limit.h"

void open_file_limit_raise(rlim_t wanted)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) < 0 || limit.rlim_cur >= wanted)
		return;
	limit.rlim_cur = wanted < limit.rlim_max ? wanted : limit.rlim_max;
	(void)setrlimit(RLIMIT_NOFILE, &limit);
}
