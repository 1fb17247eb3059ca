/* SPDX-License-Identifier: GPL-2.0-or-later */
/* panel - the selection: shows one container, or tests the connection between two with `heddle why` */
const MAX_PORTS = 12;
const PORT_PATTERN = '([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])(/(tcp|udp))?';

let chosen = null; /* the selected card */
let tested = null; /* or the selected pair: { from, to, port, state, again() } */
let shownProblem = '', isPanelPressed = false;

/* Shows @inside in the panel, or without it the instructions. */
function showPanel(...inside) {
	const close = button('x', () => choose(null), '×');
	close.setAttribute('aria-label', 'Close');
	$('panel').className = inside.length ? '' : 'hint';
	$('panel').setAttribute('aria-live', chosen ? 'off' : 'polite'); /* a container's rates change with each refresh */
	$('panel').replaceChildren(...children(inside.length ? [close, inside] : [
		el('p', 'faint', 'Select a container to see its connections.'), el('p', 'faint', 'Then select a second one, to test whether the first reaches it, and if not, why.')]));
}

function setSelection(card, pair) {
	[chosen, tested, shownProblem] = [card, pair && { ...pair, state: describePair(pair) }, ''];
	point(null);
	saveView();
}

/* Shows something that is neither a container nor a pair. */
function showDetails(title, ...inside) {
	setSelection(null, null);
	showPanel(el('h2', '', title), inside);
}

function showProblem(title, text, cause, fix) {
	showDetails(title, el('p', '', unbroken(text)), drawCause(cause), drawFix(fix));
	shownProblem = text;
}

const showLists = net => showDetails(net.Name, listsOf(net).map(([option, entries]) => [el('h3', '', option), el('ul', '', entries.map(entry => el('li', '', entry)))]));

const isCommand = fix => !/^[A-Z`].*\.$/s.test(fix);

/* Returns the label of a suggestion: "Check" for a single command that only shows something. */
const labelOfFix = fix => /^(ping|journalctl|(docker|podman) logs|nft list|heddle (doctor|why)|ip (-\S+ )*\w+ (show|get))\b[^;&|]*$/.test(fix) ? 'Check' : 'Fix';

function drawCommand(command) {
	const copy = button('', () => navigator.clipboard.writeText(command).then(() => { copy.textContent = 'Copied'; }), 'Copy');
	return el('div', 'fix', el('code', '', unbroken(command)), copy);
}

const drawCause = cause => cause && [el('h3', '', 'Cause'), el('p', '', unbroken(sentence(cause)))];
const drawFix = (fix, heading = `Suggested ${labelOfFix(fix).toLowerCase()}`) => fix && [el('h3', '', heading), isCommand(fix) ? drawCommand(fix) : el('p', '', unbroken(fix))];

/* Returns why's sentences on whom a fix lets in, and on when it ends. */
const drawEffects = ({ opens, lasts }) => [opens, lasts].map(text => text && el('p', 'faint', unbroken(text)));

/* ---- one container ---- */

function describeLink(l) {
	if (l.task) return l.task.CurrentState?.toLowerCase();
	if (l.failure) return l.failure.list ? 'blocked by a list' : l.failure.isRefused ? 'refused' : 'no answer';
	return [l.open && `${l.open} open`, l.rate && `${formatBytes(l.rate)}/s`, l.ended && `${l.ended} closed in the last minute`].filter(Boolean).join(', ') || 'closed';
}

/* Returns the name of a link's @end: a card's name, or the addresses behind Outside. */
const nameOfEnd = (l, end) => end !== outside ? end.name : l.peers.size > 1 ? `${l.peers.size} machines outside` : [...l.peers][0];
const nameOfServer = l => l.task || l.to === outside && l.peers.size > 1 ? nameOfEnd(l, l.to) : l.to === outside ? withPort(l.server, l.port) : `${l.to.name}:${l.port}`;

function drawFacts(c) {
	const own = cardsOf(c), ports = knownPorts(c);
	const facts = [
		['State', c.leftAt && sentence(describeDeparture(c).cause)],
		['Host', c.node && c.node + (c.silent ? ', which does not answer' : '')],
		['Project', c.project],
		['Also named', unique(own.flatMap(aliases)).join(', ')],
		['ID', /^[0-9a-f]{12}/.test(c.engineId) && c.engineId.slice(0, 12)],
		...own.filter(o => o.network !== NO_NETWORK).map(o => [o.network, (o.leftAt ? 'had ' : '') + (o.ips.join(' ') || 'no address')]),
		['Publishes', own.flatMap(o => o.ports).map(p => `${p.text} → ${p.to}`).join(', ')],
		[own.some(o => o.listens) ? 'Listens on' : 'Known ports', ports.slice(0, MAX_PORTS).join(', ') + (ports.length > MAX_PORTS ? ', …' : '')],
	].filter(([, value]) => value);
	return facts.length && el('dl', '', facts.map(([name, value]) => [el('dt', '', name), el('dd', '', value)]));
}

function drawContainer() {
	const drawPeer = (l, name) => button(isBroken(l) ? 'no' : '', () => l.task ? select(l.to.id === chosen.id ? l.from : l.to) : testLink(l),
		el('span', '', name), el('span', 'faint', describeLink(l)));
	const drawPeers = (heading, own, nameOf) => own.length && [
		el('h3', '', heading), el('ul', '', own.sort((a, b) => !a.failure - !b.failure || linkOrder(a, b)).map(l => el('li', '', drawPeer(l, nameOf(l)))))];
	return [el('h2', '', chosen === outside ? 'Machines outside' : chosen.name), drawFacts(chosen), chosen.leftAt && drawFix(describeDeparture(chosen).fix || ''),
		drawPeers(chosen.service ? 'Tasks' : 'Connects to', links.filter(l => l.from.id === chosen.id), nameOfServer),
		drawPeers('Clients', links.filter(l => l.to.id === chosen.id), l => nameOfEnd(l, l.from) + (l.task ? ' (service)' : ` → ${l.port}`)),
		!chosen.service && !chosen.leftAt && el('p', 'faint', unbroken(`Choose another container to test whether ${chosen === outside ? 'a machine outside' : chosen.name} reaches it.`))];
}

/* Shows card @c, or with null clears the selection. */
function select(c) {
	setSelection(c, null);
	if (c) showPanel(drawContainer());
	else showPanel();
}

/* Handles a click on a card: the first selects it, and one on another card tests the pair. */
function choose(c) {
	if (c && chosen && c.id !== chosen.id) testPair(chosen, c);
	else select(c && !chosen ? c : null);
}

/* Returns the card that stands for @c now: that of the same container, or of the one that has replaced it. */
const findCurrent = c => c === outside || cards.includes(c) ? c : cardsOf(c)[0] || cards.find(o => o.name === c.name && o.node === c.node) || c;

/* Returns a text that changes when a test of the pair may have another result. */
function describePair({ from, to, port, server }) {
	const [client, target] = [from, to].map(findCurrent), failing = links.find(l => l.failure && l.from.id === client.id && l.to.id === target.id && l.port === port && (!server || l.server === server));
	return JSON.stringify([!!failing, failing?.failure.list?.fix, [client, target].map(c => [c.run, c.silent, c.leftAt && describeDeparture(c).tag]), knownPorts(target).includes(port)]);
}

/* Redraws the selected container's panel, and keeps the keyboard's focus.  While text is selected there, it says that it waits. */
function updateContainerPanel() {
	const panel = $('panel'), inside = drawContainer(), listButtons = () => [...panel.querySelectorAll('button')];
	const focus = listButtons().indexOf(document.activeElement), isSelecting = !getSelection().isCollapsed && panel.contains(getSelection().anchorNode);
	panel.classList.toggle('paused', isSelecting);
	if (isSelecting || panel.textContent.slice(1) === el('div', '', inside).textContent) return;
	showPanel(inside);
	listButtons()[focus]?.focus({ preventScroll: true });
}

/* Updates the panel after a refresh, but not between the two halves of a click. */
function refreshPanel() {
	if (isPanelPressed) return;
	if (shownProblem && !problems.some(p => p.text === shownProblem)) showDetails('Earlier', el('p', 'faint', unbroken(shownProblem)), el('p', '', 'That is no longer so.'));
	else if (tested && tested.state !== describePair(tested) && !$('panel').querySelector('input')?.value) tested.again();
	else if (chosen && chosen !== outside && !cards.includes(chosen)) select(cards.includes(findCurrent(chosen)) ? findCurrent(chosen) : null);
	else if (chosen) updateContainerPanel();
}

/* ---- a pair ---- */

/* Returns a form with a button for each known port and the current one, and a field for any other. */
function drawPortChoice(from, to, current) {
	const ports = unique([...(from === outside ? publishedPorts(to) : knownPorts(to)).slice(0, MAX_PORTS), current].filter(Boolean));
	const field = Object.assign(el('input'), { placeholder: ports.length ? 'other' : 'number', pattern: PORT_PATTERN, required: true, title: 'a port from 1 to 65535, such as 5432 or 53/udp' });
	const form = el('form', '', el('span', 'faint', 'Port'),
		ports.map(port => Object.assign(button('', () => testPair(from, to, port), port), { ariaPressed: String(port === current) })), field, el('button', '', 'Try'));
	field.setAttribute('aria-label', 'Port to try');
	form.onsubmit = e => { e.preventDefault(); testPair(from, to, field.value.replace('/tcp', '')); };
	return form;
}

/* Returns the port that the pair uses, else one that the server listens on, else one that it should listen on because it is published. */
function defaultPort(from, to) {
	if (from === outside) return publishedPorts(to)[0];
	const used = links.filter(l => l.from.id === from.id && l.to.id === to.id && parseInt(l.port)), published = cardsOf(to).flatMap(o => o.ports).find(p => p.to.endsWith('/tcp'));
	return (used.find(l => l.failure) || used[0])?.port || knownPorts(to)[0] || published && String(parseInt(published.to));
}

/* Returns the card of @to on a network that @from is on, if there is one. */
const findSharedCard = (from, to) => cardsOf(to).find(c => cardsOf(from).some(o => o.network === c.network));

/* Returns why this host cannot test a pair, or ''. */
function findObstacle(from, to, port) {
	if (to === outside) return 'To test a published port, select Outside first, and then the container.';
	if (from.leftAt || to.leftAt) return sentence(describeDeparture(from.leftAt ? from : to).cause);
	if (from.service) return 'A service cannot be the client. Select a container first, and then the service.';
	if (from.node) return `${from.name} runs on ${from.node}: open the map there, or test the other direction.`;
	if (from.engine && from.isClosed && !isRoot) return `This user may not enter the namespace of ${from.name}: run heddle map as root.`;
	if (from === outside && !port) return to.node ? `${to.name} runs on ${to.node}, and the map there has its published ports.` : `No port of this host leads to ${to.name}.`;
	return to.ips.length ? '' : `${to.name} has no address.`;
}

const drawPairTitle = (client, server) => el('h2', '', el('span', '', client), ' → ', el('span', '', server));

function drawAnswer(answer) {
	const [colour, verdict] = { connects: ['yes', 'It connects.'], fault: ['no', 'It does not connect.'] }[answer.result] || ['', 'No cause was found.'];
	return [el('p', 'verdict ' + colour, answer.verdict || verdict), drawCause(answer.cause), drawFix(answer.fix), drawEffects(answer)];
}

/* Returns { name, target } with which @from can ask for @port of @to by name, or nothing if they share no network or @to has no name. */
function findNamedTarget(from, to, port) {
	const shared = findSharedCard(from, to), name = shared && from.id !== 'host' && (shared.service ? [shared.name] : dnsNames(shared)).find(isPlainName);
	return name && { name, target: withPort(name, port) };
}

/* Returns the address and port that the client of a failing link has asked for, and the target by name if that is the server itself. */
function findDialled(l) {
	const [, server = l.server, port = l.port] = l.failure.dialled?.replace('/tcp', '').split(' ') || [];
	return [server, port, server === l.server && port === l.port && findNamedTarget(l.from, l.to, port)];
}

/* The fixes of these causes advise another port, and have the target's name only if the query has it. */
const WRONG_PORT_CAUSES = ['PROGRAM_OTHER_PORT', 'PORT_OF_HOST', 'PUBLISHED_PORT_AT_VIP'];

/*
 * Returns the answer of `heddle why` from card @from to @address and @port, with the `target` that it is about.  For a wrong port, it is
 * the answer for @byName, if that fails for the same cause.
 */
async function askWhy(from, address, port, byName) {
	const ask = async target => ({ ...await request('/why', whyName(from), target), target });
	const answer = await ask(withPort(address, port)), named = byName && WRONG_PORT_CAUSES.includes(answer.causeId) && await ask(byName.target);
	return named && named.causeId === answer.causeId ? named : answer;
}

/* Runs `heddle why` from card @from to @address and @port, and shows the answer.  If the address works, it also tries @byName, unless that is null. */
async function probe(title, from, address, port, byName, controls) {
	const hadFocus = $('panel').contains(document.activeElement) && document.activeElement.matches('input');
	const show = (...inside) => {
		if (!title.isConnected) return;
		showPanel(title, inside, controls);
		if (hadFocus && document.activeElement === document.body) $('panel').querySelector('input')?.focus();
	};
	const showAnswer = (answer, asked) => show(drawAnswer(answer), el('p', 'faint', `Tested at ${new Date().toLocaleTimeString()}.`), el('h3', '', 'The same in a terminal'), drawCommand(`heddle why ${shellWord(whyName(from))} ${shellWord(asked)}`));
	showPanel(title, el('p', 'faint', 'Sending a probe …'));
	try {
		const answer = await askWhy(from, address, port, byName);
		showAnswer(answer, answer.target);
		for (const l of links.filter(o => isBroken(o) && o.from.id === from.id && String(findDialled(o).slice(0, 2)) === String([address, port])))
			if (answer.result === 'fault') rememberDiagnosis(l, answer);
		if (answer.result !== 'connects' || !byName) return;
		const named = await request('/why', whyName(from), byName.target);
		if (named.result === 'fault') showAnswer({ ...named, verdict: `It connects by its address, but not by its name, ${byName.name}.` }, byName.target);
	} catch (e) {
		show(el('p', 'no', e.message));
	}
}

/* Tests by address first, as a name can fail for reasons of its own: by one that the client fails to reach, else on a shared network. */
function testPair(from, to, port = defaultPort(from, to)) {
	const obstacle = findObstacle(from, to, port);
	const title = drawPairTitle(from.name, to.name + (port && !obstacle ? ' :' + port : '')), reverse = button('action', () => testPair(to, from), 'Test the other direction');
	setSelection(null, { from, to, port, again: () => testPair(findCurrent(from), findCurrent(to), port) });
	if (obstacle) return showPanel(title, el('p', '', obstacle), to.leftAt && drawFix(describeDeparture(to).fix || ''), from.node && !to.node && to !== outside && reverse);
	if (to.silent) return showPanel(title, el('p', 'no', `${to.name} is unreachable: its host, ${to.node}, does not answer.`));
	const controls = [drawPortChoice(from, to, port), from !== outside && !to.node && !to.service && reverse];
	if (!port) return showPanel(title, el('p', '', to.listens ? `No program of ${to.name} listens, so there is nothing to reach.`
		: `Which port? This host cannot see the ports that ${to.name} listens on${to.node ? `, as it runs on ${to.node}` : ''}.`), controls);
	const failing = links.find(l => l.failure && l.from.id === from.id && l.to.id === to.id && l.port === port);
	const moved = failing && explainByDeparture(failing);
	if (moved) return showPanel(title, drawAnswer({ result: 'fault', ...moved }), controls);
	if (failing && from !== outside) return probe(title, from, ...findDialled(failing), controls);
	probe(title, from, from === outside ? '' : (findSharedCard(from, to) || to).ips[0], port, findNamedTarget(from, to, port), controls);
}

/* Tests a connection that was seen.  A refusal by an allow-list comes with its cause, and needs no probe. */
function testLink(l) {
	const title = drawPairTitle(nameOfEnd(l, l.from), l.to === outside ? withPort(l.server, l.port) : nameOfServer(l));
	const published = l.from === outside && cardsOf(l.to).flatMap(c => c.ports).find(p => p.to.replace('/tcp', '') === l.port);
	if (!l.failure?.list && (l.to !== outside || l.from.node)) return testPair(l.from, l.to, l.from === outside ? published ? hostPort(published) : undefined : l.port);
	const again = () => testLink(links.find(o => o.key === l.key) || { ...l, from: findCurrent(l.from), to: findCurrent(l.to), failure: null });
	setSelection(null, { from: l.from, to: l.to, port: l.port, server: l.server, again });
	if (l.failure?.list) showPanel(title, el('p', 'verdict', 'An allow-list blocks it.'), drawCause(l.failure.list.cause), drawFix(l.failure.list.fix, 'To allow it'), drawEffects(l.failure.list));
	else if (l.from.leftAt) showPanel(title, el('p', '', sentence(describeDeparture(l.from).cause)));
	/* The container has chosen the name, and a probe would send it to a name server. */
	else if (!l.port) showPanel(title, el('p', '', 'The map no longer sees this lookup refused.'));
	else probe(title, l.from, l.server, l.port, null, []);
}
