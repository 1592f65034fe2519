package life

import (
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// TestSystemdChangesSurvivePowerCut cuts the power after each single change. In a whole command, a later sync on the
// same disk would hide that an earlier one is missing.
func TestSystemdChangesSurvivePowerCut(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	f.SlowDHCP = false
	f.UseDisks()
	m := f.BootWithPackage()
	m.Shell("cd /etc; touch control removed renamed; sync --file-system .")
	etc := func(name string) string { return m.Path("/etc/" + name) }

	for _, c := range []struct {
		name   string
		change func() error
		holds  string // an expression of test(1)
	}{
		{"the cut undoes a removal without a sync", func() error { return os.Remove(etc("control")) }, "-e control"},
		{"a removal", func() error { return atomicfile.Remove(etc("removed")) }, "! -e removed"},
		{"a rename", func() error { return atomicfile.Rename(etc("renamed"), etc("archive")) }, "-e archive"},
		{"a link", func() error { return atomicfile.Symlink("hosts", etc("link")) }, "-L link"},
		{"a directory", func() error { return atomicfile.Mkdir(etc("plain"), 0o700) }, "-d plain"},
		{"public directories", func() error { return atomicfile.MakeDirs(etc("a/b")) }, "-d a/b"},
		{"a private directory", func() error { return atomicfile.MakePrivateDir(etc("private")) }, "-d private"},
	} {
		if err := c.change(); err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}

		m.Reboot()
		if _, err := m.Try("sh", "-c", "cd /etc && test "+c.holds); err != nil {
			t.Errorf("%s: after the power cut, this is false: %s", c.name, c.holds)
		}
	}
}

func TestSystemdCopiedSecretSurvivesPowerCut(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	f.SlowDHCP = false
	f.UseDisks()
	m := f.BootWithPackage()
	m.Shell(`cd /root; elastic-etcd secret new >secret
		install -p -m 0600 secret /etc/secret; elastic-etcd secret ca --secret-file /etc/secret
		install -p -m 0600 secret /etc/unread`)

	m.RebootAfterCommit()

	if _, err := m.Try("cmp", "/root/secret", "/etc/secret"); err != nil {
		t.Errorf("the secret that a command has read is damaged: %v", err)
	}
	if _, err := m.Try("cmp", "/root/secret", "/etc/unread"); err == nil {
		t.Error("the power cut has kept a copy that nobody has synced")
	}
}

func TestSystemdSetupSurvivesPowerCut(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	f.SlowDHCP = false
	f.UseDisks()
	m := f.BootWithPackage()
	f.AddEtcdPackages(m, "3.6")
	f.Shell(m, "elastic-etcd secret new >secret && elastic-etcd setup --secret-file secret --new --hosts "+m.Addr, "0")

	m.Reboot()

	for _, unit := range []string{"etcd.service", "elastic-etcd-maintain.timer", "elastic-etcd-snapshot.timer"} {
		if state, _ := m.Try("systemctl", "is-enabled", unit); state != "enabled\n" {
			t.Fatalf("after the power cut, %s is %s", unit, state)
		}
	}
	systemd.WaitActive(m)

	for _, damage := range []string{": >", "head -c 144 /dev/zero >", "rm "} {
		m.Shell(damage + "/etc/elastic-etcd/secret")
		for _, command := range []string{"snapshot save", "setup", "setup --secret-file /etc/elastic-etcd/secret"} {
			out, err := m.Try("sh", "-c", "elastic-etcd "+command)
			if err == nil || strings.Contains(out, "secret new") {
				t.Errorf("%s after %q: want a failure that offers no new secret, got %v:\n%s", command, damage, err, out)
			}
		}
	}
}

// TestSystemdDisksLeaveOutTemporaryFiles: the files of other tests come and go, so a boot must not copy them.
func TestSystemdDisksLeaveOutTemporaryFiles(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	f.UseDisks()
	other, err := os.MkdirTemp("/var/tmp", "elastic-etcd-test-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.Remove(other)

	m := f.Install()
	m.Boot()
	m.Shell("test ! -e " + other + " && test $(stat -c %a /var/tmp) = 1777 && test -d /var/lib")
}
