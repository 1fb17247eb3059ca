heddle-network-create(8)

# NAME

heddle-network-create - create a container network

# SYNOPSIS

*heddle network create* [_OPTIONS_] _NETWORK_

# DESCRIPTION

Creates a network and prints its ID. The network is also registered with Docker and Podman 5 under the same name.

*heddle-network*(8) describes the drivers, the valid names, the files, and the differences from Docker.

# OPTIONS

Options marked with + may be repeated. Boolean options accept a value, as in *--ipv6=false*.

*-d*, *--driver* _DRIVER_
	*bridge* (the default), *macvlan* or *overlay*.

*--subnet* _CIDR_ +
	The network's subnet. A bridge network can have one subnet per address family. 0.0.0.0/LENGTH or ::/LENGTH requests any free subnet of that
	size.

	Without this option, heddle picks the first free /20 in 10.48.0.0/12 or 172.16.0.0/16, and after that the first free /24 in
	10.16.0.0/12.
	With *--ipv6*, heddle also picks the first free /64 of a unique local /48 that it
	derives from the machine ID; without one, each network gets a random /48. To use other pools, list them in _/etc/heddle/pools_.
	Without that file, heddle uses dockerd's _default-address-pools_ or Podman's _default_subnet_pools_, if one is set. A network that Podman creates
	uses only the latter.

	dockerd sees only those subnets of heddle's as used to which the host has an IPv4 route. So a network whose bridge has no address does
	not use dockerd's IPv4 pools, and IPv6 subnets come from a pool's far end. An IPv6 pool with fewer than 256 subnets is not used: the
	network gets a unique local subnet or, if it does not masquerade IPv6, needs *--subnet*.

	A *macvlan* network without a subnet gets its addresses from the LAN's DHCP server (*heddle-dhcp*(8)).

*--update*
	If a network has exactly this name, make it equal to this command line, as *heddle-network-update*(8) does, and print the changes in place
	of the ID. Each says if it can open traffic; with *--json*, in _opens_. What the line omits returns to its default, also where the file was
	edited by hand. An omitted subnet, range, gateway, IPv6, VNI, bridge name or *encrypted* stays, as does the label *heddle.service*.

	A line that needs a new network is refused, and changes nothing. So is a network that Docker or Podman has created, except a
	cluster network from Docker's *-o scope=swarm*, which belongs to the cluster.

*-n*, *--dry-run*, *--exit-code*
	As in *heddle-network-update*(8). For a new cluster network, a dry run does not check whether the cluster has the VNI and subnet free.

*--force*
	Accept a subnet that overlaps one of the host's LANs. The host can then no longer reach its neighbours in that range.

*--ip-range* _CIDR_ +
	Allocate container addresses from this part of the subnet. A container can still request any other address in the subnet.

	Several *macvlan* networks can share a LAN's subnet if each has its own range and the ranges do not overlap. These networks keep separate leases,
	so do not request an address from another network's range. On an *overlay*, each host takes one address of the range.

*--gateway* _IP_ +
	The gateway address. Default: the lowest free address of *--ip-range* or, without a range, of the subnet. For a *macvlan* network, the
	default is the host's router if the router is in the subnet.

*--aux-address* _NAME=IP_ +
	Reserve an address, so that no container gets it. If _NAME_ is DefaultGatewayIPv4 or DefaultGatewayIPv6, containers use the address as
	their default gateway instead of the bridge; they still reach heddle's DNS server through the bridge. An *overlay* network only reserves
	the address, because no machine on it could have it.

*--ipv4*, *--ipv6*
	Enable an address family. By default IPv4 is on and IPv6 is off. Subnets of a disabled family are ignored with a warning.

*--internal*
	Block traffic to and from the outside. Containers get no default route and no masquerading, and forwarded packets are dropped
	(_internal_ in *heddle-firewall*(8)). The host and the containers can still reach each other, and a service's published ports still
	work (*heddle-service*(8)). So can those of rootless containers (*heddle-users*(8)).

*--dns*, *--disable-dns*
	Enable or disable DNS, which lets containers resolve each other by name, alias and short ID (*heddle-dnsname*(8)).
	DNS is on by default for *overlay* networks, and for *bridge* networks on which this host is the containers' gateway.

*--dns-servers* _IP_,...
	Forward the containers' queries for outside names to these servers, up to eight, and never to the host's. The flag may be repeated, and
	sets the driver option *dns-servers*.

*--allow-egress* _LIST_
	Allow the containers to connect only to these destinations, and to each other. The flag may be repeated, and sets the driver option
	*allow-egress*. _LIST_ is *none*, *all* for no allow-list, or entries _WHERE_[:_PORT_[-_PORT_]][/_PROTOCOL_] with commas between them.
	"Entries" in _/usr/share/doc/heddle/allow-lists.md_ has the syntax.

*--allow-ingress* _LIST_
	Allow only these clients to connect, besides this host and the network's containers. The allow-list opens no unpublished port, except on an overlay with *ip-masq=false*.
	With *none*, published ports still answer this host.

*--attachable*
	Has no effect, because any container may attach to any network. The value is stored, and *inspect* shows it.

*--scope* _SCOPE_
	*local* (the default): the network exists only on this host.

	*global*: every cluster node has its own separate network with these settings. *netd*(8) creates the network on each node. It does not
	distribute a network that you create while it is not running.

	*swarm*: a single overlay network, managed by netd, spans all nodes. *--driver overlay* and *--scope swarm* imply each other.

*-o*, *--opt* _KEY=VALUE_ +
	Set a driver option. See DRIVER OPTIONS.

*--label* _KEY=VALUE_ +
	Set a label, which *--filter* can match. Podman also shows it.

*--config-only*
	Create a config-only network: a template for *--config-from* that containers cannot join. It is stored in _/var/lib/heddle/networks_.

*--config-from* _NETWORK_
	Copy the address families, subnets, driver options and labels from a config-only network. You cannot also set these properties on the
	command line.

*--ipam-driver* _DRIVER_
	Only *default* and its synonym *host-local* are accepted.

*--ipam-opt*, *--ingress*
	Refused.

# DRIVER OPTIONS

Many options have two names: Docker's long name, and the short name that Podman or nerdctl uses. Unknown options are errors, and so are
two names of one option with different values.

These options ask for what heddle does anyway, and are accepted but not stored: *com.docker.network.bridge.default_bridge=false*,
*com.docker.network.advertise_addr_nmsgs=1*, *encryption=false*, *encrypted=false* on a single host, and *icc=true* on an overlay.

*com.docker.network.bridge.name*
	The name of the bridge. If the bridge already exists, the network adopts it. Removing the network then keeps the bridge and restores
	its sysctls (*heddle-restore-host*(8)).

	_/usr/lib/systemd/network/00-heddle.network_ stops systemd-networkd from managing interfaces with heddle's default names. If you have
	a .network file that matches all interfaces, a bridge with a custom name needs a similar exception.

*com.docker.network.bridge.enable_icc*, *icc* (boolean, default true)
	Allow traffic between the network's containers. With false, they still reach each other's published ports at the host's address.

*icc-except* (local bridge; an IPv4 address, an IPv6 address, or both with a comma between them; default not set)
	With *icc=false*, exempt the container that is given this fixed address, such as a reverse proxy. It and the other containers reach each
	other in both families.

	The address must be outside *--ip-range*. With Docker's own IPAM, heddle learns the range too late to refuse the network. An address
	inside it then exempts no container, and *heddle doctor* says so.

	All containers of the network get anti-spoofing, as with _spoofchk_ in *heddle-firewall*(8). If the option is removed, a running
	container keeps that until it restarts.

*com.docker.network.enable_ipv4*, *com.docker.network.enable_ipv6* (boolean)
	The same as *--ipv4* and *--ipv6*. For a network that Docker creates, dockerd decides the families.

*isolate* (boolean or *strict*, default true)
	Block traffic between this network and other isolated networks, except to published ports. *strict* extends the blocking to heddle networks
	that have *isolate=false*, and to all of Podman's own.

*com.docker.network.bridge.enable_ip_masquerade*, *ip-masq* (boolean, default true)
	Masquerade outbound traffic. On a bridge network masquerading also covers addresses in the subnet that a container adds itself, such as a
	keepalived VIP, provided that the packets have the container's MAC address.

	Without masquerading, a container keeps its address at the published ports of other networks, too. If the server is also on the client's
	network, it replies there and bypasses the NAT: UDP fails, and TCP may. Connect to the server's name or address instead.

	An overlay without masquerading needs a route to it through some node. A machine that uses the route reaches all UDP ports of
	the containers on other nodes, published or not.

*block-unpublished-tcp* (overlay; boolean, default false)
	Close the unpublished TCP ports also on nodes whose *netd.conf*(5) lists the network as _unguarded_.

*block-routed-except* (bridge; *none*, or up to 256 subnets with commas between them; default not set)
	Drop new connections from outside the network to floating addresses and to the subnets that this host routes through its containers,
	except to the named ones, which are left to the host's firewall. Without this option, all of them are closed if heddle has created the bridge
	and unpublished ports are closed. *nat-unprotected* exempts the network's own subnets. The host's own connections and open connections are not affected.

*com.docker.network.host_ipv4*, *outbound_addr4*, *com.docker.network.host_ipv6*, *outbound_addr6* (an address of this host)
	The SNAT source address for outbound traffic of that family. Default: the address of the outgoing interface. Routing is not affected.

*com.docker.network.bridge.inhibit_ipv4* (boolean, default false)
	Give the bridge no address, because another machine is the gateway. Cannot be combined with IPv6.

*com.docker.network.bridge.gateway_mode_ipv4*, *com.docker.network.bridge.gateway_mode_ipv6*, *gateway_mode* (default nat)
	*nat*: other hosts can reach only published ports, at the host's address.

	*routed*: outbound traffic is not masqueraded, and published ports are also open at the container's own address.

	*nat-unprotected*: like *nat*, but hosts with a route to the subnet can reach all container ports.

	*isolated*: the bridge has no address, so even the host cannot reach the containers. Requires *--internal*.

	*nat* and *routed* can be set per address family. *nat-unprotected* and *isolated* apply to both families.

*com.docker.network.bridge.host_binding_ipv4*, *host_binding_ipv4* (address, default all host addresses)
	The default host address for published ports, for containers of every engine. Despite the name, the value can be an IPv6 address. 0.0.0.0
	is the same as no value: all addresses of both families, unless dockerd has a default address (*heddle-docker*(8)).

*relay* (bridge and overlay; off, auto or force; default not set)
	Controls the userspace relay heddle-ports. The relay serves clients that cannot reach a published port through DNAT, such as IPv6 clients
	of an IPv4-only network. Relayed traffic does not pass your forward rules: *auto* stops relaying where that would bypass one, and *force*
	does not.

	Without this option, IPv6 clients of an IPv4-only network reach only Docker's containers, and ports that are published only at an IPv6
	address. On single-host networks that Docker has created, its containers are then relayed as with *force*; see HEDDLE-PORTS in *heddle-portmap*(8).

*com.docker.network.driver.mtu*, *mtu* (all drivers; 68 to 65535, or 0 for the default)
	The containers' MTU. The default of a bridge network is 1500, whatever the uplink has; the host clamps TCP's MSS to its route. That of an overlay
	on links of 1500 is 1450, or 1370 if it is encrypted (MTU in *heddle-overlay*(8)).

*ingress_rate*, *egress_rate* (bridge and overlay; 8 kbit/s to 1,000 Gbit/s, or 0 for no limit, the default)
	Limit the rate at which each container receives, and at which it sends (*heddle-bandwidth*(8)). The value is a number with one of the
	decimal units *bit*, *kbit*, *mbit*, *gbit* and *tbit*, such as *10mbit* or *2.5gbit*. The burst is 25 ms of traffic, and at least
	18,000 bytes and two packets. On a network with either option, limits that the engine requests for a container are ignored.

*dns-servers* (bridge and overlay; IP addresses with commas between them, default the host's servers)
	See *--dns-servers*. The network must have DNS.

*allow-egress*, *allow-ingress* (bridge and overlay; an allow-list, default all)
	See *--allow-egress* and *--allow-ingress*.

*allow-mode* (bridge and overlay; enforce or audit, default enforce)
	With *audit* the allow-lists block nothing. In both modes, *inspect* shows the member _AllowLists_: _Mode_, _Egress_ and _Ingress_; _Refused_,
	the connections and lookups on this host that the allow-lists do not allow, each with _Container_, _Direction_, _Name_, _Address_, _Port_,
	_Protocol_ and the _Entry_ that would allow it; and _SuggestedEgress_ and _SuggestedIngress_, the allow-lists with those entries added.
	A connection to a listed name whose address has expired has _Expired_ set to true, and no entry.
	One that an *except=* entry refuses, before or after the DNAT of a published port, has that entry as _Exception_.
	_Incomplete_ has the reasons why the suggested allow-lists are cut short. All this is read from the
	network's log (see LOG in *heddle-network*(8)), from the time when the network got its allow-lists or last entered audit mode. Where there is no log, the kernel keeps
	up to 1,024 TCP and UDP connections per direction and family, for a day or until a flush, and _Container_ is whichever has the address now.

*fastpath* (bridge and overlay; true, false or force, default false)
	Let established connections bypass the bridge and the firewall rules (_fastpath_ in *heddle-firewall*(8)). A cluster network does not
	accept *force*. For an overlay, each node's *netd.conf*(5) sets the default, and can raise *true* to *force*.

*com.docker.network.container_iface_prefix* (all drivers; up to 12 characters, default eth)
	The prefix for the interface names that *heddle attach* and *connect* choose, and for those of Docker's containers: _lan_ gives lan0,
	lan1 and so on. Other engines choose their own interface names.

*ports* (bridge and overlay; *docker* or *heddle*, default docker)
	Selects who allocates the published ports of Docker containers. With *docker*, such a container gets a spare interface, and *docker ps* shows
	its ports. With *heddle*, it starts faster, and only *heddle ps* shows them.

*list_exposed* (all drivers; true, false or auto, default auto)
	Whether Docker lists the ports that a container exposes but does not publish. Such a container then gets a spare interface (*heddle-docker*(8)). *auto*
	lists them while a container on the network has a Traefik label but no port label, unless *ports* is *heddle*. Give all of a
	container's networks the same value.

*link_local* (bridge and overlay; boolean, default false)
	Give containers an IPv6 link-local address even if the network has no IPv6. On an IPv6 network containers always have one.
	It has no effect on Docker's containers, because dockerd disables IPv6 on an interface without an IPv6 address. From Docker 27 on, give the
	container's endpoint the driver option _com.docker.network.endpoint.sysctls=net.ipv6.conf.IFNAME.disable_ipv6=0_ instead.

*vlan* (1 to 4094)
	The VLAN ID of the containers' bridge ports. Networks with different VLANs can share a bridge (_com.docker.network.bridge.name_).
	Requires a kernel with CONFIG_BRIDGE_VLAN_FILTERING.

*encrypted*, *secure* (overlay; boolean)
	Encrypt container traffic between hosts with WireGuard. *-o encrypted* needs no value. The default is true if a node's address is public;
	the command then fails unless probes cross WireGuard to every live node and back. A dry run sends none.

*com.docker.network.driver.overlay.vxlanid_list*, *vni* (overlay; 1 to 16777215, default a free one)
	The VXLAN network identifier (VNI).

*multicast* (overlay; boolean, default false)
	Replicate the containers' broadcast and multicast traffic to every host.

*pin* (overlay; boolean, default true)
	Enable anti-spoofing: a container can send only from its own MAC and IP addresses.

*parent* (macvlan)
	The parent interface on the host. Default: the interface that has the default route when a container is attached.

	A name such as *eth0.50* means VLAN 50 on eth0. If that interface is missing, for example after a reboot, heddle creates it for the
	first container. heddle deletes the VLAN interface when the last network that uses it is removed,
	unless that is a cluster network.

*macvlan_mode*, *mode* (macvlan; *bridge*, *private*, *vepa* or *passthru*, default bridge)
	The macvlan mode. See *heddle-macvlan*(8).

*host-access* (macvlan with scope local; _ADDRESS_[,_ADDRESS6_], default none)
	Let this host and the network's containers reach each other. Give an unused address of the subnet for each family that needs it. IPAM
	reserves these addresses, and containers reach the host only at them. *Containers can then reach every service of the host* that listens
	on all addresses, unless the host's firewall blocks it.

	Suppose that the parent is on another LAN or VLAN than the host, and that the host's other containers reach this network's containers through
	a router. *host-access* ends that traffic, because the host then routes it directly, and forwards none of it without *host-access-forward*.

	The option needs the mode *bridge*, and one subnet in the address's family, so it excludes DHCP.
	If Docker's own IPAM serves the network, choose addresses outside its *--ip-range*, or reserve them with *--aux-address* when Docker creates the network.

*host-access-forward* (macvlan with *host-access*; boolean, default false)
	Let the network's containers reach, at the *host-access* addresses, the ports that are published at all of the host's addresses. Also let this host's bridge
	containers reach the network's containers. These packets use the interface hv-_ID_, so firewall rules of your own that name the parent do not match them.

# EXIT STATUS

See *heddle*(8).

# SEE ALSO

*heddle*(8), *heddle-network*(8), *heddle-network-update*(8), *heddle-bridge*(8), *heddle-macvlan*(8), *heddle-overlay*(8)
