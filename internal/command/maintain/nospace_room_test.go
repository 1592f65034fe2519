package maintain

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// Member 1 runs on this host and has been defragmented. The free disk space of member 2 is unknown.
func TestDisks(t *testing.T) {
	const mb = 1_000_000
	for name, c := range map[string]struct {
		disks disks
		other joiner.Details
		want  string
	}{
		"it would crash":          {disks{own: 1, free: 99 * mb}, joiner.Details{Version: "3.5.16", DBSize: 95 * mb, DBQuota: 100 * mb}, "<nil> still to defragment: member 2"},
		"so would 3.4":            {disks{own: 1, free: 99 * mb}, joiner.Details{Version: "3.4.34", DBSize: 95 * mb, DBQuota: 100 * mb}, "<nil> still to defragment: member 2"},
		"it would survive":        {disks{own: 1, free: 99 * mb}, joiner.Details{Version: "3.5.17", DBSize: 95 * mb, DBQuota: 100 * mb}, "<nil> <nil>"},
		"the operator has looked": {disks{othersHaveRoom: true}, joiner.Details{Version: "3.5.16", DBSize: 95 * mb, DBQuota: 100 * mb}, "<nil> <nil>"},
		"its host has done it":    {disks{own: 1, free: 99 * mb}, joiner.Details{Version: "3.5.16", DBSize: 11 * mb, DBQuota: 100 * mb}, "<nil> <nil>"},
		"no quota, and large":     {disks{own: 1, free: 99 * mb}, joiner.Details{Version: "3.5.16", DBSize: 95 * mb}, "<nil> still to defragment: member 2"},
		"no quota, and small":     {disks{own: 1, free: 99 * mb}, joiner.Details{Version: "3.5.16", DBSize: 11 * mb}, "<nil> <nil>"},
		"this disk is full":       {disks{own: 1, free: 13 * mb}, joiner.Details{}, "the disk of this host's member has 13"},
	} {
		cluster := joiner.Cluster{Members: []joiner.Member{
			{ID: 1, Details: joiner.Details{Version: "3.5.16", DBSize: 10 * mb, DBQuota: 100 * mb}},
			{ID: 2, Details: c.other},
		}}
		if got := fmt.Sprintln(c.disks.requireRoomForCopy(cluster), c.disks.checkNoneLeft(cluster, 10*mb)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %swant %s", name, got, c.want)
		}
	}
}
