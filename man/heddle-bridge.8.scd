heddle-bridge(8)

# NAME

bridge - CNI plugin that connects a container to a Linux bridge on the host

# EXAMPLE

A masqueraded network on the bridge home0, which assigns addresses from the upper half of its subnet:

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "home-network",
  "plugins": [
    {
      "type": "bridge",
      "bridge": "home0",
      "isDefaultGateway": true,
      "ipMasq": true,
      "capabilities": { "ips": true, "mac": true },
      "ipam": {
        "type": "host-local",
        "subnet": "10.33.1.0/24",
        "ipRange": "10.33.1.128/25"
      }
    },
    { "type": "firewall", "ingressPolicy": "same-bridge", "unpublished": "closed" }
  ]
}
```

The entry for *heddle-firewall*(8) lets the containers out where Docker or ufw drops forwarded packets. Its _ingressPolicy_ closes their
unpublished ports to other machines, and to other networks with such a policy.

# DESCRIPTION

ADD creates a veth pair. One end becomes CNI_IFNAME in the container, and the other becomes a port of the bridge. The host end is named _hv_
plus 13 characters of a hash of the network name, container ID and interface name. ADD creates the bridge if necessary; DEL does not remove
the bridge. The result lists the bridge, the host end and the container end, in that order.

The MAC address is the first of these that is set: _runtimeConfig.mac_ (capability "mac"), _args.cni.mac_, MAC in CNI_ARGS. If none is set,
the MAC address is random.

# KEYS

*bridge* (string, default "cni0")
	Name of the bridge. The kernel allows 1,023 ports per bridge; beyond that, ADD
	fails with an error that names the limit.

*isGateway* (boolean, default false)
	Assign each subnet's gateway address to the bridge. If IPAM returns no gateway, the first address of the subnet is used.

	The bridge also gets a gateway that is outside the subnet, and the host then has no route to the containers.
	To use a router of the LAN, leave this key unset.

	The key also enables IP forwarding for the subnet's address family, unless _firewall.internal_ is true. If the host's IPv6 default route
	comes from router advertisements, _accept_ra_ is set to 2 on that interface so that the route survives. See *heddle-restore-host*(8).

*isDefaultGateway* (boolean, default false)
	Implies *isGateway*, and adds a default route in the container for each address family that has none.

*forceAddress* (boolean, default false)
	Replace addresses on the bridge that conflict with the gateway address: any other IPv4 address, and overlapping IPv6 addresses. Without
	this key, a conflicting address is an error.

*ipMasq* (boolean, default false)
	Masquerade packets that leave the container's network, except multicast. Packets that conntrack finds invalid, such as the reset of a
	forgotten connection, keep the container's address unless *heddle-firewall*(8) drops them.

*ipMasqSourceV4*, *ipMasqSourceV6* (address)
	With *ipMasq*, use this source address (SNAT) instead of the outgoing interface's.

*ipMasqSubnet* (boolean, default false)
	With *ipMasq*, also forward and masquerade floating addresses: addresses in the subnet that the container adds itself, as keepalived
	does. The packets must carry the container's MAC address. Network isolation and the container's _egress_ ACL apply to packets from floating
	addresses, and _spoofchk_ still drops such packets (see *heddle-firewall*(8)). The key has no effect with the iptables backend.

*routedV4*, *routedV6* (boolean, default false)
	Route this address family without NAT. Packets leave with the container's own address regardless of *ipMasq*, and published ports are
	also reachable at that address.

*ipMasqBackend* ("nftables", "iptables" or "heddle", default "nftables")
	With "nftables", each address is a set element in the table _inet heddle_. With "iptables", each container gets a chain with the name
	that the upstream plugin would give it.

	"heddle" means the same as "nftables", but bridge plugins that have no built-in chained plugins (see PARTS) reject the value. Use "heddle"
	in any config that relies on the built-in plugins. A bridge plugin that lacks them then fails, instead of attaching containers without
	their firewall and published ports.

*mtu* (0 to 65535, default 0)
	MTU of the veth pair, and of the bridge if ADD creates it. 0 means the kernel's default.

*hairpinMode* (boolean, default false)
	Let the bridge send a frame back out of the port on which it arrived. Cannot be combined with *promiscMode*.

*promiscMode* (boolean, default false)
	Put the bridge into promiscuous mode. Cannot be combined with *hairpinMode*.

*vlan* (0 to 4094, default 0)
	VLAN of the port's untagged frames (PVID). Several networks can share a bridge this way, each in its own VLAN. The gateway address is
	then assigned to an interface named BRIDGE.VLAN, or hw_HASH_.VLAN if that name would exceed 15 characters. Requires a kernel with
	CONFIG_BRIDGE_VLAN_FILTERING.

*vlanTrunk* (list of {"id": N}, {"minID": N, "maxID": N}, or both in one object)
	VLANs that the port carries tagged.

*preserveDefaultVlan* (boolean, default false)
	Keep the port in the bridge's default VLAN, 1, in addition to *vlan* and *vlanTrunk*. With only *vlanTrunk*, the container needs it for untagged traffic.

*macspoofchk* (boolean, default false)
	Drop frames from the container that have a spoofed source MAC address. To check IP addresses, ARP and neighbour discovery as well, use
	_spoofchk_ in *heddle-firewall*(8).

*enabledad* (boolean, default false)
	Enable IPv6 duplicate address detection. ADD does not wait for it to finish.

*disableContainerInterface* (boolean, default false)
	Leave the container's interface down. Cannot be combined with *ipam*.

*linkLocal* (boolean, default true)
	Let a container that has no IPv6 address from IPAM configure a link-local address (fe80::…).
	*heddle network create* sets this key to false.

*portIsolation* (boolean, default false)
	Make the port an isolated bridge port. Containers on isolated ports can reach the host but not each other.

*names* (string, default none)
	Let containers resolve each other by name, as the plugin *heddle-dnsname*(8) does. The value is that plugin's _domainName_ and may be
	empty.

*dnsServers* (list of IP addresses, default the host's servers)
	With _names_: the same as this key of *heddle-dnsname*(8).

*ipam* (object)
	The IPAM plugin and its configuration; see *heddle-host-local*(8) and *heddle-static*(8).
	Without this key, or with an empty type, the container gets an interface but no address.

*tuning*, *portmap*, *firewall*, *bandwidth*, *dnsname*, *policy* (objects)
	See PARTS.

# PARTS

In a CNI chain, separate plugins handle published ports, forwarding, bandwidth limits and sysctls, and each of them costs a process on every
ADD and DEL. *bridge*, *ptp*, *macvlan* and *overlay* have these chained plugins built in, as "parts". To enable a part, add an object
with its name to the config:

```
{
  "type": "bridge",
  "bridge": "home0",
  "isDefaultGateway": true,
  "ipMasq": true,
  "ipMasqBackend": "heddle",
  "capabilities": { "ips": true, "mac": true, "portMappings": true, "bandwidth": true },
  "ipam": { "type": "host-local", "subnet": "10.33.1.0/24" },
  "portmap": {},
  "firewall": { "ingressPolicy": "same-bridge", "unpublished": "closed" },
  "bandwidth": {}
}
```

Each object takes the keys of the corresponding plugin, and may be empty. _capabilities_ stays outside these objects. ADD runs the parts in
this order: *heddle-tuning*(8), *heddle-portmap*(8), *heddle-firewall*(8), *heddle-bandwidth*(8), *heddle-dnsname*(8), *heddle-policy*(8).
Unless *tuning* changes the MAC address, *bridge* and *overlay* run *firewall* first, before the interface can carry traffic.
DEL needs no free disk space, and runs every step even if one fails. It then fails too, and keeps the addresses if the interface, a rule or
a DNS name is left. The next DEL finishes the work.

*heddle network create* writes configs that use parts. To use plugins from other projects, write a chain; see
_/usr/share/doc/heddle/upstream.md_.

# SEE ALSO

*heddle*(8), *heddle-host-local*(8), *heddle-static*(8), *heddle-portmap*(8), *heddle-firewall*(8), *heddle-tuning*(8), *heddle-bandwidth*(8),
*heddle-host*(8), *heddle-none*(8), *bridge*(8), *nft*(8)
