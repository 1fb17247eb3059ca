/* SPDX-License-Identifier: GPL-2.0-or-later */
/* request - validate and read the values of a runtime's request; see cni.h */
#include <ctype.h>
#include <net/if.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/mac.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/cni/cni.h"

/* ---- validation ------------------------------------------------------------ */

int cni_validate_id(const char *id, const char *what, int code, struct err *e)
{
	const char *s = id;

	if (!isalnum((unsigned char)*s))
		return err_cni(e, code, "%s: \"%.128s\" must begin with an ASCII letter or a digit",
			       what, id);
	for (; *s; s++) {
		if (!isalnum((unsigned char)*s) && !strchr("_.-", *s))
			return err_cni(e, code,
				       "%s: \"%.128s\" may contain only ASCII letters, digits, "
				       "'_', '.' and '-'",
				       what, id);
	}

	return 0;
}

/* Source: White_Space of the Unicode Character Database, in UTF-8. */
static bool has_unicode_whitespace(const char *text)
{
	static const char *const wide[] = {
		"\xc2\x85", "\u00a0", "\u1680", "\u2000", "\u2001", "\u2002", "\u2003",
		"\u2004",   "\u2005", "\u2006", "\u2007", "\u2008", "\u2009", "\u200a",
		"\u2028",   "\u2029", "\u202f", "\u205f", "\u3000",
	};

	for (size_t i = 0; i < ARRAY_SIZE(wide); i++) {
		if (strstr(text, wide[i]))
			return true;
	}

	return text[strcspn(text, " \t\n\v\f\r")];
}

int cni_validate_ifname(const char *name, const char *what, struct err *e)
{
	if (!*name || strlen(name) >= IFNAMSIZ)
		return err_cni(e, CNI_E_ENV, "%s: \"%.128s\" must have 1 to %d bytes", what, name,
			       IFNAMSIZ - 1);
	/*
	 * The kernel expands '%' to a number, and uses "all" and "default" as sysctl directories.
	 */
	if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || strcmp(name, "all") == 0 ||
	    strcmp(name, "default") == 0)
		return err_cni(e, CNI_E_ENV, "%s: \"%s\" is a reserved name", what, name);
	if (strpbrk(name, "/:%") || has_unicode_whitespace(name))
		return err_cni(e, CNI_E_ENV,
			       "%s: \"%s\" must not contain '/', ':', '%%' or white space", what,
			       name);

	return 0;
}

/* ---- CNI_ARGS ------------------------------------------------------------ */

void cni_args_clear(struct cni_args *a)
{
	free(a->text);
	memset(a, 0, sizeof(*a));
}

int cni_args_parse(const char *text, struct cni_args *ret, struct err *e)
{
	struct cni_args a = { .text = xstrdup(text) };
	const char *unknown = NULL;
	char *save = NULL;
	int ignore = 0, r = 0;

	for (char *pair = strtok_r(a.text, ";", &save); r == 0 && pair;
	     pair = strtok_r(NULL, ";", &save)) {
		char *value = strchr(pair, '=');

		if (!value || value == pair) {
			r = err_cni(e, CNI_E_ENV, "CNI_ARGS: \"%.64s\" is not KEY=VALUE", pair);
			break;
		}
		*value++ = '\0';
		if (strcmp(pair, "IP") == 0)
			a.ip = value;
		else if (strcmp(pair, "MAC") == 0)
			a.mac = value;
		else if (strcmp(pair, "GATEWAY") == 0)
			a.gateway = value;
		else if (strcmp(pair, "IgnoreUnknown") == 0)
			ignore = boolean_parse(value);
		else if (!unknown)
			unknown = pair;
		if (ignore < 0)
			r = err_cni(e, CNI_E_ENV,
				    "CNI_ARGS: IgnoreUnknown: \"%.64s\" is not 1 or 0", value);
	}
	if (r == 0 && unknown && !ignore) {
		r = err_cni(e, CNI_E_ENV, "CNI_ARGS: key \"%.64s\" is not known", unknown);
		r = err_advise(e, r, "; ", "use IP, MAC or GATEWAY, or add IgnoreUnknown=1");
	}
	if (r < 0)
		cni_args_clear(&a);
	else
		*ret = a;

	return r;
}

char *cni_arg(const char *args, const char *key)
{
	size_t len = strlen(key);

	for (; *args; args += strcspn(args, ";"), args += *args == ';')
		if (strncmp(args, key, len) == 0 && args[len] == '=')
			return xstrndup(args + len + 1, strcspn(args + len + 1, ";"));

	return NULL;
}

int cni_get_requested_mac(const struct cni_request *rq, uint8_t ret[6], bool *ret_given,
			  struct err *e)
{
	struct jnode parents[2], value;
	struct cni_args args;
	char where[64] = "CNI_ARGS: MAC";
	const char *text = "";
	uint8_t mac[6];
	int r;

	/* Always parse CNI_ARGS: a malformed value is an error even if it is overridden. */
	r = cni_args_parse(rq->args, &args, e);
	if (r < 0)
		return r;
	if (cni_get_runtime_config(rq, "mac", parents, &value))
		r = jn_str(&value, &text, e);
	if (r == 0 && !*text && cni_get_config_arg(rq, "mac", parents, &value))
		r = jn_str(&value, &text, e);
	if (*text)
		jn_path(&value, where, sizeof(where));
	else if (args.mac)
		text = args.mac;
	if (r == 0 && *text && (mac_parse(text, mac) < 0 || !mac_is_unicast(mac)))
		r = err_cni(e, text == args.mac ? CNI_E_ENV : CNI_E_CONFIG,
			    "%s: \"%.32s\" is not a unicast MAC address (02:00:5e:10:00:01)", where,
			    text);
	if (r == 0 && *text)
		memcpy(ret, mac, sizeof(mac));
	if (r == 0)
		*ret_given = *text;
	cni_args_clear(&args);

	return r;
}

/* ---- runtimeConfig and args ------------------------------------------------ */

static const struct jnode *config_root_node(const struct cni_request *rq)
{
	return rq->enclosing_plugin_conf ? rq->enclosing_plugin_conf : &rq->conf;
}

bool cni_get_runtime_config(const struct cni_request *rq, const char *key, struct jnode *parent,
			    struct jnode *ret)
{
	return jn_get(config_root_node(rq), "runtimeConfig", parent) && jn_get(parent, key, ret);
}

bool cni_get_config_args(const struct cni_request *rq, struct jnode *parent, struct jnode *ret)
{
	return jn_get(config_root_node(rq), "args", parent) && jn_get(parent, "cni", ret);
}

bool cni_get_config_arg(const struct cni_request *rq, const char *key, struct jnode parents[2],
			struct jnode *ret)
{
	return cni_get_config_args(rq, &parents[0], &parents[1]) && jn_get(&parents[1], key, ret);
}

/* ---- earlier attachments ---------------------------------------------------- */

bool cni_is_valid_attachment(const struct cni_request *rq, const char *container_id,
			     const char *ifname)
{
	for (size_t i = 0; i < rq->n_valid_attachments; i++) {
		if (strcmp(rq->valid_attachments[i].container_id, container_id) == 0 &&
		    strcmp(rq->valid_attachments[i].ifname, ifname) == 0)
			return true;
	}

	return false;
}

int cni_require_prev_result(const struct cni_request *rq, struct err *e)
{
	if (rq->prev_result)
		return 0;

	return err_cni(e, CNI_E_CONFIG, "prevResult: CHECK and REPAIR need the result of ADD");
}
