package recover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

var errInjected = errors.New("injected")

// want checks the events of the last run, and its result: the reason of a refusal, or the exit status.
func (m *machine) want(err error, result recovery.Reason, events string) {
	m.t.Helper()
	got := recovery.Reason("0")
	if refused, is := errors.AsType[*recovery.Refusal](err); is {
		got = refused.Reason
	} else if err != nil {
		got = recovery.Reason(fmt.Sprint(exit.Code(err)))
	}
	if got != result || strings.Join(m.events, " ") != events {
		m.t.Fatalf("got %s (%v) after %q, want %s after %q\n%s", got, err, m.events, result, events, &m.world.Log)
	}
}

// wantRecovered also checks that there is exactly one copy, which has the old data.
func (m *machine) wantRecovered() {
	m.t.Helper()
	m.setRunning(false)
	defer m.setRunning(true)
	copies, _ := filepath.Glob(filepath.Join(m.dir, "member.before-recovery-*"))
	keys, _ := m.List(m.t.Context(), "")
	if d := m.disk(); len(d.Members) != 1 || d.Recovery != nil || len(m.marker.Barred) != 2 || len(copies) != 1 || len(keys) != 0 {
		m.t.Fatalf("data %+v, marker %+v, copies %q, keys %v", d, m.marker, copies, keys)
	}

	old := m.t.TempDir()
	m.must(os.Rename(copies[0], filepath.Join(old, "member")))
	if s, err := datadir.ReadSurvivor(old, ""); err != nil || len(s.Members) != 3 {
		m.t.Errorf("the copy has %+v, %v", s, err)
	}
}

func TestSoleSurvivor(t *testing.T) {
	onMachine(t, "running", func(t *testing.T, m *machine) {
		m.want(m.recover(t.Context(), "n1,n2"), "0", "ask stop start mark write")
		m.wantRecovered()
		m.want(m.recover(t.Context(), "n2,n1"), "0", "write")
		m.want(m.recover(t.Context(), "n4"), recovery.QuorumAnswers, "")
	})

	onMachine(t, "its last revisions are saved", func(t *testing.T, m *machine) {
		dir, last := t.TempDir(), datadir.Revision(m.dir)
		m.world.Parts.Settings.Backup.Dir = dir
		m.want(m.recover(t.Context(), "n1,n2"), "0", "ask stop start mark write")
		if files, _ := filepath.Glob(fmt.Sprintf("%s/etcd-*-r%d.db", dir, last)); len(files) != 1 {
			t.Errorf("found %q, want one snapshot with revision %d\n%s", files, last, &m.world.Log)
		}
	})

	onMachine(t, "they have the time of the last write before the stop", func(t *testing.T, m *machine) {
		dir, written := t.TempDir(), time.Date(1999, 12, 31, 23, 0, 0, 0, time.UTC)
		m.world.Parts.Settings.Backup.Dir = dir
		touchLog := func(at time.Time) (err error) {
			segments, _ := filepath.Glob(m.dir + "/member/wal/*.wal")
			return os.Chtimes(segments[len(segments)-1], at, at)
		}
		m.must(touchLog(written))
		m.on["stop"] = func() error { return touchLog(time.Now()) }

		m.want(m.recover(t.Context(), "n1,n2"), "0", "ask stop start mark write")
		files, _ := filepath.Glob(dir + "/etcd-*.db")
		if len(files) != 1 || !strings.Contains(files[0], "19991231T230000Z") {
			t.Errorf("found %q, want one snapshot of %s", files, written)
		}
	})

	onMachine(t, "its endpoints include its own etcd", func(t *testing.T, m *machine) {
		m.answersAtOwnURL = func() bool { return m.disk().Running }
		m.want(m.recover(t.Context(), "n1,n2"), "0", "ask stop start mark write")
		m.wantRecovered()
	})

	onMachine(t, "its client URL still answers after the stop", func(t *testing.T, m *machine) {
		m.answersAtOwnURL = func() bool { return true }
		m.want(m.recover(t.Context(), "n1,n2"), recovery.MemberAnswers, "ask stop start")
	})

	onMachine(t, "stopped and disabled", func(t *testing.T, m *machine) {
		m.setRunning(false)
		m.world.State.File = "disabled"
		m.want(m.recover(t.Context(), "n1,n2"), "0", "ask stop start enable mark write")
		m.wantRecovered()
	})

	onMachine(t, "an alarm blocks writes", func(t *testing.T, m *machine) {
		m.alarms = []string{"NOSPACE"}
		m.fail("write", errInjected)
		m.want(m.recover(t.Context(), "n1,n2"), "78", "ask stop start mark")
		m.want(m.recover(t.Context(), "n1,n2"), "78", "")
	})

	onMachine(t, "another host recovers too", func(t *testing.T, m *machine) {
		m.on["start"] = func() error { m.peerRuns = true; return nil }
		m.want(m.recover(t.Context(), "n1,n2"), recovery.ServedTwice, "ask stop start")
		m.want(m.recover(t.Context(), "n1,n2"), recovery.ServedTwice, "")
	})

	onMachine(t, "the others return during the stop", func(t *testing.T, m *machine) {
		m.on["stop"] = func() error { m.hasQuorum = true; return nil }
		m.want(m.recover(t.Context(), "n1,n2"), recovery.QuorumAnswers, "ask stop start")
	})
}

// Hosts without data may bootstrap an empty cluster as soon as the survivor stops.
func TestUnadoptedEtcdStaysStopped(t *testing.T) {
	for name, c := range map[string]struct {
		afterStop func(*machine)
		want      recovery.Reason
	}{
		"a quorum answers": {func(m *machine) { m.hasQuorum = true }, recovery.QuorumAnswers},
		"a member answers": {func(m *machine) { m.peerRuns = true }, recovery.MemberAnswers},
		"the log is gone":  {func(m *machine) { m.must(os.RemoveAll(filepath.Join(m.dir, "member/wal"))) }, recovery.DataUnreadable},
		"the copy fails": {
			func(m *machine) { m.must(os.Symlink(m.t.TempDir(), filepath.Join(m.dir, "member/snap/other.snap.db"))) }, "78",
		},
	} {
		onMachine(t, name, func(t *testing.T, m *machine) {
			m.on["stop"] = func() error { c.afterStop(m); return nil }
			r := m.newRecovery(recovery.Plan{})
			r.FirstAid = new(firstaid.Config)
			agree := func(context.Context, output.Result, string) error { return nil }
			_, err := r.RunAsSoleSurvivor(t.Context(), recovery.Options{Lost: []string{"n1", "n2"}}, agree)
			m.want(err, c.want, "stop")
			if shown := fmt.Sprint(&m.world.Log, err); !strings.Contains(shown, "etcd stays stopped") {
				t.Errorf("nothing says that etcd stays stopped:\n%s", shown)
			}
		})
	}
}

// The hosts that have a quorum may have bootstrapped while this etcd was stopped, so the refusal must not advise a start.
func TestStoppedUnadoptedEtcdBesideQuorum(t *testing.T) {
	onMachine(t, "a repeated run", func(t *testing.T, m *machine) {
		m.setRunning(false)
		m.hasQuorum = true
		r := m.newRecovery(recovery.Plan{})
		r.FirstAid = new(firstaid.Config)
		_, err := r.RunAsSoleSurvivor(t.Context(), recovery.Options{Lost: []string{"n1", "n2"}}, nil)
		m.want(err, recovery.QuorumAnswers, "")
		if refused, _ := errors.AsType[*recovery.Refusal](err); !strings.Contains(refused.Hint, "elastic-etcd doctor") {
			t.Errorf("the advice is %q, want doctor", refused.Hint)
		}
	})
}

// A run may fail after it has configured this host. The other hosts are then still unadopted.
func TestRepeatedRunKnowsOfUnadoptedHosts(t *testing.T) {
	onMachine(t, "after a failed copy", func(t *testing.T, m *machine) {
		obstacle := filepath.Join(m.dir, "member/snap/other.snap.db")
		m.must(os.Symlink(t.TempDir(), obstacle))
		var shown strings.Builder
		agree := func(_ context.Context, preview output.Result, _ string) error {
			shown.WriteString(output.TextOf(preview))
			return nil
		}
		lost := recovery.Options{Lost: []string{"n1", "n2"}}

		first := m.newRecovery(recovery.Plan{})
		first.FirstAid = new(firstaid.Config)
		if _, err := first.RunAsSoleSurvivor(t.Context(), lost, agree); err == nil {
			t.Fatal("the first run succeeds")
		}

		m.must(os.Remove(obstacle))
		m.hasQuorum = true
		_, err := m.newRecovery(recovery.Plan{}).RunAsSoleSurvivor(t.Context(), lost, agree)
		if refused, is := errors.AsType[*recovery.Refusal](err); !is || !strings.Contains(refused.Hint, "elastic-etcd doctor") {
			t.Errorf("beside a quorum that may be empty: got %v, want a refusal that leads to doctor", err)
		}

		m.hasQuorum = false
		shown.Reset()
		last := m.newRecovery(recovery.Plan{})
		_, err = last.RunAsSoleSurvivor(t.Context(), lost, agree)
		m.must(err)
		last.ShowNextSteps()
		if !strings.Contains(shown.String(), "They are not adopted") || !strings.Contains(m.world.Log.String(), "turn etcd off") {
			t.Errorf("nothing keeps the other hosts off:\n%s\n%s", &shown, &m.world.Log)
		}
	})
}

func TestRefusalChangesNothing(t *testing.T) {
	asItIs := func(*machine) {}
	for name, c := range map[string]struct {
		lost   string
		change func(*machine)
		want   recovery.Reason
		events string
	}{
		"a quorum":              {"n1,n2", func(m *machine) { m.hasQuorum = true }, recovery.QuorumAnswers, ""},
		"an unconfirmed quorum": {"n1,n2", func(m *machine) { m.claimsQuorum = true }, recovery.QuorumAnswers, ""},
		"no answer":             {"n1,n2", func(m *machine) { m.isHung = true }, recovery.EtcdRuns, ""},
		"no systemd":            {"n1,n2", func(m *machine) { m.world.Unit.Manager = nil }, recovery.EtcdRuns, ""},
		"a lost member runs":    {"n1,n2", func(m *machine) { m.peerRuns = true }, recovery.MemberAnswers, ""},
		"no data":               {"n1,n2", func(m *machine) { m.world.Parts.Settings.Policy.DataDir = m.t.TempDir() }, recovery.NoData, ""},
		"declined":              {"n1,n2", func(m *machine) { m.fail("ask", exit.Refused(errInjected)) }, "78", ""},
		"a typing error":        {"n1,m2", asItIs, recovery.UnknownMember, ""},
		"a forgotten member":    {"n1", asItIs, recovery.MemberMissing, ""},
		"its own member":        {"n1,n2,n3", asItIs, recovery.NotLost, ""},
		"a quorum during the question": {
			"n1,n2", func(m *machine) { m.on["ask"] = func() error { m.hasQuorum = true; return nil } }, recovery.QuorumAnswers, "ask",
		},
	} {
		onMachine(t, name, func(t *testing.T, m *machine) {
			c.change(m)
			before, _ := os.ReadDir(m.dir)
			m.want(m.recover(t.Context(), c.lost), c.want, c.events)
			if after, _ := os.ReadDir(m.dir); len(after) != len(before) || m.disk().Recovery != nil {
				t.Errorf("the data directory has %v", after)
			}
		})
	}
}

func TestRunAgain(t *testing.T) {
	const all = "ask stop start mark write"
	for failing, again := range map[string]string{"stop": all, "start": "start mark write", "mark": "mark write", "write": "write"} {
		onMachine(t, failing, func(t *testing.T, m *machine) {
			m.fail(failing, errInjected)
			done, _, _ := strings.Cut(all, " "+failing)
			m.want(m.recover(t.Context(), "n1,n2"), "75", done)
			clear(m.on)
			m.want(m.recover(t.Context(), "n1,n2"), "0", again)
			m.wantRecovered()
		})
	}

	onMachine(t, "copy", func(t *testing.T, m *machine) {
		obstacle := filepath.Join(m.dir, "member/snap/other.snap.db")
		m.must(os.Symlink(t.TempDir(), obstacle))
		m.want(m.recover(t.Context(), "n1,n2"), "78", "ask stop start")
		m.must(os.Remove(obstacle))
		m.want(m.recover(t.Context(), "n1,n2"), "0", all)
		m.wantRecovered()
	})

	for _, at := range []string{"ask", "stop"} {
		onMachine(t, "a signal at "+at, func(t *testing.T, m *machine) {
			ctx, cancel := context.WithCancel(t.Context())
			m.on[at] = func() error { cancel(); return nil }
			done, _, _ := strings.Cut(all, at)
			m.want(m.recover(ctx, "n1,n2"), "75", done+at)
			m.want(m.recover(t.Context(), "n1,n2"), "0", all)
		})
	}
}

func TestApply(t *testing.T) {
	onMachine(t, "the chosen host", func(t *testing.T, m *machine) {
		m.setRunning(false)
		s, err := datadir.ReadSurvivor(m.dir, "")
		m.must(err)
		plan, err := recovery.ChooseSole(s, recovery.Options{Lost: []string{"n1", "n2"}})
		m.must(err)
		m.want(m.newRecovery(plan).Run(t.Context(), "other"), recovery.NotConfirmed, "")
		m.fail("start", errInjected)
		m.want(m.newRecovery(plan).Run(t.Context(), plan.ID), "75", "")
		m.want(m.recover(t.Context(), "n1,n2"), recovery.OtherPlan, "")
		clear(m.on)
		m.world.State.File = "disabled"
		m.want(m.newRecovery(plan).Run(t.Context(), ""), "0", "start enable mark")
		m.wantRecovered()
	})
}

// The database of etcd 3.4 lacks the names of members that have joined.
func TestNamesComeFromTheRunningMember(t *testing.T) {
	var o joiner.Observation
	o.Disk = joiner.Disk{ClusterID: 7, MemberID: 1, Members: []joiner.Member{{ID: 1, Name: "n1"}, {ID: 2}}}
	o.Views = []joiner.View{{ClusterID: 8, Members: []joiner.Member{{ID: 2, Name: "stranger"}}}, {ClusterID: 7, Members: []joiner.Member{{ID: 2, Name: "n2"}}}}
	if got := runningSurvivor(o).Members; len(got) != 2 || got[0].Name != "n1" || got[1].Name != "n2" {
		t.Errorf("%+v", got)
	}
}
