package risk

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestOnlyAStuckMemberIsSentToRepair(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*Facts)
		repairs bool
	}{
		"stuck":                {func(*Facts) {}, true},
		"not known to stall":   {func(f *Facts) { member(f, 3).Health.Stalled = 0 }, true},
		"receiving a snapshot": {func(f *Facts) { member(f, 3).Health.Receiving = true }, false},
		"paused":               {func(f *Facts) { member(f, 3).Health.Reached = "" }, false},
		"partitioned":          {func(f *Facts) { member(f, 1).Connections[3] = false }, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := healthy(3)
			f.Status.Cluster.Leader = 1
			member(f, 1).Connections = map[joiner.ID]bool{2: true, 3: true}
			member(f, 3).Health = joiner.Health{Reached: member(f, 3).PeerURLs[0], Stalled: joiner.Duration(time.Second)}
			c.change(f)

			if got := strings.Contains(quorum(*f)[0].Advice().String(), "elastic-etcd repair"); got != c.repairs {
				t.Errorf("advises a repair = %t, want %t", got, c.repairs)
			}
		})
	}
}

func TestEmptyHostIsIdleOnlyIfItHadAMember(t *testing.T) {
	f := healthy(3)
	for url, want := range map[string]bool{member(f, 3).PeerURLs[0]: true, "https://spare:2380": false} {
		f.Policy, f.Disk = joiner.Policy{Unit: "etcd.service", PeerURLs: []string{url}}, joiner.Disk{State: joiner.DiskFresh}
		if got := len(idleHost(*f)) > 0; got != want {
			t.Errorf("the host at %s is idle: %t, want %t", url, got, want)
		}
	}
}
