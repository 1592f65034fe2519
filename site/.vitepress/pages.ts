// Which files of the repository are pages, and how they are ordered. All paths are relative to its root.
import { globSync, readFileSync } from "node:fs"
import path from "node:path"
import MarkdownIt from "markdown-it"
import type { DefaultTheme } from "vitepress"

export const root = path.resolve(import.meta.dirname, "../..")
export const contents = "docs/README.md"
export const pages = globSync(["*.md", "docs/**/*.md", "contrib/**/README.md", "{packaging,e2e}/README.md"], { cwd: root })

export const indexOf = (page: string) => page.replace(/(^|\/)README\.md$/, "$1index.md")
export const htmlOf = (page: string) => indexOf(page).replace(/\.md$/, ".html")

/** Returns a group for each heading of the contents that has a list below it. Fails if a page of docs is not listed. */
export function navigation(): DefaultTheme.SidebarItem[] {
  const parser = new MarkdownIt({ html: true })
  const tokens = parser.parse(readFileSync(path.join(root, contents), "utf8"), {})
  const unlisted = new Set(pages.filter(page => page.startsWith("docs/") && page !== contents))
  const groups: DefaultTheme.SidebarItem[] = []
  const parents: DefaultTheme.SidebarItem[] = [] // the heading, and then the open list item of each level

  for (const [i, token] of tokens.entries()) {
    if (token.type === "list_item_close") parents.pop()
    if (token.type !== "heading_open" && token.type !== "list_item_open") continue

    const line = tokens.slice(i).find(next => next.type === "inline")?.children ?? []
    const start = line.findIndex(part => part.type === "link_open")
    const label = start < 0 ? line : line.slice(start, line.findIndex(part => part.type === "link_close"))
    const words = (token.type === "heading_open" ? line : label).filter(part => part.type === "text" || part.type === "code_inline")
    const item: DefaultTheme.SidebarItem = { text: parser.utils.escapeHtml(words.map(part => part.content).join("").trim()) }
    if (token.type === "heading_open") {
      groups.push(item)
      parents[0] = item
      continue
    }

    if (start >= 0) {
      const page = path.join(path.dirname(contents), String(line[start].attrGet("href")))
      unlisted.delete(page)
      item.link = "/" + htmlOf(page)
    }
    const parent = parents[parents.length - 1]
    parent.items = [...(parent.items ?? []), item]
    parents.push(item)
  }

  if (unlisted.size > 0) throw new Error(`${contents} does not list ${[...unlisted].join(", ")}`)
  return groups.filter(group => group.items)
}
