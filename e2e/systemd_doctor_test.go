package e2e

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/e2e/machine"
)

// awaitDoctor waits until doctor on one host tells of a cause on another.
func (f *fleet) awaitDoctor(asked, about *machine.Machine, cause string) (r doctorReport, found doctorEntry) {
	f.Helper()
	asked.WaitFor("doctor to tell of "+cause, "elastic-etcd-maintain.service", func() error {
		out := asked.Shell("elastic-etcd doctor -o json 2>/dev/null || test $? = 4")
		r = parseDoctor(f, out)
		if found, _ = lastOf(append(r.Upkeep, r.Incidents...), about.Addr, cause); found.Cause == "" {
			return fmt.Errorf("not in %s", out)
		}
		return nil
	})
	return r, found
}

// doctorTellsEnds ends an etcd in two ways. The readings come from the timer, and so from the sandbox of its service.
func (f *fleet) doctorTellsEnds(asked, m *machine.Machine) {
	f.Helper()
	m.Shell("systemctl start elastic-etcd-maintain.service; systemctl restart etcd")
	f.awaitDoctor(asked, m, "stop")
	m.Shell("systemctl start elastic-etcd-maintain.service")
	before := time.Now().Truncate(time.Second)
	m.Shell("systemctl kill --kill-whom=main -s KILL etcd")
	if _, e := f.awaitDoctor(asked, m, "killed"); !e.Exact || e.Time.Before(before) {
		f.Errorf("want the second from the journal, after %s: %+v", before, e)
	}
	f.sh(asked, "elastic-etcd doctor", "4", "etcd on "+m.Addr+" was killed", "status=9/KILL")
	m.Shell("systemctl start etcd")
	waitAllHealthy(asked)
}

// doctorTellsRestarts wants no incident since a time, in which restart --all has gone wrong only on failed.
func (f *fleet) doctorTellsRestarts(hosts []*machine.Machine, failed *machine.Machine, since time.Time) {
	f.Helper()
	var r doctorReport
	for _, m := range hosts {
		r, _ = f.awaitDoctor(hosts[0], m, "restart")
	}
	for _, e := range r.unexplained() {
		byLoad := e.Cause == "unknown" // a busy machine causes elections
		if e.Time.After(since) && !byLoad && e.Member != failed.Addr {
			f.Errorf("restart --all has left an incident: %+v", e)
		}
	}
	f.sh(hosts[0], "elastic-etcd doctor", "4")
}

// doctorGetsMemory follows the advice of doctor on an adopted host.
func (f *fleet) doctorGetsMemory(m *machine.Machine) {
	f.Helper()
	const doctor = "elastic-etcd doctor || test $? = 4"
	m.Shell("rm -r /var/lib/elastic-etcd/history/vitals") // restart has taken a reading
	f.sh(m, doctor, "0", "3 of 3 voters healthy", "This host has no memory")
	f.sh(m, "setpriv --reuid=nobody --regid=nogroup --clear-groups "+doctor, "0", "3 of 3 voters healthy", "Run this as root")
	f.sh(m, `eval "$(elastic-etcd doctor | sed -n 's/^To get a memory, .*: //p')"`, "0")
	f.sh(m, doctor, "0", "The memory of this host begins at", "elastic-etcd restarted etcd on "+m.Name)
}
