"""Checks the links, anchors, pictures and scripts of the finished HTML."""

import os
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


class HtmlPage(HTMLParser):
    def __init__(self, file: Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: list[tuple[str, str]] = []  # the tag and the URL
        self.feed(file.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src"):
                self.links.append((tag, value))


def faults_of(site: Path) -> Iterator[str]:
    files = {path for path in site.rglob("*") if path.is_file()}
    pages = {file: HtmlPage(file) for file in sorted(files) if file.suffix == ".html"}
    for file, page in pages.items():
        for tag, link in dict.fromkeys(page.links):
            where, url = f"{file.relative_to(site)}: {link}", urlsplit(link)
            target = Path(os.path.normpath(file.parent / unquote(url.path))) if url.path else file
            if url.scheme or url.netloc:
                if tag != "a":
                    yield f"{where} would be loaded from another host"
            elif target not in files:
                yield f"{where} is not there"
            elif url.fragment and (target not in pages or
                                   unquote(url.fragment) not in pages[target].anchors):
                yield f"{where} names no heading"
