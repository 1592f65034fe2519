"""Tells MkDocs which files of the repository are pages, how they are ordered, where links to other files lead, and
what the search prefers.

The site has the layout of the repository, so relative links between pages need no change.
"""

import json
import os
import re
from pathlib import Path
from urllib.parse import unquote, urlsplit

from markdown import Extension
from markdown.treeprocessors import Treeprocessor
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File

import gfm

ROOT = Path(__file__).resolve().parent.parent
PROJECT_URL = os.environ.get("PROJECT_URL", "")

CONTENTS = "docs/README.md"
PAGES = ["*.md", "docs/**/*.md", "contrib/**/README.md", "packaging/README.md", "e2e/README.md"]
PICTURES = ["docs/**/*.svg"]

# The weight of a page in the search, by the first pattern that matches. The main way comes first. The generated
# references repeat the words of every subject, and would otherwise come before the chapter that explains it.
BOOSTS = [
    (r"docs/index\.html", 0.3),
    (r"docs/(first-aid|adopt|move|hook|flatcar|group|kubernetes)\.html", 1.5),
    (r"docs/([a-z-]+|reference/troubleshooting)\.html", 3),
    (r"docs/reference/(commands|decision-table|json)\.html", 0.5),
    (r"docs/reference/.*|index\.html", 1),
    (r".*", 0.3),
]


def find(patterns):
    """Returns the matching files."""
    paths = [path for pattern in patterns for path in sorted(ROOT.glob(pattern))]
    return [path.relative_to(ROOT).as_posix() for path in paths]


def target_of(page, link):
    """Returns the path in the repository to which a link leads, or None if there is no such file."""
    url = urlsplit(link.get("href"))
    path = ((ROOT / page).parent / unquote(url.path)).resolve()
    if url.scheme or not url.path or not path.exists() or not path.is_relative_to(ROOT):
        return None
    return path.relative_to(ROOT).as_posix()


def navigation():
    """Returns a group for each heading of docs/README.md that has a list below it."""
    groups = [{"Home": "README.md"}, {"Contents": CONTENTS}]
    for block in gfm.parse((ROOT / CONTENTS).read_text(encoding="utf-8")):
        if gfm.is_heading(block):
            title = gfm.text_of(block)
        elif block.tag in ("ol", "ul"):
            groups.append({title: [entry_of(item) for item in block]})
    return groups


def entry_of(item):
    """Returns the page that an item of a list links to, or the group of the list that it contains."""
    inner, link = item.find("ul"), item.find(".//a")
    if inner is not None:
        return {gfm.text_of(item).strip().splitlines()[0]: [entry_of(each) for each in inner]}
    if link is None:
        raise PluginError(f"{CONTENTS} lists {gfm.text_of(item)!r} without a link")
    return {gfm.text_of(link): os.path.normpath(Path(CONTENTS).parent / link.get("href"))}


class SourceLinks(Extension, Treeprocessor):
    """Redirects the links to examples and code: to the repository, or without PROJECT_URL to a copy on the site."""

    # on_page_markdown sets these before each page is rendered.
    page = None
    files = None
    site_config = None

    def extendMarkdown(self, md):
        md.treeprocessors.register(self, "source_links", 10)  # before MkDocs checks the links

    def run(self, root):
        for link in root.iter("a"):
            target = target_of(self.page, link)
            if target is not None:  # MkDocs reports the broken ones
                self.redirect(link, target)

    def redirect(self, link, target):
        fragment = urlsplit(link.get("href")).fragment
        anchor = fragment and "#" + fragment
        is_directory = (ROOT / target).is_dir()
        page = f"{target}/README.md" if is_directory else target
        if self.files.get_file_from_path(page):
            link.set("href", self.relative(page) + anchor)
        elif PROJECT_URL:
            link.set("href", f"{PROJECT_URL}/{'tree' if is_directory else 'blob'}/HEAD/{target}{anchor}")
        elif is_directory:
            link.tag, link.attrib = "abbr", {"title": f"{target} in the source tree"}
        else:
            # A browser shows a file with this ending, where it would offer to download the others.
            copy = target.removesuffix(".txt") + ".txt"
            if not self.files.get_file_from_path(copy):
                self.files.append(File.generated(self.site_config, copy, abs_src_path=str(ROOT / target)))
            link.set("href", self.relative(copy))

    def relative(self, path):
        return os.path.relpath(ROOT / path, (ROOT / self.page).parent)


source_links = SourceLinks()


def on_config(config):
    config.markdown_extensions += [gfm.GitHubMarkdown(), source_links]
    config.nav = navigation()
    if PROJECT_URL:
        config.nav.insert(2, {"Source code": PROJECT_URL})


def on_files(files, config):
    for path in find(PAGES + PICTURES):
        files.append(File(path, str(ROOT), config.site_dir, config.use_directory_urls))


def on_page_markdown(_markdown, page, config, files):
    source_links.page, source_links.files, source_links.site_config = page.file.src_uri, files, config


def boost_of(section):
    page = section["location"].partition("#")[0]
    is_reason_code = page.endswith("/troubleshooting.html") and section["title"].startswith("<code>")
    return 1 if is_reason_code else next(boost for pattern, boost in BOOSTS if re.fullmatch(pattern, page))


def on_post_build(config):
    site = Path(config.site_dir)
    index_file = site / "search/search_index.json"
    index = json.loads(index_file.read_bytes())
    for section in index["docs"]:
        section["boost"] = boost_of(section)
        # The name of a chapter's file is a keyword, too: "backup" finds "Back up".
        chapter = re.fullmatch(r"docs/([a-z-]+)\.html", section["location"])
        if chapter and chapter[1] not in section["title"].lower():
            section["tags"] = [chapter[1]]
    index_file.write_text(json.dumps(index, separators=(",", ":")))

    [worker] = site.glob("assets/javascripts/workers/search.*.min.js")
    worker.write_bytes((ROOT / "site/search.js").read_bytes() + worker.read_bytes())
