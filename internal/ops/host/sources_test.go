package host

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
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
	Probes
	list []joiner.Member
}

func (l listing) Look(context.Context, etcdapi.Where) etcdapi.Snapshot {
	return etcdapi.Snapshot{Clusters: []joiner.Cluster{{ID: 1, Members: l.list}}}
}

// TestSourcesHang: if the discovery service hangs, a member starts without it. A host that the cluster does not list
// waits for the service.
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
		h := newRig(t, settings.Settings{}, logrus.New())
		h.Sources.Bootstrapping, h.Probes = hanging{}, listing{list: c.list}
		ctx, cancel := context.WithTimeout(t.Context(), 2*sourcesGrace)
		if d, _ := h.host.scanner.querySources(ctx, disk); d.Error == "" || (ctx.Err() != nil) != c.waits {
			t.Errorf("%s: %+v, %v", name, d, ctx.Err())
		}
		cancel()
	}
}

// probeRecorder records the purpose of each probe.
type probeRecorder struct {
	Probes
	resumes []bool
	last    etcdapi.Where
}

func (n *probeRecorder) Look(_ context.Context, where etcdapi.Where) etcdapi.Snapshot {
	n.resumes, n.last = append(n.resumes, where.Resumes), where
	return etcdapi.Snapshot{}
}

// newProbeRecorder returns a host that sees no member, and the record of its probes.
func newProbeRecorder(t *testing.T, own joiner.Policy) (rig, *probeRecorder) {
	t.Helper()
	h := newRig(t, settings.Settings{Policy: own, Timeout: time.Minute, Etcd: etcdbin.Source{Given: true}}, logrus.New())
	n := &probeRecorder{Probes: h.Probes}
	h.Probes = n
	return h, n
}

// TestOnlyAStartResumes: only the start of etcd on this host's data may stop a probe early. Every other decision may
// need to know which member is unreachable.
func TestOnlyAStartResumes(t *testing.T) {
	for want, decide := range map[bool]Decision{true: joiner.Run, false: joiner.RunRepair} {
		own := joiner.Policy{DataDir: t.TempDir(), PeerURLs: []string{"http://10.0.0.4:2380"}}
		h, n := newProbeRecorder(t, own)
		h.Starts = want
		if plan, err := h.Run(t.Context(), decide); err != nil || !plan.Final() || len(n.resumes) == 0 || slices.Contains(n.resumes, !want) {
			t.Errorf("%t: %v in %s, %v", want, n.resumes, plan.Reason, err)
		}
	}
}

// TestRestoreLooksForOthers: another host may have restored the same snapshot, so the probe looks for the restored
// cluster. It does not use the IDs in this host's data, which may come from an earlier restore that was abandoned.
func TestRestoreLooksForOthers(t *testing.T) {
	own := joiner.Policy{DataDir: realData(t), PeerURLs: []string{"http://10.0.0.4:2380"}, Restore: &joiner.Restoring{Cluster: 0xc1, Member: 7}}
	h, n := newProbeRecorder(t, own)
	o, err := h.Observe(t.Context())
	if err != nil || o.Disk.MemberID == 0 || n.last.Data != 0xc1 || n.last.Self != 7 {
		t.Errorf("probes for member %s of cluster %s with %+v: %v", n.last.Self, n.last.Data, o.Disk, err)
	}
}

// flooding is a source that reports new registrations without end.
type flooding struct{ discovery.Source }

func (flooding) Follow(ctx context.Context, notify func()) {
	for ctx.Err() == nil {
		notify()
	}
}

func TestWaitEndsWithARegistration(t *testing.T) {
	h := newRig(t, settings.Settings{}, logrus.New())
	h.Sources.Bootstrapping = flooding{}
	h.seen.Discovery = joiner.Discovery{Size: 3, Entries: []joiner.Entry{{}, {}}}
	if !h.Wait(t.Context(), time.Hour) {
		t.Error("no time is left")
	}

	if h.Wait(t.Context(), time.Millisecond); len(h.newRegistrations) > 0 {
		t.Error("notify twice")
	}

	complete := newRig(t, settings.Settings{}, logrus.New())
	complete.Sources.Bootstrapping = flooding{}
	if complete.Wait(t.Context(), time.Millisecond); complete.newRegistrations != nil {
		t.Error("watches the registrations although no initial member is missing")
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

// TestEveryRegistrationIsProbed: every registration is probed within a few rounds, so a host that adds many
// registrations cannot hide another one for long.
func TestEveryRegistrationIsProbed(t *testing.T) {
	for _, n := range []int{0, 1, MaxProbed, MaxProbed + 1, 1000} {
		d, seen := tokenOf(n, 3), map[string]bool{}
		for round := range 40 {
			at := Where(d, nil, round).Registered
			if len(at) > MaxProbed || n >= 3 && at[0] != "http://10.0.0.0:2380" {
				t.Fatalf("%d registrations, round %d: %q", n, round, at)
			}
			for _, u := range at {
				seen[u] = true
			}
		}
		if len(seen) != n {
			t.Errorf("%d of %d registrations are probed", len(seen), n)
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
	if len(at) != MaxProbed || !slices.Contains(at[:3], "http://10.0.0.2:2380") {
		t.Errorf("%q", at)
	}
}
