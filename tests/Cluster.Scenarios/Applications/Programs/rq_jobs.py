"""This process enqueues jobs through the writer's node. It starts a worker that uses the reader's node."""
import os
import subprocess
import sys

from redis import Redis
from rq import Queue

from scenario import expect, report, serve, url_of, value_of


def run(item):
    report("delivered", item)
    return value_of(item)


def put(item):
    queue.enqueue("rq_jobs.run", item, job_id=value_of(item))


def tour(number):
    first = queue.enqueue(abs, -1)
    second = queue.enqueue(abs, -number, depends_on=first)
    expect("the result of a dependent job", number, second.latest_result(timeout=30).return_value)
    expect("failed jobs", 0, queue.failed_job_registry.count)


if __name__ == "__main__":
    queue = Queue(connection=Redis.from_url(url_of(sys.argv[1])))
    worker = subprocess.Popen(
        [sys.executable, "-m", "rq.cli", "worker", "--quiet", "--worker-class", "rq.worker.SimpleWorker", "--url", url_of(sys.argv[2])],
        cwd=os.path.dirname(__file__), stdin=subprocess.DEVNULL)
    serve(put=put, get=lambda item: queue.fetch_job(value_of(item)).latest_result().return_value, tour=tour)
    worker.kill()
