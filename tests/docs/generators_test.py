"""tools/regenerate.sh reproduces the checked-in .proto files and .inc tables exactly."""

import pathlib
import subprocess
import tempfile

import pages


def generated_files(root):
    paths = [*root.glob("*.inc"), *(root / "proto/k8s.io").rglob("*.proto")]
    return {str(path.relative_to(root)): path.read_bytes() for path in paths}


with tempfile.TemporaryDirectory() as scratch:
    subprocess.run(["sh", pages.ROOT / "tools/regenerate.sh", scratch], check=True)
    fresh = generated_files(pathlib.Path(scratch))
checked_in = generated_files(pages.ROOT / "src/api")
assert "proto/k8s.io/api/core/v1/generated.proto" in fresh
pages.finish([f"src/api/{name} differs from the output of tools/regenerate.sh"
              for name in sorted(fresh.keys() | checked_in.keys())
              if fresh.get(name) != checked_in.get(name)])
