package joiner

import (
	"fmt"
	"slices"
)

// This file answers one question for restore and for recover: could a member of the lost cluster still be running? A
// server that does not reveal its cluster is assumed to be such a member. An address to which no connection can be made
// is assumed to have no such member, because a host that is powered off looks the same as one that is partitioned, and
// only the operator can tell them apart.

// Sighting is what a host finds at an address where a member of a lost cluster may run.
type Sighting struct {
	URL string `json:"url"`
	// For lists the peer URLs of the member that had this address.
	For []string `json:"for,omitempty"`
	// Cluster and Members are what the server reports. Cluster is zero if it reports nothing.
	Cluster ID       `json:"cluster_id,omitzero"`
	Members []Member `json:"members,omitempty"`
	// Error explains why the server reported nothing, and Denied is set if it denied access.
	Error  string `json:"error,omitempty"`
	Denied Reason `json:"bar,omitempty"`
	// Unreached reports that the address neither accepts nor refuses connections.
	Unreached bool `json:"unreached,omitempty"`
}

// Former describes the cluster that a restore or a recovery leaves behind.
type Former struct {
	// Cluster is its ID. If the ID is unknown, any cluster that lists one of Members is assumed to be the former
	// cluster.
	Cluster ID
	// Members lists the members that are left behind.
	Members []ID
	// Survivor is the member that a recovery keeps. A member list that contains it and none of Members belongs to
	// the recovered cluster.
	Survivor ID
	// Unrelated has the same meaning as in Policy.
	Unrelated []string
}

// MayRun returns a server that is a member of the former cluster or, if there is none, a server that may be one. In
// the second case its Cluster is zero.
func (f Former) MayRun(seen []Sighting) (Sighting, bool) {
	seen = slices.DeleteFunc(slices.Clone(seen), func(s Sighting) bool { return f.dismisses(s) })
	i := slices.IndexFunc(seen, f.runsAt)
	if i < 0 {
		i = slices.IndexFunc(seen, func(s Sighting) bool { return s.Cluster == 0 && !slices.ContainsFunc(seen, s.explainedBy) })
	}
	if i < 0 {
		return Sighting{}, false
	}
	return seen[i], true
}

// dismisses reports whether a sighting is ignored. If the operator declares a member unrelated, that covers all its
// ports. The declaration does not cover a server at an old member's address that reports its cluster ID, because that
// ID can be compared with the ID of the former cluster.
func (f Former) dismisses(s Sighting) bool {
	isDeclaredUnrelated := overlap(f.Unrelated, append(slices.Clip(s.For), s.URL))
	isCheckable := len(s.For) > 0 && s.Cluster != 0
	isExcused := isDeclaredUnrelated && !isCheckable
	return s.Unreached || isExcused
}

func (f Former) runsAt(s Sighting) bool {
	old := slices.ContainsFunc(s.Members, func(m Member) bool { return slices.Contains(f.Members, m.ID) })
	if f.Survivor != 0 { // a learner lists no members, but its peer port does
		_, kept := memberIn(s.Members, f.Survivor)
		isOldList := old || !kept
		return s.Cluster == f.Cluster && len(s.Members) > 0 && isOldList
	}
	if f.Cluster == 0 {
		return old
	}
	return s.Cluster == f.Cluster
}

// explainedBy reports whether other is another port of the same server, and has reported its cluster.
func (s Sighting) explainedBy(other Sighting) bool {
	both := func(m Member) bool {
		urls := slices.Concat(m.PeerURLs, m.ClientURLs)
		return overlap(urls, []string{s.URL}) && overlap(urls, []string{other.URL})
	}
	isSameServer := overlap(s.For, []string{other.URL}) || slices.ContainsFunc(other.Members, both)
	return other.Cluster != 0 && isSameServer
}

// Doubt returns the message about a server that does not reveal its cluster, and a hint on how to resolve that.
func (s Sighting) Doubt() (text, hint string) {
	text, a := s.unidentifiedWarning()
	return text, a.text
}

func (s Sighting) unidentifiedWarning() (text string, hint advice) {
	does, hint := "does not answer", advise("if that is an old member, stop it, even if it hangs; if it is not a member, pass %s=%s", flagUnrelated, shellQuote(s.URL))
	if s.Denied != "" {
		does, hint = "denies access to this host", advise("%s, or let this host query it: %s", hint, deniedHint(s.Denied))
	}
	return fmt.Sprintf("a server runs at %s and %s, so it may be a member of the former cluster: %s", s.URL, does, s.Error), hint
}

// Unreached returns a warning about the peer URLs of old members that are only assumed to be powered off, or "".
func Unreached(seen []Sighting) string {
	var urls []string
	for _, s := range seen {
		if s.Unreached && slices.Contains(s.For, s.URL) {
			urls = append(urls, s.URL)
		}
	}
	if len(urls) == 0 {
		return ""
	}
	return fmt.Sprintf("no connection can be made to %q: these members are assumed to be powered off; if they are only partitioned or paused, prevent them from coming back, or two clusters will accept writes", urls)
}

// CheckUnrelated returns an error unless a value of Policy.Unrelated is a cluster ID or a URL.
func CheckUnrelated(value string) error {
	_, noID := ParseID(value)
	if _, noURL := PeerURLs([]string{value}); noID != nil && noURL != nil {
		return fmt.Errorf("%q is neither the ID of a cluster nor a URL with a port", ShownURL(value))
	}
	return nil
}

// isUnrelated reports whether the operator has declared that a cluster has nothing to do with this host.
func (p Policy) isUnrelated(cluster ID) bool {
	return slices.ContainsFunc(p.Unrelated, func(value string) bool {
		id, err := ParseID(value)
		return err == nil && id == cluster
	})
}
