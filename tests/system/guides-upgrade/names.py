# SPDX-License-Identifier: GPL-2.0-or-later
"""names - resolve each name from each container, with the container's own resolv.conf and hosts file"""
import concurrent.futures
import multiprocessing
import os
import socket

import netns
from inventory import Inventory, Place


def resolve(name: str) -> set[str]:
    try:
        # With bytes, Python loads no codec, which it would not find in the container.
        return {entry[4][0] for entry in socket.getaddrinfo(name.encode(), None, type=socket.SOCK_STREAM)}
    except socket.gaierror:
        return set()


def resolve_inside(place: Place, names: list[str]) -> list[set[str]]:
    """Moves this process into the container for good."""
    with concurrent.futures.ThreadPoolExecutor(len(names)) as threads:
        netns.enter(place.netns)
        os.chroot(place.process / "root")
        return list(threads.map(resolve, names))


def find_owners(inventory: Inventory, client: Place) -> dict[str, str]:
    """Returns who has each address.  Where hosts have the same address, the client's host counts."""
    owners = {address: f"service/{service}" for address, service in inventory.virtual_addresses.items()}
    for place in sorted(inventory.places, key=lambda place: place.host == client.host):
        for address, label in place.addresses.items():
            owners[address] = (f"{place.name}@{label}" if place in inventory.containers else place.name) + ("(6)" if ":" in address else "")
    return owners


def resolve_all(inventory: Inventory) -> dict[str, str]:
    """Returns the owners of the addresses in each answer, or "nothing"."""
    names, results = sorted(inventory.names), {}
    with multiprocessing.get_context("fork").Pool(len(inventory.containers) or 1, maxtasksperchild=1) as pool:
        answers = pool.starmap(resolve_inside, [(client, names) for client in inventory.containers], chunksize=1)
    for client, of_client in zip(inventory.containers, answers):
        owners = find_owners(inventory, client)
        for name, addresses in zip(names, of_client):
            results[f"name {client.name} -> {name}"] = " ".join(sorted({owners.get(address, address) for address in addresses})) or "nothing"
    return results
