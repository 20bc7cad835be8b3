"""Celery with Redis as its broker and its result backend: celery_tasks.py PORT"""

import os
import sys

import celery
import redis

from steps import PATIENCE, expect, lose_a_node, wait_until, worker

if __name__ == "__main__":
    os.environ["REDIS_URL"] = f"redis://127.0.0.1:{sys.argv[1]}"
URL = os.environ["REDIS_URL"]
app = celery.Celery(broker=URL, backend=URL)
db = redis.from_url(URL)


@app.task(name="square")
def square(number):
    db.rpush("squared", number)
    return number * number


@app.task(name="add_up")
def add_up(numbers):
    return sum(numbers)


@app.task(name="stumble", autoretry_for=[LookupError], default_retry_delay=0.1)
def stumble():
    if (tries := db.incr("tries")) < 3:
        raise LookupError
    return tries


def main():
    with worker("-m", "celery", "--quiet", "--app=celery_tasks", "worker", "--concurrency=2",
                "--without-mingle"):
        results = [square.delay(number) for number in range(60)]
        wait_until(lambda: db.llen("squared") >= 10, "the first tasks")
        lose_a_node()
        results += [square.delay(number) for number in range(60, 89)]
        results.append(square.apply_async([89], countdown=0.3))
        retried = stumble.delay()
        total = celery.chord(square.s(number) for number in range(90, 100))(add_up.s())
        expect([each.get(PATIENCE) for each in results], [number**2 for number in range(90)])
        expect(total.get(PATIENCE), sum(number**2 for number in range(90, 100)))
        expect(retried.get(PATIENCE), 3)
        expect(len(app.control.ping(timeout=PATIENCE, limit=1)), 1)
        expect(sorted(map(int, db.lrange("squared", 0, -1))), list(range(100)))
        wait_until(lambda: db.exists("celery", "unacked", "unacked_index") == 0, "an empty broker")
    print("done")


if __name__ == "__main__":
    main()
