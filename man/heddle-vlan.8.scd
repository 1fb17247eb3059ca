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

# SEE ALSO

*heddle*(8), *heddle-bridge*(8), *heddle-macvlan*(8), *heddle-ipvlan*(8), *ip-link*(8)
