package risk

import (
	"fmt"
	"net/url"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// separateClusters comes before all other troubles, whose steps may connect the two sides, so that one overwrites the other.
func separateClusters(f Facts) []Risk {
	rivals := f.Seen.Rivals()
	if len(rivals) == 0 || f.hasFirstAid(SeparateClusters) {
		return nil
	}

	// A member that is down gets no step, because it must not start before the operator has chosen a side.
	form := SeparateClustersForm(rivals, f.Unit)
	isDown := func(m joiner.Member) bool {
		isRival := slices.ContainsFunc(hostNames(slices.Concat(m.PeerURLs, m.ClientURLs)), func(host string) bool {
			return slices.Contains(hostNames(rivals), host)
		})
		return m.Health.Reached == "" && !f.Status.IsHealthy(m) && !isRival
	}
	if down := filter.Keep(f.Status.Cluster.Members, isDown); len(down) > 0 {
		form.Cause += " There is no answer from " + f.names(down...) + "."
	}

	r := troubleOf(SeparateClusters, Now, form)
	r.Harms = true
	r.Hides = []Code{NoQuorum, MemberDown, Unreachable, PeersUnreachable, SingleVoter, CannotRejoin, CannotJoin, HashesDiffer}
	return []Risk{r}
}

// SeparateClustersForm describes the result of Observation.Rivals. Only the operator can tell which side has the right keys.
func SeparateClustersForm(rivals []string, unit string) advice.Form {
	hosts := hostNames(rivals)
	turnOff := advice.Of("stop etcd on the hosts of the other sides.")
	if unit != "" {
		turnOff = advice.Of("on the hosts of the other sides, turn etcd off: `%s`", startblock.TurnOff(unit)).On(advice.ThoseHosts)
	}

	return advice.Form{
		Verdict: "More than one cluster accepts writes",
		Effect:  "Each side may have writes that the others lack.",
		Cause: fmt.Sprintf("%s %s a quorum without this host.", format.List(hosts),
			byNumber(len(hosts), "has", "each have")),
		Steps: []advice.Advice{
			advice.Of("stop the clients that write, compare the keys, and choose the side to keep. Open no firewall between the sides."),
			turnOff.If(advice.AsStated),
			advice.Of("on each host, beginning with the side that you keep, see what is left to do: `elastic-etcd doctor`").On(advice.EachHost),
		},
	}
}

func hostNames(urls []string) (hosts []string) {
	for _, raw := range urls {
		if u, err := url.Parse(raw); err == nil {
			hosts = append(hosts, u.Hostname())
		}
	}
	slices.Sort(hosts)
	return hosts
}
