package maintain

import (
	"cmp"
	"fmt"
	"io"
	"maps"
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
	// prefixesCounted limits the memory for keys that have nothing in common.
	prefixesCounted = 512
)

// prefixCounter finds the largest prefixes of keys that come in any order.
type prefixCounter struct {
	keys  int
	bytes int64
	below map[string]*prefixCounter
}

func (c *prefixCounter) add(key string, bytes int64) {
	key = key[:min(len(key), prefixLength)]
	for depth, prefix := 0, ""; ; depth++ {
		c.keys++
		c.bytes += bytes
		next := longerPrefix(key, len(prefix))
		if depth == prefixDepth || next == prefix {
			return
		}
		c, prefix = c.child(next), next
	}
}

// child forgets the smaller half of the prefixes if there are too many. A large one soon outgrows them.
func (c *prefixCounter) child(prefix string) *prefixCounter {
	if child, isCounted := c.below[prefix]; isCounted {
		return child
	}

	if c.below == nil {
		c.below = map[string]*prefixCounter{}
	}
	if len(c.below) == prefixesCounted {
		for _, small := range c.bySize()[prefixesCounted/2:] {
			delete(c.below, small)
		}
	}

	child := &prefixCounter{}
	c.below[strings.Clone(prefix)] = child
	return child
}

func (c *prefixCounter) bySize() []string {
	return slices.SortedFunc(maps.Keys(c.below), func(a, b string) int {
		return cmp.Or(cmp.Compare(c.below[b].bytes, c.below[a].bytes), cmp.Compare(a, b))
	})
}

// largest returns the largest prefixes, the largest first.
func (c *prefixCounter) largest() (all []Prefix) {
	for _, prefix := range c.bySize()[:min(len(c.below), prefixesKept)] {
		child := c.below[prefix]
		all = append(all, Prefix{prefix, child.keys, child.bytes, child.largest()})
	}
	return all
}

// describeLargest names the prefixes that have a tenth of the bytes or more, for a sentence. It returns "" if there is none.
func (c *prefixCounter) describeLargest() string {
	var parts []string
	for _, p := range c.largest() {
		if len(p.Below) > 0 && 2*p.Below[0].Bytes > p.Bytes { // the longer prefix says more
			p = p.Below[0]
		}
		if 10*p.Bytes >= c.bytes {
			parts = append(parts, fmt.Sprintf("%q (%s)", p.Prefix, format.Bytes(p.Bytes)))
		}
	}
	return strings.Join(parts, ", ")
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
