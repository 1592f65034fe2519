package maintain

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// spareRoom is how many bytes must stay free on a disk, so that etcd can compact and commit. It is small because a
// full cluster writes little, and because etcd has already allocated its next WAL file.
const spareRoom = 4 << 20

// disks is what a host knows about the free space on the members' disks. etcd does not report free space, so the host
// knows only about its own disk.
type disks struct {
	own            joiner.ID // the member that runs on this host, or zero
	free           int64     // free bytes on the file system of that member's database
	othersHaveRoom bool      // the operator has checked the disks of the other hosts
}

// mayDefragment reports whether it is safe for this host to defragment m. That is the case if this host can check m's
// disk, if the operator has checked it, or if m runs a release of etcd that survives a full disk.
func (d disks) mayDefragment(m joiner.Member) bool {
	return m.ID == d.own || d.othersHaveRoom || m.SurvivesFailedDefrag()
}

// requireRoom returns a refusal if this host's disk has no room for the given number of additional bytes. The parameter
// what names the action that needs them, for the message.
func (d disks) requireRoom(bytes int64, what string) error {
	if needed := bytes + spareRoom; d.own != 0 && d.free < needed {
		return exit.Refused(fmt.Errorf("the disk of this host's member has %s free, and %s needs %s: %s", format.Bytes(d.free), what, format.Bytes(needed), freeDiskHint))
	}
	return nil
}

const freeDiskHint = "free some space on that disk, but delete nothing in the data directory; then run this command again"

// requireRoomForCopy returns a refusal if this host's disk has no room for the copy of the database that a
// defragmentation writes.
func (d disks) requireRoomForCopy(c joiner.Cluster) error {
	return d.requireRoom(memberIn(c, d.own).Details.CopySize(), "a defragmentation")
}

// checkNoneLeft returns an error if some members still need a defragmentation that this host cannot safely start. A
// member needs it if its database is near its quota. If the quota is unknown, the database is compared with
// defragmentedSize instead, which is the size of a database that this run has defragmented, or zero.
func (d disks) checkNoneLeft(c joiner.Cluster, defragmentedSize int64) error {
	left := slices.DeleteFunc(slices.Clone(c.Members), func(m joiner.Member) bool {
		if m.Learner || !hasAnswered(m) || d.mayDefragment(m) {
			return true
		}
		if percent, known := m.Details.QuotaPercent(); known {
			return percent < fullPercent
		}
		return m.Details.DBSize < defragmentedSize+defragmentedSize/4
	})
	if len(left) == 0 {
		return nil
	}
	return exit.Refused(fmt.Errorf("still to defragment: %s; etcd %s crashes if its disk has no room for a copy of the database, and only its own host can check that: "+
		"run elastic-etcd maintain --nospace on each of these hosts, one after the other; or, if each has %s free, add --assume-room",
		namesOf(left), left[0].Details.Version, format.Bytes(left[0].Details.CopySize()+spareRoom)))
}

// diskFullError explains a defragmentation that has failed because the disk is full.
func diskFullError(m joiner.Member, err error) error {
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
