/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * model - turns the server's responses into cards and links
 *
 * A card is a container, a service or this host on one network; the cards of one container share `id`.  A link is all
 * connections from one card to a port of another.  The server names connections by a key: "CLIENT SERVER PORT/PROTOCOL".
 */
const REFUSED_MS = 60000;    /* how long a refusal stays on the map */
const UNANSWERED_MS = 15000; /* the same for an unanswered connection: programs pause between attempts */
const HANDSHAKE_MS = 10000;  /* two incomplete handshakes within this time count as unanswered */
const FIRST_CLIENT_PORT = 32768;

const outside = { name: 'Outside', id: 'outside', key: 'outside', el: $('outside'), ips: [], ports: [] };
let networks = new Map(), nodes = [], findings = [], crashes = [], hasTunnel = false, hostName = '', isRoot = false;
let cards = [], cardsById = new Map(), links = [], outsideAddresses = [];
let sockets = new Map();      /* by key: [connections, unanswered, bytes, ended] */
const failures = new Map();   /* by key: { until, isRefused, list, isNew } */
const handshakes = new Map(); /* by key: when it was last seen */
let endpoints = new Map();    /* by address: { run, listens } of its card at the last refresh */

/* ---- networks and cards ---- */

/* A network that has no file is known only by its name. */
const networkOf = name => networks.get(name) || { Name: name };
const subnetsOf = net => net.IPAM?.Config || [];
const isEncrypted = net => net.Scope === 'swarm' && !net.Engine && (hasTunnel || ['encrypted', 'secure'].some(key => /^(|1|t|true)$/i.test(net.Options?.[key])));
const cardsOf = c => cardsById.get(c.id) || [];
const isContainer = c => c !== outside && c.id !== 'host' && !c.service;
const countContainers = list => unique(list.filter(isContainer).map(c => c.id)).length;

/* Returns all DNS names of a card, including its aliases and its Compose service. */
const dnsNames = c => c.names || networkOf(c.network).Containers?.[c.id]?.DNSNames || [];
const aliases = c => dnsNames(c).filter(name => name !== c.name.toLowerCase() && !/^[0-9a-f]{12}$/.test(name));

/* Whether a name needs no quotes in a command. */
const isPlainName = name => /^\w[\w.-]*$/.test(name);

/* Returns what `heddle why` calls a container of this host: its name, or its ID if the name is ambiguous or needs quotes. */
function whyName(c) {
	if (c === outside || c.id === 'host') return c.id;
	const isTaken = ['host', 'localhost', 'outside'].includes(c.name) || cards.some(o => !o.node && !o.service && o.id !== c.id && [o.name, o.id].includes(c.name));
	return !isTaken && isPlainName(c.name) ? c.name : shortId(c.id);
}

/* Parses "8080->80/tcp".  The port is dead if the container is known to listen on no port of the target range.  SCTP's sockets are not read. */
function parsePort(text, listens) {
	const [from, to = ''] = text.split('->'), [, first, last, protocol] = to.match(/^(\d+)-?(\d*)\/(.*)/) || [];
	const isInRange = port => port.endsWith('/' + protocol) && parseInt(port) >= +first && parseInt(port) <= +(last || first);
	return { text: from, to, dead: !!listens && !!first && protocol !== 'sctp' && !Object.keys(listens).some(isInRange) };
}

/* Returns the host's side of a published port, as "8080" or "5353/udp"; of a range, the first. */
const hostPort = p => parseInt(p.text.replace(/.*:/, '')) + p.to.replace(/^[^/]*(\/tcp)?/, '');
const publishedPorts = c => unique(cardsOf(c).flatMap(o => o.ports).map(hostPort));

const isTaskReady = task => /^(Running( \(healthy\))?|Draining)$/.test(task.CurrentState);
const isTaskOf = (task, c) => (task.Address || []).some(address => c.ips.includes(withoutPrefix(address)));

/* Returns the ports that a container listens on, as "80" or "53/udp".  Of another host's container, those known to be in use. */
function knownPorts(c) {
	const own = cardsOf(c), isServedBy = s => s.id === c.id || s.service.tasks.some(task => isTaskReady(task) && own.some(o => isTaskOf(task, o)));
	const ports = own.some(o => o.listens) ? own.flatMap(o => Object.keys(o.listens || {})).filter(p => p.endsWith('/tcp') || parseInt(p) < FIRST_CLIENT_PORT) : [
		...links.filter(l => l.to.id === c.id && !l.failure && parseInt(l.port)).map(l => l.port),
		...cards.filter(s => s.service && isServedBy(s)).flatMap(s => s.service.targetPorts)];
	return unique(ports.map(p => p.replace('/tcp', ''))).sort((a, b) => a.includes('/') - b.includes('/') || parseInt(a) - parseInt(b));
}

/*
 * Returns a card for each row of `heddle ps`.  An existing card keeps its identity, and its listeners if this refresh skipped it.
 * `run` changes when the container is restarted or replaced.
 */
function makeCards(rows) {
	const old = new Map(cards.map(c => [c.key, c]));
	return rows.map(r => {
		const id = r.ID || r.Name || '', key = [id, r.Network, r.Interface, r.Node].join(' '), card = old.get(key) || { key };
		const listens = r.Listens === undefined ? card.listens : r.Listens;
		return Object.assign(card, {
			id: id + (r.Node ? '@' + r.Node : ''), engineId: id, run: `${id} ${r.NetNS}`, name: shortId(r.Name || '') || id.slice(0, 12) || 'unnamed', names: r.Names,
			network: r.Network || 'unknown network', node: r.Node || '', engine: r.Engine || '', project: r.Project || '', composeService: r.Service || '',
			ips: (r.Addresses || []).map(withoutPrefix), ports: unique(r.Ports || []).sort(naturalOrder).map(p => parsePort(p, listens)), listens, service: r.ClusterService,
			gone: r.Status === 'gone', silent: r.Status === 'silent', isClosed: listens === null && r.Status === 'alive',
		});
	});
}

/* ---- links ---- */

/* Whether a link fails for another reason than an allow-list. */
const isBroken = l => !!l.failure && !l.failure.list;

/* Records the response of /refused, whose values are objects if an allow-list refused. */
function takeRefusals(refused) {
	for (const [key, by] of Object.entries(refused))
		failures.set(key, { until: Date.now() + REFUSED_MS, isRefused: true, list: by?.List ? by : null, isNew: true });
}

/*
 * Forgets a failure if, since the last refresh, its server has begun to listen on the port, or one of its containers has stopped or
 * restarted.  A client that still fails is seen again at its next attempt.
 */
function dropOutdatedFailures(byIp) {
	const before = endpoints, hasRunEnded = ip => before.has(ip) && before.get(ip).run !== endpoints.get(ip)?.run;
	endpoints = new Map([...byIp].map(([ip, { run, listens }]) => [ip, { run, listens }]));
	for (const [key, failure] of failures) {
		const [client, server, port] = key.split(' '), isListening = at => at.get(server)?.listens?.[port];
		if (!failure.list && (hasRunEnded(client) || hasRunEnded(server) || isListening(endpoints) && !isListening(before))) failures.delete(key);
	}
}

/* Updates `failures` from a response of /now.  @before has the previous sockets.  @isSkipped tells the keys that this refresh did not read. */
function trackFailures(now, before, isSkipped) {
	const time = Date.now(), markUnanswered = key => failures.set(key, { until: time + UNANSWERED_MS });
	for (const [key, [connections, unanswered, , ended]] of Object.entries(now.links || {})) {
		/* A short connection shows only by its end.  It proves no fix if another was refused since the last refresh. */
		const hasSucceeded = ended > (before.get(key)?.[3] || 0) && !failures.get(key)?.isNew;
		handshakes.delete(key);
		if (unanswered) markUnanswered(key);
		else if (connections || hasSucceeded) failures.delete(key);
	}
	/* Any handshake can be caught under way once.  A blocked client that gives up before it retransmits is caught again. */
	for (const key of Object.keys(now.handshakes || {})) {
		if (handshakes.has(key) && !failures.get(key)?.isRefused) markUnanswered(key);
		handshakes.set(key, time);
	}
	for (const [key, seen] of handshakes)
		if (time - seen > HANDSHAKE_MS && !isSkipped(key)) handshakes.delete(key);
	for (const [key, failure] of failures) {
		failure.isNew = false;
		if (time > failure.until && !isSkipped(key)) failures.delete(key);
	}
}

/* Returns a row for this host on each network where it talks to a container, as a web server in front of containers does. */
function hostRows(keys, byIp, hostAddresses) {
	const ends = keys.map(key => key.split(' ')).flatMap(([client, server]) => [[client, server], [server, client]]);
	const own = ends.filter(([ip, peer]) => hostAddresses.has(ip) && !byIp.has(ip) && byIp.has(peer));
	return [...groupBy(own, ([, peer]) => byIp.get(peer).network)].map(([Network, pairs]) => (
		{ ID: 'host', Name: 'this host', Network, Addresses: unique(pairs.map(([ip]) => ip)).sort(naturalOrder) }));
}

/* Returns the links of @keys.  Machines outside share a link, except for servers that fail.  @before has the sockets of @seconds ago. */
function makeLinks(keys, findCard, before, seconds) {
	const found = new Map();
	for (const key of keys) {
		const [client, server, port] = key.replace('/tcp', '').split(' '), from = findCard(client, server), to = findCard(server, client);
		const [connections = 0, unanswered = 0, bytes = 0, ended = 0] = sockets.get(key) || [], failure = failures.get(key);
		if (from === to || !port) continue;
		const id = [from.key, to.key, to !== outside || failure ? port : '', failure ? (to === outside ? server : 'fails') : ''].join('|');
		const link = found.get(id) || { key: id, from, to, port, client, server, failure, open: 0, ended: 0, rate: 0, peers: new Set() };
		link.open += connections - unanswered;
		link.ended += ended;
		link.rate += before.has(key) ? Math.max(0, bytes - before.get(key)[2]) / seconds : 0;
		if (from === outside || to === outside) link.peers.add(from === outside ? client : server);
		found.set(id, link);
	}
	return [...found.values()];
}

const makeTaskLinks = () => cards.filter(c => c.service).flatMap(from => cards.filter(to => to.network === from.network).flatMap(to => {
	const task = from.service.tasks.find(t => isTaskOf(t, to));
	return task ? [{ key: `${from.key}|${to.key}`, from, to, task, open: 0, ended: 0, rate: 0, peers: new Set() }] : [];
}));

/*
 * Rebuilds the cards and links from a response of /now and the state of the cluster.  @read names the networks whose sockets the
 * response has, or is empty for all; the others keep their connections.  @seconds have passed since the last response.
 */
function takeSnapshot(now, cluster, read, seconds) {
	({ nodes, hasTunnel } = cluster);
	const own = makeCards([...now.containers || [], ...cluster.rows]), before = sockets;
	/* A leftover may have the address of a running container. */
	const byIp = new Map([...own.filter(c => c.gone), ...own.filter(c => !c.gone)].flatMap(c => c.ips.map(ip => [ip, c])));
	const isSkipped = key => {
		const reader = key.split(' ').map(ip => byIp.get(ip)).find(c => c && !c.node && !c.service);
		return read.length > 0 && !!reader && !read.includes(reader.network);
	};
	sockets = new Map([...[...before].filter(([key]) => isSkipped(key)), ...Object.entries(now.links || {})]);
	crashes = now.crashes || [];
	isRoot = !!now.isRoot;
	dropOutdatedFailures(byIp);
	trackFailures(now, before, isSkipped);

	const keys = unique([...sockets.keys(), ...failures.keys()]);
	const hostAddresses = new Set(now.addresses);
	const hosts = makeCards(hostRows(keys, byIp, hostAddresses));
	const findCard = (ip, peer) => byIp.get(ip) || hostAddresses.has(ip) && hosts.find(h => h.network === byIp.get(peer)?.network) || outside;
	cards = [...own, ...hosts];
	cardsById = groupBy(cards, c => c.id);
	links = [...makeLinks(keys, findCard, before, seconds), ...makeTaskLinks()];
	outsideAddresses = unique(links.flatMap(l => [...l.peers])).sort(naturalOrder);
	hostName = nodes.find(n => n.Self)?.Name || now.host || '';
}
