# SPDX-License-Identifier: GPL-2.0-or-later
"""lasting - what a reboot and a container's restart leave of the commands that `heddle why` has suggested"""
import re
from collections.abc import Collection

from advice import Advice, is_runnable
from layout import Container
from shell import run_in_bed, run_on

FIREWALL_COMMAND = re.compile(r"\b(nft|ip6?tables|ufw)\b")
KERNEL_SETTING = re.compile(r"sysctl -w|\bip +(-[46] +)?(rule|route|link|address) (add|replace)")
INSIDE = re.compile(r"(?:ip netns exec |nsenter --net=\S*/)([\w-]+)")


def get_place(advice: Advice) -> str:
    """Returns the container or the host whose network namespace the command changes."""
    inside = INSIDE.match(advice.fix)
    return inside[1] if inside else advice.host


def changes_firewall(advice: Advice) -> bool:
    return is_runnable(advice.fix) and bool(FIREWALL_COMMAND.search(advice.fix))


def must_keep_running(container: Container, followed: list[Advice]) -> bool:
    """Returns whether an answer has said that its command ends with this container, or with its address."""
    listing = run_on("host", "nsenter", f"--net=/run/netns/{container.name}", "ip", "-o", "address", "show", "scope", "global").stdout
    addresses = {*container.current_addresses, *re.findall(r"inet6? ([^/]+)", listing)}  # also those on its further networks
    own_address = re.compile("|".join(rf"\b{re.escape(address)}\b" for address in addresses))
    return any(advice.ends_with_restart and (get_place(advice) == container.name or own_address.search(advice.fix)) for advice in followed)


def is_lost_unannounced(advice: Advice) -> bool:
    """The hosts are never rebooted, so a route or a sysctl is judged by its command, which saves nothing."""
    return bool(KERNEL_SETTING.search(advice.fix)) and not advice.ends_with_reboot and get_place(advice) == advice.host


class Firewalls:
    """The firewalls that advice has changed, each saved before its first change."""

    def __init__(self) -> None:
        self.saved: dict[str, str] = {}  # the host of each place

    def save_before(self, advice: Advice) -> None:
        if changes_firewall(advice) and get_place(advice) not in self.saved:
            self.saved[get_place(advice)] = advice.host
            run_in_bed(f"firewall_save {get_place(advice)}")

    def reload(self, restarted: Collection[str], followed: list[Advice]) -> None:
        """Reloads those of the hosts and of the restarted containers.  A user who was told that a rule ends there has added it to the file."""
        for place, host in self.saved.items():
            if place == host or place in restarted:
                run_in_bed(f"firewall_reload {place}")
        for advice in followed:
            if changes_firewall(advice) and advice.ends_with_reboot:
                run_on(advice.host, "sh", "-ec", advice.fix)
