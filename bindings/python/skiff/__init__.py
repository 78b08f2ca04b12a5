"""Skiff: Kubernetes as a library.

    from skiff import Cluster

    with Cluster(runtime="process") as cluster:
        result = cluster.run_job(manifest)
        print(result.succeeded, cluster.logs(result.containers[0].pod))
"""
from . import errors as errors
from ._library import lib as _lib
from ._run import MAX_INPUT_BYTES
from .backups import (Backup, BackupClaim, RestoredBackup, RestoredClaim, extract_claim,
                      list_backups, restore_backup, verify_backup)
from .client import Client, Job, connect
from .cluster import Cluster, ContainerResult, JobResult, check_host
from .connection import Connection
from .dashboard import Dashboard
from .errors import *  # noqa: F401,F403: one class a code.
from .extend import (AdmissionHook, CannotStart, Container, Controller, ControllerClient, Denied,
                     Review, Runtime, admission, controller)
from .files import OutputRef, SavedOutputs, Upload
from .harness import SavedCluster
from .images import Image, ImageInfo
from .limitations import HostLimitation, HostLimitationWarning
from .members import Member, MemberInfo, restore_snapshot, save_offline
from .network import Allow, Refusal, Refusals
from .objects import UserObjects
from .queues import Queue, QueueStatus
from .results import ExecResult, JobOutput, MapResult, Response
from .sandbox import Sandbox
from .sandbox_commands import Command
from .sandbox_pool import SandboxPool, SandboxPoolStatus
from .sandbox_ports import PortForward
from .sandbox_results import (BackgroundCommand, CellResult, CommandExit, CommandResult, ErrorInfo,
                              FileInfo, Output, SandboxInfo, SandboxUsage)
from .sandbox_sessions import Session
from .scheduling import Offer, OfferedNode, OfferedPod, Scheduler, scheduler
from .serve import ServiceAddress
from .server_options import Audit, Datastore
from .streams import Event, LogStream, Watch
from .users import UserClient
from .worker import JoinToken, Worker, create_join_token, list_join_tokens, revoke_join_token

__version__ = _lib.skiff_version().decode()
__all__ = ["AdmissionHook", "CannotStart", "Cluster", "Container", "ContainerResult", "Controller",
           "ControllerClient", "Denied", "Event", "JobResult", "LogStream", "Member", "MemberInfo",
           "Review", "Runtime", "SavedCluster", "UserObjects", "Watch", "admission",
           "check_host", "controller", "restore_snapshot", "save_offline",
           "Offer", "OfferedNode", "OfferedPod", "Scheduler", "scheduler",
           "HostLimitation", "HostLimitationWarning",
           "Image", "ImageInfo",
           "Allow", "Refusal", "Refusals",
           "Backup", "BackupClaim", "RestoredBackup", "RestoredClaim", "extract_claim",
           "list_backups", "restore_backup", "verify_backup",
           "Worker", "create_join_token", "JoinToken", "list_join_tokens", "revoke_join_token",
           "Queue", "QueueStatus", "ServiceAddress",
           "Audit", "Dashboard", "Datastore",
           "Client", "Connection", "ExecResult", "Job", "JobOutput", "UserClient", "connect",
           "MAX_INPUT_BYTES", "MapResult", "Response", "OutputRef", "SavedOutputs", "Upload",
           "BackgroundCommand", "Command", "CommandExit", "CommandResult", "FileInfo", "Output",
           "Sandbox", "SandboxPool", "SandboxPoolStatus",
           "CellResult", "ErrorInfo", "PortForward", "SandboxInfo", "SandboxUsage", "Session",
           # Type checkers read only literal names here.
           "SkiffError", "InvalidError", "NotFoundError", "AlreadyExistsError", "ConflictError",
           "ForbiddenError", "UnavailableError", "TimeoutError", "ExhaustedError", "ExpiredError",
           "DataLossError", "UnsupportedError", "InternalError", "ImageBuildError",
           "SandboxEndedError", "SandboxPausedError", "SandboxStoppedError", "SessionLostError"]
