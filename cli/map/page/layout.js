/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * layout - draws a box for each network, and places the cards in it
 *
 * Servers stand to the right of their clients.  A card's column only ever grows, and the boxes are redrawn only when their
 * content changes, so that cards stay where they are.
 */
const HUES = [215, 158, 268, 36, 190, 92]; /* none is red, which marks problems */
const MAX_COLUMNS = 4, MAX_TALL_ROWS = 6, MAX_CHIPS = 8, MAX_TAGS = 4;
const MAX_STACKED = 3;                     /* more networks stand side by side */
const DENSE_CARDS = 24, DENSE_LINKS = 40;  /* a network with more has small cards, and lines only for the card in focus */
const COLUMN_GAP = 44, ROOM_GAP = 16, BOX_PADDING = 42, MIN_CARD_WIDTH = 120; /* pixels, as in style.css */
const LONG_NAME = 14, MAX_CARD_WIDTH = 360;                                   /* characters; pixels */
const ENGINE_NAMES = { docker: 'Docker', podman: 'Podman' };

const columnOf = new Map();        /* by a card's key */
const visibleNetworks = new Set(); /* those in the window */
let denseNetworks = new Set(), hues = new Map(), drawnLayout = '';

const roomObserver = new IntersectionObserver(seen => seen.forEach(s => visibleNetworks[s.isIntersecting ? 'add' : 'delete'](s.target.dataset.network)));

const isInnerLink = ({ from, to }) => from.network === to.network && from.node === to.node && !from.service && !to.service;

/* Gives each card with a connection or a published port a column.  A link that would close a cycle does not count. */
function assignColumns() {
	const servers = new Map(cards.map(c => [c, []]));
	const reaches = (from, to, seen) => from === to || !seen.has(from) && seen.add(from) && servers.get(from).some(next => reaches(next, to, seen));
	const order = ({ from, to }) => columnOf.get(to.key) > columnOf.get(from.key) ? 0 : 1; /* links that already point right keep doing so */
	for (const { from, to } of links.filter(isInnerLink).sort((a, b) => order(a) - order(b)))
		if (!reaches(to, from, new Set())) servers.get(from).push(to);
	for (const c of [...links.flatMap(l => [l.from, l.to]), ...cards.filter(c => c.ports.length)])
		if (!columnOf.has(c.key)) columnOf.set(c.key, 0);
	for (let round = 0; round < MAX_COLUMNS; round++)
		for (const [from, own] of servers)
			for (const to of own) columnOf.set(to.key, Math.min(MAX_COLUMNS - 1, Math.max(columnOf.get(to.key), columnOf.get(from.key) + 1)));
}

/* Gives each network a colour that differs from the previous one's, and if possible from those that share a container with it. */
function assignHues(rooms) {
	const uses = new Map(HUES.map(hue => [hue, 0]));
	let previous;
	hues = new Map();
	for (const [name, own] of rooms) {
		const shared = new Set(own.flatMap(cardsOf).map(c => hues.get(c.network)));
		[previous] = HUES.filter(hue => hue !== previous).sort((a, b) => shared.has(a) - shared.has(b) || uses.get(a) - uses.get(b));
		hues.set(name, previous);
		uses.set(previous, uses.get(previous) + 1);
	}
}

const isCrashed = c => crashes.some(crash => crash.ID === c.id);

/* Returns a card's name.  Of a long one, what gives way is the Compose project, which its neighbours share; the rest wraps. */
function drawName({ name, project }) {
	const hasPrefix = name.length > LONG_NAME && project && name.startsWith(project) && name !== project;
	return hasPrefix ? el('b', 'split', el('s', '', project), el('em', '', name.slice(project.length))) : el('b', '', name);
}

function drawCard(c) {
	const tag = (classes, text, title) => Object.assign(el('i', classes, text), { title });
	const firstPorts = [...c.ports].sort((a, b) => b.dead - a.dead).slice(0, MAX_TAGS); /* a dead port is never left out */
	const others = unique(cardsOf(c).map(o => o.network)).filter(name => name !== c.network);
	c.el = button('card', () => choose(c), drawName(c), c.leftAt ? el('i', isCrashed(c) ? 'bad' : '', describeDeparture(c).tag) : el('span', '', c.ips[0]),
		c.service && [tag(c.service.running < c.service.wanted ? 'bad' : '', `${c.service.running}/${c.service.wanted} tasks`, 'tasks that are ready'), el('i', '', 'service')],
		c.silent && el('i', 'bad', 'unreachable'), c.gone && el('i', 'bad', 'gone'),
		c.ports.filter(p => firstPorts.includes(p)).map(p => tag(p.dead ? 'bad' : '', ':' + p.text.replace(/.*:/, ''),
			p.dead ? `no program listens on ${p.to}` : `port ${p.text} of ${c.service ? 'each' : 'the'} host leads to ${p.to}`)),
		c.ports.length > MAX_TAGS && el('i', '', `+${c.ports.length - MAX_TAGS}`),
		others.slice(0, MAX_TAGS).map(name => Object.assign(withStyle(el('u'), { '--hue': hues.get(name) }), { title: 'also on ' + name })));
	c.el.classList.toggle('gone', c.gone || c.silent || !!c.leftAt);
	c.el.title = [c.name, ...c.ips].join('  ');
	c.el.onpointerenter = () => point(c);
	c.el.onfocus = () => c.el.matches(':focus-visible') && point(c);
	c.el.onpointerleave = c.el.onblur = () => point(null);
	return c.el;
}

/*
 * Returns a Map from each card to [column, row].  A server is as near to its clients' rows as the column allows, which avoids
 * crossings.  Cards without a column fill the gaps.
 */
function placeCards(own, maxColumns) {
	const linked = own.filter(c => columnOf.has(c.key)), used = unique(linked.map(c => columnOf.get(c.key))).sort();
	const inner = links.filter(l => own.includes(l.to) && own.includes(l.from)), places = new Map(), taken = new Set();
	const columns = groupBy(linked, c => Math.min(maxColumns - 1, used.indexOf(columnOf.get(c.key))));
	const height = Math.max(Math.ceil(own.length / columns.size), ...[...columns.values()].map(column => column.length));
	const put = (c, x, y) => { places.set(c, [x, y]); taken.add(`${x} ${y}`); };
	const wantedRow = c => {
		const rows = inner.filter(l => l.to === c && places.has(l.from)).map(l => places.get(l.from)[1]);
		return rows.length ? rows.reduce((sum, y) => sum + y) / rows.length : c.ports.length ? -1 : 0;
	};
	for (let x = 0; x < columns.size; x++) {
		const wishes = columns.get(x).map(c => [c, wantedRow(c)]).sort((a, b) => a[1] - b[1]);
		let y = -1;
		wishes.forEach(([c, wanted], i) => put(c, x, y = Math.max(y + 1, Math.min(Math.floor(wanted), height - wishes.length + i))));
	}
	const free = [...Array(height * columns.size).keys()].map(i => [i % columns.size, Math.floor(i / columns.size)]).filter(([x, y]) => !taken.has(`${x} ${y}`));
	own.filter(c => !places.has(c)).forEach((c, i) => put(c, ...free[i]));
	return places;
}

/* Returns the grid of one host's cards on a network, and the width in pixels that it should get. */
function drawGrid(own, isDense, space) {
	const longest = Math.max(...own.map(c => c.name.length)), isLoose = isDense || !links.some(l => isInnerLink(l) && own.includes(l.from) && own.includes(l.to));
	const cardWidth = Math.min(isDense ? 230 : MAX_CARD_WIDTH, isDense ? Math.max(90, longest * 7 + 22) : Math.max(150, longest * 7.5 + 22, ...own.map(c => 105 + c.ports.length * 48)));
	if (isLoose) {
		const grid = withStyle(el('div', isDense ? 'grid loose dense' : 'grid loose', own.map(drawCard)), { '--card-width': cardWidth + 'px' });
		return [grid, Math.ceil(own.length / (isDense ? 7 : 3)) * (cardWidth + 12) - 12];
	}
	const places = [...placeCards(own, Math.max(1, Math.floor((space + COLUMN_GAP) / (MIN_CARD_WIDTH + COLUMN_GAP))))];
	const [columns, rows] = [0, 1].map(axis => 1 + Math.max(...places.map(([, place]) => place[axis])));
	const grid = el('div', rows > MAX_TALL_ROWS ? 'grid flat' : 'grid', places.map(([c, [x, y]]) => withStyle(drawCard(c), { 'grid-area': `${y + 1} / ${x + 1}` })));
	return [withStyle(grid, { '--columns': columns, '--card-width': cardWidth + 'px' }), rows > MAX_TALL_ROWS ? space : columns * (cardWidth + COLUMN_GAP) - COLUMN_GAP];
}

/* Returns [option, entries] for each allow-list of a network. */
const listsOf = net => ['Egress', 'Ingress'].filter(way => typeof net.AllowLists?.[way] === 'string').map(way => (
	['allow-' + way.toLowerCase() + (net.AllowLists.Mode === 'audit' ? ' (audit)' : ''), net.AllowLists[way].split(',').filter(Boolean)]));

function drawRoomHeading(net, own) {
	const engine = net.Engine || own.find(c => c.engine)?.engine, projects = unique(own.filter(isContainer).map(c => c.project));
	const about = [...subnetsOf(net).map(s => s.Subnet), net.Internal && 'internal', isEncrypted(net) && 'encrypted',
		projects.length === 1 && projects[0] && `project ${projects[0]}`].filter(Boolean).join(' · ');
	return [
		el('h2', '', net.Name, ' ', engine && el('i', '', `${ENGINE_NAMES[engine] || engine}'s own`), ' ', Object.assign(el('small', '', about), { title: about })),
		listsOf(net).map(([option, entries]) => el('p', '', option, entries.length ? entries.slice(0, MAX_CHIPS).map(entry => el('i', '', entry)) : el('i', '', 'nothing'),
			entries.length > MAX_CHIPS && button('', () => showLists(net), `and ${entries.length - MAX_CHIPS} more`))),
		denseNetworks.has(net.Name) && el('p', '', `${plural(countContainers(own), 'container')}. Point at one to see its connections.`),
	];
}

/* Returns the box of a network with the cards @own.  Its services span the boxes of the hosts. */
function drawRoom(name, own, space) {
	const services = own.filter(c => c.service), sites = [...groupBy(own.filter(c => !c.service), c => c.node)].sort(([a], [b]) => naturalOrder(a, b));
	const hasSites = sites.some(([node]) => node);
	let width = 0;
	const grids = sites.map(([node, here]) => {
		const [grid, wanted] = drawGrid(here, denseNetworks.has(name), space - BOX_PADDING * (hasSites ? 2 : 1));
		width += wanted + (hasSites ? BOX_PADDING + 20 : 0);
		if (!hasSites) return grid;
		const title = here[0].silent ? el('h3', 'no', `${node} does not answer`) : el('h3', '', node || `${hostName} (this host)`);
		return withStyle(el('div', 'site', title, grid), { '--width': wanted + BOX_PADDING + 'px' });
	});
	const room = el('section', 'room', drawRoomHeading(networkOf(name), own), services.length && el('div', 'services', services.map(drawCard)),
		hasSites ? el('div', 'sites', grids) : grids);
	room.dataset.network = name;
	/* A half, a third and so on of the row, so that the boxes line up. */
	const perRow = Math.max(1, Math.floor((space + ROOM_GAP) / (Math.max(300, width + BOX_PADDING) + ROOM_GAP)));
	return withStyle(room, { '--hue': hues.get(name), '--width': `calc(${100 / perRow}% - ${ROOM_GAP}px)` });
}

/* Returns [name, cards] for each network: first those with published ports, then the internal ones, and last the containers without a network. */
function sortRooms() {
	const exposure = ([name, own]) => name === NO_NETWORK ? -1 : own.some(c => c.ports.length) * 2 + !networkOf(name).Internal;
	const sorted = [...cards].sort((a, b) => naturalOrder(a.name, b.name));
	return [...groupBy(sorted, c => c.network)].sort((a, b) => exposure(b) - exposure(a) || naturalOrder(a[0], b[0]));
}

/* Draws the cards that pass the filter, unless they are already drawn so.  Afterwards exactly those have an element, `el`. */
function drawRooms() {
	assignColumns();
	const all = sortRooms(), passes = makeFilter(), space = $('rooms').clientWidth;
	const rooms = all.map(([name, own]) => [name, own.filter(passes)]).filter(([, own]) => own.length);
	const shown = new Set(rooms.flatMap(([, own]) => own)), inner = groupBy(links.filter(l => isInnerLink(l) && shown.has(l.from) && shown.has(l.to)), l => l.from.network);
	denseNetworks = new Set(rooms.filter(([name, own]) => own.length > DENSE_CARDS || inner.get(name)?.length > DENSE_LINKS).map(([name]) => name));
	const layout = JSON.stringify([space, hostName, [...denseNetworks], shown.size || describeEmptyMap(), rooms.map(([name, own]) => [
		el('div', '', drawRoomHeading(networkOf(name), own)).textContent,
		own.map(c => [c.key, c.name, c.ips, c.ports, c.gone, c.silent, c.service, c.leftAt && [describeDeparture(c).tag, isCrashed(c)], cardsOf(c).length, columnOf.get(c.key)])])]);
	if (layout === drawnLayout && [...shown].every(c => c.el)) return;

	const focused = cards.find(c => c.el === document.activeElement);
	pointed = null;
	for (const c of cards) c.el = null;
	assignHues(all);
	$('rooms').replaceChildren(...rooms.length ? rooms.map(([name, own]) => drawRoom(name, own, space)) : [el('p', '', describeEmptyMap())]);
	$('rooms').classList.toggle('few', rooms.length <= MAX_STACKED);
	drawnLayout = layout;
	visibleNetworks.clear();
	roomObserver.disconnect();
	for (const room of document.querySelectorAll('.room')) roomObserver.observe(room);
	focused?.el?.focus({ preventScroll: true });
}

function drawOutside() {
	update(outside.el, el('b', '', outside.name), outsideAddresses.slice(0, MAX_CHIPS).map(ip => el('small', '', ip)),
		outsideAddresses.length > MAX_CHIPS && el('small', '', `and ${outsideAddresses.length - MAX_CHIPS} more`));
}

function drawCounts() {
	const open = links.reduce((sum, l) => sum + l.open, 0), ended = links.reduce((sum, l) => sum + l.ended, 0);
	const hosts = nodes.length > 1 ? nodes.map(n => [el('span', n.State === 'alive' ? 'yes' : 'no', n.State === 'alive' ? '● ' : '✕ '), n.Name + ' ']) : [hostName + ' '];
	update($('count'), hosts.length > MAX_CHIPS ? `${hostName} · ${hosts.length} hosts ` : hosts, '· ', [plural(countContainers(cards), 'container'),
		plural(unique(cards.filter(c => !c.leftAt).map(c => c.network)).length, 'network'), plural(open + ended, 'connection') + (ended ? ` in the last minute, ${open} open` : '')].join(' · '));
}
