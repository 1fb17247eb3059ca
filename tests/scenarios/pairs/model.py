# SPDX-License-Identifier: GPL-2.0-or-later
"""model - what the manual promises for a row

Each check has a name, an expectation and a probe.  The expectation is True if the probe must work, False if it must fail, and None where
the manual promises neither.  Change an expectation only together with the page that it follows.  If heddle does something else, that is
a fault, and belongs in faults.txt.

Sources: heddle-network(8), heddle-network-create(8), heddle-network-update(8), heddle-attach(8),
docs/names.md, docs/allow-lists.md and docs/security.md.
"""
import ipaddress
import itertools

from bed import (FAR, HOST_ACCESS, HOST_NAMES_PORT, HOST_NAMES_SERVER, HOST_PORT, LAN_NAME, NAMELESS, OWN_NAME_SERVER,
                 PRIVATE_PORT, ROUTER, ROUTER_PORT, SPARE, UPLINK, VM)
from factors import OFF, engines_of
from probes import Echo, Fact, Lookup, MissingName

BULK, FRAGMENTED = 100_000, 3000  # bytes: many full TCP segments, and a datagram above the MTU

labels = (f"q{number}" for number in itertools.count())


class Model:
    def __init__(self, scenario):
        """The scenario's event has happened, and its settings are those that hold now."""
        self.scenario, self.bed, self.app, self.peer = scenario, scenario.bed, scenario.app, scenario.peer
        self.settings = scenario.settings
        self.families = scenario.families
        self.addresses = {container: container.addresses(scenario.first.subnets) for container in (self.app, self.peer)}

        self.is_macvlan = self.settings["kind"] == "macvlan"
        self.is_internal = self.has("internal")
        self.is_masqueraded = not (self.is_macvlan or self.has("masq") or self.settings["gateway"] == "routed")
        self.has_dns = not self.is_macvlan and not self.has("dns")
        # In audit mode the lists block nothing.
        self.egress = OFF if self.has("audit") else self.settings["egress"].removeprefix("lan-")
        self.lists_lan_name = self.settings["egress"] == "lan-name"
        self.has_ingress_list = self.has("ingress") and not self.has("audit")
        # The far client arrives by the interface that ingress=dev lists.
        self.refuses_far_client = self.has_ingress_list and self.settings["ingress"] != "dev"

    def has(self, factor):
        return self.settings[factor] != OFF

    def has_other_way_out(self, container):
        return container is self.app and self.settings["second"] in ("bridge", "macvlan", "dockers")

    def checks(self):
        """Yields each check as (name, expectation, probe)."""
        for who, container, other in ("app", self.app, self.peer), ("peer", self.peer, self.app):
            yield f"{who}-families", True, Fact("the list of families", sorted(self.addresses[container]), self.families)
            for family in self.addresses[container].keys() & self.addresses[other].keys():
                for name, expected, probe in itertools.chain(self.interface(container, family), self.neighbour(container, other, family),
                                                             self.outbound(container, family), self.inbound(container, family),
                                                             self.name_on_host(container, family)):
                    yield f"{who}-{name}{family}", expected, probe
        if self.scenario.third:
            for family, address in self.scenario.third.addresses(self.scenario.first.subnets).items():
                yield f"app-to-third{family}", not self.has("icc"), Echo(self.app.netns, address.ip, PRIVATE_PORT)
        if self.settings["second"] in ("macvlan", "dockers"):
            for family, address in self.app.addresses(self.scenario.second.subnets).items():
                yield f"second-macvlan{family}", True, Echo(self.bed.router, address.ip, PRIVATE_PORT, source=FAR[family])
        if self.settings["bridge"] == "vms":
            for family in self.families:
                yield from self.bystanders(family)
        if self.has("publish"):
            if self.settings["engine"] == "attach" and self.settings["event"] == "leave":
                is_named = self.settings["publish"] + "->" in self.scenario.warnings
                yield "port-warning", True, Fact("disconnect's naming the port", is_named, self.has_port_left())
            for family, protocol in itertools.product(self.families, ("tcp", "udp")):
                for name, expected, probe in self.published_port(family, protocol):
                    yield f"port-{name}-{protocol}{family}", expected, probe

    def bystanders(self, family):
        """docs/lan.md: a network on the host's bridge restricts only its own containers."""
        yield f"stranger-to-vm{family}", True, Echo(self.bed.stranger.netns, VM[family], PRIVATE_PORT)
        # Docker's FORWARD policy drops the VM's packets, with or without heddle.
        yield f"vm-to-far{family}", "docker" not in engines_of(self.settings) or None, Echo(self.bed.vm, FAR[family], ROUTER_PORT)

    def interface(self, container, family):
        address = self.addresses[container][family]
        if self.settings["kind"] != "overlay" or self.has("mtu"):
            yield "mtu", True, Fact("the MTU", address.mtu, 1300 if self.has("mtu") else 1500)
        yield from self.addressing(container, family)
        if self.has("prefix") and self.settings["engine"] != "podman":
            yield "prefix", True, Fact("the interface's prefix", address.interface[:3], "lan")
        if self.has("link_local"):
            # heddle-network-create(8): dockerd disables IPv6 on an interface without an IPv6 address.
            is_promised = self.settings["engine"] != "docker" or 6 in self.families
            yield "link-local", is_promised or None, Fact("having a link-local address", address.has_link_local, True)

    def addressing(self, container, family):
        """--ip-range, --gateway and --aux-address.  outbound() finds a default route that is missing."""
        ip, plan, aux = ipaddress.ip_address(self.addresses[container][family].ip), self.scenario.plan_addresses(family), self.settings["aux"]
        if self.has("range") and not (self.scenario.third and ip == plan["fixed"]):
            yield "range", True, Fact(f"{ip} in --ip-range", ip in plan["range"], True)
        if self.has("aux"):
            yield "reserved", True, Fact(f"{ip} being reserved", ip in (plan["reserved"] if aux == "reserved" else [plan["router"]]), False)
        if not self.has("gateway_ip") and aux != "router":
            return
        defaults, others = container.next_hops(self.scenario.first.subnets[family])
        # heddle-network-create(8): an overlay only reserves the address, and DNS queries go to the bridge.
        has_router = aux == "router" and self.settings["kind"] != "overlay"
        if has_router or self.has("gateway_ip"):
            gateway = plan["router" if has_router else "gateway"]
            yield "default-route", True, Fact(f"the list of default gateways other than {gateway}", sorted(map(str, defaults - {gateway})), [])
        if aux == "router":
            yield "not-by-router", True, Fact("another route's using the router", plan["router"] in (others if has_router else others | defaults), False)

    def neighbour(self, container, other, family):
        address = self.addresses[other][family].ip
        yield "neighbour-name", self.has_dns or None, Lookup(container.netns, container.name_servers(), other.name, address)
        yield "neighbour-tcp", self.settings["icc"] != "no", Echo(container.netns, address, PRIVATE_PORT, "tcp", BULK)
        yield "neighbour-udp", self.settings["icc"] != "no", Echo(container.netns, address, PRIVATE_PORT, "udp", FRAGMENTED)

    def name_on_host(self, container, family):
        if not self.has("host_names"):
            return
        name, address = f"{container.name}.{self.scenario.first.name}.heddle.internal", self.addresses[container][family].ip
        # A macvlan network has no zone file.
        kind = Lookup if self.has_dns else MissingName
        lookup = kind(self.bed.host, [HOST_NAMES_SERVER], name, address, port=HOST_NAMES_PORT)
        yield "name-on-host", True, lookup
        if self.has_dns:
            yield "by-name-from-host", not self.has_ingress_list or None, Echo(self.bed.host, address, PRIVATE_PORT, lookup=lookup)
        stranger = self.bed.stranger
        yield "name-hidden", True, MissingName(stranger.netns, stranger.name_servers(), name, address)

    def gets_out(self, container, *lists):
        """The expectation for a destination that these egress lists allow."""
        if not self.has_other_way_out(container):
            return not self.is_internal and self.egress in (OFF, *lists)
        # A list does not restrict the other network, but its own may have the default route.
        return self.is_internal or self.egress == OFF or None

    def lookup_outside(self, container, family, domain):
        # A network that forwards nothing does not lend its servers to the container's other network.
        is_lent = not (self.has_other_way_out(container) and (self.is_internal or self.egress in ("none", "name")))
        upstream = set(ROUTER.values()) if not self.has("servers") else {OWN_NAME_SERVER} if is_lent else None
        return Lookup(container.netns, container.name_servers(), f"{next(labels)}.{domain}", FAR[family], upstream)

    def queries_lan_itself(self, container):
        """`internet` does not include a name server on the LAN.  Otherwise this host forwards the queries."""
        if container.tool != "docker":
            # A second network with DNS gives the container heddle's server, which forwards what either network allows.
            return not self.has_dns and set(container.name_servers()) <= set(ROUTER.values())
        return container is self.app and self.has("resolver") and not self.has("servers")

    def has_lost_name_servers(self, container) -> bool:
        """docs/podman.md: Podman removes the servers of the last network with DNS, and does not add the host's."""
        has_left_dns = self.settings["event"] == "leave" and self.scenario.row["second"] in ("bridge", "internal")
        return self.settings["engine"] == "podman" and container is self.app and has_left_dns and not self.has_dns

    def source_address(self, container, family):
        if container.host != "a" or self.has_other_way_out(container):
            return None
        if not self.is_masqueraded:
            return self.addresses[container][family].ip
        return SPARE[family] if self.has("outbound") and family == self.families[0] else UPLINK[family]

    def outbound(self, container, family):
        # Without masquerading, replies to host b's container enter by host a.  docs/cluster.md rules that out with any list.
        is_asymmetric = container.host != "a" and self.has("masq")
        has_list = self.has("egress") or self.has("ingress")
        loses_udp = has_list or "docker" in engines_of(self.settings)  # docs/cluster.md: to Docker's FORWARD policy

        def connects(*lists):
            expected = self.gets_out(container, *lists)
            return None if expected and is_asymmetric and has_list else expected

        def resolves(*lists):
            if self.has_lost_name_servers(container):
                return False
            expected = self.gets_out(container, *(() if self.queries_lan_itself(container) and self.egress == "internet" else lists))
            return None if expected and is_asymmetric and loses_udp and not self.has_dns else expected

        netns = container.netns
        lookup = self.lookup_outside(container, family, "example.com") if self.egress == "name" else None
        yield "listed-name", resolves("internet", "name"), self.lookup_outside(container, family, "example.com")
        yield "unlisted-name", resolves("internet"), self.lookup_outside(container, family, "example.org")
        yield "listed-server", connects("internet", "name"), Echo(netns, FAR[family], ROUTER_PORT, size=BULK, lookup=lookup,
                                                                  seen_as=self.source_address(container, family))
        yield "unlisted-server", connects("internet"), Echo(netns, NAMELESS[family], ROUTER_PORT)
        if self.lists_lan_name:
            lookup = Lookup(netns, container.name_servers(), LAN_NAME, ROUTER[family])
            yield "lan-name", connects("name"), Echo(netns, ROUTER[family], ROUTER_PORT, lookup=lookup)
        else:
            yield "lan", connects(), Echo(netns, ROUTER[family], ROUTER_PORT)
        # An internal network reaches the host, but has no route to this address.
        if container.host == "a" and not (self.is_macvlan or self.is_internal or self.has_other_way_out(container)):
            yield "host", self.egress == OFF, Echo(netns, UPLINK[family], HOST_PORT)

    def host_access(self, container, family):
        address, is_on = self.addresses[container][family].ip, self.has("access")
        yield "from-host-tcp", is_on, Echo(self.bed.host, address, PRIVATE_PORT, "tcp", BULK)
        if is_on:
            yield "from-host-udp", True, Echo(self.bed.host, address, PRIVATE_PORT, "udp", FRAGMENTED)
            yield "to-host", True, Echo(container.netns, HOST_ACCESS[family], HOST_PORT, seen_as=address)
            yield "lan-to-host", False, Echo(self.bed.router, HOST_ACCESS[family], HOST_PORT)
            forwards = self.settings["access"] == "forward"
            yield "from-bridge", forwards, Echo(self.bed.stranger.netns, address, PRIVATE_PORT, "tcp", BULK, seen_as=HOST_ACCESS[family])

    def inbound(self, container, family):
        """Connections to an unpublished port."""
        address = self.addresses[container][family].ip
        is_unprotected = self.settings["gateway"] == "open"
        is_closed = self.is_internal or self.has_ingress_list

        # "Overlays without masquerading" in docs/cluster.md.  The router's route names host a.
        is_behind_other_node = container.host != "a" and self.has("masq") and self.has_ingress_list
        if (is_unprotected or is_behind_other_node) and not (self.is_internal or self.refuses_far_client):
            # heddle-firewall(8): "if the host's other rules allow it".  Docker's FORWARD policy does not.
            from_far = "docker" not in engines_of(self.settings) or None
        else:
            from_far = self.is_macvlan
        yield "from-far", from_far, Echo(self.bed.router, address, PRIVATE_PORT, source=FAR[family])

        if self.is_macvlan:
            yield from self.host_access(container, family)

        if self.is_macvlan or is_unprotected:
            from_stranger = None
        else:
            from_stranger = self.settings["isolate"] == "no" and not is_closed and not self.has("icc")
        yield "from-stranger", from_stranger, Echo(self.bed.stranger.netns, address, PRIVATE_PORT)

    def has_port_left(self):
        """heddle attach publishes on the last network that can, and disconnect closes that network's ports."""
        row = self.scenario.row
        return ((row["engine"], row["event"], row["second"]) == ("attach", "leave", "bridge")
                and (row["order"] == "last" or self.is_macvlan or self.is_internal))

    def published_port(self, family, protocol):
        # With a second bridge, either network may have the port.
        is_alone, is_bound = self.settings["second"] != "bridge", self.has("binding")
        works = not (self.is_macvlan or self.is_internal or self.has_port_left()) or not is_alone
        host = SPARE[family] if is_bound else UPLINK[family]
        if is_bound and family != self.families[0]:
            return

        def echo(netns, address, source=None):
            return Echo(netns, address, int(self.settings["publish"]), protocol, BULK if protocol == "tcp" else 1000, source)

        yield "from-lan", works, echo(self.bed.router, host, ROUTER[family])
        yield "from-far", (False if is_alone else None) if self.refuses_far_client else works, echo(self.bed.router, host, FAR[family])
        # docs/networks.md: the host keeps the ports of a network that has become internal, until the container restarts.
        from_host = works or (None if self.is_internal and self.scenario.row["event"] == "update" else False)
        yield "from-host", from_host, echo(self.bed.host, host)
        if self.has("access") and not is_alone and works:
            yield "by-host-access", self.settings["access"] == "forward" or None, echo(self.peer.netns, HOST_ACCESS[family])
            yield "lan-by-host-access", False, echo(self.bed.router, HOST_ACCESS[family], ROUTER[family])
        from_stranger = False if self.has_ingress_list and is_alone else works and not self.has_ingress_list or None
        yield "from-stranger", from_stranger, echo(self.bed.stranger.netns, host)
        if works and self.settings["kind"] == "bridge" and not self.is_internal and self.egress == OFF:
            # ip-masq in heddle-network-create(8): replies to an unmasqueraded neighbour bypass the NAT of another network's port.
            yield "from-neighbour", is_alone or self.is_masqueraded and not self.has_ingress_list or None, echo(self.peer.netns, host)
        if family == 4 and not is_bound:
            yield "at-loopback", from_host, echo(self.bed.host, "127.0.0.1")
        if is_bound and is_alone:
            yield "at-other-address", False, echo(self.bed.router, UPLINK[family], ROUTER[family])
        if self.families == [4] and is_alone and not is_bound:
            # The default relays only to Docker's containers, and depends on the host's forward rules.
            is_wanted = self.settings["relay"] == "force" or not self.has("relay") and self.settings["engine"] == "docker"
            is_off = self.has_ingress_list or not is_wanted or not works
            yield "relayed", False if is_off else self.has("relay") or None, echo(self.bed.router, UPLINK[6], FAR[6])


def is_documented(finding, settings):
    """Whether the manual lets doctor report this about a host that works."""
    if finding["severity"] == "note":
        return True
    # Beside br_netfilter or Docker's rules, fastpath=true stays off.
    return finding["check"] == "fastpath" and settings["fastpath"] == "yes" and "set fastpath to force" in finding["fix"]
