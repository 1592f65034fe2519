package statedir

import (
	"slices"
	"testing"
)

func TestPeers(t *testing.T) {
	listed, unlisted := []string{"https://10.0.0.1:2380"}, []string{"https://10.0.0.4:2380"}
	saved := PeersFileOf(t.TempDir(), "/data")
	must(t, saved.Save(listed, unlisted))
	for _, f := range []PeersFile{saved, "testdata/peers.json"} {
		if same, other := f.Read(listed), f.Read([]string{"https://10.1.0.1:2380"}); !slices.Equal(same, unlisted) || other != nil {
			t.Errorf("%s has %q for the same list, and %q for another", f, same, other)
		}
	}
	must(t, saved.Save(listed, nil))
	if got := saved.Read(listed); got != nil {
		t.Errorf("the record still has %q", got)
	}
}
