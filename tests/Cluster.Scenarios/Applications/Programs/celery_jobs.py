"""This process sends tasks through the writer's node. It starts a worker that uses the reader's node."""
import os
import subprocess
import sys
import threading
import time

from celery import Celery, chord
from redis import RedisError

from scenario import expect, report, serve, url_of, value_of

url = url_of(sys.argv[1] if __name__ == "__main__" else os.environ["WORKER_PORT"])
app = Celery("celery_jobs", broker=url, backend=url)
app.conf.update(task_acks_late=True, worker_prefetch_multiplier=1, result_backend_always_retry=True, broker_channel_error_retry=True)
app.conf.broker_transport_options = {"visibility_timeout": 30, "unacked_mutex_expire": 10}


@app.task(name="run", bind=True)
def run(task, item):
    if item % 7 == 0 and task.request.retries == 0:
        raise task.retry(countdown=0.2)
    report("delivered", item)
    return value_of(item)


@app.task(name="total")
def total(numbers):
    return sum(numbers)


def put(item):
    run.apply_async([item], task_id=value_of(item), countdown=1 if item % 5 == 0 else None)


def tour(number):
    parts = [total.s([number, part]) for part in range(3)]
    expect("the result of a chord", 3 * number + 3, chord(parts)(total.s()).get(timeout=30))
    if not app.control.ping(timeout=10, limit=1):
        raise TimeoutError("no worker answers")


def restore_held_tasks():
    """A worker that loses its connection leaves its tasks unacknowledged. By itself, Celery looks for them only every 100 s."""
    qos = app.connection_for_write().default_channel.qos
    while True:
        time.sleep(2)
        try:
            qos.restore_visible(num=100, interval=1)
        except RedisError as error:
            print(f"restoring has failed: {error}", file=sys.stderr)


if __name__ == "__main__":
    threading.Thread(target=restore_held_tasks, daemon=True).start()
    worker = subprocess.Popen(
        [sys.executable, "-m", "celery", "--quiet", "--app", "celery_jobs", "worker", "--concurrency", "2", "--hostname", "worker@test"],
        cwd=os.path.dirname(__file__), env={**os.environ, "WORKER_PORT": sys.argv[2]}, stdin=subprocess.DEVNULL)
    serve(put=put, get=lambda item: app.AsyncResult(value_of(item)).get(timeout=1), tour=tour)
    worker.kill()
