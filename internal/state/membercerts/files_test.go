package membercerts

import (
	"io/fs"
	"maps"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/sys/account"
)

// otherUser stands for etcd's user.
const otherUser = 4711

// giveAway makes otherUser the owner of a file.
func giveAway(t *testing.T, path string) {
	t.Helper()
	if err := os.Chown(path, otherUser, otherUser); err != nil {
		t.Skipf("NOT TESTED: files of other users need root: %v", err)
	}
}

func stat(t *testing.T, path string) fs.FileInfo {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return info
}

// TestModes: only its owner can read a key, and etcd's user can read the rest, whatever the umask is.
func TestModes(t *testing.T) {
	for _, umask := range []int{0, 0o077} {
		h := newHost(t)
		before := syscall.Umask(umask)
		_, err := h.Renew(time.Now())
		syscall.Umask(before)
		if err != nil {
			t.Fatal(err)
		}
		for file, want := range map[string]fs.FileMode{
			".": 0o755, CAFile: 0o644, MemberFile: 0o644, AdminFile: 0o644, MemberKeyFile: 0o400, AdminKeyFile: 0o400,
		} {
			if got := stat(t, h.Dir.Path(file)).Mode().Perm(); got != want {
				t.Errorf("umask %04o: %s has mode %04o, want %04o", umask, file, got, want)
			}
		}
	}
}

// TestOwners: etcd's user gets the member's key, and never that of the admin.
func TestOwners(t *testing.T) {
	giveAway(t, t.TempDir()) // or skip
	h := newHost(t)
	h.Owner = account.Account{UID: otherUser, GID: otherUser}
	if _, err := h.Renew(time.Now()); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]uint32{".": 0, CAFile: 0, AdminKeyFile: 0, MemberKeyFile: otherUser} {
		if got := stat(t, h.Dir.Path(file)).Sys().(*syscall.Stat_t).Uid; got != want {
			t.Errorf("%s belongs to user %d, want %d", file, got, want)
		}
	}
}

// TestDirOwnedByAnother: the owner of the directory could replace the admin's key.
func TestDirOwnedByAnother(t *testing.T) {
	h := newHost(t)
	if err := os.Mkdir(string(h.Dir), 0o755); err != nil {
		t.Fatal(err)
	}
	giveAway(t, string(h.Dir))
	_, err := h.Renew(time.Now())
	if files, _ := os.ReadDir(string(h.Dir)); err == nil || !strings.Contains(err.Error(), "belongs to user 4711") || len(files) > 0 {
		t.Errorf("wrote %v: %v", files, err)
	}
}

func TestDueWritesNothing(t *testing.T) {
	h := newHost(t)
	due := h.Due(time.Now())
	if _, err := os.Stat(string(h.Dir)); err == nil || len(due) != 3 {
		t.Errorf("due %v, and the directory: %v", due, err)
	}
}

func TestRecordStart(t *testing.T) {
	h := newHost(t)
	if _, started := h.Dir.LegacySettings(); started {
		t.Error("a start is recorded on a new host")
	}
	for _, settings := range []map[string]string{{"listen-client-urls": "http://10.0.0.1:2379"}, nil} {
		h.LegacySettings = settings
		err := h.RecordStart()
		if got, started := h.Dir.LegacySettings(); err != nil || !started || !maps.Equal(got, settings) {
			t.Errorf("recorded %v, and read %v, %t: %v", settings, got, started, err)
		}
	}
}
