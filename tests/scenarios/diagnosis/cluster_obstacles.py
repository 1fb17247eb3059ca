# SPDX-License-Identifier: GPL-2.0-or-later
"""cluster_obstacles - faults of a cluster's containers and hosts, and the causes of host/why/causes.inc that are true of each

A new obstacle changes what every seed draws.
"""
from typing import NamedTuple

from obstacles import ESTABLISHED, ICMP, REJECT


class ClusterObstacle(NamedTuple):
    # What it affects: "container" is one container or all tasks of a service, "tasks" always all, and "host" one host.
    scope: str
    causes: set[str]
    # A script with the functions of bed.bash.  $host is a host, $container one of its containers, and $attach attaches that without an alias.
    # $service is the container's service.
    script: str = ""
    # The container's servers that move or start, by port.  None stops the server.
    servers: dict[int, str | None] = {}


# These say what the probe has met, and leave the cause open.
OBSERVATIONS = {"REMOTE_TASK_SILENT", "SILENT_THERE", "UNTRACED_THERE", "REFUSED_THERE", "MACHINE_SILENT", "MACHINE_REFUSES"}

NO_LISTENER = {"NO_PROGRAM", "NEXT_DOOR"}
OTHER_PORT = NO_LISTENER | {"PROGRAM_OTHER_PORT", "WRONG_PORT", "PORT_OF_HOST", "TASK_OTHER_PORT", "SERVICE_WRONG_PORT"}
GONE = {"NO_TASK", "NOT_ON_NETWORK", "ADDRESS_FREE", "NOTHING_ON_BRIDGE", "NAME_SLIP_IN_CLUSTER", "NAME_UNKNOWN_IN_CLUSTER"}
HOST_RULE = {"RULE", "RULE_OF_PROGRAM", "DROPPED_THERE"}
TUNNEL = HOST_RULE | {"TUNNEL_DROPPED", "TUNNEL_CLOSED", "TUNNEL_LOST", "REMOTE_TASK_UNREACHABLE"}
CLUSTER_PORTS = "th dport { 4789, 4794 } accept"

CLUSTER_OBSTACLES = {
    "listener-on-loopback": ClusterObstacle("container", {"ON_LOOPBACK"}, servers={80: "127.0.0.1", 5000: "127.0.0.1"}),
    "wrong-port": ClusterObstacle("container", OTHER_PORT, servers={80: None, 3000: "::"}),
    "no-listener": ClusterObstacle("container", NO_LISTENER, servers={80: None, 5000: None}),
    "container-firewall": ClusterObstacle("container", {"RULE_INSIDE"}, f"filter_chain input 'policy drop; {ESTABLISHED}; {ICMP}' $container"),
    "container-resets": ClusterObstacle("container", {"RULE_INSIDE"}, "filter_chain input 'tcp dport 80 reject with tcp reset' $container"),
    "container-detached": ClusterObstacle("container", GONE, "on_node $host heddle detach $container"),
    "alias-forgotten": ClusterObstacle("tasks", {"NO_TASK"}, "on_node $host heddle detach $container; retry on_node $host $attach"),
    "tasks-starting": ClusterObstacle("tasks", {"TASKS_STARTING"},
                                      "add_failing_check $host $service; on_node $host heddle detach $container; "
                                      "retry on_node $host $attach --alias $service"),

    "private-sources-only": ClusterObstacle("host", HOST_RULE, "admit_only_private_sources $host"),
    "nft-forward-policy": ClusterObstacle("host", HOST_RULE, "filter_chain forward 'policy drop' $host"),
    "iptables-forward-reject": ClusterObstacle("host", HOST_RULE, f"on_node $host iptables -A FORWARD {REJECT}"),
    "nft-input-policy": ClusterObstacle("host", HOST_RULE,
                                        f"filter_chain input 'policy drop; {ESTABLISHED}; iif lo accept; {ICMP}; {CLUSTER_PORTS}' $host"),
    "vxlan-port-closed": ClusterObstacle("host", TUNNEL, "filter_chain input 'udp dport 4789 drop' $host"),
    # ClusterTrial.stop_netd() places it.
    "netd-stopped": ClusterObstacle("host", {"ENTRY_WITHOUT_NETD", "NETD_SILENT_THERE", "TASKS_LOST", "TASKS_UNKNOWN", "NODE_DEAD"}),
}

# The true causes of what fails without any obstacle, by the end of the connection's kind.
LAYOUT_CAUSES = {
    "service-port": {"SERVICE_OTHER_ADDRESS"},
    "port": {"PORT_OTHER_ADDRESS", "PORT_AT_ADDRESS", "PORT_AT_LOOPBACK"},
    "vip": OTHER_PORT | {"PUBLISHED_PORT_AT_VIP"},
    "stranger": {"NETWORKS_APART", "OVERLAY_APART", "OVERLAY_ABSENT", "GUEST_OF_OVERLAY", "RULE_OF_HEDDLE"},
    "container": {"OVERLAY_ABSENT"},
}
