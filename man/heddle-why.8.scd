heddle-why(8)

# NAME

heddle-why - explain why a connection fails, and suggest a fix

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] *why* [*--connect*] [*--json*] [*--mesh*] [*--verbose*] [_FROM_] _TARGET_[*:*_PORT_[*/udp*]]

# EXAMPLE

```
# heddle why web db:5432
db refuses: its program on port 5432 listens on 127.0.0.1 only.
  Make it listen on all addresses, 0.0.0.0.

# heddle why proxy db:5432
db is on the network back only, and shop-proxy-1 is not.
  docker network connect back shop-proxy-1

# heddle why :8080
It connects: a machine outside → web (192.0.2.10), in 0.2 ms.
```

# DESCRIPTION

*heddle why* tests one connection and prints the first cause that explains its failure, with a suggested fix on the next line. Words in capitals,
such as NETWORK, are placeholders for you to fill in. One problem can hide another, so run the command again after applying the fix.
Further lines on stderr say to whom a command opens something, whether a restart or a reboot undoes it, and which traffic it interrupts.
A firewall rule names the bridge of a heddle network where it can. One that names a container subnet needs that subnet to be fixed: Docker may
give it to another Compose project.

## Verdicts

*It connects* (status 0)
	The request has reached the server's socket, and the reply has returned to the client. For an external client, the reply has left by the
	interface on which the request arrived. Where no UDP reply can be forged, as on another host of the cluster, arrival is enough.

A cause (status 1)
	The probe was dropped or refused, a TCP probe has timed out, or the configuration leaves no doubt.

*cannot tell* (status 2)
	There is no such evidence, or no cause was found. The output says how far the packet got.

## Client and target

_FROM_ is one of:

- a container of any engine;
- *host*, for this host;
- *outside*, for a machine on the LAN;
- an address, for example that of a client that cannot connect.

_FROM_ defaults to *outside* if the target is a port of this host, as in *heddle why :8080*. For any other target, also an address of an overlay, _FROM_ defaults to *host*.

From *outside*, :_PORT_ is tried over IPv4 and, if the host has an IPv6 address, over IPv6. The exit status is that of IPv4, to which
visitors fall back; if IPv6 has another result, the output adds it. If _FROM_ is an address, only its family is tried.

_TARGET_ is an address, a name, a URL or a service of the cluster. Names are resolved as the client would resolve them, with the client's
_resolv.conf_, _hosts_ and _nsswitch.conf_. _PORT_ defaults to the port that the target listens on, or to the target port of a service's
first published port. A name may have the form _NAME_._NETWORK_*.heddle.internal*, which the host resolves after
*heddle install --host-names --write*.

Specify a container by name, ID, alias or Compose service. If several containers match _TARGET_, those in the client's
networks and Compose project are preferred.

From an external client, _CONTAINER_:_PORT_ means the port of this host that publishes it. If the port is not published, the container's own
address is tried.

## Probes

An external client is simulated, and the real machine receives nothing.

If you give no client address, the simulated client has an address on the LAN. To test a particular client, give its address as _FROM_.

For UDP port 53, a client on this host first sends a DNS query for *localhost*. Any response proves the connection. Other UDP servers
rarely answer the probe, so silence from another machine has status 2.

Apart from that query and *--connect*, the server program notices nothing: the TCP handshake is not completed, and a datagram for a local
server is dropped just before its socket. The command then forges an empty reply, and traces that too.
*A UDP probe for another machine is delivered*, as an empty datagram. A local container can also receive the probe, in one case:
the kernel is still resolving the container's MAC address when the command ends, and succeeds afterwards.

## Clusters

For a target on another host, *netd* on that host traces the probe and reports the rule that drops it. netd does not enter containers, so
if the target refuses or does not answer, the fix is the query to run on that host.

An answer about a service is about the task that the load balancer chose for the probe. It names that task and the number of tasks. Another run may
reach another task.

A container of another host is unknown while it is stopped, or if it is only on that host's local networks.

## Without root

An ordinary user can test containers that *heddle-users*(8) has attached, and their published ports, as in *heddle why :8080*.
From a container, a name in _TARGET_ must be a container's name, because other DNS names are not looked up.

Containers on rootless Podman's private networks can also be tested, provided that at least one of them is running.

# KUBERNETES

On a Kubernetes node that uses heddle's network, _FROM_ can be a pod on any node, written _NAMESPACE_*/*_POD_. _TARGET_ is an address, or
a pod or Service given as _NAMESPACE_*/*_NAME_ or by its DNS name.

heddle's agent evaluates the NetworkPolicies, Services and pods in the API server, and sends no packet. If none of these objects explains
the failure, the exit status is 2.

To trace packets instead, run *heddle why* on the node itself, with the path of the pod's network
namespace as _FROM_ and an address as _TARGET_.

# OPTIONS

*--connect*
	If the TCP probe succeeds, also complete a connection, send nothing, and wait two seconds. If the server closes the connection in that
	time, report the close and show the first bytes that the server sent. A simulated external client cannot complete a connection, so in that
	case *--connect* connects from this host instead, and has no effect for a target on a macvlan.

*--mesh*
	Test a client that another node forwards through the routing mesh, as it does for a service's published port. _FROM_ must be an address or *outside*.
	_TARGET_ is the task's own address and port.

*-v*, *--verbose*
	Show what each step found.

*--json*
	Print an object: _result_ is "connects", "fault" or "unknown", _cause_ is the explanation, and _fix_ the suggested fix.
	For a fault, _causeId_ names the kind of cause, such as "NO_TASK". A later release may tell more kinds apart.
	_opens_ says to whom the fix opens something. _lasts_ says when it ends, unless it survives restarts and a reboot.

# EXIT STATUS

0 if the connection works, 1 if it fails, 2 if the result or its cause is unknown, 125 for a usage error.

# LIMITS

Rules that match on the sending user (*-m owner*) see the probe as root's.

A simulated client tests nothing outside this host: neither a router's port forwarding, nor the path MTU, nor whether a switch or an access
point accepts a macvlan's MAC address.

For a working UDP connection to another host's published port, *why* can wrongly blame a closed VXLAN port.

A client that is simulated on an overlay tests only the way from this host's VXLAN device to the target. Run the query on the client's host first.

The sockets of a sandbox with its own network stack, such as gVisor's or Kata's, are invisible. Only a TCP probe to it gives a result.

A UDP port that a container forwards without a socket is reported as closed. For TCP, the probe decides.

No application request is sent, except the DNS query. A server that rejects the client only after reading a request counts as reachable, even with *--connect*.

Only the newest 1,024 containers of each engine are considered.

All hosts of a cluster are assumed to use this host's *wireguard-port*.

# SEE ALSO

*heddle*(8), *heddle-doctor*(8), *heddle-repair*(8), *nft*(8)
