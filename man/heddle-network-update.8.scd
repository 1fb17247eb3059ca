heddle-network-update(8)

# NAME

heddle-network-update - change a network while its containers run

# SYNOPSIS

*heddle network update* [_OPTIONS_] _NETWORK_

# DESCRIPTION

Changes a network while its containers run. Prints each change, and the containers that need a restart to follow it. The command needs the
same permissions as *create* (*heddle-network-create*(8)), and validates in the same way. _NETWORK_ is a name, an ID or an ID prefix.

These settings apply to running containers at once: *--internal*, labels, and the driver options *mtu*, *icc*, *icc-except*, *ip-masq*, *outbound_addr4*,
*outbound_addr6*, *block-unpublished-tcp*, *block-routed-except*, *relay*, *host-access*, *host-access-forward*, the allow-lists and their mode,
*dns-servers*, *fastpath*, *ingress_rate* and *egress_rate*. The MTU is the only thing that is set inside a container.

The command prints how many open connections it has ended on this host, if any; *--json* has that number as _endedConnections_.

These apply to containers that start later: *--ip-range*, *--aux-address*, an added IPv6 subnet, *host_binding_ipv4*, *ports* and
*list_exposed*.

Any other option of *create* is refused if it would change the network.

# OPTIONS

Options marked with + may be repeated.

*-o*, *--opt* _KEY=VALUE_ +
	Set a driver option, by any of its names.

*--opt-rm* _KEY_ +
	Reset a driver option to its default.

*--allow-egress* _LIST_, *--allow-egress-add* _LIST_, *--allow-egress-rm* _LIST_
	Replace the egress allow-list, or add or remove entries.

*--allow-ingress* _LIST_, *--allow-ingress-add* _LIST_, *--allow-ingress-rm* _LIST_
	The same for the ingress allow-list.

*--dns-servers* _IP_,..., *--dns-servers-add* _IP_,..., *--dns-servers-rm* _IP_,...
	Replace, add or remove the network's DNS servers. Without any, the host's are used again.

*--internal*[=_BOOL_]
	Close the network, or open it with *--internal=false*. A container that started while the network was internal needs a restart to
	get a default route and published ports.
	The update lists the containers that it cuts off, and says whether a restart restores what they
	lose. With *--json* they are in _cutOff_, with the keys _outbound_, _ports_ and
	_restartRestores_, and those that a restart helps are also in _restart_.

*--label*, *--label-add* _KEY=VALUE_ +, *--label-rm* _KEY_ +
	Set or remove a label.

*--ip-range* _CIDR_ +
	Replace the range of the subnet that contains _CIDR_. The gateway stays. To remove the range, give the whole subnet.
	A new range also replaces a conflist's *rangeStart* and *rangeEnd*, and a range that Podman has as _FIRST_-_LAST_.

*--aux-address* _NAME=IP_ +, *--aux-address-rm* _NAME_ +
	Reserve or release an address.

*--ipv6*, *--subnet* _CIDR_, *--gateway* _IP_, *--force*
	Add IPv6 to a network that lacks it. The options work as for *create*, but an IPv6 *--subnet* implies *--ipv6*.

*-n*, *--dry-run*
	Validate and print the changes, but change nothing.

*--exit-code*
	With *--dry-run*, exit with 2 if a setting would change or a container would be repaired.

With *--json*, the output is an object with _network_, _dryRun_, _changes_, and four lists of attachments: _repaired_, _restart_, _left_
(left alone on purpose) and _failed_. The exit status is 1 if an attachment has failed. A change has _setting_, _from_ and _to_, which may be null, and
may have _name_ and _live_.

# HAND EDITS AND SYMLINKS

The network's file is replaced first, and only in the keys of the settings that change or that the command line names, so hand edits of other
keys stay.

A symlink is written through.

Then the network's attachments are repaired (*heddle-repair*(8)). That also applies earlier edits of the file.

# DOCKER AND PODMAN

A network that Podman created is updated in Podman's own file. Docker cannot change its entry for a network:

- Its containers get an added IPv6 subnet once heddle has replaced the entry. An entry that Docker created is never replaced, so
  create that network again.
- If a Compose file has _network: NAME_ and other options, Docker cannot create the entry again once they differ from the network's. Change
  them in the file, or leave them out.
- An entry that was created with *-o network=NAME -o ports=heddle* keeps *ports=heddle*.

# CLUSTER NETWORKS

An update of a network with scope *swarm* or *global* reaches all nodes through *netd*(8). The command waits up to five seconds for them, and
warns about those that lack the new settings, which *--json* lists as _pendingNodes_. The exit status is then 1, although the update is saved
and keeps spreading. A node that is unreachable does not change the status: it applies the update when it returns.
A node with a release before 3.1.0 always counts; its _reason_ is _old_.

No subnet can be added, and with scope *swarm*, *--ip-range* and *--aux-address* are refused too. So is an option that a member
does not support, unless you give *--force*.
A node with a smaller link still lowers an overlay's MTU.

Updates on both sides of a partition are merged, option by option. An option with several entries, such as an allow-list, is merged
entry by entry. If both set the same option, one value wins on
all nodes. If the merged settings are invalid, one update is dropped, and *heddle doctor* says so until the next update.

# EXIT STATUS

0 on success; 1 on failure or if a node is too old, with the reason on stderr; 125 on a usage error.

# SEE ALSO

*heddle*(8), *heddle-network*(8), *heddle-network-create*(8), *heddle-repair*(8)
