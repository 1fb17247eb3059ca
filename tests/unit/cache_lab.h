/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cache_lab - fixture with a temporary CNI cache directory */
#ifndef CACHE_LAB_H
#define CACHE_LAB_H

#include "host/base/paths.h"

struct lab {
	char dir[64];
	struct host_conf host_conf;
};

static int lab_setup(void **state)
{
	struct lab *lab = calloc(1, sizeof(*lab));

	assert_non_null(lab);
	snprintf(lab->dir, sizeof(lab->dir), "/tmp/cache_lab.XXXXXX");
	assert_non_null(mkdtemp(lab->dir));
	lab->host_conf.cache_dir = lab->dir;
	*state = lab;

	return 0;
}

static int lab_teardown(void **state)
{
	struct lab *lab = *state;
	char command[128];

	snprintf(command, sizeof(command), "rm -r %s", lab->dir);
	assert_int_equal(system(command), 0);
	free(lab);

	return 0;
}

#endif
