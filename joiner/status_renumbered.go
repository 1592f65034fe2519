package joiner

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Renumbering is the evidence that a cluster has no quorum because its hosts have new IP addresses. etcd contacts its
// peers at the addresses in its data, and changing those needs a quorum.
type Renumbering struct {
	// Old is the address of this host's member in the data, and New the one in its settings. Both are zero unless they differ.
	Old, New netip.Addr
	// Peers are the addresses of the other members in the data.
	Peers []netip.Addr
	// Answering are the addresses of other hosts at which the cluster answers, although the data does not list them.
	Answering []netip.Addr
}

// renumbering returns nil unless too many members are missing from their addresses for a quorum, and some host has
// another address. The parameter c has the members' health, if any member answers.
func (o Observation) renumbering(p Policy, c Cluster) *Renumbering {
	d := o.Disk
	listed := peerURLsOf(d.Members)
	voters := Cluster{Members: d.Members}.voterCount()
	inPlace := count(c.Members, func(m Member) bool { return !m.Learner && (m.Health.Refused || d.listsAt(m.ID, m.Health.Reached)) })
	if voters < 2 || inPlace >= quorum(voters) || !areAllIPAddresses(listed) {
		return nil
	}

	isListed := func(url string) bool {
		return slices.ContainsFunc(d.Members, func(m Member) bool { return d.listsAt(m.ID, url) })
	}

	elsewhere := filter.Drop(o.Views, func(v View) bool {
		return v.ClusterID != d.ClusterID || isListed(v.From) || onHosts(v.From, p.PeerURLs)
	})

	others := filter.Drop(d.Members, func(m Member) bool { return m.ID == d.MemberID })
	r := Renumbering{
		Peers:     unicastAddresses(peerURLsOf(others)),
		Answering: unicastAddresses(mapped(elsewhere, func(v View) string { return v.From })),
	}

	own, _ := memberIn(d.Members, d.MemberID)
	old := unicastAddresses(own.PeerURLs)
	configured := unicastAddresses(p.PeerURLs)
	hasMoved := len(old) > 0 && len(configured) > 0 && !slices.ContainsFunc(p.PeerURLs, isListed)
	if hasMoved {
		r.Old = old[0]
		r.New = configured[0]
	}

	// An unlisted address alone is no evidence, because it may be the second one of a member that is in its place.
	if !hasMoved && len(r.Answering) <= inPlace {
		return nil
	}

	return &r
}

// unicastAddresses returns the distinct IP addresses in the URLs that another host could use.
func unicastAddresses(urls []string) (all []netip.Addr) {
	for _, u := range urls {
		if a, err := netip.ParseAddr(hostOf(u)); err == nil && a.IsGlobalUnicast() {
			all = append(all, a.WithZone(""))
		}
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}

// Text describes the evidence.
func (r Renumbering) Text() string {
	var facts []string
	if r.New.IsValid() {
		facts = append(facts, fmt.Sprintf("this host has moved from %s to %s", r.Old, r.New))
	}
	if len(r.Answering) > 0 {
		facts = append(facts, "other members answer at new addresses ("+strings.Join(mapped(r.Answering, netip.Addr.String), ", ")+")")
	}
	return strings.Join(facts, " and ") + ", but the members contact each other at the old addresses"
}

// explain adds the cause to the plan of a command that finds no quorum. If other members answer, it drops the former
// hint, which takes them for lost.
func (r *Renumbering) explain(why Plan) Plan {
	if r == nil {
		return why
	}

	hint := advice.Of("for the commands that move the cluster, run on each host: `elastic-etcd doctor`").On(advice.EachHost)
	why.Text += "; " + r.Text()
	if len(r.Answering) > 0 {
		return *why.WithHint(hint)
	}
	return *why.WithHint(advice.Of("if the other hosts have moved too, then %s; otherwise, %s", hint, why.Advice()))
}
