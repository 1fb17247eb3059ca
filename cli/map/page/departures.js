/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * departures - remembers the containers that have left, how they ended, and which addresses they had
 *
 * The card of such a container has `leftAt`.  Sockets outlive a container by a minute, and engines reuse its address at once, so an
 * address names a container only together with a time.
 */
const DEPARTED_MS = 60000; /* how long a card stays, unless it has a problem or failing clients */
const MEMORY_MS = 180000;  /* the same for an address, and for an ending that the server no longer reports */
const ENDING_MS = 5000;    /* an engine has reported all events of a stop or a removal after this time */
const MAX_DEPARTED = 40;   /* cards without a problem */
const BY_SIGNAL = 128, SIGINT = 2, SIGKILL = 9, SIGTERM = 15;
const NO_NETWORK = 'Not on a network'; /* the box of crashed containers that this page has never seen running */

const endings = new Map();       /* by ID: the members of a crash, and { noticedAt, seenAt, isStopped, isKilled, isRemoved, isAutoRemoved } */
const formerHolders = new Map(); /* by address: { card, since, at } of the last container that gave it up */

/* Updates `endings` from the engines' recent events. */
function takeEvents(events) {
	const time = Date.now();
	for (const [ID, all] of groupBy(events, e => e.ID)) {
		const start = all.findLastIndex(e => e.Action === 'start'), find = action => all.slice(start + 1).find(e => e.Action === action);
		const died = find('die'), known = endings.get(ID), earlier = start < 0 && known || {}, noticedAt = known?.noticedAt || time;
		if (!died && !earlier.ID) {
			endings.delete(ID);
			continue;
		}
		endings.set(ID, {
			...earlier, ...died, Status: 'exited', noticedAt, seenAt: time, OutOfMemory: earlier.OutOfMemory || !!find('oom') && died?.ExitStatus === BY_SIGNAL + SIGKILL,
			isStopped: earlier.isStopped || !!find('stop') && !(died?.Engine === 'podman' && find('kill')),
			isKilled: earlier.isKilled || !!find('kill'), isRemoved: !!find('destroy'),
			isAutoRemoved: known?.isAutoRemoved || !!find('destroy') && time - noticedAt < ENDING_MS,
		});
	}
	for (const [id, { seenAt }] of endings)
		if (time - seenAt > MEMORY_MS && !crashes.some(crash => crash.ID === id)) endings.delete(id);
}

/* Podman's events are the same for `rm --force` as for a SIGKILL with --rm. */
const wasStoppedOnPurpose = e => e.isStopped || e.isRemoved && (e.isKilled || e.Engine === 'podman' && e.ExitStatus === BY_SIGNAL + SIGKILL) ||
	[BY_SIGNAL + SIGINT, BY_SIGNAL + SIGTERM].includes(e.ExitStatus);

/* Returns the server's crashes, and those of other containers.  Of the containers with --rm only servers count, not one-off commands. */
function listCrashes(reported, running, departed) {
	const isReplaced = e => running.some(c => !c.node && !c.gone && (c.id === e.ID || c.name === e.Name));
	const wasServer = e => departed.some(c => c.id === e.ID && c.wasServer);
	const isCrash = e => e.ExitStatus && !wasStoppedOnPurpose(e) && (!e.isRemoved || e.isAutoRemoved && wasServer(e)) && Date.now() - e.noticedAt > ENDING_MS;
	return [...reported.filter(crash => crash.Status !== 'exited' || crash.StartError || !endings.get(crash.ID)?.isStopped),
		...[...endings.values()].filter(e => isCrash(e) && !isReplaced(e) && !reported.some(crash => crash.ID === e.ID))];
}

function describeCrash(crash) {
	if (crash.Status === 'running') return `has restarted ${crash.Restarts} times, last within a minute`;
	if (crash.StartError) return 'has failed to start';
	if (crash.Status === 'exited' && crash.ExitStatus === BY_SIGNAL + SIGKILL && !crash.OutOfMemory) return 'was killed by SIGKILL';
	return `has exited with status ${crash.ExitStatus}${crash.Status === 'restarting' ? ', and keeps restarting' : ''}`;
}

const logsCommand = crash => !crash.StartError && !crash.isRemoved && `${crash.Engine} logs ${shellWord(crash.Name)}`;

/* Returns how the container of card @c has ended: { tag, cause, fix }. */
function describeDeparture(c) {
	const crash = crashes.find(o => o.ID === c.id), ending = crash || endings.get(c.id);
	if (!ending) return { tag: 'left', cause: `${c.name} has left the network` };
	if (!crash && wasStoppedOnPurpose(ending))
		return ending.isRemoved ? { tag: 'removed', cause: `${c.name} was removed` } : { tag: 'stopped', cause: `${c.name} was stopped`, fix: `${ending.Engine} start ${shellWord(c.name)}` };
	const tag = ending.Status !== 'exited' ? ending.StartError ? 'failed' : 'restarting' : ending.ExitStatus === BY_SIGNAL + SIGKILL ? 'killed' : `exited ${ending.ExitStatus}`;
	return { tag, cause: `${c.name} ${describeCrash(ending)}${ending.OutOfMemory ? ': it ran out of memory' : ''}`, fix: logsCommand(ending) };
}

/* Whether the last holder of @ip runs again with another address, and nobody else has this one. */
const hasMoved = ip => !cardsByIp.has(ip) && !!formerHolders.get(ip)?.hasReturned && !formerHolders.get(ip).card.leftAt;

/* Returns the cause and fix of a failing link whose server is no longer at that address; otherwise nothing. */
function explainByDeparture(l) {
	if (l.to.leftAt) return describeDeparture(l.to);
	return hasMoved(l.server) && l.to !== outside && {
		cause: `${l.to.name} has returned with the address ${l.to.ips[0]}, and ${l.from.name} still uses the old one, ${l.server}`,
		fix: `Make ${l.from.name} look up the name again, for example by restarting it.`,
	};
}

/*
 * Compares the cards @running with those of the last refresh.  Returns the departed cards that stay, and the set of the running ones that have
 * returned or replace one.  @isUnsure: an engine has not listed all of its containers
 */
function trackDepartures(running, isUnsure) {
	const time = Date.now(), present = new Set(running), ids = new Set(running.map(c => c.id)), returned = new Set();
	const dialled = new Set(links.filter(l => l.failure).map(l => l.server));
	const successors = new Map(running.filter(c => !c.gone).map(c => [[c.name, c.network, c.node].join(), c]));
	/* A container of Docker has its endpoint's ID at first. */
	const byInterface = new Map(running.filter(c => c.hostInterface).map(c => [[c.hostInterface, c.ips].join(), c]));
	const findSuccessor = c => present.has(c) ? c : successors.get([c.name, c.network, c.node].join()) || !c.leftAt && byInterface.get([c.hostInterface, c.ips].join());
	for (const [ip, { card, since }] of endpoints)
		if (!present.has(card) || !card.ips.includes(ip)) formerHolders.set(ip, { card, since, at: time });
	for (const [ip, former] of formerHolders) {
		const successor = !former.hasReturned && findSuccessor(former.card);
		if (successor) returned.add(Object.assign(former, { card: successor, hasReturned: true }).card);
		if (dialled.has(ip) || former.card.leftAt && cardsById.has(former.card.id)) former.neededAt = time;
		if (time - (former.neededAt || former.at) > MEMORY_MS) formerHolders.delete(ip);
	}
	const departed = cards.filter(c => isContainer(c) && !c.node && c.network !== NO_NETWORK && !ids.has(c.id) && !findSuccessor(c) && !(isUnsure && c.engine && !c.leftAt));
	for (const c of departed) Object.assign(c, { leftAt: c.leftAt || time, ports: [], listens: null, gone: false, isClosed: false });
	const isNeeded = c => crashes.some(crash => crash.ID === c.id) || links.some(l => l.failure && l.to === c);
	const recent = departed.filter(c => time - c.leftAt < DEPARTED_MS).sort((a, b) => b.leftAt - a.leftAt).slice(0, MAX_DEPARTED);
	return [departed.filter(c => recent.includes(c) || isNeeded(c)), returned];
}

/* Returns a card for each crashed container that is not among @known. */
const makeCrashCards = known => makeCards(crashes.filter(crash => !known.some(c => c.id === crash.ID)).map(({ ID, Name }) => ({ ID, Name, Network: NO_NETWORK })))
	.map(c => Object.assign(c, { leftAt: Date.now() }));

/* Returns the bits of an IPv4 or IPv6 address, as a string. */
function bitsOf(ip) {
	if (!ip.includes(':')) return ip.split('.').map(byte => (+byte).toString(2).padStart(8, 0)).join('');
	const [head, tail = ''] = ip.split('::').map(part => part.split(':').filter(Boolean).map(word => parseInt(word, 16).toString(2).padStart(16, 0)).join(''));
	return head.padEnd(128 - tail.length, 0) + tail;
}

/* Whether only a container of this host can have @ip: it is in a local network whose gateway is this host. */
const isContainerAddress = ip => [...networks.values()].some(net => net.Scope !== 'swarm' && subnetsOf(net).some(({ Subnet, Gateway }) => (
	hostAddresses.has(Gateway) && Subnet.includes(':') === ip.includes(':') && bitsOf(ip).startsWith(bitsOf(withoutPrefix(Subnet)).slice(0, +Subnet.split('/')[1])))));

/*
 * Returns the card that had @ip at the time @at; `outside` for any machine; or null for a container that the page has never seen or has
 * forgotten.  @isOpen: a socket is connected to it.  @failure: of the connection whose server it is
 */
function findHolder(ip, at, isOpen, failure) {
	const holder = cardsByIp.get(ip), former = formerHolders.get(ip), isMissed = !holder && failure && !failure.isRefused;
	if (holder && at >= holder.since) return holder;
	if (former && (at >= former.since && at <= former.at || isMissed) && cardsOf(former.card).includes(former.card)) return former.card;
	if (hostAddresses.has(ip) || isMissed || !holder && !former && (isOpen || failure || !isContainerAddress(ip))) return outside;
	return null;
}
