heddle-service(8)

# NAME

heddle-service - load-balance connections across the containers of a cluster

# SYNOPSIS

*heddle service create* *--network* _NETWORK_ [_OPTIONS_] _SERVICE_ [*--* _COMMAND_]++
*heddle service create* *--network* _NETWORK_ [_OPTIONS_] *--name* _NAME_ _IMAGE_ [_ARG_...]++
*heddle service scale* [_OPTIONS_] _SERVICE_=_REPLICAS_... [*--* _COMMAND_]++
*heddle service ls* [_OPTIONS_]++
*heddle service ps* [_OPTIONS_] _SERVICE_...++
*heddle service inspect* [*--pretty*] [*-f* _FORMAT_] _SERVICE_...++
*heddle service logs* [_OPTIONS_] _SERVICE_++
*heddle service update* [_OPTIONS_] _SERVICE_ [*--* _COMMAND_]++
*heddle service drain* [*--off*] [*-t* _SECONDS_] _CONTAINER_++
*heddle service rm* [*--all-hosts*] _SERVICE_...

# EXAMPLE

```
heddle network create --driver overlay web
heddle service create --network web -p 8080:80 hello-world     # once, on any host
podman run -d --network web --network-alias hello-world IMAGE  # a task, on any host
heddle attach --network web --alias hello-world c1             # another one
heddle service ps hello-world
```

# DESCRIPTION

A service is a load balancer on a cluster network: a name and a virtual IP (VIP). Each connection to the VIP is forwarded to the same
port on one of the service's tasks. The tasks are the network's containers that have the service's name as their name or alias (see
*heddle-attach*(8)), on any host and under any engine. You do not register tasks: a container becomes a task when it starts, and stops
being one when it exits.

_SERVICE_ is a name, an ID or an ID prefix. A name consists of up to 63 letters, digits, '-' and '\_'. The names of a network's services
must differ in more than case.

# CREATE

*service create* creates a service and prints its ID. With _COMMAND_ or _IMAGE_, it also starts tasks on this host. If that fails, the exit
status is 1, but the service exists: remove it and create it again, or start its tasks with *service scale* and the whole corrected _COMMAND_.

*--name* _NAME_
	Docker's form: _NAME_ is the service, and _COMMAND_ is *docker run* or *podman run* with _IMAGE_ and each _ARG_. Options, *--name*
	among them, end at _IMAGE_, so a later *-p 6380* is an argument of the container.

	heddle uses this host's engine: Podman if *podman* is in PATH, and Docker if its client is and dockerd runs or has a socket that starts it.
	A *docker* that only runs Podman does not count. With both engines or none, heddle creates nothing, prints the command line with *--*, and
	exits with 125.

	To give the engine other options than those below, write *--* _COMMAND_ in place of _IMAGE_, and put all of the engine's options there.
	With *--name*, that command must begin with *docker* or *podman*.

*-e*, *--env* _KEY=VALUE_, *--env-file* _FILE_, *--mount* _MOUNT_, *-u*, *--user* _USER_, *-w*, *--workdir* _DIR_, *--hostname* _HOSTNAME_
	With _IMAGE_, these options are passed on to the engine's *run*. Unlike in Swarm, _FILE_ is read again for
	each new task, so keep it. It must be a regular file, in which each variable has a value.

	heddle refuses *--env* without a value, which a later *scale* would lose. It also refuses Swarm's templates, such as _{{.Task.Slot}}_, in
	*--env*, *--mount* and *--hostname*.

*--limit-cpu* _CPUS_, *--limit-memory* _BYTES_, *--container-label* _KEY=VALUE_
	With _IMAGE_, these are passed on as the engine's *--cpus*, *--memory* and *--label*.

*--network* _NETWORK_
	The overlay network of the service and its tasks, by name or ID. Required. It must not have *--disable-dns*.
	With _COMMAND_ or _IMAGE_, repeat the option to connect the tasks to further networks.

*--update*
	If the service exists, make its ports, health check, labels, *--affinity* and *--prefer-local* equal to this command line. Ports that
	heddle has assigned stay. Another network, endpoint mode or *--ip* is refused. With _COMMAND_ or _IMAGE_, also update this host's tasks,
	as *service update --this-host* does; the image is pulled as with *--image*, and *--order* applies. Without *--replicas*, their number stays.

*-p*, *--publish* _PORT_
	Publish a port on every host of the cluster and forward it to the tasks: _8080:80_, _8080:80/udp_ or _8000-8002:80-82_. If you give
	only the target port, such as _80_, heddle picks a free port from 30000 to 32767, which *heddle service ls* shows. The long form is
	*published=*_8080_*,target=*_80_*,protocol=*_tcp_*,mode=*_ingress_. With *mode=host* the port is published only on hosts that run a
	task. Repeatable, up to 64 ports.

	On an encrypted network, the port's traffic between two hosts takes WireGuard, or is dropped. The command tests that for up to 7 seconds,
	and warns of each host with which it fails. So does *heddle cluster join*.

	_127.0.0.1:8080:80_ publishes the port at one address only, and _10.0.0.0/24:8080:80_ at each host's own addresses in that CIDR.
	Write IPv6 in brackets; the long form has *host_ip=*. This selects the hosts' addresses, not the clients. A port number still belongs
	to one service, at one address or CIDR. A host follows changes of its addresses within 2 seconds.

	The port works only in the address families of the network: on an IPv4-only network, IPv6 clients are refused, as no port relay serves a
	service. heddle refuses a port at an address of a family that the network lacks.

	A container that publishes the same port keeps it on its host, and so does a listening program of root or of a system account. An
	ordinary user's program loses its clients to the service. heddle warns of each of these on the host where you run the command. *service
	inspect* names the hosts on which the service has lost the port.

*--prefer-local*
	Send a connection to the tasks on the host that the client is on, or has connected to. Other hosts' tasks are used while that host has
	none that is healthy and not draining.

*--ip* _ADDRESS_
	Use this free address of the network as the VIP. On a dual-stack network it can be given once for each family.

*--endpoint-mode* *vip*|*dnsrr*
	With *vip*, the default, the name resolves to the VIP. With *dnsrr* it resolves to the addresses of all tasks, starting with a random one.
	Like _tasks.NAME_, it omits those that have never passed their health check, so a check must not depend on finding peers by these names.

*--affinity*
	Send all connections from one client to the same task, as long as the set of tasks does not change.

*-l*, *--label* _KEY=VALUE_
	Set a label. Repeatable.

*--health-tcp* _PORT_, *--health-http* [_HOST_]*:*_PORT_/_PATH_
	Send connections only to healthy tasks; see HEALTH.

*--replicas* _N_
	The number of tasks to start on this host with _COMMAND_, at most 1,000; see SCALE. Default: 1.

*-d*, *--detach*[=_BOOL_]
	Do not wait two seconds to warn of tasks that exit at once; see SCALE.

# HEALTH

A task gets no connections before it has passed its health check, or while it is unhealthy. If no task is healthy, those unhealthy tasks are
used that have passed since their start, or that served before the check was added, so that a mistyped new check cannot take the service down.

By default, the container's own health check counts, if it has one: _HEALTHCHECK_, *--health-cmd* or Compose's _healthcheck_.
_heddle-docker-sync.service_ reports Docker's results, and _heddle-repair.service_ those of root's Podman. heddle ignores a check that the engine
does not run (Podman without systemd). It also ignores one whose status it cannot read twice in a row, as with rootless Podman or another
*--root*, and all checks 40 seconds after the reporting service has stopped.

With *--health-tcp* or *--health-http*, each host probes its own tasks instead, from its address on the network. Nothing runs inside the
container, so a service has no *--health-cmd*. netd's log on the task's host says why a probe failed. *service create* and *service update* accept these options:

*--health-tcp* _PORT_
	A probe succeeds if this port accepts a TCP connection.

*--health-http* [_HOST_]*:*_PORT_/_PATH_
	A probe succeeds if GET _PATH_ returns a status from 200 to 399. _HOST_ sets the Host header, which defaults to the task's address.

*--health-interval* _DURATION_, *--health-timeout* _DURATION_
	The time between probes (default: 10s) and the timeout of one probe (default: 5s). Write durations like _500ms_, _10s_ or _1m30s_.
	The minimum for both is 100ms.

*--health-retries* _N_
	The number of consecutive failures that make a task unhealthy, from 1 to 100. Default: 3.

*--health-start-period* _DURATION_
	During the start period, a task that has not passed a probe yet counts as starting rather than unhealthy. Default: 0s.

*--no-healthcheck*
	Disable health checks, including the containers' own, so that all tasks get connections. To count the containers' checks again,
	create the service again.

# SCALE

*service scale* sets the number of tasks that heddle runs on this host. Each host is scaled separately. Tasks that you have started yourself are
neither counted nor stopped.

```
heddle service create --network web --replicas 3 hello-world -- podman run IMAGE
heddle service scale hello-world=5
```

_COMMAND_ is *podman run*, *docker run* or *docker container run*, with its options.
You can omit *--network*: heddle adds a container name such as
_hello-world.1_, the network, the alias and the labels _heddle.service_, _heddle.command_ and _heddle.started_. heddle also adds
*--restart always* unless the command has *--restart* or *--rm* before the image. It never stops a container that has these labels only
from its image, or that you have renamed.

With *--name* in _COMMAND_, the container has that name instead. heddle then refuses to start a second task, and an update that keeps the name needs
*--order stop-first*.

The command is saved on the local host, in _/var/lib/heddle/services_, so give _COMMAND_ once on each host that you scale. A new _COMMAND_ replaces the
saved one once it has started a task, or at once if none needs to start. It changes no running task; see ROLLING UPDATE. The current directory is saved
too, and relative paths keep referring to it. If it is gone, heddle warns and uses the current one. If _COMMAND_ has another engine, the
previous engine's tasks keep running uncounted, until you scale to 0 or remove the service.

When scaling up a service that has a ready task, heddle starts all new tasks as drained, so _tasks.NAME_ omits them too. A task is ready if it
is healthy or has no check, and is not draining. On this host, one without a check must also listen on some port.

Each new task gets connections once it listens on the service's target ports, or on any port if the service publishes none. A port on which
this host's ready task does not listen is ignored. A task with a health check is not waited for, because the check keeps connections away.

After 30 seconds, or if the command is interrupted, the tasks get connections even if they do not listen. The exit status does not depend on
that. A running *docker run* or *podman run* delays that release until it returns. After SIGKILL, the tasks stay drained until the next *scale*.

*create* and *scale* wait until each new task is two seconds old. They warn of each that has exited, and name the command that prints its log.
The exit status stays 0 and the task stays, since it may only be waiting for its database. *heddle doctor* and *heddle why* also find later
restart loops, during which *service ls* and *service ps* may show the task as running.

When scaling down, heddle picks the tasks of an earlier command first, and drains them; see DRAIN. It then stops them together, each with its own
stop signal and stop timeout, and removes them. After an interruption, the next *scale* or rolling update undrains them, except those that you drained yourself.
A task that you have disconnected from the service's network still counts: scaling up keeps it, and scaling down removes it first.

*service rm* stops and removes all tasks that heddle started on this host. On other hosts they keep running, until you run *service rm* or
*service scale* _SERVICE_*=0* there too. They are no tasks of a later service of that name, for which *scale* and *create* replace them.

*-t*, *--timeout* _SECONDS_
	When scaling down, wait this long in total for connections to close, before the tasks are stopped anyway. The time to stop them is not
	included. Default: 60.

*-d*, *--detach*[=_BOOL_]
	Send connections to new tasks at once, do not look whether they exit, and remove tasks without waiting for their connections.

# LS, PS, INSPECT

*service ls* lists services, and *service ps* lists a service's tasks. REPLICAS shows two numbers, such as 2/3: the healthy tasks, and the
total of all tasks that are not draining. Tasks on a dead host count towards the total, and are listed as _Lost_, until the host returns
or is forgotten. If this host runs fewer tasks than *service scale* last asked of it, *service ls* says so on standard error.

*service ps* shows the image of each task of Docker and of root's Podman, within seconds of its start. *service ls* and *heddle doctor* warn if a
service's tasks run different images. One name with different IDs on different hosts is only a note, since that is normal across architectures.

*-f*, *--filter* _KEY=VALUE_
	Keys for *ls*: _id_, _label_, _mode_, _name_. Keys for *ps*: _desired-state_ (running or shutdown), _id_, _name_, _node_.

*--format* _FORMAT_
	*json*, *table TEMPLATE*, or a template; see FORMATS in *heddle-network*(8). *ls* has the fields _ID_, _Name_, _Mode_, _Replicas_,
	_Network_, _Ports_, _EndpointMode_ and _Labels_. *ps* has _ID_, _Name_, _Node_, _DesiredState_, _CurrentState_, _Address_, _Service_,
	_Health_ (starting, healthy or unhealthy), _Image_ and _ImageID_.

*--no-resolve*
	For *ps*. Accepted for Docker compatibility; has no effect.

*--no-trunc*
	Do not truncate IDs.

*-q*
	Print only IDs.

*service inspect* prints the service in Docker's JSON format, plus its tasks and any conflicts with other services. *--pretty* prints a
human-readable summary instead.

# LOGS

*service logs* prints the logs of the service's tasks on this host, including the stopped ones that heddle has started, and names the hosts
that it has left out. Each line begins with _TASK_@_HOST_. Lines of different tasks are not sorted, and control characters are escaped.

*-f*, *--follow*
	Keep printing new lines. Tasks that start later are not included.

*-n*, *--tail* _N_
	Print only the last _N_ lines of each task. Default: all.

*--since* _TIME_
	Print only the lines since a time, or a duration such as _10m_, as the engine's *logs* does.

*-t*, *--timestamps*
	Print each line's time.

# UPDATE

*--publish-add* _PORT_
	Publish another port, as with *--publish* and with the same warnings. Repeating a published port with the same settings changes nothing.

*--publish-rm* _PORT_
	Remove the published ports that forward to this target port.

*--label-add* _KEY=VALUE_, *--label-rm* _KEY_
	Add or remove a label.

*--affinity* _BOOL_
	Turn client affinity on or off.

*--prefer-local*[=*false*]
	Turn the preference for local tasks on or off.

*--health-…*, *--no-healthcheck*
	Change or disable the health check; see HEALTH.

A service's name, network and VIPs cannot be changed.

# ROLLING UPDATE

*service update* with *--image*, *--force* or _COMMAND_ replaces the tasks that heddle started on this host. While another live host has a saved
command for the service, or runs 2.8.0 and has tasks, it needs *--all-hosts* (see ALL HOSTS) or *--this-host*.

```
heddle service update --image IMAGE:2 hello-world
heddle service update hello-world -- podman run --env A=B IMAGE:2
```

_COMMAND_ keeps nothing of the saved command, so repeat all options and arguments that should stay. The saved command and its directory are in
_/var/lib/heddle/services/ID.json_, where _ID_ is the service's. heddle never prints that command, because it may hold secrets.

heddle starts one task, which gets no connections until it is ready. Once that task has stayed healthy for another 5 seconds, heddle
drains, stops and removes an old task, and repeats this. A task is ready once it is healthy. Without a health check, it is ready once it
listens on the target ports of the service. If the service publishes no port, the new task must listen on at least one port, of any
number. That condition is dropped if the old task does not listen on any port either.

heddle watches all new tasks until the update ends. If one exits, restarts, becomes unhealthy or is not ready in time, heddle prints the end of its
log, and fails. It removes that task if it never became ready, or if its predecessor still exists. That old task, whose ID is in the new one's
label _heddle.replaces_, is undrained or started again. Any other failed task is kept, because it may recover; nothing else is rolled back.

The saved command changes when the first task has been replaced. Stopped tasks are replaced too, and are kept until then. heddle removes no volume.

After a failure or an interruption, run the command again to continue, or with the previous image or _COMMAND_ to roll back. Tasks that already run
_COMMAND_, and the image that its tag names now, are not replaced without *--force*. They are tested like new ones, but their earlier restarts do not count.
One that *scale* started has no predecessor, and heddle cannot tell whether it was ever ready, so it is kept if it fails. A rollback replaces it.

*--image* _IMAGE_
	Replace the image in the saved command, and print the old and the new one, except with *--json*. The command's options, arguments and directory stay.
	This is refused together with _COMMAND_, and for a saved command without an image, as with *--rootfs*.

	heddle first pulls _IMAGE_ if it is missing, or if its name has a tag and a registry other than _localhost_; a failed pull fails the update.
	It does not pull a name such as _app:2_ again, which may be a local build's, unless the saved command has *--pull always* or *newer*.

*--this-host*
	Replace only this host's tasks. Such updates can run on all hosts at once, if they change no setting. On a host without tasks, only the
	saved command changes.

*--force*
	Replace all tasks that heddle started on this host, as after an *--env-file* has changed. Without _COMMAND_,
	the saved command runs, in its saved directory. heddle pulls only what the command would pull.

	After a failure or an interruption, repeat the update with *--force*, which replaces all tasks again. Going back needs *--image* with the
	old image's ID or digest, because the tag now names the new image.

*--order* *start-first*|*stop-first*
	With *stop-first*, an old task is stopped before the new one starts, and is started again if the new one fails, unless it ran with *--rm*.
	If the engine lacks the image, heddle pulls it before the first stop; with *--pull never* it fails instead.
	The default is *stop-first* if the command has a writable volume, a host port, a fixed address or a *--name*, and otherwise *start-first*.
	With *--this-host* and tasks on other hosts, heddle does not choose *stop-first* itself: give it, and update one host at a time.
	A new task that keeps the address of an old one needs *stop-first*.
	If *stop-first* replaces a service's only task, that task keeps getting connections while it drains, so a short *--timeout* is enough.

*--start-timeout* _SECONDS_
	How long a new task may take to become ready. Default: until its health check decides, or 60 without one.

*-t*, *--timeout* _SECONDS_
	How long to wait for each old task's connections to close, before it is stopped anyway. Default: 60.

# ALL HOSTS

With *--all-hosts*, *service update*, *rm* and *logs* also run heddle on the service's other hosts, through your own *ssh*, with its config and
host keys. It connects to each node's name, with all forwarding off, and uses *sudo -n* unless it logs in as root. The remote heddle
refuses if it is not that node of this cluster. No node can make another run a command.

*update* takes *--image* or *--force*, and each host uses its own saved command. That runs in the login's environment, so *--env* _KEY_ without a
value does not get yours. Containers that heddle has not started stay as they are. Nothing changes until every live host has answered and has the image,
and none may run 2.8.0. The hosts are then updated one at a time, this one first, and the first failure stops the rest. If you interrupt the command,
the current remote host finishes its update. A dead host is left out and named, and the exit status is 1.

*rm* always removes the service. It names the hosts on which tasks that heddle has started remain, and with *--all-hosts* then exits with 1.

*HEDDLE_SSH*
	This variable replaces the command *ssh*, and is read by a shell. sudo clears it, so to use your own keys under sudo, run
	*sudo HEDDLE_SSH="sudo -u $USER SSH_AUTH_SOCK=$SSH_AUTH_SOCK ssh" heddle* ...

# DRAIN

*service drain* stops sending new connections to a local container. The command returns when the container's TCP connections have closed and
the container has received no UDP packet for 3 seconds. You can then stop the container without affecting clients. If a service has no other
task left, the drained container still gets the service's new connections. A UDP client that sends continuously stays with the container.
It moves to another task when the container exits, or just before *scale*, a rolling update or a draining engine stops it.

After *heddle install --engine* _ENGINE_ *--drain --write*, Podman, Docker and containerd drain a container automatically before they stop it; see
*heddle-install*(8). *heddle detach --drain* drains a network namespace before detaching it, and *heddle node drain* all tasks of a host.

*-t*, *--timeout* _SECONDS_
	How long to wait for connections to close; 0 does not wait. On timeout the command fails, and the container stays drained.
	Default: 60.

*--off*
	Resume sending new connections to the container.

# FAILURES

A failed host is _suspect_ after 1 to 4 seconds, and its tasks are excluded half a second later. A connection that was being set up goes to
another task when the client retransmits its SYN. If all tasks are on suspect hosts, they stay in use until those are dead.

Hosts send each other test packets. Host A considers host B unreachable when it has received none from B for about 20 seconds. If only the
packets from A to B are lost, this takes up to 40 seconds. Open connections are kept. On A, the DNS name _tasks.NAME_ then omits B's
tasks, provided that another task is healthy and not draining. The unencrypted path between two hosts is tested only if they have an
unencrypted network in common.

A task is gone when its host has detached it or has returned without it, or after *heddle node forget*. From about 5 seconds later, its TCP
connections are reset at their next packet. That needs a running netd on the host where the connection enters the cluster. A dead or unreachable
host, a stopped netd, an unhealthy task and a lost alias end no connection. Nor does a container that returns with its address within 4 seconds,
as at *podman network reload*. Connections to a host that stays off hang until the client gives up, which takes about 15 minutes with Linux's defaults.
If a task was removed while the client's netd was stopped, its connections are reset only once no host of the network is dead.

If no task is left, *sendto*(2) fails with EPERM for a UDP client on the host itself.

A task on two networks replies on the one that the request came from. On an internal network, a task sees its host's address instead
of the client's, and has no outbound access. After *--internal=false*, that remains so until the task is restarted.

# EXIT STATUS

See *heddle*(8). While a node of the cluster runs a release before 2.8.0, *service create* fails. *service update* then takes effect, but names
that node and exits with 1, because the node may ignore the new settings.

# SEE ALSO

*heddle*(8), *heddle-network*(8), *heddle-attach*(8), *heddle-cluster*(8), *netd*(8)
