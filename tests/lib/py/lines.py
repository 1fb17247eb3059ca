#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""lines - print what heddle answers to command lines that ask for help or are wrong

	tests/lib/py/lines.py HEDDLE

Each command that the help names is asked for its own help, and gets each of its
options with a value that is no good.  The lines below add wrong arguments, and
values that are good.  All but the help texts end in an error of the command
line, most of them because of --frob: so no command does anything.
"""
import os
import re
import shlex
import subprocess
import sys
import tempfile

TAKES_VALUE = re.compile(r'--([a-z0-9-]+)\[?=')
# The last lines of an error are the same for each command.
TRY = re.compile(r"Try `(heddle[^']*) --help' or `\1 --usage'\s+for\s+more\s+information\.\n")
TRY_SHORT = 'Try …\n'
PLACES = ('cni-conf-dir', 'podman-conf-dir', 'state-dir', 'cache-dir', 'cni-plugin-path', 'netd-socket')
# Some messages name an engine that is in PATH.
WITHOUT_ENGINES = {**os.environ, 'PATH': '/nonexistent'}
BAD_VALUES = ('', 'frob=1')

LINES = r'''
--frob
--json=x gc
--cni-conf-dir
--netw
netwrok
swarm
stack deploy
network
network craete
network frob
help network
help netwrok
version now
gc --cni-conf-dir=/x
gc -- --cni-conf-dir=/x
network ls --state-dir /x
attach
attach a b
attach --dns 1.2.3.4 --dns-search . --dns-opt ndots:2 --frob
attach --dns-search a..b t
attach --dns-option 'a b' t
attach --dns-o
attach -n web:ip=10.1.2.3,ifname=eth5 -p 8080:80/udp --ip 10.1.2.3 --ip6 fd00::1 --mac 02:00:00:00:00:01 --frob
attach --mac-address 02:00:00:00:00:01 --ifname eth0 --alias a --link a:b --frob
attach --ip 10.1.2.300 t
attach --ip6 10.1.2.3 t
attach -n web:frob=1 t
attach -p 99999 t
attach -p
detach
detach a b
detach --drain --frob
detach --drain=5 -n a -n b --frob
detach --drain=0 a
detach --drain=86401 a
check
check a b
repair --watch a
repair -w -n
repair -wn
ps a
ps -q --wide --no-trunc --network a --format json --frob
names a b
oci-hook a
lxc-config
lxc-config net
lxc-config --name a
lxc-config net two --name a
lxc-config --ip 10.1.2.3 --ip fd00::1 --index 999 --release --frob
lxc-config --index 1000 --name a net
lxc-hook
lxc-hook a lxc
lxc-hook --ifprefix waytoolongprefix a lxc start-host
lxc-hook --ifprefix lan --frob
docker-join
docker-join a b
docker-join --run --swarm --frob
gc now
gc --dry-run --frob
gc -nx
doctor now
why
why a
why a b c
why --verbose --frob
graph now
graph -o x.svg -o x.dot -o x.gv --svg x --frob
graph -o x.txt
graph -o x
install
install --engine frob
install --engine docker --write --undo
install --engine podman --swarm
install --engine docker --swarm --root /x
install --engine lxc --drain
install --engine docker --socket x
install --engine docker --socket '/a b'
install --engine crio now
install --netavark --drain --root / --frob
network create
network create --subnet lan
network create --subnet=lan
network create a b
network create --internal=maybe a
network create --internal=true --ipv4=0 --ipv6 --dns=f --attachable=T --config-only=FALSE --ingress=false --frob
network create --ingress=maybe a
network create -d bridge --subnet 10.0.0.0/24 --ip-range x --gateway x --aux-address a=b -o a=b -o c --label d --frob
network create --aux-address a n
network create --ipam-opt a=b n
network create --ipam-driver x --scope x --config-from x --disable-dns --force --frob
network create --ip a
network create --label <ff> n
network create <ff>
network connect
network connect a
network connect a b c
network connect --driver-opt a=b n c
network connect --driver-opt com.docker.network.endpoint.ifname=eth5 --alias a --gw-priority 0 --frob
network connect --gw-priority 5 n c
network connect --link a n c
network connect --link-local-ip a n c
network connect --ip 10.1.2.3 --ip6 fd00::1 --mac-address 02:00:00:00:00:01 --frob
network disconnect
network disconnect a
network disconnect a b c
network disconnect -f --frob
network inspect
network inspect -v -f json --frob
network ls a
network ls --filter driver=bridge --filter label=a -q --no-trunc --frob
network ls --filter frob
network prune a
network prune --filter label=a --filter until=1h -f --frob
network rm
network rm -f
network rm --force --frob
node ls a
node ls -q --no-trunc --format json --frob
node inspect
node inspect a b
node drain a
node drain --off --frob
node forget
node forget a b
node forget --wait 0 a
node forget --wait 86401 a
node forget --wait 1x a
node forget --wait 5 --force --dry-run --frob
node settle a
node settle --dry-run --frob
service create
service create --network n
service create --exit-code a
service create --network a --network b s
service create --network a s t
service create --network a --replicas 2 s
service create --network a --replicas 1001 s
service create --network a -p 8080 --endpoint-mode dnsrr --affinity -l a=b -l c -d -q --frob
service create --label <ff> s
service create -p published=8080,frob=1 s
service create --health-tcp 0 s
service create --health-http https://x/y s
service create --health-tcp 80 --health-interval 10s --health-timeout 5s --health-start-period 1m --frob
service create --health-http :80/x --health-retries 3 --no-healthcheck --frob
service create --health-retries 101 s
service create --health-cmd true s
service create --name a
service create --network n --name=a
service create --network n --name a --
service create --network n --name=a s -p frob
service create --network n s --name a
service create --network n s --name a -- docker run x
service create --network n --name a -- node npm run x
service create --network n --name a docker run x
service create --network n --name a -- docker ps
service create --network n --name a –p 80 x
service create --network n --name a --frob x
service create --network n --name a -p
service create --network n --name a --env A=B x
service create --network n -dqeA=B -de 'C=d e' --name a -dp 80 -u1 --work -w --limit-cpu 1 --container-label 'a={{b}}' x -e y
service create --network n --name a -e A x
service create --network n --name a -e 'A={{.Task.Slot}}' x
service create --network n --name a --hostname '{{.Node.ID}}' x
service create --network n --name a --mount 'source={{.Task.Name}},target=/a' x
service create --network n --name a --limit-memory 1G -- docker run x
service create --network n --name a -e A --frob x
service create --n a x
service create -dq --ne n --na=b --rep 2 -l --name --na a x -p 1 -- 'y z' --help
service create --network n -l --name s t
service create --network n s -- x --name
service create --env A=B s
service create --mode global s
service create --constraint=x s
service create --rep
service update
service update a b
service update --publish-add 8080:80 --publish-rm 80 --label-add a=b --label-add c --label-rm d -dq --affinity true --frob
service update --affinity maybe s
service update --endpoint-mode vip s
service update --label-add <ff> s
service update --label-rm <ff> s
service update --replicas 5 s
service update --image= s
service update --image -x s
service update --image x s -- podman run y
service update --order stop-first s
service update --rollback s
service update --u
service update --detach=false -dq -dt 5 --frob
service update --f --o stop-first --frob
service logs
service rollback s
service update --constraint-add x s
service scale
service scale a
service scale a=
service scale =5
service scale a=1001
service scale a=1 b=2 -- podman run x
service scale -- podman run x
service scale -d -t 5 --frob
service scale --detach=false -dt 5 --frob
service scale -t 5x a=1
service ls a
service ls -q -f name=a --no-trunc --frob
service ps
service ps -q -f name=a --no-resolve --no-trunc --frob
service inspect
service inspect --pretty -f json a
service inspect --pretty --frob
service rm
service drain
service drain a b
service drain --off -t 5 --frob
service drain -t 86401 a
token create a
token create --ttl 90s --ttl 30m --ttl 1h --ttl 7d --frob
token create --ttl 0s
token create --ttl 5
token create --ttl 5dd
token create --ttl 1000001s
token ls a
token ls -q --format json --frob
token revoke
token revoke a b
key rotate
key rotate a b
key seal
key seal a b
key open
key open a b
netd status a
node drain --timeout 1m30s --frob
node drain --timeout 1500ms
node drain --timeout 25h
cluster join 10.0.0.1
network create --mtu 1400 n
netd leave a
netd leave -f --frob
'''


def answer(heddle, words, unless=None):
    """Print a command line with its output and its exit status, unless the output has a text.  Return: the output."""
    given = [word.replace('<ff>', '\udcff') for word in words]  # a byte that is not UTF-8
    ran = subprocess.run(['heddle', *heddle[1:], *given], executable=heddle[0], stdin=subprocess.DEVNULL, env=WITHOUT_ENGINES,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    text = ran.stdout.decode(errors='backslashreplace')
    if not unless or unless not in text:
        print(f'$ heddle {shlex.join(words)}\n{TRY.sub(TRY_SHORT, text)}[{ran.returncode}]')
    return text


def explore(heddle, command):
    """Ask a command and those below it for help, and show which values their options refuse."""
    text = answer(heddle, command + ['--help'])
    below = ''.join(re.findall(r'Commands:\n(.*?\n)\n', text, re.S))
    if below:
        for name in sorted(line.split()[0] for line in below.splitlines()):
            explore(heddle, command + [name])
        return
    answer(heddle, command + ['--usage'])
    for name in TAKES_VALUE.findall(text):
        for value in BAD_VALUES:
            answer(heddle, command + [f'--{name}={value}', '--frob'], unless="unrecognized option '--frob'")


def main():
    with tempfile.TemporaryDirectory() as folder:
        heddle = [sys.argv[1], *(f'--{name}={folder}/{name}' for name in PLACES)]
        explore(heddle, [])
        for line in LINES.strip().splitlines():
            answer(heddle, shlex.split(line))


main()
