package restore

import (
	"os"
	"path/filepath"
	"testing"
)

func TestIsSameDir(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}

	for other, want := range map[string]bool{
		dir + "/new/etcd":    true,
		link + "/new/etcd":   true,
		link + "/new/other":  false,
		link + "/other/etcd": false,
		"new/etcd":           false,
	} {
		if got := isSameDir(other, dir+"/new/etcd"); got != want {
			t.Errorf("%s: got %v, want %v", other, got, want)
		}
	}
}
