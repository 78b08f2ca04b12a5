"""Derives from a valid object the variants in which one field is absent, empty or wrong."""

import json

ABSENT = object()
TIME = "2020-01-01T00:00:00.000000Z"
# A plausible value, the empty value, and wrong values, by type or format.
VALUES = {
    "string": ["a", "", "A_b!/%"],
    "integer": [1, 0, -1],
    "number": [1, 0, -1.5],
    "boolean": [True, False, True],
    "byte": ["AAAA", "", "AAAA"],
    "date-time": [TIME, "", TIME],
    "int-or-string": [1, "", -1, "A_b!"],
    "quantity": ["1", "0", "-1"],
    "object": [{}, {}],
    "array": [[], []],
}


def changed(value, path, new):
    """Returns a copy of `value` that has `new` at `path`."""
    if not path:
        return new
    copy = value.copy()
    if len(path) > 1:
        copy[path[0]] = changed(value[path[0]], path[1:], new)
    elif new is ABSENT:
        del copy[path[0]]
    else:
        copy[path[0]] = new
    return copy


class Variants:
    """Varies the fields that a sample has, and those that only the OpenAPI schema has.

    A field that the samples lack is added once for each type, however many kinds contain the type.
    The fields of an object's own metadata are added once for each kind.
    """

    def __init__(self, definitions):
        self.definitions = definitions
        self.added = set()
        self.kinds = {"{group}/{version}/{kind}".format(**kind).lstrip("/"): name
                      for name, schema in definitions.items()
                      for kind in schema.get("x-kubernetes-group-version-kind", [])}

    def of(self, kind, sample):
        """Maps a description of each change to the changed object."""
        found = {"unchanged": sample}
        changes = [*self._below(sample, (), sample, {"$ref": self.kinds[kind]}),
                   (sample, ("metadata", "resourceVersion"), "7"), (sample, ("metadata",), "text")]
        for base, path, new in changes:
            text = "absent" if new is ABSENT else json.dumps(new, separators=(",", ":"))
            found[f"{'.'.join(map(str, path))}={text}"] = changed(base, path, new)
        return found

    def _resolve(self, schema):
        name = schema.get("$ref", "").rpartition("/")[2]
        schema = self.definitions.get(name, schema)
        form = "quantity" if name.endswith(".Quantity") else schema.get("format")
        return name, schema, VALUES.get(form) or VALUES[schema.get("type", "object")]

    def _plausible(self, reference):
        _, schema, values = self._resolve(reference)
        if "items" in schema:
            return [self._plausible(schema["items"])]
        if "additionalProperties" in schema:
            return {"a": self._plausible(schema["additionalProperties"])}
        if "required" in schema:
            return {key: self._plausible(schema["properties"][key]) for key in schema["required"]}
        return schema.get("enum", values)[0]

    def _at(self, base, path, value, reference, first=ABSENT):
        for new in [first, *self._resolve(reference)[2][1:]]:
            yield base, path, new
        yield from self._below(base, path, value, reference)

    def _below(self, base, path, value, reference):
        name, schema, _ = self._resolve(reference)
        if "items" in schema:
            for index, item in enumerate(value):
                yield from self._at(base, (*path, index), item, schema["items"])
        if "additionalProperties" in schema:
            inner = schema["additionalProperties"]
            yield base, (*path, "A_b!"), self._plausible(inner)
            for key, item in value.items():
                yield from self._at(base, (*path, key), item, inner)
        fresh = {(name, key) for key in schema.get("properties", {}) if key not in value}
        fresh -= self.added
        self.added |= fresh
        for key, inner in schema.get("properties", {}).items():
            here = (*path, key)
            for_kind = (base["apiVersion"], base["kind"], key)
            if key in value:
                yield from self._at(base, here, value[key], inner)
            elif (name, key) in fresh:
                item = self._plausible(inner)
                if here == ("status",):  # Most kinds discard the status of a new object.
                    yield base, here, {field: self._plausible(part) for field, part
                                       in self._resolve(inner)[1].get("properties", {}).items()}
                else:
                    yield from self._at(changed(base, here, item), here, item, inner, item)
            elif path == ("metadata",) and for_kind not in self.added:
                self.added.add(for_kind)
                yield base, here, self._plausible(inner)
                if key in ("generateName", "generation"):
                    yield base, here, self._resolve(inner)[2][-1]
