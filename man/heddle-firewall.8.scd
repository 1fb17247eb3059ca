heddle-firewall(8)

# NAME

firewall - CNI plugin that allows forwarding for a container and isolates networks from each other

# EXAMPLE

An isolated network with anti-spoofing. Its containers accept only ICMP, and TCP from 10.0.0.0/8 to ports 8000 to 8999:

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "guarded",
  "plugins": [
    { "type": "bridge", "bridge": "guarded0", "isDefaultGateway": true, "ipMasq": true,
      "ipam": { "type": "host-local", "subnet": "10.74.0.0/24" } },
    { "type": "firewall", "ingressPolicy": "same-bridge",
      "unpublished": "closed", "spoofchk": true,
      "ingress": [ { "cidr": "10.0.0.0/8", "protocol": "tcp", "port": "8000-8999" },
                   { "protocol": "icmp" } ] }
  ]
}
```

# DESCRIPTION

This is a chained plugin: list it after the plugin that creates the interface.
The previous plugin's result is returned unchanged.
If the result
has no host interface, as with macvlan, the plugin does nothing.

The plugin accepts these forwarded packets:

- packets from the container, except those with the conntrack state invalid, which it drops unless they are a TCP RST within the network
- replies to the container
- connections to the container's published ports (see *heddle-portmap*(8))

As with the upstream plugin, a FORWARD chain that drops by default still closes the published ports to clients that it does not accept, except
heddle's containers. They pass it only if the entry has the key _unpublished_, or is built into another plugin.

The key _unpublished_ controls new connections to ports that are not published. All other traffic is left to the host's other rules.

# KEYS

*backend* (string, default "")
	"nftables": use the table _inet heddle_.++
"iptables": see BACKEND IPTABLES.++
"firewalld": use nftables, and also add each address to a firewalld zone where that is needed; see FIREWALLD.++
"": use "firewalld" if firewalld has rules in this network namespace and is on the system bus, and the plugin runs as root in the initial user namespace. Otherwise use "nftables".

*ingressPolicy* (string, default "open")
	"open": no isolation.++
"same-bridge": block traffic between this bridge and other bridges whose policy is not "open", except to published ports.++
"isolated": in addition, block traffic between the containers on this bridge. This works with or without _br_netfilter_.

	See also BRIDGES WITH OTHER MACHINES.

*unpublished* (string, default "")
	Who may connect to ports that are not published. Containers on heddle's networks may always connect, unless _ingressPolicy_ blocks them. Not
	supported with the iptables backend, whose containers count as those of another tool.

	"closed": other hosts and containers of other tools may not connect.++
"open": any host with a route to the container may connect, if the host's other rules allow it.++
"": "closed" if _ingressPolicy_ is "same-bridge" or "isolated", otherwise "open".

	*"closed" and "open" also let all clients of published ports past a FORWARD chain that drops by default*, as that of Docker or ufw does.
	If several conflists share a bridge, *heddle repair* applies the key to all of them.

*internal* (boolean, default false)
	Forward no packets into or out of the bridge, not even replies or connections to published ports. The containers and the host can still
	reach each other. Containers on the bridge can also reach each other, unless the policy is "isolated". Not supported with the iptables backend.

*strict* (boolean, default false)
	With the policy "same-bridge" or "isolated", also block traffic to and from containers on networks whose policy is "open", except to
	published ports. Not supported with the iptables backend.

*hairpin* (boolean, default false)
	With the policy "isolated", let the bridge's containers reach their own and each other's published ports at the host's address. The server
	sees the gateway's address. *heddle network create -o icc=false* sets it. Has no effect with the iptables backend.

*iccExcept* (list of at most one IPv4 and one IPv6 address)
	With the policy "isolated", exempt the container that has one of these addresses: it and the bridge's other containers reach each other.
	Keep the addresses outside IPAM's automatic range. The key implies _spoofchk_, and adds the chain *icc\_*_BRIDGE_ to the table *inet heddle*.
	It exempts no container with the iptables backend, in a VLAN, on a bridge with other machines, or if the bridge's name has characters other than
	letters, digits, underscores, dots and hyphens.

*routedSources* (boolean, default false)
	Accept packets that the container forwards from a subnet behind it, and their replies, if the host routes that subnet back through the
	container's bridge. They are not masqueraded. For connections into the subnet, see _blockRoutedExcept_.
	With the policy "same-bridge", packets to a neighbour need no such route, except on a bridge of your own that has other machines.
	Docker's driver sets it for its containers, unless the conflist has the key. Has no effect with _internal_, _spoofchk_, an ACL, the policy "isolated" or the iptables
	backend.

*blockRoutedExcept* (list)
	Drop new connections that other interfaces route into the bridge, unless they are for a container's own address or for a destination in
	this list. That closes floating addresses and the subnets behind containers. Each entry is an object with only the key _cidr_, as in ACLS.
	Without the key, they are closed if heddle's *bridge* plugin has created the bridge, and unpublished ports are closed.
	Not supported with the iptables backend.

*fastpath* (true, false or "force"; default false)
	Save CPU time by letting established connections bypass the rules. Routed connections use a flowtable, and TCP between the network's
	containers uses BPF programs.

	"force" keeps the fast path on despite other tools' chains, although NetworkPolicies and rules in _admin_ still turn the flowtable
	off.

	"force" also sets two sysctls that relax conntrack's checks of TCP for the whole host. _/usr/share/doc/heddle/fastpath.md_ has these
	sysctls, the other side effects, and the builds that lack heddle-fastpath.

*ingress* (list)
	ACL of the clients that may connect to the network's containers. All other clients are dropped, so an empty list allows none. Listed
	clients are accepted even if another tool drops forwarded packets by default. See ACLS.

*egress* (list)
	ACL of the destinations that the containers may connect to. See ACLS.
	If the list has only *dev=* and *dns* rules and is enforced, queries to the network's _dnsServers_ leave by the listed interfaces, or fail.

*allowMode* ("enforce" or "audit", default "enforce")
	With "audit", allow-lists only record what they would refuse. ACLS says which rules make an allow-list.
	The program heddle-log keeps the record in both modes.

*spoofchk* (boolean, default false)
	Enable anti-spoofing on the container's bridge port. The port then drops:

	- frames whose source MAC or IP address is not the container's (its link-local address is allowed)
	- ARP and neighbour discovery messages that claim another IP or MAC address
	- router advertisements and redirects
	- protocols other than IPv4, IPv6 and ARP

	The allowed addresses come from the previous result, so a plugin that changes the MAC address, such as *heddle-tuning*(8), must come
	earlier in the chain. Requires a bridge.

*markBit* (number, 0 to 31, default 25)
	The bit of the packet mark that is set on accepted packets; see OTHER TOOLS' RULES. All networks on a host share one bit. The first network
	with this key selects the bit, and a different value in another network is an error. Bit 31 is taken by the bridges' tc filter.

	To change a host's bit, run *nft delete chain inet heddle forward*, start a container on a network with the new value, and then delete the
	iptables rule for the old mark by hand.

*firewalldZone* (string, default "trusted")
	The firewalld zone to which the container's addresses are added as sources. With this key, they are always added; see FIREWALLD.

*iptablesAdminChainName* (string, default "CNI-ADMIN")
	The iptables chain for your own rules; see ADMIN CHAIN.

# ACLS

_ingress_ and _egress_ are lists of allow rules. A rule may have these keys, and a keyword (see below):

*cidr* (string)
	The remote address: the client for _ingress_, the server for _egress_. Default: any IPv4 or IPv6 address.

*protocol* (string)
	"tcp", "udp", "sctp" or "icmp". For IPv6, "icmp" means ICMPv6. Default: any.

*port* (number or "FROM-TO")
	Destination port for TCP, UDP or SCTP. Default: any.

Rules may overlap. The plugin splits the rules into disjoint ranges, and each ACL may have at most 1,024 such ranges.

- _ingressPolicy_ is applied first, so an ACL cannot allow what the policy blocks.
- Replies and neighbour discovery are always allowed.
- _ingress_ also applies to published ports. For a published port, the ACL matches the client's address and the container port, not the host port.
- _ingress_ and _egress_ also apply between containers on the same bridge, even at link-local addresses. Broadcasts and multicasts between
  those containers are not filtered. To filter bridged traffic, the plugin enables _nf_call_iptables_ on the bridge, which requires
  _br_netfilter_.
- ACLs do not apply between a container and the host itself. That traffic is not forwarded, so the host's INPUT and OUTPUT rules govern it.

An _egress_ ACL must allow the container's name server, unless the server runs on the host:

```
"egress": [ { "cidr": "192.0.2.53/32", "protocol": "udp", "port": 53 },
            { "cidr": "198.51.100.0/24", "protocol": "tcp", "port": 443 } ]
```

These ACLs are keyed on a container's addresses, and are installed just after its interface. An _egress_ ACL in the object _firewall_ of
*heddle-bridge*(8) or *heddle-overlay*(8) also holds from the first packet and for any source address, and cuts the containers off after
*nft flush ruleset*, but only while the bridge is the containers' gateway, was created by heddle, and has no VLANs and no ports of others.

A rule may have the key *to* in _egress_, or *from* in _ingress_, in place of *cidr*. Its value is "network", or the _WHERE_ of an entry in
_/usr/share/doc/heddle/allow-lists.md_. A list with such a rule is an allow-list: it behaves as that page says, not as above. It works only in the object
_firewall_ of those two plugins, and no other network can use the bridge.

```
"egress": [ { "to": "network" }, { "to": "internet", "protocol": "tcp", "port": 443 } ]
```

# BRIDGES WITH OTHER MACHINES

If heddle did not create a bridge, and it has a port such as a NIC or a VM's tap device, _ingressPolicy_, _internal_ and _blockRoutedExcept_
restrict only the containers. They apply to the whole bridge with the iptables backend, and on a kernel without nftables' bridge family, where ADD warns.

- "same-bridge" isolates the containers and the subnets behind them from other networks, but not from the bridge's machines.
- With "isolated", the containers reach each other neither across the bridge nor through the host. They still reach the bridge's machines.
- With _internal_, the host routes nothing between the containers and its other interfaces.

A router on the bridge defeats the last two. Where the host is the only router, both prevent connections even if a container changes its address. With another
MAC address, the container no longer reaches the host. The containers need distinct MAC addresses.

## Traffic shapers

*--internal* and *icc=false* overwrite a packet's priority field, where *tc* keeps its class. With either setting, classify by address or by a masked firewall mark, and do not
give the qdiscs of bridge ports the handles *7800:* to *7fff:*. On a bridge with other machines, a later rule that sets the priority, such as *CLASSIFY*
in POSTROUTING, lifts both settings for floating addresses.

# OTHER TOOLS' RULES

heddle marks the packets that it accepts. If the iptables chain FORWARD drops by default, ADD adds a rule that accepts this mark. It also adds the
rule if _/usr/bin/dockerd_, _/usr/sbin/dockerd_ or _/var/lib/docker_ exists, because dockerd sets that policy when it starts.
*heddle restore-host* deletes the rule, and leaves the empty chain.

Like any rule in FORWARD, this one turns off _fastpath_ true on all networks. A network with that value therefore does not add it in advance,
and a later dockerd can cut that network off. To keep the fast path on a host that no longer uses Docker, remove those three paths and the rule.

# FIREWALLD

firewalld filters forwarded packets itself. heddle installs the zone "heddle", which has the bridges _hb-+_ and accepts their traffic. The
plugin changes nothing in firewalld if that zone treats the container as the zone "trusted" would. Otherwise it adds each container address as
a source of _firewalldZone_ over D-Bus. It does so if:

- the config sets _firewalldZone_, even to "trusted";
- the running firewalld does not have the bridge in the zone "heddle", or also has it in another zone;
- "heddle" was changed in more than its interfaces, or "trusted" in more than its interfaces and sources;
- a policy names "trusted" or "heddle";
- a policy for forwarded packets names ANY and has a positive priority, so that traffic within a zone bypasses it;
- another zone has a source that covers the container.

Two containers with sources cannot have the same address, even on
different bridges.

firewalld loses the sources when it reloads or restarts.
*heddle repair --watch* adds them after each reload. After a change to the runtime configuration alone, run *heddle repair*.

# BACKEND IPTABLES

This backend writes the same rules as the upstream plugin.

An _ingressPolicy_ adds the chains CNI-ISOLATION-STAGE-1 and CNI-ISOLATION-STAGE-2. A bridge's rules in the isolation chains are never
removed. These rules also drop connections from another isolated bridge to a published port. The policy "isolated" requires _br_netfilter_.

_ingress_, _egress_ and _spoofchk_ use nftables even with this backend, because the upstream chains have no equivalent.

If you change the backend later, DEL still finds and removes a container's iptables rules, except with iptables-legacy.

# ADMIN CHAIN

The iptables backend always jumps from FORWARD through CNI-FORWARD to the admin chain. The nftables backend adds these two jumps, without
the per-address rules, if _iptablesAdminChainName_ is set. Without that key it adds them if the chain CNI-ADMIN exists, unless *firewall* is
built into another plugin, as on heddle's own networks. A chain that you create later applies from the next ADD or *heddle repair*.

If *iptables* fails, as it does on a table _filter_ with native nftables rules, ADD fails only if the config names the chain. Otherwise it
prints a warning, and CNI-ADMIN does not apply until you add the two jumps with *nft*(8).

The jumps apply to all forwarded packets, and DEL leaves them in place.

# ERROR CODES

|[ *Code*
:< *Meaning*
|  7
:  invalid config, or missing prevResult
|  50
:  firewalld is not running

# SEE ALSO

*heddle*(8), *heddle-bridge*(8), *heddle-portmap*(8), *nft*(8), _/usr/share/doc/heddle/nftables.md_
