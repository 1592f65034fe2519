package decisionlog

import (
	"maps"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// The sample is never rewritten. It combines optional keys that the records in internal/cli/testdata lack.
func TestSampleOfOptionalKeys(t *testing.T) {
	r, err := Read("testdata/optional-1.json")
	if err != nil {
		t.Fatal(err)
	}

	disk, member := r.Observation.Disk, r.Observation.Clusters[0].Members[0]
	unmounted := joiner.Unmounted{Dir: "/disk/etcd", Point: "/disk", File: "/record", HasUnit: true, Outdated: true}
	for key, read := range map[string]bool{
		"pid":              r.Policy.Restart.PID == 4711,
		"unmounted":        disk.Unmounted != nil && *disk.Unmounted == unmounted,
		"member_remote":    disk.MemberRemote,
		"old_entries":      disk.V2.OldEntries,
		"from_dns":         r.Observation.Discovery.FromDNS,
		"peer_port_closed": member.Health.PeerPortClosed,
		"connections":      maps.Equal(member.Connections, map[joiner.ID]bool{0x2b: true, 0x2c: false}),
	} {
		if !read {
			t.Errorf("the key %s is not read", key)
		}
	}
}
