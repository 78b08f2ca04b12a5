"""Runs the cells of a Python session in a sandbox. cell_protocol.h describes the messages.

It needs Python 3.6 and the standard library, and is started without the working directory in
sys.path, where a file could shadow one of these modules.
"""
import ast
import binascii
import contextlib
import importlib.machinery
import io
import linecache
import os
import signal
import sys
import traceback
import types
from typing import Any

# With its mark and in Base64, a piece stays below PIPE_BUF, so no other writer can split it.
PIECE_BYTES = 3000


class PyplotFinder:
    """Replaces pyplot.show when pyplot is imported. MPLBACKEND would also reach subprocesses."""

    def __init__(self, show: object) -> None:
        self.show = show

    def find_spec(self, name: str, path: Any, _target: object = None) -> Any:
        if name != "matplotlib.pyplot":
            return None
        spec: Any = importlib.machinery.PathFinder.find_spec(name, path)
        if spec is not None:
            load = spec.loader.exec_module

            def load_and_patch(module: Any) -> None:
                load(module)
                module.show = self.show

            spec.loader.exec_module = load_and_patch
        return spec


class CompleteWriter(io.FileIO):
    """An unbuffered text stream ignores a short write, which a signal or a pause causes."""

    def write(self, data: Any) -> int:
        view = memoryview(data).cast("B")
        written = 0
        while written < len(view):
            written += os.write(self.fileno(), view[written:])
        return written


def replace_stream(name: str) -> None:
    old = getattr(sys, name)
    if old is not getattr(sys, f"__{name}__"):  # The image's sitecustomize has replaced it.
        return
    raw: Any = CompleteWriter(old.fileno(), "w", closefd=False)
    raw.name = old.name
    new: Any = io.TextIOWrapper(raw, old.encoding, old.errors, write_through=True)
    new.mode = old.mode
    setattr(sys, name, new)
    setattr(sys, f"__{name}__", new)


class Driver:
    def __init__(self) -> None:
        # Cells may redirect or read the standard streams, and subprocesses inherit them.
        self.requests = os.fdopen(os.dup(0), "rb")
        self.out, self.err = os.dup(1), os.dup(2)
        empty = os.open(os.devnull, os.O_RDONLY)
        os.dup2(empty, 0)
        os.close(empty)
        replace_stream("stdout")
        replace_stream("stderr")
        self.process = os.getpid()
        self.mark = b""
        self.count = 0
        self.interruptible = self.interrupted = False
        self.own_module = sys.modules["__main__"]
        self.main: Any = types.ModuleType("__main__")
        sys.modules["__main__"] = self.main
        sys.meta_path.insert(0, PyplotFinder(lambda *_, **__: self.send_figures()))

    def on_interrupt(self, *_: object) -> None:
        if self.interruptible:
            self.interrupted = True
            raise KeyboardInterrupt

    def send(self, kind: bytes, data: bytes) -> None:
        for at in range(0, len(data) or 1, PIECE_BYTES):
            os.write(self.out, self.mark + kind + binascii.b2a_base64(data[at:at + PIECE_BYTES]))

    def send_text(self, kind: bytes, text: str) -> None:
        self.send(kind, text.encode("utf-8", "backslashreplace"))

    def send_figure(self, figure: Any) -> None:
        png = io.BytesIO()
        figure.savefig(png, format="png", bbox_inches="tight")
        self.send(b"F", b"")
        self.send(b"P", png.getvalue())
        self.send(b"G", b"")

    def send_figures(self, value: object = None) -> None:
        """Sends and closes pyplot's figures, and `value` if that is another figure."""
        pyplot: Any = sys.modules.get("matplotlib.pyplot")
        figures = []
        if hasattr(pyplot, "get_fignums"):
            figures = [pyplot.figure(number) for number in pyplot.get_fignums()]
            pyplot.close("all")
        figure_class = getattr(sys.modules.get("matplotlib.figure"), "Figure", ())
        if isinstance(value, figure_class) and value not in figures:
            figures.append(value)
        for figure in figures:
            self.send_figure(figure)

    def send_error(self, error: BaseException) -> None:
        frames = error.__traceback__
        while frames is not None and frames.tb_frame.f_globals is globals():
            frames = frames.tb_next
        last, each = None, frames  # The last frame that is not the driver's own.
        while each is not None:
            if each.tb_frame.f_globals is not globals():
                last = each
            each = each.tb_next
        if last is not None:
            with contextlib.suppress(AttributeError):  # It is read-only before Python 3.7.
                last.tb_next = None
        try:
            message = str(error)
        except BaseException:  # noqa: BLE001 - The class is the cell's own.
            message = "<str() failed>"
        self.send_text(b"N", type(error).__name__)
        self.send_text(b"M", message)
        self.send_text(b"T", "".join(traceback.format_exception(type(error), error, frames)))

    def evaluate(self, source: bytes) -> object:
        self.count += 1
        name, text = f"<cell {self.count}>", source.decode("utf-8-sig")
        linecache.cache[name] = (len(text), None, text.splitlines(True), name)
        tree: Any = compile(text, name, "exec", ast.PyCF_ONLY_AST)
        last = tree.body.pop() if tree.body and isinstance(tree.body[-1], ast.Expr) else None
        expression = last and compile(ast.Expression(last.value), name, "eval")
        if tree.body:
            exec(compile(tree, name, "exec"), vars(self.main))  # noqa: S102 - That is its job.
        return expression and eval(expression, vars(self.main))

    def attempt(self, work: Any, *arguments: object) -> Any:
        """Returns what `work` raises, or None. Only `work` can be interrupted."""
        try:
            try:
                self.interruptible = True
                work(*arguments)
            finally:
                self.interruptible = False
        except BaseException as error:  # noqa: BLE001 - SystemExit must not end the session.
            self.interruptible = False
            return error
        finally:
            if os.getpid() != self.process:  # The cell has forked.
                os._exit(0)
        return None

    def execute(self, source: bytes) -> None:
        os.write(self.err, self.mark + b"B\n")
        os.write(self.out, self.mark + b"B\n")
        value = self.evaluate(source)
        if value is not None:
            self.main._ = value
            self.send_text(b"V", repr(value))
        self.send_figures(value)

    def run(self, source: bytes) -> None:
        self.interrupted = False
        error = self.attempt(self.execute, source)
        if error is not None:
            self.attempt(self.send_figures)
            self.send_error(error)
        for stream in ("stdout", "stderr"):
            self.attempt(lambda name: getattr(sys, name).flush(), stream)
        os.write(self.err, self.mark + b"E\n")
        os.write(self.out, self.mark + b"E%d %d\n" % (error is not None, self.interrupted))

    def serve(self) -> None:
        signal.signal(signal.SIGINT, self.on_interrupt)
        sys.path.insert(0, "")
        for line in self.requests:
            mark, _, code = line.rstrip(b"\n").partition(b" ")
            if mark and self.requests.readline() == mark + b"\n":
                self.mark = b"\x01" + mark
                self.run(binascii.a2b_base64(code))


Driver().serve()
