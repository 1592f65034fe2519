package config

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/ops/clusterconfexec"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/testenv/interrupt"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

const oldQuota, newQuota = 2_000_000, 8_000_000

// fullWorld is an adopted cluster at the quota that its playbook sets. The other hosts restart once the record tells them to.
type fullWorld struct {
	*hosttest.World
	t    *testing.T
	own  clusterconfexec.Member
	file statedir.ClusterSettings
}

func newFullWorld(t *testing.T) *fullWorld {
	w := &fullWorld{World: hosttest.New(t, 3), t: t, file: statedir.ClusterSettingsOf(t.TempDir(), "etcd.service")}
	ca, err := secret.New().CA()
	w.must(err)
	w.must(os.MkdirAll(w.Next.Policy.DataDir+"/member/snap", 0o700))

	s := &w.Parts.Settings
	s.SecretMode = settings.SecretIssues
	s.CAs = secret.CAs{ca}
	s.Certs = &membercerts.Host{Dir: membercerts.Dir(t.TempDir()), CAs: s.CAs}
	s.Cluster.File = w.file
	w.own = clusterconfexec.Member{Host: w.Host, Unit: w.Unit}
	w.Parts.NextStart = w.nextStart
	w.Parts.Store = func(joiner.ID) etcdapi.Store { return fullStore{&w.Keys} }
	w.Boot = w.boot
	w.On[hosttest.Observe] = w.restartOthers

	w.Next.HostValues = map[clusterconf.Name]clusterconf.HostValue{
		clusterconf.Quota: {Value: fmt.Sprint(oldQuota), Source: clusterconf.FromHost, CanYield: true},
	}
	for _, m := range w.Cluster.Members {
		w.Member(m.ID).Details.DBSize = oldQuota
		w.Member(m.ID).Details.DBQuota = oldQuota
		report := clusterconf.Report{Cluster: w.Cluster.ID, Member: m.ID, Settings: w.Next.HostValues, Replaces: true}
		w.must(w.Keys.Put(t.Context(), etcdapi.Key{Name: clusterconf.ReportKey(m.ID), Value: report.Sign(s.SigningKeys())}))
	}

	w.must(w.Raise(t.Context()))
	return w
}

// fullStore refuses the record, because a member at its quota raises the alarm again at each write.
type fullStore struct{ etcdapi.Store }

func (fullStore) PutIf(context.Context, etcdapi.Key) (int64, error) { return 0, rpctypes.ErrNoSpace }

func (w *fullWorld) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// quotaWith returns the quota that a host has with these values.
func quotaWith(proposal clusterconf.Values) int64 {
	if (clusterconf.Replaced{}).With(proposal)[clusterconf.Quota] != fmt.Sprint(oldQuota) {
		return oldQuota
	}
	return proposal.QuotaBytes()
}

func (w *fullWorld) nextStart(_ context.Context, unit *etcdunit.Target) (settings.Settings, error) {
	next := w.Next
	next.Next = startcheck.Of(generator.Unit{}, etcdconf.OfEnviron([]string{fmt.Sprint(clusterconf.Quota, "=", quotaWith(unit.Proposed))}))
	return next, nil
}

func (w *fullWorld) boot() {
	w.Member(1).Details.DBQuota = quotaWith(w.file.Pending())
	w.Started()
}

func (w *fullWorld) record() clusterconf.Record {
	key, _ := w.Keys.Get(w.t.Context(), clusterconf.RecordKey)
	return clusterconf.VerifyRecord(w.Host.Settings().SigningKeys(), key.Value)
}

func (w *fullWorld) restartOthers() error {
	if r := w.record(); len(w.Cluster.Alarms) > 0 {
		w.Member(2).Details.DBQuota = quotaWith(r.Replaced.Proposal(r.Values))
		w.Member(3).Details.DBQuota = w.Member(2).Details.DBQuota
	}
	return nil
}

func (w *fullWorld) Raise(context.Context) error {
	if err := interrupt.Point("raise"); err != nil {
		return err
	}
	w.Cluster.Alarms = []string{joiner.AlarmNoSpace}
	w.Cluster.NoLock = "no space"
	return nil
}

func (w *fullWorld) Clear(context.Context, joiner.ID) error {
	if second := time.Now().Unix() % 15; second < 7 {
		w.t.Errorf("the alarm is cleared in second %d of a time slot", second)
	}
	w.Cluster.Alarms = nil
	w.Cluster.NoLock = ""
	return interrupt.Point("clear")
}

func (w *fullWorld) Bypass(ctx context.Context) (etcdapi.Store, error) {
	return &w.Keys, w.Clear(ctx, w.Cluster.ID)
}

// raise runs config set up to the question of its rolling operation.
func (w *fullWorld) raise(consent func() error) error {
	run := Run{Host: w.Host, Own: &w.own, Change: clusterconf.Change{clusterconf.Quota: fmt.Sprint(newQuota)}, alarm: w}
	run.Consent = func(context.Context, output.Result, string) error { return consent() }
	_, err := run.afterMakingRoom(w.t.Context(), func() (Result, error) { return Result{}, run.ask(w.t.Context()) })
	return err
}

func (w *fullWorld) state() string {
	quota := func(m joiner.Member) string { return fmt.Sprint(m.Details.DBQuota) }
	return fmt.Sprintf("quotas %s, alarms %s, generation %d", format.Join(w.Cluster.Members, " ", quota), w.Cluster.Alarms, w.record().Generation)
}

func agree() error { return nil }

func TestRaise(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFullWorld(t)
		w.must(w.raise(agree))

		if got, want := w.state(), "quotas 8000000 8000000 8000000, alarms [], generation 1"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestInterruptedRaiseIsFinished(t *testing.T) {
	interrupt.EachWriteInBubble(t, func(t *testing.T) interrupt.Host {
		w := newFullWorld(t)
		w.On[hosttest.Restart] = func() error { return interrupt.Point("restart") }
		return interrupt.Host{Run: func() error { return w.raise(agree) }, State: w.state}
	})
}

func TestRaiseNeedsConsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFullWorld(t)
		want := w.state()

		err := w.raise(func() error { return exit.Refused(errors.New("no consent")) })
		if got := w.state(); got != want {
			t.Errorf("got %s (%v), want %s", got, err, want)
		}
	})
}

func TestRaiseKeepsAnotherGeneration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFullWorld(t)
		other := clusterconf.Record{Cluster: w.Cluster.ID, Generation: 1, Values: clusterconf.Values{clusterconf.Timeout: "9m"}}

		err := w.raise(func() error {
			return w.Keys.Put(t.Context(), etcdapi.Key{Name: clusterconf.RecordKey, Value: other.Sign(w.Host.Settings().SigningKeys())})
		})
		if got := w.record(); !got.SetsSameAs(other) {
			t.Errorf("the record is %v (%v), want %v", got, err, other)
		}
	})
}

func TestTaskNamesOnlyNewlyReplacedValues(t *testing.T) {
	replacing := clusterconf.Record{Replaced: clusterconf.Replaced{clusterconf.Quota: "2000000000"}}

	for want, before := range map[string]clusterconf.Record{replacing.Replaced.Text(): {}, "": replacing} {
		r := Run{before: before, after: replacing}
		if got := r.task(rollout.ApplySettings).Replaced; got != want {
			t.Errorf("the task replaces %q, want %q", got, want)
		}
	}
}

func TestRaiseAsksOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFullWorld(t)
		questions := 0
		w.must(w.raise(func() error {
			questions++
			return nil
		}))

		if questions != 1 {
			t.Errorf("%d questions, want one", questions)
		}
	})
}

func TestObstaclesOfAnotherHost(t *testing.T) {
	own := clusterconf.Report{Settings: map[clusterconf.Name]clusterconf.HostValue{
		clusterconf.Quota: {Source: clusterconf.FromHost, Place: "/etc/default/etcd"},
	}}
	q := raiser{Run: &Run{}}
	q.raise.Status.Self = 1
	q.raise.Reports = map[joiner.ID]clusterconf.Report{1: own, 2: own}

	if got, want := q.obstacleOf(joiner.Member{ID: 2}), "/etc/default/etcd"; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to name %s", got, want)
	}
	for _, id := range []joiner.ID{1, 3, 4} {
		if got := q.obstacleOf(joiner.Member{ID: id}); got != "" {
			t.Errorf("member %s: got %q, want no obstacle", id, got)
		}
	}
}

func TestReplacingALineRestartsMembers(t *testing.T) {
	r := Run{Change: clusterconf.Change{clusterconf.Quota: fmt.Sprint(newQuota)}}
	r.before.Values = clusterconf.Values(r.Change)
	r.after.Replaced = clusterconf.Replaced{clusterconf.Quota: fmt.Sprint(oldQuota)}

	if !r.restartsMembers() {
		t.Error("no member would restart")
	}
}

func TestRaiseStoresOnlyTheQuota(t *testing.T) {
	q := raiser{Run: &Run{Change: clusterconf.Change{clusterconf.Quota: "8000000", clusterconf.Timeout: "9m"}}}
	q.before.Values = clusterconf.Values{clusterconf.Timeout: "7m"}

	want := clusterconf.Values{clusterconf.Quota: "8000000", clusterconf.Timeout: "7m"}
	if got := q.record().Values; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
