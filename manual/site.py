"""The steps of the build."""

# mypy: disable-error-code="import"

import logging
import shutil
from pathlib import Path

from mkdocs.commands.build import build
from mkdocs.config import load_config

from . import assets, site_check
from .cpp_reference import cpp_reference
from .faults import Faults
from .links import Links
from .markup import Document
from .navigation import navigation
from .pages import attachments, written_pages
from .python_reference import python_reference
from .routes import routes_page

ICON = "node/ports/admin/console/icon.svg"


def build_site(root: Path, scratch: Path) -> Path:
    """Returns the folder in `scratch` that has the finished site. Raises Faults."""
    pages = [*written_pages(root), routes_page(root), cpp_reference(root, scratch / "headers"),
             python_reference(root)]
    files = attachments(root)
    links = Links(root, pages, files)
    documents = {page.name: Document(page.markdown) for page in pages}
    if faults := [fault for page in pages for fault in links.rewrite(page, documents[page.name])]:
        raise Faults(*faults)

    # MkDocs gets an empty file for each page, and hooks.py supplies the content.
    docs, site = scratch / "docs", scratch / "site"
    for path in [*files, *(page.path for page in pages)]:
        (scratch / path).parent.mkdir(parents=True, exist_ok=True)
        (scratch / path).write_bytes((root / path).read_bytes() if path in files else b"")
    shutil.copyfile(root / ICON, docs / "icon.svg")
    logging.basicConfig(format="mkdocs: %(message)s")
    config = load_config(str(root / "manual/mkdocs.yml"), docs_dir=str(docs), site_dir=str(site),
                         nav=navigation(pages, links))
    config["extra"]["documents"] = documents
    build(config)

    assets.wrap_search(site)
    assets.remove_unused(site)
    # The download comes last, so that a machine without a network also finds broken links.
    (site / "assets/mermaid.js").touch()
    if faults := list(site_check.faults_of(site)):
        raise Faults(*faults)
    assets.add_mermaid(root, site, scratch)
    return site
