package rolling

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// awaitDoctor waits until doctor on one host tells of a cause on another.
func awaitDoctor(f *systemd.Fleet, asked, about *machine.Machine, cause string) (r scenario.DoctorReport, found scenario.DoctorEntry) {
	f.Helper()
	asked.WaitFor("doctor to tell of "+cause, "elastic-etcd-maintain.service", func() error {
		out, err := asked.Try("sh", "-c", "elastic-etcd doctor -o json 2>/dev/null || test $? = 4")
		if err != nil { // as during an election
			return err
		}
		r = scenario.ParseDoctor(f, out)
		if found, _ = scenario.LastDoctorEntry(append(r.Upkeep, r.Incidents...), about.Addr, cause); found.Cause == "" {
			return fmt.Errorf("not in %s", out)
		}
		return nil
	})
	return r, found
}

// doctorTellsEnds ends an etcd in two ways. The readings come from the timer, and so from the sandbox of its service.
func doctorTellsEnds(f *systemd.Fleet, asked, m *machine.Machine) {
	f.Helper()
	m.Shell("systemctl start elastic-etcd-maintain.service; systemctl restart etcd")
	awaitDoctor(f, asked, m, "stop")
	m.Shell("systemctl start elastic-etcd-maintain.service")
	before := time.Now().Truncate(time.Second)
	m.Shell("systemctl kill --kill-whom=main -s KILL etcd")
	if _, e := awaitDoctor(f, asked, m, "killed"); !e.Exact || e.Time.Before(before) {
		f.Errorf("want the second from the journal, after %s: %+v", before, e)
	}
	f.AwaitFindings(asked, "etcd on "+m.Addr+" was killed", "status=9/KILL")
	m.Shell("systemctl start etcd")
	waitAllHealthy(asked)
}

// doctorTellsRestarts wants no incident since a time, in which restart --all has gone wrong only on failed.
func doctorTellsRestarts(f *systemd.Fleet, hosts []*machine.Machine, failed *machine.Machine, since time.Time) {
	f.Helper()
	var r scenario.DoctorReport
	for _, m := range hosts {
		r, _ = awaitDoctor(f, hosts[0], m, "restart")
	}
	for _, e := range r.Unexplained() {
		byLoad := e.Cause == "unknown" // a busy machine causes elections
		if e.Time.After(since) && !byLoad && e.Member != failed.Addr {
			f.Errorf("restart --all has left an incident: %+v", e)
		}
	}
	f.AwaitFindings(hosts[0], "elastic-etcd restarted etcd on "+failed.Addr)
}
