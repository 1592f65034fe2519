package risk

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// A host whose disk is missing must not be told to start, replace or evict anything.
func TestMissingDiskIsTheRemedy(t *testing.T) {
	for name, change := range map[string]func(*Facts){
		"its member is down": func(f *Facts) { stop(f, 1) },
		"no quorum":          func(f *Facts) { f.Status.Quorum = false },
		"it is no member":    func(f *Facts) { f.Status.Self = 0 },
	} {
		f := healthy(3)
		f.Status.Unmounted = &joiner.Unmounted{Dir: "/disk/etcd", Point: "/disk", File: "/record"}
		change(f)
		if found := quorum(*f); len(found) != 1 || !strings.HasPrefix(found[0].Remedy.String(), "On this host, /disk/etcd is on the disk at /disk, which is not mounted") {
			t.Errorf("%s: %+v", name, found)
		}
	}
}
