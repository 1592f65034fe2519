package risk

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// OfDivergence returns the risk of the members whose data differs.
func OfDivergence(s joiner.Status, unit string) []Risk {
	d := s.Divergence
	suspects := Facts{Status: s}.membersWhere(func(m joiner.Member) bool { return slices.Contains(d.Differing, m.ID) })
	if d.IsTied() {
		text := fmt.Sprintf("the data of %s differs at revision %d, and no quorum shows which is correct",
			joinNames(suspects), d.Revision)
		return aboutMembers(suspects, HashesDiffer, Now, text,
			advice.Of("If a member is down, start it. Otherwise compare their keys, "+
				"and see on the host whose data is wrong how to replace it: `elastic-etcd repair`").On(advice.ThoseHosts).If(advice.AsStated))
	}

	text := fmt.Sprintf("the data of %s differs from the data of the other members at revision %d", joinNames(suspects), d.Revision)
	if servesWrongData(s) {
		text += ", so its clients read other values"
	}
	return aboutMembers(suspects, HashesDiffer, Now, text, howToReplace(suspects, unit))
}

func servesWrongData(s joiner.Status) bool {
	return slices.ContainsFunc(s.Cluster.Members, func(m joiner.Member) bool {
		return slices.Contains(s.Divergence.Differing, m.ID) && (s.IsHealthy(m) || m.Health.Reached != "")
	})
}

func howToReplace(suspects []incident.Member, unit string) advice.Advice {
	var names []string
	var ids []joiner.ID
	for _, m := range suspects {
		names, ids = append(names, m.Name), append(ids, m.ID)
	}

	repair := repairLine(unit, ids...).OnHosts(names...)
	return advice.Of("To archive that data and join again, run on the host of %s: %s", joinNames(suspects), repair)
}

func repairLine(unit string, members ...joiner.ID) advice.Advice {
	return joiner.Policy{Unit: unit}.RepairLine(members...)
}

func hashesDiffer(f Facts) []Risk {
	found := OfDivergence(f.Status, f.Unit)
	if len(found) == 0 || f.hasFirstAid(HashesDiffer) {
		return nil
	}

	r := &found[0]
	r.Verdict, r.Effect = "The data of "+joinNames(r.Members)+" differs", "Clients read other values there."
	if !servesWrongData(f.Status) { // the advice for a member that is down would be to start it
		r.Effect, r.Hides = "Its etcd stays down, so that no client reads wrong values.", []Code{MemberDown}
	}
	return found
}
