package recovery

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// The reasons why the verification of a recovered cluster fails.
const (
	// NotRecovered: the cluster that answers was not recovered by this plan.
	NotRecovered Reason = "not-recovered"
	// DataDiffers: the members have different data.
	DataDiffers Reason = "data-differs"
	// Unfinished: recover apply was interrupted, and the cluster does not accept writes yet.
	Unfinished Reason = "recovery-unfinished"
	// MembersMissing: the cluster is smaller than it was, or a member does not answer.
	MembersMissing Reason = "members-missing"
)

// Running describes the cluster that answers after the recovery.
type Running struct {
	Members []joiner.Member
	Mark    joiner.RecoveryMarker // the recovery marker; zero if the cluster has none
	// Unfinished reports that the cluster does not accept writes yet (joiner.RecoveryAlarm).
	Unfinished bool
	// Revision is the revision at which all copies were hashed.
	Revision int64
	Copies   []Copy
}

// Copy is the hash of one member's data.
type Copy struct {
	Member joiner.ID
	Hash   uint32 // of all keys up to the revision
	Error  string // why there is no hash, or ""
}

// Verify checks that the running cluster was recovered by this plan, that it has at least as many voters as before,
// and that all members have the same data. It returns a summary, or a *Refusal. A refusal with the reason
// MembersMissing may clear up as more hosts join.
func (p Plan) Verify(r Running) (string, error) {
	if refused := p.validate(); refused != nil {
		return "", refused
	}

	if r.Mark.Plan != p.ID {
		return "", refusef(NotRecovered, advice.Of("run `elastic-etcd recover apply` on %s", p.Chosen.hostName()).On(advice.ThoseHosts), "cluster %s has no recovery marker for plan %s", p.Cluster, p.ID)
	}

	if r.Unfinished {
		return "", refusef(Unfinished, advice.Of("run on %s again: `elastic-etcd recover apply recovery-%s.json`",
			p.Chosen.hostName(), p.ID).On(advice.ThoseHosts),
			"recover apply has not finished on %s: cluster %s does not accept writes yet", p.Chosen.hostName(), p.Cluster)
	}

	if back := slices.IndexFunc(r.Members, func(m joiner.Member) bool { return has(p.Barred, m.ID) }); back >= 0 {
		return "", refusef(NotRecovered, advice.Of("run `elastic-etcd status`"), "cluster %s has member %s, which the plan excludes", p.Cluster, r.Members[back].ID)
	}

	if refused := p.checkSameData(r); refused != nil {
		return "", refused
	}

	before := len(voters(p.Chosen.lastMemberList()))
	now := 0
	for _, m := range r.Members {
		if m.Learner {
			return "", refusef(MembersMissing, advice.Of("run on its host: `elastic-etcd promote`").On(advice.ThoseHosts), "member %s (%q) is still a learner", m.ID, m.Name)
		}
		now++
	}

	if missing := before - now; missing > 0 {
		return "", refusef(MembersMissing, advice.Of("start etcd through elastic-etcd on that many hosts without "+
			"data, then run this again"),
			"cluster %s is recovered, but %d of %d voters are missing", p.Cluster, missing, before)
	}

	return fmt.Sprintf("cluster %s is recovered by plan %s: %d members have the same data up to revision %d", p.Cluster, p.ID, len(r.Copies), r.Revision), nil
}

// checkSameData compares each member's hash with that of the chosen member, from which the others received their data. A
// member that does not answer is reported as missing.
func (p Plan) checkSameData(r Running) *Refusal {
	if len(r.Copies) == 0 {
		return refusef(MembersMissing, advice.Of("run `elastic-etcd status`"), "cluster %s has no members", p.Cluster)
	}

	first := r.Copies[max(0, slices.IndexFunc(r.Copies, func(c Copy) bool { return c.Member == p.Chosen.Member }))]
	for _, c := range r.Copies {
		if m := slices.IndexFunc(r.Members, func(m joiner.Member) bool { return m.ID == c.Member }); m >= 0 && r.Members[m].Learner {
			continue // etcd does not report the hash of a learner
		}
		if c.Error != "" {
			return refusef(MembersMissing, advice.Of("run `elastic-etcd status`"), "member %s did not report the hash of its data: %s", c.Member, c.Error)
		}
		// If the chosen member has no hash, there is nothing to compare with, and the loop reports that member.
		if first.Error == "" && c.Hash != first.Hash {
			return refusef(DataDiffers, advice.Of("on the host of member %s, stop etcd and run `elastic-etcd repair`",
				c.Member).On(advice.ThoseHosts),
				"members %s and %s have different data at revision %d", first.Member, c.Member, r.Revision)
		}
	}

	return nil
}
