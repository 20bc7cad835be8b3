"""Makes the built site work from a folder, without a server or a network."""

import json
import shutil
import subprocess
from pathlib import Path

from .faults import DownloadFailed, Faults

NPM = ["npm", "ci", "--json", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund",
       "--no-update-notifier", "--fetch-retries=1", "--fetch-timeout=30000"]
# npm's codes for a wrong checksum, a stale lock file and a full disk.
LOCAL_FAULTS = ("EINTEGRITY", "EUSAGE", "ENOSPC")
MERMAID = {"mermaid.js": "dist/mermaid.tiny.js", "mermaid-LICENSE.txt": "LICENSE"}
# These files are for web servers, for debuggers, or for other languages than English.
UNUSED = ("404.html", "sitemap.xml*", "assets/*/*.map", "assets/javascripts/lunr",
          "assets/javascripts/workers", "assets/images", "search/search_index.json")


def error_code_in(output: str) -> str | None:
    try:
        return str(json.loads(output)["error"]["code"])
    except (ValueError, KeyError):
        return None


def add_mermaid(root: Path, site: Path, scratch: Path) -> None:
    """npm fetches the version in package-lock.json, and verifies its checksum."""
    for name in ("package.json", "package-lock.json"):
        shutil.copy(root / "manual" / name, scratch)
    done = subprocess.run(NPM, cwd=scratch, text=True, stdin=subprocess.DEVNULL,
                          capture_output=True, check=False)
    if done.returncode != 0:
        failure = Faults if error_code_in(done.stdout) in LOCAL_FAULTS else DownloadFailed
        raise failure("npm failed:", done.stderr.strip())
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
