package scenario

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// PasswordFile writes a password to a file, with a newline at the end.
func PasswordFile(t *testing.T, u cluster.User) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), u.Name)
	WritePassword(t, path, u.Password)
	return path
}

func WritePassword(t *testing.T, path, password string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(password+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

func LoginFlags(t *testing.T, u cluster.User) []string {
	t.Helper()
	return []string{"-user=" + u.Name, "-password-file=" + PasswordFile(t, u)}
}

// WantRefused checks that a run ends at once with a final refusal. The run must change
// nothing and print no password.
func (s *Scenario) WantRefused(admin, h *cluster.Host, reason string, more ...string) {
	s.Helper()
	s.WantSameMembers(admin, func() {
		s.Helper()
		r := s.Elastic(h, more...)
		s.Want(r, 78, reason)
		if waited(r) {
			s.Errorf("elastic-etcd waited before it refused: %s", r)
		}
		s.WantNoPassword(r)
	})
}

// waited reports whether a run waited. The wait for answers of more members does not
// count, because a login at an etcd 2.3 is slow.
func waited(r cluster.Result) bool {
	for line := range strings.Lines(r.Stderr) {
		if strings.Contains(line, "step=wait") && !strings.Contains(line, "reason=no-quorum") || strings.Contains(line, "step=watch") {
			return true
		}
	}
	return false
}

func (s *Scenario) WantNoPassword(r cluster.Result) {
	s.Helper()
	for _, u := range []cluster.User{cluster.Root, cluster.Reader} {
		if strings.Contains(r.Stdout+r.Stderr, u.Password) {
			s.Errorf("the output has the password of %s: %s", u.Name, r)
		}
	}
}

func TLSFlags(c cluster.Certs) []string {
	return []string{"-cacert=" + c.CA, "-cert=" + c.Cert, "-key=" + c.Key}
}
