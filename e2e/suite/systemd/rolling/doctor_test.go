package rolling

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// awaitDoctor waits until doctor on the host asked reports an event with this cause on the host about.
func awaitDoctor(f *systemd.Fleet, asked, about *machine.Machine, cause string) (r scenario.DoctorReport, found scenario.DoctorEntry) {
	f.Helper()
	asked.WaitFor("doctor to report "+cause, "elastic-etcd-maintain.service", func() error {
		out, err := asked.Try("sh", "-c", "elastic-etcd doctor -o json 2>/dev/null || test $? = 3 -o $? = 4")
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

// doctorReportsStopAndKill stops an etcd cleanly and then kills it, and checks that doctor reports both. The health
// samples are taken by the service of the timer, and so inside its sandbox.
func doctorReportsStopAndKill(f *systemd.Fleet, asked, m *machine.Machine) {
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

// doctorReportsRestarts checks that doctor reports a restart of each host, and no incident after since, except on
// failed, the only host on which restart --all has gone wrong.
func doctorReportsRestarts(f *systemd.Fleet, hosts []*machine.Machine, failed *machine.Machine, since time.Time) {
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
