package adopt

import (
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// doctorGetsHistory follows doctor's advice on how to record a history on an adopted host.
func doctorGetsHistory(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	const doctor = "elastic-etcd doctor || test $? = 3 -o $? = 4"
	m.Shell("rm -r /var/lib/elastic-etcd/history/vitals") // restart has taken a health sample
	f.Shell(m, doctor, "0", "3 of 3 voters healthy", "This host has no history")
	f.Shell(m, "setpriv --reuid=nobody --regid=nogroup --clear-groups "+doctor, "0", "3 of 3 voters healthy", "Run this as root")
	f.Shell(m, `eval "$(elastic-etcd doctor | sed -n '/^To record a history, /{n;p}')"`, "0")
	systemd.RetryScript(m, "elastic-etcd doctor | grep 'history of this host begins'") // until the timer has elapsed
	f.Shell(m, doctor, "0", "The history of this host begins at", "elastic-etcd restarted etcd on "+m.Name)
}
