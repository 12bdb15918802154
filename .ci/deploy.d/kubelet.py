"""Runs the API server's pods as processes, in place of a scheduler, a kubelet and the cluster's DNS: kubelet.py WORK PROGRAM

A pod gets one of the hosts of .ci/deploy.d/hosts, and a root folder with the system, the program and its volumes.
It has one container, whose image is the program. Resource limits and network policies are not enforced.
A pod with the label ipv6=true has only its host's IPv6 address. One that names no user gets one as from OpenShift.
"""
import base64
import http.client
import json
import os
import re
import shlex
import ssl
import subprocess
import sys
import threading
import time
import traceback
from pathlib import Path

WORK, PROGRAM = map(Path, sys.argv[1:])
TRUST = ssl.create_default_context(cafile=WORK / "api/apiserver.crt")
# The working folder and entry point of the Dockerfile.
FOLDER, ENTRY = "/var/lib/cluster", ["cluster"]
ASSIGNED = {"runAsUser": 1000680000, "runAsGroup": 0, "fsGroup": 1000680000}
# The host that was released last is taken first, so that pods return at each other's addresses.
free_hosts = list(range(1, 10))
last_host = {}
hosts_lock = threading.Lock()
objects = {}


def api(path, method="GET", body=None, accepted=()):
    connection = http.client.HTTPSConnection("127.0.0.1", 6443, context=TRUST)
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    headers = {"Authorization": f"Bearer {os.environ['TOKEN']}", "Content-Type": kind}
    connection.request(method, f"/api/v1/namespaces/default/{path}", body and json.dumps(body), headers)
    response = connection.getresponse()
    reply = json.load(response)
    connection.close()
    if response.status >= 300 and response.status not in accepted:
        raise RuntimeError(f"{method} {path}: {reply}")
    return reply


def secret(name):
    return {key: base64.b64decode(value) for key, value in objects["secrets"][name]["data"].items()}


def replace(file, content, mode, group=0):
    if file.exists() and file.read_bytes() == content:
        return
    new = file.with_name(f".{file.name}.new")
    new.write_bytes(content)
    os.chown(new, 0, group)
    new.chmod(mode)
    new.rename(file)


def now():
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


class Pod(threading.Thread):
    def __init__(self, pod):
        super().__init__(daemon=True)
        self.name, self.uid, self.spec = pod["metadata"]["name"], pod["metadata"]["uid"], pod["spec"]
        self.labels = pod["metadata"]["labels"]
        self.user = ASSIGNED | self.spec["securityContext"]
        [self.container] = self.spec["containers"]
        self.folder = WORK / "pods" / self.uid
        self.deleted = threading.Event()
        self.address, self.ready, self.restarts = None, False, 0

    def volume(self, volume):
        """Creates or updates a volume's folder."""
        folder = self.folder / volume["name"]
        if "persistentVolumeClaim" in volume:
            folder = WORK / "volumes" / objects["persistentvolumeclaims"][volume["persistentVolumeClaim"]["claimName"]]["metadata"]["uid"]
        folder.mkdir(parents=True, exist_ok=True)
        if source := volume.get("secret"):
            files = secret(source["secretName"])
        elif source := volume.get("configMap"):
            files = {key: text.encode() for key, text in objects["configmaps"][source["name"]]["data"].items()}
        else:
            os.chown(folder, 0, self.user["fsGroup"])
            folder.chmod(0o2775)
            return folder
        for item in source.get("items") or [{"key": key, "path": key} for key in files]:
            replace(folder / item["path"], files[item["key"]], source["defaultMode"], self.user["fsGroup"])
        return folder

    def command(self):
        variables = {"PATH": "/opt/cluster:/usr/bin:/bin", "HOME": "/home/app"}

        def expand(text):
            return re.sub(r"\$\((\w+)\)", lambda found: variables.get(found[1], found[0]), text)

        for source in self.container.get("envFrom", []):
            variables |= {key: value.decode() for key, value in secret(source["secretRef"]["name"]).items()}
        for variable in self.container["env"]:
            source = variable.get("valueFrom", {})
            if "fieldRef" in source:
                zone = "topology.kubernetes.io/zone"
                fields = {"metadata.name": self.name, "metadata.namespace": "default",
                          f"metadata.labels['{zone}']": self.labels.get(zone, "")}
                value = fields[source["fieldRef"]["fieldPath"]]
            elif "secretKeyRef" in source:
                value = secret(source["secretKeyRef"]["name"])[source["secretKeyRef"]["key"]].decode()
            else:
                value = expand(variable["value"])
            variables[variable["name"]] = value

        root = self.folder / ".root"
        (root / FOLDER[1:]).mkdir(parents=True, exist_ok=True)
        volumes = {volume["name"]: self.volume(volume) for volume in self.spec["volumes"]}
        mounts = [(path, path, False) for path in ("/usr", "/bin", "/lib", "/lib64", "/etc", "/dev", "/proc") if os.path.exists(path)]
        mounts.append((PROGRAM, "/opt/cluster", True))
        mounts += [(volumes[mount["name"]], mount["mountPath"], mount.get("readOnly")) for mount in self.container["volumeMounts"]]
        script = [f"mount --bind -o X-mount.mkdir,{'ro' if fixed else 'rw'} {source} {root}{path}" for source, path, fixed in mounts]
        user = "--userspec={runAsUser}:{runAsGroup} --groups={fsGroup}".format(**self.user).split()
        arguments = map(expand, self.container.get("command", ENTRY) + self.container.get("args", []))
        script.append(shlex.join(["exec", "chroot", *user, str(root), "env", "-i", "-C", FOLDER,
                                  *(f"{name}={value}" for name, value in variables.items()), *arguments]))
        return "\n".join(script)

    def passes(self, probe):
        port = next(port["containerPort"] for port in self.container["ports"] if port["name"] == probe["httpGet"]["port"])
        connection = http.client.HTTPConnection(self.address, port, timeout=probe["timeoutSeconds"])
        try:
            connection.request("GET", probe["httpGet"]["path"])
            return connection.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()

    def report(self, phase, state):
        container = {"name": self.container["name"], "image": self.container["image"], "imageID": "", "state": state,
                     "ready": self.ready, "restartCount": self.restarts}
        condition = {"type": "Ready", "status": str(self.ready), "lastTransitionTime": now()}
        api(f"pods/{self.name}/status", "PATCH", {"status": {"phase": phase, "conditions": [condition], "containerStatuses": [container]}})

    def supervise(self, process):
        """Probes the container until it ends or its pod is deleted."""
        running = {"running": {"startedAt": now()}}
        self.report("Running", running)
        due = {"startup": 0} if "startupProbe" in self.container else {}
        failures = dict.fromkeys(("startup", "liveness", "readiness"), 0)
        while process.poll() is None and not self.deleted.wait(0.5):
            for volume in self.spec["volumes"]:
                self.volume(volume)
            for kind in [kind for kind, moment in due.items() if moment <= time.monotonic()]:
                probe = self.container[f"{kind}Probe"]
                due[kind] = time.monotonic() + probe["periodSeconds"]
                failures[kind] = 0 if self.passes(probe) else failures[kind] + 1
                passed, failed = failures[kind] == 0, failures[kind] >= probe["failureThreshold"]
                if kind == "readiness":
                    if failed if self.ready else passed:
                        self.ready = passed
                        self.report("Running", running)
                elif failed:
                    print(f"{self.name}: the {kind} probe has failed", flush=True)
                    process.kill()
                elif kind == "startup" and passed:
                    due = {"liveness": 0, "readiness": 0}
        self.ready = False
        if process.poll() is None:
            end = time.monotonic() + self.spec["terminationGracePeriodSeconds"]
            if hook := self.container.get("lifecycle", {}).get("preStop"):
                subprocess.run(["nsenter", f"--target={process.pid}", "--net", "--mount", "--root", *hook["exec"]["command"]], check=True)
            process.terminate()
            if process.wait(end - time.monotonic()) != 0:
                raise RuntimeError(f"{self.name} did not stop cleanly")

    def run(self):
        api(f"pods/{self.name}/binding", "POST", {"metadata": {"name": self.name}, "target": {"name": "machine"}})
        with hosts_lock:
            host = last_host[self.name] = next(host for host in reversed(free_hosts) if host != last_host.get(self.name))
            free_hosts.remove(host)
        self.address = f"2001:db8::1{host}" if self.labels.get("ipv6") == "true" else f"192.0.2.1{host}"
        time.sleep(1)  # The pod's own name resolves before its container starts.
        while True:
            with open(WORK / f"{self.name}.log", "a") as log:
                process = subprocess.Popen(["ip", "netns", "exec", f"host{host}", "sh", "-ec", self.command()], stdout=log, stderr=log)
            (WORK / f"{self.name}.pid").write_text(str(process.pid))
            self.supervise(process)
            if self.spec["restartPolicy"] == "Never" or self.deleted.is_set():
                break
            self.restarts += 1
            self.report("Running", {"waiting": {"reason": "CrashLoopBackOff"}})
            if self.deleted.wait(10):
                break
        self.address = None
        free_hosts.append(host)
        phase, reason = ("Failed", "Error") if process.returncode else ("Succeeded", "Completed")
        self.report(phase, {"terminated": {"exitCode": process.returncode, "reason": reason}})
        self.deleted.wait()
        # Others may remove a pod that has ended, and its successor may already have its name.
        api(f"pods/{self.name}", "DELETE", {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}}, accepted=(404, 409))


def host_names(pods):
    for name, service in objects["services"].items():
        spec = service["spec"]
        for pod in pods:
            address = pod.address
            selected = "selector" in spec and spec["selector"].items() <= pod.labels.items()
            if not (address and selected and (pod.ready or spec.get("publishNotReadyAddresses"))):
                continue
            yield f"{address} {name}\n"
            if pod.spec.get("subdomain") == name:
                yield f"{address} {pod.spec['hostname']}.{name}.default.svc.cluster.local\n"


def fail(failure):
    """An error in one pod's thread ends all service, so that the test cannot pass."""
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def main():
    if os.readlink("/proc/self/ns/net") == os.environ["OUTER_NETWORK"]:
        sys.exit("Not in a namespace of its own")
    threading.excepthook = fail
    pods = {}
    while True:
        # Pods first: whatever a pod refers to is older than the pod.
        listed = api("pods")["items"]
        for kind in ("secrets", "configmaps", "persistentvolumeclaims", "services"):
            selector = "?fieldSelector=type!=helm.sh/release.v1" if kind == "secrets" else ""
            objects[kind] = objects.get(kind, {}) | {item["metadata"]["name"]: item for item in api(kind + selector)["items"]}
        for pod in listed:
            uid = pod["metadata"]["uid"]
            if uid not in pods:
                pods[uid] = Pod(pod)
                pods[uid].start()
            if "deletionTimestamp" in pod["metadata"]:
                pods[uid].deleted.set()
        time.sleep(0.2)
        replace(Path("/etc/hosts"), "".join(["127.0.0.1 localhost\n", *host_names(pods.values())]).encode(), 0o644)
        time.sleep(0.8)


main()
