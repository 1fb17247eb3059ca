/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lines - draws the links between the cards, and highlights those of the card in focus
 *
 * A line that passed behind a card would seem to end there, so it follows the gaps between cards where one is in its way.
 */
const MANY_LINES = 150;  /* of more, those between networks are drawn only for the card in focus, and none is animated */
const MAX_LINES = 1000;
const STEADY_CONNECTIONS = 6; /* with so many short connections in the last minute, a link is drawn as an open one */
const LANE = 6, TURN = 16; /* pixels from a card to a line that passes above or below it, and beside it */

let pointed = null; /* the card under the pointer, or with the keyboard's focus */

/* Returns an SVG path through [x, y] points that are joined horizontally or vertically, with rounded corners. */
function roundedPath(all) {
	const points = all.filter((p, i) => !i || Math.hypot(p[0] - all[i - 1][0], p[1] - all[i - 1][1]) > .5);
	const near = ([x, y], [x2, y2]) => {
		const share = Math.min(.5, 8 / Math.hypot(x2 - x, y2 - y));
		return [x + (x2 - x) * share, y + (y2 - y) * share];
	};
	return points.map((p, i) => !i ? `M${p}` : i === points.length - 1 ? `L${p}` : `L${near(p, points[i - 1])}Q${p} ${near(p, points[i + 1])}`).join('');
}

/* Returns the points from Outside to the left edge of a card.  Lines that leave run lower than those that enter. */
function routeFromOutside(out, card, isLeaving, isClear) {
	const y = card.y + (isLeaving ? 7 : -3), room = card.room, isAbove = out.r > room.l;
	const gutter = room.l - (isLeaving ? 10 : 6), top = room.t - (isLeaving ? 6 : 10), lane = isLeaving ? card.b + LANE : card.t - LANE;
	const entry = isClear(room.l, card.l, y, y) ? [[card.l, y]] : [[card.l - TURN, lane], [card.l - TURN, y], [card.l, y]], level = entry[0][1];
	if (isAbove) return [[room.l + (isLeaving ? 10 : 5), out.b], [room.l + (isLeaving ? 10 : 5), level], ...entry];
	if (room.l - out.r < 40) return [[out.r, level], ...entry];
	const start = Math.max(top, out.t + (isLeaving ? 30 : 16));
	return [[out.r, start], [out.r + 20, start], [out.r + 20, top], [gutter, top], [gutter, level], ...entry];
}

/* Returns the points from the lower edge of a service to a card below it: to a task's left edge, or a client's right edge. */
function routeFromService(service, card, isTask) {
	const x = isTask ? card.l - 14 : card.r + 10;
	return [[Math.max(service.l + 4, Math.min(x, service.r - 4)), service.b], [x, service.b + 6], [x, card.y], [isTask ? card.l : card.r, card.y]];
}

/* Returns the point where the straight line from a box's centre to that of @other leaves the box. */
function edgeTowards(box, other) {
	const x = (box.l + box.r) / 2, dx = (other.l + other.r) / 2 - x, dy = other.y - box.y;
	const share = Math.min(((box.r - box.l) / 2 - 4) / Math.abs(dx), ((box.b - box.t) / 2 - 4) / Math.abs(dy));
	return [x + dx * share, box.y + dy * share];
}

/* Returns the SVG path of a link from box @a to box @b.  isClear(x1, x2, y1, y2) tells whether that area has no card. */
function route(link, a, b, isClear) {
	if (link.from === outside) return roundedPath(routeFromOutside(a, b, false, isClear));
	if (link.to === outside) return roundedPath(routeFromOutside(b, a, true, isClear).reverse());
	if (link.task) return roundedPath(routeFromService(a, b, true));
	if (link.to.service && link.from.network === link.to.network) return roundedPath(routeFromService(b, a, false).reverse());
	if (a.room === b.room && denseNetworks.has(link.to.network)) return `M${edgeTowards(a, b)}L${edgeTowards(b, a)}`;

	/* A failing line starts and ends beside the working ones, which would hide it. */
	const shift = (box, other) => link.failure ? Math.min(12, (box.b - box.t) / 4) * (other.y < box.y - 1 ? -1 : 1) : 0;
	const y1 = a.y + shift(a, b), y2 = b.y + shift(b, a);
	const side = b.l > a.r ? 1 : b.r < a.l ? -1 : 0, [x1, x2] = side > 0 ? [a.r, b.l] : side < 0 ? [a.l, b.r] : [a.r, b.r];
	const turn = link.failure ? TURN + 10 : TURN, middle = (x1 + x2) / 2;
	if (!side) return roundedPath([[x1, y1], [Math.max(x1, x2) + turn, y1], [Math.max(x1, x2) + turn, y2], [x2, y2]]);
	if (a.room === b.room && Math.abs(x2 - x1) > 30 && isClear(x1, x2, y1, y2)) return `M${x1} ${y1}C${middle} ${y1} ${middle} ${y2} ${x2 - side * 8} ${y2}H${x2}`;
	if (Math.abs(x2 - x1) < 2 * turn || isClear(x1, x2, y1, y2)) return roundedPath([[x1, y1], [middle, y1], [middle, y2], [x2, y2]]);
	const start = x1 + side * TURN, end = x2 - side * turn, lane = y1 < y2 - 1 ? b.t - LANE : b.b + LANE;
	const level = isClear(x1, x2, y1, y1) ? y1 : isClear(x1, x2, y2, y2) ? y2 : lane;
	return roundedPath([[x1, y1], [start, y1], [start, level], [end, level], [end, y2], [x2, y2]]);
}

/* Returns a Map from each drawn card to its box, relative to the SVG.  All are read before any line is written, so the browser lays out once. */
function measureCards() {
	const origin = $('links').getBoundingClientRect();
	const measure = e => {
		const r = e.getBoundingClientRect(), t = r.top - origin.top;
		return { l: r.left - origin.left, r: r.right - origin.left, t, b: t + r.height, y: t + r.height / 2 };
	};
	const rooms = new Map([...document.querySelectorAll('.room')].map(room => [room.dataset.network, measure(room)]));
	return new Map([outside, ...cards].filter(c => c.el).map(c => [c, { ...measure(c.el), room: rooms.get(c.network) }]));
}

function classOfLine(link) {
	if (link.failure) return link.failure.list ? 'blocked' : 'bad';
	if (link.task) return 'task';
	if (link.rate > 0) return 'busy';
	return link.open || link.ended >= STEADY_CONNECTIONS ? '' : 'old';
}

/* Draws the links whose cards are both shown.  @isNear tells those to highlight, or is null. */
function drawLines(isNear) {
	const svg = $('links'), boxes = measureCards(), obstacles = [...boxes.values()];
	const old = new Map([...svg.querySelectorAll('path[data-key]')].map(p => [p.dataset.key, p]));
	const isClear = (x1, x2, y1, y2) => !obstacles.some(o => o.r > Math.min(x1, x2) + 1 && o.l < Math.max(x1, x2) - 1 && o.b > Math.min(y1, y2) && o.t < Math.max(y1, y2));
	const isSparse = l => !denseNetworks.has(l.from.network) && !denseNetworks.has(l.to.network);
	const possible = links.filter(l => boxes.has(l.from) && boxes.has(l.to)), isCrowd = possible.filter(isSparse).length > MANY_LINES;
	const isRoutine = l => !$('only').checked && isSparse(l) && (!isCrowd || l.from.network === l.to.network);
	const isAlwaysDrawn = l => $('only').checked ? isBroken(l) : l.failure;
	const priority = l => isAlwaysDrawn(l) ? 3 : isNear?.(l) ? 2 : +isRoutine(l);
	svg.classList.toggle('crowd', isCrowd);
	for (const link of possible.filter(priority).sort((a, b) => priority(b) - priority(a)).slice(0, MAX_LINES)) {
		const path = old.get(link.key) || document.createElementNS(svg.namespaceURI, 'path');
		if (!old.delete(link.key)) svg[link.failure ? 'append' : 'prepend'](path);
		path.dataset.key = link.key;
		path.setAttribute('d', route(link, boxes.get(link.from), boxes.get(link.to), isClear));
		path.setAttribute('class', `line ${classOfLine(link)} ${!isNear ? '' : isNear(link) ? 'near' : pointed || chosen ? 'dim' : ''}`);
		path.style.setProperty('--pace', `${(3 / Math.max(1, Math.log10(link.rate + 1))).toFixed(1)}s`);
	}
	old.forEach(path => path.remove());
	$('legend-blocked').hidden = !links.some(l => l.failure?.list);
	$('legend-task').hidden = !links.some(l => l.task);
}

/* Lists the links for a screen reader. */
function listLinks() {
	update($('lines'), links.slice(0, MAX_LINES).map(l => el('li', '', `${l.from.name} to ${l.to.name}`, l.port && `, port ${l.port}`, l.failure && `: ${describeLink(l)}`)));
}

/* Highlights card @c with its peers and lines.  With null, highlights the selection. */
function point(c) {
	pointed = c;
	const focus = pointed || chosen, pair = tested ? [tested.from.id, tested.to.id] : [];
	const isNear = focus ? l => l.from.id === focus.id || l.to.id === focus.id : tested && (l => pair.includes(l.from.id) && pair.includes(l.to.id));
	const near = new Set(focus ? [focus.id, ...links.filter(isNear).flatMap(l => [l.from.id, l.to.id])] : pair);
	for (const card of [outside, ...cards].filter(o => o.el)) {
		card.el.classList.toggle('near', near.has(card.id));
		card.el.classList.toggle('bad', brokenCards.has(card));
		card.el.classList.toggle('dim', !!focus && !near.has(card.id) && denseNetworks.has(card.network) && cardsOf(focus).some(o => o.network === card.network));
		card.el.setAttribute('aria-pressed', card.id === chosen?.id || pair.includes(card.id));
	}
	drawLines(isNear);
}
