"""Checks Skiff's .deb on an emulated Debian 12 machine with systemd. See README.md."""

import argparse
import itertools
import os
import pathlib
import shutil
import sys
import time
import traceback

import disks
import guest
import network_checks
import pod_checks
import rootless_checks
import sandbox_checks
import storage_checks
import unit_checks

RELEASED = "798a7014"
# Each function check_NAME of these modules is a check. They run in this order.
CHECKS = {name.removeprefix("check_"): function
          for module in (pod_checks, network_checks, storage_checks, rootless_checks,
                         sandbox_checks, unit_checks)
          for name, function in vars(module).items() if name.startswith("check_")}


def require_host():
    if os.geteuid() != 0 or not all(map(shutil.which, ("mmdebstrap", "qemu-system-x86_64"))):
        sys.exit("the suite needs root, mmdebstrap and QEMU; "
                 "run: sudo sh tools/setup.sh stock_host")


def output_folder(build):
    folder = build / "stock_host_files"
    folder.mkdir(parents=True, exist_ok=True)
    return folder


def tested_deb(build):
    """Returns the .deb that SKIFF_DEB names, or else that of the build."""
    named = os.environ.get("SKIFF_DEB")
    return pathlib.Path(named).resolve() if named else output_folder(build) / "skiff.deb"


def released_deb(build):
    if named := os.environ.get("SKIFF_RELEASED_DEB"):
        return pathlib.Path(named).resolve()
    folder = build / "released"
    finished = f"{RELEASED}*/build/dist/SHA256SUMS"  # `dist` writes this file last.
    if not any(folder.glob(finished)):
        print(f"building the package of {RELEASED} in {folder}", flush=True)
        disks.run("sh", disks.ROOT / "tools/build_released.sh", RELEASED, folder, "dist")
    return next(next(folder.glob(finished)).parent.glob("*.deb"))


def run_check(name, machine):
    """Prints the result of a check, and returns whether it passed."""
    started = time.monotonic()
    try:
        CHECKS[name](machine)
    except guest.GuestLost:
        raise
    except Exception:  # noqa: BLE001 - An unexpected response must not end the other checks.
        print(f"FAILED {name} ({time.monotonic() - started:.0f} s)\n"
              f"{traceback.format_exc(limit=-4)}", flush=True)
        return False
    print(f"passed {name} ({time.monotonic() - started:.0f} s)", flush=True)
    return True


def run_checks(names, files, logs):
    """Returns the names of the checks that pass. The upgrade needs a guest of its own."""
    passed = []
    for upgrade, group in itertools.groupby(names, lambda name: name == "upgrade"):
        log = logs / ("upgrade-console.log" if upgrade else "console.log")
        print(f"booting; the console is {log}", flush=True)
        try:
            with guest.boot(files, log) as machine:
                machine.install("released.deb" if upgrade else "skiff.deb")
                passed += (name for name in group if run_check(name, machine))
        except (guest.GuestLost, guest.Failure) as error:
            print(f"FAILED: {error}; this guest's remaining checks count as failed", flush=True)
    return passed


def main():
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"checks: {' '.join(CHECKS)}")
    parser.add_argument("build", type=pathlib.Path, help="the build directory")
    parser.add_argument("checks", nargs="*", default=os.environ.get("SKIFF_CHECKS", "").split(),
                        help="the checks to run (default: $SKIFF_CHECKS, or all)")
    arguments = parser.parse_args()
    if unknown := set(arguments.checks) - set(CHECKS):
        parser.error(f"no check {', '.join(sorted(unknown))}; choose from: {' '.join(CHECKS)}")
    names = [name for name in CHECKS if name in (arguments.checks or CHECKS)]
    require_host()
    build = arguments.build.resolve()
    files = {"skiff.deb": tested_deb(build)}
    if "upgrade" in names:
        files["released.deb"] = released_deb(build)
    guest.prepare_and_isolate(files)
    passed = run_checks(names, files, output_folder(build))
    if failed := [name for name in names if name not in passed]:
        print(f"failed: {' '.join(failed)}")
    print(f"{len(passed)} passed, {len(failed)} failed")
    sys.exit(bool(failed))


if __name__ == "__main__":
    try:
        main()
    except disks.roots.DistError as failure:
        sys.exit(f"stock_host: {failure}")
