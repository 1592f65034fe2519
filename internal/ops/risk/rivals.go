package risk

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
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
	form := f.separateClustersForm(rivals)
	isDown := func(m joiner.Member) bool {
		isRival := slices.ContainsFunc(hostNames(slices.Concat(m.PeerURLs, m.ClientURLs)), func(host string) bool {
			return slices.Contains(hostNames(rivals), host)
		})
		return m.Health.Reached == "" && !f.Status.IsHealthy(m) && !isRival && m.ID != f.Disk.MemberID
	}
	if down := filter.Keep(f.Status.Cluster.Members, isDown); len(down) > 0 {
		form.Cause += " There is no answer from " + f.names(down...) + "."
	}

	r := troubleOf(SeparateClusters, Now, form)
	r.Harms = true
	r.Hides = []Code{NoQuorum, MemberDown, Unreachable, PeersUnreachable, SingleVoter, CannotRejoin, CannotJoin, HashesDiffer}
	return []Risk{r}
}

// separateClustersForm describes the result of Observation.Rivals. Only the operator can tell which side has the right keys.
func (f Facts) separateClustersForm(rivals []string) advice.Form {
	hosts, unit := hostNames(rivals), cmp.Or(f.Unit, "etcd")
	stop := advice.Of("stop etcd on all hosts of the other sides: `systemctl stop %s`", unit).On(advice.ThoseHosts)
	askThere := advice.Of("on each of those, before any reboot, see how it joins: `elastic-etcd doctor`").On(advice.ThoseHosts)
	if f.Disk.Running {
		return advice.Form{
			Verdict: "More than one cluster accepts writes",
			Effect:  "Each side may have writes that the others lack.",
			Cause:   fmt.Sprintf("A quorum without this host answers at %s.", format.List(hosts)),
			Steps: []advice.Advice{
				advice.Of("stop the clients that write, compare the keys, and choose the side to keep. Open no firewall between the sides."),
				stop.If(advice.AsStated), askThere,
			},
		}
	}

	member := f.Disk.MemberID
	return advice.Form{
		Verdict: "This host's data has left hosts behind that now have a quorum",
		Effect:  "Do not start etcd here yet: they would exit, with the writes that only they have.",
		Cause:   fmt.Sprintf("That quorum answers at %s.", format.List(hosts)),
		Steps: []advice.Advice{
			advice.Of("to keep their keys, open any firewall between the hosts, move this host's data aside, and join them. That deletes nothing: "+
				"`elastic-etcd repair --for-restore --yes --members=%s && elastic-etcd repair --yes --members=%s`", member, member).If(advice.AsStated),
			advice.Of("to keep this host's keys instead, stop etcd on all of them: `systemctl stop %[1]s`; and then start it here: "+
				"`systemctl start %[1]s`", unit).If(advice.AsStated),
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

// unsharedWrites returns how many revisions the data of a member that a recovery has left behind has beyond what the
// recovery has kept.
func unsharedWrites(recovered snapcatalog.Timeline, dataDir string) int64 {
	i := slices.IndexFunc(recovered.Earlier, func(p snapcatalog.Position) bool { return p.Timeline == recovered.Parent })
	if recovered.Recovery == "" || i < 0 {
		return 0
	}
	return max(datadir.Revision(dataDir)-recovered.Earlier[i].Revision, 0)
}

// warnOfUnsharedWrites comes before the step with which this host would give up its data.
func (all Findings) warnOfUnsharedWrites(f Facts) {
	i := slices.IndexFunc(all, func(r Risk) bool { return r.Code == MemberDown })
	if f.UnsharedWrites == 0 || i < 0 {
		return
	}

	text := fmt.Sprintf("Only this side has some writes: its data has %s beyond what the recovery has kept.",
		format.Count(int(f.UnsharedWrites), "revision", "revisions"))
	all[i].Cause = advice.Join(" ", all[i].Cause, advice.Text(text))
	all[i].Text += ". " + strings.TrimSuffix(text, ".")
	all[i].Remedy = append(remedyOf(advice.Of("if you need those writes, first copy %s. The next step moves it aside, and "+
		"the cluster will not have them.", f.Policy.DataDir)), all[i].Remedy...)
}
