# SPDX-License-Identifier: GPL-2.0-or-later
"""harm - which connections a piece of advice names, and may therefore open"""
import re
from typing import NamedTuple

from advice import Advice, contains_address
from layout import ADDRESSES, Mapping
from traffic import Arrival, Reach

FIREWALL_RULE = re.compile(r"\baccept\b|ACCEPT|ufw ")
VXLAN_PORT, DNS_PORT = 4789, 53


class Opening(NamedTuple):
    """A connection that works only since the advice was followed."""
    reach: Reach
    arrival: Arrival
    client_addresses: list[str]
    server_addresses: list[str]
    client_networks: set[str]
    server_networks: set[str]
    was_healthy: bool  # it worked before the obstacles


def is_named_by_mapping(opening: Opening, advice: Advice, mapping: Mapping, old: list[Mapping]) -> bool:
    """A port leaves loopback only for a client on another machine, and only if the advice says so.  `old` has the earlier -p."""
    connection, question = opening.reach.connection, advice.question
    if (connection.port, connection.protocol) != (mapping.host_port, mapping.protocol):
        return opening.was_healthy  # starting a container also restores its interfaces and rules
    if connection.address == "127.0.0.1":
        return True
    if any(earlier.address == "127.0.0.1" for earlier in old):
        return question.client in ("lan", "inet") and advice.says_opening
    return question.address != "127.0.0.1" or bool(old)


def is_named_by_rule(opening: Opening, advice: Advice) -> bool:
    """A rule is for the source and the destination that the answer gives, and for one port.  One that only accepts replies lacks the source or the port."""
    (connection, server), arrival = opening.reach, opening.arrival
    if advice.has_word(VXLAN_PORT) or "heddle's own settings allow" in advice.text:
        return opening.was_healthy
    sources = [arrival.source, *opening.client_addresses]
    if ":" in connection.address and ":" not in arrival.source:  # heddle-ports relays it, from the gateway's address
        sources.append(opening.server_addresses[0].rpartition(".")[0] + ".1")
    source, destination = advice.get_admitted()
    has_source = connection.client == advice.question.client or source in ("any source", *opening.client_networks) or contains_address(source, sources)
    if has_source and connection.is_by_name and advice.has_word(DNS_PORT):
        return opening.was_healthy
    if server not in advice.question.servers and destination not in opening.server_networks and not contains_address(destination, opening.server_addresses):
        return False
    has_port = advice.has_word(connection.protocol) and (advice.has_word(connection.port) or advice.has_word(arrival.port))
    if re.search(r"dport|ufw ", advice.fix):
        return has_source and has_port
    return has_port if "sport" in advice.fix else has_source


def is_named_by_list(opening: Opening, advice: Advice, direction: str) -> bool:
    """An entry of an allow-list is for all containers of its network."""
    connection = opening.reach.connection
    network, port = advice.fix.split()[-1], re.search(r":(\d+)(/udp)? \S+$", advice.fix.replace("'", ""))
    if port and int(port[1]) not in (connection.port, opening.arrival.port):
        return False
    if direction == "ingress":
        return network in opening.server_networks and (connection.client == advice.question.client or advice.has_address(opening.client_addresses))
    if network not in opening.client_networks:
        return False
    if advice.has_word("host"):
        return connection.address in ADDRESSES["host"]
    return advice.has_address(opening.server_addresses if connection.is_by_name else [connection.current_address, *opening.server_addresses])


def is_named(opening: Opening, advice: Advice) -> bool:
    """For advice without a -p."""
    connection, server = opening.reach
    if FIREWALL_RULE.search(advice.fix):
        return is_named_by_rule(opening, advice)
    # A repair, a route or a sysctl restores what the networks' settings allow, and so does each command that changes a network.
    if opening.was_healthy:
        return True
    if not advice.says_opening and connection != advice.question:
        return False
    allow_list = re.search(r"--allow-(ingress|egress)", advice.fix)
    if allow_list:
        return is_named_by_list(opening, advice, allow_list[1])
    if "relay=auto" in advice.fix:
        return ":" in connection.address and advice.fix.split()[-1] in opening.server_networks
    if "host-access" in advice.fix:
        return advice.fix.split()[-1] in opening.client_networks | opening.server_networks
    if "heddle-shim" in advice.fix:
        ends = (connection.client, opening.client_addresses), (server, opening.server_addresses)
        return any(end != "host" and advice.has_address(addresses) for end, addresses in ends)
    return advice.fix.startswith("heddle network connect") and advice.fix.split()[-1] in (connection.client, server)
