"""Downloads Debian source packages, and builds the static archives that Debian does not ship.

Downloads and archives are cached by the version of the installed package.
"""

import hashlib
import shlex
import shutil
import tempfile
from pathlib import Path

from host import CACHE, DistError, PrivateApt, run
from target import Target

FLAGS = ("-O2 -DNDEBUG -fPIC -ffunction-sections -fdata-sections -fstack-protector-strong "
         "-D_FORTIFY_SOURCE=2")


def cmake_recipe(target: str, options: str) -> str:
    return ("cmake -S . -B out -G Ninja -DCMAKE_BUILD_TYPE=None -DBUILD_SHARED_LIBS=OFF "
            f'{options} "$@" && ninja -C out -j"$(nproc)" {target}')


# For each library, the shell command that builds libNAME.a somewhere in its unpacked source. Its
# arguments are the CMake options of a cross build.
RECIPES = {
    # Debian's archive needs Kerberos, which has none. Skiff uses only HTTP and HTTPS.
    "curl": cmake_recipe(
        "libcurl",
        "-DHTTP_ONLY=ON -DBUILD_CURL_EXE=OFF -DBUILD_TESTING=OFF -DENABLE_MANUAL=OFF "
        "-DCURL_USE_OPENSSL=ON -DUSE_NGHTTP2=ON -DCURL_USE_LIBSSH2=OFF -DCURL_USE_LIBPSL=OFF "
        "-DUSE_LIBIDN2=OFF -DCURL_DISABLE_NTLM=ON -DCURL_DISABLE_COOKIES=ON -DCURL_DISABLE_DOH=ON "
        "-DCURL_CA_BUNDLE=none -DCURL_CA_PATH=/etc/ssl/certs "
        # A cross build cannot probe this, and select() fails on descriptors above 1023.
        "-DHAVE_POLL_FINE=1"),
    "fmt": cmake_recipe("fmt", "-DFMT_TEST=OFF -DFMT_DOC=OFF"),
    "isal": 'make -f Makefile.unx -j"$(nproc)" lib units="igzip crc" lib_name=libisal.a DEBUG= '
            'host_cpu="$MACHINE" CC="$CC" AR="$AR"',
    "prometheus-cpp-core": cmake_recipe(
        "core", "-DENABLE_PULL=OFF -DENABLE_PUSH=OFF -DENABLE_TESTING=OFF "
        "-DUSE_THIRDPARTY_LIBRARIES=OFF"),
    "simdjson": cmake_recipe("simdjson", "-DSIMDJSON_DEVELOPER_MODE=OFF"),
    "spdlog": cmake_recipe("spdlog", "-DSPDLOG_FMT_EXTERNAL=ON -DSPDLOG_BUILD_EXAMPLE=OFF "
                           "-DSPDLOG_BUILD_TESTS=OFF"),
    "wslay": "$CC $CFLAGS -DHAVE_ARPA_INET_H -DHAVE_NETINET_IN_H -Ilib/includes -c lib/*.c"
             " && $AR rcs libwslay.a *.o",
    # Debian's archives of these four address their thread-local variables as only a program can.
    "absl": cmake_recipe("$MEMBERS", "-DCMAKE_CXX_STANDARD=17 -DBUILD_TESTING=OFF")
            + " && find out/absl -name '*.o' | sort | xargs $AR qcs libabsl.a",
    "protobuf": cmake_recipe("libprotobuf", "-Dprotobuf_BUILD_TESTS=OFF -Dprotobuf_WITH_ZLIB=OFF "
                             "-Dprotobuf_BUILD_PROTOC_BINARIES=OFF"),
    # Debian removes the generated tables from its source.
    "re2": "PATH=/usr/bin:$PATH make REBUILD_TABLES=1 re2/perl_groups.cc re2/unicode_casefold.cc "
           "re2/unicode_groups.cc && " + cmake_recipe("re2", "-DRE2_BUILD_TESTING=OFF"),
    # Without its assertions, RocksDB lacks the method with which src/raft/rocksdb_timer.cc stops
    # the timer. This build never starts it. Skiff compresses only with Snappy.
    "rocksdb": "sed -i 's/^Status DBImpl::StartPeriodicTaskScheduler() {$/& return {};/' "
               "db/db_impl/db_impl.cc && grep -q '() { return {};$' db/db_impl/db_impl.cc && "
               + cmake_recipe(
                   "rocksdb",
                   "-DCMAKE_UNITY_BUILD=ON -DCMAKE_UNITY_BUILD_BATCH_SIZE=40 -DPORTABLE=ON "
                   "-DUSE_RTTI=ON -DWITH_SNAPPY=ON -DWITH_GFLAGS=OFF -DWITH_LIBURING=OFF "
                   "-DWITH_TESTS=OFF -DWITH_TOOLS=OFF -DWITH_CORE_TOOLS=OFF -DWITH_TRACE_TOOLS=OFF "
                   "-DWITH_BENCHMARK_TOOLS=OFF -DROCKSDB_BUILD_SHARED=OFF -DFAIL_ON_WARNINGS=OFF"),
}
# Some mirrors lack these source packages. Another one holds a copy under the same licence.
COPIES = {"wslay": ("aria2", "deps/wslay")}
# These binary packages hold a source package's upstream archive, patches and build rules.
BINARY_COPIES = {"glibc": "glibc-source"}


class SourcePackages:
    """Fetches from the Debian mirrors that the host uses. `scratch` holds apt's state."""

    def __init__(self, target: Target, scratch: Path) -> None:
        self._target = target
        self._apt = PrivateApt(scratch / "apt", "deb-src")
        self._binary_apt = PrivateApt(scratch / "apt-binary", "deb")

    def download(self, name: str, version: str, *, exact: bool) -> Path:
        """Returns a directory with the files of a source package.

        Mirrors drop superseded versions, so without `exact` this takes the newest Debian revision
        of the same upstream version. An empty `version` means any.
        """
        target = CACHE / f"{name}_{version}_{'exact' if exact else 'newest'}"
        if not target.exists():
            print(f"dist: downloading the source package {name}", flush=True)
            CACHE.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=CACHE) as partial:
                files = Path(partial, "files")
                files.mkdir()
                self._apt.run("source", "--download-only", "--only-source",
                              f"{name}={version}" if exact else name, cwd=files)
                upstream = version.split(":")[-1].rsplit("-", 1)[0]
                if version and not any(files.glob(f"{name}_{upstream}-*.dsc")):
                    raise DistError(f"the mirror's {name} is not version {upstream}, which the "
                                    "installed headers have; run: apt-get upgrade")
                files.rename(target)
        return target

    def exact_source(self, name: str, version: str) -> Path:
        """Returns a directory with the source of exactly that version, in either form."""
        try:
            return self.download(name, version, exact=True)
        except DistError:
            if name not in BINARY_COPIES:
                raise
        target = CACHE / f"{BINARY_COPIES[name]}_{version}_binary"
        print(f"dist: cannot download {name}; using the package {BINARY_COPIES[name]}", flush=True)
        if not target.exists():
            with tempfile.TemporaryDirectory(dir=CACHE) as partial:
                files = Path(partial, "files")
                files.mkdir()
                self._binary_apt.run("download", f"{BINARY_COPIES[name]}={version}", cwd=files)
                files.rename(target)
        return target

    def _locate(self, package: str) -> tuple[Path, str]:
        """Returns the .dsc file that has a package's source, and the folder in it."""
        name, version = self._target.source_of(package)
        try:
            files, folder = self.download(name, version, exact=False), "."
        except DistError:
            if name not in COPIES:
                raise
            other, folder = COPIES[name]
            print(f"dist: cannot download {name}; using {folder} of {other}", flush=True)
            files = self.download(other, "", exact=False)
        return next(files.glob("*.dsc")), folder

    def _build(self, name: str, members: str, tree: Path) -> None:
        target = self._target
        flags = f"{FLAGS} --sysroot={shlex.quote(str(target.root))}" if target.is_cross else FLAGS
        run("sh", "-ec", RECIPES[name], "sh", *target.cmake_options(), cwd=tree,
            CC=target.tool("gcc"), CXX=target.tool("g++"), AR=target.tool("ar"), CFLAGS=flags,
            CXXFLAGS=flags, MACHINE=target.machine, MEMBERS=members)

    def archive(self, name: str, shared_library: Path, members: str = "") -> tuple[Path, str]:
        """Returns libNAME.a, built from the source of `shared_library`, and that source's name.

        `members` names the parts to build of a library that has many.
        """
        package = self._target.package_of(shared_library)
        inputs = f"{self._target.source_of(package)} {FLAGS} {RECIPES[name]} {members}"
        key = hashlib.sha256(inputs.encode()).hexdigest()
        archive = CACHE / f"{name}_{self._target.machine}_{key[:16]}/lib{name}.a"
        if not archive.exists():
            description, folder = self._locate(package)
            print(f"dist: building lib{name}.a from {description.stem}", flush=True)
            with tempfile.TemporaryDirectory(dir=CACHE) as partial:
                tree, result = Path(partial, "source"), Path(partial, "result")
                run("dpkg-source", "--no-copy", "--extract", description, tree)
                self._build(name, members, tree / folder)
                result.mkdir()
                shutil.copy(next(tree.rglob(archive.name)), result)
                origin = description.stem.replace("_", "=")
                (result / "source").write_text(origin if folder == "." else f"{origin} ({folder})")
                result.rename(archive.parent)
        return archive, (archive.parent / "source").read_text()
