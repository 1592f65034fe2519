package tokens

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/internal/render"
	"github.com/sttts/elastic-etcd/joiner"
)

// Token is a token, compared with the cluster of its founders.
type Token struct {
	discovery joiner.Discovery
	cluster   *joiner.Cluster // nil = no quorum of it answers
	noCluster *exit.Error     // why cluster is nil
	entries   []registration
}

// registration is one entry, and what became of it.
type registration struct {
	joiner.Entry
	peer    joiner.Peer // empty = not a valid registration
	founder bool
	member  *joiner.Member // nil = not a member, or unknown
}

// searchTime bounds the search for a cluster. It is enough for an election.
const searchTime = 3 * time.Second

// Inspect reads the registrations before the members. Otherwise a host that joins
// in between would look like one that left.
func Inspect(ctx context.Context, w *host.Host) (Token, error) {
	d, hints := w.Sources.Look(ctx)
	if err := unreadable(d); err != nil {
		return Token{}, err
	}
	r := Token{discovery: d}
	for end, looks := time.Now().Add(searchTime), 0; ; looks++ {
		r.setCluster(w.API.Look(ctx, host.Where(d, hints, looks)))
		if r.cluster != nil || r.noCluster.Code == joiner.ExitNeedsHuman || time.Now().After(end) || !pause.For(ctx, host.RetryPause) {
			break
		}
	}
	r.entries = registrations(d, r.cluster)
	return r, nil
}

// setCluster stores the cluster of one look, or why there is none.
func (r *Token) setCluster(s etcdapi.Snapshot) {
	if r.cluster = founded(r.discovery, s.Clusters); r.cluster != nil {
		r.noCluster = nil
		return
	}
	r.noCluster = exit.NotNow(errors.New("no quorum of the cluster of " + render.SourceName(r.discovery) + " answers"))
	o := joiner.Observation{Discovery: r.discovery, Clusters: s.Clusters, Views: s.Views, Failures: s.Failures}
	if f, hint, denied := o.AccessDenied(); denied {
		r.noCluster = exit.Refused(fmt.Errorf("%w: %s: %s (%s)", r.noCluster.Err, f.URL, f.Error, hint))
	} else if len(s.Failures) > 0 {
		f := s.Failures[max(0, slices.IndexFunc(s.Failures, func(f joiner.Failure) bool { return f.Denied != "" }))]
		r.noCluster.Err = fmt.Errorf("%w: %s: %s", r.noCluster.Err, f.URL, f.Error)
	}
}

func unreadable(d joiner.Discovery) error {
	switch {
	case d.Error != "":
		return exit.NotNow(unreadableError(d.Error))
	case d.Missing:
		return exit.Refused(unreadableError(d.Name() + ": there is no such token"))
	}
	return nil
}

// unreadableError is an error of the discovery that needs no prefix.
type unreadableError string

func (e unreadableError) Error() string { return string(e) }

// founded picks the cluster that the founders of a token form. An address may belong to
// another cluster today.
func founded(d joiner.Discovery, clusters []joiner.Cluster) *joiner.Cluster {
	i := slices.IndexFunc(clusters, func(c joiner.Cluster) bool { return d.Founded(c.ID) })
	if i < 0 {
		return nil
	}
	return &clusters[i]
}

func registrations(d joiner.Discovery, c *joiner.Cluster) []registration {
	var list []registration
	for i, e := range d.Entries {
		r := registration{Entry: e, founder: i < d.Size}
		r.peer, _ = e.Peer()
		if c != nil {
			r.member = r.of(c.Members)
		}
		list = append(list, r)
	}
	return list
}

// of finds the member of a registration: by a peer URL, or by the ID of a founder whose
// address changed.
func (r registration) of(members []joiner.Member) *joiner.Member {
	for i, m := range members {
		at := func(url string) bool { return slices.Contains(m.PeerURLs, url) }
		if m.ID.String() == r.Key || slices.ContainsFunc(r.peer.URLs, at) {
			return &members[i]
		}
	}
	return nil
}

// state returns what became of a registration.
func (r Token) state(of registration) string {
	switch {
	case of.member != nil:
		return "member"
	case len(of.peer.URLs) == 0:
		return "invalid"
	case r.cluster == nil:
		return "unknown"
	}
	return "gone"
}

// unregistered returns the members without a registration.
func (r Token) unregistered() []joiner.Member {
	if r.cluster == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.cluster.Members), func(m joiner.Member) bool {
		return slices.ContainsFunc(r.entries, func(e registration) bool { return e.member != nil && e.member.ID == m.ID })
	})
}

// collectable returns the registrations that can be deleted: not of a founder, and not
// of a member. Without a quorum it returns none.
func (r Token) collectable() []joiner.Entry {
	var gone []joiner.Entry
	for _, e := range r.entries {
		if r.cluster != nil && !e.founder && e.member == nil {
			gone = append(gone, e.Entry)
		}
	}
	return gone
}
