"""Egress rules: what a sandbox, a Job or a build step may reach, and what was refused."""
from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Literal, Union

from . import errors


@dataclass(frozen=True, init=False, repr=False)
class Allow:
    """A value for `network` that reaches only these destinations, and accepts nothing inbound.

        Allow("packages.example", "*.files.example", "192.0.2.7:443", "198.51.100.0/24")

    Each may have a port. A name allows TLS and HTTP/1 to that site, and an address allows any
    protocol. Allow() reaches nothing until `set_network` changes that."""

    destinations: tuple[str, ...]

    def __init__(self, *destinations: str | Iterable[str]) -> None:
        flat: list[str] = []
        for each in destinations:
            flat += each if isinstance(each, Iterable) and not isinstance(each, str) else [each]
        for each in flat:
            if not isinstance(each, str):
                raise TypeError(f"Allow: want a str, not {type(each).__name__}")
        object.__setattr__(self, "destinations", tuple(flat))

    def __repr__(self) -> str:
        return f"skiff.Allow({', '.join(map(repr, self.destinations))})"


Network = Union[bool, Literal["public"], Allow]


@dataclass(frozen=True)
class Refusal:
    """kind is "dns" for a lookup, "tls" or "http" for a site, and "tcp", "udp", "icmp" or "ip" for
    a packet, or "limit" for too many connections. destination is "NAME", "NAME:PORT",
    "ADDRESS:PORT" or "ADDRESS". last_time is when the node last noticed it, as time.time()."""

    kind: str
    destination: str
    count: int
    last_time: float


class Refusals(list[Refusal]):
    """The first 100 destinations that were refused. `unlisted` counts the refusals of others."""

    unlisted: int = 0


def network_json(network: Network) -> Any:
    """Returns the value that the C API takes for `network`, before json.dumps."""
    if isinstance(network, Allow):
        return {"allow": list(network.destinations)}
    if isinstance(network, bool) or network == "public":
        return network
    raise errors.InvalidError(
        f'network is {network!r}; it must be True, False, "public" or a skiff.Allow')


def refusals_of(answer: Mapping[str, Any]) -> Refusals:
    """Reads the C API's JSON, after json.loads."""
    refusals = Refusals(Refusal(each["kind"], each["destination"], each["count"],
                                each["lastTimeMs"] / 1000) for each in answer["entries"])
    refusals.unlisted = answer["unlisted"]
    return refusals
