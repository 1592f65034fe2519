package symlinks

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestLeadsThrough(t *testing.T) {
	root := t.TempDir()
	links := map[string]string{
		"home": "var/home", "data": "/home/etcd", "loop": "loop", "up": "srv/../root", "root/out": "/srv",
		"nfs/data": "/home/etcd", "backups": "nfs",
	}
	for link, target := range links {
		_ = os.MkdirAll(filepath.Dir(filepath.Join(root, link)), 0o755) // Symlink reports a failure
		if err := os.Symlink(target, filepath.Join(root, link)); err != nil {
			t.Fatal(err)
		}
	}

	for path, want := range map[string]bool{
		"/home": true, "/var/home/etcd": true, "/data/member": true, "/up/a": true, "/root/out/etcd": true,
		"/homes": false, "/srv/home": false, "/loop/a": false, "home/a": false, "": false, "/backups/data": false,
	} {
		if got := LeadsThrough(root, path, []string{"/home", "/root"}, []string{"/nfs"}); got != want {
			t.Errorf("LeadsThrough(%q) = %t, want %t", path, got, want)
		}
	}
}

func TestResolveExisting(t *testing.T) {
	dir := ResolveExisting(t.TempDir())
	if err := errors.Join(os.Symlink(".", dir+"/here"), os.Symlink("gone", dir+"/dangling")); err != nil {
		t.Fatal(err)
	}

	for path, want := range map[string]string{"/here": "", "/here/a/b/": "/a/b", "/here/dangling/a": "/dangling/a"} {
		if got := ResolveExisting(dir + path); got != dir+want {
			t.Errorf("%s leads to %s, want %s", path, got, dir+want)
		}
	}
}
