package adopt

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdSigningSecret adopts a host with the wrong secret, and sets up a new one with the wrong flag, and follows the
// advice each time. It then follows that of secret rotate, after which the settings and the size must still be valid.
func TestSystemdSigningSecret(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	members, spare := f.StaticHosts(2), f.Install()
	a, b, all := members[0], members[1], append(members, spare)
	wantNoWarning := func(said string) {
		t.Helper()
		if strings.Contains(said, "never compacts") || strings.Contains(said, "different secrets") {
			t.Error("that warning is wrong")
		}
	}
	installTimersAndSecret(all...)
	for _, m := range all {
		m.Boot()
	}
	f.WantHealthy(members)
	f.Shell(a, adoptAll, "0")
	systemd.RetryScript(a, "elastic-etcd maintain")
	f.ShellWithoutChange(b, "elastic-etcd secret new | elastic-etcd adopt --all --yes --secret-file=-", "78", "different secrets")
	b.Shell("mkdir -p /etc/elastic-etcd && (umask 077 && elastic-etcd secret new >/etc/elastic-etcd/secret)")
	f.Shell(b, "elastic-etcd adopt --all --yes", "0", "different secrets")
	f.Shell(b, "elastic-etcd status", "3", "different secrets")
	b.Shell("cp /root/etcd.secret /etc/elastic-etcd/secret")
	f.Shell(a, "elastic-etcd config set --yes ETCD_AUTO_COMPACTION_RETENTION=2h && elastic-etcd resize 3", "0")
	wantNoWarning(f.Shell(b, adoptAll, "0"))

	hosts := " --name " + spare.Name + " --hosts " + a.Addr + "," + b.Addr + "," + spare.Addr
	f.Shell(spare, "elastic-etcd setup --secret-file etcd.secret"+hosts, "78", "--signing-secret-file")
	wantNoWarning(f.Shell(spare, "elastic-etcd setup --signing-secret-file etcd.secret"+hosts, "0"))
	f.WantHealthy(all)
	f.Shell(spare, "grep COMPACTION "+systemd.ConfigFile, "1")

	f.ShellWithoutChange(a, "elastic-etcd secret rotate", "2", "second line")
	next := a.Run("elastic-etcd", "secret", "new")
	for _, m := range all {
		m.Write("/root/next.secret", next+"\n", 0o600)
		m.Shell("cat /root/next.secret >>/etc/elastic-etcd/secret")
	}
	systemd.RetryScript(a, "elastic-etcd maintain")
	for _, m := range all {
		m.Shell("sed -i 1d /etc/elastic-etcd/secret")
	}
	f.Shell(a, "elastic-etcd config show", "0", "ETCD_AUTO_COMPACTION_RETENTION: 2h")
	f.Shell(a, "elastic-etcd status -o json | tr -d ' \\n'", "0", `"size":{"members":3`)
	f.Shell(a, "elastic-etcd restart --all", "0")
}
