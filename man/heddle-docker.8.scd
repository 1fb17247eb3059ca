heddle-docker(8)

# NAME

heddle-docker - Docker network and IPAM driver for heddle networks

# SYNOPSIS

*heddle-docker* [_SOCKET_]++
*heddle-docker* *--watch*++
*heddle-docker* *--sync*++
*heddle-docker* *--resolver* _SANDBOX_

# EXAMPLE

Start the driver, create a network, and run a Docker container on it:

```
# systemctl enable --now heddle-docker.socket heddle-docker-sync.service
# heddle network create web
# docker run -d --network web -p 8080:80 nginx
```

Or create the network with Docker, or with _driver: heddle_ in a Compose file:

```
# docker network create -d heddle --ipam-driver heddle shop
```

# DESCRIPTION

*heddle-docker* serves Docker's remote network driver and IPAM driver APIs under the name *heddle*. The driver attaches Docker's containers with
the same plugins as *heddle-attach*(8), so they share networks, addresses and names with the containers of other engines.

The program is in heddle's CNI plugin directory. Each connection is served by its own process and all state is in files, so the driver can
be restarted while containers run.

Network options (*-o*, or _driver_opts_ in Compose) are listed in *heddle-network-create*(8). Ports, names, Compose and swarm services are described in
_/usr/share/doc/heddle/docker.md_.

# OPTIONS

_SOCKET_
	Listen on this absolute path instead of the two default sockets. Docker names a driver after its socket: _/run/docker/plugins/NAME.sock_.
	Sockets passed by systemd take precedence.

*--watch*
	Keep running: register each heddle network with dockerd, and follow Docker's container events. If dockerd is not running,
	wait for it. Repeat a teardown that has failed, once dockerd has answered that the endpoint is gone, and those steps of a start that
	have not completed. It looks for those in a container two seconds after its event, and in all containers once a minute. While any
	are pending, the pauses grow from two seconds to a minute.

*--sync*
	Register all networks with dockerd once, and exit.

*--resolver* _SANDBOX_
	Used internally by the driver. _SANDBOX_ is the path of a container's network namespace. Run a DNS resolver in that namespace, which
	answers for container names and forwards other queries to Docker's resolver. The process is called *heddle-resolver*, and exits when the
	container leaves its last network that has DNS enabled.

# NETWORKS

With *-o network=*_NAME_ of an existing network, the other options, *--internal*, subnets and gateways must agree with that network. Only
_ports=heddle_ may differ. *heddle network* does not find the networks of Docker's own drivers.

The options belong to a whole network. heddle ignores those that are given to one container, with *--network name=*_NAME_*,driver-opt=*_OPTION_ or
with _driver_opts_ under a Compose service. *heddle doctor* reports them, and fails for an allow-list that is therefore not in force.

With *-o scope=swarm*, *-o network* sets the name in the cluster, by default _docker-_ plus twelve digits of Docker's network ID. Labels stay in
Docker's entry. A Compose file can create a cluster network only once, because the network outlives *down*, and dockerd chooses a new subnet
before it passes the name. Declare the network _external_ afterwards.

For Swarm services, each host lists the config-only network _heddle-NAME_ in place of its local entry for _NAME_; dockerd reads the subnets
there. heddle creates and removes it with the network. A port with _mode=host_ needs a _published_ number, and *docker service ps* does not show
it. *--internal* on Swarm's entry does not make heddle's network internal; *heddle doctor* notes that. Upgrading the package heddle-netd replaces
the plugin *heddle:swarm*, and removing the package removes it.

# ADDRESSES

On networks created with *--ipam-driver heddle* or by *heddle network create*, a container gets the lowest free address of the network's range.
A restarted container therefore usually keeps its address. On a cluster network, a released address is not reused for a minute.
With *--ipam-driver heddle* and *--ip-range*, the default gateway is the subnet's first address. Docker would take the range's first.
The IPAM driver has one option, *--ipam-opt network=*_NAME_. It accepts and ignores all others, as Docker's does; *heddle doctor* notes them.

With Docker's own IPAM, Docker chooses addresses from the bottom of the range, and containers of other engines get theirs from the top.

dockerd does not tell the driver of containers that end while it is down, as in a crash. When it gives the address of such a container to
another one, heddle deletes the old endpoint, provided that this is on the same Docker network and its sandbox is gone, or that it is from an
earlier boot. At such a conflict, or at one about a port that heddle allocates, it also deletes the endpoints of all ended containers that have
published ports. *heddle-docker --watch* deletes the remaining endpoints once dockerd's API answers.

Before a container gets an address on a bridge, heddle flushes the host's conntrack and neighbour entries for it, and announces the new MAC
address. As with Docker 28's own drivers, that is random unless you set *--mac-address*.

On a cluster network (*-o scope=swarm*) that uses Docker's own IPAM, only the dockerd that created the network honours *--ip-range*, because
dockerd does not pass the range to network drivers. Other hosts and engines allocate from the upper half of the IPv4 subnet. Add
*--ipam-driver heddle*, which applies the range everywhere, or keep the range in the lower half.

# PORTS THAT A PROGRAM OF THE HOST USES

dockerd refuses to publish a port that a program of the host uses. Where heddle allocates the ports, as with _ports=heddle_ or beside a macvlan
network of Docker's or heddle's, it refuses the container's start if both of these hold:

- The port is published on all addresses, as with *-p 22:22*.
- A program other than dockerd, docker-proxy or heddle listens on that port at 0.0.0.0 or ::, with the same protocol and address family. A socket
  that is bound to an interface does not count, nor does a UDP socket within _net.ipv4.ip_local_port_range_.

A program that listens at one address at the container's start, or at a repair, keeps that address until the container stops. So *-p 53:53/udp*
leaves 127.0.0.53 to a stub resolver, unless the container also has *-p 127.0.0.53:53:53/udp*. Only programs of root and of system accounts count,
so that no user can take a container's clients.

With any other overlap, the container starts and gets the connections, and *heddle
doctor* warns. *docker network connect* of a running container is never refused, and a running container keeps its ports. If it runs on
Docker's own macvlan and gets its ports by the connect, heddle leaves out those that would fail a start, and the driver logs them.

To let such a container start and take the port, set *HEDDLE_DOCKER_TAKE_PORTS* for the driver. Running containers are not affected by its restart:

```
# mkdir -p /etc/systemd/system/heddle-docker.service.d
# cat >/etc/systemd/system/heddle-docker.service.d/take-ports.conf <<END
[Service]
Environment=HEDDLE_DOCKER_TAKE_PORTS=1
END
# systemctl daemon-reload
# systemctl restart heddle-docker.service
```

# THE SPARE INTERFACE

Docker displays ports only for its built-in bridge driver. So with _ports=docker_, a container that publishes a port gets a second interface,
on docker_gwbridge, where dockerd reserves the ports. heddle sets both ends of this spare down, and DNATs the same ports to the container's
address on the heddle network. The spare cannot be deleted, because *docker stats* and live restore need it. With a spare, the default route
has metric 1, because *docker network connect* to one of Docker's own bridges fails if a route with metric 0 exists.
A container with NET_ADMIN gets metric 0 all the same, so that a VPN client's *ip route replace default* leaves no route behind. It keeps metric 1
if it starts with another driver's network that is not internal. NET_ADMIN counts only in the container that owns the network namespace.
With metric 1, *traffic leaves unencrypted when the VPN's interface disappears*; _ports=heddle_ avoids that.

If docker_gwbridge does not exist, heddle creates it with a free subnet from its own pools, so Docker's 172.18.0.0/16 stays available. An
existing one is not changed. The subnet comes from dockerd's pools if you have set _default-address-pools_, or if the network is missing at boot. Docker 28
logs "Failed to send unsolicited ARP" for each spare, which is harmless.

Interface names
	The spare is _eth1_, so a second network is _eth2_. If a program needs a name, set _interface_name_, or before Docker 29.8
	_container_iface_prefix_. On the host, extend filters for _veth.\*_ to heddle's names, which begin with _hv_.

The gateway
	*docker inspect* shows no _Gateway_ for a container with a spare, and a template of Docker 29 prints "invalid IP". Read it from *docker network
	inspect*, or else from *heddle network inspect*.

Several networks
	heddle chooses the network of the default route and the ports as Docker does: by _gw-priority_, then dual-stack networks first, then by name.
	Without a spare dockerd chooses, and 28.5 prefers a dual-stack network to a higher priority.

Exposed ports
	Docker lists those of _expose:_ and of the image's EXPOSE only for a container with a spare, which takes longer to start.
	_list_exposed=false_ gives a spare only to containers that
	publish a port. _auto_ also does while a container on the network, running or not, has _traefik._ labels, but neither _traefik.enable=false_ nor
	a label _loadbalancer.server.port_ or _.url_. The option is evaluated at a container's start, for the first non-internal network that dockerd
	joins, in any order. Nothing is listed for a container that is only on internal networks, or if docker_gwbridge's device has another name.

Port ranges
	With *-p 8100-8110:80*, each container gets one host port from the range.

macvlan
	These networks publish no ports, as with Docker's own driver. If the container is also on a heddle bridge network, that network gets the
	ports and the default route. If dockerd happens to connect the macvlan network first, heddle falls back to _ports=heddle_: the ports
	work, but *docker ps* does not show them.

Docker's own macvlan and ipvlan
	They give dockerd a gateway, so it reserves no ports for a container on one. heddle finds such a network in dockerd's data root, and allocates the
	ports as with _ports=heddle_, so only *heddle ps* shows them. It also does so when a heddle network is connected to a container that runs on one.
	If the macvlan or ipvlan is connected to a running container, the container keeps its ports, but Docker no longer shows or
	reserves them. Exposed ports are not listed. Beside another plugin's network that has a gateway, set _ports=heddle_; *heddle doctor* notes a
	container whose ports are closed for lack of it.

IPv6-only networks
	In a container without IPv4, only the host's end of the spare is down, because dockerd needs the other end to connect an IPv6-only
	network. For the same reason, dockerd cannot connect an IPv6-only network of its own drivers to a container that has IPv4 and a spare: set
	_ports=heddle_.

A default host address
	dockerd does not know a heddle network's _host_binding_ipv4_, and would reserve a port on all addresses. So heddle allocates the ports
	of a container with *-p 8080:80* as with _ports=heddle_, and others can use the same port at other addresses. Docker still allocates the
	ports, and shows them at 0.0.0.0, if it chooses all their numbers, if the network lists exposed ports, or with _ports=docker_.
	A network without the option, or with 0.0.0.0, has that of the driver _bridge_ in dockerd's _default-network-opts_, from each container's next start.
	*docker ps* shows 0.0.0.0 if docker_gwbridge is older than that setting, and no port if it has another address.
	While heddle cannot read _daemon.json_, it misses that setting, and *only the host's input rules may close a starting container's ports*.

Relayed clients
	While the relay is off (*heddle-portmap*(8)), its clients are refused at once, and fall back to IPv4.
	A container that an allow-list or isolation bars from the relay is accepted first, and then reset. If docker_gwbridge has IPv6, only TCP is
	relayed.

Late settings
	With *--userland-proxy=false*, the driver reads the ports of a container with a spare from dockerd's API. They open a few milliseconds after the
	container starts; after a reboot, once dockerd has started all containers. The _gw-priority_ of *docker network connect* likewise takes effect
	just after the connect.

## Containers that use docker_gwbridge

In two cases, all of a container's published ports and its egress go through docker_gwbridge, and your firewall rules must match that bridge:

- The container publishes a port on _[::1]_. DNAT cannot forward ::1, so docker-proxy connects to the container's address on docker_gwbridge.
- docker_gwbridge's device has another name. This affects every container with published ports, unless it is on a network with an
  enforced allow-list (see ALLOW-LISTS).

docker_gwbridge is created without IPv6. IPv6 clients of these containers then go through docker-proxy, and bypass your rules in DOCKER-USER.
*heddle install --engine docker --ipv6 --write* creates it with IPv6, or recreates it with the same options while no container runs on it. The
containers then have IPv6 egress and IPv6 published ports, as on Docker's own bridges. *docker network prune* removes an unused
docker_gwbridge, and it is later recreated without IPv6. *heddle doctor* detects that; run the command again.

# ALLOW-LISTS

No allow-list applies to a spare, or to the queries that Docker's resolver forwards. A container on a network with an enforced allow-list therefore gets up to two
nftables tables in its own namespace. _inet heddle-spare-guard_ drops the packets that arrive for a subnet of docker_gwbridge, or that have their next hop there.
_inet heddle-dns-guard_ blocks Docker's resolver, if the network has _dns-servers_ or an egress allow-list without *internet* and *dns*.

At *docker network connect*, and at a start with Docker 28 and later, the driver adds the tables before dockerd adds the spare. If that fails, so does the connect or
the start. If the kernel lacks a feature that the rules need, or if heddle's resolver cannot start, the driver logs that and continues.
A running container gets the tables when its network gets an allow-list. If it needs docker_gwbridge for that, as after *docker network prune*, *heddle-docker --watch* creates it.
So stop such containers before you replace docker_gwbridge by hand.

At a start with Docker 27 and earlier, the container's program may run before the driver can add the tables. Two measures stand in for them:

- tc filters drop all traffic of docker_gwbridge until the spare is blocked, also if the driver is killed or the ruleset is flushed. The container gets no spare instead
  if Swarm is active, if anything but a spare uses that bridge, or if the bridge has another program's ingress qdisc. A container that begins to use the bridge meanwhile, as at boot,
  has no traffic there until it reopens.
- If all of the container's networks need _inet heddle-dns-guard_, the driver hides their gateways from dockerd, whose resolver then forwards nothing from the host. The container
  gets no spare, heddle sets its default route, and *--dns* has no effect until it restarts. With any Docker, the same applies to an egress allow-list without *internet* and *dns* on a network without DNS.

heddle finds a spare by the name of docker_gwbridge's device. If the device has another name, or if it is missing and heddle cannot create it, as at boot after
*docker network prune*, a container on a network with an enforced allow-list gets no spare. heddle then allocates its ports as with _ports=heddle_: they work, but
*docker ps* does not show them. To get them listed again, remove such a docker_gwbridge while no container uses it, and restart the container.
If the container is also on an open network, the network with the allow-list gets the default route. Give its ports fixed numbers on the host: one whose number
Docker chooses is lost if the open network joins first.

A prune does not change the ports of a container that is also on one of Docker's own bridges, provided that _/run/docker.sock_
exists.

If a hand-written conflist names no _gateway_ for its subnet, dockerd would route the container through docker_gwbridge. heddle prevents that under an egress
allow-list, and for a container with published ports under either list. heddle then sets the conflist's default route, if there is one. That has two limits:

- With Docker 26 and later, Docker's resolver forwards no queries to a name server on the host's loopback address.
- The container gets no default route if dockerd allocates its published ports, as it does without _ports=heddle_.

To remove these limits, add the _gateway_ and restart the container.

A container that already has a spare on a device with another name cannot be restricted while it runs. *heddle network update* refuses the network's first allow-list and *--internal*,
and names the container to stop. If the update comes from another node of the cluster, it succeeds, and *the container stays open until you restart it*.
*heddle repair* on its host names it. *heddle doctor* warns of every container that has such a spare under an allow-list.

These ways remain open:

- Raw frames, multicast and IPv6 link-local packets pass _inet heddle-spare-guard_, and a container with *NET_ADMIN* can delete that table. Both gaps close when the driver
  sets the host's end of the spare down. It does so just after dockerd has added the spare or, with Docker 26 and earlier, after *docker network connect* completes.
- While docker_gwbridge is closed, only Docker's rule for its _enable_icc=false_ separates the spares of two containers that start at the same time.
- Docker before 26 forwards queries to a name server on the host's loopback address until _inet heddle-dns-guard_ exists, and always on a network without DNS.
- When a container leaves an open network of Docker's own drivers, its DNS queries can leave until *heddle-docker --watch* has handled that event.
- On a network with _dns-servers_ and no allow-list, the first queries of a container with a spare can reach the host's name servers, at a start with Docker 27 and earlier.

# THE RESOLVER

One *heddle-resolver* runs in each container's network namespace, confined and as the user nobody. The nftables table _inet heddle-docker_ in that
namespace redirects 127.0.0.11:53 to the resolver's port 4. It answers from the same zone files as the host's DNS server, which need not run.
Queries stay on the loopback interface. A firewall in the container sees each forwarded query twice, the second time from the user nobody. For reverse lookups, Docker's answer is used.

The resolver serves 32 TCP connections at a time. A further one waits until another is closed, or has been idle for ten seconds.
Over UDP it forwards 1,024 queries at a time, and drops further ones, so that the client sends them again.

If the resolver is killed, its table disappears with it (Linux 5.13 and later), and queries go straight to Docker's resolver.
*heddle-docker --watch* restarts it within a minute.

A program that keeps one UDP socket for its queries, as nginx and HAProxy do, changes to heddle's resolver when that starts, and back to Docker's
when the container leaves its last heddle network. A query that is in flight at that moment may be lost.

Docker does not pass container names to network drivers, so heddle reads them from dockerd's API when a container starts or is renamed. It waits as
long as the endpoint exists. If that wait is killed, *heddle doctor* reports the endpoint, and *heddle repair* reads its names.

A starting dockerd, as after a reboot, answers only once it has started all containers. Meanwhile heddle takes the names and aliases from dockerd's files, and the API
corrects them later. If a container's files cannot be read, its neighbours get SERVFAIL in place of NXDOMAIN until then, unless their queries go to Docker's resolver.
These things still wait for the API:

- Other hosts learn the container's names.
- heddle learns the aliases of *--link*.
- heddle learns the order of a container's networks. Until then Docker's resolver decides between containers that have the same name. Under an allow-list of names or with
  _dns-servers_, the network whose name sorts first wins instead.
- heddle learns of a container's networks of other drivers. Until then an allow-list of names also blocks the names on those networks.

Under an egress allow-list without *internet* and *dns*, or with a network's own DNS servers, Docker's resolver is not asked. So while heddle has not read the names of a container that
has just joined one of the client's networks on this host, a query for an unknown name waits for them, for at most four seconds. Other queries are
answered meanwhile, among them those for wildcard aliases, for listed names, and for names with a dot if all outside names resolve. If a new container is on several networks, however, all of its forwarded
queries wait until heddle has read that container's names.

Docker 27 and earlier query the host's name servers from the container's namespace, unless they are on loopback, so an egress allow-list applies to
those queries. Under *internet* or *dns*, the resolver sends a query for an outside name to heddle-names instead, if all of this holds at that moment:

- Neither the container nor dockerd has *--dns*.
- The container's main routing table leads to those servers through the gateway of a network whose allow-list refuses UDP port 53 of each of them.
- None of the container's allow-lists has a *dev=* entry. Lists that are only audited, and those of networks with *--disable-dns*, do not count.
- The container has neither *NET_ADMIN* nor a tunnel interface.
- The kernel is Linux 5.13 or later. *heddle doctor* and *heddle why* do not test this condition.

Such a query waits up to four seconds while a new neighbour's names are unread. If the container is also on another driver's network, names without a dot stay with
Docker's resolver. Where the allow-list still refuses the queries, *heddle doctor* and *heddle why* name the entry that allows them. Under
*dev=*, doctor advises *--dns-servers* instead.

For a container on another host, *heddle service ps* and *heddle names* may show the endpoint ID instead of Docker's container ID if the
container's names total more than about 300 characters.

Only a container's first nine networks give it a route to 169.254.53.53, which keeps *--dns 169.254.53.53* working on internal networks. Scripts that
read the subnet or the interface from *ip route* must skip that route.

# SEVERAL NETWORKS

## When the default route moves

*docker network connect* can move a running container's default route to the new network. The container's open outgoing connections then hang in these cases:

- Either network has an allow-list, is not masqueraded, or is not a heddle network.
- The network that now has the default route uses anti-spoofing, as overlays do by default.

## Programs that choose their source address

Suppose that a container has its default route on network A, and a program in it sends from the container's address on network B, as *curl --interface ADDRESS* can.
In these cases, heddle does not masquerade the program's packets, so its connections to the outside fail:

- A or B has an allow-list, is internal, is not masqueraded, or is not a heddle network.
- A uses anti-spoofing.

The host drops them if B is masqueraded and A is a bridge or overlay of heddle's, unless a rule of yours masquerades them. Otherwise they can leave with the address on B.
To reach the outside, let the program use the container's address on A.

# OTHER VERSIONS OF DOCKER

Docker 29
	Both firewall backends work. With *--firewall-backend=nftables*, rules in DOCKER-USER have no effect.

	After a live restore, dockerd has forgotten which endpoints of a plugin's driver are joined. *docker network connect* then fails with
	"endpoint not found" if the new network would take over the gateway of a container without published ports, or of one on a network with
	_ports=heddle_. Restart the container, or connect it with *--gw-priority -1*.

	From 29.3, a live restore waits 200 ms for each spare, and logs "Bridge port not forwarding", which is harmless.

Docker 27 and earlier
	dockerd does not call the driver between creating the network namespace and starting the container's process. The default route, ports
	and names are usually ready before the process starts, but heddle cannot delay the start to guarantee it. See *ALLOW-LISTS*.

Docker 26 and earlier
	Unlike on Docker's own bridge, IPv6 clients keep their source address, and containers have IPv6 egress. docker_gwbridge masquerades IPv6
	only with _"experimental": true_ and _"ip6tables": true_ in _/etc/docker/daemon.json_.

# UNITS

*heddle-docker.socket*
	Opens the driver's sockets before dockerd starts its containers.

*heddle-docker.service*
	The driver, started by its socket. At shutdown it stops after dockerd.

*heddle-docker-sync.service*
	Runs *heddle-docker --watch*. If it is enabled, it starts with dockerd. It stops before dockerd, and restarts with it.
	If you start dockerd outside its unit, start this service too. *heddle doctor* notes a dockerd that runs without it.

The containers' resolvers outlive a restart of either service, so systemd's lines "remains running after unit stopped" and "Found left-over
process" about *heddle-resolver* and *resolver-files* are harmless.

After *systemctl stop docker*, any connection to _docker.socket_ starts dockerd again. The driver, *heddle-docker --watch*,
*heddle repair --watch* and *heddle map* therefore wait for a starting dockerd without connecting, and send nothing to one that is stopping or stopped. That is certain
only while *heddle-docker-sync.service* runs, and only for a stop through systemd. A command that you type can still start dockerd.

Without systemd, start *heddle-docker* and *heddle-docker --watch* before dockerd, and stop them after it.

Run by hand without arguments, *heddle-docker* only prints its version if the host has systemd or a driver is already running, because Nomad
runs every program in the plugin directory. It never replaces a socket that accepts connections.

# ENVIRONMENT

*CNI_PATH*
	The search path for CNI plugins. Default: the directory of *heddle-docker*, then the engines' directories that *heddle*(8) lists
	under *--cni-plugin-path*.

*HEDDLE_DOCKER_TAKE_PORTS*
	With _1_, a container may take a port from a program of the host; see *PORTS THAT A PROGRAM OF THE HOST USES*.

# FILES

_/run/docker/plugins/heddle.sock_
	The socket that dockerd calls.

_/run/heddle/docker.sock_
	The socket for Docker's plugin *heddle:swarm* (*heddle-install*(8)).

_/run/docker.sock_
	dockerd's API, which the driver queries for the names of networks and containers.

_/etc/docker/daemon.json_
	dockerd's settings, unless its *--config-file* names another file. If heddle cannot read it, as in UTF-16, containers still start, and
	*heddle network create* and *heddle doctor* warn. But with Docker 27 or earlier, an allow-list must then list the host's name servers.

_/run/docker.pid_, _/run/snap.docker/docker.pid_
	dockerd's PID. If dockerd has a mount namespace of its own, as Docker's snap does, heddle opens containers' namespaces and dockerd's
	files within that process's root. The file must belong to root. Without it, heddle cannot enter such containers: they have no names,
	those under an allow-list that limits names have no default route, and *heddle doctor* fails.

_/var/lib/docker_
	dockerd's data root, or the one that its command line or config file names. With _userns-remap_ it is the subdirectory _UID.GID_ whose
	database was written last. The driver reads containers' labels there for the network option *list_exposed*, their networks to find
	Docker's own macvlan, and their priorities and names before the API has them. *heddle doctor* notes a database that the driver does not find.

_/etc/heddle/netd.conf_
	With *docker-socket = off* the driver does not start. If systemd activates the driver anyway, the driver creates no networks and attaches
	no containers.

_/var/lib/heddle/docker_
	Maps Docker's network IDs to heddle's networks.

_/run/cni/heddle-dockerd.lock_
	Locks that keep requests to dockerd from racing with its stop.

_/run/heddle/adopted_
	Cached CNI results of containers that netd once attached for Docker. They are OLD CONTAINERS in *heddle-repair*(8).

_/run/heddle/docker-gwbridge_
	The endpoints for whose start docker_gwbridge is closed.

_/run/heddle/docker-sandboxes_
	The endpoints, default routes, ports and resolver of each running container. For name resolution, also the networks and names of every running Docker
	container, including those without a heddle network.

_/run/heddle/docker_
	A record for each endpoint, and the IDs of the containers whose labels need no listed ports.

# EXIT STATUS

1 if a socket cannot be opened or *--sync* fails, with the reason on standard error. Otherwise 0.

# SEE ALSO

*heddle*(8), *heddle-network*(8), *heddle-network-create*(8), *heddle-doctor*(8), *heddle-repair*(8), *dockerd*(8)
