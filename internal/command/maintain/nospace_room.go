package maintain

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// spareRoom is what must stay free on a disk, in bytes, so that etcd can compact and commit. A full
// cluster writes little, and etcd has allocated its next WAL file in advance.
const spareRoom = 4 << 20

// disks is what a host knows of the members' disks. etcd does not report free space, so the host
// knows only its own disk.
type disks struct {
	own     joiner.ID // the member that runs on this host, or zero
	free    int64     // bytes beside its database
	assumed bool      // the operator has checked the others
}

// mayDefragment reports whether m either has a disk that can be checked, or runs an etcd that survives
// a full disk.
func (d disks) mayDefragment(m joiner.Member) bool {
	return m.ID == d.own || d.assumed || m.SurvivesFailedDefrag()
}

// lacks refuses if this host's disk has no room for so many more bytes.
func (d disks) lacks(bytes int64, what string) error {
	if needed := bytes + spareRoom; d.own != 0 && d.free < needed {
		return exit.Refused(fmt.Errorf("the disk of this host's member has %s free, and %s needs %s: %s", format.Bytes(d.free), what, format.Bytes(needed), freeDiskHint))
	}
	return nil
}

const freeDiskHint = "free some space on that disk, but delete nothing in the data directory; then run this command again"

// lacksCopy refuses if this host's disk cannot take the copy of its member's database.
func (d disks) lacksCopy(c joiner.Cluster) error {
	return d.lacks(memberIn(c, d.own).Details.CopySize(), "a defragmentation")
}

// leftToTheirHosts returns an error if members that this host may not defragment still need it.
// shrunk is the size of a database that this run has defragmented, or zero. It stands in for a quota
// that is unknown.
func (d disks) leftToTheirHosts(c joiner.Cluster, shrunk int64) error {
	left := slices.DeleteFunc(slices.Clone(c.Members), func(m joiner.Member) bool {
		if m.Learner || !answers(m) || d.mayDefragment(m) {
			return true
		}
		if percent, known := m.Details.QuotaPercent(); known {
			return percent < fullPercent
		}
		return m.Details.DBSize < shrunk+shrunk/4
	})
	if len(left) == 0 {
		return nil
	}
	return exit.Refused(fmt.Errorf("still to defragment: %s; etcd %s crashes if its disk has no room for a copy of the database, and only its own host can check that: "+
		"run elastic-etcd maintain --nospace on each of these hosts, one after the other; or, if each has %s free, add --assume-room",
		namesOf(left), left[0].Details.Version, format.Bytes(left[0].Details.CopySize()+spareRoom)))
}

// diskFull explains a defragmentation that has failed for lack of room.
func diskFull(m joiner.Member, err error) error {
	if !m.SurvivesFailedDefrag() {
		return fmt.Errorf("%w: restart the etcd of %s, which crashes at its next write; %s", err, nameOf(m), freeDiskHint)
	}
	return fmt.Errorf("%w: on the host of %s, %s", err, nameOf(m), freeDiskHint)
}

// memberIn returns a member of a cluster, or the zero value.
func memberIn(c joiner.Cluster, id joiner.ID) joiner.Member {
	if i := slices.IndexFunc(c.Members, func(m joiner.Member) bool { return m.ID == id }); i >= 0 {
		return c.Members[i]
	}
	return joiner.Member{}
}
