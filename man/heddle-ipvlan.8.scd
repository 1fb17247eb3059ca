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

The interface exists only in the container, and is the only interface in the result. ADD stores a tag that identifies the attachment (the
owner tag) in the interface's alias, and DEL deletes only an interface with that tag. If the namespace is already gone, DEL just releases
the addresses. GC searches all mounted network namespaces for the interfaces of stale attachments.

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

*dns* (object: nameservers, domain, search, options)
	If any of its keys is set, the *dns* object replaces the DNS settings that IPAM returns.

# EXIT STATUS

0 on success. On failure the plugin exits with 1 and prints a CNI error object on standard output.
*heddle*(8), or _man/heddle.8.scd_ in the sources, lists the common codes.

If the kernel lacks the driver for this type of interface, the error names the missing driver.

# SEE ALSO

*heddle-macvlan*(8), *heddle-vlan*(8), *ip-link*(8)

_/usr/share/doc/heddle/upstream.md_, or _docs/upstream.md_ in the sources, lists the differences from the upstream plugin.
