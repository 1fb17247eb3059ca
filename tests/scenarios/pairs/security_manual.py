# SPDX-License-Identifier: GPL-2.0-or-later
"""security_manual - compare the quotes of security.py with the manual

A quote is `PAGE: WORDS`, with a path from the top of the tree.  For a table's row it is `PAGE: FIRST CELL | WORDS | WORDS`, with words
of each further cell, or none.  The first cell may be cut short by "…".  Line breaks and Markdown do not count.
"""
import functools
import pathlib
import re

TOP = pathlib.Path(__file__).resolve().parents[3]

# By page and first heading: the tables of which each cell must be quoted, except in the rows that other tests have.
TESTED_TABLES = {
    ("docs/security.md", "client"): ("a machine in the network's subnet…",),  # lan-bridge.bats
    ("docs/security.md", "party"): ("a host of the cluster",),  # docs/internals/gossip-security.md names its tests
    ("docs/security.md", "firewall entry"): (),
}


@functools.cache
def read_page(page):
    return re.sub(r"\]\([^)]*\)|[\[`*]", "", (TOP / page).read_text())


def split_row(line):
    return [cell.strip() for cell in line.strip().removeprefix("|").removesuffix("|").split("|")]


def read_rows(page):
    """Yields each row of each table, with the table's headings."""
    for headings, body in re.findall(r"^(\|.*)\n\|---.*\n((?:\|.*\n)+)", read_page(page), re.M):
        for line in body.splitlines():
            yield split_row(headings), split_row(line)


def is_label_of(label, row):
    return row[0].startswith(label[:-1]) if label.endswith("…") else row[0] == label


def has_words(text, words):
    return not words or re.search(rf"(?<!\w){re.escape(words)}(?!\w)", text)


def find_quote(quote):
    """Returns the cells that it quotes, as (page, row's label, column), or None if the page lacks the words."""
    page, text = quote.split(": ", 1)
    if "|" not in text:
        return set() if has_words(" ".join(read_page(page).split()), text) else None
    label, *parts = split_row(text)
    for _, row in read_rows(page):
        if is_label_of(label, row) and len(parts) < len(row) and all(map(has_words, row[1:], parts)):
            return {(page, row[0], column) for column, words in enumerate(parts, 1) if words}
    return None


def compare_with_manual(quotes):
    """Yields a problem for each quote that its page lacks, and for each cell of the tested tables that nothing quotes."""
    found = {quote: find_quote(quote) for quote in quotes}
    yield from (f"the manual has lost these words: {quote}" for quote, cells in found.items() if cells is None)
    quoted = set().union(*filter(None, found.values()))
    for (page, first_heading), other_rows in TESTED_TABLES.items():
        rows = [(headings, row) for headings, row in read_rows(page) if headings[0] == first_heading]
        if not rows:
            yield f'{page} has no table with the heading "{first_heading}"'
        for headings, row in rows:
            for column in range(1, len(row)):
                if (page, row[0], column) not in quoted and not any(is_label_of(label, row) for label in other_rows):
                    yield f'nothing tests the cell "{headings[column]}" of the row "{row[0]}" in {page}'
