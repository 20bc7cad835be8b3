"""The pages of the manual: those of docs/, and those that the build generates."""

import dataclasses
from pathlib import Path

START = "docs/README.md"
OPENAPI = "docs/reference/openapi.yaml"


@dataclasses.dataclass(frozen=True)
class Page:
    #: The path from the root of the tree, at which links begin. A generated page has no file there.
    path: str
    markdown: str
    #: The files from which the page is generated, each with its anchor on the page, or "".
    sources: dict[str, str] = dataclasses.field(default_factory=dict)

    @property
    def name(self) -> str:
        """The path by which MkDocs knows the page."""
        return self.path.removeprefix("docs/")

    @property
    def title(self) -> str:
        return self.markdown.partition("\n")[0].lstrip("# ")


def written_pages(root: Path) -> list[Page]:
    return [Page(str(file.relative_to(root)), file.read_text(encoding="utf-8"))
            for file in sorted(root.glob("docs/**/*.md"))]


def attachments(root: Path) -> list[str]:
    """Returns the other files of docs/ that the site carries, such as pictures."""
    return [str(file.relative_to(root)) for file in sorted(root.glob("docs/**/*"))
            if file.is_file() and file.suffix != ".md" and file.parent != root / "docs/man"]
