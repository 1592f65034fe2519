package joiner

import (
	"fmt"
	"slices"
)

// This file answers one question for restore and for recover: may a member of the lost cluster
// still run? A server that does not say its cluster counts as one. An address at which no
// connection can be made does not: a host that is off looks like one that is cut off, and only
// the operator can tell them apart.

// Sighting is what a host finds at an address where a member of a lost cluster may run.
type Sighting struct {
	URL string `json:"url"`
	// For lists the peer URLs of the member that had this address.
	For []string `json:"for,omitempty"`
	// Cluster and Members are what the server says. Cluster is zero if it says nothing.
	Cluster ID       `json:"cluster_id,omitzero"`
	Members []Member `json:"members,omitempty"`
	// Error says why it says nothing, and Denied whether it denies access.
	Error  string `json:"error,omitempty"`
	Denied Reason `json:"bar,omitempty"`
	// Unreached reports that the address neither accepts nor refuses connections.
	Unreached bool `json:"unreached,omitempty"`
}

// Former describes the cluster that a restore or a recovery leaves behind.
type Former struct {
	// Cluster is its ID. If that is not known, a cluster that lists one of Members is taken for it.
	Cluster ID
	// Members are those that are left behind.
	Members []ID
	// Survivor is the member that a recovery keeps. A list with it and none of the others is that
	// of the recovered cluster.
	Survivor ID
	// Unrelated is that of Policy.
	Unrelated []string
}

// MayRun returns a server that is a member of the former cluster, or else one that may be. The
// second has no Cluster.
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

// dismisses reports whether a sighting does not count. The operator's word covers all ports of a
// member, but not one at an old member's address that says it is of the former cluster.
func (f Former) dismisses(s Sighting) bool {
	return s.Unreached || overlap(f.Unrelated, append(slices.Clip(s.For), s.URL)) && (len(s.For) == 0 || s.Cluster == 0)
}

func (f Former) runsAt(s Sighting) bool {
	old := slices.ContainsFunc(s.Members, func(m Member) bool { return slices.Contains(f.Members, m.ID) })
	if f.Survivor != 0 { // a learner lists no members, but its peer port does
		_, kept := memberIn(s.Members, f.Survivor)
		return s.Cluster == f.Cluster && len(s.Members) > 0 && (old || !kept)
	}
	if f.Cluster == 0 {
		return old
	}
	return s.Cluster == f.Cluster
}

// explainedBy reports whether another port of the same server has said its cluster.
func (s Sighting) explainedBy(other Sighting) bool {
	both := func(m Member) bool {
		urls := slices.Concat(m.PeerURLs, m.ClientURLs)
		return overlap(urls, []string{s.URL}) && overlap(urls, []string{other.URL})
	}
	return other.Cluster != 0 && (overlap(s.For, []string{other.URL}) || slices.ContainsFunc(other.Members, both))
}

// Doubt describes a server that does not say its cluster, and what ends the doubt.
func (s Sighting) Doubt() (text, hint string) {
	text, a := s.doubt()
	return text, a.text
}

func (s Sighting) doubt() (text string, hint advice) {
	does, hint := "does not answer", advise("if that is an old member, stop it, even if it hangs; if it is not a member, pass %s=%s", flagUnrelated, shellWord(s.URL))
	if s.Denied != "" {
		does, hint = "denies access to this host", advise("%s, or let this host query it: %s", hint, deniedHint(s.Denied))
	}
	return fmt.Sprintf("a server runs at %s and %s, so it may be a member of the former cluster: %s", s.URL, does, s.Error), hint
}

// Unreached returns a warning about the peer URLs of old members that only seem to be off, or "".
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

// disowns reports whether the operator has said that a cluster has nothing to do with this host.
func (p Policy) disowns(cluster ID) bool {
	return slices.ContainsFunc(p.Unrelated, func(value string) bool {
		id, err := ParseID(value)
		return err == nil && id == cluster
	})
}
