/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * departures - remembers the containers that have left, how they ended, and which addresses they had
 *
 * The card of such a container has `leftAt`.  Sockets outlive a container by a minute, and engines reuse its address at once, so an
 * address names a container only together with a time.
 */
const DEPARTED_MS = 60000; /* how long a card stays, unless it has a problem or failing clients */
const MEMORY_MS = 180000;  /* the same for an address */
const ENDING_MS = 1500;    /* after a container's end, an engine has reported its removal by --rm within this time */
const STOPPING_MS = 5000;  /* the same for a stop or a removal that has sent a signal */
const MAX_DEPARTED = 40;   /* cards without a problem */
const BY_SIGNAL = 128, SIGINT = 2, SIGKILL = 9, SIGTERM = 15;
const NO_NETWORK = 'Not on a network'; /* the box of crashed containers that this page has never seen running */

let endings = new Map();         /* by ID: a container's last end, as a crash with { AgeMs, isStopped, isKilled, isRemoved, isAutoRemoved, isOver } */
const formerHolders = new Map(); /* by address: { card, since, at } of the last container that gave it up */

/* Rebuilds `endings` from the engines' recent events.  An ending is over if its container has started since. */
function takeEvents(events) {
	endings = new Map();
	for (const [ID, all] of groupBy(events, e => e.ID)) {
		const last = all.findLastIndex(e => e.Action === 'die'), died = all[last];
		if (!died) continue;
		const next = all.findIndex((e, i) => i > last && e.Action === 'start'), start = all.findLastIndex((e, i) => i < last && e.Action === 'start');
		const find = action => all.slice(start + 1, next < 0 ? undefined : next).find(e => e.Action === action);
		endings.set(ID, {
			...died, Status: 'exited', isOver: next >= 0, OutOfMemory: !!find('oom') && died.ExitStatus === BY_SIGNAL + SIGKILL,
			isStopped: !!find('stop') && !(died.Engine === 'podman' && find('kill')), isKilled: !!find('kill'), isRemoved: !!find('destroy'),
			isAutoRemoved: died.AgeMs - find('destroy')?.AgeMs < STOPPING_MS,
		});
	}
}

/* Podman's events are the same for `rm --force` as for a signal with --rm, and it forgets a stop at the next start. */
function wasStoppedOnPurpose(e) {
	const signal = e.ExitStatus - BY_SIGNAL, isByPodman = e.Engine === 'podman' && (e.isRemoved || e.isOver) && [SIGKILL, SIGTERM].includes(signal);
	return e.isStopped || isByPodman || signal === SIGINT || e.isKilled && (e.isRemoved || signal === SIGTERM);
}

const hasFailed = e => !!e?.ExitStatus && !wasStoppedOnPurpose(e);

/* Whether further events may yet show that an ending is no crash.  A server that has ended by itself has crashed, also with --rm. */
function isUndecided(e) {
	const isCertain = !e.isKilled && e.ExitStatus < BY_SIGNAL && cardsById.get(e.ID)?.some(c => c.wasServer);
	return hasFailed(e) && !e.isOver && !isCertain && e.AgeMs < (e.isKilled ? STOPPING_MS : ENDING_MS);
}

/* Returns the server's crashes, and those of other containers.  Of the containers with --rm only servers count, not one-off commands. */
function listCrashes(reported, running, departed) {
	const isReplaced = e => running.some(c => !c.node && !c.gone && (c.id === e.ID || c.name === e.Name));
	const wasServer = e => departed.some(c => c.id === e.ID && c.wasServer);
	const isCrash = e => hasFailed(e) && !e.isOver && !isUndecided(e) && (!e.isRemoved || e.isAutoRemoved && wasServer(e));
	return [...reported.filter(crash => crash.Status !== 'exited' || crash.StartError || !endings.get(crash.ID)?.isStopped),
		...[...endings.values()].filter(e => isCrash(e) && !isReplaced(e) && !reported.some(crash => crash.ID === e.ID))];
}

/* Returns the crashes that a start has mended. */
const listMendedCrashes = () => [...endings.values()].filter(e => e.isOver && hasFailed(e) && !crashes.some(crash => crash.ID === e.ID));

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
	if (!ending || ending.isOver) return { tag: 'left', cause: `${c.name} has left the network` };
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

/* Returns a connection of card @c that is being refused, in words; otherwise nothing. */
function describeRefusal(c) {
	const l = links.find(o => o.from === c && o.failure?.isRefused);
	return l && `before that, its connection to ${nameOfServer(l)} was refused`;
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
	for (const c of departed) Object.assign(c, { leftAt: c.leftAt || time, lastRefusal: c.leftAt ? c.lastRefusal : describeRefusal(c), ports: [], listens: null, gone: false, isClosed: false });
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
