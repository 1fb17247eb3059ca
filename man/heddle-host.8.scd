heddle-host(8)

# NAME

host - CNI plugin for a container that shares the host's network namespace

# EXAMPLE

```
{
  "cniVersion": "1.0.0",
  "cniVersions": ["1.0.0", "1.1.0"],
  "name": "host-network",
  "plugins": [{ "type": "host" }]
}
```

# DESCRIPTION

Use this plugin when CNI_NETNS is the host's own network namespace. ADD changes nothing, and returns the host's interfaces, their addresses
and the default routes. DEL does nothing. The plugin has no keys.

If CNI_NETNS is not the host's namespace, ADD and CHECK fail with code 8. A plugin cannot move a container into the host's namespace, so the
engine has to start the container there:

- Docker and Podman: pass *--network host*.
- Kubernetes: set *hostNetwork: true*.
- runc: leave the network namespace out of _config.json_.

# SEE ALSO

*heddle-none*(8), *heddle-bridge*(8)
