package render

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

func TestResizeScreens(t *testing.T) {
	hosts := []resizedHost{{Name: "n1", SupportsResize: true}, {Name: "n2", SupportsResize: true}, {Name: "n3"}}

	screentest.Run(t, "testdata/resize_screen.txt", map[string]screen.Drawer{
		"grow":   Resize{Size: new(3), Hosts: hosts[:1], Setup: new("elastic-etcd setup --hosts n1")},
		"shrink": Resize{Size: new(1), Hosts: hosts, Remove: []removal{{3, "n3", false, "elastic-etcd evict 3"}, {2, "n2", true, "elastic-etcd leave"}}},
	})
}
