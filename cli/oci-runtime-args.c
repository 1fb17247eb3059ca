/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parse the command line and stop signal of an OCI runtime; see oci-drain-wrapper.h. */
#include "cli/oci-drain-wrapper.h"

#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "host/attachments/container-attach.h"
#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/json.h"
#include "lib/docker/engine-container.h"

/* Whether a global option takes its value from the next argument. */
static bool option_takes_value(const char *word)
{
	static const char *const options[] = { "root",	   "log",  "log-format",
					       "rootless", "criu", "cgroup-manager" };
	const char *name = word + strspn(word, "-");

	for (size_t i = 0; i < ARRAY_SIZE(options); i++)
		if (strcmp(name, options[i]) == 0)
			return true;

	return false;
}

/* "15", "TERM", "SIGTERM", "RTMIN+3".  Return: its number, or -1. */
static int parse_signal_name(const char *text)
{
	static const char rtmin[] = "RTMIN";
	int64_t n = decimal_parse_lenient(text, 1, SIGRTMAX);

	if (n > 0)
		return (int)n;
	if (strncasecmp(text, "SIG", 3) == 0)
		text += 3;
	for (int i = 1; i < NSIG; i++) {
		const char *name = sigabbrev_np(i);

		if (name && strcasecmp(name, text) == 0)
			return i;
	}
	if (strncasecmp(text, rtmin, strlen(rtmin)) != 0)
		return -1;
	n = strtol(text + strlen(rtmin), NULL, 10);

	return n >= 0 && SIGRTMIN + n <= SIGRTMAX ? SIGRTMIN + (int)n : -1;
}

bool oci_args_parse(int argc, char *const *argv, struct runtime_args *ret)
{
	const char *words[2] = { NULL, "TERM" };
	bool starts;
	size_t n = 0;
	int i = 1;

	while (i < argc && argv[i][0] == '-')
		i += 1 + option_takes_value(argv[i]);
	starts = i < argc && strcmp(argv[i], "start") == 0;
	if (!starts && (i >= argc || strcmp(argv[i], "kill") != 0))
		return false;
	ret->command_index = i;
	for (i++; i < argc; i++)
		if (argv[i][0] != '-' && n < ARRAY_SIZE(words))
			words[n++] = argv[i];
	ret->container_id = words[0];
	if (starts)
		ret->signal = 0;
	else
		ret->signal = parse_signal_name(words[1]);

	return ret->container_id && ret->signal >= 0;
}

#define CRI_TYPE_ANNOTATION "io.kubernetes.cri.container-type" /* containerd's */

bool oci_is_stop_signal(int signal, const json_t *annotations,
			const struct engine_container *docker_config)
{
	const char *text = json_text_or(annotations, "org.opencontainers.image.stopSignal", NULL);

	if (json_object_get(annotations, CRI_TYPE_ANNOTATION))
		return signal != SIGKILL;
	if (!text && docker_config)
		text = docker_config->stop_signal;

	return signal == (text && *text ? parse_signal_name(text) : SIGTERM);
}

bool oci_is_pod_container(const json_t *annotations)
{
	static const char *const keys[] = { CRI_TYPE_ANNOTATION,
					    "io.kubernetes.cri-o.ContainerType" };

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		const char *type = json_text_or(annotations, keys[i], NULL);

		if (type && strcmp(type, "container") == 0)
			return true;
	}

	return false;
}
