# SPDX-License-Identifier: GPL-2.0-or-later
"""firewall_cases - the paths, cases and exceptions that firewall_keys.py tests

The network under test has the containers `app` and `peer`.  `open` and `apart` are containers of two other networks, with the
policies "open" and "same-bridge".  `outside` is a machine at the host's uplink, and `vm` one on the LAN bridge.  `forged` is `peer`
with addresses that it has added itself, and `behind` an address that the host routes through `app`.
"""
from typing import NamedTuple

ADDRESSES = {"app": "10.75.0.10", "peer": "10.75.0.11", "forged": "10.75.0.99", "vm": "10.75.0.50", "host": "10.75.0.1",
             "open": "10.76.0.10", "apart": "10.77.0.10", "behind": "10.78.0.10", "outside": "203.0.113.2"}

# Each path is "CLIENT SERVER WAY", and is tried with TCP and UDP.  "direct" leads to the server's own address.  "published" leads
# to its published port on the host, which IPv4 clients reach by DNAT, and IPv6 clients through the relay.
PATHS = [
    *(f"{client} app {way}" for client in ("peer", "open", "apart", "outside", "vm") for way in ("direct", "published")),
    *(f"app {server} {way}" for server in ("peer", "open", "apart") for way in ("direct", "published")),
    "app app published", "app outside direct", "app vm direct", "app host direct", "host app direct", "outside behind direct",
]


class Case(NamedTuple):
    """An edit of one key that forbids connections."""
    key: str
    value: object  # None removes the key
    forbids: str  # a path that works before the edit, and not after it; it need not be in PATHS
    before: dict = {}  # the object "firewall" before the edit
    port: int = 80  # the servers' port on all paths
    needs_br_netfilter: bool = False  # the module, whatever its sysctls are
    variant: str = ""  # tells the cases of one key apart

    @property
    def name(self):
        return f"{self.key}/{self.variant}" if self.variant else self.key


SAME_BRIDGE = {"ingressPolicy": "same-bridge"}
ISOLATED = {"ingressPolicy": "isolated"}
TO_NETWORK = [{"to": "network"}]
FROM_NETWORK = [{"from": "network"}]
ACL = [{"cidr": "10.76.0.0/24", "protocol": "tcp", "port": 80}, {"cidr": "10.77.0.0/24", "protocol": "udp", "port": 81}]
OWN_SUBNET = [{"cidr": "10.75.0.0/24"}]

CASES = [
    Case("ingressPolicy", "same-bridge", "apart app direct", variant="same-bridge"),
    Case("ingressPolicy", "isolated", "peer app direct", before=SAME_BRIDGE, variant="isolated"),
    Case("unpublished", "closed", "outside app direct"),
    Case("internal", True, "app outside direct"),
    Case("strict", True, "open app direct", before=SAME_BRIDGE),
    Case("hairpin", None, "peer app published", before=ISOLATED | {"hairpin": True}),
    Case("iccExcept", ["10.75.0.12"], "peer app direct", before=ISOLATED | {"iccExcept": [ADDRESSES["app"]]}),
    Case("blockRoutedExcept", OWN_SUBNET, "outside behind direct"),
    Case("egress", TO_NETWORK, "app outside direct", variant="allow-list"),
    Case("ingress", FROM_NETWORK, "outside app published", variant="allow-list"),
    Case("allowMode", "enforce", "app outside direct", before={"allowMode": "audit", "egress": TO_NETWORK, "ingress": FROM_NETWORK}),
    Case("spoofchk", True, "forged app published"),
    Case("egress", ACL, "app outside direct", needs_br_netfilter=True, variant="acl"),
    Case("ingress", ACL, "outside app published", needs_br_netfilter=True, variant="acl"),
]

# The keys that forbid no connection, and so have no case.
NOT_RESTRICTING = {
    "backend": "selects how the other keys are enforced",
    "fastpath": "speeds up connections that the rules have accepted",
    "firewalldZone": "names a zone, whose rules are the administrator's",
    "iptablesAdminChainName": "names a chain, whose rules are the administrator's",
    "markBit": "selects the mark of accepted packets",
    "routedSources": "accepts packets that are otherwise left to the host's firewall",
}


# What differs on purpose: regular expressions for the start of a line that firewall_keys.py would print.
EXCEPTIONS = [
    # These keys close a routed subnet only to new connections.
    r"\w+ (blockRoutedExcept|ingressPolicy/same-bridge|unpublished): outside behind direct \w+: the open connection",
    # The container has opened it from a link-local address, and connections are found by the network's subnets.
    r"own (egress/allow-list|allowMode): app \w+ published \w+ relayed: the open connection survives",
    # A container keeps its anti-spoofing until it restarts, also that which iccExcept implies.
    r"\w+ spoofchk: (running containers do not follow|.*(forged|behind) .* after the key's removal)",
    r"\w+ iccExcept: outside behind .* after the key's removal",
    # On a bridge with other machines, iccExcept exempts no container.
    r"lan iccExcept: peer app direct \w+: fails before the edit",
    # An allow-list needs a bridge that heddle creates.
    r"lan (\w+/allow-list|allowMode): refused: .*heddle did not create it",
    # The rules drop this connection's packets.  Only the fast path would bypass them, and internal networks never use it.
    r"\w+ internal: outside behind direct \w+: the open connection keeps its conntrack entry",
    # The iptables backend does not support the key.
    r"iptables unpublished: .* is not forbidden",
]
