"""The settings of Sphinx, for build_site.py."""
import os
from typing import Any

project = "Skiff"
root_doc = "docs/README"
source_suffix = {".md": "markdown"}
extensions = ["breathe", "myst_parser", "sphinx.ext.autodoc"]
html_theme = "sphinx_rtd_theme"
html_title = "The Skiff manual"
html_show_copyright = False
html_copy_source = False
html_static_path = ["static"]
html_css_files = ["tables.css"]
smartquotes = False
highlight_language = "none"
default_role = "literal"
myst_heading_anchors = 4
# The manual has blocks in languages that only its tests know, such as "output". Both skiff and
# skiff.aio have a Client.
suppress_warnings = ["misc.highlighting_failure", "ref.python"]

breathe_projects = {name: f"{os.environ['SKIFF_SITE_WORK']}/{name}/xml" for name in ("c", "cpp")}
breathe_domain_by_file_pattern = {"*skiff.h": "c"}
breathe_show_include = False
autodoc_member_order = "bysource"
autodoc_default_options = {"members": True, "undoc-members": True, "show-inheritance": True}


def _mark_code(_app: Any, what: str, _name: str, item: Any, _options: Any,
               lines: list[str]) -> None:
    """Turns the indented examples of a docstring into literal blocks."""
    if what == "module":  # Sphinx takes an example at the end for the docstring's indentation.
        lines[:] = [*(item.__doc__ or "").splitlines(), ""]
    marked: list[str] = []
    in_code = False
    for line in lines:
        if line.startswith(" ") and not in_code:
            marked += ["", "::", ""]
        elif line[:1].strip() and in_code:
            marked.append("")
        in_code = line.startswith(" ") if line else in_code
        marked.append(line)
    lines[:] = marked


def setup(app: Any) -> None:
    app.connect("autodoc-process-docstring", _mark_code)
