#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""firewall-keys - check the table of lib/cni/firewall-keys.c against the cases of firewall-keys.bats and the manual

	tests/checks/firewall-keys.py [TREE]

Each key needs a case or a reason to have none, and an entry in heddle-firewall(8).  Where heddle-repair(8) has a list of keys, it
must be that of the table.  The test forwards only IPv4, so each rule of the chain `forward` for one family needs a twin for the other.
"""
import os
import re
import runpy
import sys
from pathlib import Path

TABLE = "lib/cni/firewall-keys.c"
CASES = "tests/lib/py/firewall_cases.py"
RULES = "tests/e2e/golden/rules.txt"
FIREWALL_PAGE = "man/heddle-firewall.8.scd"
REPAIR_PAGE = "man/heddle-repair.8.scd"
# The words that begin a list of REPAIR_PAGE, and the rows that the list must name.
REPAIR_LISTS = {
    "any other conflist": lambda row: "KEY_ALWAYS_LIVE" in row,
    "If several conflists have containers on one bridge": lambda row: "keep_own" not in row,
    "When *repair* applies an edit of": lambda row: "KEY_ENDS_CONNECTIONS" in row,
}


def check_cases(rows):
    test = runpy.run_path(CASES)
    tested = {case.key for case in test["CASES"]}
    for key in sorted((tested | test["NOT_RESTRICTING"].keys()) - rows.keys()):
        yield f"{TABLE}: the key {key} of {CASES} has no row"
    for key, row in rows.items():
        if key not in tested and (key not in test["NOT_RESTRICTING"] or "KEY_ENDS_CONNECTIONS" in row):
            yield f"{CASES}: add the key {key} to CASES, or to NOT_RESTRICTING if it can forbid no connection"


def check_manual(rows):
    for key in rows:
        if f"\n*{key}* (" not in Path(FIREWALL_PAGE).read_text():
            yield f"{FIREWALL_PAGE}: the key {key} has no entry"
    for start, belongs in REPAIR_LISTS.items():
        paragraph = Path(REPAIR_PAGE).read_text().partition(start)[2].partition("\n\n")[0]
        for key, row in rows.items():
            if paragraph and bool(re.search(f"[*_]{key}[*_]", paragraph)) != belongs(row):
                yield f'{REPAIR_PAGE}: the list after "{start}" and {TABLE} disagree about {key}'


def check_families():
    chain = re.search(r"^table inet heddle \{.*?^\tchain forward \{(.*?)^\t\}", Path(RULES).read_text(), re.MULTILINE | re.DOTALL)[1]
    ipv4, ipv6 = (set(re.findall(rf'\b(?:{words}) .*comment "(.*)"', chain)) for words in ("ip|ipv4", "ip6|ipv6"))
    for comment in sorted(ipv4 ^ ipv6):
        yield f'{RULES}: the rule "{comment}" of the chain forward needs a twin with that comment for the other address family'


def main():
    os.chdir(sys.argv[1] if len(sys.argv) > 1 else Path(__file__).parents[2])
    rows = dict(re.findall(r'^\t\{\s*(?:\.name = )?"(\w+)"([^}]*)\}', Path(TABLE).read_text(), re.MULTILINE))
    return "\n".join([*check_cases(rows), *check_manual(rows), *check_families()]) or 0


if __name__ == "__main__":
    sys.exit(main())
