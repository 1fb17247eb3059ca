heddle-dhcp(8)

# NAME

dhcp - CNI IPAM plugin that leases a container's address from a DHCP server

# EXAMPLE

Put containers on the LAN of eth0, and send each container's name to the DHCP server:

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "lan",
  "plugins": [
    {
      "type": "macvlan",
      "master": "eth0",
      "ipam": {
        "type": "dhcp",
        "provide": [{ "option": "host-name", "fromArg": "K8S_POD_NAME" }]
      }
    }
  ]
}
```

Leases must be renewed, so the plugin needs its daemon on the host:

```
systemctl enable --now heddle-dhcp.socket
```

# SYNOPSIS

*dhcp daemon* [*-socketpath* _PATH_] [*-pidfile* _PATH_] [*-hostprefix* _PATH_] [*-broadcast*] [*-timeout* _TIME_] [*-resendmax* _TIME_] [*-resendtimeout* _TIME_]

# DESCRIPTION

*dhcp* is called by the plugin that creates the interface.
Only IPv4 is supported.

*ADD* asks the daemon for a lease. The result contains the address, gateway, routes, DNS servers and domain that the server supplies. If
another host on the network already uses the address, the daemon declines it and requests another.

*DEL* releases the lease while the interface still exists. DEL also succeeds when the daemon is not running. In that case the server reuses the
address only after the lease has expired.

*GC* drops the leases that no longer belong to a container. The server reuses those addresses after the leases have expired.

## Renewal and expiry

Leases are stored in the
directory _PATH_.leases, where _PATH_ is the daemon's socket, so they survive a restart of the daemon. While the daemon is not running, no
address is renewed or removed.

A renewal only extends the lease. If it has another router, other routes or other DNS servers, reattach the container to apply them.

When a lease expires or its server revokes it, the daemon removes the address and its routes from the interface and keeps requesting the
same address. Once a server leases that address again, the daemon restores the address and its routes, and the container does not need a
restart. If the server only offers a different address, reattach the container.

# KEYS

*daemonSocketPath* (string, default /run/cni/dhcp.sock)
	Path of the daemon's socket, at most 107 characters.

*request* (list of objects)
	DHCP options to request from the server. In each object, *option* is a number from 1 to 254 or one of the names below. The subnet mask,
	routers, routes, DNS servers and domain are requested as well, unless an object has *skipDefault* set to true.

*provide* (list of objects)
	DHCP options to send to the server. Each object has *option*, and either *value* (a string) or *fromArg* (the name of a variable in
	CNI_ARGS). One value may have at most 255 bytes, and all values together at most 512.

*priority* (0 to 4294967295, default 0)
	Metric of the routes. 0 means the kernel's default.

The option names are *host-name*, *user-class*, *vendor-class-identifier*, *dhcp-client-identifier*, *routers* and *subnet-mask*. Unless
*provide* sets a client identifier, the identifier is derived from the container ID, network name and interface name.

# DAEMON OPTIONS

*-socketpath* _PATH_
	Socket to listen on. Default: /run/cni/dhcp.sock.

*-pidfile* _PATH_
	File to write the process ID to.

*-hostprefix* _PATH_
	Directory at which the host's file system is mounted, for a daemon that runs in a container.

*-broadcast*
	Ask servers to broadcast their replies. Use *-broadcast* on networks that drop unicast packets to an address that is not configured yet.

*-timeout* _TIME_
	How long one attempt waits for a server, for example 10s or 500ms. Default: 10s. If *-resendtimeout* is not given, an explicit *-timeout*
	also limits the whole ADD.

*-resendtimeout* _TIME_
	How long ADD keeps trying in total. Default: 208s. Servers can be slow when many new clients start at once: dnsmasq takes 3 s for each client.
	ADD stops earlier if its caller exits or a DEL arrives. *heddle*(8) waits at most 240 s, and engines have their own timeouts.

*-resendmax* _TIME_
	Longest interval between retransmissions. Default: 62s. The interval starts at half a second and doubles each time, up to this value or
	*-timeout*, whichever is less.

# ERROR CODES

|[ *Code*
:< *Meaning*
|  50
:  STATUS: the daemon has not responded to any STATUS request since boot

The daemon exits with 2 if an option is invalid.

# SEE ALSO

*heddle*(8), *heddle-host-local*(8), *heddle-static*(8), *heddle-macvlan*(8), *heddle-bridge*(8)
