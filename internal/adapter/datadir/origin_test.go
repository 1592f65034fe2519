package datadir

import (
	"os"
	"path/filepath"
	"reflect"
	"syscall"
	"testing"
)

func TestStoredOrigin(t *testing.T) {
	want := Origin{Cluster: 0xbed5749cfd4adebc, Secrets: []string{"0123abcd", "89abcdef"}}
	if got := ReadOrigin("testdata/origin-1"); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestTakeChangesOnlyEtcdsFiles(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root to change owners")
	}

	const former, etcd = 4242, 4343
	want := map[string]uint32{
		"disk": etcd, "disk/data": etcd, "disk/data/member/snap/db": etcd, "disk/data" + fallbackSuffix: etcd, "log/wal/0.wal": etcd,
		"disk/other": former, "outside": former, "disk/data/of-root": 0, "log": 0,
	}
	top := tree(t, map[string]string{
		"disk/data/member/snap/db": "", "disk/data" + fallbackSuffix: "", "log/wal/0.wal": "", "disk/other": "", "outside": "", "disk/data/of-root": "",
	})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	in := func(name string) string { return filepath.Join(top, name) }
	must(os.Link(in("outside"), in("disk/data/link")))
	must(os.Symlink(in("outside"), in("disk/data/symlink")))
	must(os.Lchown(in("disk/data/symlink"), former, former))
	for name, uid := range want {
		if uid != 0 {
			must(os.Chown(in(name), former, former))
		}
	}

	for _, first := range []bool{true, false} {
		if found, err := (&Owner{etcd, etcd}).Take(in("disk/data"), in("log/wal"), false); err != nil || found != first {
			t.Fatalf("first call: %t, found: %t: %v", first, found, err)
		}
	}

	for name, uid := range want {
		info, err := os.Stat(in(name))
		must(err)
		if got := info.Sys().(*syscall.Stat_t).Uid; got != uid {
			t.Errorf("%s belongs to %d, want %d", name, got, uid)
		}
	}
}
