// Rewrites each query before the theme's search sees it. hooks.py puts this in front of the theme's web worker.
//
// That search looks for each word as a prefix, so "a" would match "adopt" and "no" would match "nothing", while
// "expired" would miss "expires". It also reads hyphens as operators, and so finds nothing for a flag.
addEventListener("message", ({data: message}) => {
  const QUERY = 2
  if (message.type !== QUERY || message.data.includes('"')) return

  const isFiller = word => /^(a|an|the|to|of|in|on|is|do|i|how|my|)$/i.test(word)
  const words = message.data.split(/[\s?]+/).map(word => word.replace(/^-+|-+$/g, "")).filter(word => !isFiller(word))
  message.data = words.map(word => {
    if (word.includes("-")) return word.replace(/-+/g, "*") // a flag or a reason code, which is one word in the index
    if (words.length > 1 && /^(\w\w?|not|etcd)$/.test(word)) return word + "^1" // with a weight, it is no prefix
    return word.replace(/(\w{4})(ing|ed|es|e|s)$/, "$1")
  }).join(" ")
});
