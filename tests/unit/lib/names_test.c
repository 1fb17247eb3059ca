/* SPDX-License-Identifier: GPL-2.0-or-later */
/* names_test - DNS responses to containers, and the zone files that they come from */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/names/responder.h"
#include "lib/names/dns-wire.h"

#define KEY(c)                                                                                     \
	"h1:" c c c c c c c c c c c c c c c c                                                      \
	":" c c c c c c c c c c c c c c c c c c c c c c c c c c c c c c c c

/* Two networks: web and db are in blue, db and other are in red; "old" is dead. */
static const char blue_text[] =
	"heddle-names 1 heddle.internal\n" KEY("a") " hva br0 idweb 10.0.0.2,fd00::2 web,www\n" KEY(
		"b") " hvb br0 iddb 10.0.0.3 db,www,x.y\n" KEY("c") " gone br0 idold 10.0.0.4 "
								    "old,www\n"
								    "half a line\n"
								    "- br0 - idother@b "
								    "10.0.0.8,fd00::8 far\n";
static const char red_text[] =
	"heddle-names 1 -\n" KEY("d") " hvd br1 iddb 10.1.0.3 db - internal\n" KEY(
		"e") " hve br1 idother 10.1.0.2 other nosuch:x,db:sql internal later\n";

static bool is_alive(const struct zone_entry *entry, void *data)
{
	(void)data;

	return strcmp(entry->host_ifname, "gone") != 0;
}

struct lab {
	struct dns_zone nets[2];
	struct dns_zone_view view;
	uint8_t query[DNS_UDP_SIZE], answer[DNS_SIZE];
	size_t query_len, answer_len;
};

static int open_lab(void **state)
{
	struct lab *lab = calloc(1, sizeof(*lab));

	assert_non_null(lab);
	assert_int_equal(zone_parse(strdup(blue_text), "blue", &lab->nets[0], NULL), 0);
	assert_int_equal(zone_parse(strdup(red_text), "red", &lab->nets[1], NULL), 0);
	lab->view =
		(struct dns_zone_view){ .zones = lab->nets, .n_zones = 2, .is_alive = is_alive };
	*state = lab;

	return 0;
}

static int close_lab(void **state)
{
	struct lab *lab = *state;

	zone_clear(&lab->nets[0]);
	zone_clear(&lab->nets[1]);
	free(lab);

	return 0;
}

static void build_query(struct lab *lab, const char *name, uint16_t type, uint16_t edns)
{
	static const uint8_t header[DNS_HEADER] = { 0x12, 0x34, 1, 0, 0, 1 };
	uint8_t *at = lab->query + DNS_HEADER;

	memcpy(lab->query, header, sizeof(header));
	for (size_t len; *name; name += len + (name[len] == '.')) {
		len = strcspn(name, ".");
		*at++ = (uint8_t)len;
		memcpy(at, name, len);
		at += len;
	}
	*at++ = 0;
	dns_put16(at, type);
	dns_put16(at + 2, DNS_IN);
	at += 4;
	if (edns > 0) {
		const uint8_t opt[11] = { 0, 0, 41, (uint8_t)(edns >> 8), (uint8_t)edns };

		memcpy(at, opt, sizeof(opt));
		at += sizeof(opt);
		lab->query[11] = 1;
	}
	lab->query_len = (size_t)(at - lab->query);
}

static enum dns_action send_query(struct lab *lab, const char *from, const char *device,
				  const char *name, uint16_t type)
{
	struct dns_client asker = { .query_ifname = device };

	assert_int_equal(ip_parse(from, &asker.ip), 0);
	build_query(lab, name, type, 0);

	return dns_respond(&lab->view, &asker, lab->query, lab->query_len, lab->answer,
			   &lab->answer_len);
}

/* Format the answer records in order; return only "CODE" if there are none. */
static const char *format_records(const struct lab *lab)
{
	static char text[4096];
	const uint8_t *at = lab->answer + lab->query_len;
	int len = 0;

	snprintf(text, sizeof(text), "%d", dns_rcode(lab->answer));
	for (unsigned int n = dns_get16(lab->answer + 6); n > 0; n--) {
		size_t size = dns_get16(at + 10);
		struct ip_addr ip = { .family = size == 4 ? AF_INET : AF_INET6 };
		char one[IP_STRLEN];

		assert_int_equal(dns_get16(at), 0xc00c);
		assert_memory_equal(at + 6, "\0\0\0\0", 4);
		if (dns_get16(at + 2) == DNS_PTR) {
			len += snprintf(text + len, sizeof(text) - (size_t)len, "%s%.*s",
					len ? " " : "", (int)size - 2, (const char *)at + 13);
		} else {
			memcpy(ip.bytes, at + 12, size);
			len += snprintf(text + len, sizeof(text) - (size_t)len, "%s%s",
					len ? " " : "", ip_str(&ip, one));
		}
		at += 12 + size;
	}
	assert_int_equal(at - lab->answer, lab->answer_len);

	return text;
}

static void only_names_in_the_clients_networks_resolve(void **state)
{
	static const struct {
		const char *from, *device, *name;
		uint16_t type;
		const char *records; /* NULL: forwarded */
	} cases[] = {
		{ "10.0.0.2", "br0", "db", DNS_A, "10.0.0.3" },
		{ "10.0.0.2", "br0", "DB", DNS_A, "10.0.0.3" },
		{ "10.0.0.2", "br0", "web", DNS_AAAA, "fd00::2" },
		{ "10.0.0.2", "br0", "web", DNS_ANY, "10.0.0.2 fd00::2" },
		{ "10.0.0.2", "br0", "x.y", DNS_A, "10.0.0.3" },
		{ "10.0.0.2", "br0", "db.heddle.internal", DNS_A, "10.0.0.3" },
		{ "10.0.0.2", "br0", "nosuch.heddle.internal", DNS_A, "3" },
		{ "10.0.0.2", "br0", "heddle.internal", DNS_A, "0" },
		{ "10.0.0.2", "br0", "db.xheddle.internal", DNS_A, NULL },
		/* A known name, queried with another record type. */
		{ "10.0.0.2", "br0", "db", DNS_AAAA, "0" },
		{ "10.0.0.2", "br0", "db", 15, "0" },
		/* Dead, in another network, or unknown: a host on the LAN may have the name. */
		{ "10.0.0.2", "br0", "old", DNS_A, NULL },
		{ "10.0.0.2", "br0", "other", DNS_A, NULL },
		{ "10.0.0.2", "br0", "nosuch", 15, NULL },
		/* A query for a top-level domain. */
		{ "10.0.0.2", "br0", "com", DNS_DS, NULL },
		{ "10.1.0.2", "br1", "web", DNS_A, "3" },
		/* A remote container, which may have the same ID as a local one. */
		{ "10.0.0.2", "br0", "far", DNS_A, "10.0.0.8" },
		{ "10.0.0.2", "br0", "far", DNS_AAAA, "fd00::8" },
		{ "10.0.0.2", "br0", "8.0.0.10.in-addr.arpa", DNS_PTR,
		  "far\006heddle\010internal" },
		{ "10.1.0.2", "br1", "far", DNS_A, "3" },
		/* An alias for db that only the container "other" sees. */
		{ "10.1.0.2", "br1", "sql", DNS_A, "10.1.0.3" },
		{ "10.1.0.2", "br1", "x", DNS_A, "3" },
		{ "10.1.0.3", "br1", "sql", DNS_A, NULL },
		/* A container on two networks, querying from either. */
		{ "10.0.0.3", "br0", "other", DNS_A, "10.1.0.2" },
		{ "10.1.0.3", "br1", "web", DNS_A, "10.0.0.2" },
		/* Each network has a db. */
		{ "10.0.0.3", "br0", "db", DNS_A, "10.0.0.3 10.1.0.3" },
		{ "10.0.0.3", "br0", "db.red", DNS_A, "10.1.0.3" },
		{ "10.0.0.3", "br0", "db.Blue", DNS_A, "10.0.0.3" },
		{ "10.0.0.3", "br0", "db.blue.heddle.internal", DNS_A, "10.0.0.3" },
		{ "10.0.0.3", "br0", "nosuch.red", DNS_A, NULL },
		{ "10.0.0.2", "br0", "db.red", DNS_A, NULL },
		{ "10.0.0.2", "br0", "", 2, NULL },
		{ "10.0.0.2", "br0", "example.com", DNS_A, NULL },
		/* Only an internal network; then together with another network. */
		{ "10.1.0.2", "br1", "example.com", DNS_A, "3" },
		{ "10.1.0.3", "br1", "example.com", DNS_A, NULL },
		{ "10.0.0.2", "br0", "3.0.0.10.in-addr.arpa", DNS_PTR, "db\006heddle\010internal" },
		{ "10.0.0.2", "br0", "3.0.0.10.in-addr.arpa", DNS_A, "0" },
		{ "10.0.0.2", "br0", "2.0.1.10.in-addr.arpa", DNS_PTR, NULL },
		{ "10.1.0.2", "br1", "3.0.1.10.in-addr.arpa", DNS_PTR, "db" },
		{ "10.0.0.2", "br0",
		  "2.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.d.f.ip6.arpa",
		  DNS_PTR, "web\006heddle\010internal" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct lab *lab = *state;
		enum dns_action kind = send_query(lab, cases[i].from, cases[i].device,
						  cases[i].name, cases[i].type);

		assert_int_equal(kind, cases[i].records ? DNS_RESPOND : DNS_FORWARD);
		if (cases[i].records)
			assert_string_equal(format_records(lab), cases[i].records);
	}
	assert_int_equal(send_query(*state, "10.0.0.2", "br0", "db", DNS_DNSKEY),
			 DNS_FORWARD_WITH_FALLBACK);
}

/* app and proxy are on both networks.  job has an egress list, and "old" is dead. */
static const char wildcard_front_text[] =
	"heddle-names 1 front.example.com\n"
	"- hva br0 idapp 10.0.0.2 app nosuch:link.example.com\n"
	"- hvb br0 idproxy 10.0.0.3,fd00::3 proxy,*.example.com,*.test,*.localhost,*.lan,*.home\n"
	"- hvc br0 idwide 10.0.0.4 wide,*,*.org,*.internal,*x.example.net,*.docker.internal,"
	"*.containers.internal,*.heddle.internal,*.dns.podman\n"
	"- hvd br0 idjob 10.0.0.5 job,~derived.test - internal list=enforced listed=a.example.com\n"
	"- gone br0 idold 10.0.0.6 old,*.old.example.com\n"
	"- br0 - idfar@b 10.0.0.7 far,*.far.example.com\n";
static const char wildcard_lan_text[] =
	"heddle-names 1 -\n"
	"- hve br1 idapp 10.1.0.2 app\n"
	"- hvf br1 idproxy 10.1.0.3 proxy\n"
	"- hvg br1 idapi 10.1.0.4 api,api.example.com,*.api.example.com,*.test\n"
	"- hvh br1 idinner 10.1.0.5 inner,*.inner.test\n";

static void a_wildcard_alias_answers_what_no_other_name_does(void **state)
{
	static const char app[] = "10.0.0.2", proxy[] = "10.1.0.3", job[] = "10.0.0.5",
			  inner[] = "10.1.0.5";
	static const uint16_t txt = 16;
	const struct {
		const char *from, *name;
		uint16_t type;
		const char *records; /* NULL: forwarded */
	} cases[] = {
		{ app, "a.example.com", DNS_A, "10.0.0.3" },
		{ app, "X.y.Example.com", DNS_AAAA, "fd00::3" },
		{ app, "example.com", DNS_A, NULL },
		{ app, "a.notexample.com", DNS_A, NULL },
		{ inner, "a.example.com", DNS_A, NULL },
		/* An exact name wins, and then the longest wildcard, even without that family. */
		{ app, "api.example.com", DNS_A, "10.1.0.4" },
		{ app, "api.example.com", DNS_AAAA, "0" },
		{ app, "derived.test", DNS_A, "10.0.0.5" },
		{ app, "link.example.com", DNS_A, "3" },
		{ app, "v1.api.example.com", DNS_A, "10.1.0.4" },
		{ app, "v1.api.example.com", DNS_AAAA, "0" },
		{ app, "a.far.example.com", DNS_A, "10.0.0.7" },
		{ app, "a.old.example.com", DNS_A, "10.0.0.3" },
		{ job, "api.example.com", DNS_A, "10.0.0.3" },
		/* Top-level domains, and other forms. */
		{ app, "a.test", DNS_A, "10.0.0.3 10.1.0.4" },
		{ app, "a.localhost", DNS_A, "10.0.0.3" },
		{ app, "a.home", DNS_A, "10.0.0.3" },
		{ job, "a.lan", DNS_A, "10.0.0.3" },
		{ app, "example.org", DNS_A, NULL },
		{ app, "a.internal", DNS_A, NULL },
		{ app, "nas", DNS_A, NULL },
		{ app, "ax.example.net", DNS_A, NULL },
		/* Reserved names. */
		{ app, "a.docker.internal", DNS_A, "10.0.0.4" },
		{ app, "host.docker.internal", DNS_A, NULL },
		{ app, "host.containers.internal", DNS_A, NULL },
		{ app, "a.heddle.internal", DNS_A, "3" },
		{ app, "a.test.heddle.internal", DNS_A, "3" },
		{ app, "a.dns.podman", DNS_A, "3" },
		{ app, "front.example.com", DNS_A, "0" },
		{ app, "a.front.example.com", DNS_A, "3" },
		{ app, "api.lan", DNS_A, "10.1.0.4" },
		{ app, "stopped.lan", DNS_A, NULL },
		/* A client that has the wildcard itself. */
		{ proxy, "a.example.com", DNS_A, NULL },
		{ proxy, "a.test", DNS_A, NULL },
		{ proxy, "a.inner.test", DNS_A, "10.1.0.5" },
		{ inner, "a.inner.test", DNS_A, NULL },
		/* Nothing is forwarded that a list forbids, or whose response would open an address. */
		{ job, "a.example.com", DNS_A, "10.0.0.3" },
		{ job, "secret.example.com", txt, "0" },
	};
	struct lab *lab = *state;

	assert_false(responder_has_wildcard(&lab->view));
	zone_clear(&lab->nets[0]);
	zone_clear(&lab->nets[1]);
	assert_int_equal(zone_parse(strdup(wildcard_front_text), "front", &lab->nets[0], NULL), 0);
	assert_int_equal(zone_parse(strdup(wildcard_lan_text), "lan", &lab->nets[1], NULL), 0);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *device = strncmp(cases[i].from, "10.0.", 5) == 0 ? "br0" : "br1";

		assert_int_equal(send_query(lab, cases[i].from, device, cases[i].name,
					    cases[i].type),
				 cases[i].records ? DNS_RESPOND : DNS_FORWARD);
		if (cases[i].records)
			assert_string_equal(format_records(lab), cases[i].records);
	}
	assert_int_equal(send_query(lab, app, "br0", "_acme-challenge.example.com", txt),
			 DNS_FORWARD_WITH_FALLBACK);
	lab->view.wildcard_mode = DNS_WILDCARDS_FIRST_NETWORK;
	assert_int_equal(send_query(lab, app, "br0", "a.test", DNS_A), DNS_RESPOND);
	assert_string_equal(format_records(lab), "10.0.0.3");
	lab->view.wildcard_mode = DNS_WILDCARDS_OFF;
	assert_int_equal(send_query(lab, app, "br0", "a.test", DNS_A), DNS_FORWARD);
}

/*
 * The tasks of hello are web, on this host, and three remote ones.  10.0.0.7 is draining, and
 * 10.0.0.8 does not respond as a task of hello.
 */
static const char service_text[] = "heddle-names 1 heddle.internal\n" KEY(
	"a") " hva br0 idweb 10.0.0.2 web,hello\n"
	     "- hva br0 idclient 10.0.0.3 client\n"
	     "- br0 - idold@b 10.0.0.5 old,hello\n"
	     "- br0 - idold@leftover@unready 10.0.0.5 hello - draining\n"
	     "- br0 - idone@b 10.0.0.6 one,hello\n"
	     "- br0 - idtwo@b 10.0.0.7 two,hello\n"
	     "- br0 - idtwo@draining 10.0.0.7 - - draining\n"
	     "- br0 - idthree@b 10.0.0.8 three,hello,shop\n"
	     "- br0 - idthree@draining 10.0.0.8 hello,lone - draining\n"
	     "- br0 - hello@service 10.0.0.9 hello - service\n";

static void a_service_resolves_to_its_vip_and_tasks_to_their_addresses(void **state)
{
	static const struct {
		const char *name;
		const char *records; /* NULL: forwarded */
	} cases[] = {
		{ "hello", "10.0.0.9" },
		{ "hello.heddle.internal", "10.0.0.9" },
		{ "tasks.hello", "10.0.0.2 10.0.0.6" },
		{ "tasks.hello.heddle.internal", "10.0.0.2 10.0.0.6" },
		/* A draining task still resolves by its own name. */
		{ "two", "10.0.0.7" },
		{ "tasks.two", "10.0.0.7" },
		{ "three", "10.0.0.8" },
		{ "shop", "10.0.0.8" },
		{ "tasks.nosuch", NULL },
		{ "tasks", NULL },
	};
	struct lab *lab = *state;

	zone_clear(&lab->nets[0]);
	assert_int_equal(zone_parse(strdup(service_text), "blue", &lab->nets[0], NULL), 0);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_int_equal(send_query(lab, "10.0.0.3", "br0", cases[i].name, DNS_A),
				 cases[i].records ? DNS_RESPOND : DNS_FORWARD);
		if (cases[i].records)
			assert_string_equal(format_records(lab), cases[i].records);
	}
	/* A task also gets its unhealthy sibling, but neither the draining one nor a leftover. */
	assert_int_equal(send_query(lab, "10.0.0.2", "br0", "tasks.hello", DNS_A), DNS_RESPOND);
	assert_string_equal(format_records(lab), "10.0.0.2 10.0.0.6 10.0.0.8");
	assert_int_equal(send_query(lab, "10.0.0.2", "br0", "9.0.0.10.in-addr.arpa", DNS_PTR),
			 DNS_RESPOND);
	assert_string_equal(format_records(lab), "hello\006heddle\010internal");
}

static void a_query_from_an_unknown_container_gets_no_response(void **state)
{
	assert_int_equal(send_query(*state, "10.0.0.9", "br0", "db", DNS_A), DNS_DROP);
	assert_int_equal(send_query(*state, "10.0.0.2", "br1", "db", DNS_A), DNS_DROP);
	assert_int_equal(send_query(*state, "10.0.0.4", "br0", "db", DNS_A), DNS_DROP);
	assert_int_equal(send_query(*state, "10.0.0.9", "br0", "example.com", DNS_A), DNS_DROP);
	assert_int_equal(send_query(*state, "10.0.0.8", "br0", "db", DNS_A), DNS_DROP);
}

/* Return: whether the second of the two addresses of www comes first for a query with this ID. */
static bool is_www_swapped(struct lab *lab, uint16_t id)
{
	const struct dns_client client = { .ip = { AF_INET, { 10, 0, 0, 2 } },
					   .query_ifname = "br0" };

	build_query(lab, "www", DNS_A, 0);
	dns_put16(lab->query, id);
	assert_int_equal(dns_respond(&lab->view, &client, lab->query, lab->query_len, lab->answer,
				     &lab->answer_len),
			 DNS_RESPOND);
	if (strcmp(format_records(lab), "10.0.0.3 10.0.0.2") == 0)
		return true;
	assert_string_equal(format_records(lab), "10.0.0.2 10.0.0.3");

	return false;
}

static void the_addresses_of_a_shared_name_are_rotated(void **state)
{
	/* A client may count its IDs up, and use some of them for other queries. */
	for (unsigned int step = 1; step <= 8; step++) {
		unsigned int n_swapped = 0;

		for (unsigned int i = 0; i < 100; i++) {
			const uint16_t id = (uint16_t)(i * step);
			const bool is_swapped = is_www_swapped(*state, id);

			/* A copy of the query gets the same order. */
			assert_int_equal(is_www_swapped(*state, id), is_swapped);
			n_swapped += is_swapped;
		}
		assert_in_range(n_swapped, 40, 60);
	}
}

/* 100 addresses need 1,600 bytes. */
static void an_oversized_udp_response_is_truncated(void **state)
{
	static const struct dns_client by_udp = { .ip = { AF_INET, { 10 } },
						  .query_ifname = "br0" };
	struct dns_client by_tcp = by_udp;
	struct lab *lab = *state;
	struct dns_zone net;
	size_t size;
	char *text;
	FILE *f = open_memstream(&text, &size);

	fprintf(f, "heddle-names 1 -\n");
	for (int i = 0; i < 100; i++)
		fprintf(f, KEY("a") " hv%d br0 id%d 10.0.0.%d many\n", i, i, i);
	fclose(f);
	assert_int_equal(zone_parse(text, "many", &net, NULL), 0);
	lab->view.zones = &net;
	lab->view.n_zones = 1;
	build_query(lab, "many", DNS_A, 0);
	assert_int_equal(dns_respond(&lab->view, &by_udp, lab->query, lab->query_len, lab->answer,
				     &lab->answer_len),
			 DNS_RESPOND);
	assert_int_equal(dns_get16(lab->answer + 6), (512 - lab->query_len) / 16);
	assert_true(lab->answer[2] & 2);
	by_tcp.by_tcp = true;
	assert_int_equal(dns_respond(&lab->view, &by_tcp, lab->query, lab->query_len, lab->answer,
				     &lab->answer_len),
			 DNS_RESPOND);
	assert_int_equal(dns_get16(lab->answer + 6), 100);
	assert_false(lab->answer[2] & 2);
	build_query(lab, "many", DNS_A, 1232);
	assert_int_equal(dns_respond(&lab->view, &by_udp, lab->query, lab->query_len, lab->answer,
				     &lab->answer_len),
			 DNS_RESPOND);
	assert_in_range(lab->answer_len, 1210, 1232);
	assert_int_equal(lab->answer[11], 1);
	zone_clear(&net);
}

static void an_invalid_query_gets_an_error_or_no_response(void **state)
{
	static const struct dns_client asker = { .ip = { AF_INET, { 10, 0, 0, 2 } },
						 .query_ifname = "br0" };
	static const struct {
		size_t at;
		uint8_t byte;
		size_t len; /* 0: all */
		enum dns_action kind;
		int code;
	} cases[] = {
		{ 2, 0x81, 0, DNS_DROP, 0 },		   /* a response */
		{ 0, 0, 11, DNS_DROP, 0 },		   /* half a header */
		{ 2, 0x28, 0, DNS_RESPOND, DNS_NOTIMP },   /* an update */
		{ 5, 2, 0, DNS_RESPOND, DNS_FORMERR },	   /* two questions */
		{ 12, 0xc0, 0, DNS_RESPOND, DNS_FORMERR }, /* a compression pointer */
		{ 12, 63, 0, DNS_RESPOND, DNS_FORMERR },   /* a label past the end */
		{ 0, 0, 18, DNS_RESPOND, DNS_FORMERR },	   /* no type */
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct lab *lab = *state;

		build_query(lab, "db", DNS_A, 0);
		lab->query[cases[i].at] = cases[i].byte;
		assert_int_equal(dns_respond(&lab->view, &asker, lab->query,
					     cases[i].len ? cases[i].len : lab->query_len,
					     lab->answer, &lab->answer_len),
				 cases[i].kind);
		if (cases[i].kind == DNS_RESPOND)
			assert_int_equal(dns_rcode(lab->answer), cases[i].code);
	}
}

static void a_later_edns_version_is_refused_and_the_cd_bit_is_kept(void **state)
{
	static const struct dns_client asker = { .ip = { AF_INET, { 10, 0, 0, 2 } },
						 .query_ifname = "br0" };
	struct lab *lab = *state;
	const uint8_t *opt;

	build_query(lab, "db", DNS_A, 1232);
	lab->query[3] = 0x10;
	lab->query[lab->query_len - 5] = 1;
	assert_int_equal(dns_respond(&lab->view, &asker, lab->query, lab->query_len, lab->answer,
				     &lab->answer_len),
			 DNS_RESPOND);
	opt = lab->answer + lab->answer_len - 11;
	assert_int_equal(lab->answer[3], 0x90);
	assert_int_equal(dns_get16(lab->answer + 6), 0);
	assert_int_equal(dns_get16(opt + 1), 41);
	assert_int_equal(opt[5], DNS_BADVERS >> 4);
	assert_int_equal(opt[6], 0);
}

static void every_response_to_edns_has_opt_with_the_do_bit_of_the_query(void **state)
{
	static const struct dns_client asker = { .ip = { AF_INET, { 10, 0, 0, 2 } },
						 .query_ifname = "br0" };
	static const int codes[] = { DNS_OK, DNS_NOTIMP, DNS_FORMERR };
	struct lab *lab = *state;

	for (size_t i = 0; i < 2 * ARRAY_SIZE(codes); i++) {
		const uint8_t flag = i % 2 ? 0x80 : 0, *opt;

		build_query(lab, "db", DNS_A, 1232);
		lab->query[lab->query_len - 4] = flag;
		if (codes[i / 2] == DNS_NOTIMP)
			lab->query[2] = 0x28;
		if (codes[i / 2] == DNS_FORMERR) { /* no question */
			memmove(lab->query + DNS_HEADER, lab->query + lab->query_len - 11, 11);
			lab->query_len = DNS_HEADER + 11;
			lab->query[5] = 0;
		}
		assert_int_equal(dns_respond(&lab->view, &asker, lab->query, lab->query_len,
					     lab->answer, &lab->answer_len),
				 DNS_RESPOND);
		opt = lab->answer + lab->answer_len - 11;
		assert_int_equal(dns_rcode(lab->answer), codes[i / 2]);
		assert_int_equal(dns_get16(lab->answer + 10), 1);
		assert_int_equal(dns_get16(opt + 1), 41);
		assert_int_equal(opt[7], flag);
	}
}

static void a_response_must_match_its_query(void **state)
{
	struct lab *lab = *state;
	uint8_t *answer = lab->answer;

	build_query(lab, "example.com", DNS_A, 0);
	memcpy(answer, lab->query, lab->query_len);
	assert_false(dns_is_response_to(answer, lab->query_len, lab->query, lab->query_len));
	answer[2] |= 0x80;
	assert_true(dns_is_response_to(answer, lab->query_len, lab->query, lab->query_len));
	assert_false(dns_is_response_to(answer, lab->query_len - 1, lab->query, lab->query_len));
	answer[13] = 'E';
	assert_true(dns_is_response_to(answer, lab->query_len, lab->query, lab->query_len));
	answer[13] = 'f';
	assert_false(dns_is_response_to(answer, lab->query_len, lab->query, lab->query_len));
	answer[13] = 'e';
	answer[0]++;
	assert_false(dns_is_response_to(answer, lab->query_len, lab->query, lab->query_len));
}

/* Needs root: writers of these files take a lock in /run/heddle. */

/* ---- files --------------------------------------------------------------- */

static bool is_key(const char *key, const void *data)
{
	return strncmp(key, data, OWNER_KEY_LEN) == 0;
}

static bool is_any(const char *key, const void *data)
{
	(void)key;
	(void)data;

	return true;
}

static void a_file_is_updated_atomically_and_removed_with_its_last_name(void **state)
{
	char dir[] = "/tmp/names_test.XXXXXX", names[64];
	struct ip_addr ip = { AF_INET, { 10, 0, 0, 2 } };
	const char *list[] = { "Web", "www", NULL };
	struct zone_entry entry = { KEY("a"), "hva", "br0", "idweb", &ip, 1, 0, list };
	struct dns_zone net;
	bool last;

	(void)state;
	assert_non_null(mkdtemp(dir));
	snprintf(names, sizeof(names), "%s/names", dir);
	assert_int_equal(zone_remove_entries(names, "blue", is_key, KEY("a"), NULL, NULL), 0);
	assert_int_equal(zone_put_entry(names, "blue", "d.e", &entry, NULL), 0);
	entry.owner_tag_key = KEY("b");
	assert_int_equal(zone_put_entry(names, "blue", "d.e", &entry, NULL), 0);
	ip.bytes[3] = 9;
	assert_int_equal(zone_put_entry(names, "blue", "d.e", &entry, NULL), 0);
	assert_int_equal(zone_read(names, "blue", &net, NULL), 0);
	assert_string_equal(net.domain, "d.e");
	assert_int_equal(net.n_entries, 2);
	assert_string_equal(net.entries[0].names[0], "web");
	assert_int_equal(net.entries[1].addrs[0].bytes[3], 9);
	zone_clear(&net);
	assert_int_equal(zone_remove_entries(names, "blue", is_key, KEY("a"), &last, NULL), 0);
	assert_false(last);
	assert_int_equal(zone_remove_entries(names, "blue", is_key, KEY("b"), &last, NULL), 0);
	assert_true(last);
	assert_int_equal(zone_read(names, "blue", &net, NULL), -ENOENT);
	assert_int_equal(rmdir(names), 0);
	assert_int_equal(rmdir(dir), 0);
}

/* netd writes the whole file, including remote containers; dnsname edits the local lines. */
static void containers_of_other_hosts_do_not_keep_a_file(void **state)
{
	char dir[] = "/tmp/names_test.XXXXXX";
	struct ip_addr ip = { AF_INET, { 10, 0, 0, 2 } }, far = { AF_INET, { 10, 0, 0, 3 } };
	const char *list[] = { "web", NULL }, *there[] = { "db", NULL };
	const struct zone_entry here = { KEY("a"), "hva", "br0", "web", &ip, 1, 0, list };
	const struct zone_entry other = { "-", "br0", "-", "web@b", &far, 1, 0, there };
	const struct zone_entry dockers = { "-", "hvd", "br0", "id", &far, 1, 0, there };
	AUTO_FREE char *text = NULL;
	size_t len;
	FILE *f = open_memstream(&text, &len);
	struct dns_zone net;
	bool last;

	(void)state;
	zone_print_header(f, "");
	zone_print_entry(f, &other);
	zone_print_entry(f, &here);
	fclose(f);
	assert_non_null(mkdtemp(dir));
	assert_int_equal(zone_write(dir, "blue", text, 1000, NULL, NULL), 0);
	assert_int_equal(zone_write(dir, "blue", text, 1000, NULL, NULL), 0);
	list[0] = "www";
	assert_int_equal(zone_put_entry(dir, "blue", "", &here, NULL), 0);
	assert_int_equal(zone_write(dir, "blue", text, 1000, NULL, NULL), 0);
	assert_int_equal(zone_read(dir, "blue", &net, NULL), 0);
	assert_int_equal(net.n_entries, 2);
	assert_string_equal(net.entries[1].names[0], "www");
	assert_string_equal(net.entries[0].container_id, "web@b");
	assert_string_equal(net.entries[0].names[0], "db");
	zone_clear(&net);
	assert_int_equal(zone_remove_entries(dir, "blue", is_key, KEY("a"), &last, NULL), 0);
	assert_true(last);
	/* A local Docker container does keep the file. */
	assert_int_equal(zone_put_entry(dir, "blue", "", &dockers, NULL), 0);
	assert_int_equal(zone_put_entry(dir, "blue", "", &here, NULL), 0);
	assert_int_equal(zone_remove_entries(dir, "blue", is_key, KEY("a"), &last, NULL), 0);
	assert_false(last);
	assert_int_equal(zone_write(dir, "blue", text, 1000, NULL, NULL), 0);
	assert_int_equal(zone_write(dir, "blue", NULL, 1000, NULL, NULL), 0);
	assert_int_equal(zone_write(dir, "blue", NULL, 1000, NULL, NULL), 0);
	assert_int_equal(rmdir(dir), 0);
}

/* With this name, the fields before the address are exactly as long as a key. */
static void a_service_of_24_letters_gets_its_new_address(void **state)
{
	char dir[] = "/tmp/names_test.XXXXXX";
	struct ip_addr ip = { AF_INET, { 10, 77, 0, 5 } };
	const char *list[] = { "a-service-of-24-letters-", NULL };
	const struct zone_entry e = { .owner_tag_key = "-",
				      .host_ifname = "br-123456789012",
				      .query_arrival_ifname = "-",
				      .container_id = "a-service-of-24-letters-@service",
				      .addrs = &ip,
				      .n_addrs = 1,
				      .names = list,
				      .is_service = true };
	struct dns_zone net;

	(void)state;
	assert_non_null(mkdtemp(dir));
	for (ip.bytes[3] = 5; ip.bytes[3] < 7; ip.bytes[3]++) {
		AUTO_FREE char *text = NULL;
		size_t len;
		FILE *f = open_memstream(&text, &len);

		zone_print_header(f, "");
		zone_print_entry(f, &e);
		fclose(f);
		assert_int_equal(zone_write(dir, "blue", text, 1000, NULL, NULL), 0);
		assert_int_equal(zone_read(dir, "blue", &net, NULL), 0);
		assert_int_equal(net.entries[0].addrs[0].bytes[3], ip.bytes[3]);
		zone_clear(&net);
	}
	assert_int_equal(zone_write(dir, "blue", NULL, 1000, NULL, NULL), 0);
	assert_int_equal(rmdir(dir), 0);
}

static void a_new_attachment_appends_a_line_that_is_read_incrementally(void **state)
{
	char dir[] = "/tmp/names_test.XXXXXX";
	struct ip_addr ip = { AF_INET, { 10, 0, 0, 2 } };
	const char *list[] = { "web", NULL }, *links[] = { "DB", "sql", "db", "x", NULL };
	struct zone_entry entry = { KEY("a"), "hva", "br0", "idweb", &ip, 1, 0, list, links };
	struct dns_zone net;
	char key[] = KEY("b");
	size_t at = 0;

	(void)state;
	assert_non_null(mkdtemp(dir));
	assert_int_equal(zone_put_entry(dir, "blue", "", &entry, NULL), 0);
	assert_int_equal(zone_read(dir, "blue", &net, NULL), 0);
	assert_string_equal(net.entries[0].docker_link_aliases[0], "db");
	assert_string_equal(net.entries[0].docker_link_aliases[3], "x");
	assert_null(net.entries[0].docker_link_aliases[4]);
	for (int i = 0; i < 100; i++) {
		snprintf(key + 3, 17, "%016d", i);
		key[19] = ':';
		entry = (struct zone_entry){ key, "hvb", "br0", "iddb", &ip, 1, 0, list, NULL };
		assert_int_equal(zone_put_entry(dir, "blue", "", &entry, NULL), 0);
		assert_int_equal(zone_read_changes(dir, &net), 0);
		assert_int_equal(net.n_entries, 2 + i);
	}
	for (size_t i = 0; i < net.n_entries; i++)
		assert_ptr_equal(zone_find_entry(&net, NAMES_NAME, "web", &at), &net.entries[i]);
	assert_null(zone_find_entry(&net, NAMES_NAME, "web", &at));

	/* Adding the same attachment again removes its line and appends a new one. */
	assert_int_equal(zone_put_entry(dir, "blue", "", &entry, NULL), 0);
	assert_int_equal(zone_read_changes(dir, &net), 0);
	zone_clear(&net);
	assert_int_equal(zone_read(dir, "blue", &net, NULL), 0);
	assert_int_equal(net.n_entries, 101);
	zone_clear(&net);
	assert_int_equal(zone_remove_entries(dir, "blue", is_any, NULL, NULL, NULL), 0);
	assert_int_equal(rmdir(dir), 0);
}

/* Return the number of bytes that this process has passed to write(). */
static long bytes_written(void)
{
	FILE *f = fopen("/proc/self/io", "re");
	long n = -1;

	assert_non_null(f);
	assert_int_equal(fscanf(f, "rchar: %*s wchar: %ld", &n), 1);
	fclose(f);

	return n;
}

#define MANY 10000

/* A file with MANY containers of another host, as netd writes it. */
static char *write_large_file(void)
{
	char container[32], name[32], *text = NULL;
	const char *list[] = { name, NULL };
	struct ip_addr ip = { AF_INET, { 10, 0, 0, 0 } };
	const struct zone_entry far = { "-", "hb-1", "-", container, &ip, 1, 0, list };
	size_t len;
	FILE *f = open_memstream(&text, &len);

	zone_print_header(f, "");
	for (int i = 0; i < MANY; i++) {
		snprintf(container, sizeof(container), "id%d@b", i);
		snprintf(name, sizeof(name), "name%d", i);
		ip.bytes[2] = (uint8_t)(i >> 8);
		ip.bytes[3] = (uint8_t)i;
		zone_print_entry(f, &far);
	}
	fclose(f);

	return text;
}

static size_t count_names(const struct dns_zone *net, const char *name)
{
	size_t n = 0, at = 0;

	while (zone_find_entry(net, NAMES_NAME, name, &at))
		n++;

	return n;
}

/*
 * Changes by dnsname and netd, as read by a running server, a newly started one, and one from a
 * release that only understands lines with six fields.
 */
static void a_change_to_a_large_file_writes_one_line(void **state)
{
	static const char *const changes[] = {
		"- hb-1 - id7@b 10.0.0.7 renamed\n",
		"- hb-1 - new@b 10.1.0.1 new,name8\n",
		"- hva hb-1 dockers 10.1.0.2 dockers\n",
	};
	char dir[] = "/tmp/names_test.XXXXXX", path[64];
	struct ip_addr ip = { AF_INET, { 10, 1, 0, 3 } };
	const char *list[] = { "web", NULL };
	const struct zone_entry here = { KEY("a"), "hvb", "hb-1", "idweb", &ip, 1, 0, list };
	AUTO_FREE char *all = write_large_file(), *text = NULL;
	struct dns_zone running, starting;
	ino_t ino = 0;
	long before;
	int fd;

	(void)state;
	assert_non_null(mkdtemp(dir));
	assert_int_equal(zone_write(dir, "blue", all, 1000, &ino, NULL), 0);
	assert_int_equal(zone_read(dir, "blue", &running, NULL), 0);
	before = bytes_written();
	for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
		assert_int_equal(zone_update_line(dir, "blue", ino, changes[i], false, NULL), 0);
		assert_int_equal(zone_update_line(dir, "blue", ino, changes[i], false, NULL), 0);
	}
	assert_int_equal(zone_update_line(dir, "blue", ino, "- hb-1 - id9@b 10.0.0.9 name9\n", true,
					  NULL),
			 0);
	assert_int_equal(zone_update_line(dir, "blue", ino, "- hb-1 - id9@b 10.0.0.9 name9\n", true,
					  NULL),
			 0);
	assert_int_equal(zone_update_line(dir, "blue", ino, changes[2], true, NULL), 0);
	assert_int_equal(zone_put_entry(dir, "blue", "", &here, NULL), 0);
	list[0] = "www";
	assert_int_equal(zone_put_entry(dir, "blue", "", &here, NULL), 0);
	assert_in_range(bytes_written() - before, 1, 1500);

	assert_int_equal(zone_read_changes(dir, &running), 0);
	assert_int_equal(zone_read(dir, "blue", &starting, NULL), 0);
	assert_int_equal(starting.n_entries, MANY + 1);
	for (const struct dns_zone *net = &running; net; net = net == &running ? &starting : NULL) {
		assert_int_equal(count_names(net, "name7"), 0);
		assert_int_equal(count_names(net, "renamed"), 1);
		assert_int_equal(count_names(net, "name8"), 2);
		assert_int_equal(count_names(net, "name9"), 0);
		assert_int_equal(count_names(net, "dockers"), 0);
		assert_int_equal(count_names(net, "web"), 0);
		assert_int_equal(count_names(net, "www"), 1);
		assert_int_equal(count_names(net, "name9999"), 1);
	}
	snprintf(path, sizeof(path), "%s/blue", dir);
	fd = open(path, O_RDONLY);
	assert_int_equal(file_read(fd, 1 << 24, &text, NULL), 0);
	close(fd);
	assert_null(strstr(text, "name9\n"));
	assert_null(strstr(text, " web\n"));

	/* A container may be attached twice, with different addresses. */
	assert_int_equal(zone_update_line(dir, "blue", ino, "- hb-1 - new@b 10.1.0.9 new\n", false,
					  NULL),
			 -ESTALE);
	assert_int_equal(zone_remove_entries(dir, "blue", is_key, KEY("a"), NULL, NULL), 0);
	zone_clear(&running);
	zone_clear(&starting);
	assert_int_equal(rmdir(dir), 0);
}

/* Repeatedly add and remove one container: the file size stays bounded. */
static void a_file_with_many_removed_lines_is_replaced(void **state)
{
	char dir[] = "/tmp/names_test.XXXXXX", path[64];
	struct ip_addr ip = { AF_INET, { 10, 0, 0, 2 } };
	const char *list[] = { "web", NULL };
	const struct zone_entry stays = { KEY("a"), "hva", "br0", "idweb", &ip, 1, 0, list };
	const struct zone_entry goes = { KEY("b"), "hvb", "br0", "iddb", &ip, 1, 0, list };
	struct dns_zone net;
	AUTO_FREE char *text = NULL;
	struct stat st;
	size_t len;
	ino_t ino;
	FILE *f;

	(void)state;
	assert_non_null(mkdtemp(dir));
	snprintf(path, sizeof(path), "%s/blue", dir);
	assert_int_equal(zone_put_entry(dir, "blue", "", &stays, NULL), 0);
	for (int i = 0; i < 500; i++) {
		assert_int_equal(zone_put_entry(dir, "blue", "", &goes, NULL), 0);
		assert_int_equal(zone_remove_entries(dir, "blue", is_key, KEY("b"), NULL, NULL), 0);
		assert_int_equal(stat(path, &st), 0);
		assert_in_range(st.st_size, 1, 10000);
	}
	assert_int_equal(zone_read(dir, "blue", &net, NULL), 0);
	assert_int_equal(net.n_entries, 1);
	zone_clear(&net);

	/* netd's periodic reconciliation finds nothing to write. */
	f = open_memstream(&text, &len);
	zone_print_header(f, "");
	zone_print_entry(f, &stays);
	fclose(f);
	assert_int_equal(zone_write(dir, "blue", text, 1000, &ino, NULL), 0);
	assert_int_equal(ino, st.st_ino);
	assert_int_equal(zone_remove_entries(dir, "blue", is_key, KEY("a"), NULL, NULL), 0);
	assert_int_equal(rmdir(dir), 0);
}

static void a_name_that_dns_cannot_look_up_is_invalid(void **state)
{
	static const char *const good[] = { "a", "A-b_c", "a.b", "0a1b2c3d4e5f" };
	static const char *const bad[] = {
		"",	    ".",
		"a.",	    ".a",
		"a..b",	    "a b",
		"a,b",	    "-",
		"\xc3\xbc", "0123456789012345678901234567890123456789012345678901234567890123"
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(good); i++)
		assert_true(dns_name_is_valid(good[i]));
	for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
		assert_false(dns_name_is_valid(bad[i]));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_lab, close_lab)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(only_names_in_the_clients_networks_resolve),
		TEST(a_wildcard_alias_answers_what_no_other_name_does),
		TEST(a_service_resolves_to_its_vip_and_tasks_to_their_addresses),
		TEST(a_query_from_an_unknown_container_gets_no_response),
		TEST(the_addresses_of_a_shared_name_are_rotated),
		TEST(an_oversized_udp_response_is_truncated),
		TEST(an_invalid_query_gets_an_error_or_no_response),
		TEST(a_later_edns_version_is_refused_and_the_cd_bit_is_kept),
		TEST(every_response_to_edns_has_opt_with_the_do_bit_of_the_query),
		TEST(a_response_must_match_its_query),
		cmocka_unit_test(a_file_is_updated_atomically_and_removed_with_its_last_name),
		cmocka_unit_test(containers_of_other_hosts_do_not_keep_a_file),
		cmocka_unit_test(a_service_of_24_letters_gets_its_new_address),
		cmocka_unit_test(a_new_attachment_appends_a_line_that_is_read_incrementally),
		cmocka_unit_test(a_change_to_a_large_file_writes_one_line),
		cmocka_unit_test(a_file_with_many_removed_lines_is_replaced),
		cmocka_unit_test(a_name_that_dns_cannot_look_up_is_invalid),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
