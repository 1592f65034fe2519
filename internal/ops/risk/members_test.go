package risk

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// A host whose disk is missing must first mount it, and must not be told to replace or evict anything.
func TestMissingDiskIsTheRemedy(t *testing.T) {
	for name, change := range map[string]func(*Facts){
		"its member is down": func(f *Facts) { stop(f, 1) },
		"no quorum":          func(f *Facts) { f.Status.Quorum = false },
		"it is no member":    func(f *Facts) { f.Status.Self = 0 },
	} {
		f := healthy(3)
		f.Status.Unmounted = &joiner.Unmounted{Dir: "/disk/etcd", Point: "/disk", File: "/record"}
		change(f)
		found := quorum(*f)
		if len(found) != 1 {
			t.Fatalf("%s: the findings are %+v, want one", name, found)
		}
		if steps := found[0].Advice().String(); !strings.HasPrefix(steps, "Mount the disk at /disk") || containsAny(steps, []string{"evict", "replace"}) {
			t.Errorf("%s: the steps are %q", name, steps)
		}
	}
}
