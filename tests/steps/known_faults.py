# SPDX-License-Identifier: GPL-2.0-or-later
"""known_faults - the exceptions that the stepper accepts.  An operation fails if one that is listed for it does not occur."""
import re
from typing import NamedTuple

from oracle import Fault


class KnownFault(NamedTuple):
    operations: str  # a regular expression for the whole name
    verdict: str
    subjects: str  # a regular expression for the beginning of the subject
    reason: str
    is_certain: bool = True  # False: it occurs only in some runs

    def covers(self, fault: Fault) -> bool:
        return fault.verdict == self.verdict and bool(re.match(self.subjects, fault.subject))


UNMASQUERADED = r"[cegp][12]>.* from (10\.\d\.0\.|fd10:\d::)1[12]$"

PLANTED = "planted, to show that the stepper finds it"
RULES_LATER = "the interface works for a moment without its rules; see docs/security.md"
MASQUERADING_LATER = "masquerading returns for one container after another, and an answered flow keeps its source"
PORT_WITHOUT_BRIDGE = "a port of a deleted bridge answers ARP for the gateway until its repair"
ADD_DURING_RM = "network rm cannot exclude an engine that has read the conflist, so both succeed"
NAMES_CUT_OFF = "DEL cuts the interface off while the container's route to the name server still uses it; see heddle-firewall(8)"

KNOWN_FAULTS = [
    KnownFault("written-(chained/(add|del)|(ptp|tuning-mac)/add)", "OPEN", r"(lan|far|outside)>x udp", RULES_LATER),
    KnownFault("written-(chained/del|(ptp|tuning-mac)/add)", "SOURCE", "x>", RULES_LATER),
    KnownFault("written-(chained|ptp|tuning-mac)/add", "STUCK", r"x>|(lan|far|outside)>x ", RULES_LATER),
    KnownFault("repair-flush/repair|update-internal(/back|-to-lists/there)", "SOURCE", UNMASQUERADED, MASQUERADING_LATER),
    # `outside` does not answer such a flow, so heddle must end it.
    KnownFault("repair-(flush|inet-table)/repair|update-internal/back", "STUCK", r"(?!\w+>outside )" + UNMASQUERADED, MASQUERADING_LATER),
    KnownFault("repair-bridge-icc/repair", "SOURCE", UNMASQUERADED, PORT_WITHOUT_BRIDGE, is_certain=False),
    KnownFault("repair-bridge-icc/repair", "STUCK", r"(?!\w+>outside )" + UNMASQUERADED, PORT_WITHOUT_BRIDGE, is_certain=False),
    KnownFault("overlap-engine-add-rm-reversed", "LASTS", "zz-heddle-other.conflist exists: no longer", ADD_DURING_RM),
    KnownFault("second-plain-internal/del", "LOST", "x>outside dns", NAMES_CUT_OFF),
    KnownFault("control/faults", "OPEN", r"\w+>p1 udp", PLANTED),
    KnownFault("control/faults", "LOST", r"\w+>p1 tcp 10.99.0.1 port 8080", PLANTED),
    KnownFault("control/faults", "TCP", "lan>p1 10.99.0.1 port 8080 stalls", PLANTED),
    KnownFault("control/faults", "SOURCE", "p1>outside udp 203.0.113.2 from 172.30.0.1", PLANTED),
    KnownFault("control/faults", "STUCK", r"p1>outside flow 203.0.113.2 from 172.30.0.1|\w+>p1 flow (10.1.0.|fd10:1::)11 ", PLANTED),
    KnownFault("control/faults", "END", r"(lan>|\w+>\w+ \w+ 10.99.0.2 )", PLANTED),
]


def find(operation: str) -> list[KnownFault]:
    return [each for each in KNOWN_FAULTS if re.fullmatch(each.operations, operation)]
