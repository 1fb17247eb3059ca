/* SPDX-License-Identifier: GPL-2.0-or-later */
/* option-labels - see option-labels.h */
#include "cli/doctor/option-labels.h"

#include <errno.h>
#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/base/paths.h"
#include "host/networks/compose-hash.h"
#include "host/networks/ownership.h"
#include "host/networks/docker-options.h"
#include "host/networks/option-labels.h"
#include "host/networks/podman-mirror.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/docker/engine-network.h"
#include "lib/network/driver-options.h"

/* ---- Docker ------------------------------------------------------------------ */

/* Whether @a and @b have the same items, whatever commas and white space separate them. */
static bool has_same_items(const char *a, const char *b)
{
	static const char separators[] = ", \t\r\n";

	for (size_t len = 1; len > 0; a += len, b += len) {
		a += strspn(a, separators);
		b += strspn(b, separators);
		len = strcspn(a, separators);
		if (len != strcspn(b, separators) || strncmp(a, b, len) != 0)
			return false;
	}

	return true;
}

/* Whether Docker has passed the same option.  `heddle network update` may have changed it since. */
static bool has_docker_option(const struct engine_network *entry, const struct network *net,
			      const char *option, const char *value)
{
	json_t *options = entry->options;

	JSON_EACH_MEMBER(key, given, options)
		if ((strcmp(key, option) == 0 || driver_option_is_alias(net, key, option)) &&
		    has_same_items(json_text(options, key), value))
			return true;

	return false;
}

static void check_docker_label(struct doctor *d, const struct engine_network *entry,
			       const struct network *net, const char *option, const char *value)
{
	const char *name = entry->name;
	int r;

	if (has_docker_option(entry, net, option, value))
		return;
	if (strcmp(option, "network") == 0)
		r = ownership_has_name_or_alias(net, value) ? 0 : -EEXIST;
	else
		r = docker_option_check_applied(net, option, value, NULL);
	if (r < 0)
		doctor_report(d,
			      r == -EEXIST ? CAUSE_LABEL_WITH_DOCKER : CAUSE_LABEL_NO_DOCKER_OPTION,
			      name, option, value);
}

void option_labels_check_docker_entry(struct doctor *d, const struct engine_network *entry,
				      const struct network *net)
{
	json_t *labels = entry->labels;

	/* A mirror repeats its network's labels.  A config-only network hands them on. */
	if (entry->has_mirror_label || entry->is_config_only)
		return;
	JSON_EACH_MEMBER(label, value, labels) {
		const char *option = option_label_get_option(label);

		if (option && net)
			check_docker_label(d, entry, net, option, json_text(labels, label));
		else if (option && !driver_has_heddle_in_name(entry->driver_kind))
			doctor_report(d, CAUSE_LABEL_OTHER_DRIVER, entry->name, option,
				      json_text(labels, label), entry->driver);
	}
}

/* ---- Podman and the command ---------------------------------------------------- */

static void check_network_labels(struct doctor *d, const struct network *net)
{
	for (size_t i = 0; i < net->labels.count; i++) {
		const struct network_pair *label = &net->labels.items[i];
		const char *option = option_label_get_option(label->key);

		if (option &&
		    driver_options_check_applied(net, option, label->value, NULL) == -EEXIST)
			doctor_report(d, CAUSE_LABEL_NOT_APPLIED, net->name, option, label->value);
	}
}

/* Report if the driver would refuse to create Podman's network @name again. */
static void check_compose_network(struct doctor *d, const char *name)
{
	AUTO_JSON json_t *doc = podman_mirror_load_file(d->host_conf->podman_network_dir, name);
	enum compose_verdict verdict;

	/* A mirror has the labels of its network, which Podman has not created. */
	if (podman_mirror_is_mirror(doc))
		return;
	verdict = compose_check_network(doc, COMPOSE_STORED);
	if (verdict == COMPOSE_NO_LABEL)
		doctor_report(d, CAUSE_COMPOSE_OPTIONS_DROPPED, name);
	else if (verdict == COMPOSE_OTHER_HASH)
		doctor_report(d, CAUSE_COMPOSE_HASH_DIFFERS, name);
}

static void check_podman_native_labels(struct doctor *d, const struct network *net)
{
	for (size_t i = 0; i < net->labels.count; i++) {
		const char *option = option_label_get_option(net->labels.items[i].key);

		if (option)
			doctor_report(d, CAUSE_LABEL_OTHER_DRIVER, net->name, option,
				      net->labels.items[i].value, net->driver);
	}
}

void option_labels_check_networks(struct doctor *d)
{
	for (size_t i = 0; i < d->store.n_networks; i++) {
		const struct network *net = &d->store.networks[i];

		if (!net->config_only && ownership_get_network_creator(net) != CREATOR_DOCKER)
			check_network_labels(d, net);
		if (net->origin == NETWORK_PODMAN)
			check_compose_network(d, net->name);
	}
	for (size_t i = 0; i < d->store.heddle_name_by_podman_name.count; i++)
		check_compose_network(d, d->store.heddle_name_by_podman_name.items[i].key);
	for (size_t i = 0; i < d->store.n_netavark_networks; i++)
		check_podman_native_labels(d, &d->store.netavark_networks[i]);
}
