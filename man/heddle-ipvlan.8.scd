heddle-ipvlan(8)

# NAME

ipvlan - CNI plugin that connects a container to a host interface's network, sharing its MAC address

# EXAMPLE

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "one-mac",
  "plugins": [
    {
      "type": "ipvlan",
      "master": "wire0",
      "mode": "l2",
      "capabilities": { "ips": true },
      "ipam": {
        "type": "host-local",
        "ranges": [
          [{ "subnet": "10.78.0.0/24", "rangeStart": "10.78.0.100", "rangeEnd": "10.78.0.199" }],
          [{ "subnet": "fd00:78::/64" }]
        ],
        "routes": [{ "dst": "0.0.0.0/0" }]
      }
    }
  ]
}
```

# DESCRIPTION

ADD creates an ipvlan interface on the master and places it in the container as CNI_IFNAME. The interface shares the master's MAC address,
so use this plugin where a switch or cloud provider allows only one MAC address per port.

The kernel imposes two limits. The container and the host cannot reach each other through the master, and a master cannot have ipvlan and
macvlan interfaces at the same time.

If the plugin has no *ipam* and follows another plugin in a chain, it uses the addresses from that plugin's result.

# KEYS

*master* (string)
	The parent interface. The default is the interface in prevResult if there is exactly one. Otherwise the default is the interface of the IPv4
	default route, or failing that, of the IPv6 default route.

*mode* ("l2", "l3" or "l3s", default "l2")
	In mode "l2" the container answers ARP and receives broadcasts. In mode "l3" the container does not answer ARP or receive broadcasts, and
	its packets are routed by the host's routing table. "l3s" is like "l3", but the packets also traverse the host's netfilter hooks. All
	ipvlan interfaces on a master share one mode.

*mtu* (0 to the master's MTU, default 0)
	MTU of the interface. 0 means the master's MTU.

*linkInContainer* (boolean, default false)
	Look for the master in the container instead of on the host.

*ipam* (object)
	The IPAM plugin and its configuration; see *heddle-host-local*(8) and *heddle-static*(8).
	Required unless prevResult contains addresses.

# SEE ALSO

*heddle*(8), *heddle-macvlan*(8), *heddle-vlan*(8), *ip-link*(8)
