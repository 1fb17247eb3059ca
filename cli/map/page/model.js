/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * model - turns the server's responses into cards and links
 *
 * A card is a container, a service or this host on one network; the cards of one container share `id`.  A link is all
 * connections from one card to a port of another.  The server names connections by a key: "CLIENT SERVER PORT/PROTOCOL".
 */
const FIRST_CLIENT_PORT = 32768;
const CLOCK_SLACK_MS = 50; /* the ages in one response are not taken at the same moment */

const outside = { name: 'Outside', id: 'outside', key: 'outside', el: $('outside'), ips: [], ports: [] };
let networks = new Map(), nodes = [], findings = [], crashes = [], hasTunnel = false, hostName = '', isRoot = false;
let cards = [], cardsById = new Map(), links = [], outsideAddresses = [], hostAddresses = new Set();
let cardsByIp = new Map(); /* without those that have left */
let sockets = new Map();   /* by key: [connections, unanswered, bytes, ended, when it was last open, bytes per second] */
let endpoints = new Map(); /* by address: { card, since, run, listens } at the last refresh */

/* ---- networks and cards ---- */

/* A network that has no file is known only by its name. */
const networkOf = name => networks.get(name) || { Name: name };
const subnetsOf = net => net.IPAM?.Config || [];
const isEncrypted = net => net.Scope === 'swarm' && !net.Engine && (hasTunnel || ['encrypted', 'secure'].some(key => /^(|1|t|true)$/i.test(net.Options?.[key])));
const cardsOf = c => cardsById.get(c.id) || [];
const isContainer = c => c !== outside && c.id !== 'host' && !c.service;
const countContainers = list => unique(list.filter(c => isContainer(c) && !c.leftAt).map(c => c.id)).length;

/* Returns all DNS names of a card, including its aliases and its Compose service. */
const dnsNames = c => c.names || networkOf(c.network).Containers?.[c.id]?.DNSNames || [];
const aliases = c => dnsNames(c).filter(name => name !== c.name.toLowerCase() && !/^[0-9a-f]{12}$/.test(name));

/* Whether a name needs no quotes in a command. */
const isPlainName = name => /^\w[\w.-]*$/.test(name);

/* Returns what `heddle why` calls a container of this host: its name, or its ID if the name is ambiguous or needs quotes. */
function whyName(c) {
	if (c === outside || c.id === 'host') return c.id;
	const isTaken = ['host', 'localhost', 'outside'].includes(c.name) || cards.some(o => !o.node && !o.service && !o.leftAt && o.id !== c.id && [o.name, o.id].includes(c.name));
	return !isTaken && isPlainName(c.name) ? c.name : c.id.endsWith('@') ? c.netns : shortId(c.id);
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
 * `run` changes when the container is restarted or replaced.  `since` is the earliest time at which it can have had its addresses.
 */
function makeCards(rows, time = Date.now()) {
	const old = new Map(cards.map(c => [c.key, c]));
	return rows.map(r => {
		const id = r.ID || r.Name || '', key = [id, r.Network, r.Interface, r.Node, r.IsThisHost].join(' '), card = old.get(key) || { key };
		const listens = r.Listens === undefined ? card.listens : r.Listens, ips = (r.Addresses || []).map(withoutPrefix);
		/* A container that is starting may have its address before its namespace, and so no age. */
		const ageMs = r.AgeMs ?? (!r.Node && ips.some(ip => endpoints.has(ip) || formerHolders.has(ip)) ? 0 : Infinity);
		const since = String(ips) === String(card.ips) && !card.leftAt ? card.since : time - ageMs - CLOCK_SLACK_MS;
		return Object.assign(card, {
			id: id + (r.Node || !r.IsThisHost && ['host', 'outside'].includes(id) ? '@' + (r.Node || '') : ''), engineId: id, run: `${id} ${r.NetNS}`, netns: r.NetNS, name: shortId(r.Name || '') || id.slice(0, 12) || 'unnamed', names: r.Names,
			network: r.Network || 'unknown network', node: r.Node || '', engine: r.Engine || '', project: r.Project || '', composeService: r.Service || '',
			hostInterface: r.HostInterface, ips, since, leftAt: 0, ports: unique(r.Ports || []).sort(naturalOrder).map(p => parsePort(p, listens)), listens, service: r.ClusterService,
			gone: r.Status === 'gone', silent: r.Status === 'silent', isClosed: listens === null && r.Status === 'alive',
			wasServer: card.wasServer || Object.keys(listens || {}).some(port => port.endsWith('/tcp')),
		});
	});
}

/* ---- links ---- */

/* Returns { key, client, server, port, from, to } for each key whose ends are known.  A lookup has a name as its server, and no port. */
const findConnections = () => unique([...sockets.keys(), ...failures.keys()]).flatMap(key => {
	const [client, server, port] = key.replace('/tcp', '').split(' '), failure = failures.get(key);
	const [connections = 0, unanswered = 0, , , activeAt] = sockets.get(key) || [], at = failure?.at || activeAt, isOpen = connections > unanswered;
	if (!port) return [];
	const from = findHolder(client, at, isOpen), to = findHolder(server, at, isOpen, failure);
	/* A resolver asks its upstream for the name of a container that has left, and the list is not what is wrong then. */
	const isOfDeparted = port === '0/dns' && cards.some(c => c.leftAt && [c.name, c.composeService, ...dnsNames(c)].includes(server));
	/* A client that has crashed may have done so because of the list. */
	const isOfPast = failure && from?.leftAt && !(failure.list && hasFailed(endings.get(from.id)));
	return from && to && !isOfPast && !isOfDeparted ? { key, client, server, port: port === '0/dns' ? '' : port, from, to } : [];
});

/* Returns a row for this host on each network where it talks to a container, as a web server in front of containers does. */
function hostRows(connections) {
	const own = connections.flatMap(c => [[c.client, c.from, c.to], [c.server, c.to, c.from]]).filter(([ip, end, peer]) => end === outside && hostAddresses.has(ip) && peer !== outside);
	return [...groupBy(own, ([, , peer]) => peer.network)].map(([Network, ends]) => (
		{ ID: 'host', IsThisHost: true, Name: 'this host', Network, Addresses: unique(ends.map(([ip]) => ip)).sort(naturalOrder) }));
}

/* Returns the links of @connections.  Machines outside share a link, except for servers that fail.  @hosts: the cards of this host */
function makeLinks(connections, hosts) {
	const found = new Map(), findCard = (ip, end, peer) => end === outside && hostAddresses.has(ip) && hosts.find(h => h.network === peer.network) || end;
	for (const { key, client, server, port, ...ends } of connections) {
		const from = findCard(client, ends.from, ends.to), to = findCard(server, ends.to, ends.from);
		const [open = 0, unanswered = 0, , ended = 0, , rate = 0] = sockets.get(key) || [], failure = failures.get(key);
		if (from === to) continue;
		const id = [from.key, to.key, to !== outside || failure ? port : '', failure ? (to === outside ? server : 'fails') : ''].join('|');
		const link = found.get(id) || { key: id, from, to, port, client, server, failure, open: 0, ended: 0, rate: 0, peers: new Set() };
		link.open += open - unanswered;
		link.ended += ended;
		link.rate += rate;
		if (from === outside || to === outside) link.peers.add(from === outside ? client : server);
		found.set(id, link);
	}
	/* A container takes its sockets with it. */
	for (const l of links.filter(l => (l.from.leftAt || l.to.leftAt) && !l.failure && !l.task && !found.has(l.key) && !found.has(l.key + 'fails')))
		if ([l.from, l.to].every(c => c === outside || cardsOf(c).includes(c))) found.set(l.key, { ...l, open: 0, ended: 0, rate: 0 });
	return [...found.values()];
}

const makeTaskLinks = () => cards.filter(c => c.service).flatMap(from => cards.filter(to => to.network === from.network).flatMap(to => {
	const task = from.service.tasks.find(t => isTaskOf(t, to));
	return task ? [{ key: `${from.key}|${to.key}`, from, to, task, open: 0, ended: 0, rate: 0, peers: new Set() }] : [];
}));

function setCards(all) {
	cards = all;
	cardsById = groupBy(cards, c => c.id);
}

/* Rebuilds the links, and the cards of this host, from `sockets` and `failures`. */
function updateLinks() {
	const connections = findConnections(), hosts = makeCards(hostRows(connections));
	setCards([...cards.filter(c => c.id !== 'host'), ...hosts]);
	links = [...makeLinks(connections, hosts), ...makeTaskLinks()];
	outsideAddresses = unique(links.flatMap(l => [...l.peers])).sort(naturalOrder);
}

/*
 * Rebuilds the cards and links from a response of /now and the state of the cluster.  @read names the networks whose sockets the
 * response has, or is empty for all; the others keep their connections.  It arrived at @time.
 */
function takeSnapshot(now, cluster, read, time) {
	({ nodes, hasTunnel } = cluster);
	const running = makeCards([...now.containers || [], ...cluster.rows], time), socketsBefore = sockets, endpointsBefore = endpoints;
	const [departed, returned] = trackDepartures(running, (now.unseen || []).some(text => /does not answer|described only/.test(text)));
	takeEvents(now.events || []);
	crashes = listCrashes(now.crashes || [], running, departed);
	setCards([...running, ...departed, ...makeCrashCards([...running, ...departed]), ...cards.filter(c => c.id === 'host')]);
	/* A leftover may have the address of a running container. */
	cardsByIp = new Map([...running.filter(c => c.gone), ...running.filter(c => !c.gone)].flatMap(c => c.ips.map(ip => [ip, c])));
	endpoints = new Map([...cardsByIp].map(([ip, card]) => [ip, { card, since: card.since, run: card.run, listens: card.listens }]));
	const isSkipped = key => {
		const reader = key.split(' ').map(ip => cardsByIp.get(ip)).find(c => c && !c.node && !c.service);
		return read.length > 0 && !!reader && !read.includes(reader.network);
	};
	const rateOf = (key, bytes) => socketsBefore.has(key) ? Math.max(0, bytes - socketsBefore.get(key)[2]) / Math.max(1, (time - socketsBefore.get(key)[4]) / 1000) : 0;
	sockets = new Map([...[...socketsBefore].filter(([key]) => isSkipped(key)),
		...Object.entries(now.links || {}).map(([key, [open, unanswered, bytes, ended, endedMs = 0]]) => (
			[key, [open, unanswered, bytes, ended, open ? time : time - endedMs, rateOf(key, bytes)]]))]);
	isRoot = !!now.isRoot;
	hostAddresses = new Set(now.addresses);
	hostName = nodes.find(n => n.Self)?.Name || now.host || '';
	dropOutdatedFailures(endpointsBefore, returned);
	trackFailures(now, socketsBefore, isSkipped);
	updateLinks();
}
