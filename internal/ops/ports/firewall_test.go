package ports

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestFirewallPeers: the firewall is checked against the addresses of the other hosts, whether they come from the data
// directory, the list of hosts or the cluster.
func TestFirewallPeers(t *testing.T) {
	var s settings.Settings
	if got := peersToAdmit(s, nil); got != nil {
		t.Errorf("a new host with a token knows %q", got)
	}

	s.Policy.DataDir = t.TempDir()
	if out, err := exec.Command("tar", "-xzf", "../../adapter/datadir/testdata/3.6.16.tar.gz", "-C", s.Policy.DataDir).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v: %s", err, out)
	}

	if len(peersToAdmit(s, nil)) == 0 {
		t.Error("a member with a token does not know the members in its data")
	}

	s.Sources.Listed = []string{"http://10.0.0.2:2380"}
	if got := peersToAdmit(s, nil); !slices.Equal(got, s.Sources.Listed) {
		t.Errorf("a host with a list knows %q", got)
	}

	member := joiner.Member{PeerURLs: []string{"http://10.0.0.3:2380"}}
	if got := peersToAdmit(s, []joiner.Member{member}); !slices.Equal(got, member.PeerURLs) {
		t.Errorf("a host that has asked the cluster knows %q", got)
	}
}
