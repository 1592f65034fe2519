package vitals

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/incident"
)

// What the state keeps at most.
const (
	maxQuiet  = 10
	maxUnsent = 30
)

// shareTime bounds the requests to the cluster. What is left is sent by the next run.
const shareTime = 3 * time.Second

// Record takes a reading, keeps what has happened since the last one, and shares that. The cluster may refuse
// it, as when it is full: unshared is that error.
func (m Memory) Record(ctx context.Context, src Source) (unshared, err error) {
	if !src.hasMember() {
		return nil, nil
	}
	err = m.update(func(s *state) (err error) {
		if span, news := s.advance(ctx, src); news {
			if span.End != nil {
				span.Journal = journalWithExit(ctx, src.Policy.Unit, span)
			}
			s.Unsent = withSpan(s.Unsent, span)
			err = m.keep(span)
		}
		if writable := src.Store != nil && len(s.Last.NoSpace) == 0; writable {
			ctx, cancel := context.WithTimeout(ctx, shareTime)
			defer cancel()
			unshared = s.share(ctx, src.Store)
		}
		return err
	})
	return unshared, err
}

// Mark notes that elastic-etcd now does what would otherwise look like an incident. The next Record shares it.
func (m Memory) Mark(src Source, did incident.Cause) error {
	if !src.hasMember() {
		return nil
	}
	now := time.Now().UTC().Round(time.Millisecond)
	mark := incident.Span{Cluster: src.Disk.ClusterID, Member: src.Disk.MemberID, Period: incident.Period{From: now, To: now}, Did: did}
	return m.update(func(s *state) error {
		s.Unsent = withSpan(s.Unsent, mark)
		return m.keep(mark)
	})
}

// advance takes a reading, and returns the span that it ends. news is false if that is not worth keeping.
func (s *state) advance(ctx context.Context, src Source) (span incident.Span, news bool) {
	now := src.read(ctx, s.Last)
	if now.Member != s.Last.Member || now.Cluster != s.Last.Cluster {
		*s = state{Since: now.Time, Last: now}
		return span, false
	}
	span, before := src.between(s.Last, &now), s.Open
	if before != nil {
		span.From, span.Hung, span.Stopped = before.From, true, span.Stopped || before.Stopped
	}
	unanswered := span.Unanswered
	span.Unanswered = max(unanswered-int(2*s.usuallyUnanswered()*span.Length().Seconds()), 0)
	if span.Eventful() {
		span.Journal = journal(ctx, src.Policy.Unit, span.Period, journalTime)
	}
	if span.Open {
		s.Open = &span
		return span, before == nil
	}
	s.Last, s.Open = now, nil
	s.Unanswered = append(s.Unanswered[max(len(s.Unanswered)-maxQuiet+1, 0):], float64(unanswered)/max(span.Length().Seconds(), 1))
	if !span.Eventful() && now.Etcd != nil {
		s.Quiet = append(s.Quiet[max(len(s.Quiet)-maxQuiet+1, 0):], span)
	}
	return span, span.Eventful()
}

// usuallyUnanswered returns how many packets a second the other programs of this host send in vain.
func (s *state) usuallyUnanswered() float64 {
	if len(s.Unanswered) < 3 {
		return 0
	}
	return slices.Sorted(slices.Values(s.Unanswered))[(len(s.Unanswered)-1)/2]
}

// withSpan adds a span to those that wait for a quorum. If there are too many, the first ones show best how
// it began.
func withSpan(unsent []incident.Span, span incident.Span) []incident.Span {
	unsent = slices.DeleteFunc(unsent, func(s incident.Span) bool { return keyOf(s) == keyOf(span) })
	if len(unsent) >= maxUnsent {
		unsent = slices.Delete(unsent, maxUnsent/2, maxUnsent/2+1)
	}
	return append(unsent, span)
}
