"""The conditions of `wait` on a Connection, as in src/sdk/objects/wait_condition.cc."""
from __future__ import annotations

import json
import re
from typing import Any

from . import errors
from ._backend import Object

_STEP = re.compile(r"""
    \[\?\(@\.(?P<field>[^.\[\s=]+)\s*==\s*(?P<value>[^\]]*?)\s*\)\]
  | \[(?P<index>\d+)\] | \['(?P<quoted>[^\]]*)'\] | \.?(?P<name>(?:\\.|[^.\[])+)""", re.VERBOSE)


def _unquoted(text: str) -> str:
    return text[1:-1] if len(text) > 1 and text[0] == text[-1] and text[0] in "'\"" else text


def _plain(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value, separators=(",", ":"))


def _parse_path(written: str) -> list[re.Match[str]]:
    path = written[1:-1] if written.startswith("{") and written.endswith("}") else written
    path = path.removeprefix("$")
    steps = list(_STEP.finditer(path))
    if not steps or "".join(step[0] for step in steps) != path or {"{", "}"} & set(path):
        raise errors.InvalidError(
            f'jsonpath "{written}": want {{.field.field[INDEX]…}}, such as {{.status.phase}}')
    return steps


def _walk(value: Any, step: re.Match[str]) -> Any:
    if step["field"]:
        return next((item for item in (value if isinstance(value, list) else [])
                     if isinstance(item, dict) and step["field"] in item
                     and _plain(item[step["field"]]) == _unquoted(step["value"])), None)
    key = step["index"] or step["quoted"] or re.sub(r"\\(.)", r"\1", step["name"] or "")
    if isinstance(value, list):
        return value[int(key)] if key.isdigit() and int(key) < len(value) else None
    return value.get(key) if isinstance(value, dict) else None


class Condition:
    def __init__(self, text: str) -> None:
        self.text = text
        self._condition = re.fullmatch(r"condition=([^=]+)(?:=(.*))?", text)
        self._path = re.fullmatch(r"jsonpath=([^}]*\}|[^=]*)(?:=(.*))?", text, re.DOTALL)
        self._steps = _parse_path(self._path[1]) if self._path else []
        if not self._condition and not self._path and text not in ("create", "delete"):
            raise errors.InvalidError(f'cannot wait for "{text}": want condition=NAME[=STATUS], '
                                      "jsonpath={PATH}[=VALUE], create or delete")

    def unmet(self, item: Object) -> str | None:
        """Returns the state of an object, or None if the condition holds."""
        if self._path:
            value: Any = item
            for step in self._steps:
                value = _walk(value, step)
            if value is None:
                return f"it has no {self._path[1]}"
            holds = self._path[2] is None or _plain(value) == _unquoted(self._path[2])
            return None if holds else f"{self._path[1]} is {json.dumps(value)}"
        if not self._condition:
            return "it still exists" if self.text == "delete" else None
        name, wanted = self._condition[1], self._condition[2] or "True"
        status, generation = item.get("status", {}), item["metadata"].get("generation", 0)
        for condition in status.get("conditions") or []:
            if condition["type"].lower() == name.lower():
                if status.get("observedGeneration", generation) < generation:
                    return "its controller has not seen the latest generation"
                if condition["status"].lower() == wanted.lower():
                    return None
                return (f"condition {name} is \"{condition['status']}\": "
                        f"{condition.get('reason', '')} {condition.get('message', '')}")
        return f"it has no condition {name}"
