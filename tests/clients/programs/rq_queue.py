"""RQ with two workers: rq_queue.py PORT"""

import datetime
import sys

import redis
import rq

from steps import expect, lose_a_node, wait_until, worker


def square(number):
    rq.get_current_job().connection.rpush("squared", number)
    return number * number


def stumble():
    if (tries := rq.get_current_job().connection.incr("tries")) < 2:
        raise LookupError("this failure is planned")
    return tries


def main():
    url = f"redis://127.0.0.1:{sys.argv[1]}"
    db = redis.from_url(url)
    queue = rq.Queue(connection=db)
    command = ("-m", "rq.cli", "worker", "--quiet", "--with-scheduler", "--url", url)
    jobs = [queue.enqueue("rq_queue.square", number) for number in range(30)]
    with worker(*command), worker(*command):
        wait_until(lambda: db.llen("squared") >= 5, "the first jobs")
        lose_a_node()
        jobs.append(queue.enqueue_in(datetime.timedelta(seconds=0.3), "rq_queue.square", 30))
        jobs.append(queue.enqueue("rq_queue.square", 31, depends_on=jobs[30]))
        jobs += [queue.enqueue("rq_queue.square", number) for number in range(32, 50)]
        jobs.append(queue.enqueue("rq_queue.stumble", retry=rq.Retry(max=1)))
        wait_until(lambda: len(queue.finished_job_registry) == len(jobs), "all jobs")
        expect([job.return_value() for job in jobs], [number**2 for number in range(50)] + [2])
        order = list(map(int, db.lrange("squared", 0, -1)))
        expect(sorted(order), list(range(50)))
        assert order.index(30) < order.index(31), order
        expect((len(queue), len(queue.failed_job_registry), rq.Worker.count(db)), (0, 0, 2))
    print("done")


if __name__ == "__main__":
    main()
