heddle-metrics(8)

# NAME

heddle-metrics - print figures of networks and containers for Prometheus

# SYNOPSIS

*heddle metrics* [*--no-containers*] [*-o* _FILE_]

# DESCRIPTION

Prints the figures of this host's networks and containers in Prometheus's text format. It needs root, and needs netd only for the addresses of
overlays. _/usr/share/doc/heddle/metrics.md_ lists the metrics, and suggests alerts.

# OPTIONS

*-o*, *--output* _FILE_
	Replace _FILE_ atomically, for node_exporter's text files. All users can read it.

*--no-containers*
	Leave out the figures of each container.

# EXIT STATUS

See *heddle*(8).

# SEE ALSO

*heddle*(8), *heddle-network*(8), *heddle-ps*(8)
