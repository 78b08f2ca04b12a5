"""Downloads Debian source packages, and builds the static archives that Debian does not ship.

apt runs with a source list and package lists of its own, so the host's configuration does not
change. Downloads and archives are cached by the version of the installed package.
"""

import hashlib
import os
import platform
import shutil
import sys
import tempfile
from pathlib import Path

from host import DistError, debian_mirrors, package_of, run, source_of

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "skiff/dist"
FLAGS = ("-O2 -DNDEBUG -fPIC -ffunction-sections -fdata-sections -fstack-protector-strong "
         "-D_FORTIFY_SOURCE=2")


def cmake_recipe(target: str, options: str) -> str:
    return (f"cmake -S . -B out -G Ninja -DCMAKE_BUILD_TYPE=None -DBUILD_SHARED_LIBS=OFF {options}"
            f" && ninja -C out {target}")


# For each library, the shell command that builds libNAME.a somewhere in its unpacked source.
RECIPES = {
    # Debian's archive needs Kerberos, which has none. Skiff uses only HTTP and HTTPS.
    "curl": cmake_recipe(
        "libcurl",
        "-DHTTP_ONLY=ON -DBUILD_CURL_EXE=OFF -DBUILD_TESTING=OFF -DENABLE_MANUAL=OFF "
        "-DCURL_USE_OPENSSL=ON -DUSE_NGHTTP2=ON -DCURL_USE_LIBSSH2=OFF -DCURL_USE_LIBPSL=OFF "
        "-DUSE_LIBIDN2=OFF -DCURL_DISABLE_NTLM=ON -DCURL_DISABLE_COOKIES=ON -DCURL_DISABLE_DOH=ON "
        "-DCURL_CA_BUNDLE=none -DCURL_CA_PATH=/etc/ssl/certs"),
    "fmt": cmake_recipe("fmt", "-DFMT_TEST=OFF -DFMT_DOC=OFF"),
    "isal": 'make -f Makefile.unx -j"$(nproc)" lib units="igzip crc" lib_name=libisal.a DEBUG=',
    "prometheus-cpp-core": cmake_recipe(
        "core", "-DENABLE_PULL=OFF -DENABLE_PUSH=OFF -DENABLE_TESTING=OFF "
        "-DUSE_THIRDPARTY_LIBRARIES=OFF"),
    "simdjson": cmake_recipe("simdjson", "-DSIMDJSON_DEVELOPER_MODE=OFF"),
    "spdlog": cmake_recipe("spdlog", "-DSPDLOG_FMT_EXTERNAL=ON -DSPDLOG_BUILD_EXAMPLE=OFF "
                           "-DSPDLOG_BUILD_TESTS=OFF"),
    "wslay": "$CC $CFLAGS -DHAVE_ARPA_INET_H -DHAVE_NETINET_IN_H -Ilib/includes -c lib/*.c"
             f"{' -DWORDS_BIGENDIAN' if sys.byteorder == 'big' else ''} && ar rcs libwslay.a *.o",
}
# Some mirrors lack these source packages. Another one holds a copy under the same licence.
COPIES = {"wslay": ("aria2", "deps/wslay")}


class SourcePackages:
    """Fetches from the Debian mirrors that the host uses. `scratch` holds apt's state."""

    def __init__(self, scratch: Path) -> None:
        self._state = scratch / "apt"

    def _apt(self, *arguments: str, cwd: Path | None = None) -> str:
        settings = {"Dir::Etc::SourceList": "sources.list", "Dir::Etc::SourceParts": "none",
                    "Dir::State::Lists": "lists", "Dir::Cache": "cache"}
        options = [f"-o{name}={self._state / path}" for name, path in settings.items()]
        return run("apt-get", "-qq", *options, *arguments, cwd=cwd)

    def _update(self) -> None:
        if self._state.exists():
            return
        for name in ("lists/partial", "cache", "none"):
            (self._state / name).mkdir(parents=True)
        (self._state / "sources.list").write_text(
            "".join(f"deb-src {mirror}\n" for mirror in debian_mirrors()))
        self._apt("update")

    def download(self, name: str, version: str, *, exact: bool) -> Path:
        """Returns a directory with the files of a source package.

        Mirrors drop superseded versions, so without `exact` this takes the newest Debian revision
        of the same upstream version. An empty `version` means any.
        """
        target = CACHE / f"{name}_{version}_{'exact' if exact else 'newest'}"
        if not target.exists():
            print(f"dist: downloading the source package {name}", flush=True)
            self._update()
            CACHE.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=CACHE) as partial:
                files = Path(partial, "files")
                files.mkdir()
                self._apt("source", "--download-only", "--only-source",
                          f"{name}={version}" if exact else name, cwd=files)
                upstream = version.split(":")[-1].rsplit("-", 1)[0]
                if version and not any(files.glob(f"{name}_{upstream}-*.dsc")):
                    raise DistError(f"the mirror's {name} is not version {upstream}, which the "
                                    "installed headers have; run: apt-get upgrade")
                files.rename(target)
        return target

    def _locate(self, package: str) -> tuple[Path, str]:
        """Returns the .dsc file that has a package's source, and the folder in it."""
        name, version = source_of(package)
        try:
            files, folder = self.download(name, version, exact=False), "."
        except DistError:
            if name not in COPIES:
                raise
            other, folder = COPIES[name]
            print(f"dist: cannot download {name}; using {folder} of {other}", flush=True)
            files = self.download(other, "", exact=False)
        return next(files.glob("*.dsc")), folder

    def archive(self, name: str, shared_library: Path) -> tuple[Path, str]:
        """Returns libNAME.a, built from the source of `shared_library`, and that source's name."""
        package = package_of(shared_library)
        key = hashlib.sha256(f"{source_of(package)} {FLAGS} {RECIPES[name]}".encode()).hexdigest()
        target = CACHE / f"{name}_{platform.machine()}_{key[:16]}/lib{name}.a"
        if not target.exists():
            description, folder = self._locate(package)
            print(f"dist: building lib{name}.a from {description.stem}", flush=True)
            with tempfile.TemporaryDirectory(dir=CACHE) as partial:
                tree, result = Path(partial, "source"), Path(partial, "result")
                run("dpkg-source", "--no-copy", "--extract", description, tree)
                run("sh", "-ec", RECIPES[name], cwd=tree / folder, CC="gcc", CXX="g++",
                    CFLAGS=FLAGS, CXXFLAGS=FLAGS)
                result.mkdir()
                shutil.copy(next(tree.rglob(target.name)), result)
                origin = description.stem.replace("_", "=")
                (result / "source").write_text(origin if folder == "." else f"{origin} ({folder})")
                result.rename(target.parent)
        return target, (target.parent / "source").read_text()
