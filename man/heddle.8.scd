heddle(8)

# NAME

heddle - Docker-style networks for any container engine

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] _COMMAND_ [_OPTIONS_] [_ARGUMENTS_]

# EXAMPLE

Create a network, attach a network namespace with a published port, then detach it and remove the network:

```
heddle network create --driver bridge --attachable --scope local \\
	--subnet 10.33.1.0/24 --ip-range 10.33.1.128/25 web
ip netns add c1
heddle attach --network web -p 8080:80 c1
heddle network inspect web
heddle detach c1
heddle network rm web
```

# DESCRIPTION

*heddle* manages container networks that several engines can share. A network is a conflist in the CNI config directory, so CNI runtimes
such as Podman 4, nerdctl, containerd and CRI-O use it directly. Docker and Podman 5 use it through heddle's network drivers. *heddle*
itself attaches *runc* and *crun* bundles, LXC containers and bare network namespaces. *heddle* can also list and use the networks that Podman
and nerdctl created.

Single-host networks need no central daemon, and only the package heddle. Each command reads its state from files and from the kernel, runs the CNI plugins as an engine
would, and exits. Separate processes answer DNS queries (*heddle-dnsname*(8)), relay clients that DNAT cannot handle (*heddle-portmap*(8)),
restore deleted state (*heddle-repair*(8)) and serve Docker (*heddle-docker*(8)).

Multi-host networks are managed by the daemon *netd*(8). *heddle* talks to netd over its control socket.

# COMMANDS

*heddle --help* lists the commands. Every command accepts *--help*, and all but *metrics* accept *--json* for machine-readable output. An option that takes _SECONDS_ also accepts units, as in 20s or 1m30s.

*heddle help* [_COMMAND_], *heddle version*
	Same as *--help* and *--version*. With *--json*, the version is an object with the key *Version*.

# PLUGINS

The plugins implement every operation of CNI 0.1.0 to 1.1.0. Each plugin has its own page, such as *heddle-bridge*(8).
_/usr/share/doc/heddle/upstream.md_ lists the differences from the upstream plugins.

*bridge*, *ptp*, *macvlan*, *host-device*
	Connect a container through a bridge, a routed veth pair, a macvlan on a host interface, or a host device moved into the container.

*vlan*, *ipvlan*, *tap*, *dummy*
	Give a container a VLAN subinterface, an ipvlan interface, a TAP device for a virtual machine, or a dummy interface that only holds an
	address.

*overlay*
	Connect a container to a multi-host network. Requires *netd*(8).

*host*, *none*, *loopback*
	Use the host's network, use no network, or only bring up _lo_.

*portmap*
	Publish ports.

*firewall*
	Allow forwarding, isolate networks, enforce ACLs and drop spoofed packets.

*tuning*, *bandwidth*, *sbr*, *vrf*
	Set sysctls, the MAC address and the MTU; limit bandwidth; set up source-based routing; put an interface in a VRF.

*dnsname*
	Let containers resolve each other's names.

*policy*
	Enforce a Kubernetes pod's NetworkPolicies before the pod starts.

*host-local*, *static*, *dhcp*
	IPAM: allocate addresses from local ranges, assign fixed addresses, or lease them from a DHCP server.

DEL and GC need neither the namespace nor a previous result.

A plugin that creates an interface installs the routes that IPAM returns, including their _mtu_, _advmss_, _priority_, _table_ and _scope_. A route without a
gateway uses the first gateway of its address family. Such a plugin also has this key:

*dns* (object: nameservers, domain, search, options)
	If any of its keys is set, the *dns* object replaces the DNS settings that IPAM returns.

The interface of *macvlan*, *ipvlan*, *vlan*, *tap* and *dummy* exists only in the container, and is the only interface in the result. ADD stores a tag that identifies the attachment (the
owner tag) in the interface's alias, and DEL deletes only an interface with that tag.

*heddle check*, *repair* and *doctor* use a strict CHECK, which reports every difference. An engine's CHECK fails only if the container's
network is broken, because the engine may destroy the container on a failure.

A plugin that fails exits with 1 and prints a CNI error object on standard output. Its _msg_ says what is wrong. The object also has keys of
heddle's own, which a runtime can ignore. These are the codes.

|[ *Code*
:< *Meaning*
|  1
:  the plugin does not support the config's _cniVersion_, or that version lacks the command
|  2
:  the config has a key or value that the plugin does not support
|  3
:  the container or the network is unknown
|  4
:  an environment variable is missing or invalid
|  5
:  I/O failure
|  6
:  the config cannot be decoded
|  7
:  the config is invalid
|  8
:  the network namespace is not usable
|  11
:  temporary failure; try again. For example, _overlay_ cannot reach netd
|  50
:  STATUS: the plugin cannot serve ADD. ADD: a resource is exhausted or unavailable. For example, the range has no free address
|  100
:  CHECK: the container's network differs from the result of ADD
|  999
:  any other failure

# GLOBAL OPTIONS

Global options go before the command.

*--cni-conf-dir*=_DIR_
	The CNI config directory. Default: $NETCONFPATH, or _/etc/cni/net.d_. *network create* sets up the network's bridge at once only if
	_DIR_ is one of those two directories, or netd's *cni-conf-dir*. With any other directory, it only writes the network's file, and the
	bridge is created when the first container is attached.

*--cni-plugin-path*=_DIR_[*:*_DIR_...]
	The search path for CNI plugins. Default: $CNI_PATH. If CNI_PATH is unset, *heddle* searches the directory where its own plugins were
	installed, then those that Podman and containerd search: _/usr/local/libexec/cni_, _/usr/libexec/cni_, _/usr/local/lib/cni_,
	_/usr/lib/cni_ and _/opt/cni/bin_. With this built-in path, *heddle* prints a warning when it runs a third-party plugin.

*--podman-conf-dir*=_DIR_
	The directory where Podman 5 and later store their networks. *heddle* uses only the networks whose driver is *heddle*. Default:
	_network_config_dir_ of _containers.conf_, if Podman uses netavark and that is not the directory of the CNI configs. Otherwise
	_/etc/containers/networks_ for root, and for other users _networks_ in their graph root, which is _~/.local/share/containers/storage_
	unless _storage.conf_ moves it. If only Podman's command line or its own build names another directory, pass this option to each command, and give
	each network a *--subnet*.

*--state-dir*=_DIR_
	The directory for heddle's own state, such as config-only networks, which engines must not see. Default: _/var/lib/heddle_.

*--cache-dir*=_DIR_
	libcni's cache. Its subdirectory _results/_ records the attachments. Default: _/var/lib/cni_, which the engines also use.

*--netd-socket*=_PATH_
	The control socket of *netd*(8). Default: $HEDDLE_NETD_SOCKET, or _/run/heddle/netd.sock_.

*--json*
	Same as *--json* after the command.

*-v*, *-V*, *--version*; *-h*, *--help*
	Print the version or the help text.

# LIMITS

- A plugin must exit within 120 s (240 s for ADD).
- In a user namespace, such as an unprivileged system container, an nftables transaction is limited to twice _net.core.wmem_max_. A
  network's allow-lists change in one transaction, and Debian's default holds about 200 entries in all. The error gives the
  value to set.

# FILES

Files that you edit are UTF-8. A byte-order mark and CRLF are accepted, as is any byte in a comment.

_/etc/cni/net.d/zz-heddle-NAME.conflist_
	The definition of a network. Other engines keep their conflists in the same directory.

_/var/lib/heddle/networks/NAME.json_
	A config-only network.

_/var/lib/cni/results/NETWORK-CONTAINER-INTERFACE_
	The cached CNI result of an attachment, written by *heddle* or by an engine.

_/var/lib/cni/cache/results/_
	cri-dockerd's cached results. *heddle* reads those of running pods, and changes nothing there.

_/var/lib/cni/networks/NETWORK/_
	The address leases of a network.

# ERRORS AND WARNINGS

In a pipe or a file, and with *--json*, a message is not wrapped, and it has Docker's words where Docker has the same error. Further
lines may add details. A script should match only the first line of that form.

# EXIT STATUS

*0*
	Success.
*1*
	The command failed. The reason is on stderr.
*2*
	A dry run with *--exit-code* has found something to change.
*125*
	Usage error.

# SEE ALSO

*heddle-network*(8), *heddle-network-create*(8), *heddle-network-update*(8),
*heddle-attach*(8), *heddle-ps*(8), *heddle-metrics*(8), *heddle-repair*(8), *heddle-gc*(8), *heddle-restore-host*(8), *heddle-doctor*(8), *heddle-why*(8), *heddle-map*(8), *heddle-oci-hook*(8), *heddle-docker*(8), *heddle-users*(8),
*heddle-lxc*(8), *heddle-install*(8), *heddle-cluster*(8), *heddle-service*(8), *netd*(8), *heddle-bridge*(8), *heddle-host-local*(8)
