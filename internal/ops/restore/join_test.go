package restore

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

var restoredTarget = Target{Cluster: 7, PeerURL: "http://10.0.0.9:2380"}

// hostWithToken returns a function that reads the settings of a host, as each command does.
func hostWithToken(t *testing.T) func() settings.Settings {
	o := settings.Defaults("")
	o.Name = "n2"
	o.DataDir = t.TempDir()
	o.HistoryDir = t.TempDir()
	o.Sources.DiscoveryURL = "http://127.0.0.1:1/token"

	return func() settings.Settings {
		s, err := settings.Read(o, nil, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
}

func TestJoinNeverBootstraps(t *testing.T) {
	read := hostWithToken(t)
	s := read()
	s.Policy.Size = 5

	if err := restoredTarget.Record(s, joiner.Disk{State: joiner.DiskFresh}); err != nil {
		t.Fatal(err)
	}

	if got := read().Sources.Bootstrap.Flag; got != "" {
		t.Errorf("the host may still bootstrap with %s", got)
	}
	if got := read().Policy.Size; got != 5 {
		t.Errorf("the size is %d, want 5", got)
	}
}

func TestJoinWithData(t *testing.T) {
	for cluster, want := range map[joiner.ID]int{restoredTarget.Cluster: joiner.ExitDone, 8: joiner.ExitNeedsHuman} {
		s := hostWithToken(t)()
		err := restoredTarget.Record(s, joiner.Disk{State: joiner.DiskData, ClusterID: cluster})

		if got := exit.Code(err); got != want {
			t.Errorf("with data of cluster %s, the exit status is %d (%v), want %d", cluster, got, err, want)
		}
		if s.PeersFile().Read().Restored {
			t.Errorf("with data of cluster %s, the target was recorded", cluster)
		}
	}
}

func TestParseTargetRejects(t *testing.T) {
	for _, text := range []string{"", "7", "7=", "0=http://a:1", "n1=http://a:1", "7=a:1", "7=http://a", "7=file://a:1", "7=\x00"} {
		if got, err := ParseTarget(text); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}
