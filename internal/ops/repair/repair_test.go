package repair

import (
	"context"
	"os/exec"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// machine is the host of the first of three members. Its data is real, and systemd and the cluster are simulated.
type machine struct {
	*hosttest.World
	cluster host.Observer

	afterStop func()
	start     func()
	starts    int
}

func newMachine(t *testing.T) *machine {
	w := hosttest.New(t, 3)
	m := &machine{World: w, cluster: w.Parts.Observer, afterStop: func() {}, start: w.Started}
	w.Unit.Manager, w.Parts.Observer = systemd{w.Unit.Manager, m}, m
	w.Unit.Unit.Up, w.Unit.Unit.MainPID = true, 1

	p := &w.Parts.Settings.Policy
	p.Unit, p.Consents, p.Announces, p.Endpoints, p.Strategy = w.Unit.Name, true, true, true, joiner.Replace
	if out, err := exec.Command("/bin/tar", "-I", "/bin/gzip", "-xf", "../../adapter/datadir/testdata/3.6.16.tar.gz", "-C", p.DataDir).
		CombinedOutput(); err != nil {
		t.Fatalf("tar: %v: %s", err, out)
	}
	return m
}

func (m *machine) hasOldData() bool { return datadir.HasData(m.Parts.Settings.Policy.DataDir, "") }

func (m *machine) Observe(ctx context.Context, s settings.Settings) (joiner.Observation, error) {
	o, err := m.cluster.Observe(ctx, s)
	if !m.hasOldData() && !o.Disk.Running {
		o.Disk = joiner.Disk{State: joiner.DiskFresh}
	}
	return o, err
}

type systemd struct {
	etcdunit.Manager
	m *machine
}

func (s systemd) StopAndWait(ctx context.Context, unit string) error {
	err := s.Stop(ctx, unit)
	deadAfter := s.m.Parts.Settings.Policy.DeadAfter
	s.m.Member(1).Health = joiner.Health{Refused: true, Unreachable: deadAfter, Stalled: deadAfter}
	s.m.afterStop()
	return err
}

func (s systemd) RequestStart(context.Context, string) error {
	s.m.starts++
	s.m.start()
	return nil
}

func TestRepair(t *testing.T) {
	for name, c := range map[string]struct {
		prepare    func(*machine)
		events     string
		code       int
		starts     int
		isArchived bool
	}{
		"a running member": {prepare: func(*machine) {}, events: "lock stop unlock", starts: 1, isArchived: true},
		"the leader": {prepare: func(m *machine) { m.Cluster.Leader = 1 },
			events: "lock move-leader stop unlock", starts: 1, isArchived: true},
		"without consent": {prepare: func(m *machine) { m.Parts.Settings.Policy.Consents = false }, code: 78},
		"another host":    {prepare: func(m *machine) { m.Parts.Settings.Policy.OnlyMembers = []joiner.ID{2} }, code: 78},
		"another is down": {prepare: func(m *machine) { m.Down(2) }, code: 75},
		"another fails after the stop": {prepare: func(m *machine) { m.afterStop = func() { m.Down(2) } },
			events: "lock stop unlock", code: 75, starts: 1},
		"the start fails": {prepare: func(m *machine) { m.start = m.Crashed },
			events: "lock stop unlock", code: 78, starts: 1, isArchived: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMachine(t)
				c.prepare(m)
				plan, _, err := New(t.Context(), m.Host, m.Unit, nil).Run(t.Context())

				code := max(plan.Exit, exit.Code(err))
				if m.Events() != c.events || code != c.code || m.starts != c.starts || m.hasOldData() == c.isArchived {
					t.Errorf("got %q, exit status %d (%v, %s), %d starts, and the old data is there: %t; want %+v\n%s",
						m.Events(), code, err, plan.Text, m.starts, m.hasOldData(), c, &m.Log)
				}
			})
		})
	}
}
