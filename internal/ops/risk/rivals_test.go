package risk

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestUnsharedWritesComeBeforeTheRejoin(t *testing.T) {
	for _, isAdopted := range []bool{true, false} {
		s := newScene(isAdopted)
		s.stop(1)
		s.Status.Cluster.Members = s.Status.Cluster.Members[1:]
		s.UnsharedWrites = 21

		first := s.find().Shown()[0]
		if !strings.Contains(first.Brief(), "21 revisions beyond") || !strings.Contains(first.Remedy[0].String(), "first copy /var/lib/etcd") {
			t.Errorf("adopted=%t: the first finding is %q, with the steps %q", isAdopted, first.Brief(), first.Remedy)
		}
	}
}

func TestAdoptedHostQuotesWhyEtcdFailed(t *testing.T) {
	s := newScene(true)
	s.stop(1)
	s.Faults = StartFaults{}.WithLastError(s.Disk, "bind: address already in use")
	if first := s.find().Shown()[0]; !strings.Contains(first.Brief(), "address already in use") {
		t.Errorf("the first finding is %q", first.Brief())
	}

	if faults := (StartFaults{}).WithLastError(joiner.Disk{State: joiner.DiskFresh}, "stale"); faults.keepsDown() {
		t.Error("the error of an etcd whose data is gone keeps the host down")
	}
}
