package etcdapi

import (
	"context"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// linearizableReads has the results of the linearizable reads on the members' peer ports.
type linearizableReads struct {
	// quorumConfirmed has the members that answered, which proves that they are part of a working quorum.
	quorumConfirmed map[joiner.ID]bool
	// downgrading reports whether the cluster is being downgraded.
	downgrading bool
}

// readLinearizable makes the members, including learners, do a linearizable read. It asks their peer ports
// whether a downgrade is enabled, which etcd 3.5 and later answer with such a read (etcdserver/server.go,
// downgradeEnabledHandler). Whether a downgrade is in progress is taken from the leader's answer or, if the
// leader does not answer, from any member that says so. It normally returns as soon as the leader has
// answered. With waitForAll, it waits for every member, to find out which members are part of the quorum.
func (a *API) readLinearizable(ctx context.Context, b acceptedList, waitForAll bool) linearizableReads {
	ctx, cancel := a.withProbeTimeout(ctx)
	defer cancel()
	type result struct {
		by      memberPeerPort
		enabled bool
		err     error
	}
	l := linearizableReads{quorumConfirmed: map[joiner.ID]bool{}}
	var byLeader *bool
	if v := b.reporters()[0].server; v.Known() && !hasLinearizableMemberList(v) {
		return l
	}
	for s := range askAll(ctx, peerPortsOf(b.Members), func(ctx context.Context, p memberPeerPort) result {
		enabled, err := a.downgradeEnabled(ctx, p.endpoint, b.Cluster)
		return result{p, enabled, err}
	}) {
		if s.err != nil {
			continue
		}
		if !a.refusesPlain(s.by.endpoint) {
			l.quorumConfirmed[s.by.id] = true
		}
		if s.by.id == b.Leader {
			byLeader = &s.enabled
		}
		l.downgrading = l.downgrading || s.enabled
		if !waitForAll && byLeader != nil {
			break
		}
	}
	if byLeader != nil {
		l.downgrading = *byLeader
	}
	return l
}

type memberPeerPort struct {
	endpoint
	id joiner.ID
}

// peerPortsOf returns the peer ports of all started members.
func peerPortsOf(list []joiner.Member) []memberPeerPort {
	var ports []memberPeerPort
	for _, m := range list {
		for _, c := range parseEndpoints(peerPort, m.PeerURLs) {
			if m.Started() {
				ports = append(ports, memberPeerPort{c, m.ID})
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
