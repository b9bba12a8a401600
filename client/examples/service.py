#!/usr/bin/env python3
"""Service discovery with an elected scheduler: service.py 127.0.0.1:3666,... NAME, once for each worker"""

import sys
import threading

import madkv

if len(sys.argv) != 3 or sys.argv[1].startswith("-"):
    print("usage: service.py ADDRESS,... NAME", file=sys.stderr)
    sys.exit(2)
kv, name = madkv.Client(sys.argv[1]), sys.argv[2]


def schedule() -> None:
    """Each worker is a candidate. The elected one keeps the key `plan` equal to the list of workers."""
    while True:
        try:
            with kv.lock("scheduler", ttl=5, holder=name) as lock, kv.mirror(prefix="workers/") as workers:
                while not lock.wait_lost(0.2):
                    if (plan := b" ".join(sorted(workers.values()))) != kv.get("plan"):
                        kv.check(madkv.Check().holds(lock).put("plan", plan))
        except madkv.Error as error:
            print(error, file=sys.stderr)


threading.Thread(target=schedule, daemon=True).start()
while True:
    try:
        with kv.lease(ttl=5) as lease:
            lease.put("workers/" + name, name)
            lease.wait_lost()  # after a long outage the worker registers again
    except madkv.Error as lost:
        print(lost, file=sys.stderr)
