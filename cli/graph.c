/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * graph - a picture of networks, bridges, containers, addresses and ports
 *
 *	+ lows-network ---------------------------------+
 *	| (hb-6033271e116b) ----- [ web  eth0 .129 ]  <---- ( 8080 -> 80/tcp )
 *	+-----------------------------------------------+
 *
 * A frame for each network, with its interface on the host and its containers; a container of several
 * networks is outside of their frames.  host and none are drawn only with containers.
 *
 * Source: graphviz' documentation of the DOT language and of HTML-like labels.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/attachments/published-ports.h"
#include "cli/commands.h"
#include "host/networks/store.h"
#include "cli/print/template.h"
#include "host/inventory/network-json.h"
#include "host/inventory/allow-refusals.h"
#include "host/inventory/inventory.h"
#include "host/why/engine-networks.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"

#define COLUMN_NETWORKS 30 /* more networks use several columns */

#define INK   "#1f2937"
#define FAINT "#6b7280"
#define LINE  "#9ca3af"

/* Colours of a frame's background and lines. */
struct colours {
	const char *background, *line;
};

static const struct colours palette[] = {
	{ "#eff6ff", "#2563eb" }, { "#f0fdf4", "#16a34a" }, { "#fff7ed", "#ea580c" },
	{ "#faf5ff", "#9333ea" }, { "#ecfeff", "#0891b2" }, { "#fdf2f8", "#db2777" },
};

struct picture {
	const struct store *store;
	const struct attachment_inventory *inventory;
	const json_t *engine_networks; /* "networks" of engine_networks_add(); NULL without --all */
	/* per endpoint: its container's first endpoint, which names the node */
	size_t *first_endpoint;
	size_t *next_endpoint; /* per endpoint: its container's next endpoint; n at the end */
	size_t *network;       /* per endpoint: the network's index in the store; n if it is gone */
	bool *is_multihomed;   /* per first endpoint: the container is on several networks */
	FILE *out;
};

/* ---- text ---------------------------------------------------------------- */

/* Escapes text for HTML, which also covers the special characters of DOT. */
static void write_dot_escaped(const struct picture *p, const char *text)
{
	for (const char *c = text; *c; c++) {
		/* XML forbids control characters, so use Unicode's control pictures. */
		if ((unsigned char)*c < ' ' || *c == 0x7f)
			fprintf(p->out, "&#%d;", *c == 0x7f ? 0x2421 : 0x2400 + *c);
		else if (*c == '\xc2' && (c[1] & 0xe0) == 0x80) /* C1 has no pictures */
			fprintf(p->out, "&#%d;", (unsigned char)*++c);
		else if (strchr("&<>\"\\", *c))
			fprintf(p->out, "&#%d;", *c);
		else
			fputc(*c, p->out);
	}
}

static void write_dot_font(const struct picture *p, const char *attributes, const char *text)
{
	fprintf(p->out, "<font %s>", attributes);
	write_dot_escaped(p, *text ? text : " ");
	fputs("</font>", p->out);
}

/* ---- networks ------------------------------------------------------------ */

static const struct colours *get_network_colours(size_t network)
{
	return &palette[network % ARRAY_SIZE(palette)];
}

/* ---- containers ---------------------------------------------------------- */

/* Stable sort by container ID. */
static int compare_by_container(const void *a, const void *b, void *data)
{
	const size_t x = *(const size_t *)a, y = *(const size_t *)b;
	const struct attachment_inventory *inventory = data;
	int r = strcmp(inventory_get_engine_id(inventory->endpoints[x]),
		       inventory_get_engine_id(inventory->endpoints[y]));

	return r != 0 ? r : (x > y) - (x < y);
}

/* Fills in first_endpoint, next_endpoint, network and is_multihomed. */
static void group_endpoints_by_container(struct picture *p)
{
	const struct attachment_inventory *inventory = p->inventory;
	AUTO_FREE size_t *order = xcalloc(inventory->n_endpoints + 1, sizeof(*order));

	p->first_endpoint = xcalloc(inventory->n_endpoints + 1, sizeof(*p->first_endpoint));
	p->next_endpoint = xcalloc(inventory->n_endpoints + 1, sizeof(*p->next_endpoint));
	p->network = xcalloc(inventory->n_endpoints + 1, sizeof(*p->network));
	p->is_multihomed = xcalloc(inventory->n_endpoints + 1, sizeof(*p->is_multihomed));
	for (size_t i = 0; i < p->inventory->n_endpoints; i++)
		p->network[i] = p->store->n_networks;
	for (size_t i = 0; i < p->store->n_networks; i++) {
		size_t n;
		struct inventory_endpoint *const *endpoints =
			inventory_network_endpoints(p->inventory, p->store->networks[i].name, &n);

		for (size_t k = 0; k < n; k++)
			p->network[(size_t)(endpoints - p->inventory->endpoints) + k] = i;
	}
	for (size_t i = 0; i < inventory->n_endpoints; i++)
		order[i] = i;
	qsort_r(order, inventory->n_endpoints, sizeof(*order), compare_by_container,
		(void *)(uintptr_t)inventory);
	for (size_t i = 0; i < inventory->n_endpoints; i++) {
		const size_t index = order[i];
		const struct inventory_endpoint *ep = inventory->endpoints[index];
		size_t first = index;

		p->next_endpoint[index] = inventory->n_endpoints;
		if (i > 0 &&
		    strcmp(inventory_get_engine_id(ep),
			   inventory_get_engine_id(inventory->endpoints[order[i - 1]])) == 0) {
			first = p->first_endpoint[order[i - 1]];
			p->next_endpoint[order[i - 1]] = index;
		}
		p->first_endpoint[index] = first;
		if (strcmp(ep->network, inventory->endpoints[first]->network) != 0)
			p->is_multihomed[first] = true;
	}
}

/* A box with the name, and a line for each interface. */
static void write_dot_container_node(const struct picture *p, size_t first, const char *indent)
{
	const struct inventory_endpoint *ep = p->inventory->endpoints[first];
	bool gone = ep->state == INVENTORY_GONE;
	char text[IP_NET_STRLEN];

	fprintf(p->out,
		"%se%zu [shape=box, style=\"rounded,filled%s\", fillcolor=white, color=\"%s\", "
		"margin=\"0.06,0.03\", label=<<table border=\"0\" cellborder=\"0\" "
		"cellspacing=\"0\" cellpadding=\"3\"><tr><td align=\"left\" colspan=\"2\">",
		indent, first, gone ? ",dashed" : "", LINE);
	fprintf(p->out, "<font point-size=\"13\" color=\"%s\"><b>", gone ? FAINT : INK);
	write_dot_escaped(p, ep->display_name);
	fprintf(p->out, "</b>%s</font></td></tr>", gone ? " (gone)" : "");

	for (size_t i = first; i < p->inventory->n_endpoints; i = p->next_endpoint[i]) {
		ep = p->inventory->endpoints[i];
		fprintf(p->out,
			"<tr><td align=\"left\" valign=\"top\" port=\"i%zu\">"
			"<font point-size=\"10\" color=\"%s\">",
			i, get_network_colours(p->network[i])->line);
		write_dot_escaped(p, inventory_get_ifname(ep));
		fprintf(p->out, "</font></td><td align=\"left\" balign=\"left\" port=\"a%zu\">", i);
		for (size_t k = 0; k < ep->n_ips; k++) {
			fputs(k > 0 ? "<br/>" : "", p->out);
			write_dot_font(p, "point-size=\"10\" color=\"" FAINT "\"",
				       ip_net_str(&ep->ips[k], text));
		}
		fputs(ep->n_ips == 0 ? " </td></tr>" : "</td></tr>", p->out);
	}
	fputs("</table>>];\n", p->out);
}

/* ---- networks and ports ---------------------------------------------------- */

static void write_dot_network_subgraph(const struct picture *p, size_t network)
{
	const struct network *net = &p->store->networks[network];
	const struct colours *colours = get_network_colours(network);
	size_t n, from;
	struct inventory_endpoint *const *endpoints =
		inventory_network_endpoints(p->inventory, net->name, &n);
	const char *engine = json_text(json_object_get(p->engine_networks, net->name), "Engine");
	char text[IP_NET_STRLEN];

	fprintf(p->out,
		"\tsubgraph cluster_%zu {\n"
		"\t\tstyle=\"rounded,filled\"; color=\"%s\"; fillcolor=\"%s\"; penwidth=1; "
		"margin=14; labeljust=l;\n",
		network, colours->line, colours->background);
	fputs("\t\tlabel=<", p->out);
	write_dot_font(p, "point-size=\"14\" color=\"" INK "\"", net->name);
	fputs("<br align=\"left\"/><font point-size=\"10\" color=\"" FAINT "\">", p->out);
	write_dot_escaped(p, net->driver);
	for (size_t i = 0; i < net->n_subnets; i++) {
		fputs(" &#183; ", p->out);
		write_dot_escaped(p, ip_net_str(&net->subnets[i].subnet, text));
	}
	if (net->internal)
		fputs(" &#183; internal", p->out);
	if (net->origin != NETWORK_OURS && net->origin != NETWORK_BUILTIN) {
		fputs(" &#183; of ", p->out);
		write_dot_escaped(p, *engine ? engine : network_origin_name(net->origin));
	}
	fputs("</font><br align=\"left\"/>>;\n", p->out);

	/* The bridge, or the parent of a macvlan, with the gateways' addresses. */
	fprintf(p->out,
		"\t\tn%zu [shape=box, style=\"rounded,filled\", fillcolor=\"%s\", color=\"%s\", "
		"fontcolor=white, margin=\"0.16,0.09\", label=<",
		network, colours->line, colours->line);
	write_dot_font(p, "point-size=\"12\"",
		       net->bridge_or_parent ? net->bridge_or_parent : net->driver);
	for (size_t i = 0; !net->internal && i < net->n_subnets; i++) {
		if (!ip_is_set(&net->subnets[i].gateway))
			continue;
		fputs("<br/>", p->out);
		write_dot_font(p, "point-size=\"10\"", ip_str(&net->subnets[i].gateway, text));
	}
	fputs(">];\n", p->out);

	from = endpoints ? (size_t)(endpoints - p->inventory->endpoints) : 0;
	for (size_t i = from; i < from + n; i++)
		if (p->first_endpoint[i] == i && !p->is_multihomed[i])
			write_dot_container_node(p, i, "\t\t");
	fputs("\t}\n", p->out);
}

/* Replaces the "->" in "8080->80/tcp" with an arrow glyph. */
static void write_dot_port_node(const struct picture *p, size_t endpoint, size_t port,
				const char *text)
{
	const char *arrow = strstr(text, "->");

	fprintf(p->out,
		"\t\tp%zu_%zu [shape=box, style=\"rounded,filled\", fillcolor=white, "
		"color=\"" LINE "\", margin=\"0.1,0.04\", height=0.3, "
		"label=<<font point-size=\"11\" color=\"" INK "\">%.*s &#8594; %s</font>>];\n",
		endpoint, port, (int)(arrow - text), text, arrow + 2);
}

static void write_dot_port_edge(const struct picture *p, size_t endpoint, size_t port, const char *)
{
	fprintf(p->out,
		"\te%zu:a%zu:e -> p%zu_%zu:w [color=\"" FAINT "\", style=dashed, dir=back, "
		"arrowsize=0.6];\n",
		p->first_endpoint[endpoint], endpoint, endpoint, port);
}

static void for_each_published_port(const struct picture *p,
				    void (*fn)(const struct picture *p, size_t endpoint,
					       size_t port, const char *text))
{
	for (size_t i = 0; i < p->inventory->n_endpoints; i++) {
		AUTO_JSON json_t *ports = port_mappings_format(p->inventory->endpoints[i]->ports);

		JSON_EACH_AT(k, port, ports)
			fn(p, i, k, json_string_value(port));
	}
}

static void write_dot_host_subgraph(const struct picture *p)
{
	bool has_ports = false;

	for (size_t i = 0; i < p->inventory->n_endpoints; i++)
		has_ports |= json_array_size(p->inventory->endpoints[i]->ports) > 0;
	if (!has_ports)
		return;
	fputs("\tsubgraph cluster_host {\n"
	      "\t\tstyle=\"rounded,filled\"; color=\"" LINE "\"; fillcolor=\"#f9fafb\"; "
	      "margin=14; labeljust=l;\n"
	      "\t\tlabel=<<font point-size=\"14\" color=\"" INK "\">host</font>"
	      "<br align=\"left\"/><font point-size=\"10\" color=\"" FAINT "\">published ports"
	      "</font><br align=\"left\"/>>;\n",
	      p->out);
	for_each_published_port(p, write_dot_port_node);
	fputs("\t}\n", p->out);
}

static void write_dot_graph(const struct store *s, const struct attachment_inventory *inventory,
			    const json_t *engine_networks, FILE *out)
{
	struct picture p = {
		.store = s, .inventory = inventory, .engine_networks = engine_networks, .out = out
	};

	group_endpoints_by_container(&p);
	fputs("digraph heddle {\n"
	      "\trankdir=LR; bgcolor=white; nodesep=0.22; ranksep=0.9; pad=0.25; splines=spline;\n"
	      "\tfontname=\"Helvetica,Arial,sans-serif\";\n"
	      "\tnode [fontname=\"Helvetica,Arial,sans-serif\"];\n"
	      "\tedge [fontname=\"Helvetica,Arial,sans-serif\", penwidth=1.2];\n",
	      out);
	/* dot's run time grows with the square of the networks in one column. */
	if (s->n_networks > COLUMN_NETWORKS)
		fputs("\tpack=20; packmode=array;\n", out);
	write_dot_host_subgraph(&p);
	for (size_t i = 0; i < s->n_networks; i++)
		if (inventory_count_endpoints(inventory, s->networks[i].name) > 0 ||
		    (!s->networks[i].config_only && s->networks[i].origin != NETWORK_BUILTIN))
			write_dot_network_subgraph(&p, i);
	/* Containers outside the frames: on several networks, or on a removed one. */
	for (size_t i = 0; i < inventory->n_endpoints; i++)
		if (p.first_endpoint[i] == i &&
		    (p.is_multihomed[i] || p.network[i] == s->n_networks))
			write_dot_container_node(&p, i, "\t");
	for (size_t i = 0; i < inventory->n_endpoints; i++)
		if (p.network[i] < s->n_networks)
			fprintf(out, "\tn%zu -> e%zu:i%zu:w [color=\"%s\", dir=none];\n",
				p.network[i], p.first_endpoint[i], i,
				get_network_colours(p.network[i])->line);
	for_each_published_port(&p, write_dot_port_edge);
	fputs("}\n", out);
	free(p.first_endpoint);
	free(p.next_endpoint);
	free(p.network);
	free(p.is_multihomed);
}

/* ---- command line ---------------------------------------------------------- */

struct graph_request {
	const char *file; /* NULL: DOT on stdout */
	const char *type; /* image format; NULL: DOT */
};

/* --output takes the format from the extension; --svg ignores it. */
static int parse_output_option(const struct command_option *o, const char *text, struct err *e)
{
	static const char *const types[] = { "svg", "png", "pdf", "dot", "gv" };
	const char *dot = strcmp(o->name, "svg") == 0 ? ".svg" : strrchr(text, '.');
	struct graph_request *rq = o->dest;
	size_t i = 0;

	while (i < ARRAY_SIZE(types) && (!dot || strcmp(dot + 1, types[i]) != 0))
		i++;
	if (i == ARRAY_SIZE(types))
		return err_msg(e, EINVAL,
			       "%s: its name should end in .svg, .png, .pdf, .dot or .gv", text);
	*rq = (struct graph_request){ .file = text, .type = i < 3 ? types[i] : NULL };

	return 0;
}

/* ---- graphviz ------------------------------------------------------------ */

static int run_graphviz(const char *text, const struct graph_request *rq, struct err *e)
{
	AUTO_FREE char *type = xasprintf("-T%s", rq->type);
	AUTO_FREE char *output = xasprintf("-o%s", rq->file);
	const char *const argv[] = { "dot", type, output, NULL };
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	int r = subprocess_run(argv, text, &result, e);

	if (r == -ENOENT) {
		r = err_msg(e, ENOENT, "cannot draw %s: dot is not installed", rq->file);
		return err_advise(
			e, r, "; ",
			"install graphviz, or save the DOT text that `heddle graph` prints");
	}
	if (r < 0)
		return r;
	fputs(result.stderr_text, stderr);

	if (result.status != 0)
		return err_msg(e, EIO, "dot could not draw %s", rq->file);
	return 0;
}

/* ---- output -------------------------------------------------------------- */

static int output_network_graph(const struct store *s, const struct attachment_inventory *inventory,
				const json_t *engine_networks, const struct graph_request *rq,
				struct err *e)
{
	AUTO_FREE char *text = NULL;
	size_t len;
	FILE *out = xcheck_alloc(open_memstream(&text, &len));
	int fd, r;

	write_dot_graph(s, inventory, engine_networks, out);
	(void)xcheck_alloc(fclose(out) == 0 ? text : NULL);
	if (rq->type)
		return run_graphviz(text, rq, e);
	if (!rq->file) {
		fputs(text, stdout);
		return 0;
	}

	fd = open(rq->file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
	if (fd < 0)
		return err_sys(e, errno, "write %s", rq->file);
	r = file_write(fd, text, len);
	if (close(fd) < 0 && r == 0)
		r = -errno;

	if (r < 0)
		return err_sys(e, -r, "write %s", rq->file);
	return 0;
}

/*
 * Prints the graph's data in the format of `network inspect`.  @engine_networks: as in struct
 * picture
 */
static int print_graph_json(const struct store *s, const struct attachment_inventory *inventory,
			    const json_t *engine_networks, struct err *e)
{
	AUTO_JSON json_t *docs = json_array();

	for (const struct network *net = s->networks; net < s->networks + s->n_networks; net++) {
		json_t *doc = network_json_inspect(net, inventory, NULL, 0, true);

		if (json_array_append_new(docs, doc) < 0)
			return err_msg(e, EINVAL, "the path %s is not UTF-8", net->conflist_path);
		if (!engine_networks)
			continue;
		(void)json_object_update_recursive(doc,
						   json_object_get(engine_networks, net->name));
		(void)json_object_set_new(doc, "AllowLists", allow_refusals_format_lists(net));
	}

	return template_print_documents(NULL, docs, e);
}

static void clear_networks_and_attachments(struct why *w)
{
	inventory_clear_attachments(&w->inventory);
	store_clear(&w->store);
}

int command_graph(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	struct graph_request rq = { 0 };
	bool all = false;
	const struct command_option options[] = {
		{ "all", 0, NULL, "Also Docker's and Podman's own networks", .flag = &all },
		{ "output", 'o', "FILE",
		  "Write to FILE, whose extension selects the format: svg, png or pdf (drawn by "
		  "graphviz), or dot or gv (DOT source)",
		  .parse = parse_output_option, .dest = &rq },
		{ "svg", 0, "FILE", "Write an SVG picture to FILE, whatever its name",
		  .parse = parse_output_option, .dest = &rq },
		{ 0 },
	};
	AUTO(clear_networks_and_attachments) struct why w = { .host_conf = host_conf };
	AUTO_JSON json_t *added = NULL;
	const json_t *engine_networks;
	int r;

	command_parse_args(
		line, options, NULL,
		"Draw the networks of this host: bridges, containers, addresses, published "
		"ports.  Prints DOT, the language of graphviz.");
	if (!line->json && !rq.file && isatty(STDOUT_FILENO))
		return err_msg(e, EINVAL,
			       "not printing DOT source to a terminal: heddle graph -o "
			       "networks.svg draws it, heddle map shows the networks in a browser, "
			       "and heddle ps lists the containers");
	heap_use_huge_pages();
	r = store_load(host_conf, NULL, &w.store, e);
	if (r < 0)
		return r;
	r = inventory_load_attachments(host_conf, &w.store, &w.inventory, e);
	if (r < 0)
		return r;
	if (all)
		added = engine_networks_add(&w, false);
	engine_networks_warn_unseen(added);
	engine_networks = json_object_get(added, "networks");

	if (line->json)
		return print_graph_json(&w.store, &w.inventory, engine_networks, e);
	return output_network_graph(&w.store, &w.inventory, engine_networks, &rq, e);
}
