/* SPDX-License-Identifier: GPL-2.0-or-later */
/* view - the search, the switch "Only problems", and the URL's query, which keeps both and the selection */

const searchWords = () => $('find').value.toLowerCase().split(/\s+/).filter(Boolean);

function matchesSearch(c, words) {
	const text = [c.name, c.network, c.node, c.project, c.composeService, ...aliases(c), ...c.ips,
		...c.ports.flatMap(p => [':' + p.text, ':' + p.to]), ...Object.keys(c.listens || {}).map(port => ':' + port)].join(' ').toLowerCase();
	return words.every(word => text.includes(word) || word.length > 3 && c.engineId.startsWith(word));
}

/* Returns a function that tells whether a card is to be shown. */
function makeFilter() {
	const words = searchWords(), involved = $('only').checked && new Set(problems.filter(isProblem).flatMap(p => [...p.cards, ...p.peers]));
	return c => (!involved || involved.has(c)) && (!words.length || matchesSearch(c, words));
}

function describeEmptyMap() {
	if (!cards.length) return awaited.has('/now') ? '' : 'No containers to show. They appear here when they start.';
	if (!searchWords().length) return problems.some(isProblem) ? 'The listed problems involve no container.' : 'No container has a problem.';
	return `No container ${$('only').checked ? 'with a problem ' : ''}matches “${$('find').value.trim()}”.`;
}

function drawMatchCount() {
	const count = unique(cards.filter(c => c.el).map(c => c.id)).length;
	update($('matches'), searchWords().length && plural(count, 'match', 'matches'));
}

/* Selects the first match, or one with exactly that name. */
function selectFirstMatch() {
	const shown = cards.filter(c => c.el), first = document.querySelector('.card');
	const match = shown.find(c => c.name.toLowerCase() === searchWords().join(' ')) || shown.find(c => c.el === first);
	if (!match || !searchWords().length) return;
	match.el.scrollIntoView({ block: 'nearest' });
	select(match);
}

/* ---- the URL ---- */

/* The selection in the URL that the page was opened with, until its cards are known. */
let pendingSelection = null;

/* Returns a card's name, which outlives a recreated container, or its ID if that name is ambiguous. */
const nameInUrl = c => [outside, ...cards].some(o => o.id !== c.id && o.name === c.name) ? c.id : c.name;

/* Writes the view into the query.  The access key stays in the fragment, which browsers send to no server. */
function saveView() {
	const from = chosen || tested?.from;
	if (from) pendingSelection = null;
	const selection = pendingSelection || { select: from && nameInUrl(from), to: tested && nameInUrl(tested.to), port: tested?.port };
	const query = String(new URLSearchParams(Object.entries({ search: $('find').value, problems: $('only').checked && 'only', ...selection }).filter(([, value]) => value)));
	history.replaceState(null, '', location.pathname + (query && '?' + query) + location.hash);
}

function loadView() {
	const query = new URLSearchParams(location.search);
	$('find').value = query.get('search') || '';
	$('only').checked = query.has('problems');
	if (query.get('select')) pendingSelection = { select: query.get('select'), to: query.get('to'), port: query.get('port')?.match(/^\d{1,5}(\/udp)?$/)?.[0] };
}

/* Restores the URL's selection once its cards exist; those of other hosts arrive after the first refresh. */
function restoreSelection() {
	if (!pendingSelection) return;
	const all = [outside, ...cards], find = name => all.find(c => c.id === name) || all.find(c => c.name === name);
	const { port } = pendingSelection, from = find(pendingSelection.select), to = pendingSelection.to && find(pendingSelection.to);
	if (!from || pendingSelection.to && !to) return;
	const link = to && links.find(l => l.from.id === from.id && l.to.id === to.id && l.port === port && (l.failure?.list || to === outside));
	from.el?.scrollIntoView({ block: 'nearest' });
	if (link) testLink(link);
	else if (to && to !== outside) testPair(from, to, port);
	else select(from);
}

function changeFilter() {
	draw();
	saveView();
	scrollTo(0, 0);
}

function handleKey(e) {
	if (e.key === '/' && !e.target.matches?.('input:not(#only)')) {
		e.preventDefault();
		$('find').select();
		$('find').focus();
	} else if (e.key === 'Enter' && e.target === $('find')) {
		selectFirstMatch();
	} else if (e.key === 'Escape') {
		$('find').value = '';
		$('find').blur();
		pendingSelection = null;
		select(null);
		draw();
	}
}
