# SPDX-License-Identifier: GPL-2.0-or-later
"""twin_configs - configs made by chance, for twins.py

	conflist, runtime = made(7)

The keys are those that Debian's package of the reference knows, as far as this kernel has
their drivers.  The same seed makes the same config.
"""
import random

FLAG = [True, False]
ASKED = "10.81.0.25"
MAC = "02:00:5e:10:00:07"


class Made:
    """One config: its plugins, and what a runtime asks for with them."""

    def __init__(self, seed):
        self.rng = random.Random(seed)
        self.runtime = {}
        self.kind = self.rng.choice(["bridge"] * 4 + ["ptp"] * 2 + ["macvlan", "host-device"])
        self.ipam = self.static() if self.chance(0.25) else self.host_local()
        self.plugins = [self.main()]
        for add in (self.tuning, self.portmap, self.firewall, self.bandwidth, self.sbr):
            add()
        self.ask()

    def chance(self, share):
        return self.rng.random() < share

    def some(self, **keys):
        return {k: self.rng.choice(v) for k, v in keys.items() if self.chance(0.4)}

    # ---- addresses

    def host_local(self):
        first, both = {"subnet": "10.81.0.0/24"}, self.chance(0.5)
        if self.chance(0.3):
            first.update(rangeStart="10.81.0.20", rangeEnd="10.81.0.30", gateway="10.81.0.254")
        ipam = {"type": "host-local"}
        if self.chance(0.2):
            ipam.update(first)  # the form before there were several ranges
            both = False
        else:
            ipam["ranges"] = [[first] + ([{"subnet": "10.82.0.0/24"}] if self.chance(0.2) else [])]
            ipam["ranges"] += [[{"subnet": "fd00:81::/64"}]] if both else []
        if self.chance(0.6):
            ipam["routes"] = [{"dst": "0.0.0.0/0"}] + ([{"dst": "::/0"}] if both else [])
            ipam["routes"] += [{"dst": "198.51.100.0/24", "gw": "10.81.0.9"}] if self.chance(0.3) else []
        return ipam

    def static(self):
        ipam = {"type": "static", "addresses": [{"address": "10.81.0.9/24", "gateway": "10.81.0.1"}],
                "routes": [{"dst": "198.51.100.0/24"}]}
        if self.chance(0.3):
            ipam["addresses"].append({"address": "fd00:81::9/64", "gateway": "fd00:81::1"})
        return ipam

    # ---- plugins

    def main(self):
        keys = {
            "bridge": lambda: dict({"bridge": "twin0"}, **self.some(
                isGateway=FLAG, isDefaultGateway=FLAG, ipMasq=FLAG, mtu=[1280, 1400, 0], hairpinMode=FLAG,
                promiscMode=FLAG, forceAddress=FLAG, enabledad=FLAG, macspoofchk=FLAG)),
            "ptp": lambda: self.some(ipMasq=FLAG, mtu=[1280, 1400]),
            "macvlan": lambda: self.some(master=["up0"], mode=["bridge", "private", "vepa", "passthru"], mtu=[1280, 1400]),
            "host-device": lambda: {"device": "card0"},
        }[self.kind]()
        if keys.get("isDefaultGateway"):
            # With a default route of IPAM's beside it the reference fails.
            self.ipam.pop("routes", None)
        keys.update(self.some(dns=[{"nameservers": ["192.0.2.99"], "search": ["a.example"], "options": ["ndots:2"]},
                                   {"nameservers": []}, {}]))
        return dict(keys, type=self.kind, ipam=self.ipam)

    def tuning(self):
        if self.chance(0.4):
            keys = self.some(mtu=[1300], promisc=[True], allmulti=[True], mac=[MAC],
                             sysctl=[{"net.core.somaxconn": "500"}, {"net.ipv4.conf.IFNAME.arp_filter": "1"}])
            self.plugins.append(dict(keys, type="tuning"))

    def portmap(self):
        if self.kind not in ("bridge", "ptp") or not self.chance(0.5):
            return
        # twins.py drops masqAll if the installed reference does not have the key.
        keys = self.some(snat=FLAG, markMasqBit=[5], conditionsV4=[["-s", "192.0.2.0/24"], ["!", "-s", "192.0.2.0/24"]],
                         **({"masqAll": FLAG} if self.kind == "bridge" else {}))
        self.plugins.append(dict(keys, type="portmap", capabilities={"portMappings": True}))
        port = {"hostPort": 8080, "containerPort": 80, "protocol": "tcp"}
        self.runtime["portMappings"] = [dict(port, **self.some(hostIP=["192.0.2.10", "0.0.0.0"]))]
        if self.chance(0.3):
            self.runtime["portMappings"].append(dict(port, hostPort=8081))

    def firewall(self):
        if self.kind == "bridge" and self.chance(0.3):
            self.plugins.append(dict(self.some(ingressPolicy=["open", "same-bridge"], backend=["iptables"]), type="firewall"))

    def bandwidth(self):
        if self.kind in ("bridge", "ptp") and self.chance(0.2):
            rate = {"ingressRate": 80000000, "ingressBurst": 8000000}
            if self.chance(0.3):
                rate.update(egressRate=80000000, egressBurst=8000000)
            self.plugins.append(dict(rate, type="bandwidth"))

    def sbr(self):
        if self.chance(0.1):
            self.plugins.append({"type": "sbr"})

    # ---- the runtime

    def ask(self):
        """An address, by one of three ways, and a MAC address."""
        first = self.plugins[0]
        if self.ipam["type"] == "host-local" and self.chance(0.3):
            method = self.rng.choice(["ips", "args", "CNI_ARGS"])
            if method == "ips":
                first["capabilities"] = {"ips": True}
                self.runtime["ips"] = [ASKED]
            elif method == "args":
                first["args"] = {"cni": {"ips": [ASKED]}}
            else:
                self.runtime["CNI_ARGS"] = f"IgnoreUnknown=1;IP={ASKED}"
        if self.kind == "bridge" and self.chance(0.2):
            first.setdefault("capabilities", {})["mac"] = True
            self.runtime["mac"] = MAC


def made(seed):
    """A config, and what a runtime asks for with it."""
    one = Made(seed)
    versions = ["0.4.0", "1.0.0"]
    if "firewall" not in {p["type"] for p in one.plugins}:
        versions.append("0.3.1")  # which the reference's firewall does not speak
    return {"cniVersion": one.rng.choice(versions), "name": f"twin-{seed}", "plugins": one.plugins}, one.runtime
