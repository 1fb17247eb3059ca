heddle-map(8)

# NAME

heddle-map - show this host's container networks live in a browser

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] *map* [*--port* _PORT_]

# EXAMPLE

```
# heddle map
http://127.0.0.1:40513/#6a0c1f5be07d43b2a1c9de5f40718263
Open this address in a browser of this machine; Ctrl-C ends it.
From another machine, first: ssh -L 40513:127.0.0.1:40513 THIS-HOST
```

# DESCRIPTION

*heddle map* prints a URL and serves a page there until you press Ctrl-C. The page updates automatically.

It shows the containers on heddle's networks, and those on Docker's and rootful Podman's own networks, which are marked as such. heddle need
not be installed for that: _bin/heddle_ of the static archive is enough. The page says so if it cannot show some containers: those of an
engine that does not answer, those on a rootless engine's own networks, and those that use the host's network. While an engine is
slow to answer, the page keeps its last answer, and says so. A container that has joined another's namespace, as in a pod, has no card: its
connections appear as those of the other.

## Reading the map

Each network is a coloured box with its subnets, its allow-lists and its Compose project. It is labelled if it is internal or encrypted. A
container has a card in each of its networks, with its address and published ports. This host has a card on the networks where it talks to
a container, and _Outside_ stands for all other machines. The legend is at the bottom of the page.

An arrow points from the client of a connection to its server. For a connection to a published port of this host, the arrow points to the
container behind that port. An arrow is animated while data flows, red if the connection is refused or gets no reply, and grey if an
allow-list blocks it. It is pale if no connection is open and fewer than six have closed in the last minute.
An incomplete handshake is not drawn, until it is retransmitted or two refreshes within 10 seconds
see it; then it is red. Connections are read from the sockets in the containers' namespaces. UDP appears only for connected sockets, and is
not animated. Its arrow does not prove that datagrams arrive: select the connection to test that.

The header counts the open connections and those that have closed in the last minute. It finds closed ones by their sockets in TIME_WAIT,
so it misses those that were reset, or that a machine outside closed first.

## Problems

The list beside the map has these problems, with their causes and suggested fixes where they are known:

- connections that are refused or get no reply; *heddle-why*(8) runs for the first ten, and for any other that you select;
- containers that keep restarting, and crashed services of a Compose project that still runs, with the exit status and the command for the log;
- published ports without a listener;
- leftovers of removed containers;
- services with a task that is not ready, and cluster hosts that do not respond;
- the errors and warnings of *heddle-doctor*(8), which runs about once a minute.

Below them are doctor's notes, and whatever the map cannot see. The heading is green only if the page's data is fresh and complete.
If the server stops, or does not respond for 10 seconds, the page turns grey and shows the time of its data.

A service has crashed if it failed to start, ran out of memory, or exited with a status other than 0, 137 (SIGKILL) or 143 (SIGTERM). A program
that exits with 1 when you stop it is therefore listed until you start or remove its container. A container that has restarted at least
twice, and last within a minute, is only a note while it listens on a port.

A failing connection leaves the list within seconds after it succeeds, its server begins to listen, or one of its containers stops or
restarts. Otherwise a refusal stays for a minute, as when a running client changes to another port.

Connections that an allow-list refuses are no problems. They are listed under _Blocked by your lists_; select one to see the command that
would allow it.

## Searching

Press _/_ to search by name, alias, Compose project, network, host, ID, address or port. The page hides the containers that do not match all
words, and counts the others. Enter selects the first match, or the one with exactly that name. Escape clears the search and the selection.

The switch _Only problems_ hides the containers and connections that no problem involves.

The URL's query holds the search, the switch and the selection, so a reload keeps them.

## Testing a connection

Select a container, by a click or with Tab and Enter, to see its other names (such as its Compose service), its engine's ID, networks, ports
and connections. Then select a second container, or one of the connections, to test whether the client can reach the server. If the test
fails, the page shows the cause. You can pick a port that the server listens on, or enter another port. To test a published port, select
_Outside_ and then the container.

## Clusters

Containers of other hosts appear in one box per host. The containers of a host that does not respond stay on the map, marked as unreachable. A
service is a bar above the hosts' boxes, with its VIP, its published ports and the number of its tasks that are ready. Arrows lead from its
clients to the bar, and from there to its tasks.

Only connections that begin or end on this host are shown, because netd on the other hosts is not allowed to enter containers' namespaces.
To see the connections between two other hosts, run the map on either of them. The page also cannot see which ports a remote container
listens on. For a remote container, the page offers the ports that it knows from connections and services. If it knows none, it asks you to
enter a port.

## Limits

The map cannot see failed name lookups, because no connection follows them. A client that uses a wrong name, or the name of a container on
another network, therefore leaves the map green: ask *heddle-why*(8). The map also misses refusals from before the page was opened.

The page pauses for 2 seconds between refreshes, or up to 10 with many containers, to use about a tenth of one CPU at most. With more than 200
containers, the page refreshes the visible networks each time and the others in rotation.

Failing connections are always drawn. In a network with more than 24 containers or 40 arrows, the others appear when you point at a container
or select it. So do those between networks, if the map has more than 150 arrows.

Without root, the page shows the containers that *heddle ps* lists for that user. An unprivileged *heddle map* cannot enter the containers'
namespaces, so the page shows a notice instead of connections. It lists no crashes.

# SECURITY

The page changes nothing. The page's connection tests send probes, as *heddle why* and *heddle doctor* do. Their trace rules and
interfaces end with the test. The kernel may load modules for them and for doctor's checks, such as nf_tables and macvlan, which stay loaded.

The server listens only on 127.0.0.1. Every request for data needs the key that follows the _#_ in the URL. Each run of *heddle map*
generates a new key. Keep the URL private: it reveals whatever *heddle ps* shows to the user who started the command.

# OPTIONS

*--port* _PORT_
	Listen on this port of 127.0.0.1, so that the same *ssh -L* serves every run. The key still changes. The default, 0, takes a free port.

*--json*
	Print the URL as JSON: _{"Url": "http://…"}_.

# EXIT STATUS

1 on failure, 125 for a usage error. Ctrl-C terminates the command with SIGINT.

# SEE ALSO

*heddle*(8), *heddle-links*(8), *heddle-ps*(8), *heddle-why*(8), *heddle-doctor*(8), *heddle-graph*(8), *ss*(8)
