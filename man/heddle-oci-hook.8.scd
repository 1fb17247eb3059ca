heddle-oci-hook(8)

# NAME

heddle-oci-hook - attach bare runc and crun containers to networks

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] *oci-hook* [*--network* _NETWORK_[:_OPTIONS_]]

# EXAMPLE

To put a container on _home-network_ and publish a port, add this to its bundle's config.json:

```
{
	"annotations": {
		"io.heddle.networks": "home-network",
		"io.heddle.ports": "8080:80"
	},
	"hooks": {
		"createRuntime": [{ "path": "/usr/bin/heddle", "args": ["heddle", "oci-hook"], "timeout": 60 }],
		"poststop": [{ "path": "/usr/bin/heddle", "args": ["heddle", "oci-hook"], "timeout": 60 }]
	}
}
```

The same JSON is in _/usr/share/doc/heddle/conf-examples/oci/hooks.json_. To merge it into the output of *runc spec*, run
*jq -s '.[0] \* .[1]' config.json hooks.json*.

# DESCRIPTION

Register this command as both the createRuntime and the poststop hook.

In createRuntime, the hook attaches the container to its networks as *heddle attach* does: to all of them or to none. If attaching fails,
the hook prints the reason on stderr and the runtime does not create the container. In poststop, the hook detaches the container. The runtime's
container ID is used as the CNI container ID.

The hook uses the network namespace that config.json specifies, either a new one or an existing one given by *path*. The hook ignores
containers in the host's network namespace. The hook also ignores containers without the annotation *io.heddle.networks*.

With *--network*, the hook attaches the container to that network, and fails if the container has any annotation that starts with io.heddle.

If a network has DNS enabled, the hook mounts a file with the network's DNS server and search domain over the container's
_/etc/resolv.conf_. The root filesystem is not modified. A resolv.conf that already lists a server is left alone.
The mounted file gets the SELinux label of the one that it covers.

# ANNOTATIONS

*io.heddle.networks*
	The networks, separated by ';' or whitespace, in the syntax of *heddle attach --network*: _home-network:ip=10.33.1.5; back-end_

*io.heddle.ports*
	The ports to publish, separated by ',' or whitespace, in the syntax of *heddle attach --publish*: _8080:80, 53:53/udp_

*io.heddle.ip*, *io.heddle.ip6*, *io.heddle.mac*, *io.heddle.ifname*
	The addresses and interface name, for a container with a single network.

*io.heddle.name*
	A human-readable name for the container. Default: its ID.

Any other annotation that starts with io.heddle is an error.

# NOTES

If poststop is skipped, the stale state is removed by *heddle gc*, or when a container with the same ID is created.

crun shows a hook's error messages only if you name a file for the messages in the annotation *run.oci.hooks.stderr*.

In *args*, global options go before the command: ["heddle", "--cni-conf-dir", "/srv/networks", "oci-hook"].

# SEE ALSO

*heddle*(8), *heddle-attach*(8), *heddle-network*(8), *heddle-gc*(8), *runc*(8), *crun*(1)
