package joiner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// repair stops a running etcd by itself. So a printed line names the members that it is meant for, and does nothing if
// it is pasted into the terminal of another host, or is run again later.

// NoMember is the value of --members for a host without data.
const NoMember = "none"

// MembersFlag returns the flag that limits a repair to these members. A zero stands for a host without data.
func MembersFlag(members ...ID) advice.Shell {
	members = slices.DeleteFunc(slices.Clone(members), func(id ID) bool { return id == 0 })
	if len(members) == 0 {
		return "--members=" + NoMember
	}
	return advice.Args("--members=" + strings.Join(mapped(members, ID.String), ","))
}

// RepairLine returns the command that repairs the host of any of these members.
func (p Policy) RepairLine(members ...ID) advice.Advice {
	return advice.Of("`%s`", p.RepairCommand(members...))
}

// RepairCommand is RepairLine as a part of a longer line.
func (p Policy) RepairCommand(members ...ID) advice.Shell {
	return "elastic-etcd repair --yes " + MembersFlag(members...) + p.unitFlag()
}

func (r resuming) repairLine() advice.Advice { return r.p.RepairLine(r.o.Disk.MemberID) }

// MayBeOf reports whether a repair for these members applies to this disk. Without any, it applies to every disk. A disk
// that names no member has nothing to lose, but see namesOnlyOtherHosts.
func (d Disk) MayBeOf(members []ID) bool {
	return len(members) == 0 || d.MemberID == 0 || slices.Contains(members, d.MemberID)
}

// namesOnlyOtherHosts is MayBeOf for a disk that names no member. Such a host could take the place of the member that
// the line means.
func (r repairing) namesOnlyOtherHosts() bool {
	c, _ := r.o.clusterToJoin()
	if c == nil || r.o.Disk.MemberID != 0 {
		return false
	}

	named := filter.Keep(c.Members, func(m Member) bool { return slices.Contains(r.p.OnlyMembers, m.ID) })
	wasOwn := r.o.Disk.Record != nil && slices.Contains(r.p.OnlyMembers, r.o.Disk.Record.MemberID)
	isOwn := func(m Member) bool { return overlap(m.PeerURLs, r.p.PeerURLs) }
	return len(named) > 0 && !wasOwn && !slices.ContainsFunc(named, isOwn)
}

// HasReplaced reports whether this host has archived the data of one of these members, and has joined again since.
func (d Disk) HasReplaced(members []ID) bool {
	r := d.Record
	return !d.MayBeOf(members) && r != nil && r.MemberID != 0 && slices.Contains(members, r.MemberID)
}

// RefuseOtherMember returns the refusal for a disk that MayBeOf rejects.
func RefuseOtherMember(d Disk) Plan {
	return *refuse(RepairOtherHost,
		fmt.Sprintf("nothing is changed: this host has the data of member %s, which --members does not name", d.MemberID),
		advice.Of("the line was printed for another host, or before this one has joined; "+
			"see whether anything is left to do: `elastic-etcd status`"))
}

// RepairedBefore returns the result for a disk that HasReplaced the member.
func RepairedBefore() Plan {
	return *finish(RepairDone, "nothing is changed: this host has been repaired already")
}
