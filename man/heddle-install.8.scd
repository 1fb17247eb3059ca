heddle-install(8)

# NAME

heddle-install - configure a container engine to use heddle, or the host to resolve containers

# SYNOPSIS

*heddle* [_GLOBAL OPTIONS_] *install* *--engine* _ENGINE_ [*--write* | *--undo*] [_OPTIONS_]

*heddle* [_GLOBAL OPTIONS_] *install* *--host-names* [*--write* | *--undo*] [*--root* _DIR_]

# EXAMPLE

Preview the settings for Podman 4, then apply them:

```
# heddle install --engine podman
/etc/containers/containers.conf.d/50-heddle.conf should have:
	# heddle install 5a1c0de5b1f43f10: changes below are yours, and keep it from changing or removing this file
	[network]
	network_backend = "cni"
	cni_plugin_dirs = ["/usr/local/lib/cni", "/usr/lib/cni", "/opt/cni/bin"]
To apply these settings, repeat the command with --write
# heddle install --engine podman --write
/etc/containers/containers.conf.d/50-heddle.conf: written
# podman info --format '{{.Host.NetworkBackend}}'
cni
```

# DESCRIPTION

By default, *heddle install* changes nothing, and only shows the current and the required content of each file. *--write* applies the
settings and *--undo* reverts them. Both options are idempotent.

The engine is pointed at the first directory in *--cni-plugin-path* that contains heddle's _bridge_ plugin. The engine's network directory is taken from
*--cni-conf-dir*.

A file that heddle creates starts with a checksum of its content. If you edit the file, the command reports this and no longer overwrites or
removes it. In an existing file, each line that heddle adds ends with *# heddle install*. A line that heddle replaces is kept as a comment
above the new line. *--undo* removes heddle's lines, restores the replaced ones, and preserves your later edits.

To see which engines you have configured, run *grep -rl '# heddle install' /etc* for the config files, *docker plugin ls* for the plugin
*heddle:swarm*, and *incus profile list* for the profile *heddle*. Docker's *--drain* setting is in _/etc/docker/daemon.json_.

If the engine would ignore or reject the new settings, *--write* fails and leaves the files as they were. The command never starts, reloads or
restarts an engine. If it cannot query the engine, it writes the settings and says that they are unverified.

# ENGINES

*podman*
	Writes _/etc/containers/containers.conf.d/50-heddle.conf_. Every Podman and Buildah command reads this file. Rootless Podman reads the file
	too, unless the user's own _containers.conf_ overrides it.

	For Podman 4, the file selects the CNI backend and sets the plugin directories. If Podman was using netavark, the command also converts
	netavark's _bridge_ networks to CNI, so that existing containers can still start.

	Podman 5 and later are built without CNI. For these versions, the file sets the directory of heddle's netavark plugin, which enables
	*podman network create --driver heddle*.

*containerd*
	Sets the CRI plugin's _bin_dir_ (_bin_dirs_ since containerd 2.1) and _conf_dir_ in _/etc/containerd/config.toml_. _bin_dir_ is a single directory, so any third-party
	plugins that you use must be in that directory too.

	In a file without _version_, such as that of Docker's package containerd.io, the right table depends on the installed containerd. Repeat
	*--write* after you upgrade containerd.

*crio*
	Writes the plugin and network directories to _/etc/crio/crio.conf.d/50-heddle.conf_.

*docker*
	Docker uses the driver *heddle-docker*(8) instead of CNI plugins, and needs no configuration to find it at
	_/run/docker/plugins/heddle.sock_. If you give a different *--socket*, the command writes _/etc/docker/plugins/heddle.spec_. See also
	*--swarm*.

*lxc*
	Writes the hooks of *heddle-lxc*(8) to _/etc/lxc/heddle.conf_. To use them, add *lxc.include = /etc/lxc/heddle.conf* to a container's
	config.

*incus*, *lxd*
	Creates a profile named _heddle_ with the hooks of *heddle-lxc*(8). The command uses the *incus* client (*lxc* for LXD), so the daemon
	must be running. *--undo* removes the hooks. *--undo* also deletes the profile if no container uses it and you have not otherwise changed it.

*dhcpcd*
	dhcpcd is not an engine but the host's DHCP client. By default it adds addresses and routes to every interface, including those of
	containers. The command excludes heddle's interfaces with a _denyinterfaces_ line at the top of _/etc/dhcpcd.conf_, and marks that line
	with a comment above it.

# OPTIONS

*--engine* _ENGINE_
	The engine to configure. See ENGINES.

*--host-names*
	Instead of configuring an engine, let this host resolve its containers. See HOST NAMES.

*--write*
	Apply the settings.

*--undo*
	Revert the settings. With *--drain*, revert only the drain settings and keep the network settings.

*--root* _DIR_
	Configure the system whose root directory is _DIR_, such as an image. *--root* does not apply to Incus and LXD.

*--netavark*
	Assume that the Podman under *--root* has no CNI support (version 5 or later). Without *--root*, the command asks Podman for its version.

*--socket* _PATH_
	The socket of heddle's Docker driver.

*--swarm*
	With *--engine docker*, manage the Docker plugin *heddle:swarm*, which lets Swarm services use the networks of a heddle cluster. dockerd
	must be running. *--write* creates and enables the plugin. Run *--swarm --write* once on each Swarm host. Unless you use the packages,
	run it again after an upgrade that changes the plugin.
	Running tasks are not interrupted. *--undo* removes the plugin, provided that no task on this host uses a cluster network.

*--drain*
	With *--engine podman*, *docker* or *containerd*, drain a service's containers before they stop. See DRAINING ON STOP.

*--json*
	Print a JSON object with the arrays _files_ and _notes_. Each file has _path_, _state_ and _content_. _content_ is what the file should
	contain or, with *--undo*, what remains of it. _state_ is one of:

	- _there_: up to date
	- _missing_: the file, or heddle's lines in it, do not exist
	- _older_: written by heddle, but with other options or by an older version
	- _foreign_: not written by heddle, or edited since

	With *--swarm* the object has _plugins_, each with _name_, _state_ and _folder_ (the directory that the plugin is created from).

# HOST NAMES

With *--host-names*, programs on the host resolve _NAME_._NETWORK_*.heddle.internal* to a container or service, on the networks with DNS whose
containers the host reaches. *--write* starts _heddle-host-names.service_, and writes
_/etc/systemd/system/multi-user.target.d/50-heddle-host-names.conf_, which starts it at boot. *--undo* reverts both, and so does the removal
of heddle.

The service runs *heddle-names --host* from the plugin directory. It answers only this host, at 169.254.53.51, UDP and TCP port 16, on the dummy
or ifb interface _hv-host-names_. It registers
_~heddle.internal_ with systemd-resolved on that interface, and edits none of the resolver's files.

Internal networks are covered; macvlan networks and the engines' own are not. In _NETWORK_, *-* also stands for an underscore. An exact name
comes first, and a form that fits several networks does not resolve.

# DRAINING ON STOP

*--drain* makes the engine use the wrappers _heddle-runc_ and _heddle-crun_ as its OCI runtimes. The wrappers pass every call on to runc or crun.
When the engine stops a container that is a task of a service (*heddle-service*(8)), the wrapper first takes the container out of the load
balancer. The wrapper holds back the stop signal until the existing connections have closed, for at most 10 seconds. The engine's own stop
timeout starts only after this wait. Just before the signal, UDP flows move to the service's other tasks, if it has any.

Before SIGKILL, as from *docker rm -f* or *podman kill*, the wrapper also drains the task and moves its UDP flows, but waits for no connection.
One container of a pod is killed without a drain.

Stopping one container of a pod drains the whole pod. When a container of the pod starts, the pod
gets connections again: after its next successful probe if the service has a health check, otherwise at once.

To change the 10-second limit, set an annotation: *podman run --annotation io.heddle.drain=60* waits up to 60 seconds, and _0_ disables the
drain, also before SIGKILL. There is no wait for *kill* with any other signal, or for containers that belong to no service.

The wrappers run the runc or crun in PATH.

*Podman*
	The setting is in _/etc/containers/containers.conf.d/50-heddle-drain.conf_. The setting also applies to containers that are already running.

*Docker*
	The setting is in _/etc/docker/daemon.json_. *--write* adds the runtime _heddle-runc_ and makes it the default. The file's other settings
	stay, but the file is reformatted.
	The setting applies only to containers that are created later.

	Those containers start only while dockerd has a runtime named _heddle-runc_. *--drain --undo* therefore makes runc the default, and keeps
	that name as an alias of runc, which works without heddle.

	Removing the package or the archive also runs *--drain --undo*. Before the removal, stop the containers that were started through the wrapper.

*containerd*
	The command changes the runtime _runc_ in config.toml. The change applies to the containers of pods created afterwards.

*CRI-O*
	Set the runtime's _runtime_path_ to _heddle-runc_ or _heddle-crun_ yourself.

# EXIT STATUS

*0*
	Success, including when there was nothing to do.
*1*
	You have modified one of heddle's files, a file cannot be edited, the engine would ignore or reject the settings,
	_heddle-host-names.service_ does not start, or heddle's plugins are missing.
*125*
	Usage error.

# SEE ALSO

*heddle*(8), *heddle-lxc*(8), *heddle-oci-hook*(8), *containers.conf*(5), *containerd-config.toml*(5), *crio.conf.d*(5)
