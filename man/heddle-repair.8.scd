heddle-repair(8)

# NAME

heddle-repair - restore the network state of running containers, and apply edited networks

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] *repair* [*--automatic*] [*--dry-run*] [*--json*] [_TARGET_...]++
*heddle* [_GLOBAL OPTIONS_] *repair* *--watch*

# EXAMPLE

Restore a container's rules after the nftables ruleset was flushed:

```
# nft flush ruleset
# heddle repair --dry-run
would repair web eth0 of lan: published ports: nftables table inet heddle is missing ...
# heddle repair
repaired web eth0 of lan: published ports: nftables table inet heddle is missing ...
```

# DESCRIPTION

*repair* reconciles each attachment with its cached CNI result and its network's config. The command restores missing nftables and iptables rules, published ports, bridges
and their addresses, interfaces, routes, rate limits, settings and leases. The container keeps its IP address, MAC address and ports, and
its open connections survive.

_TARGET_ is a container's name, ID, ID prefix or network namespace (CONTAINERS in *heddle-attach*(8)).
Without a target, *repair* checks every live container that heddle's plugins
attached: those of *heddle attach*, Docker, Podman, containerd, CRI-O and nerdctl. *repair* then checks the bridges of networks that
*heddle network create* created, including empty ones. This check skips cluster networks, bridges without an address, and bridges that existed before their network.

Each heddle plugin repairs its own part, using the cached result. Third-party plugins have no repair operation. If a third-party
plugin finds something missing, *repair* reports it, and you have to restart the container with its engine.

Without a target, *repair* queries *heddle-names* from up to three containers. If the queries arrive and none gets an answer, *repair* stops the
server and starts another with new sockets.

*repair* rebuilds a deleted cached result from the kernel's state and from the tags that heddle's plugins put on kernel objects. Three things cannot be recovered: the match conditions of
published ports, link aliases, and which IP and MAC addresses the engine explicitly requested. The result of a rootless container is not rebuilt:
restart the container.

If _/var/lib_ or the config directory is read-only, *repair*, *heddle detach* and *heddle gc* still change the kernel's state. They fail if
a lease or a cached result must be written or removed; run them again once the disk is writable.

# EDITED NETWORKS

*repair* applies a network's current file to its running containers, and removes what the file no longer asks for. It follows *plugins*, and
the restrictions that only the object *heddle* states. *heddle network update* (*heddle-network-update*(8)) changes both, and then repairs.

[[ *network*
:< *keys that running containers follow*
|  created by heddle
:  all of the interface plugin, *firewall*, *portmap*, *bandwidth* and *dnsname*, except those below
|  any other conflist
:  the firewall's *internal*, *ingressPolicy*, *unpublished*, *iccExcept* and *fastpath*, and its lists: *egress*, *ingress* and *allowMode*

In a conflist that heddle did not create, *--watch* and *--automatic* only tighten the lists: they apply a new list, and an edit that
only removes or narrows entries, or adds _except=_ entries. Any other edit of a list waits for *heddle repair*. A new container's start also
applies the file's allow-lists to the whole bridge. To remove a list, delete its key and keep the *firewall*, even if it is then empty.

A container keeps these until it is restarted: *ipam* with its routes, *tuning*, *linkLocal*, *names*, anti-spoofing, the backends, the bridge,
VLAN and parent, and the *hostIP* and conditions of published ports. If a chain has a plugin twice, that plugin's state is only added to.

If several conflists have containers on one bridge, the strictest value of *internal*, *ingressPolicy*, *strict*, *hairpin* and *unpublished*
applies to all of them. *iccExcept* and *fastpath* apply only if all have the same value.
On a bridge with other machines, conflists that differ in *internal* or *ingressPolicy* each keep their own.

While a file is missing, is not valid JSON, or has a value that the plugins refuse, containers are repaired by the version that was last applied.
An edit concerns the whole bridge, so *repair* _TARGET_ applies it to the network's other containers too.

Old releases stored a routed network with all ports open, and the network's own subnets in _blockRoutedExcept_. *repair* without a target, and
*--watch*, close both in the file, and keep its other keys, its owner and its mode. To keep a subnet open, name it in the option _block-routed-except_.
For another directory, give *--cni-conf-dir*. For rootless Podman's conflists, their user runs *NETCONFPATH=~/.config/cni/net.d heddle repair*,
which changes them and then fails in the steps that need root.

*repair* does not change the MTU of a bridge, a parent or a port that heddle did not create, nor one that was set in a container by
hand or by *tuning*.

## Open connections

When *repair* applies an edit of _egress_, _ingress_, _allowMode_, _internal_, _ingressPolicy_, _unpublished_, _strict_, _hairpin_ or _iccExcept_, or finishes
an interrupted update of them, it deletes the conntrack entries of all connections that the current settings forbid, and prints their number.
Connections to the unpublished ports of a routed or overlay network stay.
For an ACL, this covers only the container addresses that heddle has assigned. *repair* ignores your rules in the chain _admin_, so it also
deletes the entry of a connection that only such a rule allows.

Turning on *ip-masq* also applies to running flows that have had no reply, such as syslog over UDP. Other edits apply to new connections only.

# THE INSIDE OF A CONTAINER

The routes, addresses, link state and sysctls in a running container belong to its owner. A VPN client may delete the default route as a kill
switch, or disable IPv6 against leaks. Every form of *repair* restores the host's side, but they differ inside:

*heddle repair --watch*, *heddle repair --automatic*
	Change nothing inside, unless the interface is gone and has to be recreated. The new interface is configured as by *heddle repair*.
	A DHCP lease is still renewed, and the network's MTU is still applied.

*heddle repair*
	Also restores the inside, with two exceptions. IPv6 stays disabled where it is disabled. A container that has a tun or WireGuard
	device, or the capability NET_ADMIN, gets no default route.

*heddle repair* _TARGET_
	Restores everything. This enables IPv6 and adds the default route again, so traffic may bypass the container's VPN.

No form changes the inside of a sandbox that runs its own network stack.

The kernel forgets an interface's sysctls with the interface. A recreated interface therefore keeps IPv6 off only if the container has disabled
it with *net.ipv6.conf.all.disable_ipv6*, not if it has done so for that interface alone.

# CHANGED SETTINGS

The following changes may be deliberate, as a quarantine or for a VPN. *heddle repair* undoes them, but *--watch* and *--automatic* do not, and
*heddle check* ignores them. With a _TARGET_, other containers' ports stay as they are.

- The bridge of a bridge network has ARP off, or an MTU that is neither the network's nor within those of its ports.
- A container's port on it is disabled or locked, or has other settings for flooding, learning or neighbour suppression.
- Such a port has another MTU than the network, and the container's end has the network's.
- One of heddle's nftables tables is dormant.

# OTHER PLUGINS' CONTAINERS

The result cache also lists containers of the upstream plugins, which have the same names as heddle's. *repair* skips an attachment unless
there is evidence that heddle made it: heddle's veth in the cached result, the record of the ADD, a cache entry that heddle itself wrote, or
an owner tag on an interface. The field _Origin_ of *heddle-ps*(8) shows the outcome. Naming such a container as _TARGET_ is an error.

# OPTIONS

*--automatic*
	Repair once, and leave the inside of containers alone as the watcher does, even with a _TARGET_. Upgrades run this form. See THE INSIDE
	OF A CONTAINER.

*-n*, *--dry-run*
	Print what is missing, and change nothing.

*-w*, *--watch*
	Keep running, and repair automatically. See WATCH MODE.

*--json*
	Print a JSON object with *dryRun*, *checked* (the number of attachments), and the arrays *repaired*, *failed* and *left*. Each item has
	*network*, *container*, *id*, *interface* and *why*. For a Docker container, *id* is the endpoint ID and *engineID* is the container ID.

# WATCH MODE

The systemd unit *heddle-repair* runs *heddle repair --watch*, called the _watcher_. The unit also starts with *heddle-netd*, but keeps running when netd is stopped, restarted or removed.
Without netd, the watcher cannot repair overlays.

The watcher listens for the kernel's notifications of deleted interfaces, addresses, routes and rules on the host, and repairs the affected
containers within a second. The watcher recreates a macvlan, ipvlan or VLAN interface as soon as the parent interface returns. It also applies a network's file when that changes (see EDITED NETWORKS).
While a file is a symlink, the watcher reads the files every five seconds. It does not check a container that merely starts or ends.

After a flush of the ruleset, the watcher first repairs one container of each network, which reopens that network. Bridges with ACLs or
anti-spoofing come next, and reopen only once all their containers have those, also in *repair* _TARGET_. Each container's masquerading and published ports return with its own repair,
so a host with hundreds of containers needs some seconds.

The watcher logs a line that begins with _repaired_ for each piece of damage. If it applies a network's new settings, the line begins with
_updated_. If a repair is undone again and again, the watcher delays it by up to 30 seconds. A flush of the ruleset counts for that only if it
comes within a second of the last repair.

The watcher removes a network's bridge, rules, recorded lookups and empty lease directory from this host in two cases:

- Podman has removed a network that it created, and no other engine needs it.
- netd confirms that it no longer has a cluster network, after *heddle network rm* on any node or after *heddle cluster leave*.

A bridge stays if heddle did not create it on this host, or if another config names it.

# FILES

_/run/cni/heddle.attached/_
	One record per ADD since boot, with the attachment's namespace and addresses. DEL removes the record. *repair* recreates a missing record
	if the container's interface exists.

_/run/cni/heddle.applied/_
	For each network, the conflist that was last applied to its containers since boot.

_/etc/containers/networks/.heddle.podman-6_
	Exists while Podman is version 6 or later, which isolates its networks by default. If that directory has a network, *repair* asks the *podman* in
	*PATH*, and the watcher asks again when a network or that program changes. So does *podman network create --driver heddle*. A rootless user has the
	file beside their own networks.

_/var/lib/heddle/forwarding_
	Selects whether the host gets the transit filter. With *containers*, the host forwards only container traffic. With *all*, the host
	forwards all traffic.

# EXIT STATUS

*0*
	Everything that was checked is intact or has been repaired.
*1*
	Something could not be repaired. The reason is on stderr.
*125*
	Usage error.

# SEE ALSO

*heddle*(8), *heddle-attach*(8), *heddle-doctor*(8), *heddle-gc*(8)
