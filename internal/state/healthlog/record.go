package healthlog

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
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
				readExitAgain(ctx, src.Policy.Unit, &span)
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
		*s = state{Since: now.Time, Last: now, usual: usualSinceBoot(now.Kernel)}
		return span, false
	}
	span, before := src.between(s.Last, &now), s.Open
	if before != nil {
		span.From, span.Hung, span.Stopped, span.Failure = before.From, true, span.Stopped || before.Stopped, before.Failure
		span.Closed = incident.Period{From: cmp.Or(before.Closed.From, span.Closed.From), To: cmp.Or(span.Closed.To, before.Closed.To)}
	}
	withThisSpan := s.usual.subtract(&span)
	s.boundPowerCut(span.End)
	now.addLogIfUseful(ctx, src.Policy.Unit, &span)
	if span.Open {
		s.Open = &span
		return span, before == nil
	}
	s.Last, s.Open = now, nil
	if !span.Eventful() && now.Etcd != nil {
		s.Quiet, s.usual = append(s.Quiet[max(len(s.Quiet)-maxQuiet+1, 0):], span), withThisSpan
	}
	return span, span.Eventful()
}

// addLogIfUseful reads etcd's log unless the counters show that nothing has happened.
func (r reading) addLogIfUseful(ctx context.Context, unit string, span *incident.Span) {
	mayHaveStalled := span.LateHeartbeats > 0 || (span.SlowApplies > 0 && span.Failed > 0)
	if r.Running && !span.Eventful() && !mayHaveStalled {
		return
	}
	lines := readLog(ctx, r.LogFile, unit, span.Period)
	hadLeader := slices.ContainsFunc(lines, func(l incident.Line) bool { return l.Topic == incident.LoggedLeader })
	if ranUnseen := hadLeader && !r.Running && span.End == nil; ranUnseen {
		span.End = &incident.End{}
	}
	if r.Running || span.End != nil {
		addLog(span, lines)
	}
}

// boundPowerCut narrows the time at which a host went down without a trace: it was down when its timer missed a run.
func (s *state) boundPowerCut(end *incident.End) {
	if end == nil || !end.Abrupt || end.Within.From.IsZero() || len(s.Quiet) < 3 {
		return
	}
	interval := slices.MaxFunc(s.Quiet, func(a, b incident.Span) int { return cmp.Compare(a.Length(), b.Length()) }).Length()
	if missed := end.Within.From.Add(interval + interval/4); missed.Before(end.Within.To) {
		end.Within.To = missed
	}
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
