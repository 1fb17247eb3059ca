/* SPDX-License-Identifier: GPL-2.0-or-later */
/* conflist-patch - see conflist-patch.h */
#include "lib/network/conflist-patch.h"

#include <errno.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

static bool is_same_json(const json_t *a, const json_t *b)
{
	return a == b || json_equal(a, b);
}

static bool has_element(const json_t *array, const json_t *element)
{
	for (size_t i = 0; i < json_array_size(array); i++)
		if (json_equal(json_array_get(array, i), element))
			return true;

	return false;
}

/* For arrays whose order has no meaning.  Elements that the user added stay. */
static void patch_set(json_t *doc, const json_t *old, const json_t *new)
{
	for (size_t i = json_array_size(doc); i-- > 0;)
		if (has_element(old, json_array_get(doc, i)) &&
		    !has_element(new, json_array_get(doc, i)))
			json_array_remove(doc, i);
	JSON_EACH(element, new)
		if (!has_element(old, element) && !has_element(doc, element))
			json_array_append(doc, element);
}

/* @sets: host-local's "ranges", an array of arrays.  Return: the range of @subnet, or NULL. */
static json_t *find_range(const json_t *sets, const char *subnet)
{
	JSON_EACH(set, sets)
		JSON_EACH(range, set)
			if (json_text_is(range, "subnet", subnet))
				return range;

	return NULL;
}

static size_t count_ranges(const json_t *sets, const char *subnet)
{
	size_t n = 0;

	JSON_EACH(set, sets)
		JSON_EACH(range, set)
			n += json_text_is(range, "subnet", subnet);

	return n;
}

/*
 * Patches @in_file, an element of @sets.  A new ipRange replaces hand-written bounds, which
 * host-local would intersect with it.  Several ranges of one subnet keep their bounds, or they
 * would overlap.
 */
static void patch_range(const json_t *sets, json_t *in_file, json_t *old, json_t *new)
{
	if (!json_text_is(old, "ipRange", json_text(new, "ipRange")) &&
	    count_ranges(sets, json_text(new, "subnet")) == 1) {
		json_object_del(in_file, "rangeStart");
		json_object_del(in_file, "rangeEnd");
	}
	conflist_patch_object(in_file, old, new);
}

/*
 * Whether the metadata's array @in_file has the subnets of @generated, which a hand edit can
 * change.
 */
static bool has_same_subnets(const json_t *in_file, const json_t *generated)
{
	JSON_EACH_AT(i, subnet, generated)
		if (!json_text_is(subnet, "subnet",
				  json_text(json_array_get(in_file, i), "subnet")))
			return false;

	return json_is_array(in_file) && json_array_size(in_file) == json_array_size(generated);
}

static void patch_subnets(json_t *doc, const json_t *old, const json_t *new)
{
	JSON_EACH_AT(i, subnet, new) {
		if (i < json_array_size(old))
			conflist_patch_object(json_array_get(doc, i), json_array_get(old, i),
					      subnet);
		else
			json_array_append(doc, subnet);
	}
}

/* An update removes no subnet, and adds one only together with its family, which is a new set. */
static void patch_ranges(json_t *doc, const json_t *old, const json_t *new)
{
	JSON_EACH(set, new)
		JSON_EACH(range, set) {
			json_t *old_range = find_range(old, json_text(range, "subnet"));
			json_t *in_file = find_range(doc, json_text(range, "subnet"));

			if (in_file)
				patch_range(doc, in_file, old_range, range);
			else if (!old_range)
				json_array_append(doc, set);
		}
}

/* @old and @new: the generated values of @key, NULL where it is absent. */
static void patch_key(json_t *doc, const char *key, json_t *old, json_t *new)
{
	json_t *in_file = json_object_get(doc, key);

	if (is_same_json(old, new))
		return;
	if (json_is_object(in_file) && json_is_object(new ?: old))
		conflist_patch_object(in_file, old, new);
	else if (json_is_array(in_file) && strcmp(key, "ranges") == 0)
		patch_ranges(in_file, old, new);
	else if (strcmp(key, "subnets") == 0 && has_same_subnets(in_file, old))
		patch_subnets(in_file, old, new);
	else if (json_is_array(in_file) &&
		 (strcmp(key, "routes") == 0 || strcmp(key, "exclude") == 0))
		patch_set(in_file, old, new);
	else
		in_file = NULL;

	if (!new && json_object_size(in_file) == 0 && json_array_size(in_file) == 0)
		json_object_del(doc, key);
	else if (!in_file)
		json_object_set(doc, key, new);
}

void conflist_patch_object(json_t *doc, json_t *old, json_t *new)
{
	JSON_EACH_MEMBER(key, value, old)
		if (!json_object_get(new, key))
			patch_key(doc, key, value, NULL);
	JSON_EACH_MEMBER(key, value, new)
		patch_key(doc, key, json_object_get(old, key), value);
}

/* The user, or an earlier release, may have chained these plugins instead of building them in. */
static void patch_chained_plugins(const json_t *doc, json_t *old, json_t *new)
{
	static const char *const types[] = { "firewall", "portmap", "bandwidth" };

	for (size_t i = 0; i < ARRAY_SIZE(types); i++) {
		json_t *in_file = conflist_find_plugin(doc, types[i]);

		if (!in_file)
			continue;
		conflist_patch_object(in_file, json_object_get(old, types[i]),
				      json_object_get(new, types[i]));
		json_object_del(old, types[i]);
		json_object_del(new, types[i]);
	}
}

int conflist_patch(json_t *doc, const struct network *old, const struct network *new, struct err *e)
{
	AUTO(network_clear) struct network from = { 0 }, to = { 0 };
	json_t *plugin = conflist_find_plugin(doc, old->driver), *old_plugin, *new_plugin;
	int r;

	if (!plugin) {
		r = err_msg(e, EINVAL,
			    "cannot update network %s: its conflist no longer has the plugin %s",
			    old->name, old->driver);
		return err_advise(e, r, "; ", "edit the file instead, and run heddle repair");
	}
	network_copy(old, &from);
	network_copy(new, &to);
	r = network_build_conflist(&from, NULL, e);
	if (r < 0)
		return r;
	r = network_build_conflist(&to, NULL, e);
	if (r < 0)
		return r;
	old_plugin = conflist_find_plugin(from.conflist, old->driver);
	new_plugin = conflist_find_plugin(to.conflist, old->driver);
	patch_chained_plugins(doc, old_plugin, new_plugin);
	conflist_patch_object(plugin, old_plugin, new_plugin);
	json_object_del(from.conflist, "plugins");
	json_object_del(to.conflist, "plugins");
	conflist_patch_object(doc, from.conflist, to.conflist);

	return 0;
}
