package firstaid

import (
	"cmp"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Facts are what a command has observed. Status is what package joiner concludes from the observation Seen.
type Facts struct {
	Policy       joiner.Policy
	Status       joiner.Status
	Seen         joiner.Observation
	Certificates []host.Certificate
	Now          time.Time
}

// Kind is the kind of a trouble.
type Kind int

// The kinds.
const (
	NoAccess Kind = iota
	Unfinished
	Expired
	OtherCluster
	NoQuorum
	MemberDown
	DataDiffers
	NoSpace
	BlockedStart
)

// Trouble is something that is wrong with an unadopted host or its cluster, with the steps that are safe there.
type Trouble struct {
	advice.Form
	Kind    Kind
	Members []joiner.Member // that it concerns, if not the whole cluster
}

// Troubles returns the troubles in the order in which their steps work. It is a pure function.
func (h *Host) Troubles(f Facts) (all []Trouble) {
	e := examination{h, f}
	for _, check := range []struct {
		kind Kind
		find func() *advice.Form
		// explainsRest is set if the later checks would see something that is not so. Without a login or with an expired
		// certificate, members look down that are not. And data of another cluster looks healthy from inside.
		explainsRest bool
		members      []joiner.Member
	}{
		{NoAccess, e.needsRoot, true, nil},
		{Unfinished, e.unfinishedRestore, true, nil},
		{MemberDown, e.hasLeft, true, nil},
		{Expired, e.expired, !f.Status.Quorum && !e.tooManyRefuse(), e.membersWithDatedCertificate()},
		{NoAccess, e.needsLogin, true, nil},
		{OtherCluster, e.otherCluster, true, nil},
		{OtherCluster, e.twin, true, nil},
		{NoQuorum, e.noQuorum, true, nil},
		{MemberDown, e.ownMember, false, filter.Keep(e.members(), e.isOwn)},
		{MemberDown, e.otherMembers, false, e.missingMembers()},
		{DataDiffers, e.differingData, false, nil},
		{NoSpace, e.noSpace, false, nil},
		{BlockedStart, e.blockedStart, false, nil},
	} {
		if form := check.find(); form != nil {
			all = append(all, Trouble{*form, check.kind, check.members})
			if check.explainsRest {
				break
			}
		}
	}
	return all
}

func (e examination) isOwn(m joiner.Member) bool { return m.ID == e.Status.Self }

// Notes says which etcd a report is about.
func (h *Host) Notes() []string {
	notes := []string{"This is about " + h.Unit + ", which elastic-etcd has not adopted."}
	if h.outside != "" {
		notes = append(notes, "Another etcd runs here, as "+h.outside+". To check it, omit --unit.")
	}
	return notes
}

// Offer returns the steps for a host that has no trouble.
func (h *Host) Offer() []advice.Advice {
	return h.Invocation.CompleteAll([]advice.Advice{h.Install, offer})
}

var offer = advice.Of("to have lost members replaced and backups taken, adopt each host, " +
	"which restarts nothing: `elastic-etcd adopt`")

// OfferAfterwards is the last step of first aid.
var OfferAfterwards = advice.Of("once all is well, see how to adopt the cluster, for backups and safe starts: " +
	"`elastic-etcd adopt`")

// examination has one method for each kind of trouble, which returns nil if that is not the case.
type examination struct {
	*Host
	Facts
}

// members returns those that the cluster lists, or else those in this host's data.
func (e examination) members() []joiner.Member {
	if members := e.Status.Cluster.Members; len(members) > 0 {
		return rollout.ByName(members)
	}
	return rollout.ByName(e.Seen.Disk.Members)
}

// names calls a member without a name by its address.
func (e examination) names(members []joiner.Member) string {
	var names []string
	for _, m := range members {
		names = append(names, format.Printable(cmp.Or(m.Name, hostOf(m))))
	}
	return format.List(names)
}
