"""Sends jobs to the worker. The argument is the name of a function."""

import os
import signal
import sys
import time
from datetime import timedelta

from redis import Redis
from redis.backoff import ExponentialBackoff
from redis.retry import Retry as Retrying
from rq import Queue, Retry
from rq.results import Result
from rq.scheduler import RQScheduler

import jobs

# The default of socket_timeout is shorter than the time that a job can take. By default, an address
# gives a connection without retries.
connection = Redis.from_url(
    os.environ["RQ_REDIS_URL"], socket_timeout=310, retry=Retrying(ExponentialBackoff(), 10)
)
low, high = (Queue(name, connection=connection) for name in ("low", "high"))


def result_of(job):
    while True:
        result = job.latest_result(timeout=120)
        assert result is not None, f"job {job.id} has no result and the status {job.get_status()}"
        if result.type is Result.Type.SUCCESSFUL:
            return result.return_value
        assert result.type is Result.Type.RETRIED, result.exc_string
        time.sleep(0.1)


def priorities():
    """The worker starts after these jobs were sent."""
    sent = [queue.enqueue(jobs.append, "order", queue.name) for queue in (low, high, low, high)]
    print("sent", flush=True)
    for job in sent:
        result_of(job)
    order = connection.lrange("order", 0, -1)
    assert order == [b"high", b"high", b"low", b"low"], order


def backlog():
    """RQ moves 1,000 due jobs in one transaction, and has no setting for fewer."""
    queue = Queue("backlog", connection=connection)
    for number in range(1000):
        queue.enqueue_in(timedelta(seconds=-5), jobs.double, number, retry=Retry(max=1))
    scheduler = RQScheduler([queue], connection=connection)
    scheduler.acquire_locks()
    scheduler.enqueue_scheduled_jobs()
    queue.enqueue_many([Queue.prepare_data(jobs.double, (number,)) for number in range(1000)])
    assert queue.count == 2000, queue.count


def send(number):
    """Some jobs are delayed, and some fail once."""
    retry = Retry(max=1, interval=1)
    if number % 7 == 0:
        return high.enqueue_in(timedelta(seconds=1), jobs.double, number, retry=retry)
    return low.enqueue(jobs.double, number, retry=retry)


def check(sent):
    for number, job in enumerate(sent):
        assert result_of(job) == 2 * number


def continuously():
    """Sends jobs until SIGUSR1, some of them delayed. Then checks the result of each job."""
    is_over = []
    signal.signal(signal.SIGUSR1, lambda *_: is_over.append(True))
    sent = []
    while not is_over:
        number = len(sent)
        sent.append(send(number))
        if number % 20 == 19:
            # The worker is slower than this loop, so this limits the number of waiting jobs.
            assert result_of(sent[number]) == 2 * number
            print(f"{number + 1} jobs", flush=True)
    check(sent)
    print(f"all {len(sent)} jobs have the right result")


def interrupted():
    """Sends jobs before the worker runs, and while it waits for jobs. SIGUSR1 ends each part."""
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})
    sent = []
    while not signal.sigtimedwait({signal.SIGUSR1}, 0.1):
        sent.append(send(len(sent)))
        print(f"{len(sent)} jobs", flush=True)
    check(sent)
    print("idle", flush=True)
    signal.sigwait({signal.SIGUSR1})
    # RQ's scheduler ends with its connection, and a worker starts another one only minutes later. So these
    # jobs have no delays.
    for number in range(len(sent), len(sent) + 20):
        sent.append(low.enqueue(jobs.double, number, retry=Retry(max=1)))
    check(sent)
    print(f"all {len(sent)} jobs have the right result")


globals()[sys.argv[1]]()
