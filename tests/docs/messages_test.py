"""Each message in the troubleshooting tables is in the product's source, so that a
reworded message does not leave the page behind."""

import re

import pages
from pages import ROOT

PAGE = "docs/operators/troubleshooting.md"
# These come from libcurl and kubectl.
FOREIGN = {"self-signed certificate in certificate chain",
           "certificate signed by unknown authority"}
# The product joins these from several strings.
PARTS = {
    "kubeconfig … cannot be read: start a cluster with": "cannot be read…start a cluster with",
    "strict decoding error: unknown field": "strict decoding error…unknown field",
    "cannot be reached: connection refused": "cannot be reached…connection refused",
    "nodes are available: … Insufficient cpu": "nodes are available…Insufficient ",
    'configmap "…" not found': "configmap…not found",
    "cannot unmarshal bool into Go struct field": "cannot unmarshal…into Go struct field",
    "is forbidden: User … cannot": "is forbidden…cannot",
}


def product_strings():
    """Returns the source without comments, and with adjacent string literals joined."""
    text = "".join(path.read_text() for folder in ("src", "bindings/python")
                   for path in (ROOT / folder).rglob("*")
                   if path.suffix in (".c", ".cc", ".h", ".py"))
    text = re.sub(r"^\s*//.*", "", text, flags=re.MULTILINE)
    return re.sub(r'"\s*\n\s*"', "", text)


def quoted_messages():
    heading = None
    for number, line in pages.read(PAGE).prose:
        if not line.startswith("|"):
            heading = None
        elif heading is None:
            heading = line.split("|")[1].strip()
        elif heading == "message":
            for message in re.findall(r"`([^`]+)`", line.split("|")[1]):
                yield number, message


source = product_strings()
messages = list(quoted_messages())
assert messages
pages.finish([f"{PAGE}:{number}: the product has no message with {part!r}"
              for number, message in messages if message not in FOREIGN
              for part in PARTS.get(message, message).split("…") if part.strip() not in source])
