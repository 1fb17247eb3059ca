# SPDX-License-Identifier: GPL-2.0-or-later
"""advice - read what `heddle why` suggests: what to run on which host, and which connections that may open"""
import contextlib
import ipaddress
import re
from collections.abc import Collection
from typing import NamedTuple

from layout import Connection, Mapping

ON_HOST = re.compile(r"On (h\d): (.*)")
CHANGING_COMMAND = re.compile(r"heddle (repair|attach|network (create|update|connect)|service update)|nft (add|insert)|ip6?tables|ufw |sysctl -w net|"
                              r"nsenter |ip +(-[46] +)?(netns exec|(rule|route|link|address) (add|replace|del|set))")
PLACEHOLDER = re.compile(r"\b(ADDRESS|CLIENT|CONTAINER|NETWORK|ROUTER|SUBNET)\b")
MAPPING = re.compile(r"(?:-p|--publish-add) (?:([\d.]+):)?(\d+):(\d+|PORT)(?:/(udp|tcp))?")
ADMITS = re.compile(r"# This admits .*?from (?:all of |the network )?(this host|any source|\S*\w:*).*? to (?:all of |the network )?(\S*[\w:])")
SERVICE_UPDATE = re.compile(r"heddle service update( --\S+ \S+)+ \w+")


def split_host(fix: str, host: str) -> tuple[str, str]:
    """Returns the host for which a fix of `host` is meant, and the rest of the fix."""
    elsewhere = ON_HOST.fullmatch(fix)
    return elsewhere.groups() if elsewhere else (host, fix)


def is_runnable(fix: str) -> bool:
    return bool(CHANGING_COMMAND.match(fix) and not PLACEHOLDER.search(fix))


def contains_address(text: str, addresses: Collection[str]) -> bool:
    """Returns whether the text has one of the addresses, or a subnet that contains one."""
    for word in re.findall(r"[\da-f]*[.:][\da-f.:]+(?:/\d+)?", re.sub(r"(\.\d+):\S+", r"\1", text)):
        with contextlib.suppress(ValueError):
            subnet = ipaddress.ip_network(word, strict=False)
            if subnet.prefixlen and any(ipaddress.ip_address(address) in subnet for address in addresses):
                return True
    return False


class Advice(NamedTuple):
    question: Connection
    host: str
    fix: str
    text: str  # the whole answer
    says_interruption: bool

    def get_mapping(self, port: int) -> Mapping | None:
        """Returns its -p.  `port` fills the placeholder PORT."""
        found = MAPPING.search(self.fix)
        return found and Mapping(found[1] or "", int(found[2]), port if found[3] == "PORT" else int(found[3]), found[4] or "tcp")

    def has_word(self, word: object) -> bool:
        return str(word) in re.findall(r"[\w.-]*\w", self.fix)

    def has_address(self, addresses: Collection[str]) -> bool:
        return contains_address(self.fix, addresses)

    def get_admitted(self) -> tuple[str, str]:
        """Returns the source and the destination that the answer gives for its firewall rule; "" if it gives none.

        Each is an address, a subnet or the name of a network.
        """
        found = ADMITS.search(self.text)
        return found.groups("") if found else ("", "")

    @property
    def says_opening(self) -> bool:
        return bool(re.search(r"\b(opens?|admits)\b", self.text))

    @property
    def ends_with_reboot(self) -> bool:
        return "lasts until the next reboot" in self.text

    @property
    def needs_fixed_subnet(self) -> bool:
        return "needs a fixed subnet" in self.text

    @property
    def ends_with_restart(self) -> bool:
        return "until the container restarts" in self.text or "gets another address" in self.text
