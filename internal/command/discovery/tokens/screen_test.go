package tokens

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestScreens(t *testing.T) {
	n1 := joiner.Member{ID: 1, Name: "n1", PeerURLs: []string{"https://n1:2380"}}
	token := Token{
		discovery: joiner.Discovery{Token: "https://discovery.example.org/abc", Size: 1, Entries: make([]joiner.Entry, 2)},
		cluster:   &joiner.Cluster{Members: []joiner.Member{n1, {ID: 3, Name: "n3", PeerURLs: []string{"https://n3:2380"}}}},
		entries: []registration{
			{peer: joiner.Peer{Name: "n1", URLs: n1.PeerURLs}, member: &n1, initial: true},
			{peer: joiner.Peer{Name: "n2", URLs: []string{"https://n2:2380"}}},
		},
	}

	screentest.Run(t, "testdata/screen.txt", map[string]screen.Drawer{
		"replaced": token,
	})
}
