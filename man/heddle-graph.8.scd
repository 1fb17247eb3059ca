heddle-graph(8)

# NAME

heddle-graph - draw a diagram of this host's container networks

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] *graph* [*--all*] [*-o* _FILE_ | *--svg* _FILE_]

# EXAMPLE

```
heddle graph --svg networks.svg
heddle graph | dot -Tpng | display
```

# DESCRIPTION

Each network is drawn as a box labelled with its subnets. The box contains the bridge (or a macvlan network's parent interface) with the
gateway addresses, and the containers with their addresses. A container on several networks is drawn between their boxes. Published ports
are at the side, each with an arrow to its container. A dashed outline marks a container that is gone but has left stale state behind.

The diagram includes networks created by Podman, nerdctl and other tools. Predefined networks appear only if they have containers.

If you give no options and stdout is not a terminal, the command writes Graphviz DOT source to stdout. The output is deterministic, so you can
compare two runs with *diff*(1).

# OPTIONS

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

0 on success; 1 on failure, for example if *dot* is not installed; 125 on a usage error.

# SEE ALSO

*heddle*(8), *heddle-network*(8), *heddle-ps*(8), *dot*(1)
