package cli

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcdbin"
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
	members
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
		w := &host{sources: discovery.Several{Founding: hanging{}}, api: listing{list: c.list}}
		ctx, cancel := context.WithTimeout(t.Context(), 2*sourcesGrace)
		if d, _ := w.askSources(ctx, disk); d.Error == "" || (ctx.Err() != nil) != c.waits {
			t.Errorf("%s: %+v, %v", name, d, ctx.Err())
		}
		cancel()
	}
}

// noting notes what its looks are for.
type noting struct {
	members
	resumes []bool
	last    etcdapi.Where
}

func (n *noting) Look(_ context.Context, where etcdapi.Where) etcdapi.Snapshot {
	n.resumes, n.last = append(n.resumes, where.Resumes), where
	return etcdapi.Snapshot{}
}

// newNoting returns a host that sees no member, and what it looks for.
func newNoting(t *testing.T, own joiner.Policy) (*host, *noting) {
	t.Helper()
	w, err := newHost(settings{policy: own, timeout: time.Minute, etcd: etcdbin.Source{Given: true}}, newReporter(logrus.New()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.close)
	n := &noting{members: w.api}
	w.api = n
	return w, n
}

// TestOnlyAStartResumes: only the start of etcd on this host's data may look briefly. Every
// other decision may need to know which member is silent.
func TestOnlyAStartResumes(t *testing.T) {
	for want, decide := range map[bool]func(*host) (joiner.Plan, error){
		true:  func(w *host) (joiner.Plan, error) { return w.start(t.Context()) },
		false: func(w *host) (joiner.Plan, error) { return w.run(t.Context(), joiner.RunRepair) },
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
