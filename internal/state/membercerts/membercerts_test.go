package membercerts

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
)

func newHost(t *testing.T) Host {
	t.Helper()
	ca, err := secret.New().CA()
	if err != nil {
		t.Fatal(err)
	}
	return Host{Dir: Dir(filepath.Join(t.TempDir(), "tls")), CAs: secret.CAs{ca}, Names: []string{"10.0.0.1", "n1.example"}, Lifetime: 100 * time.Hour}
}

func TestRenew(t *testing.T) {
	start := time.Now()
	for what, c := range map[string]struct {
		after  time.Duration
		change func(*Host)
		want   string
	}{
		"before half-life":   {49 * time.Hour, func(*Host) {}, ""},
		"at half-life":       {50 * time.Hour, func(*Host) {}, "member.pem admin.pem"},
		"long after the end": {9999 * time.Hour, func(*Host) {}, "member.pem admin.pem"},
		"a clock set back":   {-time.Minute, func(*Host) {}, "member.pem admin.pem"},
		"a shorter lifetime": {2 * time.Hour, func(h *Host) { h.Lifetime = 3 * time.Hour }, "member.pem admin.pem"},
		"another interface":  {0, func(h *Host) { h.Names = append(h.Names, "192.168.0.1") }, "member.pem"},
		"an interface less":  {0, func(h *Host) { h.Names = h.Names[:1] }, ""},
		"a cut file":         {0, func(h *Host) { _ = os.Truncate(h.Dir.Path(MemberFile), 100) }, "member.pem"},
	} {
		h := newHost(t)
		if _, err := h.Renew(start); err != nil {
			t.Fatal(err)
		}
		key, _ := os.ReadFile(h.Dir.Path(MemberKeyFile))
		c.change(&h)
		now := start.Add(c.after)
		done, err := h.Renew(now)
		var files []string
		for _, r := range done {
			files = append(files, r.File)
		}
		same, _ := os.ReadFile(h.Dir.Path(MemberKeyFile))
		if err != nil || strings.Join(files, " ") != c.want || len(h.Due(now)) > 0 || !h.Dir.HasUsableCertFrom(h.CAs, now) || !bytes.Equal(key, same) {
			t.Errorf("%s: renewed %v, still due %v, %v", what, done, h.Due(now), err)
		}
	}
}

func TestOtherSecret(t *testing.T) {
	h, other := newHost(t), newHost(t)
	if _, err := h.Renew(time.Now()); err != nil {
		t.Fatal(err)
	}
	other.Dir = h.Dir
	if err := other.CheckSecret(); !errors.Is(err, ErrOtherSecret) || h.CheckSecret() != nil {
		t.Errorf("another secret: %v; its own: %v", err, h.CheckSecret())
	}
}

// TestDirOfOthers: a directory that others can write to is refused, because anyone who could plant a key there would
// get it signed as root.
func TestDirOfOthers(t *testing.T) {
	for what, prepare := range map[string]func(dir string) error{
		"a link":          func(dir string) error { return os.Symlink(t.TempDir(), dir) },
		"writable by all": func(dir string) error { return errors.Join(os.Mkdir(dir, 0o755), os.Chmod(dir, 0o777)) },
	} {
		h := newHost(t)
		if err := prepare(string(h.Dir)); err != nil {
			t.Fatal(err)
		}
		if _, err := h.Renew(time.Now()); err == nil || h.Dir.Certificate(AdminFile) != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
}
