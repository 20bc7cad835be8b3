"""Derives the navigation from docs/README.md, so that there is only one list of pages."""

from collections.abc import Iterator

from .faults import Faults
from .links import Links, target_of
from .markup import Document, links_in, text_of
from .pages import OPENAPI, START, Page


def navigation(pages: list[Page], links: Links) -> list[dict[str, object]]:
    """Returns the setting `nav` of MkDocs. A page stands where the start page first lists it."""
    start = next(page for page in pages if page.path == START)
    places: dict[str, tuple[str, str]] = {}  # the section and the label of each page
    for section, label, path in _listed(start):
        if (page := links.page_for(path)) and page is not start:
            places.setdefault(page.name, (section, label))
    unlisted = [page for page in pages if page.name not in places and page is not start]
    if missing := [page.path for page in unlisted if not page.sources or OPENAPI in page.sources]:
        raise Faults(*(f"{START}: no list has a link to {path}" for path in missing))

    sections: dict[str, list[dict[str, str]]] = {}
    routes = links.page_for(OPENAPI)
    for name, (section, label) in places.items():
        sections.setdefault(section, []).append({label: name})
        # The references of the libraries follow the routes, unless they are listed elsewhere.
        if routes and name == routes.name:
            sections[section] += [{page.title: page.name} for page in unlisted]
    top: dict[str, object] = {"Contents": start.name}
    return [top] + [{title: rows} for title, rows in sections.items()]


def _listed(start: Page) -> Iterator[tuple[str, str, str]]:
    """Yields the heading, the label and the target of each link in a list or a table."""
    tokens, section = Document(start.markdown).tokens, ""
    for before, inline in zip(tokens, tokens[1:]):
        if before.type == "heading_open":
            section = text_of(inline.children)
        elif inline.level > 1:
            for link in links_in(inline):
                if target := target_of(start, str(link[0].attrGet("href"))):
                    yield section, text_of(link), target[0]
