heddle-dnsname(8)

# NAME

dnsname - CNI plugin that lets the containers of a network resolve each other by name

# EXAMPLE

On this network, a container named db resolves as db and as db.named.internal:

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "named",
  "plugins": [
    {
      "type": "bridge",
      "bridge": "named0",
      "isDefaultGateway": true,
      "ipMasq": true,
      "ipam": { "type": "host-local", "subnet": "10.76.0.0/24" }
    },
    {
      "type": "dnsname",
      "domainName": "named.internal",
      "capabilities": { "aliases": true }
    },
    { "type": "firewall", "ingressPolicy": "same-bridge" }
  ]
}
```

# DESCRIPTION

This is a chained plugin: list it after the plugin that creates the interface.
The plugin registers the container's names in the network, and adds the name server 169.254.53.53 and the search domain to the result. The engine
writes the container's _/etc/resolv.conf_ from that result. Containers without IPv4 get the name server fd53:6865:6464:6c65::53.

You do not need the plugin on networks from *heddle network create*, which get the same function from the *names* key of
*heddle-bridge*(8). While the plugin is installed, Podman 4 adds it to every network that *podman network create* creates.

A container has these names:

. K8S_POD_NAME from CNI_ARGS, which Podman and containerd set to the name of the container or pod
. its _runtimeConfig.aliases_ for this network
. the first 12 characters of its ID

Several containers may share a name. The response for a shared name lists the addresses of all running containers with that name. The
query's ID selects the first address, so the order is random from one lookup to the next, and the same for all copies of a query.

The network needs a subnet and an interface on the host, which *bridge*, *ptp* and *overlay* provide. On a multi-host network, *netd*(8) adds
the names of containers on the other hosts.

If the program heddle-names is not in the plugin directory, *ADD* warns, and the container starts without these names. With _dnsServers_ or an
egress allow-list that affects DNS, *ADD* fails instead.

*DEL* removes the names.

*CHECK* verifies the names, the server, its address and its nftables rules. *heddle repair* restores them.

*GC* removes the names of stale attachments.

*STATUS* verifies that the program heddle-names is installed.

# THE SERVER

One DNS server, *heddle-names*, serves all networks of the host. The first ADD starts the server, and the server exits when no container has a
registered name any more. As a systemd service, it waits ten minutes before it exits, so that the next container need not wait for it to start.
*heddle restore-host*, an upgrade or the removal of heddle stops an idle server sooner. The server identifies a client by source address and interface, and responds only to containers.

On a host with systemd, the first ADD creates the service *heddle-names*; see *systemctl status heddle-names*. On other hosts, a process named
*names-keeper* supervises the server. If the server is killed, crashes or is upgraded, no query is lost: its sockets stay open, and the next
server starts within milliseconds. The exception is a kill or a crash with more than 1,024 forwarded queries outstanding: the new server resumes
1,024 of them, and clients must repeat the others. The server also restarts once when
the first container with an allow-list of names joins, to start the process that adds their addresses to the list. systemd logs that as
"Scheduled restart job", usually at each boot.

Under rootless Podman, each user has a server with such a keeper. It runs in the scope _heddle-names-N.scope_ of the user's systemd, so it
outlives the unit of the container that started it. If the scope cannot be created within five seconds, heddle logs why, and the server stays in
the control group of that unit. Stopping the unit then ends DNS for the user's other containers, until the next container starts.

At a shutdown, systemd stops the server after the units that are ordered after _network.target_ or _network-online.target_, as engines and
Quadlet units are, and after users' sessions. A user's server stops after that user's services.

The server has no capabilities and runs under a seccomp filter. Its child *names-files* opens the few files that it needs. See
_/usr/share/doc/heddle/internals/processes.md_.

## Responses

The upstream servers in this table are the _dnsServers_ of the client's networks, or else the name servers in the host's _/etc/resolv.conf_.
If a container is one of those servers, its own queries go to the others, or to the host's if it is the only one. Two such containers must not both
forward to their _resolv.conf_.

[[ *Query*
:[ *Response*
|  A or AAAA for a name in one of the client's networks
:  its addresses, with a TTL of 0
|  another record type for a name in one of the client's networks
:  no records
|  another record type for a name or alias with a dot, such as shop.example.com
:  forwarded upstream, so that the public name keeps its TXT, MX and SOA records; no records if upstream says NXDOMAIN, or if the client is only on internal networks
|  _NAME_._NETWORK_, such as db.back
:  the addresses of _NAME_ in that network, if the client is on that network and _NAME_ has addresses there
|  PTR for a container in one of the client's networks
:  the container's name
|  one of the client's private aliases (HEDDLE_LINKS)
:  the same as for the name that the alias refers to
|  NS, SOA, DS or DNSKEY for a single-label name (a top-level domain)
:  forwarded upstream; for a container's name, no records in place of NXDOMAIN
|  _NAME_.dns.podman
:  the same as for _NAME_
|  a name on a network that uses Podman's own driver, if the client is on it
:  its addresses, read from the files of aardvark-dns
|  host.docker.internal, host.containers.internal
:  the upstream record if there is one, otherwise the host's address on the client's network; not available on internal and macvlan networks, in pods or in rootless containers
|  any other name in _domainName_, dns.podman or heddle.internal
:  NXDOMAIN
|  any other name below a wildcard alias, such as \*.example.com, in one of the client's networks
:  the same as for an alias with a dot; see "Wildcard aliases" for the exceptions
|  a name in the egress allow-list of one of the client's networks
:  forwarded upstream. The response is held until its public addresses are allowed, and its TTLs are at most 60 seconds; SERVFAIL if they cannot be allowed
|  anything else, if each of the client's networks is internal or has an egress allow-list that does not let all names resolve
:  NXDOMAIN
|  anything else, including single-label names such as *nas*
:  forwarded upstream

A service's name precedes a container's. Its responses omit a task that is draining, fails its health probe or is unreachable from this host,
unless no other is left. A name that heddle derives for Nomad or nerdctl never makes a container a task. A container called host.docker.internal
or host.containers.internal overrides that name. The names of a dead host's containers get NXDOMAIN without an upstream query.

A response contains at most 1,024 addresses. The server's own negative responses have no SOA record, so that no resolver caches them: a
container's name resolves as soon as it has started.

A network is internal if its config contains *"firewall": {"internal": true}*, or a separate *firewall* plugin with that key. If the key is not set at all, the server treats
the network as internal when the CNI result has no routes. If *dnsname* precedes that plugin, run *heddle repair* twice after you unset the key.

An egress allow-list affects DNS if its key _egress_ is empty or has keywords, and only if *firewall* is an object in the same plugin's config.

## Wildcard aliases

The alias \*.example.com stands for all names below example.com. These rules apply to each query:

- An exact name on any of the client's networks wins. Otherwise the longest matching wildcard wins.
- A container's own wildcard alias does not apply to the queries that the container sends. They are forwarded as usual, so a proxy can have
  backends in the domain.
- A wildcard answers only queries for addresses. Queries for other records, such as the TXT and SOA that ACME needs, are forwarded as for any
  outside name.
- A wildcard for a whole top-level domain, such as \*.com, has no effect, and *heddle doctor* notes it. The exceptions are \*.test,
  \*.localhost, \*.lan and \*.home. Some clients, such as curl, never send a query for a name below localhost.
- A wildcard never matches host.docker.internal, host.containers.internal, names in a domain that heddle serves (such as heddle.internal), or
  names that end in the name of one of the client's networks. So \*.lan has no effect for a client that is on a network called lan.
- A wildcard has no effect on a network of Podman's own driver.
- A wildcard does not widen an egress allow-list. Suppose that the allow-list has app.example.com, and the alias makes that name resolve to the
  proxy. heddle does not add the proxy's address to the allowed addresses.
- If a rootless container joins one of the host's networks, heddle appends ._USER_.users to all of its names, including a wildcard alias.

A client appends its search domain to the names that it looks up, and a wildcard that covers that domain answers for the result. With
*search lan* and the alias \*.lan, these names resolve to the container that has the alias:

- Always: short names of other machines and of stopped containers, such as nas, and outside names that do not exist, such as missing.example.net.
- In a Docker container with an _ndots_ of 1 or more: also the names of running containers, because db.lan is queried before db.
- If _ndots_ is larger than the number of dots in the name, as with ndots:5: also outside names that exist, and host.docker.internal.

## Forwarding

The server rereads _/etc/resolv.conf_ when it changes. Each query goes to the first upstream server, over the transport that the container
used. If that server is unreachable, responds with SERVFAIL, NOTIMP or REFUSED, or does not respond within a second, the next server is
queried too. The client gets the first response whose code is not SERVFAIL, NOTIMP or REFUSED.
So a first server that needs more than a second loses to the next one, even if that responds with NXDOMAIN.

If a server sends no response at all during that second, later queries for the same name wait only 0.2 seconds for it. If the server fails to answer queries for two different names, and sends no response in between, the shorter wait applies to all queries. The shorter wait applies for five seconds, or until that server responds. A late response also counts, even if the client has already
received the next server's response.

If no server responds, a single-label name gets NXDOMAIN after two seconds, and any other name gets SERVFAIL after ten.

## UDP

[[ *Limit*
:[ *Per container address*
:[ *In total*
|  outstanding forwarded queries
:  1,024
:  8,192
|  their sockets, counted as one for each of a query's upstream servers
:  a quarter of the total
:  16,000, and at most three quarters of the hard limit on open files

A further query is dropped, so that the client sends it again. The server logs that at most once a minute. Containers' names still resolve.
A query counts once more for each 8 KiB of its size.

## TCP

A client may send many queries on one connection, and gets each response as soon as it is ready.

[[ *Limit*
:[ *Per container address*
:[ *In total*
:[ *Beyond it*
|  queries in progress, until their response is sent
:  128
:  512
:  the next query waits, in the order of arrival
|  connections
:  256
:  1,024
:  a new connection is closed

A waiting connection has no buffer in the server. A query in progress has 64 KiB, and while it is forwarded a copy of itself and 64 KiB for each
upstream server. A connection is closed after ten seconds in which it was idle, or did not read a response. The resolver in a
Docker container has a lower limit (*heddle-docker*(8)).

## Ports and firewalls

The server listens on port 5300, so another DNS server on the host can keep port 53. A BPF program steers port 53 of 169.254.53.53 and
fd53:6865:6464:6c65::53 to the server. The BPF program does not affect other addresses, and it survives *nft flush ruleset*. Where the
kernel does not allow such a program, as for an unprivileged user, two nftables rules redirect the IPv4 queries instead.

If another program has already bound port 5300 on all addresses, the server uses any free port instead. Using another port requires BPF.
If port 5300 is taken and BPF is unavailable, the server does not start, and you must bind the other program to a specific address or a
different port. While the server has port 5300, no other program can bind that port on all addresses. If the server is idle, *systemctl stop
heddle-names* frees the port.

*heddle-firewall*(8) opens the iptables INPUT chain for the containers' DNS queries, including on hosts with ufw. Any other firewall that
drops traffic from containers to the host must accept UDP and TCP port 53, and without BPF also port 5300. To test your firewall, run *heddle
doctor*, which sends a query from a container on each network.

## Name servers in the result

The CNI result lists heddle's name server three times, for the following reason. Alpine's libc queries the first three servers in
_resolv.conf_ in parallel and uses the first response. Podman 4 appends the host's servers to those in the result, and without the
repetition one of the host's servers could win with NXDOMAIN for a container's name.

Under Podman, the result lists 169.254.53.53 once, followed by a per-network address three times, so that a container keeps a name server
when it leaves one of its networks. The per-network addresses come from 169.254.53.128/25 and fd53:6865:6464:6c65::80/121, and nftables
redirects their port 53 to the server with DNAT.

With *podman run --dns*, Podman 4 ignores the servers in the result. Pass 169.254.53.53 as the first server, or container names will not
resolve.

# DOCKER'S RESOLVER

heddle's resolver in a Docker container (*heddle-docker*(8)) answers from the first network that has the name. The order is Docker's, across all
drivers: Swarm's networks first, then by _gw-priority_, internal networks last, dual-stack networks first, and then by name. The alias of a link
precedes all networks. A query for a container's address never goes upstream.

Other queries go to Docker's resolver, and leave the container as on Docker's bridge, also through its VPN. heddle's redirection precedes the
container's own. They go to heddle-names instead, so that *docker run --dns* has no effect, in these cases:

- One of the container's networks has _dnsServers_. Nothing then resolves while heddle's resolver is down.
- One has an allow-list in audit mode, without *internet* and *dns*.
- All forward only listed names or nothing, unless the container joined while its network was internal. The table _inet heddle-dns-guard_ then
  blocks Docker's resolver, so *--link* and the names on Docker's own internal networks do not work either.

Queries also go to heddle-names if an allow-list keeps Docker's resolver from the host's name server; see THE RESOLVER in *heddle-docker*(8).

A node of kind or k3d moves Docker's resolver to its gateway's address, and so bypasses heddle's. On a network without DNS, only Docker's
resolver answers.

# LIMITS

- If the upstream servers refuse a query for a single-label name, the container gets NXDOMAIN. aardvark-dns returns REFUSED.
- _NETWORK_.heddle.internal gets NXDOMAIN in containers, although names below it exist (contrary to RFC 8020). Alpine's libc ends its search
  list at a name without records, and would not find a container or an outside host that has the network's name.
- The host's own queries to 169.254.53.53 time out. *heddle install --host-names* gives it a separate server.
- 127.0.0.11 is served only in Docker's containers. Elsewhere it would need _route_localnet_, or a socket on port 53 inside the container.
- Where BPF is not available, as with rootless engines, nftables rules redirect port 53 for IPv4. Flushing them breaks DNS until the next ADD
  or *heddle repair*.
- Killing heddle-names closes its open TCP connections. A normal restart waits for those connections to finish.
- A Docker container with *NET_ADMIN* can delete the table that blocks Docker's resolver.
- While Docker's resolver is blocked, a Docker container's aliases resolve only once heddle has read them; see THE RESOLVER in *heddle-docker*(8).

# KEYS

*domainName* (string, default none)
	A domain under which the names also resolve: "db.named.internal" is the same as "db". This domain becomes the first search domain.

*dnsServers* (list of up to 8 IP addresses, default the host's servers)
	The upstream servers for this network's containers. If they all fail, the host's are not tried.

*runtimeConfig.aliases* (object)
	A list of names for each network. Each label of a name may have up to 63 characters. Names must not contain spaces or commas.

*HEDDLE_LINKS* in CNI_ARGS
	Aliases for other containers that only this container can resolve, as a comma-separated list of _NAME_:_ALIAS_.

*HEDDLE_DNS_SERVERS* in CNI_ARGS
	Upstream servers that precede _dnsServers_, with commas between them.

*HEDDLE_CONTAINER_DNS* in CNI_ARGS
	The container's own servers, as a comma-separated list of _PLACE_/_ADDRESS_. _PLACE_ is *internet*, *lan*, or *peer* for a container of the
	network. Those that the network's restrictions allow replace all other servers; see NAME SERVERS in *heddle-podman*(8).

# FILES

_/run/heddle/names/INODE/NETWORK_
	The names of a network's containers. INODE identifies the host's network namespace: *stat -Lc %i /proc/self/ns/net*.

_/run/cni/heddle.lookups/INODE/NETWORK_
	Up to 1,024 outside names that the containers of a network with an egress allow-list have looked up. It is removed with the network.

_/run/cni/heddle.lookups/INODE/NETWORK_:addresses
	The public addresses that these lookups have returned, from which the sets of the allow-list's names are refilled. It has at most 3.3 MiB,
	and is removed with the network.

# SEE ALSO

*heddle*(8), *heddle-bridge*(8), *heddle-network*(8), *heddle-repair*(8)
