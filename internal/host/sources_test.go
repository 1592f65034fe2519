package host

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcdbin"
	"github.com/sttts/elastic-etcd/internal/logging"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// hanging is a discovery service that never answers.
type hanging struct{ discovery.Source }

func (hanging) Look(ctx context.Context) joiner.Discovery {
	<-ctx.Done()
	return joiner.Discovery{Error: "no answer"}
}

// listing is a cluster that lists some members.
type listing struct {
	Members
	list []joiner.Member
}

func (l listing) Look(context.Context, etcdapi.Where) etcdapi.Snapshot {
	return etcdapi.Snapshot{Clusters: []joiner.Cluster{{ID: 1, Members: l.list}}}
}

// TestSourcesHang: a member starts without its discovery service. A host that the cluster
// does not list waits for it.
func TestSourcesHang(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for a second")
	}
	t.Parallel()
	disk := joiner.Disk{State: joiner.DiskData, ClusterID: 1, MemberID: 7}
	for name, c := range map[string]struct {
		list  []joiner.Member
		waits bool
	}{"a member": {list: []joiner.Member{{ID: 7}}}, "not a member": {list: []joiner.Member{{ID: 8}}, waits: true}} {
		w := &Host{Sources: discovery.Several{Founding: hanging{}}, API: listing{list: c.list}}
		ctx, cancel := context.WithTimeout(t.Context(), 2*sourcesGrace)
		if d, _ := w.askSources(ctx, disk); d.Error == "" || (ctx.Err() != nil) != c.waits {
			t.Errorf("%s: %+v, %v", name, d, ctx.Err())
		}
		cancel()
	}
}

// noting notes what its looks are for.
type noting struct {
	Members
	resumes []bool
	last    etcdapi.Where
}

func (n *noting) Look(_ context.Context, where etcdapi.Where) etcdapi.Snapshot {
	n.resumes, n.last = append(n.resumes, where.Resumes), where
	return etcdapi.Snapshot{}
}

// newNoting returns a host that sees no member, and what it looks for.
func newNoting(t *testing.T, own joiner.Policy) (*Host, *noting) {
	t.Helper()
	w, err := New(settings.Settings{Policy: own, Timeout: time.Minute, Etcd: etcdbin.Source{Given: true}}, logging.NewReporter(logrus.New()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Close)
	n := &noting{Members: w.API}
	w.API = n
	return w, n
}

// TestOnlyAStartResumes: only the start of etcd on this host's data may look briefly. Every
// other decision may need to know which member is silent.
func TestOnlyAStartResumes(t *testing.T) {
	for want, decide := range map[bool]func(*Host) (joiner.Plan, error){
		true:  func(w *Host) (joiner.Plan, error) { return w.Start(t.Context()) },
		false: func(w *Host) (joiner.Plan, error) { return w.Run(t.Context(), joiner.RunRepair) },
	} {
		own := joiner.Policy{DataDir: t.TempDir(), PeerURLs: []string{"http://10.0.0.4:2380"}}
		w, n := newNoting(t, own)
		if plan, err := decide(w); err != nil || !plan.Final() || len(n.resumes) == 0 || slices.Contains(n.resumes, !want) {
			t.Errorf("%t: %v in %s, %v", want, n.resumes, plan.Reason, err)
		}
	}
}

// TestRestoreLooksForOthers: another host may have restored the same snapshot. This host's data
// does not tell if it is of an earlier restore, which was given up.
func TestRestoreLooksForOthers(t *testing.T) {
	own := joiner.Policy{DataDir: realData(t), PeerURLs: []string{"http://10.0.0.4:2380"}, Restore: &joiner.Restoring{Cluster: 0xc1, Member: 7}}
	w, n := newNoting(t, own)
	o, err := w.Observe(t.Context())
	if err != nil || o.Disk.MemberID == 0 || n.last.Data != 0xc1 || n.last.Self != 7 {
		t.Errorf("looks for member %s of cluster %s with %+v: %v", n.last.Self, n.last.Data, o.Disk, err)
	}
}

// telling is a source that tells of registrations without end.
type telling struct{ discovery.Source }

func (telling) Follow(ctx context.Context, told func()) {
	for ctx.Err() == nil {
		told()
	}
}

func TestWaitEndsWithARegistration(t *testing.T) {
	w := &Host{Sources: discovery.Several{Founding: telling{}}}
	w.Last.Discovery = joiner.Discovery{Size: 3, Entries: []joiner.Entry{{}, {}}}
	if !w.Wait(t.Context(), time.Hour) {
		t.Error("no time is left")
	}
	if w.Wait(t.Context(), time.Millisecond); len(w.registered) > 0 {
		t.Error("told twice")
	}
	complete := &Host{Sources: discovery.Several{Founding: telling{}}}
	if complete.Wait(t.Context(), time.Millisecond); complete.registered != nil {
		t.Error("follows the registrations although no founder is missing")
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if complete.Wait(ended, time.Hour) {
		t.Error("time is left after the end")
	}
}

func tokenOf(n, size int) joiner.Discovery {
	d := joiner.Discovery{Kind: joiner.KindV2, Size: size}
	for i := range n {
		d.Entries = append(d.Entries, joiner.Entry{Value: fmt.Sprintf("n%d=http://10.0.%d.%d:2380", i, i/250, i%250)})
	}
	return d
}

// TestEveryRegistrationIsFollowed: a host that registers many others hides none for long.
func TestEveryRegistrationIsFollowed(t *testing.T) {
	for _, n := range []int{0, 1, maxFollowed, maxFollowed + 1, 1000} {
		d, seen := tokenOf(n, 3), map[string]bool{}
		for looks := range 40 {
			at := Where(d, nil, looks).Registered
			if len(at) > maxFollowed || n >= 3 && at[0] != "http://10.0.0.0:2380" {
				t.Fatalf("%d registrations, look %d: %q", n, looks, at)
			}
			for _, u := range at {
				seen[u] = true
			}
		}
		if len(seen) != n {
			t.Errorf("%d of %d registrations are followed", len(seen), n)
		}
	}
}

// TestOneRegistrationLeavesRoom: a registration with many URLs does not hide other hosts.
func TestOneRegistrationLeavesRoom(t *testing.T) {
	d := tokenOf(3, 1)
	for i := range 100 {
		d.Entries[1].Value += fmt.Sprintf(",n1=http://10.9.9.%d:1", i)
	}
	at := Where(d, nil, 0).Registered
	if len(at) != maxFollowed || !slices.Contains(at[:3], "http://10.0.0.2:2380") {
		t.Errorf("%q", at)
	}
}
