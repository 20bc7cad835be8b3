"""MkDocs calls these functions. They hand it the HTML and the headings that markup.py has made."""

# mypy: disable-error-code="import"

import html
from typing import Any

from mkdocs.structure.toc import get_toc


def on_page_content(_empty: str, page: Any, config: Any, **_: Any) -> str:
    document = config.extra["documents"][page.file.src_uri]
    top: dict[str, Any] = {"level": 0, "children": []}
    open_sections = [top]
    for heading in document.headings:
        while open_sections[-1]["level"] >= heading.level:
            open_sections.pop()
        # A long route may wrap after each slash.
        name = html.escape(heading.title).replace("/", "/\N{ZERO WIDTH SPACE}")
        section = {"level": heading.level, "id": heading.anchor, "name": name, "children": []}
        open_sections[-1]["children"].append(section)
        open_sections.append(section)
    page.toc = get_toc(top["children"])
    return str(document.html())
