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

Network options (*-o*, or _driver_opts_ in Compose) are listed in *heddle-network*(8). Ports, names, Compose and swarm services are described in
_/usr/share/doc/heddle/docker.md_.

# OPTIONS

_SOCKET_
	Listen on this absolute path instead of the two default sockets. Docker names a driver after its socket: _/run/docker/plugins/NAME.sock_.
	Sockets passed by systemd take precedence.

*--watch*
	Keep running: register each heddle network with dockerd, and follow Docker's container events. If dockerd is not running,
	wait for it.

*--sync*
	Register all networks with dockerd once, and exit.

*--resolver* _SANDBOX_
	Used internally by the driver. _SANDBOX_ is the path of a container's network namespace. Run a DNS resolver in that namespace, which
	answers for container names and forwards other queries to Docker's resolver. The process is called *heddle-resolver*, and exits when the
	container leaves its last network that has DNS enabled.

# ADDRESSES

On networks created with *--ipam-driver heddle* or by *heddle network create*, a container gets the lowest free address of the network's range.
A restarted container therefore usually keeps its address. On a cluster network, a released address is not reused for a minute.

With Docker's own IPAM, Docker chooses addresses from the bottom of the range, and containers of other engines get theirs from the top.

# UNITS

*heddle-docker.socket*
	Opens the driver's sockets before dockerd starts its containers.

*heddle-docker.service*
	The driver, started by its socket. At shutdown it stops after dockerd.

*heddle-docker-sync.service*
	Runs *heddle-docker --watch*; started with dockerd.

Without systemd, start *heddle-docker* and *heddle-docker --watch* before dockerd, and stop them after it.

Run by hand without arguments, *heddle-docker* only prints its version if the host has systemd or a driver is already running, because Nomad
runs every program in the plugin directory. It never replaces a socket that accepts connections.

*heddle-netd-docker.socket* is an alias for *heddle-docker.socket*, and *heddle-docker-names.service* for *heddle-docker-sync.service*. As
the command of a unit, the program *heddle-docker-names* is equivalent to *heddle-docker --watch*.

# ENVIRONMENT

*CNI_PATH*
	The search path for CNI plugins.

# FILES

_/run/docker/plugins/heddle.sock_
	The socket that dockerd calls.

_/run/heddle/docker.sock_
	The socket for Docker's plugin *heddle:swarm* (*heddle-install*(8)).

_/run/docker.sock_
	dockerd's API, which the driver queries for the names of networks and containers.

_/var/lib/docker_
	dockerd's data root, or the one that its command line or config file names. The driver reads containers' labels there for the
	network option *list_exposed*.

_/etc/heddle/netd.conf_
	With *docker-socket = off* the driver does not start. If systemd activates the driver anyway, the driver creates no networks and attaches
	no containers.

_/var/lib/heddle/docker_
	Maps Docker's network IDs to heddle's networks.

_/run/heddle/adopted_
	Cached CNI results for running containers that an earlier release of netd attached, and that this driver now manages.

_/run/heddle/docker-sandboxes_
	The endpoints, default routes, ports and resolver of each running container. For name resolution, also the networks and names of every running Docker
	container, including those without a heddle network.

_/run/heddle/docker_
	A record for each endpoint, and the IDs of the containers whose labels need no listed ports.

# EXIT STATUS

1 if a socket cannot be opened or *--sync* fails, with the reason on standard error. Otherwise 0.

# SEE ALSO

*heddle*(8), *heddle-network*(8), *heddle-doctor*(8), *heddle-repair*(8), *dockerd*(8)
