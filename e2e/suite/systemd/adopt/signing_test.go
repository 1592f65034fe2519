package adopt

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// TestSystemdSigningSecret adopts a host with the wrong secret, and sets up a new one with the wrong flag, and follows the
// advice each time. It then rotates the secret, after which the settings, the bucket's keys and the size must still be valid.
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

	f.ShellWithoutChange(a, "elastic-etcd secret rotate", "78", "secret new >>")
	a.Write("/root/keys", fakes3.CredentialsFile, 0o600)
	f.Shell(a, "elastic-etcd config set --yes --bucket-credentials keys", "0")
	next := a.Run("elastic-etcd", "secret", "new")
	for _, m := range all {
		m.Write("/root/next.secret", next, 0o600)
	}

	const addSecret = "cat /root/etcd.secret /root/next.secret >/etc/elastic-etcd/secret"
	runs := etcdRuns(all)
	a.Shell(addSecret)
	b.Shell(addSecret)
	f.Shell(a, "elastic-etcd secret rotate", "78", "must contain the same secrets")
	spare.Shell(addSecret)
	f.Shell(a, "elastic-etcd secret rotate", "0", "The rotation is finished")
	if etcdRuns(all) != runs {
		t.Error("the rotation has restarted etcd")
	}

	for _, m := range all {
		f.Shell(m, "cmp next.secret /etc/elastic-etcd/secret", "0")
		systemd.RetryScript(m, "systemctl start elastic-etcd-maintain.service")
		f.Shell(m, "cat /var/lib/elastic-etcd/etcd.service.settings-credentials", "0", "test-secret-key")
	}

	b.Shell(addSecret) // as a stale playbook would
	f.Shell(a, "elastic-etcd config show -o json", "0", `"ETCD_AUTO_COMPACTION_RETENTION": "2h"`)
	f.Shell(a, "elastic-etcd status -o json | tr -d ' \\n'", "0", `"size":{"members":3`)
	f.Shell(a, "elastic-etcd restart --all", "0")
}
