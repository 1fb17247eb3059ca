heddle-users(8)

# NAME

heddle-users - attach rootless containers to the host's networks

# SYNOPSIS

*systemctl enable --now heddle-users.socket*

# DESCRIPTION

*heddle-users* is a privileged service that attaches containers on behalf of unprivileged users. When run without root, *heddle attach*,
*detach*, *ps* and *why*, and the *heddle* driver for Podman, send their requests to this service. The service is socket-activated by
systemd, and nothing is setuid.
_/usr/share/doc/heddle/rootless.md_ has examples.

The container can be a rootless Podman container, or any process in a network namespace that the user created, for example with
*unshare -Urn*. The container is detached automatically when its namespace goes away,
even after *kill -9* or a logout.

# THE FILE /etc/heddle/users

```
# WHO NETWORK [interfaces=N] [addresses=SUBNET]...
alice        web  interfaces=20 addresses=10.90.0.64/26
@developers  web
```

Each line grants access to one network. _WHO_ is a user name, a UID, or *@* followed by a group name or GID. Use the GID, as in _@1234_, if
the group's name contains spaces. The first line that matches the user and the network applies. If no line matches, access is denied. A line
with an unknown option grants nothing.

The file must be owned by root and writable only by root. Changes apply from the next request.

*interfaces=*_N_
	The maximum number of interfaces that the user may have on the network at once, from 0 to 65535. Default: 8.

*addresses=*_SUBNET_
	Let the user choose addresses in this subnet with *--ip*. A line may have up to eight of these options. Pick a part of the network that
	others do not use, or the user could take the address of someone else's stopped container. Prefer a part outside the network's
	*--ip-range*, because heddle assigns no address there by itself. A subnet that encloses that range grants only the range.

The network must have been created by *heddle network create*, have a subnet, and use the *bridge*, *macvlan* or *overlay* driver. Overlay
networks with _pin=false_ and macvlan networks in _passthru_ mode are refused.

# WHAT USERS GET

## Addresses

Unless the user chooses an address, the container gets one that the same user's containers held in the past ten minutes, or else the next
free one. It does not inherit another container's address that lies in *addresses=*. A container that Quadlet recreates counts as another
one, so give it *--ip* if it must keep such an address.
Users cannot choose MAC addresses. Anti-spoofing rules restrict the container to its own IP and MAC addresses, whatever it
configures in its namespace (*spoofchk* in *heddle-firewall*(8)).

## Published ports

With *podman run -p*, Podman listens on the host port as it does without heddle. With *heddle attach -p*, which does not need Podman 5, a process that runs as the user
listens on the host port until the container exits or is detached. Either listener is the user's _proxy_.
While the user has a listener on the port and no other user does, *heddle-ports* relays other machines and containers
to the container, whatever the option *relay* says. They pass the host's input rules, and the container sees their addresses, as
*heddle-portmap*(8) describes. If heddle-ports is not running, they are refused until heddle-users has started it again. A user cannot take over a port that the host already forwards,
whether to one of root's containers or by any other NAT rule. The proxy still serves connections to 127.0.0.1, broadcasts, ports on an internal
network, clients that arrive just as the container starts, and all clients while the service is stopped.
Connections through heddle-ports can end ten seconds after that stop.

A container that routes through a VPN of its own replies through it, so route the clients' subnets through its gateway.

Under an ingress allow-list, these clients are refused by TCP and UDP, *even if they are listed*:

- clients in an address family that the container lacks, such as IPv6 clients of a network without *--ipv6*;
- IPv6 clients of a port that is published at 0.0.0.0, and IPv4 clients of one at ::.

For a container on several networks, the list of the network on which *heddle ps* shows the port applies, and any network's list can close the proxy.
A hand-written _ingress_ ACL (*heddle-firewall*(8)) closes the port to all but the host.

While the service is stopped, its process *users-keeper* keeps restricted ports closed. It exits with the last container that has a published port.
Both restore their rules after a flush, and replace those of a saved ruleset. If the service is killed, its forwarding expires within 10 seconds, and
restricted ports stay closed. A flush or a saved ruleset can open a restricted port for a moment. While the service is not running, loading a saved
ruleset brings back the ports that users had then: that can open them for 10 seconds, or close them until the service starts.

## Names

Alice's container _db_ is named _db.alice.users_, both in DNS and in *heddle ps*, so it cannot take the name of anyone else's container.
Aliases, including wildcards, also get the suffix _.alice.users_. The Podman driver adds _alice.users_ to the container's search domains, so Alice's containers
resolve each other by their short names. If a user name is not valid in DNS, the UID is used instead.
*heddle attach* writes these DNS settings to the container's _/etc/resolv.conf_, unless that file already lists a server.

On a network without DNS, such as a macvlan, the container gets the host's name servers, except those on loopback addresses. If that leaves
none, it gets the servers that systemd-resolved forwards to.

## Inspection

*heddle why* diagnoses the user's own containers and their published ports, and treats other users' containers like any external host.

# LIMITS

Each user may have 16 requests in progress. Once 64 requests are in progress across all users, the limit drops to one request per user.

# SEE ALSO

*heddle-attach*(8), *heddle-network*(8), *heddle-ps*(8), *heddle*(8)
