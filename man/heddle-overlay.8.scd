heddle-overlay(8)

# NAME

overlay - CNI plugin that connects a container to a multi-host VXLAN network

# EXAMPLE

You do not normally write this config yourself. *netd*(8) writes one on every node for each network of the cluster:

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "warp",
  "plugins": [
    {
      "type": "overlay",
      "network": "warp",
      "capabilities": { "ips": true, "mac": true, "portMappings": true },
      "portmap": {},
      "firewall": { "ingressPolicy": "same-bridge" }
    }
  ]
}
```

# DESCRIPTION

netd manages the network, its addresses and its bridge, so the plugin has no _ipam_ key and rejects a config that has that key. *overlay*
must be the first plugin in a chain, and other plugins may follow it.

The host end of the veth pair is named _hv_ plus 13 characters of a hash of the network name, container ID and interface name. The result
lists the bridge, the host end and the container end, in that order.

The container keeps its address until DEL or GC, even if netd stops or the host is
partitioned from the cluster.

# KEYS

*network* (string, default: the name of the config list)
	Name or ID of the network in the cluster.

*hairpinMode* (boolean, default true)
	Let the container reach itself through its own published ports.

*linkLocal* (boolean, default true)
	See *heddle-bridge*(8).

*socket* (string, default $HEDDLE_NETD_SOCKET, or else /run/heddle/netd.sock)
	netd's control socket.

*netdInPod* (boolean, default false)
	Set this key if netd runs in a pod, as on a Kubernetes node. ADD then waits up to 15 s for that pod to start. The plugin also
	turns IP forwarding on, as *heddle-bridge*(8) does, because netd cannot write sysctls there.

*tuning*, *portmap*, *firewall*, *bandwidth*, *dnsname*, *policy* (objects)
	Run the chained plugin of that name inside this plugin's process; see PARTS in *heddle-bridge*(8).

*mac*, *ips*, *aliases* in *runtimeConfig*; *mac*, *ips* in *args.cni*; *MAC*, *IP* in CNI_ARGS
	Values that the runtime requests. The runtime may request one IP address per family. The address must be in one of the network's subnets and must
	not be a gateway or an auxiliary address, but it may be outside _--ip-range_.
	A container may have up to 15 aliases of at most 63 characters each, and about 380 in total.
	*heddle attach* passes the container's name as one of them.

*K8S_POD_NAME* in CNI_ARGS
	The container's name. If the config has *dnsname*, containers on all hosts can resolve this name, the aliases and the short container ID.
	*heddle network create* adds *dnsname* unless you pass *--disable-dns*. A name longer than 63 characters resolves only on its own host.

# MTU

The host with the smallest MTU determines the MTU of all containers. The containers' MTU is 50 bytes smaller than that host's on an unencrypted
network, and 130 bytes smaller on an encrypted one. Subtract another 20 bytes if the hosts use IPv6 between them. IPv6 needs an MTU of 1280. If a host's own MTU
leaves less than 1280 after these subtractions, that host gives its containers only IPv4 addresses.

A host's MTU is the smallest MTU among its cluster interface and its routes to the other hosts. Routes to other destinations do not count.
Where the hosts of an encrypted network differ in MTU, up to 15 more bytes go to WireGuard's padding.
*heddle-repair*(8) updates running containers within a second of a change.

With _net.bridge.bridge-nf-call-ip6tables_ = 1, the kernel reassembles a container's IPv6 fragments, and forwards the datagram whole if it
fits the uplink. A smaller MTU further on then always drops it, because "packet too big" goes to the container, which already fragments.
With MTUs of 1450 and 1500, UDP payloads of 1,403 to 1,452 bytes to and from another host's published port are lost. TCP and IPv4 are not
affected. Use the VIP or the container's address, or set that sysctl to 0 on both hosts.

# ADDRESSES

Each host that is in the network takes one address of each subnet for itself, from the top of the range that it allocates from. It avoids the
subnet's first and last 16 addresses while it has others, so the first host in a /24 takes .239, or .175 if it has given .176 to .239 to another
host as a share ("While a host is off" in _/usr/share/doc/heddle/cluster.md_).
No host takes an address outside *--ip-range*, which makes that part the safe place for fixed addresses.

A released address is in quarantine for 60 s. A container that returns to the network in that time, with the same container ID and interface
name, gets its former addresses again, so a restart loop under Podman holds one address of each subnet. It gets another address if the former
one is outside *--ip-range* or was taken meanwhile, and it may after a restart of netd. For *heddle attach*, the name is the container ID.

Docker does not say which container an address is for, so each restart takes a new one. If no host has a free address, the quarantine of the
oldest ends early.

# WHEN NETD IS NOT RUNNING

*ADD* fails with code 11 and names the socket. So does the strict CHECK of *heddle check*. An engine's *CHECK* verifies only the kernel's
state, and passes if that is intact.

*DEL* succeeds. DEL removes the veth pair, and netd notices the removal when it next starts.

*STATUS* fails with code 50 only if netd has not answered any ADD or STATUS since boot. To protect running pods, STATUS still succeeds during a
later outage of netd, and when the network has run out of addresses.

# ERRORS

|[ *Code*
:< *Meaning*
|  4
:  the container already has this interface, or netd already has this endpoint
|  7
:  a requested IP or MAC address is not available, or the network does not exist
|  11
:  netd does not respond, the node is not in a cluster, or the node that must grant the address does not respond
|  50
:  ADD: the network has no free address. STATUS: netd has not responded to any ADD or STATUS since boot
|  100
:  CHECK: the actual state differs from the result

# SEE ALSO

*netd*(8), *netd.conf*(5), *heddle-network*(8), *heddle-network-create*(8), *heddle-portmap*(8), *heddle-firewall*(8)
