# SPDX-License-Identifier: GPL-2.0-or-later
"""networks - the networks of the scenarios, and the commands that create and join them"""
EGRESS = "'203.0.113.1:7000/udp,203.0.113.1:7000,[2001:db8:1::1]:7000/udp,pypi.example:443'"
INGRESS = "203.0.113.1,2001:db8:1::1"
LIMITS = "-o ingress_rate=100mbit -o egress_rate=100mbit"

# By name: the number N of the subnets 10.N.0.0/24 and fd10:N::/64, and the options.
NETWORKS = {
    "plain": (1, ""),
    "other": (2, ""),
    "internal": (3, "--internal"),
    "icc": (4, "-o icc=false"),
    "egress": (5, f"--allow-egress {EGRESS}"),
    "ingress": (6, f"--allow-ingress {INGRESS}"),
    "internal-icc": (7, "--internal -o icc=false"),
    "fast": (8, "-o fastpath=true"),
    "limited": (9, LIMITS),
    "written": (10, ""),  # has a hand-written conflist
    "overlay": (11, "--driver overlay"),
    "overlay-encrypted": (12, "--driver overlay -o encrypted"),
    "overlay-internal": (13, "--driver overlay --internal"),
    "overlay-egress": (14, f"--driver overlay --allow-egress {EGRESS}"),
    "overlay-ingress": (15, f"--driver overlay -o ip-masq=false --allow-ingress {INGRESS}"),
}

Port = int | str  # as for -p, without the container's port: 8080 or "127.0.0.1:8081"


def addresses(network: str, number: int) -> list[str]:
    return [f"10.{NETWORKS[network][0]}.0.{number}", f"fd10:{NETWORKS[network][0]}::{number}"]


def create(network: str, more: str = "") -> str:
    n, options = NETWORKS[network]
    return f"heddle network create --ipv6 --subnet 10.{n}.0.0/24 --subnet fd10:{n}::/64 --ip-range 10.{n}.0.128/25 {options} {more} {network}"


def update(network: str, options: str) -> str:
    return f"heddle network update {options} {network}"


def publish(*ports: Port) -> str:
    return " ".join(f"-p {port}:7000/{protocol}" for port in ports for protocol in ("tcp", "udp"))


def attach(container: str, network: str, number: int, *ports: Port, more: str = "") -> str:
    """The MAC address is fixed, as the others' neighbour entries outlive an attachment."""
    ipv4, ipv6 = addresses(network, number)
    mac = f",mac=02:00:00:00:{NETWORKS[network][0]:02}:{number:02}" if network != "written" else ""
    return f"heddle attach --network {network}:ip={ipv4},ip6={ipv6}{mac}{more} {publish(*ports)} {container}"


def usual_ports(network: str) -> tuple[Port, ...]:
    """Those of the container x."""
    return () if "internal" in network else (8090, "127.0.0.1:8091")
