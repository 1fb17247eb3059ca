heddle-portmap(8)

# NAME

portmap - CNI plugin that publishes a container's ports on the host

# EXAMPLE

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "published",
  "plugins": [
    {
      "type": "bridge",
      "bridge": "pub0",
      "isDefaultGateway": true,
      "ipMasq": true,
      "hairpinMode": true,
      "ipam": { "type": "host-local", "subnet": "10.75.0.0/24" }
    },
    {
      "type": "portmap",
      "capabilities": { "portMappings": true }
    },
    { "type": "firewall", "ingressPolicy": "same-bridge", "unpublished": "closed" }
  ]
}
```

# DESCRIPTION

This is a chained plugin: list it after the plugin that creates the interface.
The previous plugin's result is returned unchanged.

The runtime passes the ports in _runtimeConfig.portMappings_. The plugin forwards each host port with DNAT to the first IPv4 address and the
first IPv6 address that CNI_IFNAME has in the result. If there are no mappings, ADD does nothing.

## Clients

A published port is open on all of the host's addresses, or only on _hostIP_ if that key is set. The port can be reached from other machines, from
the host itself (including at 127.0.0.1), from other containers, and from the container itself. If br_netfilter is enabled, a container on
a bridge needs the bridge plugin's *hairpinMode* to reach itself.

The container normally sees the client's real address. The following clients are masqueraded to the host's address, because replies would
otherwise bypass the NAT:

- clients that connect to 127.0.0.1
- the container itself
- clients on the same bridge, unless br_netfilter is enabled

## Port conflicts

A host port belongs to one container. However, if container A has published a port on one host address, container B may still publish that port on all addresses. Connections to
that one address go to A, and connections to all other addresses go to B.

If a process on the host listens on the port, ADD succeeds with a warning on standard error, and that process gets no new connections.
The same holds for the published port of a cluster service (*heddle-service*(8)), on this host.

## Kubernetes Services

If a Service has the same address and port as a pod's _hostPort_, the Service gets the connections, as with the upstream plugin. The plugin
recognises a pod by K8S_POD_NAMESPACE in CNI_ARGS, and looks up its ports after the DNAT rules of iptables and kube-proxy. With the nftables
backend, the ports of all other containers come before those rules.

## Containers on several networks

Engines pass a container's ports to each of its networks, in any order. A port is forwarded through the first network that gives the
container a default route, because the other networks may be internal. If no network provides a default route, the first network is used.

If you detach the container from the network that forwards a port, another of its networks takes over the port. If the new network restricts
its clients (see CONDITIONS), the port stays closed until you run *heddle repair*.

# KEYS

*runtimeConfig.portMappings* (list of objects)
	The port mappings, which may cover at most 65,535 ports in total. Each mapping has these keys:

	- *hostPort*, *containerPort*: 1 to 65535.
	- *protocol*: "tcp" (the default), "udp" or "sctp"; case-insensitive.
	- *hostIP*: the host address to publish on; by default, all addresses. "0.0.0.0" and "::" mean all addresses of that family.
	- *range*: the number of consecutive ports to map, on both sides; by default, 1.
	- *reserved*, *reservedAllIPv4*, *reservedAllIPv6*, *afterServices*, *direct*: booleans that only heddle's drivers and *heddle repair* set.
	- *inputRules*: true in all mappings if the host's input rules are to decide. DNAT then serves only the host itself, and heddle-ports
	  relays other clients' TCP and UDP, whatever the forward rules say. It needs the built-in portmap with nftables, and has no
	  effect with conditions or an _ingress_ ACL. heddle's drivers set it for Podman's _firewall_driver = "none"_ and for
	  Docker's _"iptables": false_.
	- *inputRulesIPv6*: the same for IPv6 clients alone. *heddle-docker*(8) sets it for _"ip6tables": false_.
	- *listRestricts*: true in all mappings, with either of these keys, if a client must pass the network's ingress allow-list as well as
	  the input rules. Without it, that list decides alone. heddle's drivers set it.

*hostIP* (string, default: all addresses)
	The default for mappings that have no _hostIP_.

*backend* ("nftables" or "iptables")
	With "nftables", each port is a map element in the table _inet heddle_. With "iptables", each container gets a chain with the name that
	the upstream plugin would give it, because engines look for those names.

	The default is "nftables". The default changes to "iptables" if the config has *externalSetMarkChain* or conditions in iptables syntax, as
	configs written for the upstream plugin do.

*relay* ("off", "auto" or "force")
	Which clients heddle-ports relays.

	"off": none.++
"auto": all clients that the section HEDDLE-PORTS allows.++
"force": like "auto", but also while the administrator's rules can drop forwarded packets. Internal networks and ACLs are still enforced.

	The default is like "auto", but leaves ports closed to IPv6 clients from outside the host where the upstream plugin and Podman's own
	driver do. See *Clients outside the host*.

*relayLenient* (boolean, default false)
	Like *relay* "force". It has no effect if *relay* is "off", or on an IPv4-only container whose ports the default leaves closed.
	Single-host networks that Docker creates without the option *relay* have this key.

*snat* (boolean, default true)
	If false, clients are never masqueraded, so the container always sees their real address. The port is then unreachable at 127.0.0.1, from
	the container itself and, unless br_netfilter is enabled, from the same bridge.

*masqAll* (boolean, default false)
	Masquerade all clients to the host's address. Has no effect if *snat* is false.

*routedV4*, *routedV6* (boolean, default false)
	Also open published ports at the container's own address of that family, so that a host with a route to the container can connect to the
	container port directly. Ports that are published on localhost are excluded. When built into *heddle-bridge*(8), portmap inherits these
	keys from the bridge plugin. The keys have no effect with iptables.

*markMasqBit* (0 to 31, default 13)
	With iptables, the mark bit that selects packets for masquerading. nftables does not need a mark bit. Avoid 31, which the bridges' tc filter clears.

*externalSetMarkChain* (string)
	With iptables, another tool's existing chain that marks packets for masquerading. If this key is combined with _"backend": "nftables"_, the
	plugin fails with code 2.

*conditionsV4*, *conditionsV6* (lists of strings)
	Publish the IPv4 or IPv6 ports only to clients that match. For nftables, see CONDITIONS. With iptables, the strings are arguments for the
	rule that jumps to the container's chain, such as _["!", "-s", "192.0.2.0/24"]_.

# CONDITIONS

With nftables, *conditionsV4* and *conditionsV6* use a subset of the *nft*(8) syntax. You can split the text into strings at any space:

```
"conditionsV4": ["ip saddr { 192.0.2.0/24, 198.51.100.7 }", "iifname != \"wan0\""],
"conditionsV6": ["ip6 saddr 2001:db8::/32"]
```

A packet must match all conditions. These expressions are supported:

*ip saddr*, *ip daddr*, *ip6 saddr*, *ip6 daddr*
	The client's address (saddr) or the host's (daddr). The value is an address, a prefix or a range _A-B_. Use *ip* in conditionsV4 and *ip6*
	in conditionsV6.

*iifname*
	The incoming interface. The value is a name, or a prefix followed by _\*_. Packets from the host itself have no incoming interface.

*tcp dport*, *tcp sport*, and the same for *udp* and *sctp*
	A port or a range _A-B_. _dport_ is the host port, before DNAT.

*meta mark*, *meta mark &* _MASK_
	A packet mark that your own rules have set. The value is a number. A mask must be followed by *==* or *!=*.

A value may be preceded by *==* or *!=*, and may be a comma-separated set in braces.

Each network has its own conditions. A container keeps the conditions from its ADD until its DEL, even if the config changes in between.
If a port is mapped
both for one address and for all addresses, connections to that one address are checked only against the conditions of the single-address
mapping.

# HEDDLE-PORTS

DNAT cannot handle every client. heddle-ports, a userspace relay similar to docker-proxy, handles these:

- IPv6 clients of an IPv4-only container
- clients that connect to ::1 or to a link-local address
- broadcasts to a UDP port
- clients that connect to 127.0.0.1 while _route_localnet_ is off
- other clients than the host itself, at a mapping with *inputRules* or a port of *heddle-users*(8)

The relay serves ports that are published on all addresses or have *inputRules*, and clients of 127.0.0.1 or ::1 also at a port that is published only there. If an
IPv4-only container publishes a port on :: or on one IPv6 address, the relay serves IPv6 clients only, and only at that address.
Ports with conditions, ports with *snat* set to
false, and the ports of pods are never relayed. ADD refuses a port at ::1 that the relay cannot serve.

When the relay serves a client on the host itself, the container sees the host's address on the container's network as the source.

## Clients outside the host

At a mapping with *inputRules* and at a user's port, the container sees the client's own address, and with UDP also its port. All other relayed clients appear to
come from *192.0.0.8*, the IPv4 dummy address of RFC 7600, or from 100:0:0:1::8. So do link-local clients, clients on one of the
container's own subnets or on a bridge of Docker's, IPv6 clients that are relayed to IPv4, and all clients if heddle-ports runs in a user namespace. The container replies through its default route on the network
that publishes the port.

The host's firewall must accept the published port in INPUT, as it would for a local process. Outside clients are not relayed:

- into or out of an internal network, or between the containers of an isolated network, unless it has _hairpin_ and its bridge has other machines
- to a container with an _ingress_ ACL, or from a network with an _egress_ ACL
- under an ingress allow-list, unless the mapping has *listRestricts*; even then not broadcasts, link-local clients, or IPv6 clients of an
  IPv4-only container
- while any of the administrator's rules can drop forwarded packets, unless *relay* is "force", *relayLenient* is set, or the
  mapping has *inputRules*
- over IPv6 if portmap runs as a separate plugin in a chain, unless *relay* is "auto" or "force"
- over IPv6 to an IPv4-only container that is not Docker's, unless *relay* is "auto" or "force", or the port is published only on :: or on
  one IPv6 address

A new rule or policy that
forbids a relayed connection also closes it. A change of nftables, such as a closed port, a new list or a flush, applies to the next client.
A change of interfaces or of the container's addresses alone can take a second.

## Differences from DNAT

For an outside client at a user's port, in both families:

[[ *Case*
:< *Root's port, by DNAT*
:< *The relay*
|  the TCP source port that the container sees
:  the client's
:  one that the host chooses
|  another tool's redirect to the port
:  does not reach the container
:  reaches it
|  a ban during a connection
:  must be a forward rule
:  must be an input rule

The relay does not bind a UDP client's port: a conntrack entry translates to it. The container sees another port if the same client port already
has a flow with the same container port: through a second address of the host, or one that the container has begun. So it does if your rules put the flow into a conntrack zone,
or if the kernel lacks _nf_conntrack_netlink_. If the relay is killed, its entries remain: what the container sends from that port to such a client is lost
until the client sends again or the entry has been idle for two minutes.

What the container sends from a second port, as with TFTP, or after conntrack has forgotten the flow, is an outgoing connection of its own.
Forward rules and the egress allow-list decide about it and its replies, and input rules do not. So do not run *conntrack -D* after a ban in the input rules:
if the container has the same port as the host and keeps sending, the session then goes on.

## Limits

[[ *Outside clients*
:< *TCP connections*
:< *UDP flows*
|  per address and port
:  8192
:  2048
|  per IPv6 /64 and port
:  12288
:  3072
|  per port
:  16384
:  4096
|  for all ports of one user, or of root
:  24576
:  6144
|  in total
:  32768
:  8192

The limits are lower in proportion if the hard limit on open files is below 131072 for TCP, or 65536 for UDP.

A new TCP connection that exceeds a limit is reset, and the relay logs that at most once a minute.
A new UDP flow that exceeds a limit replaces the least recently used flow. UDP flows expire when they have been idle for _net.netfilter.nf_conntrack_udp_timeout_stream_, by default 120 seconds, or as soon as their
port is mapped elsewhere.

When short connections have left every port of _net.ipv4.ip_local_port_range_ in TIME_WAIT, the relay reuses ports from the upper half of that range,
about as many as are open at once. The host's programs cannot connect from those meanwhile. The container must not have switched TCP timestamps off.

New UDP flows wait in a queue for each port, and the ports take turns. A port that gets more than the relay can open loses only its own excess.
Its queue holds 1024 flows and up to 1.7 MiB, and all queues together 16 MiB. An open flow buffers up to 512 KiB of replies, or _net.core.rmem_default_ if that is more.

## Redirected clients

If another tool's DNAT rule leads an outside client to a published port of the host itself, the client is relayed at a user's port. It is also relayed at
a mapping with *inputRules*, unless the network enforces an ingress allow-list. At other ports it reaches the host's own listener, but it may be
refused if the port has *relay* "force" or *relayLenient* while another has *inputRules*. Except at a user's port, the first such TCP client over IPv6 may be reset.

## Processes

One relay serves all ports on a host. Under
systemd the relay runs as the service _heddle-ports_, or for rootless Podman in the user's scope _heddle-ports-N.scope_.

The relay listens on port 14, which IANA has not assigned, at six addresses that are not on any interface: 169.254.53._N_ and
fd53:6865:6464:6c65::_N_, where _N_ is 54, 55 or 57. While the relay runs, no other program can bind port 14 on all addresses. Docker and Podman
therefore cannot publish that port, although *heddle attach* can. If the relay is idle, *systemctl stop heddle-ports* frees the port.

# FILES

_/proc/sys/net/ipv4/conf/IFNAME/route_localnet_
	Set to 1 on the host interface that faces the container when a port is published on 127.0.0.1. With nftables, a rule in the table
	_inet heddle_ then drops packets for 127.0.0.0/8 that arrive from outside.

# ERROR CODES

|[ *Code*
:< *Meaning*
|  2
:  the backend does not support a key
|  5
:  iptables failed
|  7
:  invalid config, missing prevResult, or another container's mapping for all addresses covers the port
|  11
:  the nftables ruleset kept changing concurrently; try again
|  999
:  the port is taken, or any other error

# SEE ALSO

*heddle*(8), *heddle-bridge*(8), *heddle-firewall*(8), *nft*(8), *iptables*(8)
