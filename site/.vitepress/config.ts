// The manual as a web site, which "make site" builds. It has the layout of the repository.
import { globSync } from "node:fs"
import path from "node:path"
import { defineConfig } from "vitepress"
import { checkPages, copyExamples, gitHubMarkdown } from "./markdown.ts"
import { contents, htmlOf, indexOf, navigation, pages, root } from "./pages.ts"
import { miniSearch } from "./search.ts"

const { PROJECT_URL: projectURL = "", SITE_URL: siteURL = "" } = process.env
const address = siteURL ? new URL(siteURL.replace(/\/?$/, "/")) : undefined
const base = address?.pathname ?? "/"

export default defineConfig({
  title: "elastic-etcd",
  description: "Set up and operate etcd clusters on ordinary Linux hosts",
  base,
  sitemap: address && { hostname: address.href },
  head: [["link", { rel: "icon", href: base + "logo.svg" }]],
  metaChunk: true, // one copy of the navigation for all pages

  srcDir: root,
  srcExclude: globSync("**/*.md", { cwd: root, exclude: ["**/node_modules", ...pages] }),
  rewrites: indexOf,
  markdown: gitHubMarkdown(projectURL),
  buildEnd({ outDir }) {
    checkPages()
    copyExamples(outDir)
  },

  themeConfig: {
    logo: "/logo.svg",
    nav: [{ text: "Contents", link: "/" + htmlOf(contents) }, ...(projectURL ? [{ text: "Source code", link: projectURL }] : [])],
    sidebar: navigation(),
    outline: [2, 3],
    search: { provider: "local", options: { detailedView: true, miniSearch } },
  },

  vite: {
    publicDir: path.join(root, "site/public"),
    // The pages are compiled to modules that import Vue, and have no node_modules above them.
    resolve: { alias: { vue: path.join(root, "site/node_modules/vue") } },
    build: {
      assetsInlineLimit: 0, // a diagram stays a file, which the reader can open and enlarge
      chunkSizeWarningLimit: 2000, // the index of the search, which is loaded on demand
    },
  },
})
