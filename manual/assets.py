"""Makes the built site work from a folder, without a server or a network."""

import json
import shutil
from pathlib import Path

from .faults import DownloadFailed, Faults, run

NPM = ["npm", "ci", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund",
       "--no-update-notifier", "--fetch-retries=1", "--fetch-timeout=30000"]
WRONG_LOCK = ("EINTEGRITY", "EUSAGE")  # npm's codes for a wrong checksum and a stale lock file
MERMAID = {"mermaid.js": "dist/mermaid.tiny.js", "mermaid-LICENSE.txt": "LICENSE"}
# These files are for web servers, for debuggers, or for other languages than English.
UNUSED = ("404.html", "sitemap.xml*", "assets/*/*.map", "assets/javascripts/lunr",
          "assets/javascripts/workers", "assets/images", "search/search_index.json")


def add_mermaid(root: Path, site: Path, scratch: Path) -> None:
    """npm fetches the version in package-lock.json, and verifies its checksum."""
    for name in ("package.json", "package-lock.json"):
        shutil.copy(root / "manual" / name, scratch)
    try:
        run(NPM, scratch)
    except Faults as fault:
        if any(code in str(fault) for code in WRONG_LOCK):
            raise
        raise DownloadFailed(str(fault)) from fault
    for name, source in MERMAID.items():
        shutil.copyfile(scratch / "node_modules/@mermaid-js/tiny" / source, site / "assets" / name)


def wrap_search(site: Path) -> None:
    """A page from file:// may load scripts, but may neither fetch a file nor start it as a worker.
    So the index and the theme's worker become scripts for theme/assets/search.js."""
    index = json.loads((site / "search/search_index.json").read_text(encoding="utf-8"))
    worker = next(site.glob("assets/javascripts/workers/search.*.js")).read_text(encoding="utf-8")
    for name, value in (("index", index), ("worker", worker)):
        (site / f"search/coterie-{name}.js").write_text(
            f"window.search{name.title()} = {json.dumps(value)};\n", encoding="utf-8")


def remove_unused(site: Path) -> None:
    for path in [path for pattern in UNUSED for path in site.glob(pattern)]:
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()
