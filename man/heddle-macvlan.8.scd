heddle-macvlan(8)

# NAME

macvlan - CNI plugin that connects a container to a host interface's network, with its own MAC address

# EXAMPLE

Put containers on the LAN of eth1, with addresses from 10.72.0.100 to 10.72.0.199:

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "on-the-wire",
  "plugins": [{
    "type": "macvlan",
    "master": "eth1",
    "mode": "bridge",
    "capabilities": { "ips": true, "mac": true },
    "ipam": {
      "type": "host-local",
      "ranges": [[{ "subnet": "10.72.0.0/24", "rangeStart": "10.72.0.100", "rangeEnd": "10.72.0.199" }]],
      "routes": [{ "dst": "0.0.0.0/0" }]
    }
  }]
}
```

# DESCRIPTION

ADD creates a macvlan interface on the master and moves it into the container as CNI_IFNAME. The container appears on the master's network
as a separate machine with its own MAC address. The kernel does not pass packets between the container and the host itself; see HOST ACCESS.

Other machines on that network may already use an address that IPAM hands out. ADD therefore checks each address against the host's own
addresses and routes, and sends three ARP probes within 90 ms (RFC 5227). If an address is in use, ADD requests the next one from IPAM. If
the address in use was explicitly requested, ADD fails with code 7. A device that answers ARP for every address, as the routers of hosting
and cloud providers do, does not count as a conflict.

If the network has no IPv6, the container ignores router advertisements.
For SLAAC, set *net.ipv6.conf.IFNAME.accept_ra* to 1 with *heddle-tuning*(8).

STATUS fails with code 50 if the master is missing or down.

# KEYS

*master* (string)
	The parent interface. The default is the interface of the IPv4 default route, or failing that, of the IPv6 default route. While the
	master is down, containers start but have no connectivity.

*mode* ("bridge", "private", "vepa" or "passthru", default "bridge")
	"bridge": containers on the same master reach each other directly.++
"private": containers on the same master cannot reach each other.++
"vepa": containers reach each other through an external switch that reflects frames (hairpin).++
"passthru": the master serves a single container, which uses the master's MAC address.

*mtu* (0 to the master's MTU, default 0)
	MTU of the interface. 0 means the master's MTU.

*mac* (string, default: random)
	MAC address of the interface. The runtime can override this key with _runtimeConfig.mac_ (capability "mac"), _args.cni.mac_ or MAC in CNI_ARGS,
	in that order of precedence. Not allowed in passthru mode.

*bcqueuelen* (number, default 0)
	Length of the queue for broadcast and multicast frames. The kernel uses the largest value among all macvlan interfaces on a master. 0 means
	the kernel's default. Requires Linux 5.11; on older kernels the key is an error.

*linkInContainer* (boolean, default false)
	Look for the master in the container instead of on the host.

*pinned* (boolean, default false)
	Enforce anti-spoofing that the container cannot undo. The macvlan interface stays on the host, and the container gets one end of a veth
	pair. No matter how the container configures its interface, the host passes only frames with the container's own MAC and IP addresses. The
	host also checks the addresses inside ARP and neighbour discovery messages. DHCP requests are dropped. Requires *ipam*, and cannot be
	combined with passthru mode or *linkInContainer*. *heddle-users*(8) sets this key for rootless containers.

*hostAccess* (array of an IPv4 address, an IPv6 address, or both)
	The host's addresses on this network; see HOST ACCESS. They must be in the containers' subnet, and IPAM must not hand them out.
	Requires bridge mode, and cannot be combined with *linkInContainer* or the dhcp plugin.

*hostAccessForward* (boolean, default false)
	With *hostAccess*, forward between the containers and the host's published ports and bridge containers; see HOST ACCESS.

*ipam* (object)
	The IPAM plugin and its configuration; see *heddle-host-local*(8) and *heddle-static*(8).
	Without this key, or with an empty type, the container gets an interface but no address.

*tuning*, *portmap*, *firewall*, *bandwidth*, *dnsname*, *policy* (objects)
	Run the chained plugin of that name inside this plugin's process; see PARTS in *heddle-bridge*(8).

# HOST ACCESS

With *hostAccess*, the network's first ADD gives the host a macvlan of its own on the master, named hv-_ID_ after the network's ID.

If one of the addresses is leased to a container, or another machine answers for it, host access is *withdrawn*: the device is deleted, and
*heddle doctor* reports the holder. The next ADD or
*heddle repair* that finds the addresses free creates the device again.

If _net.ipv4.conf.all.arp_ignore_ is above 1, containers cannot resolve the device's IPv4 address.

*heddle repair* restores the device, and its routes and rules. The device stays when the last container leaves. It is deleted by the first repair or update after the key
is removed, by *heddle network rm*, and by *heddle restore-host*.

# ERROR CODES

|[ *Code*
:< *Meaning*
|  2
:  the kernel does not support *bcqueuelen*

# SEE ALSO

*heddle*(8), *heddle-bridge*(8), *heddle-host-local*(8), *heddle-static*(8), *ip-link*(8)
