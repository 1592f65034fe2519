package etcdauth

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/internal/testenv/interrupt"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

const stepsOfAdd = "RoleAdd RoleGrantPermission UserAdd UserGrantRole"

// addition adds the client app, with a directory that does not exist yet.
func addition(t *testing.T, prefix string) Addition {
	t.Helper()
	client, err := NewClientOf("app", []string{prefix}, false)
	must(t, err)
	return Addition{Client: client, Out: Out(filepath.Join(t.TempDir(), "app")), Auth: AuthRequest{Trigger: NewClient}}
}

// TestAdd: the password is written to disk before it is sent to the cluster, and only its owner can read it.
func TestAdd(t *testing.T) {
	etcd, c := startEtcd(t)
	a := addition(t, "/app/")
	etcd.locked(func() {
		etcd.before = func(method string) error {
			if a.Out.password() == "" {
				t.Errorf("%s comes before the password file", method)
			}
			return nil
		}
	})

	_, err := c.Add(t.Context(), a)
	must(t, err)
	etcd.wantChanges(t, stepsOfAdd)
	if accepted, err := c.acceptsPassword(t.Context(), "app", a.Out.password()); !accepted || err != nil {
		t.Errorf("the password in the file is no login: %v", err)
	}

	for file, forbidden := range map[string]fs.FileMode{".": 0o077, keyFile: 0o177, passwordFile: 0o177, certFile: 0o133, caFile: 0o133} {
		info, err := os.Stat(a.Out.path(file))
		must(t, err)
		if info.Mode()&forbidden != 0 {
			t.Errorf("%s has the mode %s", file, info.Mode())
		}
	}
}

// TestFirstClient: authentication is enabled, and recorded as settled, before the first client's user and role are
// created.
func TestFirstClient(t *testing.T) {
	etcd, c := startEtcd(t)
	etcd.locked(func() { etcd.authIsOn, etcd.settled = false, false })
	issued, err := c.Add(t.Context(), addition(t, "/app/"))
	if err != nil || !issued.Auth.Switched {
		t.Errorf("got %+v, %v", issued.Auth, err)
	}
	etcd.wantChanges(t, "UserAdd RoleAdd UserGrantRole AuthEnable Put "+stepsOfAdd)
}

// TestAddAgain: repeating a call that failed at its last step completes it, and keeps the password.
func TestAddAgain(t *testing.T) {
	etcd, c := startEtcd(t)
	a := addition(t, "/app/")
	etcd.locked(func() {
		etcd.before = func(method string) error {
			if method == "UserGrantRole" {
				return rpctypes.ErrGRPCNoSpace
			}
			return nil
		}
	})

	if _, err := c.Add(t.Context(), a); exit.Code(err) != joiner.ExitNotNow {
		t.Fatalf("got %v", err)
	}

	password := a.Out.password()
	etcd.locked(func() { etcd.before, etcd.changes = nil, nil })
	issued, err := c.Add(t.Context(), a)
	if err != nil || issued.Password != password {
		t.Errorf("got the password %q, want %q: %v", issued.Password, password, err)
	}

	etcd.wantChanges(t, "UserGrantRole")
}

// TestAddOverAnother: only --replace changes an existing client. It grants the new permissions before it revokes the
// old ones.
func TestAddOverAnother(t *testing.T) {
	etcd, c := startEtcd(t)
	first := addition(t, "/app/")
	_, err := c.Add(t.Context(), first)
	must(t, err)
	etcd.wantChanges(t, stepsOfAdd)

	otherDir, otherRights := addition(t, "/app/"), addition(t, "/other/")
	otherRights.Out = first.Out
	for _, a := range []Addition{otherDir, otherRights} {
		if _, err := c.Add(t.Context(), a); exit.Code(err) != joiner.ExitNeedsHuman {
			t.Errorf("%+v: got %v", a, err)
		}
	}

	etcd.wantChanges(t, "")
	if _, err := os.Stat(string(otherDir.Out)); err == nil {
		t.Error("a refused call has written files")
	}

	otherRights.Replace = true
	_, err = c.Add(t.Context(), otherRights)
	must(t, err)
	etcd.wantChanges(t, "RoleGrantPermission RoleRevokePermission UserGrantRole")
}

// TestRemove: the user is deleted first, and its role is kept as long as another user has it.
func TestRemove(t *testing.T) {
	etcd, c := startEtcd(t)
	_, err := c.Add(t.Context(), addition(t, "/app/"))
	must(t, err)
	etcd.wantChanges(t, stepsOfAdd)
	_, err = c.Remove(t.Context(), "app")
	must(t, err)
	etcd.wantChanges(t, "UserDelete RoleDelete")
	if _, err := c.Remove(t.Context(), "app"); exit.Code(err) != joiner.ExitNeedsHuman {
		t.Errorf("a client that is gone: got %v", err)
	}

	_, err = c.Add(t.Context(), addition(t, "/app/"))
	must(t, err)
	etcd.locked(func() { etcd.passwords["other"], etcd.rolesOf["other"], etcd.changes = "word", []string{"app"}, nil })
	_, err = c.Remove(t.Context(), "app")
	must(t, err)
	etcd.wantChanges(t, "UserDelete")
}

func TestRepetitionFinishesTheFiles(t *testing.T) {
	interrupt.EachWrite(t, func(t *testing.T) interrupt.Host {
		_, c := startEtcd(t)
		a := addition(t, "/app/")

		run := func() error {
			_, err := OpenOut(string(a.Out), "app")
			if err == nil {
				_, err = c.Add(t.Context(), a)
			}
			return err
		}
		state := func() string {
			logsIn, err := c.acceptsPassword(t.Context(), "app", a.Out.password())
			_, pairErr := tls.LoadX509KeyPair(a.Out.path(certFile), a.Out.path(keyFile))
			files, dirErr := os.ReadDir(string(a.Out))
			return fmt.Sprint(logsIn, files, errors.Join(err, pairErr, dirErr))
		}
		return interrupt.Host{Run: run, State: state}
	})
}
