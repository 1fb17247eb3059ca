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

ADD does the following:

. It requests one address from netd for each of the network's subnets.
. It creates a veth pair. One end becomes CNI_IFNAME in the container, and the other becomes a port of the network's bridge. The host end is
  named _hv_ plus 13 characters of a hash of the network name, container ID and interface name.
. It reports the new endpoint to netd, which announces it to the other hosts. On a network of up to 16 hosts, ADD waits up to 40 ms for
  those hosts to program the endpoint into their kernels.

For a host's first container on a network, ADD also waits up to 500 ms for the host to learn the containers on the other hosts. The result
lists the bridge, the host end and the container end, in that order.

netd writes each address to disk before ADD returns. The container keeps the address until DEL or GC, even if netd stops or the host is
partitioned from the cluster.

The plugin implements versions 0.1.0 to 1.1.0 of the CNI specification, with ADD, DEL, CHECK, GC, STATUS and VERSION.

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
	not be a gateway or an auxiliary address, but it may be outside _--ip-range_. If the address is in use, the error names the container that
	has it, and that container's node. A container may have up to 15 aliases of at most 63 characters each, and about 380 in total.
	*heddle attach* passes the container's name as one of them.

*K8S_POD_NAME* in CNI_ARGS
	The container's name. If the config has *dnsname*, containers on all hosts can resolve this name, the aliases and the short container ID.
	*heddle network create* adds *dnsname* unless you pass *--disable-dns*. A name longer than 63 characters resolves only on its own host.

# MTU

The host with the smallest MTU determines the MTU of all containers. The containers' MTU is 50 bytes smaller than that host's on an unencrypted
network, and 130 bytes smaller on an encrypted one. Subtract another 20 bytes if the hosts use IPv6 between them. IPv6 needs an MTU of 1280. If a host's own MTU
leaves less than 1280 after these subtractions, that host gives its containers only IPv4 addresses.

A host's MTU is the smallest MTU among its cluster interface and its routes to the other hosts. Routes to other destinations do not count.
If a host is off and the route to it falls back to the default route, heddle ignores the MTU of that default route.
Where the hosts of an encrypted network differ in MTU,
up to 15 more bytes go to WireGuard's padding. *heddle-repair*(8) updates running containers within a second of a change. *heddle doctor*
reports a host whose MTU is too small for IPv6.

A smaller path MTU to a node, from IPsec or an ICMP error, does not change the containers' MTU. For an hour it limits what published ports send
to that node's tasks, and doctor has a note. An open connection to such a task can hang. Large UDP datagrams that a VIP sends there are lost,
and where the hosts use IPv6, so are fragmented ones between containers. *-o mtu=* avoids all of that.

heddle also applies the smallest of these path MTUs to traffic with the other nodes. It limits the segment size of new TCP connections to every
VIP. It also limits the replies that this host's tasks send through the published ports of any other host. A task learns that MTU from its own
host, so TCP adapts at once, but the first large UDP reply to each client is lost.

With _net.bridge.bridge-nf-call-ip6tables_ = 1, the kernel reassembles a container's IPv6 fragments, and forwards the datagram whole if it
fits the uplink. A smaller MTU further on then always drops it, because "packet too big" goes to the container, which already fragments.
With MTUs of 1450 and 1500, UDP payloads of 1,403 to 1,452 bytes to and from another host's published port are lost. TCP and IPv4 are not
affected. Use the VIP or the container's address, or set that sysctl to 0 on both hosts.

# SUBNETS

An overlay's subnet must not overlap the LAN or a local network of any host.
Automatic subnets avoid the LANs and local networks of all hosts, as do those that heddle's IPAM driver gives to Docker.

If an overlap would make a host lose its connectivity, that host refuses new containers on the overlay. That is the case
if the subnet contains its address or gateway, or overlaps one of its local networks. Running containers stay.
*heddle network create*, *heddle doctor* and *heddle node ls* name such hosts.

# ADDRESSES

Each host that is in the network takes one address of each subnet for itself, from the top of the range that it allocates from. It avoids the
subnet's first and last 16 addresses while it has others, so the first host in a /24 takes .239, or .175 if it has given .176 to .239 to another
host as a share. No host takes an address outside *--ip-range*, which makes that part the safe place for fixed addresses.

A released address is in quarantine for 60 s. A container that returns to the network in that time, with the same container ID and interface
name, gets its former addresses again, so a restart loop under Podman holds one address of each subnet. It gets another address if the former
one is outside *--ip-range* or was taken meanwhile, and it may after a restart of netd. For *heddle attach*, the name is the container ID.

Docker does not say which container an address is for, so each restart takes a new one. If no host has a free address, the quarantine of the
oldest ends early.

An overlay uses only the first 2^62 addresses of an IPv6 subnet: in _fd00:1::/64_, those up to _fd00:1::3fff:ffff:ffff:ffff_. A fixed address
beyond them is refused, and so is an *--ip-range* that begins there.

## While a host is off

Each address of an overlay belongs to one host, and only that host can hand it out. At first, all addresses belong to the host that created the
network. Within seconds, that host picks one other host and gives it a _share_: a quarter of the free addresses, but at most 256. The VXLAN network identifiers
(VNIs) and subnets for new networks are shared in the same way. *heddle node inspect* lists the ranges that a host owns.

These limits remain:

- A fixed address (*--ip*) is refused while the host that owns it is off. That also applies to a service's address. The owner is usually the
  host that used the address last. An unused address belongs to the host that created the network, or to the one that holds the share: .176
  to .239 in a new /24. Start the owner, or move the container to another host before you turn the owner off.
- A stopped container on the host that created the network can lose its fixed address. The address counts as free, so it can go to another
  host as part of a share. Choose fixed addresses outside *--ip-range*, or among the first 16 or the last 16 addresses of the subnet.
- No share is given if the cluster has only two hosts, the subnet has at most 32 addresses (/27), or *--ip-range* has at most 8. Before you
  turn off the host that created the network, start a container on each host that will need the network.
- A share can run out, and is not refilled. The host that holds the share uses those addresses for its own containers, and passes some to
  hosts that have none left. Start the host that the error message names.

# INTERFACES FOR UNENCRYPTED TRAFFIC

For every other host, netd remembers the interfaces on which that host's replies have arrived. A filter allows
unencrypted VXLAN traffic to and from that host only on those interfaces. If your private link or VPN goes down, the containers' traffic therefore
stops, and does not leak out through the default route. A machine on another interface cannot pose as the host either. The filter stays in force
while netd is stopped, unless the ruleset is flushed (see WHEN NETD IS NOT RUNNING). "The overlay's filter"
in _/usr/share/doc/heddle/internals/kernel.md_ explains its rules.

When the route to a host moves to a new interface, traffic resumes as soon as the host replies there. netd must be running on both hosts for that.

A bridge of containers, such as _docker0_ or _nerdctl0_, is allowed only while the route to the other host uses that bridge. This matters if
host A reaches host B through a container, such as a VPN router. If A's route moves to _eth0_, A drops the packets from B that still arrive on
the bridge. Keep the route on the bridge for as long as B's packets arrive there.

The filter does not protect you in these cases:

- Host B has never replied directly to this host. That happens if B's gossip arrives only through other hosts. It also happens if B's netd
  has not run since you upgraded this host from a release without the filter. Risk: Packets to B follow the routing table, through any
  interface.
- You have added an interface to *trusted-interfaces* in netd.conf, and restarted netd. You need that setting if VXLAN traffic uses an
  interface on which netd gets no replies. Risk: Any machine on that interface can pose as a host of the cluster.
- The route to the other host leads through a container, such as a VPN router. Risk: Every container on the same bridge can pose as that
  host. Give the router a network of its own.
- Policy-based IPsec protects the traffic between the hosts. Risk: The filter cannot see IPsec policies. If the IKE daemon removes them,
  packets leave unencrypted, and nothing reports it. Route the traffic through an XFRM interface, or encrypt the network.

# WITHOUT MASQUERADING

With *-o ip-masq=false*, packets leave an overlay with the container's own source address.
Machines outside the cluster then need a route to the overlay's subnet through one of the hosts, called the _routing host_
here. A machine that uses this route opens no TCP connection to an unpublished port, unless it is on the network's ingress allow-list, a rule in
the routing host's chain *admin* accepts it, or that host lists the network in *unguarded*.

*UDP, ICMP and SCTP reach all ports of the containers on the other hosts.* A reply may enter by a host that has not seen the request, and that
host cannot tell it from a new connection. The same holds if the routing host's netd.conf has *masquerade = false*.

An ingress allow-list keeps out the clients that it does not name. Limit: if a container on host A connects to an outside machine, that
machine must route its replies directly to A. Replies that come through another routing host are dropped. An egress allow-list has the
same limit.

Docker sets the policy of the *FORWARD* chain to *DROP*. A routing host with that policy drops UDP packets for containers on other hosts, including
the replies to the containers' own requests. To let those replies through, choose
a routing host without that policy. Or add a rule on the routing host for each UDP server that the containers need:

```
iptables -I DOCKER-USER -p udp -s SERVER --sport PORT -d SUBNET -j ACCEPT
```

heddle does not override that policy itself, because that would open all UDP ports.

# WHEN NETD IS NOT RUNNING

Running containers keep their connections, because the kernel forwards their traffic without netd.

*If the nftables ruleset is flushed while netd is not running, this host's unencrypted overlays are open until netd starts.* Only netd restores their
rules; *heddle repair* and the watcher fail for their containers. Meanwhile:

- Any machine that reaches this host's VXLAN port can send packets into an unencrypted overlay.
- A machine that routes an overlay's subnet through this host can send packets to unpublished ports on the other hosts.
- The containers' outbound traffic is not masqueraded, and those with an allow-list stay cut off.
- An encrypted overlay's containers receive nothing from other hosts, and reach only their neighbours on this host.

An encrypted overlay is closed by two tc filters. The one on its VXLAN device drops frames without a packet mark, so the host's input rules
must not clear the mark of packets from *heddle-wg\**. Rules that mark all incoming packets defeat it.

*systemctl restart nftables* flushes the ruleset, so start netd before you run it.

*ADD* fails with code 11 and names the socket. So does the strict CHECK of *heddle check*. An engine's *CHECK* verifies only the kernel's
state, and passes if that is intact.

*DEL* succeeds. DEL removes the veth pair, and netd notices the removal when it next starts.

*STATUS* fails with code 50 only if netd has not answered any ADD or STATUS since boot. To protect running pods, STATUS still succeeds during a
later outage of netd, and when the network has run out of addresses. containerd calls STATUS every few seconds, and reports the node
as not ready if the call fails. Kubernetes would then evict the node's pods five minutes later. CRI-O by default calls it only until it succeeds.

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
:  ADD: the network has no free address. STATUS: netd has not responded to any STATUS request since boot
|  100
:  CHECK: the actual state differs from the result

# SEE ALSO

*netd*(8), *netd.conf*(5), *heddle-network*(8), *heddle-network-create*(8), *heddle-portmap*(8), *heddle-firewall*(8)
