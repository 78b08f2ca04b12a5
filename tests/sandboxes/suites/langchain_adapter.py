"""A Skiff sandbox as a backend of LangChain's deepagents."""

import skiff
from deepagents.backends.protocol import ExecuteResponse, FileDownloadResponse, FileUploadResponse
from deepagents.backends.sandbox import BaseSandbox

ERRORS = {"ENOENT": "file_not_found", "EACCES": "permission_denied", "EISDIR": "is_directory"}


def attempt(call, path, *arguments):
    """Returns the call's result and deepagents' word for its error."""
    if not path.startswith("/"):
        return None, "invalid_path"
    try:
        return call(path, *arguments), None
    except OSError as error:
        return None, ERRORS.get(error.reason, str(error))


class SkiffBackend(BaseSandbox):
    def __init__(self, sandbox: skiff.Sandbox):
        self.sandbox = sandbox

    @property
    def id(self):
        return self.sandbox.name

    def execute(self, command, *, timeout=None):
        done = self.sandbox.exec(f"exec 2>&1\n{command}", timeout=timeout or None)
        return ExecuteResponse((done.stdout + done.stderr).decode(errors="replace"),
                               124 if done.timed_out else done.exit_code, done.truncated)

    def upload_files(self, files):
        return [FileUploadResponse(path, attempt(self.sandbox.write_file, path, data)[1])
                for path, data in files]

    def download_files(self, paths):
        return [FileDownloadResponse(path, *attempt(self.sandbox.read_file, path))
                for path in paths]
