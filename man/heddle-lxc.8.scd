heddle-lxc(8)

# NAME

heddle-lxc, heddle-lxc-hook, heddle-lxc-config - attach LXC, Incus and LXD containers to networks

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] *lxc-hook* [_OPTIONS_]++
*heddle* [_GLOBAL OPTIONS_] *lxc-config* *--name* _NAME_ [*--ip* _ADDRESS_]... [*--index* _NUMBER_] _NETWORK_++
*heddle* [_GLOBAL OPTIONS_] *lxc-config* *--release* *--name* _NAME_ _NETWORK_

# EXAMPLE

First create the network:

```
# heddle network create home-network
```

Then append these lines to _/var/lib/lxc/NAME/config_, after those that *lxc-create* wrote. The container gets the same features as with
*heddle attach*:

```
lxc.net.0.type = empty
lxc.hook.version = 1
lxc.hook.start-host = /usr/bin/heddle lxc-hook --network home-network -p 8080:80
lxc.hook.post-stop = /usr/bin/heddle lxc-hook
```

Most images run a DHCP client on _eth0_, which removes the address that heddle assigned. For such an image, add *--ifprefix net* to the
_start-host_ line, so that the interface is named _net0_.

Alternatively, let LXC create the interface, and have heddle only reserve an address:

```
# heddle lxc-config --name box home-network >>/var/lib/lxc/box/config
```

# LXC-HOOK

What *heddle lxc-hook* does depends on the hook that runs it. It works with both values of *lxc.hook.version*.

*start-host*
	Attaches the container to all of its networks or to none. If attaching fails, the container does not start. The LXC container name is used
	as both its heddle name and its CNI container ID.

*post-stop*
	Detaches the container. If this hook never runs, the stale attachment is removed at the container's next start, or by *heddle gc*.

*pre-start*
	Only creates the bridges of the named networks. Use this hook for containers whose interface LXC creates. LXC refuses to start such a
	container if its bridge is missing, for example after a reboot.

The options *--network*, *--publish*, *--ip*, *--ip6*, *--mac* and *--ifname* are the same as in *heddle-attach*(8). *lxc-hook* has one
additional option:

*--ifprefix* _NAME_
	Use _NAME_ as the prefix of interface names: _net_ gives net0, net1 and so on. The prefix applies unless *ifname=* is given. _NAME_ is
	limited to 12 characters. Default: eth.

If a network has DNS enabled, the container's _/etc/resolv.conf_ lists the network's DNS server and search domain until the container stops.
A resolv.conf that already lists a server is left alone.

To share the same hook lines among many containers, set each container's networks and ports in its own config. Separate several values with
spaces:

```
lxc.environment = HEDDLE_NETWORK=home-network:ip=10.33.1.7
lxc.environment = HEDDLE_PUBLISH=8080:80 8443:443
```

*--network* and *--publish* on the hook's command line override these variables. The hook does not look for the variables in included files.

# INCUS AND LXD

*heddle install --engine incus --write* creates a profile named _heddle_, with the hooks in its *raw.lxc*. Set HEDDLE_NETWORK and
HEDDLE_PUBLISH as *environment.* keys of the container or of another profile.

# LXC-CONFIG

*heddle lxc-config* reserves one address per address family for a container, and prints lines for its LXC config. The lines define a veth on the
network's bridge, with those addresses and the gateway, and a *pre-start* hook that creates the bridge. The hook has the path of this heddle, and
the directories that you gave as global options.

The reservation is a host-local lease under the container's name. The lease survives reboots and *heddle gc*, and no other container gets the
address. Running the command again for the same name prints the same address.

A container configured with *lxc-config* can reach the host and the other containers on its network. The container gets no published ports,
masquerading or isolation. If you need those features, use *lxc-hook*. An unprivileged container also needs a line for the bridge in
_/etc/lxc/lxc-usernet_.

*--name* _NAME_
	The LXC container name.

*--ip* _ADDRESS_
	Reserve this address, unless the name already has a reservation. May be given once per address family.

*--index* _NUMBER_
	Print the lines for lxc.net._NUMBER_. Default: 0.

*--release*
	Release the name's reservation, and print nothing. The command refuses to release the lease of an attached container.

# EXIT STATUS

0 on success; 1 on failure, with the reason on stderr; 125 on a usage error.

# SEE ALSO

*heddle*(8), *heddle-attach*(8), *heddle-network*(8), *heddle-host-local*(8), *heddle-install*(8), *lxc.container.conf*(5), *lxc-usernet*(5)
