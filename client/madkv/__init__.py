"""MadKV's client for Python, over libmadkv.so.

    with madkv.Client("127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668") as kv:
        kv.put("session/7", "ann", ttl=30)
        kv.get("session/7")                     # b"ann"
        kv.incr("visits")                       # 1
        with kv.lock("nightly-job") as lock:    # renewed while it is held; lock.token fences
            ...
        with kv.lease(ttl=10) as lease:         # its keys live as long as this process
            lease.put("workers/web-3", "web-3:8000")
        kv.transact(move_money)                 # reads, then writes; runs again after a conflict

    async with madkv.AsyncClient("127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668") as kv:
        async for event in kv.watch(prefix="config/"):
            ...

Calls wait until they have an answer, however many replicas die meanwhile, unless the client was made with a
timeout. Keys and values are bytes, or text, which is sent as UTF-8; what comes back is bytes. A TTL is seconds or a
timedelta; None and 0 mean no expiry.

Threads and greenlets may share a Client: none waits for another one's call. A process may fork at any moment, and the
child may go on with its clients.
"""

from ._arguments import CALLS_MAX, CHECK_MAX, KEEP_TTL, LOCK_TTL, TRANSACTION_MAX
from ._async_client import AsyncClient
from ._check import Check
from ._client import Client
from ._lease import AsyncLease, Lease
from ._library import version
from ._lock import AsyncLock, Lock
from ._mirror import Mirror
from ._results import Action, Checked, End, Error, Event, Item, Kind, LeaseLost, LockLost, Outcome, Reason, Result
from ._session import tell
from ._transaction import AsyncTransaction, Transaction
from ._watch import AsyncWatch, Watch

__all__ = ["Action", "AsyncClient", "AsyncLease", "AsyncLock", "AsyncTransaction", "AsyncWatch", "CALLS_MAX",
           "CHECK_MAX", "Check", "Checked", "Client", "End", "Error", "Event", "Item", "KEEP_TTL", "Kind", "LOCK_TTL",
           "Lease", "LeaseLost", "Lock", "LockLost", "Mirror", "Outcome", "Reason", "Result", "TRANSACTION_MAX",
           "Transaction", "Watch", "tell", "version"]

# Tracebacks and pickles name the package, not its inner modules.
for _name in __all__:
    if isinstance(globals()[_name], type):
        globals()[_name].__module__ = __name__
