"""Generates projects with overrides, `extends` and `include`, and records what Docker Compose makes
of them in docker_cases.jsonl, against which loading_test.py checks Skiff.

    python3 tests/compose/generate_cases.py PATH_TO_DOCKER_COMPOSE COUNT [SEED] > docker_cases.jsonl

It runs only `docker-compose config`, which needs no daemon.
"""

import json
import pathlib
import random
import subprocess
import sys
import tempfile

ENVIRONMENT = {"HOME": "/home/me", "SHELLED": "shell", "EMPTY": ""}
SHARED_FILES = {
    ".env": "DOT=dot\nSHELLED=file\nTAG=${DOT}-1\n",
    "a.env": "A=a\nE=a-$DOT\nQ=\"x\\ty\" # note\nB='$DOT'\n",
    "b.env": "export E=b\nF=${A:-none}\nSHELLED\nG= # text\n",
    "sub/.env": "DOT=sub\nOWN=own\n",
    "sub/a.env": "A=sub\nS=1\n",
    "sub/b.env": "E=sub\n",
}
TOP = ("volumes: {data: , logs: }\nnetworks: {front: , back: }\n"
       "secrets: {one: {environment: DOT}, two: {environment: TAG}}\n")
FORMS = {
    "image": ["other", "'app:${TAG:-x}'", "'${COMPOSE_PROJECT_NAME}-${OWN-app}'"],
    "command": ["run a", "[run, b]", "\"sh -c 'a  b' \\\"c\\\\ d\\\"\"", "null", "echo $$DOT $DOT"],
    "entrypoint": ["init", "[init, '--']", "null"],
    "environment": ["[A=1, B=2]", "{A: x, C: True}", "[SHELLED, B]", "{B: , D: '${EMPTY:-d}'}",
                    "['E=${NO+x}${DOT:+y}', A=3, A=4]", "{C:, N: 7}", "['${DOT}=key']"],
    "env_file": ["a.env", "b.env", "[b.env, a.env]", "[{path: no.env, required: false}, a.env]"],
    "labels": ["[x=1, y]", "{x: two, z: '$DOT'}"],
    "volumes": ["[data:/data]", "['./src:/data:ro', /tmp/a]", "['logs:/logs/', '~/c:/c']",
                "[{type: bind, source: ../up, target: /c, read_only: true}]",
                "[{type: volume, source: data, target: /tmp/a}]"],
    "tmpfs": ["/run", "[/run, /cache]"],
    "ports": ["['80:80']", "['127.0.0.1:81:80', '53:53/udp']", "[{target: 80, published: '80'}]",
              "['90-91:70-71']"],
    "cap_add": ["[KILL]", "[NET_ADMIN, KILL]"],
    "dns_search": ["a.example", "[b.example, a.example]"],
    "extra_hosts": ["['h:10.0.0.1']", "{h: 10.0.0.2, g: [10.0.0.3, 10.0.0.4]}", "[h=10.0.0.1]"],
    "sysctls": ["[net.core.somaxconn=1]", "{net.core.somaxconn: 2, net.ipv4.tcp_syncookies: 0}"],
    "secrets": ["[one]", "[{source: two, target: /run/secrets/one}]", "[two, one]"],
    "networks": ["[front]", "{back: {aliases: []}}", "[default, back]"],
    "healthcheck": ["{test: [CMD, a], retries: 2}", "{test: b}", "{retries: 9}", "{disable: true}"],
    "working_dir": ["/a", "/$DOT"],
    "user": ["'7'", "'8:9'"],
    "read_only": ["true", "'${NO:-false}'"],
}


def service(rng: random.Random, first: str, tags: bool) -> str:
    entries = [first] if first else []
    for key in rng.sample(sorted(FORMS), 8):
        if key == "image" and first.startswith("image"):
            continue
        form = rng.choice(FORMS[key])
        tagged = tags and key != "image" and form != "null"
        tag = rng.choice(["", "", "", "", "!reset ", "!override "]) if tagged else ""
        entries.append(f"{key}: {tag}{form}")
    return "{" + ", ".join(entries) + "}"


def project(rng: random.Random) -> dict[str, str]:
    def text(first: str, tags: bool, name: str = "web") -> str:
        return f"services:\n  {name}: {service(rng, first, tags)}\n"

    base, override = TOP + text("image: app", False), text("", True)
    extends = "extends: {file: sub/base.yaml, service: web}"
    return rng.choice([
        {"compose.yaml": base, "compose.override.yaml": override},
        {"docker-compose.yml": "name: n-$DOT\n" + base, "compose.override.yml": override},
        {"compose.yaml": base + "---\n" + override},
        {"compose.yaml": base + f"  child: {service(rng, 'extends: web', True)}\n",
         "compose.override.yaml": override},
        {"compose.yaml": TOP + text(extends, True), "sub/base.yaml": text("image: app", False)},
        {"compose.yaml": "include: [sub/part.yaml]\n" + TOP + text("image: app", False, "own"),
         "sub/part.yaml": text("image: app", False), "compose.override.yaml": override},
        {"compose.yaml": "include: [{path: [sub/part.yaml, more.yaml]}]\n" + TOP,
         "sub/part.yaml": text("image: app", False), "more.yaml": override},
        {"compose.yaml": f"x-base: &base {service(rng, 'image: app', False)}\n" + TOP +
         text("<<: *base", False), "compose.override.yaml": override},
    ])


def write_project(root: pathlib.Path, files: dict[str, str]) -> pathlib.Path:
    directory = root / "app"
    (directory / "sub").mkdir(parents=True)
    for name, content in (SHARED_FILES | files).items():
        (directory / name).write_text(content)
    return directory


def summary(config: dict) -> dict:
    """What loading_test.py also reads from Skiff's manifests. Empty values are left out."""
    check = config.get("healthcheck", {})
    mounts = [[each["target"], each.get("source", ""), each.get("read_only", False)]
              for each in config.get("volumes", [])]
    mounts += [[path, "tmpfs", False] for path in config.get("tmpfs", [])]
    mounts += [[each["target"], "secret " + each["source"], True]
               for each in config.get("secrets", [])]
    test = [] if check.get("disable") else check.get("test", [])
    found = {
        **{key: config.get(key) for key in ("image", "command", "entrypoint", "labels", "sysctls",
                                            "dns_search", "working_dir", "user", "read_only")},
        "environment": {name: value for name, value in config.get("environment", {}).items()
                        if value is not None},
        "mounts": sorted(mounts),
        "ports": sorted([each.get("host_ip", ""), int(each["published"]), each["target"],
                         each["protocol"]] for each in config.get("ports", [])),
        "cap_add": sorted(config.get("cap_add", [])),
        "extra_hosts": sorted(set(config.get("extra_hosts", []))),
        "networks": sorted(config["networks"]),
        "test": test and [test[-1], check.get("retries", 3)],
    }
    return {key: value for key, value in found.items() if value}


def main() -> None:
    rng = random.Random(int(sys.argv[3]) if len(sys.argv) > 3 else 1)
    for _ in range(int(sys.argv[2])):
        files = project(rng)
        with tempfile.TemporaryDirectory() as root:
            done = subprocess.run([sys.argv[1], "config", "--format", "json"], env=ENVIRONMENT,
                                  cwd=write_project(pathlib.Path(root), files), text=True,
                                  capture_output=True, check=False)
        if done.returncode != 0:
            print("rejected:", done.stderr.splitlines()[-1], file=sys.stderr)
            continue
        # Docker Compose prints each dollar sign twice.
        config = json.loads(done.stdout.replace(root, "ROOT").replace("$$", "$"))
        print(json.dumps({"files": files, "name": config["name"], "services": {
            name: summary(each) for name, each in config["services"].items()}}))


if __name__ == "__main__":
    main()
