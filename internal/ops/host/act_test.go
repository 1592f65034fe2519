package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/joiner"
)

// calls records what the members and the discovery service are asked to change.
type calls struct {
	list []string
	err  error // the error that the members return
}

func (c *calls) recordCall(err error, format string, args ...any) error {
	c.list = append(c.list, fmt.Sprintf(format, args...))
	return err
}

func conditions(u etcdapi.Under) string {
	name := "none"
	if u.Lock != nil {
		name = u.Lock.Name
	}
	return fmt.Sprintf("seen %v, intent %s", u.Seen, name)
}

func (c *calls) Claim(_ context.Context, cluster joiner.ID, i *joiner.Lock) error {
	return c.recordCall(c.err, "claim %s for %s", cluster, i.Name)
}

func (c *calls) Release(_ context.Context, cluster joiner.ID, i joiner.Lock) error {
	return c.recordCall(c.err, "release %s of %s", cluster, i.Name)
}

func (c *calls) Forget(_ context.Context, cluster joiner.ID, i joiner.Lock) error {
	return c.recordCall(c.err, "forget %s of %s", cluster, i.Name)
}

func (c *calls) Add(_ context.Context, cluster joiner.ID, urls []string, learner bool, u etcdapi.Under) error {
	return c.recordCall(c.err, "add %s to %s, learner %v, %s", urls, cluster, learner, conditions(u))
}

func (c *calls) Remove(_ context.Context, cluster joiner.ID, m joiner.Member, u etcdapi.Under) error {
	return c.recordCall(c.err, "remove %s from %s, %s", m.ID, cluster, conditions(u))
}

func (c *calls) Update(_ context.Context, cluster joiner.ID, m joiner.Member, urls []string, u etcdapi.Under) error {
	return c.recordCall(c.err, "update %s of %s to %s, %s", m.ID, cluster, urls, conditions(u))
}

func (c *calls) Promote(_ context.Context, cluster joiner.ID, m joiner.Member, u etcdapi.Under) error {
	return c.recordCall(c.err, "promote %s of %s, %s", m.ID, cluster, conditions(u))
}

func (c *calls) MoveLeader(_ context.Context, cluster joiner.ID, m joiner.Member) error {
	return c.recordCall(c.err, "move the leadership of %s to %s", cluster, m.ID)
}

// service is a discovery service whose requests are recorded in calls.
type service struct{ *calls }

func (r service) Look(context.Context) joiner.Discovery { return joiner.Discovery{} }

func (r service) Register(_ context.Context, e joiner.Entry) error {
	return r.recordCall(nil, "register %s", e.Value)
}

func (r service) Forget(_ context.Context, e joiner.Entry) error {
	return r.recordCall(errors.New("no leave"), "delete %s", e.Value)
}

func (r service) Forgettable(joiner.Entry) error { return nil }

const itsURL = "http://10.0.0.9:2380"

// actor returns a host that has observed two initial members and one that joined later. Its etcd is 3.6.16.
func actor(t *testing.T) (rig, *calls, *strings.Builder) {
	t.Helper()
	c, text, log := &calls{}, &strings.Builder{}, logrus.New()
	log.Out = text
	binary := filepath.Join(t.TempDir(), "etcd")
	fakeEtcd(t, binary, "3.6.16")
	p := joiner.Policy{DataDir: t.TempDir(), PeerURLs: []string{"http://10.0.0.4:2380"}}
	h := newRig(t, settings.Settings{Policy: p, Etcd: etcdbin.Source{Binary: binary}}, log)
	h.Connections = Connections{
		Locks: c, Membership: c, Sources: discovery.Several{Bootstrapping: service{c}},
		Observer: h.Observer, AskClaims: h.AskClaims,
	}
	h.seen.Discovery = joiner.Discovery{Kind: joiner.KindV2, Token: "t", Size: 2, Entries: []joiner.Entry{
		{Key: "1", Value: "n1=http://10.0.0.1:2380"}, {Key: "2", Value: "n2=" + itsURL}, {Key: "3", Value: "n9=" + itsURL}, {Key: "5", Value: "n5=http://10.0.0.5:2380"},
	}}
	release, err := h.host.etcd.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	h.seen.EtcdRelease = release
	return h, c, text
}

// decided returns a plan with everything that a step may need.
func decided(step joiner.Step) joiner.Plan {
	return joiner.Plan{Step: step, Cluster: 0xc1, Seen: []joiner.ID{1, 9}, Lock: &joiner.Lock{Name: "n4"}, Learner: true,
		Member: &joiner.Member{ID: 9, PeerURLs: []string{itsURL}}, Entry: &joiner.Entry{Key: "4", Value: "n4=http://10.0.0.4:2380"}}
}

// TestDo: each step sends the change that was decided, together with its preconditions. If the etcd version of this
// host has changed since the decision, the step sends nothing.
func TestDo(t *testing.T) {
	const under = "seen [1 9], intent n4"
	failed := errors.New("refused")
	for _, c := range []struct {
		step    joiner.Step
		changed bool // this host's etcd is replaced after the decision
		err     error
		calls   []string
	}{
		{joiner.StepClaim, false, nil, []string{"claim c1 for n4"}},
		{joiner.StepRelease, false, nil, []string{"release c1 of n4"}},
		{joiner.StepForget, false, nil, []string{"forget c1 of n4"}},
		{joiner.StepAdd, false, nil, []string{"add [http://10.0.0.4:2380] to c1, learner true, " + under}},
		{joiner.StepAdd, false, failed, []string{"add [http://10.0.0.4:2380] to c1, learner true, " + under}},
		{joiner.StepAdd, true, nil, nil},
		{joiner.StepRemove, false, nil, []string{"remove 9 from c1, " + under, "delete n9=" + itsURL}}, // the registration of an initial member is never deleted
		{joiner.StepRemove, false, failed, []string{"remove 9 from c1, " + under}},
		{joiner.StepRemove, true, nil, nil},
		{joiner.StepUpdate, false, nil, []string{"update 9 of c1 to [http://10.0.0.4:2380], " + under}},
		{joiner.StepPromote, false, nil, []string{"promote 9 of c1, " + under}},
		{joiner.StepMoveLeader, false, nil, []string{"move the leadership of c1 to 9"}},
		{joiner.StepRegister, false, nil, []string{"register n4=http://10.0.0.4:2380"}},
		{joiner.StepEmit, false, errors.New(`step "emit" cannot be carried out`), nil},
	} {
		h, sent, text := actor(t)
		if c.step != joiner.StepEmit {
			sent.err = c.err
		}
		if c.changed {
			fakeEtcd(t, h.host.etcd.Binary, "3.7.3")
		}
		err := h.Do(t.Context(), decided(c.step))
		if wrong := err != nil; wrong != (c.changed || c.err != nil) || c.changed && !strings.Contains(err.Error(), "from 3.6.16 to 3.7.3") {
			t.Errorf("%s: %v", c.step, err)
		}
		if done := len(h.host.completedSteps) == 1; done != (err == nil) {
			t.Errorf("%s: -o json would print %v after %v", c.step, h.host.completedSteps, err)
		}
		if !slices.Equal(sent.list, c.calls) {
			t.Errorf("%s: sent %q, want %q", c.step, sent.list, c.calls)
		}
		if forgets := len(sent.list) == 2; forgets != strings.Contains(text.String(), "still has the registration of the removed member: no leave") {
			t.Errorf("%s: logged %s", c.step, text)
		}
	}
}

func TestFormerLeaderServesAfterATransfer(t *testing.T) {
	h, sent, _ := actor(t)
	synctest.Test(t, func(t *testing.T) {
		for failure, want := range map[error]time.Duration{nil: TransferPause, errors.New("refused"): 0} {
			sent.err = failure
			began := time.Now()
			if err := h.Do(t.Context(), decided(joiner.StepMoveLeader)); time.Since(began) != want {
				t.Errorf("the step has returned %v after %s, want after %s", err, time.Since(began), want)
			}
		}
	})
}

// TestBootstrapSteps: an initial member writes its bootstrap record before it registers, and updates the record once
// the registration is acknowledged.
func TestBootstrapSteps(t *testing.T) {
	h, _, _ := actor(t)
	recorded := func() joiner.BootstrapRecord {
		t.Helper()
		d, err := datadir.Read(h.Settings.Policy.DataDir, "")
		if err != nil || d.Record == nil {
			t.Fatalf("%+v, %v", d, err)
		}
		return *d.Record
	}

	for _, step := range []joiner.Step{joiner.StepRecord, joiner.StepRegister} {
		if err := h.Do(t.Context(), decided(step)); err != nil {
			t.Fatal(err)
		}
		if r := recorded(); r.Token != "t" || r.MemberID != 4 || r.Registered != (step == joiner.StepRegister) || r.Spent {
			t.Errorf("after %s: %+v", step, r)
		}
	}
}

// TestVersionIsCheckedAgainBeforeAChange: before a membership change, etcd is run again to get its version even if the
// file is unchanged, because the file may be a script.
func TestVersionIsCheckedAgainBeforeAChange(t *testing.T) {
	dir := t.TempDir()
	file, version := filepath.Join(dir, "etcd"), filepath.Join(dir, "version")
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	write(file, "#!/bin/sh\ncat "+version)
	for _, step := range []joiner.Step{joiner.StepAdd, joiner.StepRemove} {
		h := newRig(t, settings.Settings{Etcd: etcdbin.Source{Binary: file}}, logrus.New())
		write(version, "etcd Version: 3.5.35\n")
		h.seen.EtcdRelease = h.host.etcdVersion(t.Context())
		write(version, "etcd Version: 3.6.16\n")
		err := h.Do(t.Context(), joiner.Plan{Step: step})
		if err == nil || !strings.Contains(err.Error(), "from 3.5.35 to 3.6.16") {
			t.Errorf("%s: %v", step, err)
		}
		wantVersion(t, &h.host.etcd, 6)
	}
}

// mute is a cluster whose members send no snapshot.
type mute struct {
	*calls
	left time.Duration // the time until the deadline of the request
}

func (m *mute) Snapshot(ctx context.Context, _ joiner.ID, _ []joiner.ID) (*etcdapi.Stream, error) {
	end, _ := ctx.Deadline()
	m.left = time.Until(end)
	return nil, m.recordCall(errors.New("refused"), "snapshot")
}

// TestSnapshotBeforeRemoval: a removal continues if no snapshot can be saved, and the attempt may use only half of the
// remaining time. No new snapshot is needed if there is a recent one of the same cluster.
func TestSnapshotBeforeRemoval(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		name string
		has  snapdir.Name
		asks bool
		log  string
		keys fixedKeys
	}{
		{"old", snapdir.Name{At: now.Add(-2 * time.Hour), Cluster: 0xc1}, true, "removing the member without a snapshot, because none could be saved: refused", nil},
		{"of another cluster", snapdir.Name{At: now, Cluster: 0xc2}, true, "removing the member without a snapshot, because none could be saved: refused", nil},
		{"recent", snapdir.Name{At: now.Add(-time.Minute), Cluster: 0xc1}, false, "no new snapshot: ", nil},
		{"from before a recovery", snapdir.Name{At: now.Add(-time.Minute), Cluster: 0xc1}, true, "refused",
			fixedKeys{snapcatalog.TimelineKey: `{"id":"5f0c2a9e71b3d846","cluster":"c1"}`, joiner.RecoveryMarkerKey: "{}"}},
		{"on a new host without the recipient", snapdir.Name{At: now, Cluster: 0xc2}, false, "snapshots are encrypted", fixedKeys{backup.HistoryKey: `{"encrypted":true}`}},
	} {
		h, sent, log := actor(t)
		m := &mute{calls: sent}
		h.Store = c.keys.of
		h.Snapshots, h.Settings.Backup = m, backup.Config{Dir: t.TempDir()}
		h.seen.Clusters = []joiner.Cluster{{ID: 0xc1, Named: true, Members: []joiner.Member{{ID: 1, ClientURLs: []string{"http://10.0.0.1:2379"}, Health: joiner.Health{Following: true}}}}}
		h.seen.Discovery = joiner.Discovery{}
		if err := os.WriteFile(filepath.Join(h.Settings.Backup.Dir, c.has.String()), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithTimeout(t.Context(), 8*time.Second)
		if err := h.Do(ctx, decided(joiner.StepSnapshot)); err != nil || !h.lastSnapshot.isRecentFor(h.seen.Clusters) {
			t.Errorf("%s: %v, saved %v", c.name, err, h.lastSnapshot.at)
		}
		if h.lastSnapshot.isRecentFor([]joiner.Cluster{{ID: 0xc2}}) {
			t.Errorf("%s: the snapshot is also accepted for another cluster", c.name)
		}
		stop()
		if asked := len(sent.list) == 1; asked != c.asks || m.left > 4*time.Second {
			t.Errorf("%s: sent %q with %s left", c.name, sent.list, m.left)
		}
		if strings.Count(log.String(), "\n") != 1 || !strings.Contains(log.String(), c.log) {
			t.Errorf("%s: logged %s", c.name, log)
		}
	}
}

// fixedKeys are the keys of a cluster, which can only be read.
type fixedKeys map[string]string

func (k fixedKeys) of(joiner.ID) etcdapi.Store { return keyReader{keys: k} }

type keyReader struct {
	etcdapi.Store
	keys fixedKeys
}

func (r keyReader) Get(_ context.Context, name string) (etcdapi.Key, error) {
	return etcdapi.Key{Name: name, Value: []byte(r.keys[name])}, nil
}

// stuck is a cluster whose snapshot never completes, as on a disk that hangs.
type stuck struct{ *calls }

func (stuck) Snapshot(context.Context, joiner.ID, []joiner.ID) (*etcdapi.Stream, error) { select {} }

// TestSnapshotBeforeRemovalHangs: the removal continues even if the snapshot hangs.
func TestSnapshotBeforeRemovalHangs(t *testing.T) {
	t.Parallel()
	h, sent, log := actor(t)
	h.Store = fixedKeys{}.of
	h.Snapshots, h.Settings.Backup = stuck{sent}, backup.Config{Dir: t.TempDir()}
	h.seen.Clusters = []joiner.Cluster{{ID: 0xc1, Named: true, Members: []joiner.Member{{ID: 1}}}}
	h.seen.Discovery = joiner.Discovery{}
	ctx, stop := context.WithTimeout(t.Context(), 600*time.Millisecond)
	defer stop()
	if err := h.Do(ctx, decided(joiner.StepSnapshot)); err != nil || !strings.Contains(log.String(), "removing the member without a snapshot, because none could be saved: ") {
		t.Errorf("%v: %s", err, log)
	}
}
