"""The C interface (capi/skiff.h) as ctypes sees it, and handles that survive misuse by threads."""
from __future__ import annotations

import ctypes
import os
import select
import sys
import threading
import time
from pathlib import Path
from typing import Any, Callable, Iterator


def _candidates() -> Iterator[str]:
    if "SKIFF_LIBRARY" in os.environ:
        yield os.environ["SKIFF_LIBRARY"]
        return
    here = Path(__file__).resolve().parent
    yield str(here / "libskiff.so")
    if len(here.parents) > 2:
        yield str(here.parents[2] / "build" / "libskiff.so")
    from ctypes.util import find_library  # It would slow down every `import skiff`.

    found = find_library("skiff")
    if found:
        yield found


def _load() -> ctypes.CDLL:
    tried = []
    for path in _candidates():
        try:
            return ctypes.CDLL(path)
        except OSError as error:
            tried.append(f"{path} ({error})")
    raise ImportError(
        "libskiff.so was not found, or cannot be loaded. Install the skiff-k8s wheel, which "
        "includes it (`ninja -C build wheel` in Skiff's source tree makes one), or build it with "
        "`sh tools/setup.sh libskiff` and set SKIFF_LIBRARY to its path. Tried: "
        + "; ".join(tried))


lib = _load()

_V, _S, _I, _L = ctypes.c_void_p, ctypes.c_char_p, ctypes.c_int, ctypes.c_int64
_PV, _PZ = ctypes.POINTER(ctypes.c_void_p), ctypes.POINTER(ctypes.c_size_t)
READ_FN = ctypes.CFUNCTYPE(_V, _V, _V, ctypes.c_size_t, _PZ)
PROGRESS_FN = ctypes.CFUNCTYPE(_V, _V, _L, _L)
_FUNCTIONS = {
    "skiff_version": (_S,),
    "skiff_code_name": (_S, _I),
    "skiff_string_free": (None, _V),
    "skiff_error_message": (_S, _V),
    "skiff_error_status_json": (_S, _V),
    "skiff_error_free": (None, _PV),
    "skiff_connect": (_I, _S, _S, ctypes.c_uint, _PV, _PV),
    "skiff_cluster_namespace": (_S, _V),
    "skiff_request": (_I, _V, _S, _S, _S, _S, ctypes.c_size_t, _L, ctypes.POINTER(_I), _PV, _PZ,
                      _PV),
    "skiff_options_new": (_V,),
    "skiff_options_set": (_I, _V, _S, _S, _PV),
    "skiff_options_describe": (_I, _PV, _PV),
    "skiff_options_set_datastore": (None, _V, _S, _S, _S, _S, _S, ctypes.c_int64),
    "skiff_options_free": (None, _PV),
    "skiff_cluster_open": (_I, _V, _PV, _PV),
    "skiff_cluster_close": (_I, _PV, _I, _PV),
    "skiff_cluster_stop_pods": (_I, _V, _L, _PV),
    "skiff_cluster_url": (_S, _V),
    "skiff_cluster_kubeconfig": (_S, _V),
    "skiff_host_limitations": (_I, _V, _PV, _PV),
    "skiff_host_limitations_requested": (_I, _V),
    "skiff_check_host": (_I, _PV, _PV),
    "skiff_image_load": (_I, _V, _S, _PV, _PV),
    "skiff_image_build_open": (_I, _V, _S, _S, _PV, _PV),
    "skiff_image_pack_input": (_I, _S, _I, _I, _PV, _PV),
    "skiff_image_save_container": (_I, _V, _S, _S, _S, _S, _PV, _PV),
    "skiff_apply": (_I, _V, _S, _S, _PV, _PV),
    "skiff_cluster_as": (_I, _V, _S, _S, _PV, _PV),
    "skiff_cluster_impersonate": (_I, _V, _S, _S, _PV, _PV),
    "skiff_create": (_I, _V, _S, _S, _PV, _PV),
    "skiff_update": (_I, _V, _S, _S, _PV, _PV),
    "skiff_update_status": (_I, _V, _S, _S, _PV, _PV),
    "skiff_get": (_I, _V, _S, _S, _S, _PV, _PV),
    "skiff_list": (_I, _V, _S, _S, _S, _S, _PV, _PV),
    "skiff_delete": (_I, _V, _S, _S, _S, _L, _PV),
    "skiff_wait": (_I, _V, _S, _S, _S, _S, _L, _PV),
    "skiff_wait_job": (_I, _V, _S, _S, _L, _PV, _PV),
    "skiff_watch_open": (_I, _V, _S, _S, _S, _S, _PV, _PV),
    "skiff_watch_fd": (_I, _V),
    "skiff_watch_next": (_I, _V, _L, ctypes.POINTER(_I), _PV, _PV),
    "skiff_watch_free": (None, _PV),
    "skiff_logs": (_I, _V, _S, _S, _S, _L, _PV, _PZ, _PV),
    "skiff_patch": (_I, _V, _S, _S, _S, _S, _S, _PV, _PV),
    "skiff_scale": (_I, _V, _S, _S, _S, ctypes.c_int32, _PV),
    "skiff_job_run_from": (_I, _V, _S, _S, ctypes.POINTER(_S), _S, _V, ctypes.c_size_t, PROGRESS_FN,
                           _V, _PV, _PV),
    "skiff_job_save_outputs": (_I, _V, _S, _S, _S, PROGRESS_FN, _V, _PV, _PV),
    "skiff_job_open_output": (_I, _V, _S, _S, _S, _PV, _PV),
    "skiff_job_delete": (_I, _V, _S, _S, _PV),
    "skiff_upload_create": (_I, _V, _S, _S, _V, _L, PROGRESS_FN, _V, _PV, _PV),
    "skiff_upload_find": (_I, _V, _S, _S, _PV, _PV),
    "skiff_upload_list": (_I, _V, _S, _PV, _PV),
    "skiff_upload_delete": (_I, _V, _S, _S, _PV),
    "skiff_reader_size": (_L, _V),
    "skiff_reader_read": (_I, _V, _V, ctypes.c_size_t, _PZ, _PV),
    "skiff_reader_free": (None, _PV),
    "skiff_progress_line": (_I, _L, _L, _L, _I, _PV, _PV),
    "skiff_job_check": (_I, _V, _S, ctypes.POINTER(_S), _S, _V, ctypes.c_size_t, _PV),
    "skiff_job_refusals": (_I, _V, _S, _S, _PV, _PV),
    "skiff_job_logs": (_I, _V, _S, _S, _S, _L, _PV, _PZ, _PV),
    "skiff_operation_fd": (_I, _V),
    "skiff_operation_next": (_I, _V, _L, _V, _PV),
    "skiff_operation_free": (None, _PV),
    "skiff_sandbox_wait_open": (_I, _V, _S, _S, _L, _PV, _PV),
    "skiff_wait_open": (_I, _V, _S, _S, _S, _S, _L, _PV, _PV),
    "skiff_job_wait_open": (_I, _V, _S, ctypes.POINTER(_S), _I, _L, _PV, _PV),
    "skiff_job_start_open": (_I, _V, _S, _S, _I, _L, _PV, _PV),
    "skiff_exec_wait_open": (_I, _V, _S, _S, _S, ctypes.POINTER(_S), _L, _PV, _PV),
    "skiff_logs_follow_open": (_I, _V, _S, _S, _S, _L, _L, _PV, _PV),
    "skiff_map_open": (_I, _V, ctypes.c_size_t, _I, _PV, _PV),
    "skiff_map_submit_from": (_I, _V, _S, _S, ctypes.POINTER(_S), _S, _V, ctypes.c_size_t,
                              PROGRESS_FN, _V, _PV),
    "skiff_map_share": (_I, _V, _S, _V, ctypes.c_size_t, PROGRESS_FN, _V, _PV),
    "skiff_map_skip": (_I, _V, _S, _PV),
    "skiff_map_end_input": (_I, _V, _PV),
    "skiff_job_plan": (_I, _S, _S, ctypes.POINTER(_S), _S, _V, ctypes.c_size_t, _PV, _PV),
    "skiff_logs_open": (_I, _V, _S, _S, _S, _L, _PV, _PV),
    "skiff_log_stream_fd": (_I, _V),
    "skiff_log_stream_next": (_I, _V, _L, _PV, _PZ, _PV),
    "skiff_log_stream_free": (None, _PV),
    "skiff_cluster_seed": (ctypes.c_uint64, _V),
    "skiff_cluster_now_ms": (_L, _V),
    "skiff_advance": (_I, _V, _L, _PV),
    "skiff_metric_publish": (_I, _V, _S, ctypes.c_double, _S, _S, _S, _PV),
    "skiff_settle": (_I, _V, _L, _PV),
    "skiff_assert_idle": (_I, _V, _L, _PV),
    "skiff_inject_fault": (_I, _V, _S, _PV),
    "skiff_save": (_I, _V, _PV, _PV),
    "skiff_restore": (_I, _V, _V, _PV),
    "skiff_saved_free": (None, _PV),
    "skiff_inspect": (_I, _V, _PV, _PV),
    "skiff_test_request": (_I, _V, _S, _S, _S, _PV, _PV),
    "skiff_members": (_I, _V, _PV, _PV),
    "skiff_member_add": (_I, _V, _S, _S, _PV, _PV),
    "skiff_member_promote": (_I, _V, _S, _PV),
    "skiff_member_remove": (_I, _V, _S, _PV),
    "skiff_member_lead": (_I, _V, _S, _PV),
    "skiff_snapshot_save": (_I, _V, _S, _PV, _PV),
    "skiff_snapshot_save_offline": (_I, _S, _S, _PV, _PV),
    "skiff_snapshot_save_offline_with": (_I, _V, _S, _PV, _PV),
    "skiff_snapshot_restore": (_I, _S, _V, _PV, _PV),
    "skiff_token_create": (_I, _S, _L, _PV, _PV),
    "skiff_token_list": (_I, _S, _PV, _PV),
    "skiff_token_revoke": (_I, _S, _S, _PV),
    "skiff_queue_define": (_I, _V, _S, _S, _L, _S, _PV),
    "skiff_queue_status": (_I, _V, _S, _S, _PV, _PV),
    "skiff_queue_position": (_I, _V, _S, _S, _S, ctypes.POINTER(ctypes.c_int64), _PV),
    "skiff_queue_delete": (_I, _V, _S, _S, _PV),
    "skiff_dashboard_open": (_I, _S, _S, _PV, _PV),
    "skiff_dashboard_login_link": (_I, _V, _PV, _PV),
    "skiff_dashboard_free": (None, _PV),
    "skiff_worker_open": (_I, _V, _PV, _PV),
    "skiff_worker_name": (_S, _V),
    "skiff_worker_node_ip": (_S, _V),
    "skiff_worker_close": (_I, _PV, _I, _PV),
    "skiff_worker_stop_pods": (_I, _V, _L, _PV),
    "skiff_error_new": (_V, _I, _S),
    "skiff_controller_get": (_I, _V, _S, _S, _S, _PV, _PV),
    "skiff_controller_list": (_I, _V, _S, _S, _S, _S, _PV, _PV),
    "skiff_controller_apply": (_I, _V, _S, _S, _PV, _PV),
    "skiff_controller_create": (_I, _V, _S, _S, _PV, _PV),
    "skiff_controller_update": (_I, _V, _S, _S, _PV, _PV),
    "skiff_controller_update_status": (_I, _V, _S, _S, _PV, _PV),
    "skiff_controller_delete": (_I, _V, _S, _S, _S, _L, _PV),
    "skiff_controller_record_event": (_I, _V, _S, _S, _S, _S, _S, _S, _PV),
    "skiff_controller_now_ms": (_L, _V),
    "skiff_admission_verb": (_S, _V),
    "skiff_admission_kind": (_S, _V),
    "skiff_admission_namespace": (_S, _V),
    "skiff_admission_name": (_S, _V),
    "skiff_admission_object": (_S, _V),
    "skiff_admission_old_object": (_S, _V),
    "skiff_admission_user": (_S, _V),
    "skiff_admission_dry_run": (_I, _V),
    "skiff_admission_set_object": (_I, _V, _S, _PV),
    "skiff_offer_json": (_I, _V, _PV, _PV),
    "skiff_offer_accept": (_I, _V, ctypes.c_size_t, ctypes.c_size_t, _PV),
    "skiff_offer_decline": (_I, _V, _S, _L, _PV),
    "skiff_logger_new_queue": (_I, _I, _PV, _PV),
    "skiff_logger_fd": (_I, _V),
    "skiff_logger_next": (_I, _V, _L, ctypes.POINTER(_I), _PV, _PV, _PV),
    "skiff_options_set_logger": (None, _V, _V),
    "skiff_logger_free": (None, _PV),
    "skiff_backup_create": (_I, _V, _PV, _PV),
    "skiff_backup_list": (_I, _S, _S, _PV, _PV),
    "skiff_backup_verify": (_I, _S, _S, _S, _PV, _PV),
    "skiff_backup_restore": (_I, _S, _S, _S, _S, _S, _S, _S, _PV, _PV),
    "skiff_backup_extract_claim": (_I, _S, _S, _S, _S, _S, _PV, _PV),
    "skiff_backup_restore_claim": (_I, _V, _S, _S, _S, _S, _PV, _PV),
    "skiff_image_list": (_I, _V, _PV, _PV),
    "skiff_image_remove": (_I, _V, _S, _PV),
    "skiff_container_id": (_S, _V),
    "skiff_container_node": (_S, _V),
    "skiff_container_pod": (_S, _V),
    "skiff_container_spec": (_S, _V),
    "skiff_container_running": (_I, _V, _PV),
    "skiff_container_exited": (_I, _V, _I, _S, _PV),
    "skiff_container_write_log": (_I, _V, _S, ctypes.c_size_t, _PV),
    "skiff_container_free": (None, _PV),
}
for _name, (_result, *_arguments) in _FUNCTIONS.items():
    try:
        _function = getattr(lib, _name)
    except AttributeError:
        raise ImportError(f"{lib._name} does not fit this package: it has no {_name}") from None
    _function.restype, _function.argtypes = _result, _arguments


def take(pointer: ctypes.c_void_p, size: int | None = None) -> bytes:
    """The bytes of a string that a function gave out, which is freed."""
    try:
        return ctypes.string_at(pointer) if size is None else ctypes.string_at(pointer, size)
    finally:
        lib.skiff_string_free(pointer)


class Deadline:
    """When a wait of `timeout` seconds is over; None: never."""

    def __init__(self, timeout: float | None):
        if timeout is not None and timeout != timeout:
            raise ValueError("a timeout must be a number of seconds")
        self._end: float | None = None
        if timeout is not None and timeout <= threading.TIMEOUT_MAX:
            self._end = time.monotonic() + timeout

    def left(self) -> float | None:
        """Seconds; 0 once it has passed, None if it never does."""
        return None if self._end is None else max(0.0, self._end - time.monotonic())

    def passed(self) -> bool:
        return self.left() == 0.0


class Handle:
    """A pointer that is not freed while a thread is using it.

        with handle as pointer:
            lib.skiff_...(pointer, ...)
    """

    def __init__(self, pointer: ctypes.c_void_p, closed: Callable[[], Exception],
                 after_free: Callable[[], None] = lambda: None):
        self._pointer = pointer
        self._after_free = after_free
        self._closed = closed  # Makes what every use raises once it is closed.
        self._open = True
        self._users = 0
        self._lock = threading.Lock()  # Entering it is cheaper than entering the Condition.
        self._changed = threading.Condition(self._lock)
        self._process = os.getpid()

    def __enter__(self) -> ctypes.c_void_p:
        if os.getpid() != self._process:
            raise RuntimeError("a skiff.Cluster cannot be used in a forked child: use "
                               "skiff.connect with its kubeconfig, or open another cluster")
        with self._lock:
            if not self._open:
                raise self._closed()
            self._users += 1
            return self._pointer

    def __exit__(self, *_: object) -> None:
        with self._lock:
            self._users -= 1
            if not self._open:
                self._changed.notify_all()

    @property
    def inherited(self) -> bool:
        return os.getpid() != self._process

    @property
    def is_open(self) -> bool:
        return self._open

    def close(self, free: Callable[[ctypes.c_void_p], None]) -> None:
        """Lets no more users in, waits for those on their way into C, and calls `free`: once. In a
        forked child, where the threads behind the pointer are not, it does nothing."""
        if os.getpid() != self._process:
            return
        # C itself waits for calls that are inside. A Ctrl-C in __enter__ can leave a user counted
        # that is none, hence the limit.
        deadline = Deadline(2)
        with self._changed:
            self._open = False
            while self._users and not deadline.passed():
                self._changed.wait(deadline.left())
            if not self._pointer.value:
                return
            pointer, self._pointer = self._pointer, ctypes.c_void_p()
        try:
            free(pointer)
        finally:
            self._after_free()


def run_apart(work: Callable[..., None], *arguments: Any) -> None:
    """For what the garbage collector asks for: it may have interrupted a callback of the very
    cluster that `work` has to wait for."""
    try:
        threading.Thread(target=work, args=arguments, daemon=True).start()
    except RuntimeError:  # The interpreter ends, and starts no threads any more.
        work(*arguments)


class Signal:
    """The eventfd of a watch or stream: a copy, so that a thread may wait on it while another
    closes what it belongs to. Waiting is done here, not in C, so that Ctrl-C is heeded at once."""

    def __init__(self, fd: int, closed: Callable[[], Exception]):
        self._fd = os.dup(fd)
        self._closed = closed
        self._open = True
        self._pid = os.getpid()
        self._waiters = 0
        self._lock = threading.Lock()

    def fileno(self) -> int:
        if not self._open:
            raise self._closed()
        return self._fd

    def wait(self, seconds: float | None) -> None:
        """Until it is readable or closed, or the time is over."""
        with self._lock:
            if not self._open:
                return
            self._waiters += 1
        try:
            poll = select.poll()
            poll.register(self._fd, select.POLLIN)
            # In pieces of a day: poll(2) takes no more than 24 days.
            poll.poll(None if seconds is None else min(86400_000, int(seconds * 1000) + 1))
        finally:
            with self._lock:
                self._waiters -= 1
                self._close_if_last()

    def close(self) -> None:
        if self._pid != os.getpid():  # Forked: a thread of the parent may have held the lock.
            self._lock, self._waiters = threading.Lock(), 0
        with self._lock:
            if self._open:
                self._open = False
                if self._waiters:
                    os.write(self._fd, (1).to_bytes(8, sys.byteorder))
                self._close_if_last()

    def _close_if_last(self) -> None:
        if not self._open and not self._waiters:
            os.close(self._fd)
