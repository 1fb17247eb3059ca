# SPDX-License-Identifier: GPL-2.0-or-later
"""overlap_pairs - the pairs of operations that overlap

A pair works on the network `other` and the containers x, y and z.  NAME holds its first operation, and NAME-reversed its second.
overlap-heddle-* attach with the command, and overlap-engine-* with engine.py.
"""
import dataclasses
import pathlib
from collections.abc import Callable

import networks

NETWORK = "other"
ENGINE = pathlib.Path(__file__).resolve().with_name("engine.py")
WIDE, NARROW = "--allow-egress 203.0.113.1,203.0.113.2,2001:db8:1::1,10.99.0.2", "--allow-egress 203.0.113.2"
NO_ICC = "-o icc=false"
RELOAD = "nft flush ruleset; heddle repair"


@dataclasses.dataclass(frozen=True)
class Pair:
    held: str
    other: str
    before: tuple[str, ...] = ()
    options: str = ""  # of the network
    is_alone: bool = False  # the host has no other network
    steps: str = ""  # a regular expression that selects the steps
    delay_s: float = 0  # the held operation is slow: it continues this long after the other one


PAIRS: dict[str, Pair] = {}

# Of a container, the last number of its addresses (0 for any), and a published port (0 for none).
Add = Callable[[str, int, int], str]


def add_by_heddle(container: str, number: int, port: int) -> str:
    fixed = ":ip={},ip6={}".format(*networks.addresses(NETWORK, number)) if number else ""
    return f"heddle attach --network {NETWORK}{fixed} {networks.publish(port) if port else ''} {container}"


def add_by_engine(container: str, number: int, port: int) -> str:
    fixed = "{}/24 {}/64".format(*networks.addresses(NETWORK, number)) if number else ""
    return f"{ENGINE} ADD {NETWORK} {container} {fixed} {port or ''}"


def update(options: str) -> str:
    return networks.update(NETWORK, options)


UPDATES = {"narrow": (WIDE, NARROW), "list": ("", NARROW), "unlist": (NARROW, "--allow-egress all"), "internal": ("", "--internal"), "icc": ("", NO_ICC)}


def list_symmetric_pairs(add: Add, delete: str) -> dict[str, Pair]:
    x, y = add("x", 20, 8090), add("y", 21, 8091)
    return {
        "add-add": Pair(add("x", 0, 8090), add("y", 0, 8091)),
        "add-add-on-host": Pair(x, y, options=NO_ICC, is_alone=True),
        "add-add-list": Pair(x, y, options=NARROW),
        "add-add-same-port": Pair(x, add("y", 21, 8090)),
        "add-add-same-address": Pair(x, add("y", 20, 8091), options=NARROW),
        "del-del": Pair(f"{delete} x", f"{delete} y", (x, y), NO_ICC),
    }


def list_pairs(add: Add, delete: str) -> dict[str, Pair]:
    x, y, z = add("x", 20, 8090), add("y", 21, 8091), add("z", 22, 0)
    delete_x, delete_y = f"{delete} x", f"{delete} y"
    dead = ("ip netns add dead", add("dead", 23, 8091), "ip -n dead link delete eth0", "ip netns delete dead")
    pairs = {
        "add-del": Pair(x, delete_y, (y,)),
        "add-del-icc": Pair(x, delete_y, (y,), NO_ICC),
        "add-del-lists": Pair(x, delete_y, (y,), f"{NARROW} --allow-ingress 203.0.113.2"),
        "add-del-internal": Pair(add("x", 20, 0), delete_y, (add("y", 21, 0),), "--internal"),
        "add-del-on-host": Pair(x, delete_y, (y,), is_alone=True),
        "add-del-overlay": Pair(x, delete_y, (y,), "--driver overlay"),
        "handover-port": Pair(x, delete_y, (add("y", 21, 8090), z)),
        "handover-address": Pair(x, delete_y, (add("y", 20, 8090), z), NO_ICC),
        "add-rm": Pair(x, f"heddle network rm {NETWORK}", (y, delete_y), NARROW),
    }
    for name, (options, change) in UPDATES.items():
        pairs[f"add-update-{name}"] = Pair(x, update(change), (z,), options)
        pairs[f"first-update-{name}"] = Pair(x, update(change), (), options)
        pairs[f"del-update-{name}"] = Pair(delete_x, update(change), (x, z), options)
    for name, command, before in (("repair", "heddle repair", (z,)), ("gc", "heddle gc", dead), ("reload", RELOAD, (z,))):
        pairs[f"add-{name}"] = Pair(x, command, before, NO_ICC)
        pairs[f"del-{name}"] = Pair(delete_x, command, (x, *before), NO_ICC)
    return pairs


def define(prefix: str, pairs: dict[str, Pair], is_symmetric: bool = False) -> None:
    for name, pair in pairs.items():
        PAIRS[f"overlap-{prefix}-{name}"] = pair
        # The repair of a healthy host changes nothing, so it has no step at which to hold it.
        if not is_symmetric and pair.other != "heddle repair":
            PAIRS[f"overlap-{prefix}-{name}-reversed"] = dataclasses.replace(pair, held=pair.other, other=pair.held)


for way, adder, deleter in (("heddle", add_by_heddle, "heddle detach"), ("engine", add_by_engine, f"{ENGINE} DEL {NETWORK}")):
    define(way, list_symmetric_pairs(adder, deleter), is_symmetric=True)
    define(way, list_pairs(adder, deleter))

RUNNING = (add_by_heddle("x", 20, 8090), add_by_heddle("z", 22, 0))
define("update", {
    "keys": Pair(update(NO_ICC), update(NARROW), RUNNING),
    "entries": Pair(update("--allow-egress-rm 203.0.113.1"), update("--allow-egress-rm 10.99.0.2"), RUNNING, WIDE),
    "undo": Pair(update("--internal"), update("--internal=false"), RUNNING),
    "repair": Pair(update(f"{NO_ICC} {NARROW}"), "heddle repair", RUNNING, WIDE),
})
# The result is cached after the watcher's second look at the update.
for title in ("icc", "internal", "list"):
    PAIRS[f"overlap-slow-add-update-{title}"] = dataclasses.replace(PAIRS[f"overlap-engine-add-update-{title}"], steps="plugins-done", delay_s=4)
