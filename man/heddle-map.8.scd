heddle-map(8)

# NAME

heddle-map, heddle-links, heddle-graph - show this host's container networks live in a browser, as a list of connections, or as a diagram

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] *map* [*--port* _PORT_]++
*heddle links* [*--all*] [*--json* | *--format* _FORMAT_]++
*heddle graph* [*--all*] [*-o* _FILE_ | *--svg* _FILE_]

# EXAMPLE

```
# heddle map
http://127.0.0.1:40513/#6a0c1f5be07d43b2a1c9de5f40718263
Open this address in a browser of this machine; Ctrl-C ends it.
From another machine, first: ssh -L 40513:127.0.0.1:40513 THIS-HOST
# heddle links
CLIENT        SERVER   PORT       CONNECTIONS   BYTES     STATUS
shop          db       5432/tcp   4             2804301   open
shop          search   9200/tcp   1             0         no answer
192.0.2.17    shop     80/tcp     2             51200     open
# heddle graph --svg networks.svg
```

# MAP

*heddle map* prints a URL and serves a page there until you press Ctrl-C. The page updates automatically, and shows the age of its data.

It shows the containers on heddle's networks, and those on Docker's and rootful Podman's own networks, which are marked as such. heddle need
not be installed for that: _bin/heddle_ of the static archive is enough. A container that has joined another's namespace, as in a pod, has no card: its
connections appear as those of the other.

Press _/_ to search by name, alias, Compose project, network, host, ID, address or port. Enter selects the first match, or the one with exactly that name.
Escape clears the search and the selection. To test a published port, select _Outside_ and then the container.

The list beside the map has these problems, with their causes and suggested fixes where they are known:

- connections that are refused or get no reply; *heddle-why*(8) runs for the first ten, and for any other that you select;
- containers that have crashed or keep restarting;
- published ports without a listener;
- leftovers of removed containers;
- services with a task that is not ready, and cluster hosts that do not respond;
- the errors and warnings of *heddle-doctor*(8), which runs about once a minute.

Connections and name lookups that an allow-list refuses are no problems. They are listed under _Blocked by your lists_; select one to see the command that
would allow it.

A failing connection leaves the list within seconds after it succeeds, its server begins to listen, or one of its containers stops or
restarts. Otherwise a refusal stays for a minute, as when a running client changes to another port.

A container that has left keeps its card for a minute, and longer while its clients fail. One that was stopped or removed on purpose is no problem. A crash
is listed for five minutes, also on a new page, and that of a Compose service while its project runs. After a restart it is only a note.
Removing the container removes the entry. With *--rm*, only the crash of a server that the page has seen running is listed.

## Limits

The map cannot see other failed name lookups, because no connection follows them. A client that uses a wrong name, or the name of a container on
another network, therefore leaves the map green, as does one without a route, such as on an internal network: ask *heddle-why*(8).
The map also misses refusals from before the page was opened.
Of one client it lists at most 32 refusals, and 32 more by allow-lists.

To use at most 10 % of a CPU, the map reads a busy host's networks in rotation, so their arrows may be a minute old. Refusals do not wait for that.

UDP appears only for connected sockets. Its arrow does not prove that datagrams arrive: select the connection to test that.

The counts of closed connections miss those that were reset, or that a machine outside or a program of this host closed first. A client that
has only such connections gets no arrow.

Only connections that begin or end on this host are shown. To see the connections between two other hosts, run the map on either of them.

Without root, the page shows the containers that *heddle ps* lists for that user. It lists no crashes.

## Security

The page changes nothing. While one is open, the server captures the packets that refuse a connection. It follows the engines' events while it runs.
The page's connection tests send probes, as *heddle why* and *heddle doctor* do. Their trace rules and
interfaces end with the test. The kernel may load modules for them and for doctor's checks, such as nf_tables and macvlan, which stay loaded.

The server listens only on 127.0.0.1. Every request for data needs the key that follows the _#_ in the URL. Each run of *heddle map*
generates a new key. Keep the URL private: it reveals whatever *heddle ps* shows to the user who started the command.

## Options

*--port* _PORT_
	Listen on this port of 127.0.0.1, so that the same *ssh -L* serves every run. The key still changes. The default, 0, takes a free port.

*--json*
	Print the URL as JSON: _{"Url": "http://…"}_.

# LINKS

Each row sums up the connections from one client to one port of a server. Containers and services are shown by name, and other peers by
address. A connection to a port published on this host is listed with the container and container port that it is forwarded to.

If a container has more than 1,000 rows, the excess rows are merged into one row with the peer address 0.0.0.0.

_STATUS_ is one of:

- *open*: at least one connection is open.
- *no answer*: the client is retransmitting because it got no reply, or its handshake is still incomplete half a second later. Run
  *heddle why* _CLIENT_ _SERVER_*:*_PORT_ to find the cause.
- *ended*: the last connection closed within the past minute.

netd's health checks are not listed. They look like any short connection from this host to the checked port of a task, so such a connection
appears only while it is open, after its second segment of data or five idle seconds.

_BYTES_ is the traffic of the open connections in both directions. Bytes are not counted for UDP.

The command reads the sockets in each container's network namespace, so it requires root. A UDP flow appears only if the client uses a
connected socket. Refused connections end too quickly to be listed; use *heddle map* to see them.

## Options

*--all*
	Also list the connections of the containers on Docker's and rootful Podman's own networks. See *--all* in *heddle-ps*(8).

*--format* _FORMAT_
	*json*, *table TEMPLATE*, or a Go template (see FORMATS in *heddle-network*(8)). The fields are _Client_, _ClientAddress_, _Server_,
	_ServerAddress_, _Port_, _Connections_, _Ended_, _Bytes_ and _Status_. _Ended_ counts the connections that closed in the past minute.

*--json*
	Print a JSON array of objects with the fields that are listed under *--format*. Numeric fields are JSON numbers.

# GRAPH

*heddle graph* draws this host's networks and their containers as a diagram.
A dashed outline marks a container that is gone but has left stale state behind.

The diagram includes networks created by Podman, nerdctl and other tools. Predefined networks appear only if they have containers.

If you give no options and stdout is not a terminal, the command writes Graphviz DOT source to stdout. The output is deterministic, so you can
compare two runs with *diff*(1).

## Options

*--all*
	Also draw Docker's and rootful Podman's own networks that have running containers. See *--all* in *heddle-ps*(8). With *--json*, such a
	network has the member _Engine_, and a network with an allow-list has _AllowLists_ with _Mode_, _Egress_ and _Ingress_.

*-o*, *--output* _FILE_
	Write to _FILE_, in the format that its extension selects. _.dot_ and _.gv_ give DOT source. _.svg_, _.png_ and _.pdf_ give an image,
	and require *dot* from Graphviz.

*--svg* _FILE_
	Write an SVG image, whatever the extension of _FILE_.

*--json*
	Print the data behind the diagram, in the format of *heddle network inspect -v*.

# EXIT STATUS

0 on success; 1 on failure, for example if *dot* is not installed; 125 on a usage error. Ctrl-C terminates *heddle map* with SIGINT.

# SEE ALSO

*heddle*(8), *heddle-ps*(8), *heddle-why*(8), *heddle-doctor*(8), *heddle-network*(8), *dot*(1), *ss*(8)
