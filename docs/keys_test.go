package docs

import (
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

var (
	keyInCode   = regexp.MustCompile(`(?:"_elastic-etcd/|\bReservedPrefix \+ ")([a-z-]+/?)"`)
	keyInManual = regexp.MustCompile("(?m)^\\| `_elastic-etcd/([a-z-]+/?)")
)

// TestKeys: the manual lists each key that elastic-etcd writes in a cluster, and no other.
func TestKeys(t *testing.T) {
	var written []string
	for _, p := range listed(t) {
		for _, file := range p.GoFiles {
			written = append(written, firstGroups(keyInCode, read(t, filepath.Join(p.Dir, file)))...)
		}
	}
	documented := firstGroups(keyInManual, read(t, "docs/reference/configuration.md"))
	slices.Sort(written)
	slices.Sort(documented)
	if written = slices.Compact(written); len(written) == 0 || !slices.Equal(written, documented) {
		t.Errorf("the code has the keys %q, and docs/reference/configuration.md lists %q", written, documented)
	}
}

func firstGroups(re *regexp.Regexp, text string) (groups []string) {
	for _, match := range re.FindAllStringSubmatch(text, -1) {
		groups = append(groups, match[1])
	}
	return groups
}
