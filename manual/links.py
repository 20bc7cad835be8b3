"""Points the links of the Markdown at the site.

The project has no public address. So a link to a file of the source tree becomes text that names
the file, unless a page is generated from that file."""

# mypy: disable-error-code="import"

import html
import posixpath
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote, unquote, urlsplit

from markdown_it.token import Token

from .markup import Document, links_in, text_of
from .pages import START, Page


def target_of(page: Page, link: str) -> tuple[str, str] | None:
    """Returns the path from the root and the anchor. Returns None for a link to another host."""
    url = urlsplit(link)
    if url.scheme or url.netloc:
        return None
    path = posixpath.join(posixpath.dirname(page.path), unquote(url.path))
    return posixpath.normpath(path) if url.path else page.path, unquote(url.fragment)


class Links:
    def __init__(self, root: Path, pages: list[Page], attachments: list[str]) -> None:
        self._root = root
        self._attachments = attachments
        self._places = {page.path: (page, "") for page in pages} | {
            source: (page, anchor) for page in pages for source, anchor in page.sources.items()}

    def page_for(self, path: str) -> Page | None:
        return self._places[path][0] if path in self._places else None

    def rewrite(self, page: Page, document: Document) -> Iterator[str]:
        """Changes the document's links. Yields a fault for each link that leads nowhere.

        Anchors and pictures within the site are left to the check of the finished HTML."""
        for inline in document.tokens:
            for tokens in links_in(inline):
                link = str(tokens[0].attrGet("href"))
                if (target := target_of(page, link)) is None:
                    continue
                if url := self._url(page, *target):
                    tokens[0].attrSet("href", url)
                elif fault := self._fault_in_tree(*target):
                    yield f"{page.path}: {link} {fault}"
                else:
                    _name_the_path(tokens, target[0])

    def _url(self, page: Page, path: str, anchor: str) -> str | None:
        """Returns None if the site does not have the target."""
        other, section = self._places.get(path, (None, ""))
        # The page that is generated from an attachment links to the attachment itself.
        if other and not (other is page and path in self._attachments):
            path = "docs/index.html" if other.path == START else other.path[:-3] + ".html"
        elif path not in self._attachments:
            return None
        url = quote(posixpath.relpath(path, posixpath.dirname(page.path)))
        return f"{url}#{quote(section or anchor)}".removesuffix("#")

    def _fault_in_tree(self, path: str, anchor: str) -> str | None:
        file = self._root / path
        if path.startswith(("/", "..")) or not file.exists():
            return "is not there"
        if anchor and file.suffix == ".md":
            headings = Document(file.read_text(encoding="utf-8")).headings
            if anchor not in [heading.anchor for heading in headings]:
                return "names no heading"
        return None


def _name_the_path(link: list[Token], path: str) -> None:
    """Turns a link into "label (path)", or into the path alone if the label is a part of it."""
    name = f'<code title="In the source tree">{html.escape(path)}</code>'
    is_repeated = f"/{path}".endswith("/" + text_of(link).rstrip("/"))
    for token in link if is_repeated else (link[0], link[-1]):
        token.type, token.content = "html_inline", ""
    link[-1].content = name if is_repeated else f" ({name})"
