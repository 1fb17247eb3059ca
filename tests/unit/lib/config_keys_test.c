/* SPDX-License-Identifier: GPL-2.0-or-later */
/* config_keys_test - which keys of a config get their usual spelling */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/cni/config-keys.h"

/* @text: JSON with ' for " */
static json_t *parse(const char *text)
{
	AUTO_FREE char *copy = xstrdup(text);

	for (char *quote = copy; (quote = strchr(quote, '\''));)
		*quote = '"';

	return json_loads(copy, 0, NULL);
}

static void only_known_keys_are_renamed(void **)
{
	static const char *const cases[][2] = {
		{ "{'Plugins':[{'TYPE':'bridge','Firewall':{'Egress':[{'To':'DNS'}]},'Mine':{'MTU':"
		  "1}}]}",
		  "{'plugins':[{'type':'bridge','firewall':{'egress':[{'to':'DNS'}]},'Mine':{'MTU':"
		  "1}}]}" },
		{ "{'Labels':{'Name':1},'Options':{'MTU':1},'Sysctl':{'IP':1},'Args':{'IPs':1},'"
		  "AuxAddresses':{'DNS':1}}",
		  "{'labels':{'Name':1},'options':{'MTU':1},'sysctl':{'IP':1},'args':{'IPs':1},'"
		  "auxAddresses':{'DNS':1}}" },
		{ "{'Type':'other','MTU':1,'IPAM':{'Type':'host-local','Subnet':1}}",
		  "{'type':'other','MTU':1,'ipam':{'type':'host-local','subnet':1}}" },
		{ "{'heddle':{'dnsBound':true,'labels':{'bindDNS':1}},'firewall':{'BindDNS':true}}",
		  "{'heddle':{'labels':{'bindDNS':1}},'firewall':{}}" },
		{ "{'MTU':1,'mtu':2,'Vlan':3,'VLAN':4}", "{'mtu':2,'vlan':3}" },
		{ "{'firewall':{'Egress':null,'hairpin':null,'HAIRPIN':true},'mine':null}",
		  "{'firewall':{},'mine':null}" },
		{ "{'egress':[{'To':'lan','Port':null},{'to':null}],'labels':{'name':null}}",
		  "{'egress':[{'to':'lan','port':null},{'to':null}],'labels':{'name':null}}" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO_JSON json_t *doc = parse(cases[i][0]), *want = parse(cases[i][1]);

		config_keys_normalize(doc);
		if (!json_equal(doc, want))
			fail_msg("%s", cases[i][0]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(only_known_keys_are_renamed) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}
