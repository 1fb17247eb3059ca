heddle-dummy(8)

# NAME

dummy - CNI plugin that gives a container an address on a dummy interface

# EXAMPLE

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "own-address",
  "plugins": [
    {
      "type": "dummy",
      "capabilities": { "ips": true },
      "ipam": {
        "type": "host-local",
        "subnet": "10.79.0.0/24"
      }
    }
  ]
}
```

# DESCRIPTION

ADD creates a dummy interface in the container and assigns it the addresses from IPAM. A dummy interface drops all packets that are sent
through it. Use the interface to hold an address that a router, or a program in the container, announces.

# KEYS

*ipam* (object, required)
	The IPAM plugin and its configuration; see *heddle-host-local*(8) and *heddle-static*(8).

# SEE ALSO

*heddle*(8), *heddle-host-local*(8), *heddle-static*(8), *ip-link*(8)
