"""libmadkv.so through ctypes: its structures and functions."""

import ctypes
import os


class RawBytes(ctypes.Structure):
    """struct madkv_bytes"""

    _fields_ = [("data", ctypes.c_void_p), ("size", ctypes.c_size_t)]

    @staticmethod
    def pointing_to(given: bytes) -> "RawBytes":
        """The caller keeps the bytes alive."""
        return RawBytes(ctypes.cast(ctypes.c_char_p(given), ctypes.c_void_p), len(given))

    def copy(self) -> bytes:
        """What it points to is good until the next call only."""
        return ctypes.string_at(self.data, self.size) if self.size else b""


RawNotice = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_char_p)


class RawOptions(ctypes.Structure):
    """struct madkv_options"""

    _fields_ = [("manager_addrs", ctypes.c_char_p), ("server_addrs", ctypes.c_char_p), ("timeout_ms", ctypes.c_int64),
                ("notice", RawNotice), ("notice_argument", ctypes.c_void_p), ("watch", ctypes.c_bool),
                ("watched", ctypes.c_int)]


class RawRange(ctypes.Structure):
    """struct madkv_range"""

    _fields_ = [("from", ctypes.c_char_p), ("from_size", ctypes.c_size_t), ("to", ctypes.c_char_p),
                ("to_size", ctypes.c_size_t), ("prefix", ctypes.c_char_p), ("prefix_size", ctypes.c_size_t),
                ("after", ctypes.c_char_p), ("after_size", ctypes.c_size_t), ("limit", ctypes.c_uint64),
                ("keys_only", ctypes.c_bool), ("one_page", ctypes.c_bool)]


class RawChecked(ctypes.Structure):
    """struct madkv_checked"""

    _fields_ = [("end", ctypes.c_int), ("which", ctypes.c_size_t)]


class RawResult(ctypes.Structure):
    """struct madkv_result"""

    _fields_ = [("call", ctypes.c_uint64), ("op", ctypes.c_int), ("outcome", ctypes.c_int), ("found", ctypes.c_bool),
                ("value", RawBytes), ("checked", RawChecked)]


class RawGuard(ctypes.Structure):
    """struct madkv_guard"""

    _fields_ = [("kind", ctypes.c_int), ("key", ctypes.c_char_p), ("key_size", ctypes.c_size_t),
                ("version", ctypes.c_uint64), ("value", ctypes.c_char_p), ("value_size", ctypes.c_size_t)]


class RawEffect(ctypes.Structure):
    """struct madkv_effect"""

    _fields_ = [("kind", ctypes.c_int), ("key", ctypes.c_char_p), ("key_size", ctypes.c_size_t),
                ("value", ctypes.c_char_p), ("value_size", ctypes.c_size_t), ("amount", ctypes.c_int64),
                ("life_ms", ctypes.c_uint64)]


class RawPage(ctypes.Structure):
    """struct madkv_page"""

    _fields_ = [("rest", RawBytes), ("ends_early", ctypes.c_bool)]


class RawKey(ctypes.Structure):
    """struct madkv_bytes, as an argument"""

    _fields_ = [("data", ctypes.c_char_p), ("size", ctypes.c_size_t)]


class RawTxState(ctypes.Structure):
    """struct madkv_tx_state"""

    _fields_ = [("pairs", RawPage), ("problem", ctypes.c_char_p), ("which", ctypes.c_size_t), ("key", RawBytes),
                ("cause", RawBytes), ("notice", ctypes.c_char_p), ("pause_us", ctypes.c_int64), ("request", RawBytes),
                ("keys", ctypes.POINTER(RawBytes)), ("key_count", ctypes.c_size_t), ("writes", ctypes.c_bool),
                ("may_wait", ctypes.c_bool)]


class RawItem(ctypes.Structure):
    """struct madkv_item"""

    _fields_ = [("found", ctypes.c_bool), ("version", ctypes.c_uint64), ("life_ms", ctypes.c_uint64),
                ("has_value", ctypes.c_bool), ("value", RawBytes)]


class RawWatching(ctypes.Structure):
    """struct madkv_watching"""

    _fields_ = [("key", ctypes.c_char_p), ("key_size", ctypes.c_size_t), ("prefix", ctypes.c_char_p),
                ("prefix_size", ctypes.c_size_t), ("place", ctypes.c_char_p), ("keys_only", ctypes.c_bool),
                ("from_now", ctypes.c_bool)]


class RawEvent(ctypes.Structure):
    """struct madkv_event"""

    _fields_ = [("kind", ctypes.c_int), ("key", RawBytes), ("value", RawBytes), ("version", ctypes.c_uint64),
                ("life_ms", ctypes.c_uint64), ("continues", ctypes.c_bool)]


class RawLeasing(ctypes.Structure):
    """struct madkv_leasing"""

    _fields_ = [("key", ctypes.c_char_p), ("key_size", ctypes.c_size_t), ("value", ctypes.c_char_p),
                ("value_size", ctypes.c_size_t), ("ttl_ms", ctypes.c_uint64), ("is_lock", ctypes.c_bool),
                ("has_limit", ctypes.c_bool), ("wait_ms", ctypes.c_int64)]


class RawLeaseStatus(ctypes.Structure):
    """struct madkv_lease_status"""

    _fields_ = [("state", ctypes.c_int), ("outcome", ctypes.c_int), ("valid_ms", ctypes.c_int64),
                ("token", ctypes.c_uint64), ("value", RawBytes), ("is_written", ctypes.c_bool),
                ("was_held", ctypes.c_bool)]


class RawLeaseView(ctypes.Structure):
    """struct madkv_lease_view"""

    _fields_ = [("valid_until_us", ctypes.c_int64), ("version", ctypes.c_uint64), ("is_dropped", ctypes.c_bool)]


def _open_library() -> ctypes.CDLL:
    """A wheel has its own beside this file; else the system finds it."""
    name = "libmadkv.so.0"
    own = os.path.join(os.path.dirname(os.path.abspath(__file__)), name)
    is_own = os.path.exists(own)
    try:
        return ctypes.CDLL(own if is_own else name)
    except OSError as error:
        remedy = ("install the system's libsodium and libxxhash" if is_own else
                  "install madkv with pip or apt, or name the library's directory in LD_LIBRARY_PATH")
        raise OSError(f"madkv cannot load its library ({error}); {remedy}") from None


def _load() -> ctypes.CDLL:
    library = _open_library()
    handle, size, number = ctypes.c_void_p, ctypes.c_size_t, ctypes.c_uint64
    pointer = ctypes.POINTER
    for name, result, arguments in (
            ("open", ctypes.c_int, [pointer(RawOptions), pointer(handle), pointer(ctypes.c_char_p)]),
            ("close", None, [pointer(handle)]),
            ("expect_cluster", ctypes.c_int, [handle, ctypes.c_char_p]),
            ("use_key", ctypes.c_int, [handle, ctypes.c_char_p]),
            ("start", ctypes.c_int, [handle, ctypes.c_int, ctypes.c_char_p, size, ctypes.c_char_p, size,
                                     pointer(ctypes.c_uint64)]),
            ("start_check", ctypes.c_int, [handle, pointer(RawGuard), size, pointer(RawEffect), size,
                                           pointer(ctypes.c_uint64)]),
            ("start_optional_check", ctypes.c_int, [handle, pointer(RawGuard), size, pointer(RawEffect), size,
                                                    pointer(ctypes.c_uint64)]),
            ("wait", ctypes.c_int, [handle, ctypes.c_int64, pointer(RawResult)]),
            ("next_item", ctypes.c_bool, [handle, pointer(RawItem)]),
            ("next", ctypes.c_bool, [handle, pointer(RawBytes), pointer(RawBytes)]),
            ("in_flight", size, [handle]),
            ("more", ctypes.c_bool, [handle]),
            ("descriptor", ctypes.c_int, [handle]),
            ("problem", ctypes.c_char_p, [handle]),
            ("reason", ctypes.c_int, [handle]),
            ("clone", ctypes.c_int, [handle, pointer(RawOptions), pointer(handle)]),
            ("set_timeout", ctypes.c_int, [handle, ctypes.c_int64]),
            ("set_ordered", None, [handle, ctypes.c_bool]),
            ("set_queue", ctypes.c_int, [handle, size]),
            ("set_timeout_from_turn", None, [handle, ctypes.c_bool]),
            ("cancel", ctypes.c_int, [handle, number]),
            ("partition", ctypes.c_int, [handle, ctypes.c_char_p, size]),
            ("start_scan", ctypes.c_int, [handle, pointer(RawRange), pointer(number)]),
            ("start_scan_reverse", ctypes.c_int, [handle, pointer(RawRange), pointer(number)]),
            ("start_request", ctypes.c_int, [handle, ctypes.c_char_p, size, pointer(number)]),
            ("tx_open", handle, [ctypes.c_int64]),
            ("tx_close", None, [pointer(handle)]),
            ("tx_state", pointer(RawTxState), [handle]),
            ("tx_begin", ctypes.c_int, [handle]),
            ("tx_commit", ctypes.c_int, [handle]),
            ("tx_merge", ctypes.c_int, [handle, handle]),
            ("tx_end", ctypes.c_int, [handle]),
            ("tx_resume", ctypes.c_int, [handle, ctypes.c_char_p, size]),
            ("tx_get_many", ctypes.c_int, [handle, pointer(RawKey), size, pointer(RawPage)]),
            ("tx_scan", ctypes.c_int, [handle, pointer(RawRange), ctypes.c_bool, pointer(RawPage)]),
            ("tx_put", ctypes.c_int, [handle, ctypes.c_char_p, size, ctypes.c_char_p, size, number]),
            ("tx_delete", ctypes.c_int, [handle, ctypes.c_char_p, size]),
            ("tx_add", ctypes.c_int, [handle, ctypes.c_char_p, size, ctypes.c_int64, number]),
            ("tx_require", ctypes.c_int, [handle, pointer(RawGuard), size]),
            ("page_next", ctypes.c_bool, [pointer(RawPage), pointer(RawBytes), pointer(RawBytes)]),
            ("watch", ctypes.c_int, [handle, pointer(RawWatching), pointer(number)]),
            ("unwatch", None, [handle, number]),
            ("defer_events", None, [handle]),
            ("take_event", ctypes.c_bool, [handle, number, pointer(RawEvent)]),
            ("sync", ctypes.c_int, [handle, number]),
            ("place", ctypes.c_char_p, [handle, number]),
            ("lease_start", ctypes.c_int, [handle, pointer(RawLeasing), pointer(number)]),
            ("lease_create", ctypes.c_int, [handle, pointer(RawLeasing), pointer(number)]),
            ("lease_show", ctypes.c_bool, [handle, number, pointer(RawLeaseView)]),
            ("lease_status", ctypes.c_bool, [handle, number, pointer(RawLeaseStatus)]),
            ("lease_put", ctypes.c_int, [handle, number, ctypes.c_char_p, size]),
            ("lease_release", ctypes.c_bool, [handle, number]),
            ("lease_forget", ctypes.c_bool, [handle, number]),
            ("lock_holder", RawBytes, [RawBytes]),
            ("version", ctypes.c_char_p, [])):
        if (function := getattr(library, "madkv_" + name, None)) is None:
            raise OSError(f"madkv found a libmadkv.so.0 without madkv_{name}, expected one as new as the package")
        if name.startswith(("tx_", "page_")):  # these never block, so they keep the GIL
            function = ctypes.PYFUNCTYPE(None)(("madkv_" + name, library))
            setattr(library, "madkv_" + name, function)
        function.restype, function.argtypes = result, arguments
    return library


LIBRARY = _load()


def version() -> str:
    """The version of the library."""
    return str(LIBRARY.madkv_version().decode())


def holder_in(value: bytes) -> str:
    """The holder's name in the value of a lock."""
    name = LIBRARY.madkv_lock_holder(RawBytes.pointing_to(value))
    return str(name.copy().decode(errors="replace"))
