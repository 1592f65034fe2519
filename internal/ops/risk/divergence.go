package risk

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// OfDivergence returns the risk of the members whose keys differ right now.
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

	text := fmt.Sprintf("the data of %s differs from the data of the other members at revision %d, "+
		"so its clients read other values", joinNames(suspects), d.Revision)
	return aboutMembers(suspects, HashesDiffer, Now, text, howToReplace(suspects, unit))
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

// hashesDiffer reports the comparison of keys or, if that finds nothing, the last comparison of hashes. It omits the
// members that have been removed since.
func hashesDiffer(f Facts) []Risk {
	if f.hasFirstAid(HashesDiffer) {
		return nil
	}
	if found := OfDivergence(f.Status, f.Unit); len(found) > 0 {
		found[0].Verdict, found[0].Effect = "The data of "+joinNames(found[0].Members)+" differs", "Clients read other values there."
		return found
	}

	again := advice.Of(" Then run: `elastic-etcd maintain --hashes=now`")
	suspects := f.membersWhere(func(m joiner.Member) bool {
		return f.Status.Voters > 1 && slices.ContainsFunc(f.Hashes.Differing, func(d incident.Member) bool { return d.ID == m.ID })
	})
	if f.Hashes.Tied {
		return aboutMembers(suspects, HashesDiffer, Now, "the data of "+joinNames(suspects)+" differs, and there is no majority to show which is correct",
			advice.Of("Compare their keys, and replace the member whose data is wrong.%s", again))
	}
	return aboutMembers(suspects, HashesDiffer, Now, "the data of "+joinNames(suspects)+" differs from the data of the other members",
		howToReplace(suspects, f.Unit))
}
