package adopt

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// The host is a cluster of one, although its settings name three members.
func TestHostThatRanAlone(t *testing.T) {
	all := newHost(t).cluster.Members
	const peer = "http://10.0.0.2:2380"
	for name, c := range map[string]struct {
		sightings      []joiner.Sighting
		refuses, warns string
	}{
		"the others list it":   {sightings: []joiner.Sighting{{URL: peer, Cluster: 9, Members: all}}, refuses: "cluster ID mismatch"},
		"an unrelated cluster": {sightings: []joiner.Sighting{{URL: peer, Cluster: 9, Members: all[1:]}}, warns: "belongs to another cluster"},
		"the other is alone too": {
			sightings: []joiner.Sighting{{URL: peer, For: []string{peer}, Cluster: 9, Members: all[1:2]}},
			refuses:   "leads to others at " + peer,
		},
		"the others are silent": {sightings: []joiner.Sighting{{URL: peer, Unreached: true}}, warns: "also names " + peer},
	} {
		h := newHost(t)
		h.etcd["ETCD_INITIAL_CLUSTER"] = "n1=http://10.0.0.1:2380,n2=" + peer + ",n3=http://10.0.0.3:2380"
		h.cluster.Members = slices.Clone(all[:1])
		h.disk.Members = slices.Clone(all[:1])
		h.sightings = c.sightings
		p, err := h.propose(t)
		if (err != nil) != (c.refuses != "") || (err != nil && !strings.Contains(err.Error(), c.refuses)) {
			t.Errorf("%s: error %v, want %q", name, err, c.refuses)
		}
		if got := strings.Join(advice.Strings(p.Warnings), "\n"); !strings.Contains(got, c.warns) {
			t.Errorf("%s: warns %q, want %q", name, got, c.warns)
		}
	}
}

func TestWarnsOfClientURLs(t *testing.T) {
	for advertised, want := range map[string]string{"http://localhost:2379": "its own host", "http://10.0.0.9:2379": "only at its peer port"} {
		h := newHost(t)
		m := &h.cluster.Members[1]
		m.ClientURLs = []string{advertised}
		m.Health.Reached = m.PeerURLs[0]
		p, err := h.propose(t)
		if got := strings.Join(advice.Strings(p.Warnings), "\n"); err != nil || !strings.Contains(got, want) {
			t.Errorf("%s: error %v and the warnings %q, want %q", advertised, err, got, want)
		}
	}
}
