package recover

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// machine is the host of n3, whose peers n1 and n2 are lost. Its data is real, from etcd 3.6. systemd and the answers of
// etcd are simulated.
type machine struct {
	etcdunit.Manager
	host.Probes
	etcdapi.Store
	t     *testing.T
	world *hosttest.World
	dir   string
	lock  *os.File // the database, while etcd runs

	hasQuorum, claimsQuorum, isHung, peerRuns bool
	answersAtOwnURL                           func() bool // nil unless --endpoints has the client URL of n3
	alarms                                    []string
	marker                                    *joiner.RecoveryMarker
	events                                    []string
	on                                        map[string]func() error // may fail an event
}

func onMachine(t *testing.T, name string, test func(*testing.T, *machine)) {
	t.Run(name, func(t *testing.T) {
		dir := t.TempDir()
		if out, err := exec.Command("tar", "-xzf", "../../adapter/datadir/testdata/3.6.16.tar.gz", "-C", dir).CombinedOutput(); err != nil {
			t.Fatalf("tar: %v: %s", err, out)
		}

		synctest.Test(t, func(t *testing.T) {
			w := hosttest.New(t, 3)
			m := &machine{Manager: w.Unit.Manager, Store: &w.Keys, t: t, world: w, dir: dir, on: map[string]func() error{}}
			w.Unit.Manager, w.Parts.Observer, w.Parts.Probes, w.Parts.Settings.Policy.DataDir = m, m, m, dir
			w.Parts.Store = func(joiner.ID) etcdapi.Store { return m }
			m.setRunning(true)
			defer m.setRunning(false)
			test(t, m)
		})
	})
}

func (m *machine) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatalf("%v\n%s", err, &m.world.Log)
	}
}

func (m *machine) setRunning(running bool) {
	m.lock.Close()
	m.lock = nil
	if running {
		var err error
		m.lock, err = os.Open(filepath.Join(m.dir, "member/snap/db"))
		m.must(err)
		m.must(syscall.Flock(int(m.lock.Fd()), syscall.LOCK_EX))
	}
}

func (m *machine) newRecovery(plan recovery.Plan) *Recovery {
	m.events, m.world.Unit.Unit.Up = nil, m.lock != nil
	r := NewRecovery(m.world.Host, m.world.Unit, nil, plan)
	r.markers = m
	return r
}

func (m *machine) recover(ctx context.Context, lost string) error {
	_, err := m.newRecovery(recovery.Plan{}).RunAsSoleSurvivor(ctx, recovery.Options{Lost: strings.Split(lost, ",")},
		func(context.Context, output.Result, string) error { return m.event("ask", func() {}) })
	return err
}

func (m *machine) fail(event string, err error) { m.on[event] = func() error { return err } }

func (m *machine) event(name string, effect func()) error {
	if hook := m.on[name]; hook != nil {
		if err := hook(); err != nil {
			return err
		}
	}
	m.events = append(m.events, name)
	effect()
	return nil
}

func (m *machine) disk() joiner.Disk {
	d, err := m.world.Host.ReadDisk()
	m.must(err)
	return d
}

func (m *machine) Observe(context.Context, settings.Settings) (joiner.Observation, error) {
	d := m.disk()
	if m.marker != nil { // a real etcd would have replaced its database with the recovered one
		d.Members = filter.Drop(d.Members, func(other joiner.Member) bool { return m.marker.Bars(other.ID) })
	}
	o := joiner.Observation{Disk: d, Contacts: 3}
	switch {
	case m.hasQuorum, d.Running && len(d.Members) == 1:
		o.Clusters = []joiner.Cluster{{ID: d.ClusterID, API: "v3", Members: d.Members, Alarms: m.alarms}}
	case d.Running && !m.isHung:
		o.Views = []joiner.View{{ClusterID: d.ClusterID, Members: d.Members, Claims: m.claimsQuorum}}
	}
	return o, nil
}

func (m *machine) Survey(_ context.Context, members []joiner.Member, _ etcdapi.Where) []joiner.Sighting {
	if m.answersAtOwnURL != nil && m.answersAtOwnURL() {
		const url = "http://10.0.0.3:2379"
		d := m.disk()
		list := []joiner.Member{{ID: d.MemberID, ClientURLs: []string{url}}}
		if d.Recovery == nil {
			list = append(list, members...)
		}
		return []joiner.Sighting{{URL: url, Cluster: d.ClusterID, Members: list}}
	}

	if !m.peerRuns {
		return nil
	}

	return []joiner.Sighting{{URL: members[0].PeerURLs[0], For: members[0].PeerURLs, Cluster: m.disk().ClusterID, Members: members}}
}

func (m *machine) StopAndWait(context.Context, string) error {
	return m.event("stop", func() { m.setRunning(false) })
}

func (m *machine) Restart(ctx context.Context, unit string) error { return m.Start(ctx, unit) }

func (m *machine) Start(context.Context, string) error {
	return m.event("start", func() {
		if record := m.disk().Recovery; record.Open() {
			m.marker = new(record.Mark(time.Now()))
			m.must(new(datadir.Reader).MakeAlone(m.dir, "", *m.marker))
		}
		m.setRunning(true)
	})
}

func (m *machine) Enable(context.Context, ...string) error {
	return m.event("enable", func() { m.world.State.File = "enabled" })
}

func (m *machine) RecoveryMarker(context.Context, joiner.ID) (*joiner.RecoveryMarker, error) {
	return m.marker, nil
}

func (m *machine) MarkRecovered(_ context.Context, _ joiner.ID, r joiner.RecoveryMarker) error {
	return m.event("mark", func() { m.marker = &r })
}

func (m *machine) Put(ctx context.Context, k etcdapi.Key) error {
	return m.event("write", func() { m.must(m.Store.Put(ctx, k)) })
}
