# SPDX-License-Identifier: GPL-2.0-or-later
"""kinds - the table's columns: the kinds of container, and how each is started

In a command, {name} is the container's name, {owner} that of the container that holds its namespace, {pod} that of its pod, and
{home} the network that it starts on.
"""
import dataclasses


@dataclasses.dataclass(frozen=True)
class Kind:
    name: str
    engine: str  # "docker" or "podman"; "" for a container that no engine lists
    start: tuple[str, ...]
    networks: tuple[str, ...] = ("{home}",)  # heddle's, on which it has an interface after the start
    has_port: bool = False  # it publishes port 80 as 8080
    is_running: bool = True
    is_paused: bool = False
    is_restarting: bool = False
    is_member: bool = False  # it uses the namespace of {owner}
    is_in_pod: bool = False
    is_on_host: bool = False  # it uses the host's namespace
    is_on_engine_bridge: bool = False
    is_compose: bool = False
    is_cni: bool = False  # a runtime has called the plugins, and cached the result
    home_options: str = ""  # of `heddle network create`

    @property
    def is_attached(self) -> bool:
        return bool(self.networks)

    @property
    def has_namespace(self) -> bool:
        return self.is_running and not self.is_on_host

    @property
    def has_way_out(self) -> bool:
        return self.is_attached or self.is_on_engine_bridge

    @property
    def is_plain_namespace(self) -> bool:
        return not self.engine and not self.is_cni

    @property
    def has_docker_endpoint(self) -> bool:
        """Whether dockerd has connected this very container to a network of heddle's."""
        return self.engine == "docker" and self.is_attached and not self.is_member


def docker(name: str, options: str, command: str = "", before: tuple[str, ...] = (), after: tuple[str, ...] = (), **traits) -> Kind:
    return Kind(name, "docker", (*before, f"docker run --detach --name {{name}} {options} bb {command}", *after), **traits)


def podman(name: str, options: str, before: tuple[str, ...] = (), **traits) -> Kind:
    return Kind(name, "podman", (*before, f"podman run --detach --name {{name}} {options} bb"), **traits)


HOME, PORT, TWO_NETWORKS = "--network {home}", "--publish 8080:80", ("{home}", "back")
NEW_NAMESPACE = ("ip netns add {namespace}", "ip -n {namespace} link set lo up")
NEW_POD = ("podman pod create --name {pod} --infra-name {owner} --infra-image bb --infra-command '/bin/sleep 100000' "
           f"--share net,uts {HOME} {PORT}")

KINDS = (
    docker("docker", HOME),
    docker("docker-port", f"{HOME} {PORT}", has_port=True),
    docker("docker-heddle-port", f"{HOME} {PORT}", has_port=True, home_options="-o ports=heddle"),
    docker("docker-two", f"{HOME} --network back", networks=TWO_NETWORKS),
    docker("docker-two-port", f"{HOME} --network back {PORT}", networks=TWO_NETWORKS, has_port=True),
    Kind("docker-compose", "docker", ("docker-compose --project-name {project} --file /run/compose-{home}.yaml up --detach",),
         has_port=True, is_compose=True),
    docker("docker-paused", HOME, is_paused=True),
    docker("docker-stopped", HOME, after=("docker stop -t 0 {name}",), networks=(), is_running=False),
    docker("docker-restarting", f"{HOME} --restart always", command="false", networks=(), is_running=False, is_restarting=True),
    docker("docker-member", "--network container:{owner}", before=(f"docker run --detach --name {{owner}} {HOME} bb",), is_member=True),
    docker("docker-host", "--network host", networks=(), is_on_host=True),
    docker("docker-none", "--network none", networks=()),
    docker("docker-bridge", PORT, networks=(), has_port=True, is_on_engine_bridge=True),
    podman("podman", HOME),
    podman("podman-port", f"{HOME} {PORT}", has_port=True),
    podman("podman-pod", "--pod {pod}", before=(NEW_POD,), has_port=True, is_member=True, is_in_pod=True),
    podman("podman-bridge", PORT, networks=(), has_port=True, is_on_engine_bridge=True),
    Kind("namespace", "", (*NEW_NAMESPACE, f"heddle attach --resolv-conf {HOME} {PORT} {{name}}"), has_port=True),
    Kind("cni", "", (*NEW_NAMESPACE, "{runtime} ADD {runtime_arguments}"), has_port=True, is_cni=True),
)
