package host

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// sourcesGrace is how long a host with data waits for its sources before it asks the
// members that the data knows.
const sourcesGrace = 300 * time.Millisecond

// sourceAnswers is what the sources say.
type sourceAnswers struct {
	discovery joiner.Discovery
	hints     []joiner.Hint
}

// askSources asks the discovery service and the other sources. It does not wait for them if
// the members that this host's data knows confirm that the host is a member.
func (w *Host) askSources(ctx context.Context, d joiner.Disk) (joiner.Discovery, []joiner.Hint) {
	ctx, enough := context.WithCancel(ctx)
	defer enough()
	answers := make(chan sourceAnswers, 1)
	go func() {
		var s sourceAnswers
		s.discovery, s.hints = w.Sources.Look(ctx)
		answers <- s
	}()
	select {
	case s := <-answers:
		return s.discovery, s.hints
	case <-time.After(sourcesGrace):
	}
	if d.State == joiner.DiskData && w.confirmed(ctx, d) {
		enough()
	}
	s := <-answers
	return s.discovery, s.hints
}

// confirmed reports whether the cluster of this host's data lists this host.
func (w *Host) confirmed(ctx context.Context, d joiner.Disk) bool {
	seen := w.API.Look(ctx, etcdapi.Where{Data: d.ClusterID, Self: d.MemberID, Known: d.Members, Running: d.Running, Resumes: w.resumes})
	return joiner.Observation{Disk: d, Clusters: seen.Clusters}.IsMember()
}
