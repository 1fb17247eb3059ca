heddle-vrf(8)

# NAME

vrf - CNI plugin that puts a container's interface into a VRF

# EXAMPLE

Put the container's interface on this network into the VRF blue:

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "apart",
  "plugins": [
    {
      "type": "bridge",
      "bridge": "apart0",
      "isGateway": true,
      "ipam": {
        "type": "host-local",
        "ranges": [
          [{ "subnet": "10.82.0.0/24" }],
          [{ "subnet": "fd00:82::/64" }]
        ],
        "routes": [
          { "dst": "0.0.0.0/0" },
          { "dst": "::/0" }
        ]
      }
    },
    {
      "type": "vrf",
      "vrfname": "blue"
    }
  ]
}
```

# DESCRIPTION

A VRF (virtual routing and forwarding) device gives its member interfaces a separate routing table.

This is a chained plugin: list it after the plugin that creates the interface.
The previous plugin's result is returned unchanged. The plugin supports CNI versions 0.3.0 to 1.1.0.

*ADD* creates the VRF in the container if necessary, and adds the interface to it. The kernel removes the interface's routes and IPv6 addresses
when the interface joins a VRF. ADD restores the addresses, and recreates the routes in the VRF's table.

*DEL* deletes the VRF if no other interface is in it.

# KEYS

*vrfname* (string, required)
	Name of the VRF. A container's networks share a VRF if they use the same name.

*table* (1 to 4294967295, default: the lowest number that no VRF uses)
	The VRF's routing table. If the VRF already exists with a different table, ADD fails.

# SEE ALSO

*heddle*(8), *heddle-sbr*(8), *ip-vrf*(8)
