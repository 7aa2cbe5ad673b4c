"""Hooks of mkdocs, which label table cells, and let the search work without a web server.

A browser lets a page from a file neither fetch the index nor start the theme's search worker.
It may load scripts, so both are also written into one script.  search.js uses it.

Material's own plugin for this is missing in Debian 12, and loads a script from the internet.
"""

import json
import re
import shutil
from itertools import cycle
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import Files
from mkdocs.structure.pages import Page
from mkdocs.utils import get_relative_url

SCRIPT = "search/search.js"


def label_cells(table: re.Match[str]) -> str:
    """Returns a table whose cells have the name of their column as an attribute."""
    headings = re.findall(r"<th\b[^>]*>(.*?)</th>", table[0], re.DOTALL)
    names = (re.sub(r"<[^>]*>", "", heading).replace('"', "&quot;") for heading in headings)
    tags = cycle(f'<td data-name="{name}"' if name else "<td" for name in names)

    return re.sub(r"<td\b", lambda _: next(tags), table[0])


def on_page_content(html: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """Labels the cells of each table, because a phone shows them below each other."""
    return re.sub(r"<table>.*?</table>", label_cells, html, flags=re.DOTALL)


def on_post_page(output: str, page: Page, config: MkDocsConfig) -> str:
    """Loads search.js before the theme's script, which extra_javascript cannot do."""
    script = f'<script src="{get_relative_url(SCRIPT, page.url)}"></script>'

    return output.replace("</head>", script + "</head>", 1)


def on_post_build(config: MkDocsConfig) -> None:
    """Writes both scripts.  Hooks run after the search plugin, so the index exists."""
    site = Path(config["site_dir"])
    index = (site / "search/search_index.json").read_text(encoding="utf-8")
    (worker,) = site.glob("assets/javascripts/workers/search*.min.js")
    source = json.dumps(worker.read_text(encoding="utf-8"))

    shutil.copyfile(Path(__file__).with_name("search.js"), site / SCRIPT)
    (site / "search/search_index.js").write_text(
        f"var __index = {index};\nvar __worker = {source};\n", encoding="utf-8"
    )
