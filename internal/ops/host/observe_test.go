package host

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// starting is a cluster of one whose etcd starts during the first probe.
type starting struct {
	Probes
	start  func()
	probes []etcdapi.Where
}

func (s *starting) Look(_ context.Context, where etcdapi.Where) etcdapi.Snapshot {
	if s.probes = append(s.probes, where); len(s.probes) == 1 {
		s.start()
	}
	self := joiner.Member{ID: where.Self, Health: joiner.Health{Reached: "http://127.0.0.1:2379"}}
	return etcdapi.Snapshot{Clusters: []joiner.Cluster{{ID: where.Data, Members: []joiner.Member{self}}}}
}

// TestEtcdStartsDuringProbe: the start carries out a recovery. The observation must not pair the running
// etcd with the record from before, which would mean that etcd runs with the old members.
func TestEtcdStartsDuringProbe(t *testing.T) {
	h, _, _ := actor(t)
	dir := realData(t)
	h.Settings.Policy.DataDir = dir
	d, err := h.host.ReadDisk()
	record := joiner.RecoveryRecord{Plan: "1234abcd", Cluster: d.ClusterID, Member: d.MemberID}
	for _, m := range d.Members {
		if m.ID != d.MemberID {
			record.Barred = append(record.Barred, m.ID)
		}
	}

	if err := errors.Join(err, datadir.BeginRecovery(dir, "", record)); err != nil {
		t.Fatal(err)
	}

	cluster := &starting{start: func() {
		if err := new(datadir.Reader).MakeAlone(dir, "", record.Mark(time.Time{})); err != nil {
			t.Fatal(err)
		}
		startsEtcd(t, dir)
	}}

	h.Probes = cluster
	o, err := h.Observe(t.Context())
	if err != nil || !o.Disk.Running || o.Disk.Recovery.Open() {
		t.Errorf("%v, running: %t, recovery %+v", err, o.Disk.Running, o.Disk.Recovery)
	}

	if !cluster.probes[len(cluster.probes)-1].Running {
		t.Error("the last probe did not know that etcd runs")
	}
}

// slowCluster answers only a probe that has more time.
type slowCluster struct{ Probes }

func (slowCluster) Look(_ context.Context, where etcdapi.Where) etcdapi.Snapshot {
	if where.SlowTimeout == 0 {
		return etcdapi.Snapshot{Failures: []joiner.Failure{{URL: laterPeer, Hangs: true, Named: true}}}
	}
	return etcdapi.Snapshot{Clusters: []joiner.Cluster{{ID: 7}}}
}

func TestOnlyPatientCommandWaitsForSlowMembers(t *testing.T) {
	for _, isPatient := range []bool{false, true} {
		h, _, _ := actor(t)
		h.Probes = slowCluster{}
		h.Settings.Patient = isPatient

		for i, want := range []bool{isPatient, false} {
			o, err := h.Observe(t.Context())
			if got := len(o.Clusters) > 0; got != want {
				t.Errorf("patient: %t: observation %d has waited: %t (%v)", isPatient, i+1, got, err)
			}
		}
	}
}

// aliasedHost is an empty host that closes its port after the first survey, and has answered at only one of two URLs.
type aliasedHost struct {
	Probes
	seen []joiner.Sighting
}

func (a *aliasedHost) Survey(context.Context, []joiner.Member, etcdapi.Where) []joiner.Sighting {
	seen := a.seen
	a.seen = nil
	return seen
}

func TestRestoreWinsOverEmptyHostWithTwoURLs(t *testing.T) {
	const answers, closed = "http://127.93.7.1:23801", "http://127.93.7.2:23801"
	var empty peerport.Prover
	if err := empty.Offer(joiner.EmptyHost{}, nil, []string{answers}); err != nil {
		t.Fatal(err)
	}
	defer empty.Withdraw()

	h, _, _ := actor(t)
	h.Probes = &aliasedHost{seen: []joiner.Sighting{{URL: answers}, {URL: closed}}}
	if rivals := h.host.scanner.surveyBeforeRestore(t.Context(), nil, joiner.Observation{}); len(rivals) > 0 {
		t.Errorf("the restore is refused because of %v", rivals)
	}
}

func TestWhoWaitsForAddressesOfNoMember(t *testing.T) {
	for name, s := range map[string]settings.Settings{
		"restart": {},
		"status":  {Patient: true},
		"restore": {Policy: joiner.Policy{Restore: &joiner.Restoring{}}},
	} {
		h := newRig(t, s, logrus.New())
		if got, want := h.host.scanner.targets(joiner.Observation{}).OnlyMembers, name == "restart"; got != want {
			t.Errorf("%s asks only the members: %t, want %t", name, got, want)
		}
	}
}

func TestSurveyLeavesOutEmptyHosts(t *testing.T) {
	const url = "http://127.93.7.3:23801"
	var empty peerport.Prover
	if err := empty.Offer(joiner.EmptyHost{}, nil, []string{url}); err != nil {
		t.Fatal(err)
	}
	defer empty.Withdraw()

	h, _, _ := actor(t)
	h.Probes = &aliasedHost{seen: []joiner.Sighting{{URL: url}, {URL: laterPeer, Cluster: 7}}}
	seen := h.host.Survey(t.Context(), nil, joiner.Observation{})

	if got := format.Join(seen, " ", func(s joiner.Sighting) string { return s.URL }); got != laterPeer {
		t.Errorf("servers run at %q, want %q", got, laterPeer)
	}
}

// fixedToken is a discovery service whose answer the test sets.
type fixedToken struct {
	discovery.Source
	answer joiner.Discovery
}

func (f fixedToken) Look(context.Context) joiner.Discovery { return f.answer }

func TestScanKeepsTheTokenThatWasRead(t *testing.T) {
	h, _, _ := actor(t)
	token := h.seen.Discovery
	h.Sources.Bootstrapping = fixedToken{answer: token}
	h.host.Scanner().ReadToken(t.Context())

	h.Sources.Bootstrapping = fixedToken{answer: joiner.Discovery{Kind: token.Kind, Error: "connection refused"}}
	o, err := h.host.Scanner().Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got, want := len(o.Discovery.Entries), len(token.Entries); got != want {
		t.Errorf("the scan has %d entries, want %d", got, want)
	}
}
