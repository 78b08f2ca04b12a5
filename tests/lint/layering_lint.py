"""Includes point down the house: a room may include only the rooms that stand below it."""

import re

import tree

BELOW = {
    "base": "",
    "api": "base",
    "cel": "api base",
    "raft": "base",
    "http": "base",
    "config": "api base",
    "options": "config api base",
    "grpc": "http base",
    "runtime": "http base",
    "store": "grpc raft api http base",
    "client": "api http base",
    "blobs": "runtime client config api http base",
    "streaming": "client api http base",
    "dashboard": "client api http base",
    "apiserver": "store client cel config api http base",
    "controllers": "client api base",
    "scheduler": "client api base",
    "network": "client api http base",
    "node": "blobs network runtime client config grpc api http base",
    "loops": "client http base",
    "datadir": "network runtime api base",
    "sdk": "blobs node apiserver loops runtime client api http base",
    "images": "sdk node apiserver loops runtime client api http base",
    "docker": "images sdk node apiserver network loops runtime client api http base",
    "worker": "sdk blobs datadir node apiserver network loops runtime client streaming api http "
              "base",
    "extensions": "sdk apiserver controllers scheduler loops client api base",
    "server": "worker images sdk datadir node apiserver controllers scheduler network loops store "
              "blobs client runtime streaming raft api http base",
}
BELOW["operations"] = "server config " + BELOW["server"]
BELOW["harness"] = "server extensions " + BELOW["server"]
BELOW["cluster"] = "docker harness operations " + BELOW["harness"]
BELOW["cli"] = ("cluster harness operations server worker images sdk datadir dashboard client api http "
                "options base")
BELOW["capi"] = "cluster options harness server sdk api base"
BELOW = {room: set(rooms.split()) | {room} for room, rooms in BELOW.items()}
INCLUDE = re.compile(r'^\s*#\s*include\s+"([^"]+)"')


def room_of(path):
    """The room that a file, or the target of an include, belongs to; None outside the house."""
    parts = path.parts
    if parts[0] == "src":
        parts = parts[1:]
    return parts[0] if parts[0] in BELOW else None


findings = []
for path in tree.files("src", "capi"):
    room = room_of(path)
    if room is None:
        findings.append(f"{path}: is in no room; rooms are {', '.join(BELOW)}")
        continue
    for number, line in enumerate(tree.lines(path), 1):
        match = INCLUDE.match(line)
        if not match:
            continue
        target = tree.pathlib.PurePath(match[1])
        wanted = room_of(target) if len(target.parts) > 1 else room
        if wanted and wanted not in BELOW[room]:
            allowed = ", ".join(sorted(BELOW[room] - {room})) or "nothing"
            findings.append(f'{path}:{number}: includes "{target}"; {room} may include {allowed}')
for path in tree.files("include", "bindings", "examples"):
    for number, line in enumerate(tree.lines(path), 1):
        match = INCLUDE.match(line)
        target = tree.pathlib.PurePath(match[1] if match else "")
        if target.parts and room_of(target) not in (None, "capi"):
            findings.append(f'{path}:{number}: a public file includes "{match[1]}" of the house')
tree.finish(findings)
