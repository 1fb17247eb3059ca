heddle-links(8)

# NAME

heddle-links - list the connections of containers

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] *links* [*--all*] [*--json* | *--format* _FORMAT_]

# EXAMPLE

```
# heddle links
CLIENT        SERVER   PORT       CONNECTIONS   BYTES     STATUS
shop          db       5432/tcp   4             2804301   open
shop          search   9200/tcp   1             0         no answer
192.0.2.17    shop     80/tcp     2             51200     open
```

# DESCRIPTION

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
connected socket. Refused connections end too quickly to be listed; use *heddle-map*(8) to see them.

# OPTIONS

*--all*
	Also list the connections of the containers on Docker's and rootful Podman's own networks. See *--all* in *heddle-ps*(8).

*--format* _FORMAT_
	*json*, *table TEMPLATE*, or a Go template (see FORMATS in *heddle-network*(8)). The fields are _Client_, _ClientAddress_, _Server_,
	_ServerAddress_, _Port_, _Connections_, _Ended_, _Bytes_ and _Status_. _Ended_ counts the connections that closed in the past minute.

*--json*
	Print a JSON array of objects with the fields that are listed under *--format*. Numeric fields are JSON numbers.

# EXIT STATUS

0 on success; 1 on failure, with the reason on stderr; 125 on a usage error.

# SEE ALSO

*heddle*(8), *heddle-map*(8), *heddle-ps*(8), *heddle-why*(8), *ss*(8)
