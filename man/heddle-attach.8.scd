heddle-attach(8)

# NAME

heddle-attach, heddle-detach, heddle-check - attach a network namespace to networks, detach it, or verify its attachments

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] *attach* [_OPTIONS_] _TARGET_++
*heddle* [_GLOBAL OPTIONS_] *detach* [*--all*] [*--drain*[=_SECONDS_]] [*--network* _NETWORK_]... _TARGET_++
*heddle* [_GLOBAL OPTIONS_] *check* [*--json*] _TARGET_

# EXAMPLE

Attach the namespace _web_ with a published port, and the namespace of process 4711 to two networks:

```
# ip netns add web
# heddle attach --network home-network -p 8080:80 web
NETWORK        INTERFACE   IP ADDRESS         MAC ADDRESS         PORTS
home-network   eth0        10.33.1.129/24     1a:7f:60:0c:55:e1   8080->80/tcp
# heddle attach --name box --network home-network:ip=10.33.1.9 --network back-end 4711
# heddle check web
NETWORK        INTERFACE   STATE   WHY
home-network   eth0        ok
# heddle detach web
```

# ATTACH

*heddle attach* attaches a network namespace to one or more networks and brings up its loopback interface. The command rolls back if a step fails,
or if *--format* is invalid, so the namespace joins either all of the networks or none. For an unprivileged user, *attach* and *detach*
send their request to *heddle-users*(8).

_TARGET_ is one of:

- the name of an *ip netns* namespace
- a PID
- the path of a network namespace
- the name or ID of a running container (see CONTAINERS)

A number always means a PID; give the path if a namespace has a numeric name. An *ip netns* name
becomes the container's name and its CNI container ID. Use *--name* for a namespace that has no name.

*-n*, *--network* _NETWORK_[:_OPTIONS_]
	Attach to this network; may be repeated. Default: *bridge*. _NETWORK_ is the name, ID or ID prefix of any network in the CNI config
	directory, whichever tool created it.

	_OPTIONS_ is a comma-separated list of *ip=*, *ip6=*, *mac=*, *ifname=*, *alias=* and *link=*. Podman's *interface_name=* and Docker's
	syntax *name=*_NETWORK_*,ip=*_ADDRESS_*,mac-address=*_ADDRESS_ are also accepted.

	The network that is attached last provides the default route. Replies leave through the network whose address the client connected to.

*-p*, *--publish* [[_IP_:]_HOSTPORT_[-_LAST_]:]_PORT_[-_LAST_][/_PROTOCOL_]
	Publish a container port on the host; may be repeated. _PROTOCOL_ is *tcp* (the default), *udp* or *sctp*. Write an IPv6 address in
	brackets. Without _HOSTPORT_, *heddle* picks a free host port. If you give a range of host ports for one container port, it picks the
	first free one; the ports of containers that are gone count as free.

	Internal and macvlan networks cannot publish ports. With several networks, the ports are published on the last network that can publish
	ports, and that network also provides the default route. For an unprivileged user, they are published on the first network, and
	internal networks differ; see *heddle-users*(8).

*--force*
	Publish a port even if a process on the host listens on it. By default *heddle* refuses a port that has a listener and names the listening
	process, because that process's clients would reach the container instead. A process that listens only on loopback addresses does not count
	as a conflict.

*--ip* _ADDRESS_, *--ip6* _ADDRESS_, *--mac* _ADDRESS_, *--ifname* _NAME_
	Same as the corresponding _OPTIONS_ of *--network*, when you attach to a single network. By default, interfaces are named eth0, eth1 and
	so on. A network can set another prefix (_container_iface_prefix_ in *heddle-network-create*(8)).

*--alias* _NAME_
	Give the container an additional DNS name; may be repeated. Several containers may share an alias. The network must have DNS enabled
	(*--dns* in *heddle-network-create*(8)). When you attach to several networks, use *--network* _NETWORK_:alias=_NAME_ instead.
	_NAME_ may be a wildcard such as \*.example.com; see *heddle-dnsname*(8).

*--link* _NAME_:_ALIAS_
	Make _ALIAS_ an additional DNS name for container _NAME_, visible only to the container being attached; may be repeated. _NAME_ does not
	have to be running yet. When you attach to several networks, use *link=* in *--network* instead.

*--name* _NAME_
	Set the container's name and ID.

*--resolv-conf*
	Write the DNS servers and search domains of the container's networks to _/etc/netns/NAME/resolv.conf_. *ip netns exec* mounts this
	file on _/etc/resolv.conf_, so the programs that it runs can resolve container names. If no network has DNS enabled, the file lists the
	host's servers, except those on loopback addresses. If that leaves none, it lists the servers that systemd-resolved forwards to.

	*heddle detach* removes the file when the container leaves its last
	network, and *heddle gc* removes it after *ip netns del*.

*--dns* _ADDRESS_, *--dns-search* _DOMAIN_, *--dns-option* _OPTION_
	Like *--resolv-conf*, but use these servers, search domains or options; each may be repeated. Container names resolve only if
	169.254.53.53 is the first server. *--dns-search .* sets an empty search list. _OPTION_ is a *resolv.conf*(5) option, such as *ndots:2*.

*--format* _FORMAT_
	*json*, *table TEMPLATE*, or a Go template (see FORMATS in *heddle-network*(8)). The fields are _Network_, _Interface_, _IPAddress_,
	_MacAddress_, _Ports_, _Container_ and _Result_ (the CNI result).

*--json*
	Print a JSON array of objects with the fields that are listed under *--format*.

To attach to the same network twice, give the second attachment a different *ifname*.
The network *none* only brings up the loopback interface.

*heddle* passes ports and addresses to the plugins as CNI capability arguments. If no plugin of the network declares the _ips_ capability,
*heddle* passes the addresses in CNI_ARGS instead. As with Podman, CNI_ARGS also carries any requested MAC address, and the container's name
as K8S_POD_NAME, which the *dhcp* plugin can send to the DHCP server.

# DETACH

*heddle detach* undoes the attachments that *heddle attach* and *heddle network connect* made for a container. By default, networks that the
container's engine attached stay until the container exits. That includes those which *connect* has handed to dockerd: remove them with
*heddle network disconnect*.

_TARGET_ is a container (see CONTAINERS). Detaching works even if the namespace or the network's file is gone, because the cached result
contains the attachment's config. It also works while the container's engine is stopped or does not answer.

If a plugin fails, the container keeps its address.
Run *detach* again, or run *heddle gc* once the container is gone.

*-n*, *--network* _NETWORK_
	Detach from this network only, even if the engine attached it; may be repeated. If dockerd attached it, *heddle* asks dockerd to
	disconnect it, so the container stays off the network after a restart. If dockerd
	is stopped, does not answer or refuses, and for any other engine, *heddle* detaches the container itself.

*-a*, *--all*
	Also detach from the networks that the engine attached, without telling the engine. *--all* is implied if the container
	has exited.

*--drain*[=_SECONDS_]
	First stop sending new service connections to the container, and wait up to _SECONDS_ (default 60) for existing ones to close
	(*heddle-service*(8)). Its UDP flows then move to other tasks, and it is detached even if connections remain.

# CHECK

*heddle check* runs CNI CHECK to compare each of the container's attachments with its cached result. The column *WHY* describes any
difference, and *heddle repair* fixes it.

CHECK requires cniVersion 0.4.0 or later, so attachments to older networks are shown as _unchecked_.
heddle's plugins check only attachments that they made, so those of the
upstream plugins are _unchecked_ too.

# CONTAINERS

*attach*, *detach*, *check*, *repair*, *why*, *service drain*, *network connect*, *network disconnect* and *network log --container* find a
container in the same way. The first of these that matches is taken:

. a full ID
. a name
. a network namespace: an *ip netns* name, a PID or a path. *attach* tries this first
. the Compose service of a Docker container
. the name that *heddle ps* derives for a container of Nomad or nerdctl
. a prefix of a hexadecimal ID, or at least 12 characters of any other ID. So *web* never means *web2*

A container in a Podman pod, or with *--network container:*, stands for the attachments of the namespace that it shares. *attach* and
*connect* add a network for all containers in that namespace. *detach* and *disconnect* remove only what those commands have added. Without
a network's name, a member loses only the networks that were added for it.

A member's attachments survive its restart. If root repeats a member's *attach* with the same networks and options, it changes nothing, warns,
and prints the existing attachments. Ports that heddle has chosen stay the same.

# FILES

_/var/lib/cni/results/.heddle.lock_
	The lock file.

_/etc/netns/NAME/resolv.conf_
	Written by *--resolv-conf*. The first line marks the file as generated. *heddle* does not touch a file that lacks this mark.

# EXIT STATUS

0 on success; 1 on failure or if *check* finds a difference, with the reason on stderr; 125 on a usage error.

# SEE ALSO

*heddle*(8), *heddle-network*(8), *heddle-ps*(8), *heddle-repair*(8), *heddle-gc*(8), *heddle-oci-hook*(8), *heddle-lxc*(8), *heddle-portmap*(8), *ip-netns*(8)
