"""Turns Markdown into HTML as GitHub does.

The parser of MkDocs is not CommonMark. It flattens nested lists, and loses code inside lists."""

# mypy: disable-error-code="import"

import collections
import dataclasses
import html
import re
from collections.abc import Iterable, Iterator
from typing import Any

import pygments
from markdown_it import MarkdownIt
from markdown_it.token import Token
from pygments.formatters import HtmlFormatter
from pygments.lexers import TextLexer, get_lexer_by_name
from pygments.util import ClassNotFound


@dataclasses.dataclass(frozen=True)
class Heading:
    level: int
    title: str
    anchor: str


def anchors_of(titles: Iterable[str]) -> Iterator[str]:
    """Yields GitHub's anchors for the headings of one page. A repeated anchor gets a number."""
    seen: collections.Counter[str] = collections.Counter()
    for title in titles:
        anchor = re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")
        yield f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor
        seen[anchor] += 1


def text_of(tokens: Iterable[Token] | None) -> str:
    return "".join(" " if token.type == "softbreak" else token.content for token in tokens or ())


def links_in(inline: Token) -> Iterator[list[Token]]:
    """Yields the tokens of each link, from its opening to its closing."""
    tokens, first = inline.children or [], 0
    for at, token in enumerate(tokens):
        if token.type == "link_open":
            first = at
        elif token.type == "link_close":
            yield tokens[first:at + 1]


class Document:
    """A parsed page. Changes to its tokens show in html()."""

    def __init__(self, markdown: str) -> None:
        self._parser = MarkdownIt("commonmark", {"html": False})  # <angle brackets> are text
        self._parser.enable(["table", "strikethrough"])
        self._parser.add_render_rule("fence", _fence)
        self._parser.add_render_rule("heading_close", _heading_close)
        self.tokens: list[Token] = self._parser.parse(markdown)
        starts = [at for at, token in enumerate(self.tokens) if token.type == "heading_open"]
        titles = [text_of(self.tokens[at + 1].children) for at in starts]
        self.headings = []
        for at, title, anchor in zip(starts, titles, anchors_of(titles)):
            self.tokens[at].attrSet("id", anchor)
            self.headings.append(Heading(int(self.tokens[at].tag[1]), title, anchor))

    def html(self) -> str:
        return str(self._parser.renderer.render(self.tokens, self._parser.options, {}))


def _fence(_renderer: Any, tokens: list[Token], at: int, *_: Any) -> str:
    language, code = tokens[at].info.strip(), tokens[at].content
    if language == "mermaid":
        # With the class `mermaid`, the theme would load Mermaid from another host.
        return f'<div class="diagram">{html.escape(code)}</div>\n'
    try:
        lexer = get_lexer_by_name(language)
    except ClassNotFound:
        lexer = TextLexer()
    colored = pygments.highlight(code, lexer, HtmlFormatter(nowrap=True))
    return f'<div class="highlight"><pre><code>{colored}</code></pre></div>\n'


def _heading_close(_renderer: Any, tokens: list[Token], at: int, *_: Any) -> str:
    anchor = tokens[at - 2].attrGet("id")
    return (f'<a class="headerlink" href="#{anchor}" title="Link to this section">¶</a>'
            f"</{tokens[at].tag}>\n")
