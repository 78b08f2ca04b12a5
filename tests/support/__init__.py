"""Shared code of the Python tests. README.md lists the modules."""

from support.daemon import BUILD, ROOT, SKIFF, Daemon, start, temporary_directory
from support.ports import free_port
from support.running import isolate, main, report_skip, require, skip
from support.waiting import PATIENCE, eventually

__all__ = ["BUILD", "PATIENCE", "ROOT", "SKIFF", "Daemon", "eventually", "free_port", "isolate",
           "main", "report_skip", "require", "skip", "start", "temporary_directory"]
