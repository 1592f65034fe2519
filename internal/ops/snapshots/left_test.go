package snapshots

import (
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestWhichHostHasLeft(t *testing.T) {
	data := joiner.Disk{State: joiner.DiskData}
	logged := joiner.Disk{State: joiner.DiskData, RemovalLogged: true}
	member := joiner.Status{Quorum: true, Data: joiner.OwnMember, Self: 1}
	unlisted := joiner.Status{Quorum: true, Data: joiner.OwnNone}
	for name, c := range map[string]struct {
		disk             joiner.Disk
		status           joiner.Status
		hasStarted, want bool
	}{
		"left, and lost its access":  {disk: joiner.Disk{State: joiner.DiskData, Removed: true}, want: true},
		"left a cluster of two":      {disk: logged, want: true},
		"left, and deleted its data": {status: unlisted, hasStarted: true, want: true},
		"evicted while it was down":  {disk: data, status: joiner.Status{Quorum: true, Data: joiner.OwnRemoved}, want: true},
		"removal not committed":      {disk: logged, status: member},
		"stopped member":             {disk: data, status: member},
		"member without a quorum":    {disk: data},
		"member that lost its disk":  {status: joiner.Status{Quorum: true, Data: joiner.OwnNone, Self: 1}, hasStarted: true},
		"machine for backups":        {status: unlisted},
	} {
		if got := hasLeft(c.disk, c.hasStarted, func() joiner.Status { return c.status }); got != c.want {
			t.Errorf("%s: has left = %t, want %t", name, got, c.want)
		}
	}
}
