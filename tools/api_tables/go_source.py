"""Reads the declarations of one package of Kubernetes API types: its Go files and generated.proto.

The sources are formatted by gofmt or generated, so each declaration and field starts its own line.
"""
import re
from dataclasses import dataclass, field
from pathlib import Path

TYPE = re.compile(r"type (\w+) (?:= )?(.*?)\s*(?://.*)?$")
FIELD = re.compile(r"\t(?:(\w+)\s+)?([\w.*\[\]{}]+)\s*(?:`(.*)`)?\s*(?://.*)?$")
CONSTANT = re.compile(r'(?:\t|const )\w+\s+(\w+)\s*= "(.*?)"')
CONVERTED_CONSTANT = re.compile(r'(?:\t|const )\w+\s*= (\w+)\("(.*?)"\)')
NAMED_STRING = re.compile(r'(?:\t|const )(\w+)(?:\s+\w+)?\s*= (".*?")')
PROTO_FIELD = re.compile(r"  (?:optional |required )?(.+) (\w+) = (\d+);")
# A marker that is in a staged rollout is wrapped: +k8s:beta(since: "1.37")=+k8s:optional.
STAGE = re.compile(r"^k8s:(?:alpha|beta)(?:\(.*?\))?=\+")


@dataclass
class GoField:
    name: str
    type: str
    embedded: bool
    tags: dict[str, str]
    markers: list[str]


@dataclass
class GoType:
    underlying: str
    markers: list[str]
    fields: list[GoField] = field(default_factory=list)


@dataclass
class ProtoField:
    number: int
    name: str
    type: str


def marker_values(markers: list[str], name: str) -> list[str]:
    """Returns the value of each `+name=value` among the markers."""
    return [m.partition("=")[2].strip() for m in markers if m.partition("=")[0].strip() == name]


class Package:
    """The Go types, string constants and protobuf messages of a directory."""

    def __init__(self, directory: Path, proto_package: str) -> None:
        self.types: dict[str, GoType] = {}
        self.constants: dict[str, list[str]] = {}  # The values of the constants of each type.
        self.literals: dict[str, str] = {}  # The quoted value of each constant.
        self.messages: dict[str, list[ProtoField]] = {}
        self.proto_package = proto_package
        for path in sorted(directory.glob("*.go")):
            if not path.name.endswith(("_test.go", ".pb.go")) and "generated" not in path.name:
                self._read_go(path)
        self._read_proto(directory / "generated.proto")

    def _read_go(self, path: Path) -> None:
        markers: list[str] = []
        struct: GoType | None = None
        for line in path.read_text().splitlines():
            text = line.strip()
            if text.startswith("//"):
                if text[2:].lstrip().startswith("+"):
                    markers.append(STAGE.sub("", text[2:].lstrip()[1:]))
                continue
            if not text:
                # The markers of a type may be in a comment block of their own; a field's may not.
                markers = markers if struct is None else []
                continue
            if struct is None:
                struct = self._read_declaration(line, markers)
            elif line == "}":
                struct = None
            elif match := FIELD.match(line):
                name, kind, tags = match.groups()
                struct.fields.append(GoField(name or kind.rpartition(".")[2], kind, name is None,
                                             dict(re.findall(r'(\w+):"(.*?)"', tags or "")),
                                             markers))
            markers = []

    def _read_declaration(self, line: str, markers: list[str]) -> GoType | None:
        """Records a type or a constant. Returns the struct that the line opens, if any."""
        if match := TYPE.match(line):
            self.types[match[1]] = GoType(match[2], markers)
            return self.types[match[1]] if match[2] == "struct {" else None
        if match := CONSTANT.match(line) or CONVERTED_CONSTANT.match(line):
            values = self.constants.setdefault(match[1], [])
            if match[2] not in values:
                values.append(match[2])
        if match := NAMED_STRING.match(line):
            self.literals[match[1]] = match[2]
        return None

    def _read_proto(self, path: Path) -> None:
        fields: list[ProtoField] = []
        for line in path.read_text().splitlines():
            if match := re.match(r"message (\w+) {", line):
                fields = self.messages[match[1]] = []
            elif not line.lstrip().startswith("//") and (match := PROTO_FIELD.match(line)):
                fields.append(ProtoField(int(match[3]), match[2], self._qualified(match[1])))

    def _qualified(self, kind: str) -> str:
        kind = re.sub(r"(?<![\w.])([A-Z]\w*)", rf"{self.proto_package}.\1", kind)
        return re.sub(r"(?<![\w.])\.k8s", "k8s", kind).replace(", ", ",")
