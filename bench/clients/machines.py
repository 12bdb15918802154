"""Machines as network namespaces, with the servers of one store. The first has a disk that can hang."""
import ctypes
import os
import signal
import socket
import ssl
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

HOSTS = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
FIVE_HOSTS = [*HOSTS, "10.0.0.4", "10.0.0.5"]
CLIENT_HOST = "10.0.0.254"
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000


@dataclass(frozen=True)
class Layout:
    """The first three hosts have the replicas. A client whose address is its own host goes through haproxy."""
    hosts: list[str]
    addresses: list[str]
    has_tls: bool = False

    @property
    def is_balanced(self) -> bool:
        return self.addresses == [CLIENT_HOST]


def run(line: str, text: str | None = None) -> None:
    subprocess.run(line.split(), check=True, input=text, text=True, stdout=subprocess.DEVNULL)


def ask(host: str, command: str, port: int = 7379, tls: ssl.SSLContext | None = None) -> str:
    """The start of the reply, or nothing if the server does not answer."""
    try:
        with socket.create_connection((host, port), 5) as plain, tls.wrap_socket(plain, server_hostname=host) if tls else plain as server:
            server.sendall(command.encode() + b"\r\n")
            return server.recv(1 << 16).decode()
    except OSError:
        return ""


def until(what: str, holds: Callable[[], object], seconds: float = 90) -> None:
    end = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > end:
            raise TimeoutError(f"gave up waiting until {what}")
        time.sleep(0.1)


class Machines:
    """Moves this process into namespaces of its own, so that no packet and no mount reaches anything else."""

    def __init__(self, folder: str, hosts: list[str]) -> None:
        if ctypes.CDLL(None).unshare(CLONE_NEWNS | CLONE_NEWNET) != 0 or [name for _, name in socket.if_nameindex()] != ["lo"]:
            raise PermissionError("could not enter an empty network namespace, which needs root")
        self.folder = folder
        self.processes: list[list[subprocess.Popen[bytes]]] = [[] for _ in hosts]
        for line in ["mount --make-rprivate /", "mount -t tmpfs none /run", "ip link set lo up", "ip link add switch up type bridge",
                     f"ip address add {CLIENT_HOST}/24 dev switch"]:
            run(line)
        for i, host in enumerate(hosts):
            os.mkdir(f"{folder}/{i}")
            for line in [f"ip netns add m{i}", f"ip link add plug{i} up master switch type veth peer name eth netns m{i}",
                         f"ip -n m{i} address add {host}/24 dev eth", f"ip -n m{i} link set eth up", f"ip -n m{i} link set lo up"]:
                run(line)
        for line in [f"truncate -s 3G {folder}/disk", f"mkfs.ext4 -q {folder}/disk", f"mount -o loop {folder}/disk {folder}/0"]:
            run(line)

    def commands(self, i: int) -> list[list[str]]:
        raise NotImplementedError

    def is_whole(self) -> bool:
        raise NotImplementedError

    def start_all(self) -> None:
        for i in range(3):
            self.start(i)

    def elections(self) -> int:
        """How often a server has logged that it became the leader."""
        logs = [Path(f"{self.folder}/{i}.log").read_text() for i in range(3)]
        return sum(log.count("shard 0: leads in term") + log.count("MASTER MODE enabled") for log in logs)

    def start(self, i: int) -> None:
        with open(f"{self.folder}/{i}.log", "a") as log:
            self.processes[i] = [subprocess.Popen(["ip", "netns", "exec", f"m{i}", *command], stdout=log, stderr=log)
                                 for command in self.commands(i)]

    def end(self, i: int, how: signal.Signals) -> None:
        for process in self.processes[i]:
            process.send_signal(how)
        for process in self.processes[i]:
            process.wait()

    def cut_first_from(self, addresses: str) -> None:
        run("ip netns exec m0 nft -f -", f"""table ip cut {{
            chain in {{ type filter hook prerouting priority 0; ip saddr {{ {addresses} }} drop; }}
            }}
            table netdev cut {{
            chain out {{ type filter hook egress device eth priority 0; ip daddr {{ {addresses} }} drop; }}
            }}""")

    def freeze_first(self) -> None:
        run(f"fsfreeze -f {self.folder}/0")

    def heal(self) -> None:
        run("ip netns exec m0 nft flush ruleset")
        subprocess.run(["fsfreeze", "-u", f"{self.folder}/0"], capture_output=True, check=False)  # It fails unless the disk is frozen.

    def close(self) -> None:
        self.heal()
        for i in range(len(self.processes)):
            self.end(i, signal.SIGKILL)
        run(f"umount {self.folder}/0")


class ClusterMachines(Machines):
    def __init__(self, folder: str, program: str, layout: Layout) -> None:
        super().__init__(folder, layout.hosts)
        self.program, self.layout = program, layout
        self.balancer: subprocess.Popen[bytes] | None = None
        self.tls: ssl.SSLContext | None = None
        if layout.has_tls:
            run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=bench -addext keyUsage=keyCertSign "
                f"-keyout {folder}/authority.key -out {folder}/authority.pem")
            self.tls = ssl.create_default_context(cafile=f"{folder}/authority.pem")

    def start_all(self) -> None:
        super().start_all()
        until("three nodes have founded the cluster", lambda: self.passes("stoppable", HOSTS))
        for i in range(3, len(self.layout.hosts)):
            self.start(i)
        if self.layout.is_balanced:
            text = (Path(__file__).parent / "../../deploy/haproxy.cfg").read_text()
            for i, host in enumerate(HOSTS):
                text = text.replace(f"db{i + 1}:", f"{host}:")
            Path(f"{self.folder}/haproxy.cfg").write_text(text)
            self.balancer = subprocess.Popen(["haproxy", "-db", "-f", "haproxy.cfg"], cwd=self.folder, stderr=subprocess.DEVNULL)

    def close(self) -> None:
        super().close()
        if self.balancer:
            self.balancer.kill()
            self.balancer.wait()

    def commands(self, i: int) -> list[list[str]]:
        scheme = "akka.ssl.tcp" if self.tls else "akka.tcp"
        seeds = ",".join(f'"{scheme}://cluster@{host}:4053"' for host in HOSTS)
        host = self.layout.hosts[i]
        own = [f"node-name=node-{i + 1}", f"resp.host={host}", f"http.host={host}", "defaults=0.5", "bootstrap-expect=3",
               "sentinel.port=26379", "allow-insecure=on", "memory-limit=512MiB"]
        if self.tls:
            own += [f'tls.authority="{self.folder}/authority.pem"', f'tls.authority-key="{self.folder}/authority.key"',
                    f'tls.hosts=["{CLIENT_HOST}"]', "resp.tls=on"]
        settings = [f"akka.remote.dot-netty.tcp.hostname={host}", f"akka.cluster.seed-nodes=[{seeds}]", *(f"cluster.{s}" for s in own)]
        return [[self.program, "node", "--data", f"{self.folder}/{i}/data", *(word for s in settings for word in ("-D", s))]]

    def passes(self, probe: str, hosts: list[str]) -> bool:
        return all(" 200 " in ask(host, f"GET /health/{probe} HTTP/1.0\r\n", 8379, self.tls)[:16] for host in hosts)

    def is_whole(self) -> bool:
        return self.passes("stoppable", self.layout.hosts)

    def lead_first(self) -> bool:
        return ask(HOSTS[0], "CLUSTER TRANSFER 0 node-1", tls=self.tls).startswith("+OK")


class ValkeyMachines(Machines):
    """Each has a server and a Sentinel, which rewrite their files at a failover."""

    def __init__(self, folder: str) -> None:
        super().__init__(folder, HOSTS)
        for i, host in enumerate(HOSTS):
            shared = f"bind {host}\nprotected-mode no\ndir {folder}/{i}\n"
            with open(f"{folder}/{i}/server.conf", "w") as file:
                file.write(f"{shared}port 7379\nappendonly yes\nappendfsync always\n" + (f"replicaof {HOSTS[0]} 7379\n" if i else ""))
            with open(f"{folder}/{i}/sentinel.conf", "w") as file:
                file.write(f"{shared}sentinel monitor mymaster {HOSTS[0]} 7379 2\nsentinel down-after-milliseconds mymaster 2000\n"
                           "sentinel failover-timeout mymaster 5000\n")

    def commands(self, i: int) -> list[list[str]]:
        return [["valkey-server", f"{self.folder}/{i}/server.conf"], ["valkey-server", f"{self.folder}/{i}/sentinel.conf", "--sentinel"]]

    def is_whole(self) -> bool:
        replicas = sum("master_link_status:up" in ask(host, "INFO replication") for host in HOSTS)
        return replicas == 2 and all("slaves=2,sentinels=3" in ask(host, "INFO sentinel", 26379) for host in HOSTS)

    def lead_first(self) -> bool:
        return "role:master" in ask(HOSTS[0], "INFO replication")
