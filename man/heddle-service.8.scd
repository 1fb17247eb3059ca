heddle-service(8)

# NAME

heddle-service - load-balance connections across the containers of a cluster

# SYNOPSIS

*heddle service create* [_OPTIONS_] _SERVICE_ [*--* _COMMAND_]++
*heddle service create* [_OPTIONS_] *--name* _NAME_ _IMAGE_ [_ARG_...]++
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
port on one of the service's tasks.

_SERVICE_ is a name, an ID, or at least six characters of it. A name consists of up to 63 letters, digits, '-' and '\_'. The names of a network's services
must differ in more than case.

# CREATE

*service create* creates a service and prints its ID. With _COMMAND_ or _IMAGE_, it also starts tasks on this host. If that fails, the exit
status is 1, but the service exists.

*--name* _NAME_
	Docker's form: _NAME_ is the service, and _COMMAND_ is *docker run* or *podman run* with _IMAGE_ and each _ARG_. Options, *--name*
	among them, end at _IMAGE_, so a later *-p 6380* is an argument of the container.

	To give the engine other options than those below, write *--* _COMMAND_ in place of _IMAGE_, and put all of the engine's options there.

*-e*, *--env* _KEY=VALUE_, *--env-file* _FILE_, *--mount* _MOUNT_, *-u*, *--user* _USER_, *-w*, *--workdir* _DIR_, *--hostname* _HOSTNAME_
	With _IMAGE_, these options are passed on to the engine's *run*. Unlike in Swarm, _FILE_ is read again for each new task, so keep it.

*--limit-cpu* _CPUS_, *--limit-memory* _BYTES_, *--container-label* _KEY=VALUE_
	With _IMAGE_, these are passed on as the engine's *--cpus*, *--memory* and *--label*.

*--network* _NETWORK_
	The overlay network of the service and its tasks, by name or ID. It must not have *--disable-dns*.
	With _COMMAND_ or _IMAGE_, repeat the option to connect the tasks to further networks. On a further overlay, the service's name and _tasks.NAME_ resolve to
	the tasks that may serve, unless a service or container on any of the client's networks has that name. There is no VIP, so a proxy
	must resolve the name again. Podman gives a task the name as an ordinary alias on all its networks, which also resolves before the task has passed its first health check.

	Without this option, the service gets an overlay of its own, _SERVICE_-heddle, with the label *heddle.service=*_SERVICE_. *service rm* removes it
	once no container uses it, on the last host that has tasks. A network of that name without the label is neither used nor removed, and no task
	starts on a host whose engine has one.

	An overlay that was created while a member ran 3.1.0 is named _SERVICE_\_default, and keeps that name. A Compose project named _SERVICE_
	joins it on any host; *heddle doctor* reports that there.

*--update*
	If the service exists, make its ports, health check, labels, *--affinity* and *--prefer-local* equal to this command line. Ports that
	heddle has assigned stay. With _COMMAND_ or _IMAGE_, also update this host's tasks,
	as *service update --this-host* does; the image is pulled as with *--image*, and *--order* applies. Without *--replicas*, their number stays.

	If two hosts have created the service at once on one network, the newer one is removed. While a host's saved command still belongs to it,
	it only loses its ports, until that host has run the line too. A command that has begun with the newer one goes on with the older.

*-n*, *--dry-run*, *--exit-code*
	See CHANGES.

*-p*, *--publish* _PORT_
	Publish a port on every host of the cluster and forward it to the tasks: _8080:80_, _8080:80/udp_ or _8000-8002:80-82_. If you give
	only the target port, such as _80_, heddle picks a free port from 30000 to 32767, which *heddle service ls* shows. The long form is
	*published=*_8080_*,target=*_80_*,protocol=*_tcp_*,mode=*_ingress_. With *mode=host* the port is published only on hosts that run a
	task. Repeatable, up to 64 ports.

	_127.0.0.1:8080:80_ publishes the port at one address only, and _10.0.0.0/24:8080:80_ at each host's own addresses in that CIDR.
	Write IPv6 in brackets; the long form has *host_ip=*. This selects the hosts' addresses, not the clients. A port number still belongs
	to one service, at one address or CIDR.

*--prefer-local*
	Send a connection to the tasks on the host that the client is on, or has connected to. Other hosts' tasks are used while that host has
	none that is healthy and not draining.

*--ip* _ADDRESS_
	Use this free address of the network as the VIP. On a dual-stack network it can be given once for each family.

*--endpoint-mode* *vip*|*dnsrr*
	With *vip*, the default, the name resolves to the VIP. With *dnsrr* it resolves to the addresses of all tasks, starting with a random one.
	Like _tasks.NAME_, it omits those that have never passed their health check, except for the service's own tasks, which see each other whatever their health.

*--affinity*
	Send all connections from one client to the same task, as long as the set of tasks does not change and that task refuses none.

*-l*, *--label* _KEY=VALUE_
	Set a label. Repeatable.

*--replicas* _N_
	The number of tasks to start on this host with _COMMAND_, at most 1,000; see SCALE. Default: 1.

*-d*, *--detach*[=_BOOL_]
	Do not wait two seconds to warn of tasks that exit at once; see SCALE.

# HEALTH

With *--health-tcp* or *--health-http*, each host probes its own tasks, from its address on the network. Nothing runs inside the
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

*service scale* sets the number of tasks that heddle runs on this host. Each host is scaled separately.

_COMMAND_ is *podman run*, *docker run* or *docker container run*, with its options.
You can omit *--network*: heddle adds a container name such as
_hello-world.1_, the network, the alias and the labels _heddle.service_, _heddle.command_ and _heddle.started_. heddle also adds
*--restart always* unless the command has *--restart* or *--rm* before the image. It never stops a container that has these labels only
from its image, or that you have renamed.

With *--name* in _COMMAND_, the container has that name instead. heddle then refuses to start a second task.

The command is saved on the local host, in _/var/lib/heddle/services_, so give _COMMAND_ once on each host that you scale. A new _COMMAND_ replaces the
saved one once it has started a task, or at once if none needs to start. It changes no running task; see ROLLING UPDATE. The current directory is saved
too, and relative paths keep referring to it.

If the service has a ready task, a new one without a health check gets connections once it listens, or after 30 seconds. If the command is killed
with SIGKILL meanwhile, the new tasks stay drained until the next *scale*.
A task is ready if it is healthy or has no check, and is not draining. On this host, one without a check must also listen on some port.

*create* and *scale* wait until each new task is two seconds old. They warn of each that has exited, and name the command that prints its log.
The exit status stays 0 and the task stays, since it may only be waiting for its database.

When scaling down, heddle picks the tasks of an earlier command first, and drains them; see DRAIN. It then stops them together, each with its own
stop signal and stop timeout, and removes them. After an interruption, the next *scale* or rolling update undrains them, except those that you drained yourself.

*service rm* stops and removes all tasks that heddle started on this host. On other hosts they keep running, until you run *service rm* or
*service scale* _SERVICE_*=0* there too. They are no tasks of a later service of that name, for which *scale* and *create* replace them.

*-t*, *--timeout* _SECONDS_
	When scaling down, wait this long in total for connections to close, before the tasks are stopped anyway. The time to stop them is not
	included. Default: 60.

*-d*, *--detach*[=_BOOL_]
	Send connections to new tasks at once, do not look whether they exit, and remove tasks without waiting for their connections.

# LS, PS, INSPECT

*service ls* lists services, and *service ps* lists a service's tasks. REPLICAS shows two numbers, such as 2/3: the healthy tasks, and the
total of all tasks that are not draining. Tasks on a dead host count towards the total, and are listed as _Lost_, until the host returns or is forgotten.

*service ps* shows the image of each task of Docker and of root's Podman, within seconds of its start.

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
	Publish another port, as with *--publish*. Repeating a published port with the same settings changes nothing.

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

# CHANGES

*service update* and *service create --update* print their changes on stderr. With *--json*, they and *service create* print an object with _Id_, _service_,
_dryRun_ and _changes_, which is as in *heddle-network-update*(8). The setting *tasks* counts this host's *running*, *outdated* and *stopped* tasks.
The setting *command* says only that the saved command changes.

*-n*, *--dry-run*
	Print the changes on stdout, and change nothing. An image that would be pulled is only named, in _wouldPull_ with *--json*, so
	the tasks that it would replace are not counted. Not with *--all-hosts*. While a new service's own overlay is missing, its ports and other
	settings are not checked.

*--exit-code*
	With *--dry-run*, exit with 2 if something would change.

# ROLLING UPDATE

*service update* with *--image*, *--force* or _COMMAND_ replaces the tasks that heddle started on this host.

_COMMAND_ keeps nothing of the saved command, so repeat all options and arguments that should stay. The saved command and its directory are in
_/var/lib/heddle/services/ID.json_, where _ID_ is the service's. heddle never prints that command, because it may hold secrets.

A new task is ready once it is healthy. Without a health check, it is ready once it
listens on the target ports of the service. If the service publishes no port, the new task must listen on at least one port, of any
number. That condition is dropped if the old task does not listen on any port either.

If a new task exits, restarts, becomes unhealthy or is not ready in time, the update fails. heddle removes that task if it never became ready,
or if its predecessor still exists. Any other failed task is kept, because it may recover; nothing else is rolled back.

The saved command changes when the first task has been replaced. Stopped tasks are replaced too, and are kept until then. heddle removes no volume.

After a failure or an interruption, run the command again to continue, or with the previous image or _COMMAND_ to roll back. Tasks that already run
_COMMAND_, with the image that its tag names now and the present contents of each *--env-file*, are not replaced without *--force*.

*--image* _IMAGE_
	Replace the image in the saved command, and print the old and the new one, except with *--json*. The command's options, arguments and directory stay.

	heddle first pulls _IMAGE_ if it is missing, or if its name has a tag and a registry other than _localhost_; a failed pull fails the update.
	It pulls _OWNER/NAME_ again if the engine shows that its copy is from a registry. Docker's containerd image store does so only from API version 1.53,
	and Podman not for Docker Hub: write _docker.io/OWNER/NAME_ there.
	Otherwise it keeps the image, which may be a local build, and says so. It also keeps a name such as _app:2_, unless the saved command has *--pull always* or *newer*.
	With *--pull never* there, it always keeps the host's copy.

*--this-host*
	Replace only this host's tasks. Such updates can run on all hosts at once, if they change no setting. On a host without tasks, only the
	saved command changes.

*--force*
	Replace all tasks that heddle started on this host. Without _COMMAND_,
	the saved command runs, in its saved directory. heddle pulls only what the command would pull.

*--order* *start-first*|*stop-first*
	With *stop-first*, an old task is stopped before the new one starts, and is started again if the new one fails, unless it ran with *--rm*.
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
host keys. It connects to each node's name, with all forwarding off, and uses *sudo -n* unless it logs in as root. It gives up on a host
that is silent for a minute. An argument that a shell would need in quotes is refused, so write a time as _2027-01-09T10:00:00_.

*update* takes *--image* or *--force*, and each host uses its own saved command. That runs in the login's environment, so *--env* _KEY_ without a
value does not get yours. Containers that heddle has not started stay as they are; if a task ends with another image than *--image*, the exit status is 1. Nothing changes until every live host has answered and has the image.
The hosts are then updated one at a time, this one first, and the first failure stops the rest. If you interrupt the command,
the current remote host finishes its update. A dead host is left out and named, and the exit status is 1.
Each host's *heddle-repair.service* reports its saved commands.

*rm* removes the service last, even if a host has failed; after an interrupt, repeat it. It names the hosts on which tasks that heddle has started remain, and with *--all-hosts* then exits with 1.

*HEDDLE_SSH*
	This variable replaces the command *ssh*, and is read by a shell. sudo clears it, so to use your own keys under sudo, run
	*sudo HEDDLE_SSH="sudo -u $USER SSH_AUTH_SOCK=$SSH_AUTH_SOCK ssh" heddle* ...

# DRAIN

*service drain* stops sending new connections to a local container. The command returns when the container's TCP connections have closed and
the container has received no UDP packet for 3 seconds. You can then stop the container without affecting clients.
A UDP client that sends continuously stays with the container.
It moves to another task when the container exits, or just before *scale*, a rolling update or a draining engine stops it.

*-t*, *--timeout* _SECONDS_
	How long to wait for connections to close; 0 does not wait. On timeout the command fails, and the container stays drained.
	Default: 60.

*--off*
	Resume sending new connections to the container.

# EXIT STATUS

See *heddle*(8).

# SEE ALSO

*heddle*(8), *heddle-network*(8), *heddle-attach*(8), *heddle-cluster*(8), *netd*(8)
