heddle-host-local(8)

# NAME

host-local - CNI IPAM plugin that allocates addresses from ranges and stores the leases in files

# EXAMPLE

This network is 10.33.1.0/24 with the gateway 10.33.1.1. Addresses are allocated in sequence from 10.33.1.128. A container can also
request any other address in the subnet, except .5 and .6, which are reserved for other machines.

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "home-network",
  "plugins": [{
    "type": "bridge",
    "isDefaultGateway": true,
    "capabilities": { "ips": true },
    "ipam": {
      "type": "host-local",
      "subnet": "10.33.1.0/24",
      "gateway": "10.33.1.1",
      "ipRange": "10.33.1.128/25",
      "exclude": ["10.33.1.5", "10.33.1.6"]
    }
  }]
}
```

For dual stack, give one range set per address family:

```
"ipam": {
  "type": "host-local",
  "ranges": [
    [{ "subnet": "10.33.1.0/24" }],
    [{ "subnet": "fd00:1::/64" }]
  ],
  "routes": [{ "dst": "0.0.0.0/0" }, { "dst": "::/0" }]
}
```

# DESCRIPTION

The plugin that creates the interface calls host-local to allocate addresses. Within a network, an address is leased to one attachment at a
time, until that attachment's DEL.

_ranges_ is a list of range sets, and an attachment gets one address from each set. A set is a list of at most 1,024 ranges of the same
address family. CNI 0.1.0 and 0.2.0 allow only one address per family.

Addresses are allocated round robin, starting after the most recently allocated one. The network address, the broadcast address, the
gateway and excluded addresses are never allocated. As in the upstream plugin, a requested address counts as the most recent one. However,
an address that heddle's driver for Podman or *heddle-users*(8) requests does not move the round-robin position, if heddle, Docker or Podman 5 created the network.

# KEYS

These keys describe a range. For a single range, you can put them directly into _ipam_.

*subnet* (address/length, required)
	The subnet, without host bits. It must be at least a /30 for IPv4, or a /126 for IPv6.

*rangeStart*, *rangeEnd* (addresses, default: the first and last of the subnet)
	Bounds of the range. Requested addresses must also be within these bounds.

*gateway* (address, default: the first of the subnet)
	The gateway to return in the result. It may be outside the subnet, such as a router at fe80::1. An IPv4 gateway there needs a route on
	the link before the routes through it: *{"dst": "192.0.2.1/32", "gw": "0.0.0.0", "scope": 253}*.

*ipRange* (address/length, or FIRST-LAST)
	The part of the subnet to allocate from automatically. Addresses outside that part are allocated only on request. This corresponds to
	*docker network create --ip-range*. Host bits are ignored.

*exclude* (list of addresses)
	Addresses that are never allocated, not even on request. This corresponds to *docker network create --aux-address*.

These keys go into _ipam_:

*ranges* (list of lists of ranges)
	The range sets. Several ranges may be in the same subnet, but they must not overlap.

*routes* (list of {"dst", "gw", "mtu", "advmss", "priority", "table", "scope"})
	Routes to return unchanged in the result. Only _dst_ is required.

*resolvConf* (path)
	A *resolv.conf*(5) file of at most 1 MiB. Its nameserver, domain, search and options entries are returned in the result.

*fromTop* (boolean, default false)
	Allocate downwards from the end of the range: round robin within its top quarter, then the highest free address once that quarter is
	full. Use this key to share a range with an allocator that fills it from the bottom, such as Docker's own IPAM.

*dataDir* (path, default "/var/lib/cni/networks")
	Where to store leases. Each network has its own subdirectory.

The runtime can pass these:

*runtimeConfig.ipRanges* (capability "ipRanges")
	Range sets in the format of _ranges_. These range sets are placed before the configured ones.

*IP* in CNI_ARGS (comma-separated), *args.cni.ips*, *runtimeConfig.ips* (capability "ips"; lists)
	Requested addresses, with or without a prefix length, at most one per range set. If any requested address is unavailable, ADD fails and
	allocates nothing. An address that is given more than once is one request.

# VERBS

*ADD* fails for an attachment that already has leases. Run DEL before you add the attachment again.

*GC* removes all of the network's leases except those of the attachments that the runtime lists as valid, and of those whose
namespace still exists and whose interface or chained plugins are heddle's.

*STATUS* fails with code 50 if leases cannot be written.
With the capability
_ipRanges_, STATUS needs no range in the config.

# FILES

_DATADIR/NETWORK/ADDRESS_
	A lease: the container ID, CR, LF and the interface name; at most 4,095 characters.

_DATADIR/NETWORK/last_reserved_ip.N_
	The address most recently allocated from range set N.

_DATADIR/NETWORK/lock_
	Locked while leases are changed.

_DATADIR/NETWORK/.heddle-index_
	An index from attachments to addresses, which avoids reading every lease. You can delete it at any time.

The lease files, _last_reserved_ip.N_ and _lock_ have the format of the upstream host-local plugin. heddle's plugin and the upstream plugin
can use the same directory, even concurrently, so you can switch a host from one to the other while containers are running.

## Lost and stale leases

If leases are deleted while their containers are running, the next ADD restores them before it allocates an address,
unless another project's plugin has attached the container.

Leases belong to a network's name. If you rename or copy a conflist, heddle's *bridge* plugin also skips the addresses that containers of the
other name have on the same bridge and VLAN, and refuses a request for one. Two names can still give out one address if their ADDs run at
the same moment, or on a bridge that heddle has not created if you go back to a name that was in use since the boot.

Each lease has the extended attribute _user.heddle.boot_, which holds the machine ID and the boot ID. Whenever the plugin reads the leases,
as the first ADD after a reboot does, it removes the leases from earlier boots of this machine. The plugin keeps leases without the
attribute, and leases on NFS, SMB, AFS, Ceph, 9p, GFS2 and OCFS2. To keep a lease across reboots:

```
setfattr -n user.heddle.boot -v keep /var/lib/cni/networks/home-network/10.33.1.130
```

# ERROR CODES

|[ *Code*
:< *Meaning*
|  11
:  the lock was not available within 10 seconds
|  50
:  ADD: a range set is exhausted. STATUS: leases cannot be written

# SEE ALSO

*heddle*(8), *heddle-bridge*(8), *heddle-static*(8), *setfattr*(1)
