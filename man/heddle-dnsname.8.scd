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
    { "type": "firewall", "ingressPolicy": "same-bridge", "unpublished": "closed" }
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

The network needs a subnet and an interface on the host, which *bridge*, *ptp* and *overlay* provide. On a multi-host network, *netd*(8) adds
the names of containers on the other hosts.

# KEYS

*domainName* (string, default none)
	A domain under which the names also resolve: "db.named.internal" is the same as "db". This domain becomes the first search domain.

*dnsServers* (list of up to 8 IP addresses, default the host's servers)
	The upstream servers for this network's containers. If they all fail, the host's are not tried.

*runtimeConfig.aliases* (object)
	A list of names for each network.

*HEDDLE_LINKS* in CNI_ARGS
	Aliases for other containers that only this container can resolve, as a comma-separated list of _NAME_:_ALIAS_.

*HEDDLE_DNS_SERVERS* in CNI_ARGS
	Upstream servers that precede _dnsServers_, with commas between them.

*HEDDLE_CONTAINER_DNS* in CNI_ARGS
	The container's own servers, as a comma-separated list of _PLACE_/_ADDRESS_. _PLACE_ is *internet*, *lan*, *host*, or *peer* for a container of
	one of its networks. They replace all other servers, as far as an egress allow-list admits them; see _/usr/share/doc/heddle/podman.md_.

# THE SERVER

One DNS server, *heddle-names*, serves all networks of the host.

On a host with systemd, the first ADD creates the service *heddle-names*; see *systemctl status heddle-names*.
The server restarts once when
the first container with an allow-list of names joins, to start the process that adds their addresses to the list. systemd logs that as
"Scheduled restart job", usually at each boot.

Under rootless Podman, each user has a server. It runs in the scope _heddle-names-N.scope_ of the user's systemd, so it
outlives the unit of the container that started it.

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
|  PTR for a container in one of the client's networks
:  the container's name
|  a name on a network that uses Podman's own driver, if the client is on it
:  its addresses, read from the files of aardvark-dns
|  host.docker.internal, host.containers.internal
:  the upstream record if there is one, otherwise the host's address on the client's network; not available on internal and macvlan networks, in pods or in rootless containers
|  anything else
:  forwarded upstream, unless the client is only on internal networks, or an allow-list forbids the name

A service's name precedes a container's.
A container called host.docker.internal
or host.containers.internal overrides that name.

A network is internal if its config contains *"firewall": {"internal": true}*, or a separate *firewall* plugin with that key. If the key is not set at all, the server treats
the network as internal when the CNI result has no routes. If *dnsname* precedes that plugin, run *heddle repair* twice after you unset the key.
On a bridge with other machines, a separate *firewall* plugin does not stop the forwarding of queries: put *firewall* into the *bridge* entry.

An egress allow-list affects DNS if its key _egress_ is empty or has keywords, and only if *firewall* is an object in the same plugin's config.

## Wildcard aliases

These rules apply to each query:

- An exact name on any of the client's networks wins. Otherwise the longest matching wildcard wins.
- A container's own wildcard alias does not apply to the queries that the container sends. They are forwarded as usual, so a proxy can have
  backends in the domain.
- A wildcard answers only queries for addresses. Queries for other records, such as the TXT and SOA that ACME needs, are forwarded as for any
  outside name.
- A wildcard never matches host.docker.internal, host.containers.internal, names in a domain that heddle serves (such as heddle.internal), or
  names that end in the name of one of the client's networks.
- A wildcard has no effect on a network of Podman's own driver.
- A wildcard does not widen an egress allow-list.

## Ports and firewalls

The server listens on port 5300, so another DNS server on the host can keep port 53.

While the server has port 5300, no other program can bind that port on all addresses. If the server is idle, *systemctl stop
heddle-names* frees the port.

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

# LIMITS

- The host's own queries to 169.254.53.53 time out. *heddle install --host-names* gives it a separate server.
- Where BPF is not available, as with rootless engines, nftables rules redirect port 53 for IPv4. Flushing them breaks DNS until the next ADD
  or *heddle repair*.
- While Docker's resolver is blocked, a Docker container's aliases resolve only once heddle has read them.
- An upstream server that needs more than a second loses to the next one, even if that responds with NXDOMAIN.
- A container address may have 1,024 forwarded UDP queries outstanding, and 256 TCP connections; all containers together 8,192 and 1,024. A further
  query is dropped, and a further connection is closed. The resolver in a Docker container serves 32 TCP connections at a time.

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
