"""The load of `commits`. It uses bare sockets, so that it leaves the processors to the servers, as pgbench does."""
import json
import os
import selectors
import socket
import ssl
import sys
import time
from http.client import HTTPConnection

clients, warm_seconds, row_seconds, *ports = map(int, sys.argv[1:])
DATABASE = "/api/sqlite/bench"
TLS = ssl.create_default_context() if os.environ.get("TLS") == "on" else None

def connect(port):
    plain = socket.create_connection(("127.0.0.1", port))
    return TLS.wrap_socket(plain, server_hostname="127.0.0.1") if TLS else plain

def ask(method, path="", body=None, root=None):
    connection = HTTPConnection("127.0.0.1", ports[0])
    connection.sock = connect(ports[0])
    connection.request(method, (root or DATABASE) + path, body)
    reply = connection.getresponse()
    if method == "PUT" and reply.status == 503:
        time.sleep(1)
        return ask(method)
    assert reply.status < 300, reply.read()
    return json.load(reply)

def pipeline(sql, *args):
    return json.dumps({"requests": [{"type": "execute", "stmt": {"sql": sql, "args": args}}, {"type": "close"}]})

def state():
    reply = ask("POST", "/v3/pipeline", pipeline("SELECT count(*) FROM t"))
    return int(reply["results"][0]["response"]["result"]["rows"][0][0]["value"]), reply["txid"]

def load(targets, seconds, clients=clients):
    body = pipeline("INSERT INTO t(v) VALUES(?)", {"type": "text", "value": "0" * 100})
    request = f"POST {DATABASE}/v3/pipeline HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
    (rows_before, txid_before), selector, commits = state(), selectors.DefaultSelector(), 0
    for i in range(clients):
        client = connect(targets[i % len(targets)])
        selector.register(client, selectors.EVENT_READ)
    start = time.monotonic()
    for key in selector.get_map().values():
        key.fileobj.sendall(request)
    while selector.get_map():
        for (client, *_), _ in selector.select():
            reply = b""
            while not reply.endswith(b"}\n"):
                reply += (part := client.recv(4096))
                assert part and reply.startswith(b"HTTP/1.1 200"), reply
            commits += 1
            if time.monotonic() < start + seconds:
                client.sendall(request)
            else:
                selector.unregister(client).fileobj.close()
    rate = commits / (time.monotonic() - start)
    rows, txid = state()
    assert rows - rows_before == commits, f"{commits} replies, but {rows - rows_before} rows"
    return f"{rate:.0f} | {1000 * clients / rate:.1f} | {commits / (txid - txid_before):.1f}"

def create():
    ask("PUT")
    ask("POST", "/v3/pipeline", pipeline("CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT)"))

def find_writer():
    return int(ask("GET")["writerHttp"].rpartition(":")[2])

if __name__ == "__main__":
    create()
    load(ports, warm_seconds)
    print(f"| Cluster, at the writer | {load([find_writer()], row_seconds)} |")
    print(f"| Cluster, at all three nodes | {load(ports, row_seconds)} |")
