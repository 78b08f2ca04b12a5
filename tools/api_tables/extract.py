#!/usr/bin/env python3
"""Writes the API tables for a version of Kubernetes and prints what changed.

    python3 tools/api_tables/extract.py v0.37.3 [--tables DIR] [--dry-run]

The version is that of the k8s.io/api module. `go mod download` fetches the sources.
"""
import argparse
import csv
import functools
import json
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from go_source import GoField, Package, ProtoField, marker_values

Row = dict[str, str]

# The packages that Skiff has types for: the group, then the module and directory under k8s.io.
PACKAGES = [
    ("core", "api/core/v1"),
    ("apps", "api/apps/v1"),
    ("batch", "api/batch/v1"),
    ("autoscaling", "api/autoscaling/v1"),
    ("autoscaling", "api/autoscaling/v2"),
    ("networking.k8s.io", "api/networking/v1"),
    ("policy", "api/policy/v1"),
    ("rbac.authorization.k8s.io", "api/rbac/v1"),
    ("storage.k8s.io", "api/storage/v1"),
    ("scheduling.k8s.io", "api/scheduling/v1"),
    ("coordination.k8s.io", "api/coordination/v1"),
    ("discovery.k8s.io", "api/discovery/v1"),
    ("events.k8s.io", "api/events/v1"),
    ("authentication.k8s.io", "api/authentication/v1"),
    ("authorization.k8s.io", "api/authorization/v1"),
    ("certificates.k8s.io", "api/certificates/v1"),
    ("admissionregistration.k8s.io", "api/admissionregistration/v1"),
    ("node.k8s.io", "api/node/v1"),
    ("flowcontrol.apiserver.k8s.io", "api/flowcontrol/v1"),
    ("admission.k8s.io", "api/admission/v1"),
    ("apidiscovery.k8s.io", "api/apidiscovery/v2"),
    ("resource.k8s.io", "api/resource/v1"),
    ("storagemigration.k8s.io", "api/storagemigration/v1"),
    ("metrics.k8s.io", "metrics/pkg/apis/metrics/v1"),
    ("apiextensions.k8s.io", "apiextensions-apiserver/pkg/apis/apiextensions/v1"),
    ("apiregistration.k8s.io", "kube-aggregator/pkg/apis/apiregistration/v1"),
    ("meta", "apimachinery/pkg/apis/meta/v1"),
    ("runtime", "apimachinery/pkg/runtime"),
    ("resource-quantity", "apimachinery/pkg/api/resource"),
    ("intstr", "apimachinery/pkg/util/intstr"),
]
# Packages that are not served. Their messages are taken only where a field above refers to them.
REFERENCED_PACKAGES = [("scheduling.k8s.io", "api/scheduling/v1alpha3")]
# The names under which API packages import the packages that declare their enums.
IMPORTS = {"v1": "api/core/v1", "corev1": "api/core/v1", "apiv1": "api/core/v1",
           "metav1": "apimachinery/pkg/apis/meta/v1"}
# The columns that identify a row of each table.
KEYS = {
    "api-messages.tsv": ("group", "version", "message"),
    "api-fields.tsv": ("group", "version", "message", "field_number"),
    "api-resources.tsv": ("group", "version", "resource", "subresource"),
    "api-gates.tsv": ("gate",),
}
# A change in one of these columns alters how stored objects or existing clients are decoded.
ENCODING = ("proto_name", "proto_type", "json_name")


class UnavailableModuleError(Exception):
    pass


@functools.cache
def download(module: str, version: str, scratch: Path) -> Path:
    """Returns the directory of a k8s.io module. `scratch` is outside of any Go module."""
    name = f"k8s.io/{module}@{version}"
    result = subprocess.run(["go", "mod", "download", "-json", name], cwd=scratch,
                            capture_output=True, text=True, check=False)
    answer = json.loads(result.stdout or "{}")
    if "Dir" in answer:
        return Path(answer["Dir"])
    if "Sum" not in answer:
        raise UnavailableModuleError(answer.get("Error", result.stderr))
    # Go downloads a module for a newer compiler but does not unpack it. Nothing is compiled here.
    shutil.unpack_archive(answer["Zip"], scratch)
    return scratch / name


def find_package(path: str, version: str, scratch: Path) -> Path | None:
    """Returns the directory with the types of k8s.io/PATH, also if they have moved."""
    module, _, rest = path.partition("/")
    directory = download(module, version, scratch) / rest
    if (directory / "generated.proto").exists():
        return directory
    doc = directory / "doc.go"
    moved = re.search(r"external-types=k8s\.io/(\S+)", doc.read_text() if doc.exists() else "")
    if not moved or moved[1] == path:
        return None
    print(f"the types of k8s.io/{path} have moved to k8s.io/{moved[1]}")
    return find_package(moved[1], version, scratch)


def flag(value: object) -> str:
    return "y" if value else "n"


class ApiTypes:
    """The API types of one version of Kubernetes, as rows of the tables."""

    def __init__(self, version: str, scratch: Path) -> None:
        self.packages: dict[str, Package] = {}
        for _, path in PACKAGES + REFERENCED_PACKAGES:
            if directory := find_package(path, version, scratch):
                # A package that has moved keeps its name, which is a namespace in C++.
                name = "k8s.io." + path.replace("-", "_").replace("/", ".")
                self.packages[path] = Package(directory, name)
            else:
                print(f"k8s.io/{path} has no API types in {version}")
        for stable in sorted(download("api", version, scratch).glob("*/v[1-9]")):
            path = f"api/{stable.parent.name}/{stable.name}"
            if path not in self.packages:
                print(f"k8s.io/{path} is stable and not in PACKAGES")

    def _messages(self) -> Iterator[tuple[Row, Package]]:
        known: dict[str, tuple[Row, Package]] = {}
        wanted: list[str] = []
        for group, path in PACKAGES + REFERENCED_PACKAGES:
            version = path.rpartition("/")[2]
            version = version if re.match(r"v\d", version) else "-"
            if package := self.packages.get(path):
                for name in package.messages:
                    full_name = f"{package.proto_package}.{name}"
                    key = {"group": group, "version": version, "message": name}
                    known[full_name] = key, package
                    if (group, path) in PACKAGES:
                        wanted.append(full_name)
        for full_name in wanted:  # The list grows while it is read.
            if full_name not in known:
                sys.exit(f"a field refers to {full_name}: add its package to REFERENCED_PACKAGES")
            key, package = known[full_name]
            yield key, package
            for wire in package.messages[key["message"]]:
                wanted += [n for n in re.findall(r"k8s\.io\.[\w.]+", wire.type) if n not in wanted]

    def messages(self, published: set[str]) -> Iterator[Row]:
        """`published` has the names of the definitions in Kubernetes' OpenAPI document."""
        for key, package in self._messages():
            full_name = f"{package.proto_package}.{key['message']}"
            # A module with a hyphen in its name gets none here: openapi.cc derives it.
            openapi_name = "io.k8s" + full_name.removeprefix("k8s.io")
            declared = package.types[key["message"]]
            map_type = (marker_values(declared.markers, "structType")
                        or marker_values(declared.markers, "mapType"))
            yield key | {
                "proto_full_name": full_name,
                "openapi_name": openapi_name if openapi_name in published else "-",
                "has_typemeta": flag(any(f.name == "TypeMeta" for f in declared.fields)),
                "map_type": "".join(map_type[:1]),
            }

    def fields(self) -> Iterator[Row]:
        for key, package in self._messages():
            declared = {f.name.lower(): f for f in package.types[key["message"]].fields}
            by_number = {f.tags["protobuf"].split(",")[1]: f for f in declared.values()
                         if "," in f.tags.get("protobuf", "")}
            for wire in package.messages[key["message"]]:
                go = by_number.get(str(wire.number)) or declared.get(wire.name.lower())
                yield key | self._field(package, wire, go or GoField("", "", False, {}, []))

    def _field(self, package: Package, wire: ProtoField, go: GoField) -> Row:
        json_name, *options = go.tags.get("json", "").split(",")
        json_name = json_name or ("inline" if go.embedded else "-")

        def marker(name: str) -> str:
            return "|".join(marker_values(go.markers, name))

        optional = "omitempty" in options or "optional" in go.markers
        default = re.sub(r"^ref\((\w+)\)$", lambda m: package.literals[m[1]], marker("default"))
        return {
            "field_number": str(wire.number),
            "proto_name": wire.name,
            "proto_type": wire.type,
            "json_name": json_name,
            "omitempty": flag("omitempty" in options),
            "omitzero": flag("omitzero" in options),
            "required": flag(go.name and json_name != "inline"
                             and ("required" in go.markers or not optional)),
            "go_pointer": flag(go.type.startswith("*")),
            "patchStrategy": go.tags.get("patchStrategy", ""),
            "patchMergeKey": go.tags.get("patchMergeKey", ""),
            "listType": marker("listType"),
            "listMapKey": marker("listMapKey"),
            "mapType": marker("mapType"),
            "structType": marker("structType"),
            **self._enum(package, go),
            "default": default,
            "featureGate": marker("featureGate").replace("|", ","),
            "validation_tags": "; ".join(m for m in go.markers
                                         if m.startswith(("k8s:", "unionDiscriminator"))),
        }

    def _enum(self, package: Package, go: GoField) -> Row:
        imported, _, name = re.sub(r".*[]*]", "", go.type).rpartition(".")
        owner = self.packages.get(IMPORTS.get(imported, "")) if imported else package
        if not owner or name not in owner.constants or name not in owner.types:
            return {"enum": "", "enum_closed": ""}
        return {"enum": "|".join(value or '""' for value in owner.constants[name]),
                "enum_closed": flag("enum" in owner.types[name].markers)}


def resources(kubernetes: Path) -> Iterator[Row]:
    directory = kubernetes / "api/discovery"
    for path in [directory / "api__v1.json", *sorted(directory.glob("apis__*__*.json"))]:
        document = json.loads(path.read_text())
        group, _, version = document["groupVersion"].rpartition("/")
        for entry in document["resources"]:
            resource, _, subresource = entry["name"].partition("/")
            kind_group = entry.get("group", "" if "version" in entry else group)
            yield {
                "group": group or "core", "version": version, "resource": resource,
                "subresource": subresource, "kind": entry["kind"],
                "kind_group_version":
                    f"{kind_group}/{entry.get('version', version)}".lstrip("/"),
                "namespaced": flag(entry["namespaced"]),
                "verbs": "|".join(entry["verbs"]),
                "short_names": ",".join(entry.get("shortNames", [])),
                "categories": ",".join(entry.get("categories", [])),
            }


def gates(kubernetes: Path) -> Iterator[Row]:
    """Yields the stage and default of each feature gate, which announce new behaviour."""
    path = kubernetes / "test/compatibility_lifecycle/reference/versioned_feature_list.yaml"
    for entry in ("\n" + path.read_text()).split("\n- name: ")[1:]:
        yield {"gate": entry.split()[0],
               "stage": re.findall(r"preRelease: (\w*)", entry)[-1],
               "default": flag(re.findall(r"default: (\w+)", entry)[-1] == "true")}


def read_table(path: Path) -> list[Row]:
    if not path.exists():
        return []
    with path.open(newline="") as file:
        return list(csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE))


def merge(table: str, old_rows: list[Row], new_rows: list[Row]) -> list[Row]:
    """Prints the differences, and returns the new rows with the removed ones that must stay.

    Stored objects may contain a message or field that Kubernetes has removed, so its row stays
    until somebody deletes it from the table.
    """
    old, new = ({tuple(row[column] for column in KEYS[table]): row for row in rows}
                for rows in (old_rows, new_rows))
    keeps_removed = table in ("api-messages.tsv", "api-fields.tsv")
    print(f"{table}:")
    for key in sorted(old.keys() | new.keys()):
        row = new.get(key) or old[key]
        name = " ".join(filter(None, [*key, row.get("proto_name")]))
        if key not in old:
            facts = [f"{c}={row[c]}" for c in ("featureGate", "stage", "default") if row.get(c)]
            print("  added", name, *facts)
        elif key not in new:
            print(f"  removed {name}" + (" (kept in the table)" if keeps_removed else ""))
        else:
            for column, value in row.items():
                if old[key].get(column, value) != value:
                    verb = "INCOMPATIBLE" if column in ENCODING else "changed"
                    print(f"  {verb} {name}: {column} {old[key][column]!r} -> {value!r}")
    return new_rows + [row for key, row in old.items() if keeps_removed and key not in new]


def extract(version: str, tables: Path, scratch: Path) -> dict[str, Iterator[Row]]:
    """Returns the new rows of each table whose sources are available."""
    types = ApiTypes(version, scratch)
    try:
        kubernetes = download("kubernetes", "v1" + version.removeprefix("v0"), scratch)
    except UnavailableModuleError as error:
        print("warning: api-resources.tsv and api-gates.tsv stay as they are, so run this again "
              f"later: cannot download {error}", file=sys.stderr)
        published = {row["openapi_name"] for row in read_table(tables / "api-messages.tsv")}
        return {"api-messages.tsv": types.messages(published), "api-fields.tsv": types.fields()}
    swagger = json.loads((kubernetes / "api/openapi-spec/swagger.json").read_text())
    return {"api-messages.tsv": types.messages(set(swagger["definitions"])),
            "api-fields.tsv": types.fields(),
            "api-resources.tsv": resources(kubernetes),
            "api-gates.tsv": gates(kubernetes)}


def main() -> None:
    parser = argparse.ArgumentParser(description="Writes the API tables and prints what changed.")
    parser.add_argument("version", help="a version of the k8s.io/api module, such as v0.37.3")
    parser.add_argument("--tables", type=Path, default=Path(__file__).parent,
                        help="the directory of the tables")
    parser.add_argument("--dry-run", action="store_true", help="print the changes, write nothing")
    arguments = parser.parse_args()
    if not re.fullmatch(r"v0\.\d+\.\d+(-[\w.]+)?", arguments.version):
        parser.error(f"{arguments.version} is not a module version; Kubernetes v1.37.3 is v0.37.3")

    with tempfile.TemporaryDirectory() as scratch:
        try:
            extracted = extract(arguments.version, arguments.tables, Path(scratch))
        except UnavailableModuleError as error:
            sys.exit(f"cannot download {error}")
        tables = {name: merge(name, read_table(arguments.tables / name), list(rows))
                  for name, rows in extracted.items()}
    if arguments.dry_run:
        return
    for name, rows in tables.items():
        columns = list(rows[0])
        lines = [columns, *([row[column] for column in columns] for row in rows)]
        (arguments.tables / name).write_text("".join("\t".join(line) + "\n" for line in lines))
    (arguments.tables / "version").write_text(arguments.version + "\n")


if __name__ == "__main__":
    main()
