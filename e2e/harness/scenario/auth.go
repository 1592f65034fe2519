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

// WritePassword writes a password and a newline to the file at path.
func WritePassword(t *testing.T, path, password string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(password+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// LoginFlags returns the flags with which elastic-etcd logs in as a user.
func LoginFlags(t *testing.T, u cluster.User) []string {
	t.Helper()
	return []string{"-user=" + u.Name, "-password-file=" + PasswordFile(t, u)}
}

// WantRefused checks that elastic-etcd refuses to start h for this reason, without waiting first. It must not
// print a password, or change the member list, which is read from admin.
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

// waited reports whether a run waited. The wait for answers of more members is
// ignored, because a login at an etcd 2.3 is slow.
func waited(r cluster.Result) bool {
	for line := range strings.Lines(r.Stderr) {
		waitsForOtherReason := strings.Contains(line, "step=wait") && !strings.Contains(line, "reason=no-quorum")
		if waitsForOtherReason || strings.Contains(line, "step=watch") {
			return true
		}
	}
	return false
}

// WantNoPassword checks that the output of a run contains no password.
func (s *Scenario) WantNoPassword(r cluster.Result) {
	s.Helper()
	for _, u := range []cluster.User{cluster.Root, cluster.Reader} {
		if strings.Contains(r.Stdout+r.Stderr, u.Password) {
			s.Errorf("the output has the password of %s: %s", u.Name, r)
		}
	}
}

// TLSFlags returns the flags with which elastic-etcd uses these client certificates.
func TLSFlags(c cluster.Certs) []string {
	return []string{"-cacert=" + c.CA, "-cert=" + c.Cert, "-key=" + c.Key}
}
