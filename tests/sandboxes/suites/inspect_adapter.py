"""A Skiff sandbox as a SandboxEnvironment of inspect-ai."""

import errno

import skiff
import skiff.aio
from inspect_ai.util import (
    ExecResult,
    OutputLimitExceededError,
    SandboxEnvironment,
    SandboxEnvironmentLimits,
)


class SkiffEnvironment(SandboxEnvironment):
    def __init__(self, sandbox: skiff.aio.Sandbox):
        super().__init__()
        self.sandbox = sandbox

    @classmethod
    async def sample_cleanup(cls, task_name, config, environments, interrupted):
        for environment in environments.values():
            await environment.as_type(cls).sandbox.terminate()

    async def exec(self, cmd, input=None, cwd=None, env=None, user=None, timeout=None,
                   timeout_retry=True, concurrency=True):
        try:
            done = await self.sandbox.exec(
                cmd, input=input, working_dir=cwd, env=env, user=user, timeout=timeout,
                max_output=SandboxEnvironmentLimits.MAX_EXEC_OUTPUT_SIZE)
        except (FileNotFoundError, skiff.InvalidError) as error:  # Inspect wants a shell's codes.
            return ExecResult(False, 127 if error.reason == "ENOENT" else 126, "", str(error))
        if done.timed_out:
            raise TimeoutError(f"{cmd[0]} timed out after {timeout} seconds")
        return ExecResult(done.exit_code == 0, done.exit_code, done.stdout.decode(errors="replace"),
                          done.stderr.decode(errors="replace"))

    async def write_file(self, file, contents, *, user=None):
        await self.sandbox.write_file(file, contents, user=user)

    async def read_file(self, file, text=True, *, user=None):
        try:
            data = await self.sandbox.read_file(
                file, user=user, max_bytes=SandboxEnvironmentLimits.MAX_READ_FILE_SIZE)
        except OSError as error:
            if error.errno != errno.EFBIG:
                raise
            raise OutputLimitExceededError(SandboxEnvironmentLimits.MAX_READ_FILE_SIZE_STR,
                                           None) from error
        return data.decode() if text else data
