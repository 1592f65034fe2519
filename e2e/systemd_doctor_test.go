package e2e

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/machine"
)

// awaitDoctor waits until doctor on one host tells of a cause on another.
func (f *fleet) awaitDoctor(asked, about *machine.Machine, cause string) (r doctorReport, found doctorEntry) {
	f.Helper()
	asked.WaitFor("doctor to tell of "+cause, "elastic-etcd-maintain.service", func() error {
		out, err := asked.Try("sh", "-c", "elastic-etcd doctor -o json 2>/dev/null || test $? = 4")
		if err != nil { // as during an election
			return err
		}
		r = parseDoctor(f, out)
		if found, _ = lastOf(append(r.Upkeep, r.Incidents...), about.Addr, cause); found.Cause == "" {
			return fmt.Errorf("not in %s", out)
		}
		return nil
	})
	return r, found
}

// awaitFindings waits until doctor exits with status 4, and prints all parts. A single run proves nothing on
// a busy machine, because doctor leaves out what it cannot read within five seconds.
func (f *fleet) awaitFindings(m *machine.Machine, parts ...string) {
	f.Helper()
	m.WaitFor(fmt.Sprintf("doctor to report %q", parts), "elastic-etcd-maintain.service", func() error {
		out, err := m.Try("sh", "-c", "elastic-etcd doctor; test $? = 4")
		if err == nil && slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(out, part) }) {
			return fmt.Errorf("not in %s", out)
		}
		return err
	})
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
	f.awaitFindings(asked, "etcd on "+m.Addr+" was killed", "status=9/KILL")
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
	f.awaitFindings(hosts[0], "elastic-etcd restarted etcd on "+failed.Addr)
}

// doctorGetsMemory follows the advice of doctor on an adopted host.
func (f *fleet) doctorGetsMemory(m *machine.Machine) {
	f.Helper()
	const doctor = "elastic-etcd doctor || test $? = 4"
	m.Shell("rm -r /var/lib/elastic-etcd/history/vitals") // restart has taken a reading
	f.sh(m, doctor, "0", "3 of 3 voters healthy", "This host has no history")
	f.sh(m, "setpriv --reuid=nobody --regid=nogroup --clear-groups "+doctor, "0", "3 of 3 voters healthy", "Run this as root")
	f.sh(m, `eval "$(elastic-etcd doctor | sed -n 's/^To record a history, .*: //p')"`, "0")
	f.sh(m, doctor, "0", "The history of this host begins at", "elastic-etcd restarted etcd on "+m.Name)
}
