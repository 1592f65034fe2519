package etcdapi

import (
	"context"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// linear has the linearizable answers of members on their peer ports.
type linear struct {
	// proven are the members that answered, so they take part now.
	proven map[joiner.ID]bool
	// downgrading reports whether the cluster is being downgraded.
	downgrading bool
}

// askLinear makes members, including learners, do a linearizable read. etcd 3.5 and
// later do one on the peer port to answer whether a downgrade is enabled
// (etcdserver/server.go, downgradeEnabledHandler). The leader's answer decides about
// the downgrade. Without it, any positive answer counts. With all, askLinear waits for
// every member, in order to find those that take part.
func (a *API) askLinear(ctx context.Context, b belief, all bool) linear {
	ctx, cancel := a.bounded(ctx)
	defer cancel()
	type said struct {
		by      peerOf
		enabled bool
		err     error
	}
	l := linear{proven: map[joiner.ID]bool{}}
	var byLeader *bool
	if v := b.reporters()[0].server; v.Known() && !readsLinearly(v) {
		return l
	}
	for s := range askAll(ctx, peersOf(b.Members), func(ctx context.Context, p peerOf) said {
		enabled, err := a.downgradeEnabled(ctx, p.endpoint, b.Cluster)
		return said{p, enabled, err}
	}) {
		if s.err != nil {
			continue
		}
		if !a.refusesPlain(s.by.endpoint) {
			l.proven[s.by.id] = true
		}
		if s.by.id == b.Leader {
			byLeader = &s.enabled
		}
		l.downgrading = l.downgrading || s.enabled
		if !all && byLeader != nil {
			break
		}
	}
	if byLeader != nil {
		l.downgrading = *byLeader
	}
	return l
}

type peerOf struct {
	endpoint
	id joiner.ID
}

// peersOf returns the peer ports of all started members.
func peersOf(list []joiner.Member) []peerOf {
	var ports []peerOf
	for _, m := range list {
		for _, c := range parseEndpoints(peerPort, m.PeerURLs) {
			if m.Started() {
				ports = append(ports, peerOf{c, m.ID})
			}
		}
	}
	return ports
}

func (a *API) downgradeEnabled(ctx context.Context, peer endpoint, cluster joiner.ID) (bool, error) {
	where := peer.url + "/downgrade/enabled"
	r, err := get(ctx, a.peer, where)
	if err != nil {
		return false, err
	}
	id, err := clusterOf(r)
	body := strings.TrimSpace(string(r.body))
	switch {
	case err != nil:
		return false, fmt.Errorf("GET %s: %w", where, err)
	case id != cluster:
		return false, fmt.Errorf("GET %s: it belongs to cluster %s", where, id)
	case body != "true" && body != "false":
		return false, fmt.Errorf("GET %s: %.20q is neither true nor false", where, body)
	}
	return body == "true", nil
}
