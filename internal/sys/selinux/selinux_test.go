package selinux_test

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/sys/selinux"
	"github.com/sttts/elastic-etcd/internal/sys/selinux/selinuxtest"
)

func TestUnreadable(t *testing.T) {
	for _, c := range []struct{ path, label, cure string }{
		{"/etc/example/etcd.conf", "etc_t", ""},
		{"/etc/example/etcd.conf", "", ""},
		{"/etc/example/etcd.conf", "admin_home_t", "restorecon -F /etc/example/etcd.conf"},
		{"/home/example/my secret", "user_home_t", `semanage fcontext -a -t etc_t '/home/example/my\x20secret'; chcon -t etc_t '/home/example/my secret'`},
	} {
		wantProblem(t, selinux.Unreadable(selinuxtest.Enforcing{c.path: c.label}, c.path), c.label, c.cure)
	}
}

// wantProblem checks that the problem names the label and has the expected fix. If no fix is expected, there must be no
// problem.
func wantProblem(t *testing.T, p *selinux.Problem, label, cure string) {
	t.Helper()
	switch {
	case p == nil && cure == "":
	case p == nil:
		t.Errorf("no problem with %s, want the fix %q", label, cure)
	case p.Fix != cure || !strings.Contains(p.Text, label):
		t.Errorf("%s: got %q with the fix %q, want %q", label, p.Text, p.Fix, cure)
	}
}
