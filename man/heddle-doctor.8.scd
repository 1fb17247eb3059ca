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

A check that lacks something that it needs, such as an answer from dockerd or Podman, gets a note with the reason. The last line counts the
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

Each entry describes the state in which the check passes.

*features*
	The kernel can create bridges, veth pairs and heddle's nftables tables, and VXLAN, macvlan, ipvlan and VLAN interfaces if a network uses
	them. The error names a missing kernel option. For ipvlan and VLAN interfaces the finding is a note.

*kernel*
	The kernel supports comments on nftables chains (Linux 5.10), which heddle requires. Three other kernel features cause only a warning if
	they are missing. The checks that trace packets need nftables tables with an owner (5.13), and are skipped without them. Overlay networks
	use the netdev egress hook (5.16) and locked bridge ports (5.18). A note says if the host is an unprivileged container where nftables
	may not rewrite packets, so that services' published ports reach only its own tasks. Other notes name missing options of nftables that only
	some features need.

*storage*
	The file systems for leases and cached results are neither full nor read-only, and _/run_ is not full. A note reports a read-only _/run_,
	and a config directory that is full or read-only.

*forwarding*
	IP forwarding is enabled, globally and on each uplink and bridge. ADD enables forwarding, but another program may disable it later. If the
	host forwards only container traffic (*heddle-repair*(8)), the check also warns when packets between the host's other networks have been
	dropped, until about a minute after the last one.

*transit*
	The host does not route between its other networks by accident. If only heddle has enabled forwarding, *heddle-repair*(8) must be filtering
	traffic between those networks. On a Docker host, FORWARD must drop by default, unless *sysctl.d*(5) configures the host as a router.

*localnet*
	Every interface on which heddle has set _route_localnet_ has the chains that protect 127.0.0.0/8.

*reverse-path*
	Reverse path filtering (_rp_filter_) lets through the replies of a container that is on two networks, and packets to published ports on
	every uplink. On a host with a service's port or an encrypted network, a note names a strict filter in nftables or iptables that ignores the
	packet mark, or runs elsewhere than in prerouting at a priority from -150 to 10. Where source rules select an uplink, a note names a strict
	filter that runs after DNAT.

*dhcpcd*
	The host's DHCP client has not assigned addresses and routes to the host ends of containers' veth pairs.

*network-managers*
	No other program, such as ConnMan, has configured those interfaces. A default route through a container's bridge port is a warning, and an
	address in 169.254.0.0/16 is a note.

*firewalld*
	If firewalld is active, it has a zone for the bridges of netd's networks. Notes name _StrictForwardPorts=yes_ and
	_IPv6_rpfilter=strict-forward_ if the host has ports or services that they limit.

*firewalld-sources*
	Notes each network whose containers must be sources of a firewalld zone, and why. See FIREWALLD in *heddle-firewall*(8).

*host-firewall*
	The host's own firewall has no reverse path filter or firewalld setting that blocks heddle's traffic. The findings are notes, and appear
	under the names *reverse-path* and *firewalld*, which are described above.

*nftables-service*
	If nftables.service is enabled, its file and those that it includes have no saved table of heddle's that keeps the file from loading in an
	empty network namespace, as at boot. A table with only the chain _admin_ is not tested.
	A note names a _flush ruleset_, which can reset containers' connections at each reload.

*tables*
	The nftables tables that running containers need exist, and no rule is missing from them.

*ports*
	No host process, and no container on an engine's own network, uses a port that heddle has published. Podman 5 and Docker start a container
	with a conflicting port without an error, but the connections go to the container on heddle's network. The check also reports networks in
	gateway mode *routed* that expose all ports instead of only the published ones. Ports of *heddle-users*(8) are exempt: their user must listen.

*engine-ports*
	No port is open that the engine's settings would keep closed on its own bridge: Docker's *"iptables": false*, its default
	*host_binding_ipv4* for a network with *ports=heddle*, or Podman's *firewall_driver = "none"*. A finding is a note.

*relay*
	On a host with IPv6, the administrator's forward rules allow the userspace relay heddle-ports to relay IPv6 clients to IPv4-only
	containers (*heddle-portmap*(8)).

*config-dir*
	The files in the config directory are valid network configs, and minikube has renamed none of heddle's.

*pod-network*
	While containerd or CRI-O is running, the first file in the config directory is not one of heddle's networks. These runtimes attach pods to
	the network whose file sorts first. The check ignores a containerd that serves Docker and has no pods, and a CRI-O with
	_cni_default_network_. On a Kubernetes node, a note names a file that sorts before _10-heddle.conflist_.

*podman*
	After an upgrade to Podman 5, the settings that *heddle install* wrote for Podman 4 have been removed. Those settings make every Podman 5
	command fail. A note says if Podman 4 lists heddle's networks, but lacks those settings.

*containers-conf*
	Podman's _containers.conf_ sets neither _dns_servers_ nor _default_subnet_pools_, which have no effect on heddle's networks, or heddle
	has its own setting for them. The findings are notes.

*podman-dns*
	Notes each container of Podman 5 or later whose *--dns*, or _dns:_ in Compose, has no effect on a network with heddle's DNS.

*host-names*
	After *heddle install --host-names --write*, the server for the host answers, unless its unit is masked. A note says if the host's
	resolver does not query it; to find out, the check looks up one container's name.

*wildcard-aliases*
	Notes each wildcard alias that has no effect, and each that covers a search domain of this host. Only root sees these notes.

*crio-gc*
	While CRI-O is running, each conflist with containers from *heddle attach* sets _disableGC_. Without _disableGC_, CRI-O detaches those
	containers when it next starts.

*crio-ports*
	While CRI-O is running, its rules publish no _hostPort_ at all addresses for a pod whose network has _host_binding_ipv4_. If neither
	*nft* nor *iptables-save* shows those rules, the finding is a note.

*second-names*
	Each network that a Podman 5 network refers to with *-o network=*_NAME_ exists.

*plugins*
	Each network's plugins are installed, can be run, and support its CNI version. Networks that heddle created use heddle's plugins.

*configs*
	heddle's plugins accept each network's config (CNI STATUS), and host-local has free addresses. The fix is an editor only for an invalid
	config; otherwise it is the plugin's advice.

*subnets*
	No two networks have overlapping subnets, except macvlan networks with separate ranges.

*routes*
	No host route sends part of a network's subnet through another interface, and no *ip rule* diverts packets for containers. Routes
	that are wider than the subnet, such as a VPN's, are not a conflict. No bridge network has one of the host's routers as its gateway;
	that is a note until the bridge has taken the address. A subnet inside the wider one of a bridge of Docker or Podman is also a note.

*hidden-servers*
	The host does not send packets for its default router to a bridge that heddle created, as it can after it has joined another LAN. A name
	server of _/etc/resolv.conf_ that is hidden in this way gets a note.

*changed-settings*
	No bridge, port or table has one of the CHANGED SETTINGS of *heddle-repair*(8); a change that hurts no container is a note. No container
	of a bridge network is cut off by a blackhole, unreachable or prohibit route, or by a permanent neighbour entry with another MAC address.

*bridges*
	Each bridge with attachments exists and is up, has the gateway address and no other address of the subnet, and has the host's route
	to the subnet. Each attachment passes CNI CHECK. On a bridge with more than 16 attachments, *doctor* groups attachments that have the same
	config and the same kinds of interfaces, addresses, routes and rules, and checks only one per group. Attachments with a rate limit
	are checked singly. *heddle repair --dry-run* checks every attachment.

*held-networks*
	A note names each network whose containers have kept settings that differ from the network's file, as after an upgrade (see EDITED
	NETWORKS in *heddle-repair*(8)).

*mtu*
	Each bridge's MTU is at most that of the default route's interface. A larger MTU is accepted if the network uses *heddle-firewall*(8),
	which does MSS clamping.

*bridge-netfilter*
	If _bridge-nf-call-iptables_ is 1, containers on the same network can still reach each other.

*allow-lists*
	Each allow-list has its nftables rules. If they are lost, as after *nft flush ruleset*, a tc filter cuts the network off, so that it is
	never unrestricted. A warning says that the keywords _internet_ and _lan_ do not work because the host's default route has no
	gateway. A note names each network in audit mode. Connections that an allow-list refuses are not reported.
	With Docker 27 and earlier, a note names each network with an allow-list on which a container has a spare interface.
	A warning names each container on such a network whose spare heddle cannot block, because no device is called docker_gwbridge.
	A note names an interface of an ingress allow-list that is missing, down, or a port of another interface.
	The check fails if a running Docker container has an *allow-* option of its own that its network lacks, because heddle ignores it.

*foreign-rules*
	heddle's nftables chains, other than _admin_, have no rule of another program, such as NetBird. A warning names a rule that lets new
	connections bypass a protection that is in use, and that protection. Any other such rule gets a note. *heddle repair* leaves them.

*admin-chains*
	A note names an iptables admin chain that has rules, but to which no jump leads from FORWARD. That chain is CNI-ADMIN, or the
	_iptablesAdminChainName_ of a network with containers (*heddle-firewall*(8)). Another note says if such a chain drops doctor's outbound probe.

*unmasqueraded-overlays*
	For each overlay with _ip-masq=false_, a note says which unpublished ports are open to machines that route to it.

*fastpath*
	For each network with the option _fastpath_, a note gives the kernel's state of the BPF programs and of the flowtable. There is a warning if
	a firewall chain, a sysctl or a plugin prevents the use of the BPF programs, or if they fail to load. There is also one if the
	firewall rules have changed, and heddle has not yet turned the fast path on or off to match.

*several-networks*
	No container has lost its default route or its published ports because one of its networks was updated to be internal. The check reports
	this only if restarting the container would move the route or the ports to another of its networks. It ignores ports that are published on a
	loopback address, because they still work. It also ignores a direction in which the network's allow-list is *none*, because that
	traffic was already blocked.

	A note names each container that can bypass an egress allow-list through a second network, which has no such allow-list and is not internal.

*ways*
	A container on each network with a gateway can send to the outside, over IPv4 and IPv6. If *doctor* can tell which firewall drops its
	probe, the finding is named *forward-chains*, *legacy-iptables* or *firewalld*. *forward-chains* means a chain whose policy or last rule
	drops everything else. *legacy-iptables* means iptables-legacy, whose rules nft does not show. Rules that block specific destinations are
	not reported. A container whose default route is on another network is not probed for this one.

	On a network with an egress allow-list, the probe goes to an address that is allowed, and a finding is a note. If the allow-list has only DNS names, no
	probe is sent. Another note says that the host has an IPv4 address but no IPv4 default route.

*routed-subnets*
	No subnet that this host routes through a container is open to the LAN, unless the network's option _block-routed-except_ names it. A
	probe to TCP port 443 tests up to 4 subnets of each network, and does not leave the host.

*next-hops*
	On a bridge with other machines, a note names a route that _block-routed-except_ misses because its next hop is a container's floating
	address. The check sees only next hops that are in the host's neighbour table.

*garbage*
	Removed attachments and networks have left nothing behind. See *heddle-gc*(8).

*leases*
	Each container address has a lease and lies in a subnet of its network, and each container has its cached result, unless Multus
	attached it. A note says if the host has no machine ID, which the leases need (*heddle-host-local*(8)).

*netd*
	netd responds, is in a cluster and accepts new containers, if any network spans hosts. The check reports dead nodes, and probes
	their hosts to distinguish a closed port, a stopped netd and a host that is down. The check also reports:

	- a cluster key that only this node holds
	- a clone of a node's disk
	- as a note: an address that came too late in this boot for containers to start on overlays
	- as a note: settings of *netd.conf*(5) that netd has not applied, or a file that it cannot load
	- a split brain
	- a forgotten node that has returned, or that a key rotation has locked out
	- containers that were cut off when this host left the cluster
	- containers whose address now belongs to another node, and addresses that two nodes claim
	- networks whose name, VNI or subnet conflicts with that of an older network
	- as notes: nodes where another network has a cluster network's name, or where Docker's entry is outdated
	- services whose name or port is already in use
	- as notes: services without a task, and those with fewer tasks on this host than *service scale* last asked for
	- networks and services that netd cannot program into the kernel
	- another program on the VXLAN port, or a VXLAN device in external mode (a note)

*tunnels*
	Other nodes are reachable on their port, and the path MTU to them is large enough for each network. A node that is running,
	but that no packet of this host reaches, is reported as such. These checks use this node's address as their source. A path MTU that only
	IPsec or an ICMP error has lowered gets a note, also while only netd remembers it.
	netd's probes are reported separately for unencrypted networks, encrypted networks and encrypted networks'
	published ports, with the UDP port and the route. A note names a node whose first probe is still awaited.

*paths*
	With a cluster tunnel (*heddle cluster init --tunnel*), this host has a direct path to every other host. If a direct path is missing, the finding names
	the NAT or firewall in the way, and explains how to open a path. To find a local rule that drops WireGuard's packets, *doctor* exchanges
	probes with a simulated external host.

*users*
	Each line of _/etc/heddle/users_ is valid, names an existing user or group and network, and lists only addresses in that network's
	subnets. Only root can write to the file. See *heddle-users*(8).

*policies*
	On a Kubernetes node, heddle's agent listens on the socket that *heddle-policy*(8) uses.

*docker*
	No container with a restart policy is stopped because heddle has refused its start.
	No entry in Docker is outdated, and no other network of Docker has the name of a cluster network.
	heddle's driver is running if any Docker network uses it. Each Docker network with that driver maps to a heddle network, and each heddle
	network that Docker created still exists in Docker. Docker containers that were attached by netd itself, and not by the driver, pass CNI CHECK. heddle
	knows the container of each running endpoint; if the driver is still waiting for it after ten seconds, that is a note. heddle can enter
	each running container, and the driver has finished each start and teardown. Notes report that the driver does not find dockerd's
	database, and each running container whose published ports neither dockerd nor heddle has allocated.

*docker-rules*
	Docker's iptables or nftables rules for docker_gwbridge exist. Docker writes these rules at startup, and does not restore them after a
	flush. With Docker's nftables backend, a warning reports a policy of iptables' FORWARD that cuts off Docker's own bridges, and a note
	reports rules in DOCKER-USER that have no effect.

*docker-ipv6*
	docker_gwbridge has IPv6 where it needs IPv6. The bridge needs IPv6 if the host has an IPv6 default route and a container on an IPv6
	network uses the bridge for egress. *docker network prune* removes the bridge that *heddle-install*(8) created, and Docker then recreates
	it without IPv6.

*docker-gwbridge*
	While Docker containers with published ports are on heddle's networks, none of the administrator's firewall rules refers to
	docker_gwbridge or its subnet. Those containers' traffic does not cross docker_gwbridge, so a rule for that bridge would not match it.

*docker-dns*
	Notes each Docker container whose *--dns* or *--link* has no effect, because its network has DNS servers or an egress allow-list, or has
	become internal. Also notes each container that lacks the name of its Compose service, as after a move without *docker compose down*.

*docker-swarm*
	Docker has what swarm services need to use the cluster's networks on this host: the plugin *heddle:swarm*, and a config-only network
	*heddle-*_NAME_ for each cluster network. See *heddle-install*(8).

*options*
	No Docker network or container has an option that heddle or its IPAM driver ignores. No network's conflist is stricter than its options:
	*host_binding_ipv4=0.0.0.0* does not close published ports to IPv6 clients, and *enable_icc=false* does not keep containers from each
	other's published ports. No bridge config has *vlan* or *vlanTrunk* without
	*preserveDefaultVlan*. No network has *--internal* or *icc=false* on a bridge with other machines, where these have limits. The findings are notes.
	A note also names an ignored key of a conflist that differs from a known one only by "-" or "\_", such as *ip-range* for *ipRange*.
	A warning says why *icc-except* exempts no container.

	Each label *heddle.opt.*_OPTION_ is in effect. One that Docker or another driver has ignored is a warning. A note names each network that
	Docker Compose has created through Podman without such a label, because Podman drops its _driver_opts_.

*settings*
	In each conflist of a local network that heddle created, _plugins_ has the settings of the object _heddle_, which commands show. A
	difference is an error if _plugins_ permits more: in _internal_, isolation, masquerading, the host address and relay of published ports, a
	rate limit or an allow-list. Any other is a note.

*setting-addresses*
	Each outbound address is an address of this host. The first DNS server of each network with containers answers a query for _localhost_;
	if not, the next is tried. The findings are notes.

*fixed-addresses*
	No Docker container has a fixed address inside the range from which its heddle network assigns addresses, and no two containers of a
	bridge network have one MAC address. The findings are notes.

*host-access*
	The host still has its address on each macvlan network with the option *host-access* (*heddle-macvlan*(8)). heddle gives that address up
	if another machine or a container takes it, and the check then warns. A note says if Docker's own IPAM could assign the address
	to a container.

*attachments*
	Each attachment has all of its remaining kernel state. This check reports the findings of *heddle repair --dry-run* that no other check covers.
	For a change inside a container it suggests *heddle repair* _NAME_, and says what that would reopen. A container that has only disabled
	IPv6, or that may run a VPN and has no default route, gets a note (see THE INSIDE OF A CONTAINER in *heddle-repair*(8)). The inside of a
	sandbox is not checked. A running container whose namespace cannot be opened gets a note, or an error if its published ports have lost
	their rules.

*units*
	Each of heddle's systemd units that is enabled to start at boot is running. A service that waits for the first call on its socket, and a
	unit with an unmet condition, are not reported. Nothing is reported if *systemctl* cannot reach systemd. A finding is a note.

*versions*
	No driver, helper or daemon of heddle on this host runs an older version than the command, or another commit from a file that has since
	been replaced. A finding is a note.

*limits*
	The kernel's neighbour tables and its conntrack table are less than 90% full, and root has inotify instances and watches left.
	See *KERNEL LIMITS*.

*names*
	A container on each network with DNS can resolve its own name. This check runs only if no other error was found. See
	*heddle-dnsname*(8).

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
	Print an array of objects with the keys *check*, *severity*, *finding* and *fix*. *mend* is another name for *fix*.

# EXIT STATUS

*0*
	Nothing was found, or only notes.
*1*
	There are errors or warnings, or the host could not be examined.
*125*
	Usage error.

# SEE ALSO

*heddle*(8), *heddle-gc*(8), *heddle-why*(8)
