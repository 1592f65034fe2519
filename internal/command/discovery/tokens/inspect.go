package tokens

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Token is the content of a discovery token, matched against the cluster that its initial members
// bootstrapped.
type Token struct {
	discovery  joiner.Discovery
	cluster    *joiner.Cluster // nil if no quorum of the cluster answers
	clusterErr *exit.Error     // why cluster is nil
	entries    []registration
}

// registration is an entry of a token, with the member that it currently belongs to.
type registration struct {
	joiner.Entry
	peer    joiner.Peer // empty if the entry is not a valid registration
	initial bool
	member  *joiner.Member // nil if the host is not a member, or the cluster is unknown
}

// searchTimeout bounds the search for the cluster. It is long enough for a leader election.
const searchTimeout = 3 * time.Second

// Inspect reads the token of h, and matches its registrations with the members of its cluster. It
// reads the registrations first, because otherwise a host that joins between the two reads would
// seem to have left.
func Inspect(ctx context.Context, h *host.Host) (Token, error) {
	d, hints := h.API().Sources.Look(ctx)
	if err := checkReadable(d); err != nil {
		return Token{}, err
	}

	t := Token{discovery: d}
	end := time.Now().Add(searchTimeout)
	round := 0
	_ = sleep.Until(ctx, host.RetryPause, func() bool {
		targets := host.Where(d, hints, round)
		round++
		if h.Settings().Policy.FollowsSuccessor(d) { // after a restore, only a signed record ties the cluster to the token
			targets.SuccessionKeys = h.Settings().CAs.SuccessionKeys()
		}
		t.setCluster(h.API().Probes.Look(ctx, targets))
		return t.cluster != nil || t.clusterErr.Code == joiner.ExitNeedsHuman || time.Now().After(end)
	})

	t.entries = registrations(d, t.cluster)
	return t, nil
}

// setCluster picks the token's cluster from the result of a probe, or records why the cluster was not found.
func (t *Token) setCluster(s etcdapi.Snapshot) {
	t.discovery.Successors = s.Successors
	if t.cluster = clusterOfToken(t.discovery, s.Clusters); t.cluster != nil {
		t.clusterErr = nil
		return
	}

	t.clusterErr = exit.NotNow(errors.New("no quorum of the cluster of " + render.SourceName(t.discovery) + " answers"))
	o := joiner.Observation{Discovery: t.discovery, Clusters: s.Clusters, Views: s.Views, Failures: s.Failures}
	if f, hint, denied := o.AccessDenied(); denied {
		t.clusterErr = exit.Refused(fmt.Errorf("%w: %s: %s (%s)", t.clusterErr.Err, f.URL, f.Error, hint))
	} else if len(s.Failures) > 0 {
		f := s.Failures[max(0, slices.IndexFunc(s.Failures, func(f joiner.Failure) bool { return f.Denied != "" }))]
		t.clusterErr.Err = fmt.Errorf("%w: %s: %s", t.clusterErr.Err, f.URL, f.Error)
	}
}

// checkReadable returns an error if the token could not be read, or does not exist.
func checkReadable(d joiner.Discovery) error {
	switch {
	case d.Error != "":
		return exit.NotNow(unreadableError(d.Error))
	case d.Missing:
		return exit.Refused(unreadableError(d.Name() + ": there is no such token"))
	}
	return nil
}

// unreadableError is an error from the discovery source, whose message needs no prefix.
type unreadableError string

func (e unreadableError) Error() string { return string(e) }

// clusterOfToken returns the cluster that the initial members of the token bootstrapped, or its successor. It returns
// nil unless there is exactly one. The list can contain unrelated clusters, because a registered address may belong to
// another cluster by now.
func clusterOfToken(d joiner.Discovery, clusters []joiner.Cluster) *joiner.Cluster {
	own := filter.Keep(clusters, func(c joiner.Cluster) bool { return d.LeadsTo(c.ID) })
	if len(own) == 0 || slices.ContainsFunc(own, func(c joiner.Cluster) bool { return c.ID != own[0].ID }) {
		return nil
	}
	return &own[0]
}

// registrations matches the entries of a token with the members of c, which may be nil.
func registrations(d joiner.Discovery, c *joiner.Cluster) []registration {
	var list []registration
	for i, e := range d.Entries {
		r := registration{Entry: e, initial: i < d.Size}
		r.peer, _ = e.Peer()
		if c != nil {
			r.member = r.findMember(c.Members)
		}
		list = append(list, r)
	}
	return list
}

// findMember returns the member of a registration, or nil. It matches by peer URL, or by ID for an
// initial member whose address has changed.
func (r registration) findMember(members []joiner.Member) *joiner.Member {
	for i, m := range members {
		at := func(url string) bool { return slices.Contains(m.PeerURLs, url) }
		if m.ID.String() == r.Key || slices.ContainsFunc(r.peer.URLs, at) {
			return &members[i]
		}
	}
	return nil
}

// state returns what became of a registration, as the JSON output names it.
func (t Token) state(r registration) string {
	_, isPlaceholder := r.PlaceholderOf()
	switch {
	case isPlaceholder:
		return "placeholder"
	case r.member != nil:
		return "member"
	case len(r.peer.URLs) == 0:
		return "invalid"
	case t.cluster == nil:
		return "unknown"
	}
	return "gone"
}

// unregisteredMembers returns the members without a registration.
func (t Token) unregisteredMembers() []joiner.Member {
	if t.cluster == nil {
		return nil
	}
	return filter.Drop(t.cluster.Members, func(m joiner.Member) bool {
		return slices.ContainsFunc(t.entries, func(e registration) bool { return e.member != nil && e.member.ID == m.ID })
	})
}

// staleRegistrations returns the registrations that can be deleted: those that belong to neither an
// initial member nor a current member. Without a quorum it returns none.
func (t Token) staleRegistrations() []joiner.Entry {
	var gone []joiner.Entry
	for _, e := range t.entries {
		if t.cluster != nil && !e.initial && e.member == nil {
			gone = append(gone, e.Entry)
		}
	}
	return gone
}

// IsConfigured reports whether the host's configuration has this token. It ignores the address of the discovery
// service, which can have several.
func IsConfigured(config conffile.Host, token string) bool {
	vars := config.For("").Variables()
	own := cmp.Or(vars.Get(environ.OfFlag("discovery")), vars.Get(environ.OfFlag("discovery-token")))
	return own != "" && tokenName(own) == tokenName(token)
}

// tokenName returns the last element of a token's URL. The query, which may contain slashes, is not part of it.
func tokenName(token string) string {
	withoutQuery, _, _ := strings.Cut(token, "?")
	return path.Base(withoutQuery)
}
