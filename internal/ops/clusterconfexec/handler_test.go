package clusterconfexec

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

var raiseQuota = rollout.Task{Verb: rollout.ApplySettings, Settings: "ETCD_QUOTA_BACKEND_BYTES=4000000000\n"}

func TestCheckRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*member)
		says   string
	}{
		"a masked unit":        {func(m *member) { m.Loaded.Loaded = false }, "is masked"},
		"an unwired unit":      {func(m *member) { m.World.Unit.Wiring = etcdunit.Unwired }, "only an etcd that systemd starts"},
		"no configuration":     {func(m *member) { m.World.Parts.Settings.Cluster.File = "" }, "only an etcd that systemd starts"},
		"a mistyped recipient": {func(m *member) { m.Next.Backup.Recipients = snapfile.Recipients{"age1x"} }, "recipient"},
		"a container without the variables": {func(m *member) {
			m.Next.EtcdConf = etcdconf.OfUnit(generator.Unit{Name: "etcd.service", Command: strings.Fields("/usr/bin/docker run quay.io/coreos/etcd:v3.6.16 etcd")}, "")
		}, "docker run"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t)
			c.change(m)

			if _, err := m.Check(t.Context(), raiseQuota); !strings.Contains(fmt.Sprint(err), c.says) {
				t.Errorf("error = %v, want %q", err, c.says)
			}
		})
	}
}

func TestCheckLeavesTheNextStartAlone(t *testing.T) {
	m := newMember(t)

	_, err := m.Check(t.Context(), raiseQuota)
	must(t, err)

	report, err := m.Report(t.Context(), m.status())
	must(t, err)
	if names := report.AwaitingRestart(); len(names) > 0 {
		t.Errorf("after a check, %v await a restart, want none", names)
	}
}

func TestAdoptedEtcdRestartsOnlyForAChange(t *testing.T) {
	for name, c := range map[string]struct {
		source  clusterconf.Source
		running int64
		due     bool
	}{
		"the host has the value":    {clusterconf.FromHost, 4e9, false},
		"its file was edited since": {clusterconf.FromHost, 3e9, true},
		"the value is new":          {clusterconf.FromCluster, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t)
			m.World.Unit.HostRoot = t.TempDir() // without the record of a start
			m.World.Member(1).Details.DBQuota = c.running
			m.Next.HostValues = map[clusterconf.Name]clusterconf.HostValue{clusterconf.Quota: {Value: "4000000000", Source: c.source}}
			m.World.Parts.NextStart = func(context.Context, *etcdunit.Target) (settings.Settings, error) { return m.Next, nil }

			due, err := m.Check(t.Context(), raiseQuota)
			must(t, err)

			if due != c.due {
				t.Errorf("restart due = %t, want %t", due, c.due)
			}
		})
	}
}

func TestOutageNeedsConsent(t *testing.T) {
	for _, consents := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m := newMemberOf(t, 2)
			task := raiseQuota
			task.Outage = consents

			err := m.do(task)

			if restarted := strings.Contains(m.Events(), "restart"); restarted != consents {
				t.Errorf("with consent %t, restarted = %t (%v), want %[1]t", consents, restarted, err)
			}
			if pending := m.file.Pending(); !consents && len(pending) > 0 {
				t.Errorf("pending values after a refusal = %v, want none", pending)
			}
		})
	}
}

func TestHangingMemberReturnsToItsCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMember(t)
		m.Boot = func() {
			m.Started()
			if len(m.file.Pending()) > 0 {
				m.Down(1)
			}
		}

		if err := m.do(raiseQuota); !strings.Contains(fmt.Sprint(err), "runs again as it did before") {
			t.Errorf("error = %v, want a rollback", err)
		}
	})
}

func TestHostStoresOnlyWhatTheCoordinatorHasStored(t *testing.T) {
	m := newMember(t)
	m.put(clusterconf.RecordKey, m.record(1).Sign(m.keys))
	task := rollout.Task{Verb: rollout.StoreSettings, Generation: 1}
	if due, err := m.Check(t.Context(), task); !due {
		t.Errorf("the task is not due (%v), want every host to store its copy", err)
	}

	if err := m.do(task); exit.Code(err) != 75 {
		t.Errorf("error for other values = %v, want exit status 75", err)
	}

	task.Settings = m.record(1).Values.Text()
	must(t, m.do(task))

	if own, err := m.file.Read(); !own.Confirmed {
		t.Errorf("copy = %+v (%v), want it confirmed", own, err)
	}

	if events := m.Events(); events != "" {
		t.Errorf("events = %q, want none", events)
	}
}

func TestNoRestartWithoutThePendingValues(t *testing.T) {
	m := newMember(t)
	must(t, os.MkdirAll(string(m.file)+"-pending/in-the-way", 0o700))

	if err := m.do(raiseQuota); err == nil {
		t.Error("the task has succeeded, want the error of the write")
	}
	if events := m.Events(); strings.Contains(events, "restart") {
		t.Errorf("events = %q, want no restart", events)
	}
}
