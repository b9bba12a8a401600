"""libmadkv.so through ctypes: its structures and functions."""

import ctypes
import os


class RawBytes(ctypes.Structure):
    """struct madkv_bytes"""

    _fields_ = [("data", ctypes.c_void_p), ("size", ctypes.c_size_t)]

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
    handle, size = ctypes.c_void_p, ctypes.c_size_t
    pointer = ctypes.POINTER
    for name, result, arguments in (
            ("open", ctypes.c_int, [pointer(RawOptions), pointer(handle), pointer(ctypes.c_char_p)]),
            ("close", None, [pointer(handle)]),
            ("use_key", ctypes.c_int, [handle, ctypes.c_char_p]),
            ("start", ctypes.c_int, [handle, ctypes.c_int, ctypes.c_char_p, size, ctypes.c_char_p, size,
                                     pointer(ctypes.c_uint64)]),
            ("start_check", ctypes.c_int, [handle, pointer(RawGuard), size, pointer(RawEffect), size,
                                           pointer(ctypes.c_uint64)]),
            ("wait", ctypes.c_int, [handle, ctypes.c_int64, pointer(RawResult)]),
            ("next_item", ctypes.c_bool, [handle, pointer(RawItem)]),
            ("next", ctypes.c_bool, [handle, pointer(RawBytes), pointer(RawBytes)]),
            ("in_flight", size, [handle]),
            ("more", ctypes.c_bool, [handle]),
            ("descriptor", ctypes.c_int, [handle]),
            ("problem", ctypes.c_char_p, [handle]),
            ("timed_out", ctypes.c_bool, [handle]),
            ("version", ctypes.c_char_p, [])):
        function = getattr(library, "madkv_" + name)
        function.restype, function.argtypes = result, arguments
    if hasattr(library, "madkv_start_scan"):  # older libraries lack it
        library.madkv_start_scan.argtypes = [handle, pointer(RawRange), pointer(ctypes.c_uint64)]
    if hasattr(library, "madkv_watch"):  # likewise
        library.madkv_watch.argtypes = [handle, pointer(RawWatching), pointer(ctypes.c_uint64)]
        library.madkv_next_event.argtypes = [handle, pointer(RawEvent)]
        library.madkv_next_event.restype = ctypes.c_bool
        library.madkv_sync.argtypes = [handle, ctypes.c_uint64]
        library.madkv_place.restype, library.madkv_place.argtypes = ctypes.c_char_p, [handle, ctypes.c_uint64]
    if hasattr(library, "madkv_clone"):  # likewise
        library.madkv_clone.argtypes = [handle, pointer(RawOptions), pointer(handle)]
    return library


LIBRARY = _load()


def version() -> str:
    """The version of the library."""
    return str(LIBRARY.madkv_version().decode())
