"""Images of PostgreSQL, Redis and the reaper, made from this machine's programs."""

import glob
import io
import os
import pathlib
import shutil
import tarfile
import tempfile

from images.rootfs import add_program, with_busybox

HERE = pathlib.Path(__file__).resolve().parent
POSTGRES = max(glob.glob("/usr/lib/postgresql/*/bin/postgres"), default="postgres")
REDIS = "/usr/bin/redis-check-rdb"  # It is the server under any other name.
DATA = "/var/lib/postgresql/data"
PATH = f"PATH={os.path.dirname(POSTGRES)}:/usr/bin"
IMAGES = {
    "postgres:test": {"Entrypoint": ["sh", "/postgres_entrypoint.sh"], "Cmd": ["postgres"],
                      "Env": [PATH, f"PGDATA={DATA}"], "ExposedPorts": {"5432/tcp": {}},
                      "Volumes": {DATA: {}}, "StopSignal": "SIGINT"},
    "redis:test": {"Cmd": ["redis-server", "--protected-mode", "no"], "Env": [PATH],
                   "ExposedPorts": {"6379/tcp": {}}, "Volumes": {"/data": {}},
                   "WorkingDir": "/data"},
}
REAPER = {"Cmd": ["/usr/bin/python3", "/reaper.py"], "ExposedPorts": {"8080/tcp": {}},
          "Labels": {"org.testcontainers.ryuk": "true"}}


def _copy_tree(root, path, *ignored):
    shutil.copytree(path, root / str(path)[1:], ignore=shutil.ignore_patterns(*ignored),
                    ignore_dangling_symlinks=True, dirs_exist_ok=True)


def _add_postgres(root):
    home = pathlib.Path(POSTGRES).parents[1]
    for name in ("bin/postgres", "bin/initdb", "bin/psql", "bin/pg_ctl", "bin/pg_isready",
                 "lib/plpgsql.so", "lib/dict_snowball.so"):
        add_program(root, str(home / name))
    _copy_tree(root, f"/usr/share/postgresql/{home.name}", "man", "extension")
    _copy_tree(root, "/usr/share/zoneinfo/Etc")
    extensions = root / f"usr/share/postgresql/{home.name}/extension"
    extensions.mkdir()
    for path in glob.glob(f"/usr/share/postgresql/{home.name}/extension/plpgsql*"):
        shutil.copy(path, extensions)
    for name in DATA, "/var/run/postgresql", "/docker-entrypoint-initdb.d":
        (root / name[1:]).mkdir(parents=True)
    (root / "var/run/postgresql").chmod(0o1777)
    (root / "etc/passwd").write_text("root:x:0:0::/root:/bin/sh\npostgres:x:70:70::/:/bin/sh\n")
    (root / "etc/group").write_text("root:x:0:\npostgres:x:70:\n")
    shutil.copy(HERE / "acceptance/postgres_entrypoint.sh", root)


def _add_reaper(root):
    add_program(root, "/usr/bin/python3")
    library = f"/usr/lib/{os.path.basename(os.path.realpath('/usr/bin/python3'))}"
    _copy_tree(root, library, "test", "config-*", "idlelib", "tkinter", "lib2to3", "distutils",
               "pydoc_data", "unittest", "asyncio", "lib-dynload", "__pycache__")
    shutil.copy(HERE / "acceptance/reaper.py", root)


def layer(only_postgres=False):
    """Returns the one layer of all these images."""
    out = io.BytesIO()
    with tempfile.TemporaryDirectory() as directory:
        root = with_busybox(pathlib.Path(directory))
        _add_postgres(root)
        if not only_postgres:
            add_program(root, REDIS)
            (root / "usr/bin/redis-server").symlink_to(REDIS)
            _add_reaper(root)
        with tarfile.open(fileobj=out, mode="w") as archive:
            for entry in sorted(root.iterdir()):
                archive.add(entry, entry.name)
    return out.getvalue()
