package host

import (
	"context"
	"io"
	"slices"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	ownPeer   = "http://192.0.2.1:2380"
	laterPeer = "http://192.0.2.4:2380"
)

// peerPorts says which cluster answers at each peer URL.
type peerPorts struct {
	Probes
	clusters map[string]joiner.ID
	trusted  []string // the URLs that were treated as configured, and so could get the password
}

func (p *peerPorts) Look(_ context.Context, where etcdapi.Where) (s etcdapi.Snapshot) {
	p.trusted = append(p.trusted, where.Peers...)
	for _, url := range where.Peers {
		if id := p.clusters[url]; id != 0 {
			s.Clusters = append(s.Clusters, joiner.Cluster{ID: id, Named: true})
		}
	}
	return s
}

func (p *peerPorts) Survey(_ context.Context, _ []joiner.Member, where etcdapi.Where) (seen []joiner.Sighting) {
	for _, url := range where.Peers {
		seen = append(seen, joiner.Sighting{URL: url, Cluster: p.clusters[url]})
	}
	return seen
}

// hostThatRecorded returns a host that was the first of these members of cluster 7.
func hostThatRecorded(t *testing.T, peerURLs ...string) rig {
	var members []joiner.Member
	for i, url := range peerURLs {
		members = append(members, joiner.Member{ID: joiner.ID(i + 1), PeerURLs: []string{url}})
	}

	log := logrus.New()
	log.SetOutput(io.Discard)
	h := newRig(t, settings.Settings{}, log)
	h.Settings = settings.Settings{HistoryDir: t.TempDir(), Policy: joiner.Policy{DataDir: "/data"}, Sources: settings.Sources{Digest: "first"}}
	h.seen.Disk = joiner.Disk{State: joiner.DiskData, ClusterID: 7, MemberID: 1, Members: members}
	h.seen.Clusters = []joiner.Cluster{{ID: 7, Members: members}}
	h.host.RecordPeers(h.seen)
	return h
}

func TestRecordedPeersLeadOnlyToTheirCluster(t *testing.T) {
	const listedPeer = "http://192.0.2.2:2380"
	for name, c := range map[string]struct {
		source        string
		listed, later joiner.ID // the clusters at these addresses
		isUsed        bool
		failures      int
	}{
		"the source is stale":            {source: "first", later: 7, isUsed: true},
		"the source leads to a stranger": {source: "first", listed: 8, later: 7, isUsed: true},
		"the source is enough":           {source: "first", listed: 7, later: 7},
		"the source has changed":         {source: "second", later: 7},
		"the peer is a stranger":         {source: "first", later: 8, failures: 1},
		"the peer is down":               {source: "first", failures: 1},
	} {
		t.Run(name, func(t *testing.T) {
			h := hostThatRecorded(t, ownPeer, laterPeer)
			h.Settings.Sources.Digest = c.source
			ports := &peerPorts{clusters: map[string]joiner.ID{listedPeer: c.listed, laterPeer: c.later}}
			h.Probes = ports

			probed := h.host.scanner.probe(t.Context(), etcdapi.Where{Peers: []string{listedPeer}}, joiner.Disk{State: joiner.DiskFresh})

			if got := slices.Contains(ports.trusted, laterPeer); got != c.isUsed {
				t.Errorf("the recorded peer is used = %t, want %t", got, c.isUsed)
			}

			if len(probed.Failures) != c.failures {
				t.Errorf("failures = %v, want %d", probed.Failures, c.failures)
			}
		})
	}
}

// The data of a package has the same IDs each time that it is created.
func TestGrownClusterDidNotRunAlone(t *testing.T) {
	alone := hostThatRecorded(t, ownPeer)
	if !ranAlone(alone.Settings, alone.seen.Disk) {
		t.Error("ranAlone of a single member = false, want true")
	}

	grown := hostThatRecorded(t, ownPeer, laterPeer)
	if ranAlone(grown.Settings, alone.seen.Disk) {
		t.Error("ranAlone after the cluster has grown = true, want false")
	}
}

func TestUnrecordedPeers(t *testing.T) {
	s := settings.Settings{HistoryDir: t.TempDir(), Policy: joiner.Policy{DataDir: "/data"}}
	if err := s.PeersFile().Save(statedir.Peers{Cluster: 0xc1, Listed: []string{"listed"}, Unlisted: []string{"recorded"}}); err != nil {
		t.Fatal(err)
	}

	var members []joiner.Member
	for i, name := range []string{"self", "listed", "recorded", "learner", "new"} {
		urls := []string{name}
		members = append(members, joiner.Member{ID: joiner.ID(i + 1), Name: name, PeerURLs: urls, ClientURLs: urls, Learner: name == "learner"})
	}

	if got, want := UnrecordedPeers(s, 1, members), []string{"new"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRepairFindsWhatTheNextStartFinds(t *testing.T) {
	for name, atLaterPeer := range map[string]joiner.ID{"a member": 7, "a stranger": 8} {
		t.Run(name, func(t *testing.T) {
			h := hostThatRecorded(t, ownPeer)
			h.seen.Disk.Members = append(h.seen.Disk.Members, joiner.Member{ID: 2, PeerURLs: []string{laterPeer}})
			h.Probes = &peerPorts{clusters: map[string]joiner.ID{laterPeer: atLaterPeer}}
			h.Settings.Rejoins = true
			finds := func(d joiner.Disk) bool {
				return len(h.host.scanner.probe(t.Context(), etcdapi.Where{}, d).Clusters) > 0
			}
			want := atLaterPeer == 7

			if got := finds(h.seen.Disk); got != want {
				t.Errorf("repair finds a cluster: %t, want %t", got, want)
			}
			if err := h.host.recordPeersToRejoin(7, h.seen); err != nil {
				t.Fatal(err)
			}
			if got := finds(joiner.Disk{State: joiner.DiskFresh}); got != want {
				t.Errorf("the start finds a cluster: %t, want %t", got, want)
			}
		})
	}
}

func TestDataStaysIfItsAddressesCannotBeRecorded(t *testing.T) {
	h := hostThatRecorded(t, ownPeer, laterPeer)
	h.Settings.Policy.DataDir = realData(t)
	h.Settings.HistoryDir = "/dev/null/history"

	err := h.host.Archive(t.Context(), joiner.Plan{Cluster: 7, Reason: joiner.Repair}, h.seen)
	if !datadir.HasData(h.Settings.Policy.DataDir, "") {
		t.Errorf("the data is archived: %v", err)
	}
}

func TestPeersOfAFormerClusterAreDropped(t *testing.T) {
	h := hostThatRecorded(t, ownPeer, laterPeer)
	restored := joiner.Disk{ClusterID: 8, MemberID: 1, Members: h.seen.Disk.Members[:1]}

	if got := knownPeers(h.Settings, restored).Unlisted; len(got) > 0 {
		t.Errorf("the peers are %q, want none", got)
	}
}

func TestWhenTheAddressesMustBeRecorded(t *testing.T) {
	for name, c := range map[string]struct {
		joins                        joiner.ID
		isNamed, hasAskedPeers, want bool
	}{
		"a source leads to the cluster":  {joins: 7, isNamed: true},
		"only the data leads there":      {joins: 7, want: true},
		"a recorded peer has led there":  {joins: 7, isNamed: true, hasAskedPeers: true, want: true},
		"the host joins another cluster": {joins: 8},
	} {
		h := hostThatRecorded(t, ownPeer, laterPeer)
		h.Settings.HistoryDir = "/dev/null/history"
		h.seen.Clusters[0].Named = c.isNamed
		h.host.scanner.hasAskedPeers = c.hasAskedPeers

		if err := h.host.recordPeersToRejoin(c.joins, h.seen); (err != nil) != c.want {
			t.Errorf("%s: got %v, want an error: %t", name, err, c.want)
		}
	}
}

func TestCloneKnowsItsOriginalAndTheRecordedPeers(t *testing.T) {
	h := hostThatRecorded(t, ownPeer, laterPeer)
	d := h.seen.Disk
	d.Members = d.Members[:1]
	d.MemberRemote = true

	if got, want := knownPeers(h.Settings, d).Unlisted, []string{ownPeer, laterPeer}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
