# SPDX-License-Identifier: GPL-2.0-or-later
"""security_table - read security-table.txt, which describes its own format"""
import collections
import json
import pathlib

PATH = pathlib.Path(__file__).with_name("security-table.txt")
CLOSED, NOT_PROBED = "-", "."

# `driver` is bridge, overlay, or the first plugin of a hand-written conflist, whose `firewall` entry is then `options`.
Definition = collections.namedtuple("Definition", "driver options is_hand_written")
Cell = collections.namedtuple("Cell", "section target client reasons")  # closed if it has no reason
Reason = collections.namedtuple("Reason", "conditions quotes")


class Table:
    def __init__(self, path=PATH):
        self.networks, self.reasons, self.cells, self.quotes = {}, {}, [], []
        reason = section = clients = None
        for line in path.read_text().splitlines():
            match line.split("#")[0].split():
                case []:
                    pass
                case ["network", name, driver, *options]:
                    self.networks[name] = Definition(driver, dict(option.split("=", 1) for option in options), False)
                case ["conflist", name, plugin, *entry]:
                    self.networks[name] = Definition(plugin, json.loads(" ".join(entry)), True)
                case ["reason", name, *conditions]:
                    reason = self.reasons[name] = Reason(set(conditions), [])
                case [">", *words]:
                    self.quotes.append(" ".join(words))
                    if reason:
                        reason.quotes.append(self.quotes[-1])
                case [heading, *columns] if heading.startswith("["):
                    reason, section, clients = None, heading.strip("[]"), columns
                case [target, *words]:
                    self.cells += [Cell(section, target, client, () if word == CLOSED else tuple(word.split(",")))
                                   for client, word in zip(clients, words, strict=True) if word != NOT_PROBED]

    def find_unexplained(self):
        used = {name for cell in self.cells for name in cell.reasons}
        yield from (f"the reason {name} quotes no page" for name in used if name not in self.reasons or not self.reasons[name].quotes)
        yield from (f"no cell has the reason {name}" for name in self.reasons.keys() - used)

    def is_open(self, cell, protocol, family, stopped):
        """`stopped` is a daemon, or None."""
        facts = {protocol, f"IPv{family}", f"without-{stopped}"}
        return any(self.reasons[name].conditions <= facts for name in cell.reasons)
