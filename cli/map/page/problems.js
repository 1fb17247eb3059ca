/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * problems - lists what is broken, and what the map cannot see
 *
 * An entry is { level, text, cause, fix, cards, peers, show }.  `cards` are at fault and turn red, `peers` are affected, and show()
 * opens the panel.  The levels error and warning are problems; note, unseen and blocked (by an allow-list) are not.
 */
const MAX_DIAGNOSES = 10, DIAGNOSIS_MS = 120000; /* `heddle why` runs unasked for so many failing links, and again after this time */
const MAX_RUNNING_DIAGNOSES = 2; /* a browser opens six connections to a server, and the refresh needs one */
const UNOWNED_CAUSES = ['ADDRESS_FREE', 'SUBNET_OF_ENGINE', 'SUBNET_OF_LAN', 'NOTHING_THERE'], ENDED_CAUSES = ['STOPPED', 'CRASHED', 'KEEPS_RESTARTING'];
const LEVELS = ['error', 'warning', 'unseen', 'note', 'blocked'];

const diagnoses = new Map(); /* by a link's key: { at, cause, fix } */
let problems = [], brokenCards = new Set(), runningDiagnoses = 0;

const linkOrder = (a, b) => naturalOrder(a.from.name, b.from.name) || naturalOrder(a.to.name, b.to.name) || naturalOrder(a.key, b.key);

/* An answer that only says that one of the link's containers has just ended is dropped.  The next refresh shows that, or else it is asked again. */
function rememberDiagnosis(l, answer) {
	const isOfEnd = l.to !== outside && UNOWNED_CAUSES.includes(answer.causeId) || ENDED_CAUSES.includes(answer.causeId) && answer.cause.startsWith(l.from.name + ' ');
	diagnoses.set(l.key, isOfEnd ? { at: Date.now() - DIAGNOSIS_MS + UNANSWERED_MS } : { ...answer, at: Date.now() });
}

/* Returns the cause and fix of a failing link as far as they are known, and asks for them when that is due. */
function diagnose(l) {
	const known = diagnoses.get(l.key), isDue = known ? Date.now() - known.at > DIAGNOSIS_MS : diagnoses.size < MAX_DIAGNOSES;
	if (isDue && l.from !== outside && !l.from.node && !staleReason && runningDiagnoses < MAX_RUNNING_DIAGNOSES) {
		diagnoses.set(l.key, { ...known, at: Date.now() });
		runningDiagnoses++;
		askWhy(l.from, ...findDialled(l)).finally(() => runningDiagnoses--).then(answer => {
			/* A free address refuses nothing: its container has exited before a refresh saw it. */
			if (l.failure.isRefused && answer.causeId === 'ADDRESS_FREE') l.failure.until = 0;
			else rememberDiagnosis(l, answer);
			draw();
		}, () => {}); /* the entry stays without a cause, and a click on it shows the error */
	}
	return known || {};
}

function findFailingLinks() {
	const failing = links.filter(l => isBroken(l) && !l.to.silent).sort(linkOrder);
	for (const key of diagnoses.keys())
		if (!failing.some(l => l.key === key)) diagnoses.delete(key);
	return failing.map(l => {
		const { cause, fix } = explainByDeparture(l) || diagnose(l), client = nameOfEnd(l, l.from), server = nameOfServer(l);
		const text = l.failure.isRefused ? `The connection from ${client} to ${server} is refused.` : `${client} gets no answer from ${server}.`;
		return { text, cause, fix, peers: [l.from, l.to], show: () => testLink(l) };
	});
}

/* A list does what it was set up for, so only the panel says how to allow the connection. */
const findBlockedLinks = () => links.filter(l => l.failure?.list).sort(linkOrder).map(l => ({
	level: 'blocked', text: `${nameOfEnd(l, l.from)} to ${nameOfServer(l)}`, cause: l.failure.list.cause, peers: [l.from, l.to], show: () => testLink(l),
}));

function findMissingTasks(c) {
	const { running, wanted, tasks } = c.service, unready = tasks.filter(task => !isTaskReady(task));
	return running >= wanted ? [] : {
		text: `Service ${c.name} has ${running} of ${plural(wanted, 'task')} ready.`,
		cause: unready.map(task => `${shortId(task.Name)} on host ${task.Node} is ${task.CurrentState.toLowerCase()}`).join('; '),
		cards: [c, ...cards.filter(o => o.network === c.network && unready.some(task => isTaskOf(task, o)))], show: () => select(c),
	};
}

const findBrokenCards = () => cards.flatMap(c => [
	c.ports.filter(p => p.dead).map(p => (
		{ text: `Port ${p.text} leads to ${c.name}, where no program listens on ${p.to}.`, cards: [c], show: () => testPair(outside, c, hostPort(p)) })),
	c.gone ? { text: `${c.name} is gone, and left its address behind.`, fix: 'heddle gc', cards: [c] } : [],
	c.service ? findMissingTasks(c) : [],
].flat());

/* A container in a restart loop counts as recovered while it runs and listens on a port. */
const findCrashes = () => [...crashes, ...listMendedCrashes()].sort((a, b) => naturalOrder(a.Name, b.Name)).map(crash => {
	const own = cardsById.get(crash.ID) || [], fix = logsCommand(crash);
	if (crash.isOver) return { level: 'note', text: `${crash.Name} ${describeCrash(crash)}, and is up again.`, fix };
	if (crash.Status === 'running' && own.some(c => Object.keys(c.listens || {}).length))
		return { level: 'note', text: `${crash.Name} is up again after ${crash.Restarts} restarts.`, fix };
	const refusal = own.find(c => c.leftAt && c.lastRefusal)?.lastRefusal;
	return { text: `${crash.Name} ${describeCrash(crash)}${refusal ? '; ' + refusal : ''}.`, cause: crash.StartError || crash.OutOfMemory && 'it ran out of memory', fix, cards: own };
});

/* Returns the hosts that are down or lose packets, and doctor's findings.  Those about a host that is down join its entry. */
function findHostProblems() {
	const down = nodes.filter(n => n.State !== 'alive');
	const isAbout = (f, n) => f.check === 'netd' && [`node ${n.Name} at `, 'netd has received nothing'].some(start => f.finding.startsWith(start));
	return [
		...down.map(n => {
			const there = cards.filter(c => c.node === n.Name), count = countContainers(there), finding = findings.find(f => isAbout(f, n));
			const text = `Host ${n.Name} is ${n.State}${count ? `: ${plural(count, 'container')} there ${count === 1 ? 'is' : 'are'} unreachable` : ''}.`;
			return { text, cause: finding?.finding, fix: finding?.fix || 'heddle doctor', cards: there };
		}),
		...nodes.filter(n => n.State === 'alive' && /none|small|no /.test(n.Tunnel)).map(n => (
			{ text: `The tunnel to host ${n.Name} loses packets: ${n.Tunnel}.`, fix: 'heddle doctor', peers: cards.filter(c => c.node === n.Name) })),
		...findings.filter(f => !down.some(n => isAbout(f, n))).map(f => {
			const words = new Set(f.finding.split(/[\s,:;"']+/));
			return { level: LEVELS.includes(f.severity) ? f.severity : 'warning', text: sentence(f.finding), fix: f.fix, peers: cards.filter(c => words.has(c.name)) };
		}),
	];
}

function findUnseen() {
	/* The namespace of a container in a restart loop may be gone already. */
	const closed = countContainers(cards.filter(c => c.isClosed && !crashes.some(crash => crash.ID === c.id)));
	const reason = isRoot ? 'their namespaces cannot be entered' : 'this user may not enter their namespaces: run heddle map as root';
	return [closed && `The connections of ${plural(closed, 'container')} are not shown, as ${reason}.`,
		...[...unseen.values()].flat()].filter(Boolean).map(text => ({ level: 'unseen', text: sentence(text) }));
}

const isProblem = p => p.level === 'error' || p.level === 'warning';

function findProblems() {
	problems = [...findCrashes(), ...findFailingLinks(), ...findBrokenCards(), ...findHostProblems(), ...findUnseen(), ...findBlockedLinks()]
		.map(p => ({ level: 'error', cards: [], peers: [], ...p })).sort((a, b) => LEVELS.indexOf(a.level) - LEVELS.indexOf(b.level));
	brokenCards = new Set(problems.flatMap(p => p.cards));
}

/* Returns the colour and text of the list's heading.  It is green only if the data is fresh and complete. */
function summarize(count) {
	if (staleReason) return ['', 'The current state is unknown.'];
	if (count) return ['no', plural(count, 'problem')];
	if (awaited.size || [...endings.values()].some(isUndecided)) return ['faint', 'Checking …'];
	return problems.some(p => p.level === 'unseen') ? ['', 'No problem found, but the map is incomplete.'] : ['yes', 'No failing connection or crash seen.'];
}

/* Returns the entries under "Blocked by your lists", or all others. */
const listEntries = isBlocked => problems.filter(p => (p.level === 'blocked') === isBlocked);

function drawProblem(p, index) {
	const inside = [el('b', '', unbroken(p.text)), p.cause && el('span', 'faint', 'Cause: ', unbroken(sentence(p.cause))),
		p.fix && el('span', 'faint', `${labelOfFix(p.fix)}: `, el(isCommand(p.fix) ? 'code' : 'span', '', unbroken(p.fix)))];
	/* An unchanged entry outlives this refresh, so it looks up its current data. */
	const show = () => {
		const { show, cards, peers, text, cause, fix } = listEntries(p.level === 'blocked')[index];
		[...cards, ...peers].find(c => c.el && c !== outside)?.el.scrollIntoView({ block: 'nearest' });
		if (show) show();
		else showProblem(isProblem(p) ? 'Problem' : 'Note', text, cause, fix);
	};
	return el('li', p.level, p.level === 'unseen' ? el('p', '', inside) : button('', show, inside));
}

function drawProblems() {
	const count = problems.filter(isProblem).length, [colour, summary] = summarize(count);
	$('summary').className = colour;
	update($('summary'), summary);
	update($('news'), listEntries(false).map(drawProblem));
	update($('blocked'), listEntries(true).map(drawProblem));
	$('blocked-title').hidden = !listEntries(true).length;
	$('problems').classList.toggle('many', problems.length > 2);
	document.title = (staleReason ? '(not live) ' : count ? `(${count}) ` : '') + 'heddle map';
}
