"""Runs jobs side by side, as many as fit into a number of cores."""

import concurrent.futures
import dataclasses
import threading
from collections.abc import Callable
from typing import Any


@dataclasses.dataclass(eq=False)
class Job:
    work: Callable[[], Any]
    seconds: float  # expected; long jobs begin first, so that no core waits at the end
    # Returns how many cores the job uses on average. This is a function, because the estimate
    # changes as the runner learns how fast the machine is.
    cores: Callable[[], float] = lambda: 1
    is_alone: bool = False  # no other job of its lane may run beside it
    future: concurrent.futures.Future = dataclasses.field(default_factory=concurrent.futures.Future)


def next_job(waiting: list[Job], running: list[Job], cores: float, most: int) -> Job | None:
    """Returns the job that may begin now. A job that runs alone takes the next moment at which
    nothing runs, and until then it holds no other job back."""
    if len(running) >= most or sum(job.cores() for job in running) >= cores or \
            any(job.is_alone for job in running):
        return None
    return max((job for job in waiting if not (running and job.is_alone)),
               key=lambda job: (job.is_alone, job.seconds), default=None)


class Lane:
    """At most `most` jobs run at once."""

    def __init__(self, cores: float, most: int) -> None:
        self.cores = cores
        self.most = most
        self.lock = threading.Lock()
        self.waiting: list[Job] = []
        self.running: list[Job] = []
        self.futures: list[concurrent.futures.Future] = []

    def add(self, jobs: list[Job]) -> list[concurrent.futures.Future]:
        futures = [job.future for job in jobs]
        with self.lock:
            self.waiting += jobs
            self.futures += futures
            self.begin_jobs()
        return futures

    def wait(self) -> None:
        """Waits for all jobs, and raises the first exception among them."""
        for future in self.futures:
            future.result()

    def drop_waiting(self) -> None:
        with self.lock:
            for job in self.waiting:
                job.future.cancel()
                job.future.set_running_or_notify_cancel()
            self.waiting = []

    def begin_jobs(self) -> None:
        while job := next_job(self.waiting, self.running, self.cores, self.most):
            self.waiting.remove(job)
            try:
                threading.Thread(target=self.run, args=(job,)).start()
                self.running.append(job)
            except RuntimeError as error:  # the system has no thread left; wait() raises it
                job.future.set_exception(error)

    def run(self, job: Job) -> None:
        try:
            job.future.set_result(job.work())
        except BaseException as error:  # wait() raises it
            job.future.set_exception(error)
        with self.lock:
            self.running.remove(job)
            self.begin_jobs()
