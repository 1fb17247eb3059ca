/* SPDX-License-Identifier: GPL-2.0-or-later */
/* failures - keeps the connections that are refused or get no answer, until they work or are out of date */
const REFUSED_MS = 60000;    /* how long a refusal stays on the map */
const UNANSWERED_MS = 15000; /* the same for an unanswered connection: programs pause between attempts */
const HANDSHAKE_MS = 10000;  /* two incomplete handshakes within this time count as unanswered */
const LAG_MS = 1000;         /* the report of a refusal is at most so old */
const RETRY_MS = 4000;       /* an attempt that began before its server returned has ended after this time */
const MAX_FAILURES = 1000;
const MAX_PER_CLIENT = 32;   /* refusals, and as many by lists; a port scan would bury the other problems, and stall the page */

const failures = new Map();   /* by key: { at, until, isRefused, dialled, list, isNew } */
const handshakes = new Map(); /* by key: when it was last seen */
const mutedUntil = new Map(); /* by key, of failures that have just become out of date */

/* Whether a link fails for another reason than an allow-list. */
const isBroken = l => !!l.failure && !l.failure.list;

const hasCard = key => key.split(' ').some(ip => cardsByIp.has(ip));
const isMuted = key => Date.now() < mutedUntil.get(key);

/* Records a line of /refused.  Returns whether the map has changed. */
function takeRefusals({ refused = {}, accepted = [] }) {
	const time = Date.now(), fixed = new Set(accepted);
	const groupOf = (key, list) => key.split(' ')[0] + !list, groups = groupBy([...failures].filter(([, f]) => f.isRefused), ([key, f]) => groupOf(key, f.list));
	let hasChanged = false;
	for (const [key, by] of Object.entries(refused)) {
		const known = failures.get(key), list = by.List ? by : time - known?.listedAt < LAG_MS ? known.list : null;
		const group = groups.get(groupOf(key, list)) || [];
		if (isMuted(key) || !known && group.length >= MAX_PER_CLIENT) continue;
		if (!known) groups.set(groupOf(key, list), [...group, key]);
		hasChanged ||= hasCard(key) && (!known?.isRefused || known.list?.fix !== list?.fix);
		failures.delete(key); /* the oldest stays first */
		failures.set(key, { at: time, until: time + REFUSED_MS, isRefused: true, dialled: by.Dialled || key, list, listedAt: by.List ? time : known?.listedAt, isNew: true });
	}
	for (const [key, failure] of failures) {
		/* Of a service's tasks some may still refuse, and then renew it. */
		if (fixed.has(failure.dialled)) failure.until = Math.min(failure.until, time + LAG_MS);
		if (failure.isRefused && time > failure.until && failures.delete(key)) hasChanged ||= hasCard(key);
	}
	/* Scans of the host's own ports must not push out the containers' failures. */
	if (failures.size > MAX_FAILURES)
		for (const key of [...failures.keys()].sort((a, b) => hasCard(a) - hasCard(b)).slice(0, -MAX_FAILURES)) failures.delete(key);
	return hasChanged;
}

/*
 * Forgets a failure if, since the last refresh, its server has begun to listen on the port or has returned, or one of its containers has
 * stopped or restarted.  A client that still fails is seen again at its next attempt.  @before: `endpoints` at that refresh
 */
function dropOutdatedFailures(before, returned) {
	const time = Date.now(), hasRunEnded = ip => before.has(ip) && before.get(ip).run !== endpoints.get(ip)?.run;
	for (const [key, until] of mutedUntil)
		if (time > until) mutedUntil.delete(key);
	for (const key of unique([...failures.keys(), ...sockets.keys()])) {
		const [client, server, port] = key.split(' '), isListening = at => at.get(server)?.listens?.[port], failure = failures.get(key);
		const isFixed = before.has(server) && isListening(endpoints) && !isListening(before), hasReturned = returned.has(formerHolders.get(server)?.card);
		if (failure?.list || !(isFixed || hasReturned || hasRunEnded(client) || hasRunEnded(server))) continue;
		if (hasReturned || isFixed) mutedUntil.set(key, time + (hasReturned && !failure?.isRefused ? RETRY_MS : LAG_MS));
		failures.delete(key);
	}
}

/* Updates `failures` from a response of /now.  @before has the previous sockets.  @isSkipped tells the keys that this refresh did not read. */
function trackFailures(now, before, isSkipped) {
	const time = Date.now();
	const markUnanswered = key => isMuted(key) || failures.set(key, { at: time, until: time + (hasMoved(key.split(' ')[1]) ? RETRY_MS : UNANSWERED_MS) });
	for (const key of Object.keys(now.links || {})) {
		/* A short connection shows only by its end.  A new one proves no fix if another was refused since the last refresh. */
		const [connections, unanswered, , , activeAt] = sockets.get(key), failure = failures.get(key);
		const hasSucceeded = connections ? !failure?.isRefused || connections > (before.get(key)?.[0] || 0) : activeAt > failure?.at;
		if (activeAt > handshakes.get(key)) handshakes.delete(key);
		if (unanswered) markUnanswered(key);
		else if (hasSucceeded && !failure?.isNew) failures.delete(key);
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
