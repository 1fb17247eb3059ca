heddle-ptp(8)

# NAME

ptp - CNI plugin that connects a container to the host with a routed point-to-point link

# EXAMPLE

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "routed",
  "plugins": [
    {
      "type": "ptp",
      "ipMasq": true,
      "capabilities": { "ips": true, "mac": true },
      "ipam": {
        "type": "host-local",
        "ranges": [
          [{ "subnet": "10.70.0.0/16" }],
          [{ "subnet": "fd00:70::/64" }]
        ],
        "routes": [{ "dst": "0.0.0.0/0" }, { "dst": "::/0" }]
      }
    },
    { "type": "firewall", "unpublished": "closed" }
  ]
}
```

The entry for *heddle-firewall*(8) lets the containers out where Docker or ufw drops forwarded packets, and closes their unpublished ports to
other machines. Containers on heddle's other networks can still connect.

*The entry also lets these containers reach the unpublished ports of heddle's other networks*, except those with *-o isolate=strict* or the
key _strict_. If the containers need not reach each other, add the _ingressPolicy_ "same-bridge". It separates them from all networks with
such a policy, but also from each other, because they share no bridge.

# DESCRIPTION

ADD creates a veth pair, without a bridge. One end becomes CNI_IFNAME in the container. The other end stays on the host, and is named _hv_ plus 13
characters of a hash of the network name, container ID and interface name. The result lists the host end and the container end, in that order.

The host end gets the gateway addresses as /32 and /128, and the host routes the container's addresses through it. In the container, only the
gateway is on-link, and the rest of the subnet is routed through the gateway. All traffic between containers is therefore routed by the host
and subject to its forwarding rules.

ADD enables IP forwarding for the address families in use.

The MAC address is the first of these that is set: _runtimeConfig.mac_ (capability "mac"), _args.cni.mac_, MAC in CNI_ARGS. If none is set,
the MAC address is random.

# KEYS

*ipam* (object, required)
	The IPAM plugin and its configuration; see *heddle-host-local*(8) and *heddle-static*(8).
	IPAM must return at least one address. If IPAM returns no gateway, the first address of the subnet is used. For a /32 or /128, IPAM must
	return a gateway. *ptp* needs the addresses before it creates the interface, so it cannot use an IPAM plugin such as dhcp, which sends its
	request through the interface.

*ipMasq* (boolean, default false)
	Masquerade packets that leave the container's network, except multicast.

*ipMasqBackend* ("nftables", "iptables" or "heddle", default "nftables")
	With "nftables", each address is a set element in the table _inet heddle_. With "iptables", each container gets a chain with the name
	that the upstream plugin would give it. For "heddle", see *heddle-bridge*(8).

*tuning*, *portmap*, *firewall*, *bandwidth*, *dnsname*, *policy* (objects)
	Run the chained plugin of that name inside this plugin's process; see PARTS in *heddle-bridge*(8).

*mtu* (0 to 65535, default 0)
	MTU of both ends. 0 means the kernel's default.

# SEE ALSO

*heddle*(8), *heddle-bridge*(8), *heddle-host-local*(8), *heddle-static*(8), *ip-route*(8), *nft*(8)
