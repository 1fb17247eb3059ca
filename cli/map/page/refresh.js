/* SPDX-License-Identifier: GPL-2.0-or-later */
/* refresh - polls the server, tracks whether the data is fresh and complete, and starts the page */
const REFRESH_MS = 2000, CLUSTER_MS = 10000, NETWORKS_MS = 30000, DOCTOR_MS = 60000;
const OVERDUE_MS = 10000; /* if a refresh takes longer, the page counts as stale */
const NETWORKS_WAIT_MS = 3000; /* then a refresh goes on without the networks, for which an engine may take long */
const SILENCE_MS = 3000; /* without a line of /refused from another tab for so long, this one reads it */
const MAX_PAUSES = 5; /* a slow step lengthens its pause at most so many times */
const DOCTOR_SHARE = 100; /* doctor's pauses are so many times as long as its work */
const WORK_SHARE = .04, MAX_WORK_CREDIT_MS = 6000; /* of a CPU, for the server's refreshes, without dockerd's part; savings pay for bursts */
const SCAN_SHARE = .015, MAX_SCAN_CREDIT_MS = 300; /* of a CPU, for reading the sockets */
const MAX_READ_CARDS = 200, MAX_READ_NETWORKS = 32; /* per refresh; the server takes no more names */

const awaited = new Set(['/now', '/networks', '/nodes', '/doctor']); /* sources whose data is still awaited */
const unseen = new Map(); /* by source: sentences on what the map cannot see */
const readAt = new Map(); /* by network: when its sockets were last read */
let cluster = { nodes: [], hasTunnel: false, rows: [] }; /* the next refresh draws all of it at once */
let workCreditMs = MAX_WORK_CREDIT_MS, scanCreditMs = MAX_SCAN_CREDIT_MS, scanMsPerCard = 0, refusalsAt = Date.now();
let staleReason = '', refreshedAt = 0, networksAt = 0, networksFor = '', isLoadingNetworks = false, isKeyRejected = false, hurryRefresh = () => {};

const fetchRoute = (path, signal) => fetch(path, { signal, headers: { 'X-Heddle-Key': location.hash.slice(1) } });

/* Returns the JSON of a route.  An error has the command's message, or isUnreachable if the server did not respond. */
async function request(path, ...words) {
	let response, text;
	try {
		response = await fetchRoute(path + (words.length ? '?' + words.map(encodeURIComponent).join('&') : ''));
		text = await response.text();
	} catch {
		throw Object.assign(Error('heddle map has stopped, or the connection to it is lost. If you restart it, open the new address that it prints.'), { isUnreachable: true });
	}
	isKeyRejected = response.status === 401;
	const start = text.search(/^[[{]/m); /* warnings may precede it */
	if (response.ok && start >= 0) return JSON.parse(text.slice(start));
	throw Error(text.trim().replace(/^heddle: /, '') || 'the server sent an empty response');
}

/* Draws everything.  A part that fails on unexpected data is reported, and the others are still drawn. */
function draw() {
	unseen.delete('page');
	for (const part of [findProblems, drawCounts, drawOutside, drawRooms, drawMatchCount, listLinks, refreshPanel, restoreSelection, () => point(pointed), drawProblems]) {
		try {
			part();
		} catch (e) {
			console.error(e);
			unseen.set('page', `A part of the page cannot be drawn: ${e.message}`);
			problems.push({ level: 'unseen', text: unseen.get('page'), cards: [], peers: [] });
		}
	}
}

/* Marks the whole page as out of date for @reason, or with '' as live. */
function setStale(reason) {
	staleReason = reason;
	document.body.classList.toggle('stale', !!reason);
	update($('stale'), reason && [sentence(reason), refreshedAt && ` The page shows the state at ${new Date(refreshedAt).toLocaleTimeString()}.`]);
	if (!refreshedAt) update($('count'));
	drawProblems();
}

const sleep = ms => new Promise(resolve => setTimeout(resolve, ms));

/*
 * Runs @step for ever while the page is visible, with a pause of at least @pause ms.  The step may return a longer one.  A promise of
 * @hurry() ends the part of the pause that is beyond @pause.
 */
async function repeat(step, pause, hurry = () => new Promise(() => {})) {
	while (!isKeyRejected) {
		while (document.hidden) await new Promise(resolve => document.addEventListener('visibilitychange', resolve, { once: true }));
		const hurried = hurry(), wanted = await step() || 0;
		await Promise.all([sleep(pause), Promise.race([hurried, sleep(Math.min(MAX_PAUSES * pause, wanted))])]);
	}
}

const drawAge = () => update($('age'), refreshedAt && `updated ${Math.floor((Date.now() - refreshedAt) / 1000)} s ago`);

/* Runs @load.  Until it next succeeds, its failure is listed as something that the map cannot see. */
async function loadSource(source, what, load) {
	try {
		await load();
		unseen.delete(source);
	} catch (e) {
		/* Without root most commands fail, and one entry says so. */
		unseen.set(source, !isRoot && cards.some(c => c.isClosed) ? [] : `Cannot ${what}: ${e.isUnreachable ? 'heddle map did not respond' : e.message}`);
	}
	awaited.delete(source);
}

/* ---- this host ---- */

/*
 * Returns the networks to read now, or [] for all.  For each container the kernel walks the sockets of the whole machine, so a busy host's
 * networks are read in rotation, first those in the window, as far as the CPU time that has been saved up allows.
 */
function chooseNetworksToRead() {
	const own = cards.filter(c => isContainer(c) && !c.node && !c.leftAt), rooms = groupBy(own, c => c.network);
	let left = Math.min(MAX_READ_CARDS, scanCreditMs / scanMsPerCard);
	if (scanCreditMs <= 0) return [NO_NETWORK];
	if (own.length <= left) return [];
	const byAge = [...rooms.keys()].sort((a, b) => (readAt.get(a) || 0) - (readAt.get(b) || 0));
	/* The oldest is always read, also if it exceeds the limit. */
	return unique([byAge[0], ...byAge.filter(name => visibleNetworks.has(name)), ...byAge])
		.filter((name, i) => (left -= rooms.get(name).length) >= 0 || !i).slice(0, MAX_READ_NETWORKS);
}

/* Accounts for the CPU time of a response of /now, which has arrived @elapsed ms after the last. */
function payForScan({ scanMs = 0, containers = [] }, elapsed) {
	const count = containers.filter(row => row.Listens).length;
	if (!count) scanMs = 0;
	else scanMsPerCard = scanMs / count;
	/* The first response has all networks, however busy the host is. */
	scanCreditMs = Math.min(MAX_SCAN_CREDIT_MS, scanCreditMs + elapsed * SCAN_SHARE) - (refreshedAt ? scanMs : 0);
}

/* Reloads the networks if the containers or the blocked connections have changed, and otherwise now and then, for their allow-lists. */
async function loadNetworks(rows) {
	const containers = [...rows.map(r => r.ID + r.Network), links.filter(l => l.failure?.list).length].join();
	if (isLoadingNetworks || networksAt && containers === networksFor && Date.now() - networksAt < NETWORKS_MS) return;
	isLoadingNetworks = true;
	await loadSource('/networks', 'read the networks', async () => { networks = new Map((await request('/networks')).map(net => [net.Name, net])); });
	[networksAt, networksFor, isLoadingNetworks] = [Date.now(), containers, false];
}

/* Returns the pause that the server's work calls for.  The network's delay does not count. */
async function refresh() {
	const overdue = setTimeout(() => setStale('heddle map does not respond'), OVERDUE_MS), read = chooseNetworksToRead();
	try {
		const now = await request('/now', ...read), time = Date.now(), { workMs = 0, containers = [] } = now;
		for (const name of read) readAt.set(name, time);
		const loaded = loadNetworks(containers);
		if (!networksAt || containers.some(r => !networks.has(r.Network))) await Promise.race([loaded, sleep(NETWORKS_WAIT_MS)]);
		workCreditMs = Math.min(MAX_WORK_CREDIT_MS, workCreditMs + (time - refreshedAt) * WORK_SHARE) - workMs;
		workCreditMs = Math.max(-MAX_PAUSES * REFRESH_MS * WORK_SHARE, workCreditMs);
		takeSnapshot(now, cluster, read, time);
		payForScan(now, time - refreshedAt);
		unseen.set('/now', now.unseen || []);
		unseen.set('/refused', time - refusalsAt > OVERDUE_MS ? 'Refused connections are not shown, as their reports do not arrive. A proxy may be buffering them.' : []);
		if (!now.lacksHistory) awaited.delete('/now');
		refreshedAt = time;
		drawAge();
		draw();
		setStale('');
	} catch (e) {
		setStale(e.isUnreachable || isKeyRejected ? e.message : `Cannot read the containers: ${e.message}`);
	}
	clearTimeout(overdue);
	return -workCreditMs / WORK_SHARE;
}

/* Shows a line of /refused.  A first refusal of an unknown client with a private address may be that of a new container. */
function showRefusals(line) {
	const clientOf = key => key.split(' ')[0], known = new Set([...failures.keys()].map(clientOf));
	const isNewClient = ip => !known.has(ip) && !cardsByIp.has(ip) && !hostAddresses.has(ip) && /^(10\.|172\.|192\.168\.|f[cd])/.test(ip);
	refusalsAt = Date.now();
	if (Object.keys(line.refused || {}).map(clientOf).some(isNewClient)) hurryRefresh();
	if (!takeRefusals(line) || !refreshedAt) return;
	updateLinks();
	if (!document.hidden) draw();
}

/* Passes each line of /refused to @take, until that response ends or @signal aborts it. */
async function readRefusals(signal, take) {
	const response = await fetchRoute('/refused', signal), reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
	for (let rest = '', part; response.ok && !(part = await reader.read()).done;) {
		const lines = (rest + part.value).split('\n');
		rest = lines.pop();
		for (const line of lines.filter(text => text.startsWith('{'))) take(JSON.parse(line));
	}
}

/*
 * The server captures while this reads, also in a hidden tab.  One tab reads for all, as a browser opens only six connections to a
 * server.  If it is closed or suspended, the others begin, and all but the oldest stop again.  The refresh reports a server that is gone.
 */
async function watchRefusals() {
	const channel = new BroadcastChannel('refusals ' + location.hash), openedAt = performance.timeOrigin + Math.random();
	let reading, heardAt = 0;
	channel.onmessage = ({ data }) => {
		if (data.openedAt < openedAt) reading.abort();
		heardAt = Date.now();
		showRefusals(data.line);
	};
	addEventListener('pagehide', () => reading.abort());
	while (!isKeyRejected) {
		reading = new AbortController();
		if (Date.now() - heardAt > SILENCE_MS)
			await readRefusals(reading.signal, line => { channel.postMessage({ openedAt, line }); showRefusals(line); }).catch(console.debug);
		await sleep(LAG_MS);
	}
}

/* Returns the pause that its duration calls for. */
async function runDoctor() {
	const began = Date.now();
	await loadSource('/doctor', 'run heddle doctor', async () => { findings = (await request('/doctor')).filter(f => f.finding); });
	draw();
	return DOCTOR_SHARE * (Date.now() - began);
}

/* ---- the cluster, as this host's netd knows it ---- */

function serviceRow(listed, s) {
	const ports = s.Endpoint?.Ports || [], [running, wanted] = String(listed.Replicas).split('/').map(Number);
	return {
		ID: 'service ' + listed.Name, Name: listed.Name, Network: s.Network, Addresses: (s.Endpoint?.VirtualIPs || []).map(vip => vip.Addr),
		Ports: ports.filter(p => p.PublishedPort).map(p => `${p.PublishedPort}->${p.TargetPort}/${p.Protocol}`),
		ClusterService: { running, wanted, tasks: s.Tasks || [], targetPorts: ports.map(p => `${p.TargetPort}/${p.Protocol}`) },
	};
}

const endpointRows = (network, endpoints, members) => endpoints.flatMap(e => members.filter(n => n.Name === e.node && !n.Self).map(n => (
	{ ID: e.container, Name: e.names?.[0], Names: e.names, Network: network, Node: n.Name, Addresses: e.ips, Status: n.State === 'alive' ? 'alive' : 'silent' })));

async function loadCluster() {
	const shared = [...networks.values()].filter(net => net.Scope === 'swarm' && !net.Engine).map(net => net.Name);
	/* Most hosts run no netd, and need none. */
	const members = await request('/nodes').catch(e => shared.length ? Promise.reject(e) : []);
	const tunnel = members.length > 1 && (await request('/tunnel')).Tunnel;
	const rows = await Promise.all([
		...(members.length ? await request('/services') : []).map(async listed => (await request('/service', listed.Name)).map(s => serviceRow(listed, s))),
		...(members.length > 1 ? shared : []).map(async name => endpointRows(name, await request('/endpoints', name), members))]);
	cluster = { nodes: members, hasTunnel: tunnel, rows: rows.flat() };
}

/* Reloads the cluster, and runs doctor again if a host has died or returned. */
async function refreshCluster() {
	const listDown = () => cluster.nodes.filter(n => n.State !== 'alive').map(n => n.Name).join(), before = listDown(), isFirst = awaited.has('/nodes');
	await loadSource('/nodes', 'read the cluster', loadCluster);
	if (isFirst && cluster.nodes.length) awaited.add('/now');
	if (!isFirst && listDown() !== before) runDoctor();
}

/* ---- start ---- */

outside.el.onclick = () => choose(outside);
$('find').oninput = $('only').onchange = changeFilter;
addEventListener('keydown', handleKey);
$('panel').onpointerdown = () => { isPanelPressed = true; };
onpointerup = onpointercancel = () => { isPanelPressed = false; };
addEventListener('resize', () => refreshedAt && draw());
addEventListener('hashchange', () => location.reload());
/* A hidden page is not refreshed. */
document.addEventListener('visibilitychange', () => {
	if (!document.hidden) return;
	awaited.add('/now');
	drawProblems();
});
loadView();
showPanel();
drawProblems();

watchRefusals();
setInterval(drawAge, 1000);
let hasStarted = false;
repeat(async () => {
	const pause = await refresh();
	if (!hasStarted && refreshedAt) {
		hasStarted = true;
		repeat(refreshCluster, CLUSTER_MS);
		repeat(runDoctor, DOCTOR_MS);
	}
	return pause;
}, REFRESH_MS, () => new Promise(resolve => { hurryRefresh = resolve; }));
