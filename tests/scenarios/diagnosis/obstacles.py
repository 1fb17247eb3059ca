# SPDX-License-Identifier: GPL-2.0-or-later
"""obstacles - everyday faults of a host, of its containers and of the machines around it

A new obstacle changes what every seed draws.
"""
from typing import NamedTuple


class Obstacle(NamedTuple):
    # A script with the functions of bed.bash.  $container is a container, and $prefix the first three bytes of its subnet.
    script: str = ""
    # A regular expression that a finding of doctor matches if it names the obstacle.  Empty: doctor does not look for it.
    finding: str = ""
    # The container's servers that move to another address, by port.  None stops the server.
    servers: dict[int, str | None] = {}


ESTABLISHED = "ct state established,related accept"
ICMP = "meta l4proto { icmp, ipv6-icmp } accept"
REJECT = "-j REJECT --reject-with icmp-host-prohibited"
NFTABLES, IPTABLES, LEGACY = "inet filter", "ip6? filter|ip6?tables ", "iptables-legacy"
FORWARDING, VPN, NO_ROUTE = "ip_forward|forwarding", "tun0|ip rule|routing rule", "default route|no route|route to 0.0.0.0/0"

OBSTACLES = {
    "nft-forward-policy": Obstacle("filter_chain forward 'policy drop'", NFTABLES),
    "nft-forward-outbound-only": Obstacle(f"""filter_chain forward 'policy drop; {ESTABLISHED}; iifname "hb-*" accept'""", NFTABLES),
    "nft-forward-last-reject": Obstacle("filter_chain forward 'reject with icmpx admin-prohibited'", NFTABLES),
    "nft-input-policy": Obstacle(f"filter_chain input 'policy drop; {ESTABLISHED}; iif lo accept; {ICMP}; tcp dport 22 accept'", NFTABLES),
    "nft-output-policy": Obstacle(f"filter_chain output 'policy drop; {ESTABLISHED}; oif lo accept; {ICMP}; tcp dport 443 accept'", NFTABLES),
    "iptables-forward-policy": Obstacle("iptables -P FORWARD DROP; ip6tables -P FORWARD DROP", IPTABLES),
    "iptables-input-policy": Obstacle("accept_established_input iptables; iptables -P INPUT DROP", IPTABLES),
    "iptables-last-reject": Obstacle(f"accept_established_input iptables; iptables -A INPUT {REJECT}; iptables -A FORWARD {REJECT}", IPTABLES),
    "legacy-forward-policy": Obstacle("iptables-legacy -P FORWARD DROP", LEGACY),
    "legacy-input-policy": Obstacle("accept_established_input iptables-legacy; iptables-legacy -P INPUT DROP", LEGACY),
    "ufw": Obstacle("ufw_enable", "ufw|ip6? filter"),
    "flush-ruleset": Obstacle("nft flush ruleset", "missing|flush"),
    "stale-dnat": Obstacle("iptables -t nat -I PREROUTING -p tcp --dport 8080 -j DNAT --to 172.17.0.2:80", "DNAT"),
    "forwarding-off": Obstacle("sysctl -qw net.ipv4.ip_forward=0", FORWARDING),
    "forwarding6-off": Obstacle("sysctl -qw net.ipv6.conf.all.forwarding=0", FORWARDING),
    "rp-filter-strict": Obstacle("echo 1 | tee /proc/sys/net/ipv4/conf/*/rp_filter", "rp_filter"),
    "vpn-wg-quick": Obstacle("""vpn_connect; ip route add default via 10.8.0.1 table 51820
                                ip rule add priority 32000 table main suppress_prefixlength 0
                                ip rule add priority 32001 not fwmark 51820 table 51820""", VPN),
    "vpn-two-halves": Obstacle("vpn_connect; ip route add 0.0.0.0/1 via 10.8.0.1; ip route add 128.0.0.0/1 via 10.8.0.1", VPN),
    "vpn-catch-all": Obstacle("""vpn_connect; ip route add default via 10.8.0.1 table 52
                                 ip rule add priority 5260 to 192.168.1.0/24 table main; ip rule add priority 5270 table 52""", VPN),
    "vpn-source-rule": Obstacle("vpn_connect; ip route add default via 10.8.0.1 table 100; ip rule add priority 100 from $prefix.0/24 table 100", VPN),
    "vpn-route-in-subnet": Obstacle("vpn_connect; ip route add $prefix.0/25 via 10.8.0.1", VPN),
    "no-default-route": Obstacle("ip route del default", NO_ROUTE),
    "container-no-default-route": Obstacle("ip -n $container route del default", NO_ROUTE),
    "bridge-down": Obstacle("ip link set $(ip route show $prefix.0/24 | cut -d' ' -f3) down", "is down"),
    "mtu-uplink": Obstacle("ip link set up0 mtu 1400; ip_batch router 'link set '{host,br0}' mtu 1400'; ip -n lan link set eth0 mtu 1400", "MTU"),

    "ban-in-prerouting": Obstacle("iptables -t raw -I PREROUTING -s 198.51.100.7 -j DROP"),
    "mtu-black-hole": Obstacle("filter_chain forward 'meta length > 1400 drop' router"),
    "remote-firewall": Obstacle("filter_chain input 'th dport { 443, 123 } drop' lan"),
    "container-firewall": Obstacle("accept_established_input ip netns exec $container iptables; ip netns exec $container iptables -P INPUT DROP"),
    "container-kill-switch": Obstacle("ip netns exec $container iptables -P OUTPUT DROP"),
    "listener-on-loopback": Obstacle(servers={80: "127.0.0.1", 5000: "127.0.0.1"}),
    "listener-ipv4-only": Obstacle(servers={80: "0.0.0.0"}),
    "no-listener": Obstacle(servers={80: None, 5000: None}),
}


class PortMistake(NamedTuple):
    """A -p of a container that listens on 3000/tcp and 3001/udp, and the port of the host that its clients try."""
    published: tuple[int, int] | None
    asked_port: int
    protocol: str = "tcp"


PORT_MISTAKES = {
    "not-published": PortMistake(None, 3000),
    "wrong-container-port": PortMistake((7000, 3999), 7000),
    "other-host-port": PortMistake((7000, 3000), 3000),
    "swapped": PortMistake((3000, 7000), 7000),
    "udp-forgotten": PortMistake((7000, 3001), 7000, "udp"),
    "right-ports": PortMistake((7000, 3000), 7000),  # a mistake only at loopback, for other clients
}
