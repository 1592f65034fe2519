// Rewrites each query before the theme's search sees it. hooks.py puts this in front of the theme's web worker.
//
// That search looks for each word as a prefix, so "a" would match "adopt" and "no" would match "nothing", while "expired"
// would miss "expires". It also reads a leading hyphen as "without this word", and so finds nothing for a flag.
addEventListener("message", ({data: message}) => {
  const QUERY = 2
  if (message.type !== QUERY || message.data.includes('"')) return

  const isFiller = word => /^(a|an|the|to|of|in|on|is|do|does|i|how|my|)$/i.test(word)
  const withoutEnding = word => word.replace(/(\w{4})(ing|ed|es|e|s)$/, "$1")
  const whole = word => word + "^1" // a word with a weight is not taken as a prefix
  const words = message.data.split(/[\s?-]+/).filter(word => !isFiller(word))
  message.data = words.map(word => words.length > 1 && /^(\w\w?|not)$/.test(word) ? whole(word) : withoutEnding(word)).join(" ")
});
