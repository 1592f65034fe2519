package trial

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/internal/sys/account"
)

func TestBothNamespacesMustBeOwn(t *testing.T) {
	for _, c := range []struct {
		mnt, net string
		want     bool
	}{{"own", "own", true}, {"host", "own", false}, {"own", "host", false}, {"own", "", false}} {
		proc := t.TempDir()
		for link, namespace := range map[string]string{"/1/ns/mnt": "host", "/1/ns/net": "host", "/self/ns/mnt": c.mnt, "/self/ns/net": c.net} {
			must(t, os.MkdirAll(filepath.Dir(proc+link), 0o700))
			if namespace != "" {
				must(t, os.Symlink(namespace, proc+link))
			}
		}

		if got := sharedNamespaces(proc) == 0; got != c.want {
			t.Errorf("isolated with mnt %q and net %q = %t, want %t", c.mnt, c.net, got, c.want)
		}
	}
}

func TestMountsWithoutSystemd(t *testing.T) {
	runtime.LockOSThread() // never unlocked, so the namespace ends with the test
	if err := syscall.Unshare(syscall.CLONE_NEWNS); err != nil {
		t.Skipf("needs root: %v", err)
	}

	must(t, syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_SLAVE, ""))
	dir := t.TempDir()

	must(t, mountFirst(dir, "unavailable", "tmpfs"))
	defer func() { must(t, syscall.Unmount(dir, 0)) }()
	must(t, os.Mkdir(dir+"/logs", 0o700))
	must(t, makeReadOnly(dir+"/logs/new"))

	if err := os.WriteFile(dir+"/logs/new", nil, 0o600); !errors.Is(err, syscall.EROFS) {
		t.Errorf("error of a write = %v, want a read-only file system", err)
	}
}

func TestEtcdHasTheRightsOfItsUnit(t *testing.T) {
	got := plan{User: account.Account{UID: 1, GID: 2, Groups: []int{3}}, Capabilities: 1 << 10}.credentials()

	if want := (&syscall.Credential{Uid: 1, Gid: 2, Groups: []uint32{3}}); !reflect.DeepEqual(got.Credential, want) {
		t.Errorf("credential = %+v, want %+v", got.Credential, want)
	}
	if !slices.Equal(got.AmbientCaps, []uintptr{10}) {
		t.Errorf("capabilities = %v, want [10]", got.AmbientCaps)
	}
}
