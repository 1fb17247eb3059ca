heddle-sbr(8)

# NAME

sbr - CNI plugin that sets up source-based routing in a container

# EXAMPLE

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "by-source",
  "plugins": [
    { "type": "bridge", "isGateway": true, "ipam": { "type": "host-local", "subnet": "10.74.0.0/24" } },
    { "type": "sbr" }
  ]
}
```

# DESCRIPTION

Use this plugin for containers with several interfaces. The plugin makes packets with a source address from this network leave through this
network's interface, whatever their destination.

This is a chained plugin: list it after the plugin that creates the interface.
The previous plugin's result is returned unchanged.

*ADD* creates a routing table and a rule _from ADDRESS lookup TABLE_ for each address of the interface. ADD picks the lowest unused table
number, starting at 100. A table is unused if it has no routes and no rule refers to it:

```
32765:	from 10.74.0.2 lookup 100
table 100:	default via 10.74.0.1 dev net1
          	10.74.0.0/24 dev net1 scope link src 10.74.0.2
```

The table gets a default route via the gateway. ADD also moves a route of the interface to the new table if the route's source or gateway is
in the address's subnet, or if the route has no source and no gateway. The moved routes are removed from the main table, so that no other
traffic uses the interface. Link-local routes stay in the main table.

The plugin's rules and routes have protocol number 104, which _ip rule_ and _ip route_ show as "proto 104".

# KEYS

*table* (1 to 4294967295)
	The routing table that the source rules point to. With this key, ADD leaves the interface's routes where they are. The IPAM plugin is
	expected to fill the table, through the _table_ key of its routes. Several attachments may share a table.

*gateways* (list of one IPv4 address, one IPv6 address, or both)
	Gateways for the default routes. These gateways override the gateway in the result and that of the interface's own default route. With *table*, a
	default route is added only if the interface has no default route in that table.

*addSourceHints* (boolean, default false)
	Keep the on-link routes in the main table, with the interface's address as their preferred source, so that sockets that are not bound
	to an address can still reach the subnet. If the interface has several addresses in a subnet, the first is used. Has no effect with *table*.

# RULES WITHOUT A PROTOCOL

The upstream plugin sets no protocol on its rules. DEL and CHECK therefore assume that a simple rule without a protocol belongs to the
attachment if the rule's source is one of the attachment's addresses. To keep DEL from removing a rule of your own, give it a protocol: _ip
rule add ... protocol kernel_.

# ERROR CODES

|[ *Code*
:< *Meaning*
|  7
:  invalid config, missing prevResult, or the interface has no address
|  11
:  the namespace lock was not available within 10 seconds

# SEE ALSO

*heddle*(8), *heddle-bridge*(8), *ip-rule*(8), *ip-route*(8)
