#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pinned-phrases [TREE] - check that errors keep the phrases by which other programs recognise them

The command and the drivers of releases up to 2.5.0 match the errors of this release's plugins and netd.  `heddle why` matches
a port conflict in the text that an engine has kept.  Prints each phrase that fewer messages have than listed here.  Lower a
number only if a message is gone, not if it is reworded.
"""
import pathlib
import re
import sys

TOP = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else pathlib.Path(__file__).resolve().parents[2])
FOLDERS = ("drivers", "host", "ipam", "lib", "netd", "plugins")
# Each phrase, with the number of CHECK's differences that have it.
IN_DIFFERENCES = {
    "does not accept packets": 1,
    "`ip rule`": 1,
    "nftables table ": 5,
    "nftables chain ": 1,
    "nftables set ": 5,
    "nftables map ": 2,
    " in nftables are missing": 1,
    " is not leased to ": 1,
    " has no leases: ": 1,
    "firewalld: ": 1,
    "firewalld is not running": 1,
    "%s is 0": 1,
    " does not forward": 1,
    "%s of table inet heddle is ": 1,
    "the bridge ": 9,
    " has nf_call_iptables off": 1,
    " the gateway address ": 1,
    "the gateway of VLAN": 1,
    " has gateway ": 1,
    "on the host": 4,
    "the host has no route": 3,
    "heddle repair restores it": 2,
    "heddle repair starts it": 3,
}
# The same for other errors, their context and their advice.
IN_ERRORS = {
    "daemon has no lease for ": 1,
    " has lost its address: ": 1,
    "forwarding rules": 3,
    "heddle repair restores it": 5,
    "netd does not answer at ": 2,
    "%s at %s: %s": 1,
    "it closed the connection": 2,
    " not found in the cluster": 1,
    " is leased to %s": 2,
    " is taken by ": 3,
    "%s listens on ": 2,
}
STATEMENT_REST = r"""\((?:"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[^;"'])*"""


def list_complaints(source: str, functions: str, phrases: dict[str, int]) -> list[str]:
    """Counts the phrases in the calls of the functions that match a regular expression."""
    calls = [re.sub(r'"\s+"', "", call) for call in re.findall(rf"\b(?:{functions}){STATEMENT_REST}", source)]
    found = {phrase: sum(phrase in call for call in calls) for phrase in phrases}
    return [f'"{phrase}" is in {found[phrase]} messages, not {count}: another program matches it, so keep it'
            for phrase, count in phrases.items() if found[phrase] < count]


def main() -> bool:
    paths = [path for folder in FOLDERS for path in TOP.glob(f"{folder}/**/*.c") if path.name != "old-errors.c"]
    source = re.sub(r"(?<=\s)/\*.*?\*/", "", "\n".join(path.read_text() for path in paths), flags=re.S)
    complaints = list_complaints(source, r"err_difference|cni_check_report_\w+", IN_DIFFERENCES)
    complaints += list_complaints(source, r"err_(?!difference)\w+", IN_ERRORS)
    for line in complaints:
        print(line)
    return bool(complaints)


if __name__ == "__main__":
    sys.exit(main())
