package maintain

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Prefix sums up the keys that have a common prefix.
type Prefix struct {
	Prefix string   `json:"prefix"`
	Keys   int      `json:"keys"`
	Bytes  int64    `json:"bytes"` // of keys and values
	Below  []Prefix `json:"below,omitempty"`
}

const (
	prefixDepth  = 2
	prefixLength = 80 // bytes
	prefixesKept = 5  // on each level
)

// add counts a key. Keys must be added in sorted order. A prefix is then complete when the next one begins, and can
// be discarded unless it is among the largest.
func (p *Prefix) add(key string, bytes int64) {
	key = key[:min(len(key), prefixLength)]
	for depth := 0; ; depth++ {
		p.Keys++
		p.Bytes += bytes
		next := longerPrefix(key, len(p.Prefix))
		if depth == prefixDepth || next == p.Prefix {
			return
		}
		p = p.child(next)
	}
}

func (p *Prefix) child(prefix string) *Prefix {
	if i := slices.IndexFunc(p.Below, func(b Prefix) bool { return b.Prefix == prefix }); i >= 0 {
		return &p.Below[i]
	}
	p.Below = append(p.largest(), Prefix{Prefix: strings.Clone(prefix)})
	return &p.Below[len(p.Below)-1]
}

// largest drops all but the largest prefixes below p, and returns the remaining ones, the largest first.
func (p *Prefix) largest() []Prefix {
	slices.SortStableFunc(p.Below, func(a, b Prefix) int { return cmp.Compare(b.Bytes, a.Bytes) })
	p.Below = p.Below[:min(len(p.Below), prefixesKept)]
	for i := range p.Below {
		p.Below[i].largest()
	}
	return p.Below
}

// longerPrefix extends the first n bytes of key up to and including the next "/" or ":". If there is no further
// separator, the prefix ends before the next digit, so that job-1 and job-2 count together.
func longerPrefix(key string, n int) string {
	if n == len(key) {
		return key
	}
	if i := strings.IndexAny(key[n+1:], "/:"); i >= 0 {
		return key[:n+i+2]
	}
	if i := strings.IndexAny(key[n:], "0123456789"); i >= 0 && n+i > 0 {
		return key[:n+i]
	}
	return key
}

func writePrefixes(w io.Writer, prefixes []Prefix, indent string) {
	for _, p := range prefixes {
		fmt.Fprintf(w, "%s%q: %s in %s\n", indent, p.Prefix, format.Bytes(p.Bytes), format.Count(p.Keys, "key", "keys"))
		writePrefixes(w, p.Below, indent+"  ")
	}
}
