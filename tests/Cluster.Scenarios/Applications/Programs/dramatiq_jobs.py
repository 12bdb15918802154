"""Sends Dramatiq's messages through the writer's node. A worker in the same process uses the reader's node."""
import logging
import sys
import threading

import dramatiq
from dramatiq.brokers.redis import RedisBroker

from scenario import expect, report, serve, url_of

logging.basicConfig(level=logging.ERROR)
namespace, writer_port, reader_port = sys.argv[1:4]
failed, broken = set(), threading.Event()


def run(item):
    if item % 7 == 6 and item not in failed:
        failed.add(item)
        raise dramatiq.Retry(delay=100)
    report("delivered", item)


def connect(port):
    # By default, the messages of a worker that is gone return after a minute, and only one command in a thousand looks for them.
    broker = RedisBroker(url=url_of(port), namespace=namespace, heartbeat_timeout=30_000, maintenance_chance=100_000)
    return dramatiq.actor(run, broker=broker)


def start_worker():
    started = dramatiq.Worker(connect(reader_port).broker, worker_threads=2)
    started.start()
    return started


def put(item):
    actor.send_with_options(args=(item,), delay=1000 if item % 5 == 4 else None)


def note_break(record):
    report("error", record.exc_info[1] if record.exc_info else record.getMessage())
    if "connection error" in record.getMessage():
        broken.set()
    return False


def tour(_):
    global worker
    if broken.is_set():
        # A message whose reply was lost belongs to its worker for as long as that lives.
        worker.stop()
        broken.clear()
        worker = start_worker()
    expect("dead messages", 0, actor.broker.client.zcard(f"{namespace}:default.XQ"))


logging.root.handlers[0].addFilter(note_break)
actor, worker = connect(writer_port), start_worker()
serve(put=put, tour=tour)
