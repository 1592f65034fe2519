// What the search prefers. VitePress sends these functions to the browser as text, so they can use nothing around them.
import type { DefaultTheme } from "vitepress"

export const miniSearch: DefaultTheme.LocalSearchOptions["miniSearch"] = {
  options: {
    // A flag or a reason code is one word.
    tokenize: text => text.match(/[\p{L}\p{N}]+(?:[-_.][\p{L}\p{N}]+)*/gu) ?? [],
    // Without its ending, "expired" finds "expires". The "no" of "no quorum" is no filler.
    processTerm: word =>
      /^(a|an|the|to|of|in|on|is|do|i|how|my)$/i.test(word) ? null : word.toLowerCase().replace(/^([a-z]{4,}?)(ing|ed|es|e|s)$/, "$1"),
  },
  searchOptions: {
    fuzzy: false,
    prefix: (word, _, words) => words.length === 1 || !/^(..?|not|etcd)$/.test(word), // "no" must not find "nothing"

    // The guide comes first. The generated references repeat the words of every subject, and would otherwise come before
    // the chapter that explains it.
    boostDocument(id: string, word, section) {
      const page = id.match(/\/docs\/([\w/-]+)\.html/)?.[1]
      if (!page || page.startsWith("internals/")) return 0.3
      if (/^reference\/(commands|decision-table|json)$/.test(page)) return 0.5
      if (page === "reference/troubleshooting") return /^[a-z-]+$/.test(String(section?.title)) ? 1 : 3 // a reason code, or a symptom
      if (page.startsWith("reference/")) return 1
      if (!page.startsWith(word)) return 3

      // The name of a chapter's file is a keyword, too: "backup" finds "Back up".
      const isTop = (section?.titles as string[]).length === 0
      return isTop ? 24 : 6
    },
  },
}
