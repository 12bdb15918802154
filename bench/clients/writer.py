"""Like Writer.cs, with redis-py. Its arguments are the Sentinels' hosts, or that of a load balancer."""
import itertools
import os
import select
import sys

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

once = Retry(NoBackoff(), 0)
hosts = sys.argv[1:]
tls = {"ssl": True, "ssl_ca_certs": os.environ["BENCH_AUTHORITY"]} if "BENCH_AUTHORITY" in os.environ else {}
sentinel = redis.Sentinel([(host, 26379) for host in hosts], sentinel_kwargs={"socket_timeout": 1, "retry": once, **tls})
options = {"socket_timeout": 2, "retry": once, **tls}
master = sentinel.master_for("mymaster", **options) if len(hosts) > 1 else redis.Redis(hosts[0], 7379, **options)
acknowledged: set[int] = set()
for number in itertools.count(1):
    try:
        master.rpush("redis-py", number)
        acknowledged.add(number)
        print("redis-py ok", flush=True)
    except redis.RedisError as error:
        print("redis-py failed", error, flush=True)
    if select.select([sys.stdin], [], [], 0.02)[0]:
        break
stored = [int(number) for number in master.lrange("redis-py", 0, -1)]
print("redis-py doubled", len(stored) - len(set(stored)), flush=True)
print("redis-py lost", len(acknowledged - set(stored)), flush=True)
