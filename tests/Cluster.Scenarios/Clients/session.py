"""The Python side of ScriptedClient: python3 session.py plain|cluster|sentinel PORT..."""
import json
import sys

import redis
from redis.cluster import ClusterNode, RedisCluster

ports = [int(port) for port in sys.argv[2:]]
is_cluster = sys.argv[1] == "cluster"
targets = {"target_nodes": RedisCluster.PRIMARIES} if is_cluster else {}


def connect():
    if sys.argv[1] == "sentinel":
        return redis.Sentinel([("127.0.0.1", port) for port in ports]).master_for("mymaster", decode_responses=True)
    if not is_cluster:
        return redis.Redis("127.0.0.1", ports[0], decode_responses=True)
    nodes = [ClusterNode("127.0.0.1", port) for port in ports]
    return RedisCluster(startup_nodes=nodes, client_name="session:per-node", decode_responses=True)


client = connect()


def write(key):
    global client
    try:
        client = client or connect()
        return "OK" if client.set(key, key) else "not set"
    except redis.RedisError as error:
        return type(error).__name__
    except redis.exceptions.RedisClusterException as error:
        # redis-py 4.3 cannot refresh its slot map once the first node of that map has failed.
        client = None
        return f"{type(error).__name__}: {str(error)[-50:]}"


for line in sys.stdin:
    keys = json.loads(line)
    answer = [write(key) for key in keys] if keys else [str(client.dbsize(**targets)), *client.scan_iter()]
    print(json.dumps(answer), flush=True)
