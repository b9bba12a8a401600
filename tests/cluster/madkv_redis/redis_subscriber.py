"""Subscribes through Debian's client library for Redis: redis_subscriber.py PORT KEY...

For each line of input it expects one `set` of each key, and then says "seen"."""

import sys

import redis

PATIENCE_S = 60


def main():
    """Runs until the input ends."""
    keys = sys.argv[2:]
    listener = redis.Redis(port=int(sys.argv[1]), decode_responses=True).pubsub()
    listener.psubscribe("__keyspace@0__:*")
    assert listener.get_message(timeout=PATIENCE_S)["type"] == "psubscribe"
    print("ready", flush=True)
    for line in sys.stdin:
        messages = [listener.get_message(timeout=PATIENCE_S) for _ in keys]
        told = sorted((message["channel"], message["data"]) for message in messages)
        assert told == sorted((f"__keyspace@0__:{key}", "set") for key in keys), f"round {line} brought {told}"
        print("seen", flush=True)


if __name__ == "__main__":
    main()
