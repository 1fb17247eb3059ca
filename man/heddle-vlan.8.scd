heddle-vlan(8)

# NAME

vlan - CNI plugin that gives a container a VLAN subinterface of a host interface

# EXAMPLE

Put a container on VLAN 100 of trunk0:

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "tagged",
  "plugins": [
    {
      "type": "vlan",
      "master": "trunk0",
      "vlanId": 100,
      "capabilities": { "ips": true },
      "ipam": {
        "type": "host-local",
        "ranges": [
          [{ "subnet": "10.77.0.0/24" }],
          [{ "subnet": "fd00:77::/64" }]
        ],
        "routes": [{ "dst": "0.0.0.0/0" }]
      }
    }
  ]
}
```

# DESCRIPTION

ADD creates an 802.1Q VLAN interface on the master and places it in the container as CNI_IFNAME. Frames that the container sends leave the
master with that VLAN's tag.

The kernel allows one VLAN interface per master and VLAN, so ADD refuses a second container and names the VLAN ID. To put several containers
on one VLAN, use *heddle-bridge*(8) with its _vlan_ key, or *heddle-macvlan*(8) with a VLAN interface as the master.

The interface exists only in the container, and is the only interface in the result. ADD stores a tag that identifies the attachment (the
owner tag) in the interface's alias, and DEL deletes only an interface with that tag. If the namespace is already gone, DEL just releases
the addresses. GC searches all mounted network namespaces for the interfaces of stale attachments.

# KEYS

*master* (string, required)
	The parent interface.

*vlanId* (0 to 4094, default 0)
	The VLAN ID. With 0, frames are priority-tagged and belong to no VLAN.

*mtu* (0 to the master's MTU, default 0)
	MTU of the interface. 0 means the master's MTU.

*linkInContainer* (boolean, default false)
	Look for the master in the container instead of on the host.

*ipam* (object)
	The IPAM plugin and its configuration; see *heddle-host-local*(8) and *heddle-static*(8).
	Without this key, the container gets an interface but no address.

*dns* (object: nameservers, domain, search, options)
	If any of its keys is set, the *dns* object replaces the DNS settings that IPAM returns.

# EXIT STATUS

0 on success. On failure the plugin exits with 1 and prints a CNI error object on standard output.
*heddle*(8), or _man/heddle.8.scd_ in the sources, lists the common codes.

If the kernel lacks the driver for this type of interface, the error names the missing driver.

# SEE ALSO

*heddle-bridge*(8), *heddle-macvlan*(8), *heddle-ipvlan*(8), *ip-link*(8)

_/usr/share/doc/heddle/upstream.md_, or _docs/upstream.md_ in the sources, lists the differences from the upstream plugin.
