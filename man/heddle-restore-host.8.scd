heddle-restore-host(8)

# NAME

heddle-restore-host - undo heddle's changes to a host

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] *restore-host*

# EXAMPLE

After you have stopped all containers:

```
# systemctl stop heddle-repair heddle-netd
# heddle restore-host
```

# DESCRIPTION

*restore-host* deletes the bridges and host access devices of heddle's networks, restores the sysctls listed below, and deletes heddle's iptables
rules. If that succeeds, it ends the idle services *heddle-names* and *heddle-ports*. The command refuses to run while heddle has attached a container. Network definitions are kept, and the next container sets up what it needs
again. Stop *heddle-repair* and *heddle-netd* first, because they would recreate the bridges. If you use *heddle-users*, stop that
before them, because it starts *heddle-repair* again.

If you installed with *make install* or from a static archive, run the command yourself before you delete the programs.

# REMOVING THE PACKAGES

*apt remove* and *dnf remove* stop heddle's services, and revert the engine settings that would keep containers from starting. They run
*restore-host*, and also delete heddle's nftables tables and netd's devices and routing rules. If a container is still attached, the bridges,
routes, tables and sysctls stay until the next boot. dnf keeps an edited drop-in as _.rpmsave_.

Installing heddle again starts only the default units. Start *heddle-users*, *heddle-dhcp* and *heddle-gc.timer* yourself if you use them. The
containers on a rootless user's private networks resolve no names until that user starts or restarts one of them.

*apt purge* also deletes:

- _/etc/cni/net.d/zz-heddle-\*.conflist_, the networks. netd writes those of a cluster again, if you restore its state.
- Their leases in _/var/lib/cni/networks_. Leases need no backup: they end with a reboot, and *heddle repair* restores lost ones.
- heddle's entries in _/etc/containers/networks_, which *heddle repair* writes. The networks that Podman created stay.
- _/var/lib/heddle/docker_, which says what each of Docker's network IDs means.
- _/var/lib/heddle/netd_, the node's key and the cluster's state, and _/etc/heddle/netd.conf_.
- The rest of _/var/lib/heddle_: config-only networks, the choice of forwarding, which networks hooks have used, the commands of scaled
  services, and the key for rootless containers' MAC addresses.
- heddle's sockets, locks, DNS zones and records in _/run/heddle_ and _/run/cni_, except previous values of sysctls that are not yet restored.

A purge keeps the files that you wrote, such as _/etc/heddle/pools_ and _users_, the user *heddle-netd*, and the groups *heddle* and *heddle-netd*. It keeps
the directories that heddle shares with engines, and their cache _/var/lib/cni/results_, in which *heddle repair* can rebuild heddle's entries.

Docker keeps _docker_gwbridge_, and its entries for the networks that you did not remove first. Installing heddle again does not bring those
networks back: run *docker compose down* and *up*.

# WHAT HEDDLE CHANGES ON A HOST

Besides its own devices (hb-..., hv..., heddle-wg...) and nftables tables, heddle changes the following, each only when a network needs it.
_IFACE_ is the interface that leads to containers, usually a bridge. In the entry *accept_ra* = 2, _IFACE_ is an uplink.

A sysctl is restored only if it still has heddle's value and its previous value was recorded during this boot.

; generated from lib/kernel/host-settings.inc
## Undone when the network is removed

*net.ipv4.conf.IFACE.forwarding* = 1
	The bridge forwards IPv4 even if new interfaces do not forward by default, and is exempt from the transit filter.

*net.ipv6.conf.IFACE.forwarding* = 1
	The bridge forwards IPv6 even if new interfaces do not forward by default, and is exempt from the transit filter.

*net.ipv4.conf.IFACE.route_localnet* = 1
	This sysctl makes published ports work at 127.0.0.1. While it is set, heddle's nftables chains guard and loopback drop packets to 127.0.0.0/8 from outside.

*net.ipv4.conf.IFACE.arp_notify* = 1
	heddle uses this sysctl to mark a bridge to which it has given a fixed MAC address.

*net.ipv6.conf.IFACE.accept_ra* = 0
	A container must not become the host's router. A bridge with an uplink among its ports is left alone.

*net.ipv6.conf.IFACE.disable_ipv6* = 0
	The bridge gets the IPv6 gateway address of its network.

*net.ipv4.conf.IFACE.accept_local* = 1
	Replies from published ports already have a host address as their source when they are routed. heddle sets this sysctl only for services, and on hosts with source routing rules.

*net.ipv4.conf.IFACE.rp_filter* = 0 or 2
	Replies from published ports would fail a strict reverse path check, because their source is a host address.

*ip rule: to SUBNET lookup main suppress_prefixlength N proto 104*
	heddle adds this rule only if the routing rule of a VPN or a second uplink would divert the host's packets away from the container network.

*tc: the filters heddle-fastpath on an overlay's uplink, and their clsact*
	These filters add and remove VXLAN headers, and exist only if fastpath is enabled.

## Undone by restore-host, if forwarding is still 2

*net.ipv4.ip_forward* = 2
	Containers send and receive IPv4 through the host.

*net.ipv6.conf.all.forwarding* = 2
	Containers send and receive IPv6 through the host.

*net.ipv4.conf.all.accept_redirects* = 0
	The kernel changes this sysctl when IPv4 forwarding is enabled.

*net.ipv6.conf.IFACE.accept_ra* = 2
	With the value 1, an uplink would ignore router advertisements once the host forwards IPv6.

*net.ipv4.conf.IFACE.forwarding* = 2
	The kernel copies the global value to every interface. If an interface had the value 1, heddle sets it to 1 again at once, and records the interface for the transit filter.

*net.ipv6.conf.IFACE.forwarding* = 2
	The kernel copies the global IPv6 value to every interface. If an interface had the value 1, heddle sets it to 1 again. Interfaces that appear later keep the default.

## Undone when nothing needs it any more

*ip address: 169.254.53.53 and fd53:6865:6464:6c65::53 on lo*
	heddle-names answers containers' DNS queries at these addresses.

*ip route: local 169.254.53.56 and fd53:6865:6464:6c65::56*
	They lead containers' replies to heddle-ports, where it connects from its clients' addresses.

*ip route: unreachable routes for encrypted networks, and for the addresses inside the cluster's WireGuard tunnel*
	Packets of encrypted networks and of the tunnel must not leave by the default route.

*ip rule: fwmark 0x4000000/0xfffff000 lookup 1045104 proto 105*
	This rule lets connections to a service's published port reach tasks on other nodes.

*ip rule: from SUBNET fwmark 0x4000000/0xfffff000 lookup 1045105 proto 104*
	This rule gives the replies of an encrypted network's published ports an MTU that allows for WireGuard.

*ip rule: iif hb-6d6573680000 fwmark 0x4000000/0xfffff000 goto N, and nop, proto 105*
	These rules leave the lookups of rp_filter to the host's own rules, also if src_valid_mark is set.

*ip rule: from or to SUBNET fwmark 0x84000000/0x84000000 iif lo lookup 1045104 proto 104*
	These rules let packets from other nodes for a service's published port pass a firewall's reverse path filter. A similar rule with table 1045106 does that for WireGuard during a key rotation.

*ip rule: to the addresses inside the cluster's WireGuard tunnel lookup main proto 104*
	heddle adds this rule only if another program has an IPv6 routing rule, which could capture the tunnel's inner packets.

## Undone by restore-host

*net.netfilter.nf_conntrack_tcp_be_liberal* = 1
	heddle sets this sysctl only if fastpath is force and br_netfilter is enabled. conntrack then sees only a few packets of each connection, and would otherwise mark them invalid.

*net.netfilter.nf_conntrack_tcp_ignore_invalid_rst* = 1
	heddle sets this sysctl only if fastpath is force, and br_netfilter or the flowtable is in use. conntrack would otherwise mark a connection's RST invalid after 2 GiB. It then passes an RST with any sequence number on all of the host's connections, and leaves that check to the endpoints.

*net.ipv4.neigh.default.gc_thresh2* = 8192
	netd raises a lower value. Above this many neighbour entries, the kernel deletes idle ones after 5 seconds.

*net.ipv4.neigh.default.gc_thresh3* = 16384
	netd raises a lower value. A container holds a neighbour entry for each peer on its overlay, and all containers share this limit.

*net.ipv6.neigh.default.gc_thresh2* = 8192
	The same as for IPv4.

*net.ipv6.neigh.default.gc_thresh3* = 16384
	The same as for IPv4.

*iptables, FORWARD and INPUT: -m mark --mark 0x2000000/0x2000000 -j ACCEPT*
	heddle adds this rule to a chain that drops by default, and to FORWARD if a later dockerd would make it drop. heddle never changes the policy of a chain.

; end of the generated part

If a network used a bridge that already existed, only the bridge's sysctls are restored. The bridge keeps the gateway address and the options that
the network requested (promiscuous mode, *no_linklocal_learn*, *nf_call_iptables*). The bridge's MAC address stays fixed, instead of following the
lowest MAC address among its ports.

# IP FORWARDING

heddle enables forwarding for an address family when a container joins a network that is not internal, or when a service publishes a port.
Creating a network or booting does not enable it. Three rarer cases do:

- A cluster node is a member of a network that is _unguarded_ (*netd.conf*(5)) or not masqueraded, even without containers.
- A cluster node relays for the tunnel on Linux before 6.17. That enables only IPv6 forwarding.
- A container joins an internal network whose conflist has a separate *firewall* plugin.

heddle marks forwarding as its own by the value 2. If another program overwrites that with 1, heddle never turns forwarding off. dockerd does
so whenever it starts, and sets the policy of FORWARD to DROP. With its nftables backend it does neither, and starts only if the value is 1.

For IPv6, an interface's _force_forwarding_ exempts it from the transit filter. On a Docker
host, the filter blocks until dockerd has started, even if _/var/lib/heddle/forwarding_ contains *all*.

# FILES

_/run/cni/heddle.settings_
	The previous values of the settings that heddle changed.

# EXIT STATUS

*0*
	All recorded settings were restored.
*1*
	A container is attached, or a step failed. The status is also 1 if *route_localnet* has to stay on because its previous
	value was never recorded. Removing the package then keeps the table *inet heddle*, which protects 127.0.0.0/8 from outside packets.
*125*
	Usage error.

# SEE ALSO

*heddle*(8), *heddle-gc*(8), *heddle-repair*(8), *heddle-doctor*(8)
