# SPDX-License-Identifier: GPL-2.0-or-later
"""wire - count the frames on the underlay that have a network's payload in plain text

A payload repeats one byte, which stands for its network and its path.  So a rule finds it at a fixed offset behind any headers, and no
capture is needed.  The paths are:

	overlay	between containers, or to a VIP; counted in every frame
	mesh	to a service's published port and back; counted between hosts, since nothing encrypts an outside client's own hop
	other	not counted
"""
import json

PATHS = ("overlay", "mesh")
WORLD_MAC = "02:00:00:00:00:fe"
OFFSET, LENGTH = 192, 16  # bytes.  TCP in VXLAN, both over IPv6, has 156 bytes of headers
NETWORK_MAX = 31


def mark(net, path):
    return bytes([{"overlay": 0x80, "mesh": 0xa0, "other": 0xc0}[path] + net.number])


async def start_counting(cluster):
    def counters(path):
        return " ".join(f'@ll,{OFFSET * 8},{LENGTH * 8} 0x{(mark(net, path) * LENGTH).hex()} counter comment "{net.name} {path}";'
                        for net in cluster.nets)

    rules = f"{counters('overlay')} ether saddr {WORLD_MAC} accept; ether daddr {WORLD_MAC} accept; {counters('mesh')}"
    await cluster.on("underlay", f"nft 'table bridge wire {{ chain count {{ type filter hook prerouting priority 0; {rules} }}; }}'")


async def count(cluster):
    """Returns the frames so far, by network name and path."""
    listing = json.loads(await cluster.on("underlay", "nft --json list table bridge wire"))["nftables"]
    rules = [entry["rule"] for entry in listing if "comment" in entry.get("rule", ())]
    return {tuple(rule["comment"].split()): rule["expr"][-1]["counter"]["packets"] for rule in rules}
