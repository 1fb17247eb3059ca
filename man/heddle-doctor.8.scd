heddle-doctor(8)

# NAME

heddle-doctor - check container networking on this host for problems

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] *doctor* [*--json*]

# EXAMPLE

```
# heddle doctor
error    forwarding: the network home-network of web is incomplete: net.ipv4.ip_forward is 0
         heddle repair
warning  garbage: 3 leftover resources belong to c1 eth0 of home-network: its namespace /run/netns/c1 is gone; if this recurs, run `systemctl enable --now heddle-gc.timer`
         heddle gc
```

# DESCRIPTION

*heddle doctor* runs the checks below and prints their findings. Each finding has a severity, the name of its check, and a suggested
fix. An *error* means that something is broken now; a *warning* is a leftover, or something that may break later; a *note* is advice,
or names something that may be deliberate or harmless on your host. Notes do not change the exit status, but read them when something fails:
a Compose service whose name does not resolve, for example, gets only a note.

Read a suggested command before you run it. *Some commands interrupt traffic*, such as *systemctl restart docker*, *docker compose down* or the
restart of a container. Below a fix that stops, restarts or disconnects containers, or that reloads firewalld, a line that begins with *#* says
which traffic is interrupted. The output of *--json* does not have that line. Where a fix needs your decision, the suggested command only shows more information.

Run *doctor* as root. For another user, a check that needs root's privileges can report an error, or the whole command fails.

A check that gets no answer from a program that it needs, such as dockerd or Podman, gets a note with the reason. The last line counts the
checks that could not run completely. *doctor* waits once for an engine that does not answer: 10 seconds for dockerd, and 15 for Podman.

Containers and networks may come and go meanwhile. A check that finds an error or a warning about them runs again after a pause, and up to five
times if they have changed. If it finds something else each time, a note quotes one such finding.

*doctor* changes nothing on the host. Kernel features are tested in a temporary network namespace. To test connectivity, *doctor* sends
a probe from a container and traces the probe as *heddle-why*(8) does. The probe is dropped before it leaves the host. Only a network's
own DNS servers get a real query. To diagnose one
specific connection, use *heddle why*.

The Kubernetes manifest installs no *heddle* command on a node, and its containers lack the privileges that *doctor* needs. Unpack the
static archive of the same release on the node, and run its *bin/heddle doctor* as root. Do not run the archive's *install*.

# CHECKS

Each entry summarises the state in which the check passes. _/usr/share/doc/heddle/internals/doctor.md_ has the exact conditions.

*features*
	The kernel can create the interfaces and nftables tables that the networks need.

*kernel*
	The kernel has the features that heddle requires, and the optional ones.

*storage*
	The file systems for leases, cached results and _/run_ are neither full nor read-only.

*forwarding*
	IP forwarding is enabled, globally and on each uplink and bridge.

*transit*
	The host does not route between its other networks by accident.

*localnet*
	127.0.0.0/8 is protected on every interface on which heddle has set _route_localnet_.

*reverse-path*
	No reverse path filter drops containers' replies, or packets to published ports.

*dhcpcd*
	The host's DHCP client has not configured the host ends of containers' veth pairs.

*network-managers*
	No other program, such as ConnMan, has configured the host ends of containers' veth pairs.

*firewalld*
	firewalld has a zone for the bridges of netd's networks, and no setting that limits ports or services.

*firewalld-sources*
	No network's containers must be sources of a firewalld zone. See FIREWALLD in *heddle-firewall*(8).

*host-firewall*
	The host's own firewall does not block heddle's traffic. The findings are named *reverse-path* and *firewalld*.

*nftables-service*
	The file of nftables.service has no saved table of heddle's that keeps it from loading at boot, and no _flush ruleset_.

*tables*
	The nftables tables that running containers need exist, and no rule is missing from them.

*ports*
	No other process or container uses a port that heddle has published.

*relay*
	Your forward rules let the port relay serve IPv6 clients of IPv4-only containers (*heddle-portmap*(8)).

*config-dir*
	The files in the config directory are valid network configs.

*pod-network*
	containerd and CRI-O do not attach pods to one of heddle's networks only because its file sorts first.

*podman*
	Podman has the settings of *heddle install* that its version needs, and no outdated ones.

*containers-conf*
	Podman's _containers.conf_ has no DNS servers that heddle's networks ignore.

*podman-dns*
	No container of Podman has a *--dns* that has no effect.

*quadlet*
	Each network has the driver and the options of its Quadlet file.

*host-names*
	After *heddle install --host-names --write*, the host resolves containers' names.

*wildcard-aliases*
	Each wildcard alias has an effect, and none covers a search domain of this host.

*crio-gc*
	CRI-O will not detach the containers of *heddle attach* when it next starts.

*crio-ports*
	CRI-O publishes no _hostPort_ at all addresses for a pod whose network has _host_binding_ipv4_.

*second-names*
	Each network that a Podman 5 network refers to with *-o network=*_NAME_ exists.

*plugins*
	Each network's plugins are installed, can be run, and support its CNI version.

*configs*
	heddle's plugins accept each network's config (CNI STATUS), and host-local has free addresses.

*subnets*
	No two networks have overlapping subnets, except macvlan networks with separate ranges.

*routes*
	No route or *ip rule* of the host diverts packets for containers, and no network's gateway is a router of the host.

*hidden-servers*
	No bridge of heddle's hides the host's default router or a name server.

*changed-settings*
	No bridge, port or table has one of the CHANGED SETTINGS of *heddle-repair*(8).

*bridges*
	Each bridge is up and has its address and route, and its attachments pass CNI CHECK.

*old-containers*
	No running container is one of the OLD CONTAINERS of *heddle-repair*(8).

*mtu*
	Each bridge's MTU is at most that of the default route's interface, or the network clamps the MSS.

*bridge-netfilter*
	If _bridge-nf-call-iptables_ is 1, containers on the same network can still reach each other.

*allow-lists*
	Each allow-list has its nftables rules, and is in effect for the network's containers.

*foreign-rules*
	heddle's nftables chains, other than _admin_, have no rule of another program, such as NetBird.

*unmasqueraded-overlays*
	No overlay has _ip-masq=false_. For one that has, a note says which unpublished ports are open.

*fastpath*
	Nothing prevents the fast path on a network that has the option. A note gives its state.

*several-networks*
	No container keeps its default route or ports on a network that has become internal, or can bypass an egress allow-list.

*ways*
	A container on each network with a gateway can send to the outside, over IPv4 and IPv6.

*forward-chains*, *legacy-iptables*
	Findings of *ways*: a chain that drops by default, or a rule of iptables-legacy, has dropped its probe.

*next-hops*
	No route escapes _block-routed-except_ because its next hop is a container's floating address.

*garbage*
	Removed attachments and networks have left nothing behind. See *heddle-gc*(8).

*leases*
	Each container address has a lease and lies in a subnet of its network.

*netd*
	netd responds and accepts new containers, and the cluster has no dead node, conflict or service without a task.
	A node with a release before 2.8.0 is an error.
	A note names each task of this host that keeps restarting: at least twice, and last within a minute. That needs root, and covers the tasks
	that *heddle service* has started with the host's Docker or Podman.

*tunnels*
	Other nodes are reachable on their port, and the path MTU to them is large enough for each network.

*paths*
	With a cluster tunnel (*heddle cluster init --tunnel*), this host has a direct path to every other host.

*users*
	_/etc/heddle/users_ is valid, and only root can write to it. See *heddle-users*(8).

*policies*
	On a Kubernetes node, heddle's agent listens on the socket that *heddle-policy*(8) uses.

*docker*
	heddle's driver runs, Docker's networks and containers match heddle's records, and heddle has refused no restart.

*docker-rules*
	Docker's own iptables or nftables rules for docker_gwbridge exist.

*docker-ipv6*
	docker_gwbridge has IPv6 if a container's IPv6 traffic leaves through it.

*docker-dns*
	The *--dns*, *--link* and Compose service name of each Docker container are in effect.

*docker-swarm*
	Docker has what swarm services need to use the cluster's networks. See *heddle-install*(8).

*options*
	No network or container has an option, label or key that is ignored, or that restricts less than it seems to.

*settings*
	In each conflist that heddle created, _plugins_ has the settings of the object _heddle_, which commands show.

*setting-addresses*
	Each outbound address is an address of this host, and each network's DNS servers answer.

*fixed-addresses*
	No Docker container's fixed address is inside its network's range, and no two containers have one MAC address.

*host-access*
	The host still has its address on each macvlan network with the option *host-access* (*heddle-macvlan*(8)).

*attachments*
	*heddle repair --dry-run* finds nothing that the other checks have not reported.

*units*
	Each of heddle's systemd units that is enabled to start at boot is running.

*versions*
	No driver, helper or daemon of heddle runs an older version than the command.

*limits*
	The kernel's neighbour and conntrack tables have room, and root has inotify instances left. See KERNEL LIMITS.

*names*
	A container on each network with DNS can resolve its own name. See *heddle-dnsname*(8).

# WHAT CONTAINERS SEE

If no other error was found, the check *containers* samples up to 16 running containers of Docker, 16 of Podman and 16 others. The check
prefers containers on several networks, then takes some from each network. The findings of this check have these names:

*default-route*
	The container has a default route in some routing table, if one of its networks provides a gateway to the outside.
	For a Docker container on a macvlan network, a missing route is a note.

*resolv-conf*
	The container's _/etc/resolv.conf_ lists a name server that responds. *doctor* queries only heddle's DNS server and Docker's resolver, and
	asks only for the container's own name or ID, so no query leaves the host. For a name server at a loopback address, *doctor* checks that a
	process listens there. Any other server is assumed to work. A note names a Docker container whose queries go only to servers that the host
	no longer lists; one whose own firewall rejects or redirects what heddle's resolver forwards; and a node of kind or k3d whose queries its
	network rejects. For that node, *doctor* queries the gateway.

*host-name*
	The address of _host.containers.internal_ in a Podman container's _/etc/hosts_ belongs to this host, and the container has a route to it.
	The findings are notes.

*port-path*
	Connections to the container's published IPv4 ports reach the container. The check fails if another rule applies DNAT first or exempts the
	connections from conntrack, or if the container's program listens only on loopback. Ports that a rule blocks by address or port, or that have
	no listener, are not reported.

	Notes name a chain that drops the connections by default, also those of the IPv6 relay; replies that leave by another interface than the
	uplink, as into a VPN; and _rp_filter_ in that situation. A probe yields only notes if it uses IPv6, comes from a client on an
	ingress allow-list, or goes to the uplink's address while a VPN has the default route.
	*doctor* examines up to 4 IPv4 ports and one IPv6 port per container, and probes up to 8 per engine and family.

A probe is one SYN or UDP datagram from a simulated client, behind a temporary veth pair. The probe is dropped after the host's last rule,
so no program receives it. If another interface also has a route to the client, a further SYN reaches the container's kernel, and the reply is
dropped. *doctor* runs nothing from a container's image and writes nothing into the container. *doctor* reads
_resolv.conf_ only if that is a regular file of at most 64 KiB, and resolves symbolic links inside the container's root. For _/etc/hosts_
and Docker's list of servers, the limit is 1 MiB.

# KERNEL LIMITS

heddle does not change the following sysctls. Raise them in *sysctl.d*(5).

_net.ipv4.neigh.default.gc_thresh3_, and the same for _ipv6_
	All network namespaces share one neighbour table for each family, with 1,024 entries by default. A busy container needs at least two
	entries: one in the container for the gateway, and one on the host for the container. Each peer on its network adds one more. The default
	therefore serves at most about 500 busy containers. With more, the kernel logs "neighbor table overflow" and drops packets. *doctor* warns
	when the host has 461 or more container interfaces, and reports an error if the table has overflowed and is still nearly full. When you
	raise _gc_thresh3_, set _gc_thresh2_ to half of its new value. A host that is itself a container does not see these settings, and is not
	checked.

_net.netfilter.nf_conntrack_max_
	Each tracked connection takes one entry, and keeps it for two minutes after closing. The default limit depends on the amount of memory, and
	is at most 262,144. When the table is full, the kernel logs "nf_conntrack: table full" and drops new connections.

_fs.inotify.max_user_instances_, _fs.inotify.max_user_watches_
	Root has 128 instances by default, and shares them with the engines and with containers. Without an instance or a watch, heddle's programs
	poll their files every second until they get one, and the DNS server also before queries, at most every 10 ms. The finding is a note.

# OPTIONS

*--json*
	Print an array of objects with the keys *check*, *severity*, *finding* and *fix*.

# EXIT STATUS

*0*
	Nothing was found, or only notes.
*1*
	There are errors or warnings, or the host could not be examined.
*125*
	Usage error.

# SEE ALSO

*heddle*(8), *heddle-gc*(8), *heddle-why*(8)
