"""Threads share one client of redis-py, and send pipelines and transactions: python busy_pipelines.py PORT"""
import sys
import threading

import redis

from scenario import expect, report, serve

client = redis.Redis(host="127.0.0.1", port=int(sys.argv[1]), decode_responses=True)
ending = threading.Event()
rounds = [0] * 4


def work(caller):
    counter, queue, fields = (f"redis-py:{caller}:{name}" for name in ("counter", "queue", "fields"))
    client.set(counter, 0)
    client.hset(fields, "field", "value")
    while not ending.wait(0.01):
        count = rounds[caller]
        pipeline = client.pipeline(transaction=count % 4 == 0)
        pipeline.get(counter).incr(counter).hgetall(fields).hsetnx(fields, "field", "other")
        pipeline.rpush(queue, count).lrange(queue, 0, -1).lpop(queue).llen(queue)
        expected = [str(count), count + 1, {"field": "value"}, 0, 1, [str(count)], str(count), 0]
        try:
            expect(f"pipeline {count}", expected, pipeline.execute())
        except redis.RedisError as failure:
            report("wrong", f"pipeline {count}: {failure}")
        rounds[caller] += 1


def finish(_):
    ending.set()
    for thread in threads:
        thread.join()
    return sum(rounds)


threads = [threading.Thread(target=work, args=(caller,), daemon=True) for caller in range(len(rounds))]
for thread in threads:
    thread.start()
serve(count=lambda _: sum(rounds), finish=finish)
