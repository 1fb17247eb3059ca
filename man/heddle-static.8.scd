heddle-static(8)

# NAME

static - CNI IPAM plugin that assigns fixed addresses

# EXAMPLE

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "home-network",
  "plugins": [{
    "type": "bridge",
    "ipam": {
      "type": "static",
      "addresses": [
        { "address": "10.33.1.5/24", "gateway": "10.33.1.1" },
        { "address": "fd00:1::5/64" }
      ],
      "routes": [{ "dst": "0.0.0.0/0" }],
      "dns": { "nameservers": ["10.33.1.1"] }
    }
  }]
}
```

# DESCRIPTION

The plugin that creates the interface calls *static* to get the addresses. *static* returns the configured addresses and stores nothing, so
you must make sure that no two containers get the same address. CNI 0.1.0 and 0.2.0 allow only one address per family.

# KEYS

*addresses* (list of {"address": address/length, "gateway": address})
	The addresses to assign. The gateway is optional.

*routes* (list of {"dst", "gw", "mtu", "advmss", "priority", "table", "scope"})
	Routes to return unchanged in the result. Only _dst_ is required.

*dns* (object: nameservers, domain, search, options)
	DNS settings to return in the result.

The runtime can pass these:

*IP* in CNI_ARGS (comma-separated list of address/length)
	Addresses to assign in addition to *addresses*. An address that is there already, with the same prefix length, is assigned once.

*GATEWAY* in CNI_ARGS (comma-separated list of addresses)
	Gateways. Each one applies to the addresses in its subnet.

*args.cni.ips* (list of address/length)
	Replaces the addresses from *addresses* and CNI_ARGS.

*runtimeConfig.ips* (capability "ips"; list of address/length)
	Replaces the addresses from all other sources.

# SEE ALSO

*heddle*(8), *heddle-bridge*(8), *heddle-host-local*(8)
