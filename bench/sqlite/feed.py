"""The load of `FEED=on commits`. It gets three ports for the cluster, or one for PostgreSQL. Both consumers only search their bytes."""
import json
import os
import socket
import statistics
import struct
import time
import commits
from commits import TLS, ask, clients, connect, load, pipeline, ports, row_seconds, warm_seconds

ROUNDS, ROWS_PER_TRANSACTION, BACKLOG = 3, 1000, int(os.environ.get("BACKLOG", 1_000_000))
MANY = (f"WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < {ROWS_PER_TRANSACTION}) "
        f"INSERT INTO t(v) SELECT '{'0' * 100}' FROM c")

def await_bytes(stream, wanted):
    tail = b""
    while wanted not in (seen := tail + (part := stream.recv(1 << 20))):
        assert part, seen
        tail = seen[-200:]
    return seen

class Cluster:
    def __init__(self, writer, reader):
        self.client, self.reader = connect(writer), reader
        self.cursor = self.cursor_of_now()

    @staticmethod
    def cursor_of_now():
        """A reading also tells the writer of the slot."""
        with connect(ports[0]) as stream:
            stream.sendall(b"GET /api/feeds/bench?from=now&until=now HTTP/1.0\r\n\r\n")
            lines = stream.makefile().read().splitlines()
        return json.loads(lines[-2])["cursor"]

    def send(self, sql):
        body = pipeline(sql)
        head = f"POST {commits.DATABASE}/v3/pipeline HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n"
        self.client.sendall((head + body).encode())

    def await_commit(self):
        assert b'"error"' not in await_bytes(self.client, b"}\n")

    def follow(self):
        stream = connect(self.reader)
        stream.sendall(f"GET /api/feeds/bench?cursor={self.cursor} HTTP/1.0\r\n\r\n".encode())
        return stream

class Postgres:
    READY = b"Z\0\0\0\5I"

    def __init__(self):
        self.client = self.connect()
        for sql in ("CREATE TABLE t(id bigserial PRIMARY KEY, v text)", "ALTER TABLE t REPLICA IDENTITY FULL",
                    "CREATE PUBLICATION bench FOR TABLE t", "SELECT pg_create_logical_replication_slot('bench', 'pgoutput')"):
            self.send(sql)
            self.await_commit()

    def connect(self, options=b""):
        stream = socket.create_connection(("127.0.0.1", ports[0]))
        if TLS:
            stream.sendall(struct.pack("!II", 8, 80877103))
            assert stream.recv(1) == b"S"
            stream = TLS.wrap_socket(stream, server_hostname="127.0.0.1")
        start = struct.pack("!I", 3 << 16) + b"user\0bench\0database\0postgres\0" + options + b"\0"
        stream.sendall(struct.pack("!I", 4 + len(start)) + start)
        await_bytes(stream, self.READY)
        return stream

    def send(self, sql, stream=None):
        (stream or self.client).sendall(b"Q" + struct.pack("!I", 5 + len(sql)) + sql.encode() + b"\0")

    def await_commit(self):
        assert b"SERROR" not in (reply := await_bytes(self.client, self.READY)), reply

    def follow(self):
        stream = self.connect(b"replication\0database\0options\0-c wal_sender_timeout=0\0")
        self.send("START_REPLICATION SLOT bench LOGICAL 0/0 (proto_version '1', publication_names 'bench')", stream)
        return stream

def delays(store, stream, seconds):
    """From sending a commit until the consumer has its change, in ms."""
    found, end = [], time.monotonic() + seconds
    while (start := time.monotonic()) < end:
        mark = f"<{start}>"
        store.send(f"INSERT INTO t(v) VALUES('{mark}')")
        await_bytes(stream, mark.encode())
        found.append(1000 * (time.monotonic() - start))
        store.await_commit()
    return sorted(found)

def catch_up(name, store):
    """Returns the consumer's stream."""
    for sql in [MANY] * (BACKLOG // ROWS_PER_TRANSACTION) + ["INSERT INTO t(v) VALUES('<last>')"]:
        store.send(sql)
        store.await_commit()
    start, stream = time.monotonic(), store.follow()
    await_bytes(stream, b"<last>")
    print(f"| {name} | changes/s of a consumer that is {BACKLOG} behind | {BACKLOG / (time.monotonic() - start):.0f} |", flush=True)
    return stream

def follow(name, store):
    with catch_up(name, store) as stream:
        delays(store, stream, warm_seconds / 3)
        found = delays(store, stream, row_seconds)
    median, slow = statistics.median(found), found[len(found) * 99 // 100]
    print(f"| {name} | ms from a commit to its consumer: median, p99 | {median:.2f}, {slow:.2f} |", flush=True)

def rate_of(database, count, seconds):
    commits.DATABASE = f"/api/sqlite/{database}"
    return float(load([commits.find_writer()], seconds, count).split()[0])

def measure_cluster():
    for database in "plain", "bench":
        commits.DATABASE = f"/api/sqlite/{database}"
        commits.create()
    ask("POST", root="/api/slots/bench?kind=sqlite&source=bench")
    Cluster.cursor_of_now()
    for database in "plain", "bench":
        rate_of(database, clients, warm_seconds / 2)
    for count in 1, clients:
        rounds = [[rate_of(database, count, row_seconds / 2) for database in ("plain", "bench")] for _ in range(ROUNDS)]
        plain, followed = map(statistics.median, zip(*rounds))
        print(f"| Cluster | commits/s of {count} clients: without a slot, with one | {plain:.0f}, {followed:.0f} |", flush=True)
    writer = commits.find_writer()
    follow("Cluster, read at the writer", Cluster(writer, writer))
    follow("Cluster, read at another node", Cluster(writer, next(port for port in ports if port != writer)))

if len(ports) == 1:
    follow("PostgreSQL", Postgres())
else:
    measure_cluster()
