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

# DESCRIPTION

*heddle-docker* serves Docker's remote network driver and IPAM driver APIs under the name *heddle*. The driver attaches Docker's containers with
the same plugins as *heddle-attach*(8), so they share networks, addresses and names with the containers of other engines.

Network options (*-o*, or _driver_opts_ in Compose) are listed in *heddle-network-create*(8). Ports, names, Compose and swarm services are described in
_/usr/share/doc/heddle/docker.md_.

# OPTIONS

_SOCKET_
	Listen on this absolute path instead of the two default sockets. Docker names a driver after its socket: _/run/docker/plugins/NAME.sock_.
	Sockets passed by systemd take precedence.

*--watch*
	Keep running: register each heddle network with dockerd, and follow Docker's container events. If dockerd is not running,
	wait for it. Repeat a teardown that has failed, and those steps of a start that have not completed.

*--sync*
	Register all networks with dockerd once, and exit.

*--resolver* _SANDBOX_
	Used internally by the driver. _SANDBOX_ is the path of a container's network namespace. Run a DNS resolver in that namespace, which
	answers for container names and forwards other queries to Docker's resolver.

# NETWORKS

With *-o network=*_NAME_ of an existing network, the other options, *--internal*, subnets and gateways must agree with that network. Only
_ports=heddle_ may differ.

With *-o scope=swarm*, *-o network* sets the name in the cluster, by default _docker-_ plus twelve digits of Docker's network ID. Labels stay in
Docker's entry.

For Swarm services, each host lists the config-only network _heddle-NAME_ in place of its local entry for _NAME_.
heddle creates and removes it with the network. A port with _mode=host_ needs a _published_ number, and *docker service ps* does not show
it. Upgrading the package heddle-netd replaces
the plugin *heddle:swarm*, and removing the package removes it.

# ADDRESSES

With heddle's IPAM driver, a restarted container usually keeps its address. Its MAC address is random unless you set *--mac-address*.
With *--ipam-driver heddle*, the subnet is chosen before heddle learns the options. So if dockerd has _default-address-pools_, a network without
an address on the host, such as one with *gateway_mode=isolated*, needs *--subnet*.

With *--ipam-driver heddle* and *--ip-range*, the default gateway is the subnet's first address. Docker's own IPAM and *heddle network create* take the range's first.
The IPAM driver has one option, *--ipam-opt network=*_NAME_.

On a cluster network (*-o scope=swarm*) that uses Docker's own IPAM, only the dockerd that created the network honours *--ip-range*, because
dockerd does not pass the range to network drivers. Other hosts and engines allocate from the upper half of the IPv4 subnet. Add
*--ipam-driver heddle*, which applies the range everywhere, or keep the range in the lower half.

# PORTS THAT A PROGRAM OF THE HOST USES

dockerd refuses to publish a port that a program of the host uses. Where heddle allocates the ports, as with _ports=heddle_ or beside a macvlan
network of Docker's or heddle's, it refuses the container's start if both of these hold:

- The port is published on all addresses, as with *-p 22:22*.
- A program other than dockerd, docker-proxy or heddle listens on that port at 0.0.0.0 or ::, with the same protocol and address family.

A program that listens at one address at the container's start, or at a repair, keeps that address until the container stops. So *-p 53:53/udp*
leaves 127.0.0.53 to a stub resolver, unless the container also has *-p 127.0.0.53:53:53/udp*. Only programs of root and of system accounts count,
so that no user can take a container's clients.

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

With _ports=docker_, a container that publishes a port gets a second interface, on docker_gwbridge, where dockerd reserves the ports. heddle sets
this _spare_ down. Where heddle cannot use a spare, the ports work, and only *heddle ps* shows them.

If docker_gwbridge does not exist, heddle creates it with a free subnet from its own pools, so Docker's 172.18.0.0/16 stays available. An
existing one is not changed. The subnet comes from dockerd's pools if you have set _default-address-pools_, or if the network is missing at boot.

Interface names
	The spare is _eth1_, so a second network is _eth2_. If a program needs a name, set _interface_name_, or before Docker 29.8
	_container_iface_prefix_. On the host, extend filters for _veth.\*_ to heddle's names, which begin with _hv_.

The gateway
	*docker inspect* shows no _Gateway_ for a container with a spare, and a template of Docker 29 prints "invalid IP". Read it from *docker network
	inspect*, or else from *heddle network inspect*.

Several networks
	heddle chooses the network of the default route and the ports as Docker does: by _gw-priority_, then dual-stack networks first, then by name.
	Without a spare dockerd chooses, and 28.5 prefers a dual-stack network to a higher priority.

Docker's own macvlan and ipvlan
	They give dockerd a gateway, so it reserves no ports for a container on one. heddle finds such a network in dockerd's data root, and allocates the
	ports as with _ports=heddle_, so only *heddle ps* shows them.
	If the macvlan or ipvlan is connected to a running container, the container keeps its ports, but Docker no longer shows or
	reserves them. Exposed ports are not listed. Beside another plugin's network that has a gateway, set _ports=heddle_.

IPv6-only networks
	dockerd cannot connect an IPv6-only network of its own drivers to a container that has IPv4 and a spare: set
	_ports=heddle_.

A default host address
	dockerd does not know a heddle network's _host_binding_ipv4_, and would reserve a port on all addresses. So heddle allocates the ports
	of a container with *-p 8080:80* as with _ports=heddle_, and others can use the same port at other addresses. Docker still allocates the
	ports, and shows them at 0.0.0.0, if it chooses all their numbers, if the network lists exposed ports, or with _ports=docker_.
	A network without the option, or with 0.0.0.0, has that of the driver _bridge_ in dockerd's _default-network-opts_, from each container's next start.
	*docker ps* shows 0.0.0.0 if docker_gwbridge is older than that setting, and no port if it has another address.
	If daemon.json names the option but heddle cannot read that file, the address is 127.0.0.1.

dockerd's other defaults
	A bridge network that Docker creates gets the MTU and _enable_icc_ of the driver _bridge_ in _default-network-opts_, unless it has its own.
	Repeat other options there under the key _heddle_. While heddle cannot parse a daemon.json that names _default-network-opts_, it refuses
	a new network that lacks one of the two options.

A full bridge
	All networks share docker_gwbridge's subnet, which holds 13 spares if the _size_ in _default-address-pools_ is 28. Further containers get
	no spare, and heddle allocates their ports as with _ports=heddle_. One that is also on one of Docker's bridges has its ports only there, and
	must be restarted if it leaves that bridge.

Another PID file
	If dockerd's PID file is neither _/run/docker.pid_ nor the snap's, the same applies under an enforced allow-list, unless heddle can enter
	the container before it starts. That takes Docker 28 or later, in the host's mount namespace.

A renamed bridge
	heddle finds a spare by the name of docker_gwbridge's device. If that has another name, containers get no spare, and heddle allocates their ports as
	with _ports=heddle_. To get them listed again, remove that docker_gwbridge while no container uses it, and restart the containers.

# OTHER VERSIONS OF DOCKER

Docker 28.0 to 29.0
	With heddle's IPAM driver, as on a network from *heddle network create*, a container's own name has an address such as _::ffff:10.70.2.2_ in
	_/etc/hosts_. *hostname -i* prints that, and with musl an IPv4 lookup of that name fails. Upgrade Docker, use Docker's IPAM driver, or give the
	container a fixed address and a matching *--add-host*.

Docker 27 and earlier
	The default route, ports and names are usually ready before the container's process starts, but heddle cannot delay the start to guarantee it.

Docker 26 and earlier
	Unlike on Docker's own bridge, IPv6 clients keep their source address, and containers have IPv6 egress.

Docker 20.10
	Its resolver forwards an internal network's queries to a name server on the host's loopback address. Add *--allow-egress none*.

# UNITS

*heddle-docker.socket*
	Opens the driver's sockets before dockerd starts its containers.

*heddle-docker.service*
	The driver, started by its socket. At shutdown it stops after dockerd.

*heddle-docker-sync.service*
	Runs *heddle-docker --watch*. If it is enabled, it starts with dockerd. It stops before dockerd, and restarts with it.
	If you start dockerd outside its unit, start this service too.

The containers' resolvers outlive a restart of either service, so systemd's lines "remains running after unit stopped" and "Found left-over
process" about *heddle-resolver* and *resolver-files* are harmless. So are dockerd's lines "Failed to send unsolicited ARP" and "Bridge port not forwarding" about a spare.

Without systemd, start *heddle-docker* and *heddle-docker --watch* before dockerd, and stop them after it.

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
	dockerd's settings, unless its *--config-file* names another file.

_/run/docker.pid_, _/run/snap.docker/docker.pid_
	dockerd's PID, which heddle needs if dockerd has a mount namespace of its own, as Docker's snap does.

_/var/lib/docker_
	dockerd's data root, or the one that its command line or config file names.

_/etc/heddle/netd.conf_
	With *docker-socket = off* the driver does not start.

_/var/lib/heddle/docker_
	Maps Docker's network IDs to heddle's networks.

_/run/heddle/docker_, _/run/heddle/docker-sandboxes_, _/run/heddle/docker-gwbridge_, _/run/cni/heddle-dockerd.lock_
	The driver's records of running containers, and its locks.

# EXIT STATUS

1 if a socket cannot be opened or *--sync* fails, with the reason on standard error. Otherwise 0.

# SEE ALSO

*heddle*(8), *heddle-network*(8), *heddle-network-create*(8), *heddle-doctor*(8), *heddle-repair*(8), *dockerd*(8)
