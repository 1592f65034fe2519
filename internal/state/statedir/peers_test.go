package statedir

import (
	"reflect"
	"testing"
)

func TestPeers(t *testing.T) {
	earlier := Peers{Listed: []string{"https://10.0.0.1:2380"}, Unlisted: []string{"https://10.0.0.4:2380"}}
	current := Peers{
		Listed: earlier.Listed, Unlisted: earlier.Unlisted,
		Cluster: 0xcd11e86392339c47, Source: "5f1c0e7a9b3d2c48", ConfiguredEtcd: "3.5.16", RunningEtcd: "3.6.18",
	}
	saved := PeersFileOf(t.TempDir(), "/data")
	must(t, saved.Save(current))

	for f, want := range map[PeersFile]Peers{saved: current, "testdata/peers-of-cluster.json": current, "testdata/peers.json": earlier} {
		got := f.Read()
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s = %+v, want %+v", f, got, want)
		}
		if !got.IsFor(current.Source, current.Listed) {
			t.Errorf("%s does not apply to its own source", f)
		}
		if got.IsFor("other", []string{"https://10.1.0.1:2380"}) {
			t.Errorf("%s applies to another source", f)
		}
	}
}

func TestPeersOfRestoredCluster(t *testing.T) {
	want := Peers{Unlisted: []string{"https://10.0.0.1:2380"}, Cluster: 0xcd11e86392339c47, Restored: true, Size: 3}

	if got := PeersFile("testdata/peers-restored.json").Read(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestPeersWithMembers(t *testing.T) {
	want := []string{"=https://10.0.0.2:2380", "n1=https://10.0.0.1:2380"}
	if got := PeersFile("testdata/peers-with-members.json").Read().Members; !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
