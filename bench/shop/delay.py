"""`delay.py MICROSECONDS` delays each packet to 127.0.0.1 in a new network namespace. Unlike netem it needs only TUN from the kernel."""
import collections
import fcntl
import os
import select
import struct
import subprocess
import sys
import time

TUNSETIFF, TUN_WITHOUT_HEADER = 0x400454CA, 0x1001

if subprocess.check_output(["ip", "-o", "link", "show", "up"]):
    sys.exit("not in a new network namespace")
delay = int(sys.argv[1]) / 1e6
device = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"delay", TUN_WITHOUT_HEADER))
for name in ["all", "delay"]:
    for key, value in [("route_localnet", "1"), ("accept_local", "1"), ("rp_filter", "0")]:
        with open(f"/proc/sys/net/ipv4/conf/{name}/{key}", "w") as setting:
            setting.write(value)

# A packet that a process sends takes the device. When it comes back from there, it is delivered.
for command in [
    "link set lo up", "link set delay up mtu 65000 txqueuelen 10000", "route add 127.0.0.1 dev delay src 127.0.0.1 table 100",
    "rule add pref 10 iif lo lookup 100", "rule add pref 20 lookup local", "rule del pref 0",
]:
    subprocess.check_call(["ip", *command.split()])
print("ready", flush=True)

queue = collections.deque()
while True:
    if select.select([device], [], [], max(0, queue[0][0] - time.monotonic()) if queue else None)[0]:
        packet = os.read(device, 65536)
        queue.append((time.monotonic() + delay, packet))
    while queue and queue[0][0] <= time.monotonic():
        os.write(device, queue.popleft()[1])
