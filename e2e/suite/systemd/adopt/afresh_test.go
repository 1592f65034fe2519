package adopt

import (
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

const wipe = "systemctl stop etcd && rm -r /var/lib/etcd/*"

// freshStartOf returns the line that status prints for a fresh start, or "".
func freshStartOf(f *systemd.Fleet, m *machine.Machine) string {
	f.Helper()
	steps := systemd.AdviceIn(f.Shell(m, "elastic-etcd status -o json", "75"))
	if i := slices.IndexFunc(steps, func(s advice.Step) bool { return s.If == advice.FreshStart }); i >= 0 {
		return steps[i].Command
	}
	return ""
}

// startAfresh wipes the hosts, and runs on each of them the line that the first one prints.
func startAfresh(f *systemd.Fleet, hosts ...*machine.Machine) {
	f.Helper()
	for _, m := range hosts {
		f.Shell(m, wipe, "0")
	}

	line := freshStartOf(f, hosts[0])
	if line == "" {
		f.Fatal("status offers no fresh start")
	}

	for _, m := range hosts {
		f.Shell(m, line, "0")
	}
	for _, m := range hosts {
		systemd.WaitActive(m)
	}
}

// TestSystemdFreshStartAfterGrowth replaces the only member of an adopted cluster, whose timer is off, with a host from
// setup. The former must not start afresh beside the latter. The latter does so once it is wiped too.
func TestSystemdFreshStartAfterGrowth(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	founder, later := f.StaticHosts(1)[0], f.Install()
	installTimersAndSecret(founder, later)
	founder.Boot()
	later.Boot()
	systemd.WaitActive(founder)

	f.Shell(founder, adoptAll+" && elastic-etcd resize 2 && systemctl disable --now elastic-etcd-maintain.timer", "0")
	f.Shell(founder, "cp -a /var/lib/elastic-etcd stale", "0")
	f.Shell(later, "elastic-etcd setup --signing-secret-file etcd.secret --hosts "+founder.Addr, "0")
	systemd.RetryScript(founder, "elastic-etcd leave")
	f.Shell(founder, wipe+" && cp -aT stale /var/lib/elastic-etcd", "0")

	if line := freshStartOf(f, founder); line != "" {
		t.Errorf("status offers %q", line)
	}
	f.Shell(founder, "elastic-etcd detach --new --yes", "78", "add --hosts")
	f.Shell(founder, "elastic-etcd detach --new --yes --hosts "+founder.Addr+","+later.Addr, "78", "may still run")

	systemd.RetryScript(later, "systemctl start elastic-etcd-maintain.service")
	startAfresh(f, later)

	f.Shell(later, "systemctl stop etcd", "0")
	f.Shell(founder, "elastic-etcd detach --new --yes --hosts "+founder.Addr+","+later.Addr+" && systemctl start etcd", "0")
}

// TestSystemdFreshStartWithAHook has hooks without flags, which take their list from the unit.
func TestSystemdFreshStartWithAHook(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	hosts := f.StaticHosts(2)
	for _, m := range hosts {
		m.Boot()
	}
	f.WantHealthy(hosts)

	for _, m := range hosts {
		systemd.PutFile(m, "/etc/systemd/system/etcd.service.d/hook.conf", "[Service]\nExecStartPre=+/usr/bin/elastic-etcd apply\n")
		f.Shell(m, "systemctl daemon-reload && systemctl restart etcd", "0")
	}

	startAfresh(f, hosts...)

	for _, m := range hosts {
		systemd.WaitPermitRemoved(m)
	}
}

// TestSystemdCloneStaysDown reboots a clone while the original is off, and then declares the original gone.
func TestSystemdCloneStaysDown(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	original, clone := f.StaticHosts(1)[0], f.Install()
	original.Boot()
	clone.Boot()
	systemd.WaitActive(original)

	f.Shell(original, "sed -i '/LISTEN/s,//.*:,//0.0.0.0:,' /etc/default/etcd && systemctl restart etcd", "0")
	f.Shell(original, "elastic-etcd adopt --yes && systemctl stop etcd", "0")
	image := original.Shell("tar -czf - /etc/default/etcd /etc/elastic-etcd /var/lib/etcd /var/lib/elastic-etcd 2>/dev/null | base64")
	f.Shell(original, "systemctl start etcd", "0")

	clone.Write("/root/image", image, 0o600)
	f.Shell(clone, "base64 -d image | tar -C / -xz && echo ETCD_NAME="+original.Name+" >>/etc/default/etcd && "+
		"systemctl daemon-reload && systemctl enable --now --no-block etcd", "0")
	systemd.RetryScript(clone, "journalctl -u etcd | grep 'is a copy of the data'")

	original.PowerOff()
	clone.Reboot()
	systemd.RetryScript(clone, "journalctl -b -u etcd | grep 'during an earlier start'")
	f.WantNoEtcd(clone)

	steps := systemd.AdviceIn(f.Shell(clone, "elastic-etcd status -o json", "78"))
	if len(steps) != 2 {
		t.Fatalf("want a repair and a takeover, got %+v", steps)
	}
	f.Shell(clone, steps[1].Command, "0")
	systemd.WaitActive(clone)
}
