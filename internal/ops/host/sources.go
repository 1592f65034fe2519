package host

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// sourcesGrace is how long a host with data waits for its sources before it probes the members
// recorded in that data.
const sourcesGrace = 300 * time.Millisecond

// sourceAnswers holds the results of all sources.
type sourceAnswers struct {
	discovery joiner.Discovery
	hints     []joiner.Hint
}

// querySources queries the discovery service and the other sources. It stops waiting for them if
// the members recorded in the data confirm that this host is a member, so that a discovery
// service that hangs does not delay a restart.
func (h *Host) querySources(ctx context.Context, d joiner.Disk) (joiner.Discovery, []joiner.Hint) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan sourceAnswers, 1)
	go func() {
		var s sourceAnswers
		s.discovery, s.hints = h.Sources.Look(ctx)
		answers <- s
	}()
	select {
	case s := <-answers:
		return s.discovery, s.hints
	case <-time.After(sourcesGrace):
	}
	if d.State == joiner.DiskData && h.isConfirmedMember(ctx, d) {
		cancel()
	}
	s := <-answers
	return s.discovery, s.hints
}

// isConfirmedMember reports whether the cluster recorded in the data lists this host as a
// member.
func (h *Host) isConfirmedMember(ctx context.Context, d joiner.Disk) bool {
	seen := h.API.Look(ctx, etcdapi.Where{Data: d.ClusterID, Self: d.MemberID, Known: d.Members, Running: d.Running, Resumes: h.decidesStart})
	return joiner.Observation{Disk: d, Clusters: seen.Clusters}.IsMember()
}

// hintWarning returns the error of a source that only supplies addresses to try, or "".
func hintWarning(hint joiner.Hint) string {
	if hint.Error == "" {
		return ""
	}
	return joiner.SourceName(hint.Source) + ": " + hint.Error
}
