// Makes VitePress read Markdown as GitHub does, and checks the links.
import { cpSync, statSync } from "node:fs"
import path from "node:path"
import type { MarkdownEnv, MarkdownOptions, MarkdownRenderer } from "vitepress"
import { htmlOf, pages, root } from "./pages.ts"

type Token = ReturnType<MarkdownRenderer["parse"]>[number]

// These are filled while the pages are rendered, and used at the end of the build.
const anchors = new Set<string>() // as PAGE#ANCHOR
const linksToAnchors = new Map<string, string>() // from PAGE#ANCHOR to a page that links to it
const examples = new Map<string, string>() // from a file to its copy on the site
const mistakes = new Set<string>()

/** The HTML that a page may contain. Other tags are most likely placeholders, which GitHub would hide. */
const unknownTag = /<(?!a id=|(?:br|details|summary|img|kbd|sub|sup)\b)[a-z][^>]*>/i

export function gitHubMarkdown(projectURL: string): MarkdownOptions {
  return {
    attrs: { disable: true }, // it would swallow text in braces
    linkify: false, // most addresses in the manual are examples
    anchor: { slugify: title => title.toLowerCase().replace(/[^\p{L}\p{N}_ -]/gu, "").replaceAll(" ", "-") },
    config(md) {
      md.disable(["emoji", "snippet", "toc"])
      delete md.renderer.rules.link_open // it would change the anchors of links
      md.renderer.rules.softbreak = () => " " // Vue drops a line break between two elements

      md.core.ruler.push("github", ({ tokens, env }) => {
        const { realPath, path: file }: MarkdownEnv = env
        const page = path.relative(root, realPath ?? file)
        const all = tokens.flatMap(token => [token, ...(token.children ?? [])])
        for (const [i, token] of all.entries()) {
          inspect(page, token)
          if (token.type === "link_open") redirect(page, token, all.slice(i).find(next => next.type === "link_close")!, projectURL)
        }
      })

      // Without v-pre, Vue would evaluate "{{ text }}".
      const render = md.renderer.render.bind(md.renderer)
      md.renderer.render = (...args) => `<div v-pre>${render(...args)}</div>`

      const highlight = md.options.highlight!
      md.options.highlight = (code, language, attributes) =>
        language === "console" ? session(md.utils.escapeHtml(code)) : highlight(code, language, attributes)
    },
  }
}

/** Marks the prompts and the commands of a terminal session, with their continuation lines. */
function session(html: string): string {
  return `<pre><code>${html.trimEnd().replace(/^([$#] )((?:.*\\\n)*.*)/gm, '<span class="prompt">$1</span><b>$2</b>')}</code></pre>`
}

/** Records the anchors that a token defines, and what the site cannot show. */
function inspect(page: string, token: Token) {
  if (token.type === "heading_open") anchors.add(`${page}#${token.attrGet("id")}`)
  if (token.type === "fence" && token.info.trim() === "mermaid") mistakes.add(`${page}: a diagram must be an SVG file`)
  if (token.type !== "html_inline" && token.type !== "html_block") return

  for (const [, id] of token.content.matchAll(/<a id="([^"]+)"/g)) anchors.add(`${page}#${id}`)
  const tag = token.content.replace(/<!--.*?-->/gs, "").match(unknownTag)
  if (tag) throw new Error(`${page} has ${tag[0]}, which looks like a placeholder without backquotes`)
}

/** Points a link at a page of the site. Examples and code are in the repository, or without projectURL in a copy. */
function redirect(page: string, open: Token, close: Token, projectURL: string) {
  const href = open.attrGet("href") ?? ""
  if (URL.canParse(href)) return

  const [file, anchor] = decodeURI(href).split("#")
  const hash = anchor ? "#" + anchor : ""
  const target = file ? path.join(path.dirname(page), file).replace(/\/$/, "") : page
  const isOutside = path.isAbsolute(file) || target.startsWith("..")
  const entry = isOutside ? undefined : statSync(path.join(root, target), { throwIfNoEntry: false })
  const linkedPage = [target, path.join(target, "README.md")].find(name => pages.includes(name))
  const relative = (name: string) => path.relative(path.dirname(page), name)

  if (!entry) {
    mistakes.add(`${page} links to ${href}: there is no such file`)
  } else if (linkedPage) {
    if (anchor) linksToAnchors.set(linkedPage + hash, page)
    if (file) open.attrSet("href", relative(htmlOf(linkedPage)) + hash)
  } else if (projectURL) {
    open.attrSet("href", `${projectURL}/${entry.isDirectory() ? "tree" : "blob"}/HEAD/${target}${hash}`)
  } else if (entry.isDirectory()) {
    open.tag = close.tag = "abbr"
    open.attrs = [["title", `${target} in the source tree`]]
  } else {
    // A browser shows files with these endings, where it would offer to download the others.
    const copy = /\.(txt|svg)$/.test(target) ? target : target + ".txt"
    examples.set(target, copy)
    open.attrSet("href", relative(copy))
  }
}

/** Fails with all mistakes of all pages. */
export function checkPages() {
  for (const [target, page] of linksToAnchors) {
    if (!anchors.has(target)) mistakes.add(`${page} links to ${target}: there is no such heading`)
  }
  if (mistakes.size > 0) throw new Error([...mistakes].join("\n"))
}

export function copyExamples(outDir: string) {
  for (const [file, copy] of examples) cpSync(path.join(root, file), path.join(outDir, copy), { dereference: true })
}
