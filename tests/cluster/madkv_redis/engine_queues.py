"""Queues for Python; the command line is that of engine_queues.js."""

import asyncio
import importlib
import os
import sys

PROGRAM, TASK, PORT = sys.argv[1:4]
URL = f"redis://127.0.0.1:{PORT}/0"
NUMBERS = range(*map(int, sys.argv[4:6]))


def show(number):
    """The job. Celery takes sys.stdout for its log."""
    os.write(1, b"%d\n" % number)


def celery():
    """With the engine as broker and for results."""
    app = importlib.import_module("celery").Celery("jobs", broker=URL, backend=URL)
    job = app.task(name="job")(show)
    if TASK == "work":
        app.worker_main(["--quiet", "worker", "--pool", "solo", "--without-mingle", "--without-gossip"])
    for number in NUMBERS:
        job.delay(number)


def redis_queue():
    """RQ."""
    library = importlib.import_module("rq")
    queue = library.Queue(connection=importlib.import_module("redis").from_url(URL))
    if TASK == "work":
        library.SimpleWorker([queue], connection=queue.connection).work(logging_level="ERROR")
    for number in NUMBERS:
        queue.enqueue("os.write", 1, b"%d\n" % number)


async def channels():
    """The channel layer of Django Channels."""
    layer = importlib.import_module("channels_redis.core").RedisChannelLayer([URL], expiry=600)
    while TASK == "work":
        show((await layer.receive("jobs"))["number"])
    for number in NUMBERS:
        await layer.send("jobs", {"type": "job", "number": number})


{"celery": celery, "rq": redis_queue, "channels_redis": lambda: asyncio.run(channels())}[PROGRAM]()
