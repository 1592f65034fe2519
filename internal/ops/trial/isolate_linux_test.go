package trial

import (
	"os"
	"path/filepath"
	"reflect"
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

		if got := hasOwnNamespaces(proc); got != c.want {
			t.Errorf("isolated with mnt %q and net %q = %t, want %t", c.mnt, c.net, got, c.want)
		}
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
