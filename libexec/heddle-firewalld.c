/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * heddle-firewalld - manage the source addresses of a firewalld zone over D-Bus
 *
 *	heddle-firewalld {add|remove|query} ZONE [ADDRESS/LENGTH…]
 *	heddle-firewalld list ZONE
 *	heddle-firewalld dump ZONE…
 *
 * The firewall plugin runs it on hosts with firewalld.  It is a separate program because the
 * plugins are linked statically, and only it needs libdbus.  add and remove are idempotent.  A
 * source in another zone, which the config named at ADD, is removed from that zone.  query, and add
 * without addresses, change nothing.
 *
 * firewall-cmd --runtime-to-permanent also saves containers' sources.  So remove covers the
 * permanent configuration too, and list prints both, one source per line.
 *
 * dump prints parts of the runtime configuration as a JSON object, with firewalld's own keys:
 *
 *	active		the interfaces and sources of each zone that has any
 *	zones		the settings of each ZONE that exists
 *	policies	the settings of each policy
 *	ipsets		the entries of each source "ipset:NAME"
 *
 * Exit status: 0; 1 with the reason on standard error; 2 if firewalld is not running; 3 from query,
 * naming the first address that is not a source of the zone; 4 if the bus or firewalld times out.
 * The next calls then use a short timeout.
 *
 * Source: firewalld.dbus(5); D-Bus specification.
 */
#include <dbus/dbus.h>
#include <fcntl.h>
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/helper-daemon.h"
#include "lib/base/json.h"
#include "lib/base/well-known-paths.h"

#define NAME	       "org.fedoraproject.FirewallD1"
#define PATH	       "/org/fedoraproject/FirewallD1"
#define ZONE	       NAME ".zone"
#define POLICY	       NAME ".policy"
#define IPSET	       NAME ".ipset"
#define PERMANENT      NAME ".config"
#define PERMANENT_PATH PATH "/config"

enum { DONE, FAILED, NOT_RUNNING, MISSING, TIMED_OUT };

static const struct verb {
	const char *name, *method;
	const char *unchanged_error; /* the error that means no change was needed; or NULL */
	/* the error that means another zone has the source; or NULL */
	const char *other_zone_error;
} verbs[] = {
	{ "add", "addSource", "ZONE_ALREADY_SET" },
	{ "remove", "removeSource", "UNKNOWN_SOURCE", "ZONE_CONFLICT" },
	{ "query", "querySource", NULL },
	{ "list", "getSources", NULL },
	{ "dump", NULL, NULL },
};

/* ---- timeouts -------------------------------------------------------------- */

#define SHORT_TIMEOUT_S 1  /* timeout for a peer whose last call timed out */
#define MARKER_TTL_S	30 /* after which it gets its full timeout again */

/* libdbus has no connect timeout, and waits 25 s for each call, so alarm() limits both. */
struct peer {
	const char *marker; /* file that records a timeout, and holds the bus address */
	const char *timeout_message;
	int timeout_s;
};

static const struct peer bus_peer = {
	HEDDLE_RUN_DIR "/silent-bus",
	"the system bus does not answer: see systemctl status dbus",
	3,
};

/* firewalld may be busy reloading its rules. */
static const struct peer firewalld_peer = {
	HEDDLE_RUN_DIR "/silent-firewalld",
	"it does not answer: see systemctl status firewalld",
	10,
};

static const struct peer *awaited_peer;
static const char *bus_address;

/* SIGALRM handler: uses only calls that signal-safety(7) allows. */
static void on_dbus_timeout(int)
{
	int fd = open(awaited_peer->marker, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (fd >= 0)
		(void)!write(fd, bus_address, strlen(bus_address));
	(void)!write(STDERR_FILENO, awaited_peer->timeout_message,
		     strlen(awaited_peer->timeout_message));
	_exit(TIMED_OUT);
}

static bool firewalld_timed_out_recently(const struct peer *p)
{
	int fd = open(p->marker, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	char text[512] = "";
	struct stat st;
	bool is_new;

	if (fd < 0)
		return false;
	is_new = fstat(fd, &st) == 0 && llabs((long long)time(NULL) - st.st_mtime) < MARKER_TTL_S;
	(void)!read(fd, text, sizeof(text) - 1);
	close(fd);
	if (!is_new)
		unlink(p->marker);

	return is_new && strcmp(text, bus_address) == 0;
}

/* Install the SIGALRM handler, and unblock the signal, which a supervisor may have blocked. */
static void install_alarm_handler(void)
{
	sigset_t alarm_only;

	bus_address = getenv("DBUS_SYSTEM_BUS_ADDRESS");
	if (!bus_address)
		bus_address = "";
	mkdir(HEDDLE_RUN_DIR, 0755);
	signal(SIGALRM, on_dbus_timeout);
	sigemptyset(&alarm_only);
	sigaddset(&alarm_only, SIGALRM);
	sigprocmask(SIG_UNBLOCK, &alarm_only, NULL);
}

/*
 * Start the timeout for @next.  The program exits unless this is called again in time; NULL stops
 * it.
 */
static void arm_dbus_timeout(const struct peer *next)
{
	alarm(0);
	if (awaited_peer && firewalld_timed_out_recently(awaited_peer))
		unlink(awaited_peer->marker);
	awaited_peer = next;
	if (next)
		alarm(firewalld_timed_out_recently(next) ? SHORT_TIMEOUT_S
							 : (unsigned int)next->timeout_s);
}

/* ---- D-Bus calls ----------------------------------------------------------- */

struct firewalld_method {
	const char *path, *interface, *name;
};

/*
 * @arg1, @arg2: string arguments, or NULL.  The call must not activate firewalld: the administrator
 * may have stopped it.
 */
static DBusMessage *call_firewalld(DBusConnection *bus, const struct firewalld_method *m,
				   const char *arg1, const char *arg2, DBusError *error)
{
	DBusMessage *request = dbus_message_new_method_call(NAME, m->path, m->interface, m->name);
	DBusMessage *reply;

	if (!request ||
	    (arg1 &&
	     !dbus_message_append_args(request, DBUS_TYPE_STRING, &arg1, DBUS_TYPE_INVALID)) ||
	    (arg2 &&
	     !dbus_message_append_args(request, DBUS_TYPE_STRING, &arg2, DBUS_TYPE_INVALID))) {
		dbus_set_error(error, DBUS_ERROR_NO_MEMORY, "out of memory");
		reply = NULL;
	} else {
		dbus_message_set_auto_start(request, FALSE);
		reply = dbus_connection_send_with_reply_and_block(bus, request,
								  DBUS_TIMEOUT_INFINITE, error);
	}
	if (request)
		dbus_message_unref(request);

	return reply;
}

/* ---- the permanent configuration ------------------------------------------- */

/*
 * Return: the D-Bus object path of the permanent zone, owned by the caller; NULL if there is none.
 */
static char *find_permanent_firewalld_zone(DBusConnection *bus, const char *zone)
{
	const struct firewalld_method m = { PERMANENT_PATH, PERMANENT, "getZoneByName" };
	DBusError error = DBUS_ERROR_INIT;
	DBusMessage *reply = call_firewalld(bus, &m, zone, NULL, &error);
	char *path = NULL;

	if (reply &&
	    dbus_message_get_args(reply, &error, DBUS_TYPE_OBJECT_PATH, &path, DBUS_TYPE_INVALID))
		path = strdup(path);
	if (reply)
		dbus_message_unref(reply);
	dbus_error_free(&error);

	return path;
}

/* Return: a NULL-terminated list for dbus_free_string_array(), or NULL on error. */
static char **get_firewalld_zone_sources(DBusConnection *bus, const struct firewalld_method *m,
					 const char *zone)
{
	DBusError error = DBUS_ERROR_INIT;
	DBusMessage *reply = call_firewalld(bus, m, zone, NULL, &error);
	char **sources = NULL;
	int n;

	if (reply) {
		(void)dbus_message_get_args(reply, &error, DBUS_TYPE_ARRAY, DBUS_TYPE_STRING,
					    &sources, &n, DBUS_TYPE_INVALID);
		dbus_message_unref(reply);
	}
	dbus_error_free(&error);

	return sources;
}

static void print_firewalld_zone_sources(DBusConnection *bus, const char *zone)
{
	char *path = find_permanent_firewalld_zone(bus, zone);
	const struct firewalld_method runtime_method = { PATH, ZONE, "getSources" };
	const struct firewalld_method permanent_method = { path, PERMANENT ".zone", "getSources" };
	char **lists[] = { get_firewalld_zone_sources(bus, &runtime_method, zone), NULL };

	if (path)
		lists[1] = get_firewalld_zone_sources(bus, &permanent_method, NULL);
	for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
		for (char **source = lists[i]; source && *source; source++)
			puts(*source);
		dbus_free_string_array(lists[i]);
	}
	free(path);
}

static int remove_permanent_zone_source(DBusConnection *bus, const char *path, const char *source)
{
	const struct firewalld_method m = { path, PERMANENT ".zone", "removeSource" };
	DBusError error = DBUS_ERROR_INIT;
	DBusMessage *reply = call_firewalld(bus, &m, source, NULL, &error);

	if (reply) {
		dbus_message_unref(reply);
		return DONE;
	}
	fprintf(stderr, "remove the saved source %s: %s", source, error.message);
	dbus_error_free(&error);

	return FAILED;
}

/*
 * Remove the NULL-terminated @sources from the permanent zone.  Its file is written only if it has
 * one of them.
 */
static int remove_permanent_zone_sources(DBusConnection *bus, const char *zone, char **sources)
{
	char *path = find_permanent_firewalld_zone(bus, zone);
	const struct firewalld_method m = { path, PERMANENT ".zone", "getSources" };
	char **saved = NULL;
	int r = DONE;

	if (path)
		saved = get_firewalld_zone_sources(bus, &m, NULL);
	for (char **s = saved; s && *s; s++)
		for (char **unwanted = sources; *unwanted && r == DONE; unwanted++)
			if (strcmp(*s, *unwanted) == 0)
				r = remove_permanent_zone_source(bus, path, *s);
	dbus_free_string_array(saved);
	free(path);

	return r;
}

/* ---- one runtime source ---------------------------------------------------- */

/* Return: the name of the source's zone, owned by the caller; NULL if there is none. */
static char *get_firewalld_zone_of_source(DBusConnection *bus, const char *source)
{
	const struct firewalld_method m = { PATH, ZONE, "getZoneOfSource" };
	DBusError error = DBUS_ERROR_INIT;
	DBusMessage *reply = call_firewalld(bus, &m, source, NULL, &error);
	const char *zone = NULL;
	char *copy = NULL;

	if (reply &&
	    dbus_message_get_args(reply, &error, DBUS_TYPE_STRING, &zone, DBUS_TYPE_INVALID))
		copy = strdup(zone);
	if (reply)
		dbus_message_unref(reply);
	dbus_error_free(&error);

	return copy;
}

static int call_firewalld_source_method(DBusConnection *bus, const struct verb *verb,
					const char *zone, const char *source)
{
	const struct firewalld_method m = { PATH, ZONE, verb->method };
	DBusError error = DBUS_ERROR_INIT;
	DBusMessage *reply = call_firewalld(bus, &m, zone, source, &error);
	dbus_bool_t is_source = TRUE;
	int r = DONE;

	if (reply) {
		/* Only querySource returns a boolean. */
		(void)dbus_message_get_args(reply, NULL, DBUS_TYPE_BOOLEAN, &is_source,
					    DBUS_TYPE_INVALID);
		dbus_message_unref(reply);
		if (is_source)
			return DONE;
		fprintf(stderr, "%s is not a source of zone \"%s\"", source, zone);
		return MISSING;
	}

	/* firewalld raises one exception for all errors; its message begins with the error code. */
	if (verb->other_zone_error &&
	    strncmp(error.message, verb->other_zone_error, strlen(verb->other_zone_error)) == 0) {
		char *other = get_firewalld_zone_of_source(bus, source);

		dbus_error_free(&error);
		if (other && strcmp(other, zone) != 0)
			r = call_firewalld_source_method(bus, verb, other, source);
		else
			r = DONE;
		if (r == DONE && other)
			r = remove_permanent_zone_sources(bus, other,
							  (char *[]){ (char *)source, NULL });
		free(other);
		return r;
	}
	if (!verb->unchanged_error ||
	    strncmp(error.message, verb->unchanged_error, strlen(verb->unchanged_error)) != 0) {
		fprintf(stderr, "%s of zone \"%s\" for %s: %s", verb->method, zone, source,
			error.message);
		r = dbus_error_has_name(&error, DBUS_ERROR_SERVICE_UNKNOWN) ||
				    dbus_error_has_name(&error, DBUS_ERROR_NAME_HAS_NO_OWNER)
			    ? NOT_RUNNING
			    : FAILED;
	}
	dbus_error_free(&error);

	return r;
}

/* ---- the runtime configuration as JSON ------------------------------------- */

static json_t *convert_value(DBusMessageIter *value);

/* Convert the members of a D-Bus array or struct. */
static json_t *convert_list(DBusMessageIter *member)
{
	json_t *array = json_array();

	for (; dbus_message_iter_get_arg_type(member) != DBUS_TYPE_INVALID;
	     dbus_message_iter_next(member))
		json_array_append_new(array, convert_value(member));

	return array;
}

/* Convert the entries of a D-Bus dictionary whose keys are strings. */
static json_t *convert_dictionary(DBusMessageIter *entry)
{
	AUTO_JSON json_t *pairs = convert_list(entry);
	json_t *object = json_object();

	JSON_EACH(pair, pairs)
		json_object_set(object, json_string_value(json_array_get(pair, 0)),
				json_array_get(pair, 1));

	return object;
}

/* Convert a D-Bus value to JSON.  A type that firewalld's settings do not use becomes null. */
static json_t *convert_value(DBusMessageIter *value)
{
	const int type = dbus_message_iter_get_arg_type(value);
	DBusMessageIter inner;
	DBusBasicValue basic;

	switch (type) {
	case DBUS_TYPE_STRING:
		dbus_message_iter_get_basic(value, &basic);
		return json_string(basic.str);
	case DBUS_TYPE_BOOLEAN:
		dbus_message_iter_get_basic(value, &basic);
		return json_boolean(basic.bool_val);
	case DBUS_TYPE_INT32:
		dbus_message_iter_get_basic(value, &basic);
		return json_integer(basic.i32);
	}
	if (!dbus_type_is_container(type))
		return json_null();
	dbus_message_iter_recurse(value, &inner);
	if (type == DBUS_TYPE_VARIANT)
		return convert_value(&inner);
	if (type == DBUS_TYPE_ARRAY &&
	    dbus_message_iter_get_element_type(value) == DBUS_TYPE_DICT_ENTRY)
		return convert_dictionary(&inner);

	return convert_list(&inner);
}

/* Call a method with one @argument or none.  Return: its result, or NULL after printing the error. */
static json_t *query_as_json(DBusConnection *bus, const char *interface, const char *method,
			     const char *argument)
{
	const struct firewalld_method m = { PATH, interface, method };
	DBusError error = DBUS_ERROR_INIT;
	DBusMessageIter value;
	DBusMessage *reply;
	json_t *result;

	arm_dbus_timeout(&firewalld_peer);
	reply = call_firewalld(bus, &m, argument, NULL, &error);
	if (!reply) {
		fprintf(stderr, "%s: %s\n", method, error.message);
		dbus_error_free(&error);
		return NULL;
	}
	result = dbus_message_iter_init(reply, &value) ? convert_value(&value) : json_null();
	dbus_message_unref(reply);

	return result;
}

/* Return: the settings of the NULL-terminated @wanted zones by name, or NULL on error. */
static json_t *query_zones(DBusConnection *bus, char **wanted)
{
	/* firewalld would log an error for each request that names a missing zone. */
	AUTO_JSON json_t *names = query_as_json(bus, ZONE, "getZones", NULL);
	AUTO_JSON json_t *zones = json_object();

	JSON_EACH(name, names) {
		for (char **zone = wanted; *zone; zone++) {
			if (strcmp(*zone, json_string_value(name) ?: "") != 0)
				continue;
			if (json_object_set_new(zones, *zone,
						query_as_json(bus, ZONE, "getZoneSettings2",
							      *zone)) < 0)
				return NULL;
		}
	}

	return names ? json_incref(zones) : NULL;
}

/* Return: the settings of all policies by name, or NULL on error. */
static json_t *query_policies(DBusConnection *bus)
{
	/* getActivePolicies omits a policy until its zone has a source or an interface. */
	AUTO_JSON json_t *names = query_as_json(bus, POLICY, "getPolicies", NULL);
	AUTO_JSON json_t *policies = json_object();

	JSON_EACH(item, names) {
		const char *name = json_string_value(item);

		if (json_object_set_new(policies, name,
					query_as_json(bus, POLICY, "getPolicySettings", name)) < 0)
			return NULL;
	}

	return names ? json_incref(policies) : NULL;
}

/* Return: the entries of the ipsets that are sources of the @active zones, or NULL on error. */
static json_t *query_ipsets(DBusConnection *bus, json_t *active)
{
	static const char prefix[] = "ipset:";
	AUTO_JSON json_t *ipsets = json_object();
	json_t *entries;

	JSON_EACH_MEMBER(name, zone, active) {
		JSON_EACH(item, json_object_get(zone, "sources")) {
			const char *source = json_string_value(item) ?: "";

			if (strncmp(source, prefix, strlen(prefix)) != 0)
				continue;
			entries = query_as_json(bus, IPSET, "getEntries", source + strlen(prefix));
			if (json_object_set_new(ipsets, source, entries) < 0)
				return NULL;
		}
	}

	return json_incref(ipsets);
}

static int print_runtime_config(DBusConnection *bus, char **zones)
{
	AUTO_JSON json_t *active = query_as_json(bus, ZONE, "getActiveZones", NULL);
	AUTO_JSON json_t *config = json_object();

	if (json_object_set(config, "active", active) < 0 ||
	    json_object_set_new(config, "zones", query_zones(bus, zones)) < 0 ||
	    json_object_set_new(config, "policies", query_policies(bus)) < 0 ||
	    json_object_set_new(config, "ipsets", query_ipsets(bus, active)) < 0)
		return FAILED;

	return json_dumpf(config, stdout, JSON_COMPACT) == 0 ? DONE : FAILED;
}

int main(int argc, char **argv)
{
	const struct verb *verb = NULL;
	DBusError error = DBUS_ERROR_INIT;
	DBusConnection *bus;
	int r = DONE;

	if (argc == 1)
		return helper_print_version("heddle-firewalld");
	for (size_t i = 0; argc > 2 && i < sizeof(verbs) / sizeof(verbs[0]); i++)
		if (strcmp(argv[1], verbs[i].name) == 0)
			verb = &verbs[i];
	if (!verb) {
		fputs("usage: heddle-firewalld {add|remove|query|list} ZONE [ADDRESS/LENGTH...]\n"
		      "       heddle-firewalld dump ZONE...\n",
		      stderr);
		return FAILED;
	}
	install_alarm_handler();
	arm_dbus_timeout(&bus_peer);
	bus = dbus_bus_get(DBUS_BUS_SYSTEM, &error);
	if (!bus) {
		fprintf(stderr, "no system bus: %s", error.message);
		dbus_error_free(&error);
		return NOT_RUNNING;
	}
	if (!dbus_bus_name_has_owner(bus, NAME, NULL)) {
		fputs("firewalld is not on the system bus", stderr);
		r = NOT_RUNNING;
	}
	for (int i = 3; verb->method && i < argc && r == DONE; i++) {
		arm_dbus_timeout(&firewalld_peer);
		r = call_firewalld_source_method(bus, verb, argv[2], argv[i]);
	}
	if (r == DONE && argc > 3 && strcmp(verb->name, "remove") == 0) {
		arm_dbus_timeout(&firewalld_peer);
		r = remove_permanent_zone_sources(bus, argv[2], argv + 3);
	} else if (r == DONE && strcmp(verb->name, "list") == 0) {
		arm_dbus_timeout(&firewalld_peer);
		print_firewalld_zone_sources(bus, argv[2]);
	} else if (r == DONE && strcmp(verb->name, "dump") == 0) {
		r = print_runtime_config(bus, argv + 2);
	}
	arm_dbus_timeout(NULL);
	dbus_connection_unref(bus);

	return r;
}
