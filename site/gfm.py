"""Makes MkDocs read Markdown as GitHub does.

MkDocs uses Python-Markdown, which is older than CommonMark: it wants four spaces in lists, treats "\\|" in tables
differently, and makes other anchors. This extension replaces its parser with markdown-it. MkDocs checks the links.
"""

import html
import re
from collections import Counter
from xml.etree import ElementTree

from markdown import Extension
from markdown.blockparser import BlockParser
from markdown_it import MarkdownIt
from mkdocs.exceptions import PluginError
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_name
from pygments.util import ClassNotFound


def parse(text):
    """Returns the elements of a page. Raw HTML in it must be well-formed."""
    parser = MarkdownIt("commonmark").enable(["table", "strikethrough"])
    parser.add_render_rule("fence", render_code)
    try:
        root = ElementTree.fromstring(f"<div>{parser.render(text)}</div>")
    except ElementTree.ParseError as error:
        raise PluginError(f"The page has malformed HTML, such as a <PLACEHOLDER> without backquotes: {error}")
    except ClassNotFound as error:
        raise PluginError(f"The site cannot show a code block: {error}. A diagram must be an SVG file.")
    add_anchors(root)
    return root


def render_code(_renderer, tokens, index, _options, _env):
    block = tokens[index]
    language = block.info.strip() or "text"
    code = html.escape(block.content)
    if language != "text":
        code = highlight(block.content, get_lexer_by_name(language), HtmlFormatter(nowrap=True))
    return f'<div class="highlight"><pre><code>{code}</code></pre></div>\n'


def text_of(element):
    return "".join(element.itertext())


def is_heading(element):
    return re.fullmatch("h[1-6]", element.tag) is not None


def add_anchors(root):
    seen = Counter()
    for element in root.iter():
        if is_heading(element):
            anchor = re.sub(r"[^\w -]", "", text_of(element).lower()).replace(" ", "-")
            element.set("id", f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor)
            seen[anchor] += 1
        elif element.tag == "a" and "href" not in element.attrib:
            element.tag = "span"  # MkDocs takes every <a> for a link


class Parser(BlockParser):
    def parseDocument(self, lines):
        self.root = parse("\n".join(lines))
        for element in self.root.iter():
            # Python-Markdown writes text that looks like an entity without escaping it.
            element.text = element.text and element.text.replace("&", "&amp;")
            element.tail = element.tail and element.tail.replace("&", "&amp;")
        return ElementTree.ElementTree(self.root)


class GitHubMarkdown(Extension):
    def extendMarkdown(self, md):
        md.parser = Parser(md)
        for name in "normalize_whitespace", "fenced_code_block", "html_block":
            md.preprocessors.deregister(name)
        for name in "inline", "prettify":
            md.treeprocessors.deregister(name)
