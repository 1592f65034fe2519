package healthlog

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
)

// The maximum numbers of quiet and of unsent spans in the state.
const (
	maxQuiet  = 10
	maxUnsent = 30
)

// uploadTimeout limits the requests to etcd. The next run uploads the spans that remain.
const uploadTimeout = 3 * time.Second

// Record takes a sample. If something unusual has happened since the last one, it stores the span and uploads it. It
// returns a failed upload separately as uploadErr, because etcd may refuse the write, for example when it is full.
func (d Dir) Record(ctx context.Context, src Source) (uploadErr, err error) {
	if !src.hasMember() {
		return nil, nil
	}

	err = d.update(func(s *state) (err error) {
		if span, isNew := s.advance(ctx, src); isNew {
			if span.Exit != nil {
				readExitAgain(ctx, src.Policy.Unit, &span)
			}
			s.Unsent = withSpan(s.Unsent, span)
			err = d.appendSpan(span)
		}

		writable := src.Store != nil && len(s.Last.NoSpace) == 0
		if writable {
			ctx, cancel := context.WithTimeout(ctx, uploadTimeout)
			defer cancel()
			uploadErr = s.upload(ctx, src.Store)
		}

		return err
	})

	return uploadErr, err
}

// Annotate records a planned action of elastic-etcd in the history, such as a restart, which would otherwise look like
// an incident. The next call of Record uploads the annotation.
func (d Dir) Annotate(src Source, action incident.Cause) error {
	if !src.hasMember() {
		return nil
	}
	now := time.Now().UTC().Round(time.Millisecond)
	annotation := incident.Span{Cluster: src.Disk.ClusterID, Member: src.Disk.MemberID, From: now, To: now, Action: action}
	return d.update(func(s *state) error {
		s.Unsent = withSpan(s.Unsent, annotation)
		return d.appendSpan(annotation)
	})
}

// advance takes a sample, and returns the span since the previous one. isNew reports whether the span shows a new
// event, and so should be stored.
func (s *state) advance(ctx context.Context, src Source) (span incident.Span, isNew bool) {
	now := src.takeSample(ctx, s.Last)
	if now.Member != s.Last.Member || now.Cluster != s.Last.Cluster {
		*s = state{Since: now.Time, Last: now, baseline: baselineSinceBoot(now.Kernel)}
		return span, false
	}

	span, before := src.spanBetween(s.Last, &now), s.Open
	if before != nil {
		span.From = before.From
		span.Hung = true
		span.Stopped = span.Stopped || before.Stopped
		span.Failure = before.Failure
		span.Closed = incident.Period{From: cmp.Or(before.Closed.From, span.Closed.From), To: cmp.Or(span.Closed.To, before.Closed.To)}
	}

	// subtract changes the span. Its result becomes the baseline only if the span turns out to be quiet.
	withThisSpan := s.baseline.subtract(&span)
	s.boundPowerCut(span.Exit)
	now.addLogIfUseful(ctx, src.Policy.Unit, &span)
	if span.StillHung {
		s.Open = &span
		return span, before == nil
	}

	s.Last = now
	s.Open = nil
	if !span.IsEventful() && now.Etcd != nil {
		s.Quiet = append(s.Quiet[max(len(s.Quiet)-maxQuiet+1, 0):], span)
		s.baseline = withThisSpan
	}

	return span, span.IsEventful()
}

// addLogIfUseful reads etcd's log unless the counters show that nothing has happened.
func (s sample) addLogIfUseful(ctx context.Context, unit string, span *incident.Span) {
	slowAndFailing := span.SlowApplies > 0 && span.Failed > 0
	mayHaveStalled := span.LateHeartbeats > 0 || slowAndFailing
	if s.Running && !span.IsEventful() && !mayHaveStalled {
		return
	}

	lines := readLog(ctx, s.LogFile, unit, span.Period)
	hadLeader := slices.ContainsFunc(lines, func(l incident.Line) bool { return l.Topic == incident.LoggedLeader })
	ranBetweenSamples := hadLeader && !s.Running && span.Exit == nil
	if ranBetweenSamples {
		span.Exit = &incident.Exit{}
	}

	if s.Running || span.Exit != nil {
		addLog(span, lines)
	}
}

// boundPowerCut narrows the period in which a host lost power without logging anything. The host must have been down by
// the time at which its timer should have run next.
func (s *state) boundPowerCut(exit *incident.Exit) {
	if exit == nil || !exit.Abrupt || exit.Within.From.IsZero() || len(s.Quiet) < 3 {
		return
	}
	interval := slices.MaxFunc(s.Quiet, func(a, b incident.Span) int { return cmp.Compare(a.Length(), b.Length()) }).Length()
	if missed := exit.Within.From.Add(interval + interval/4); missed.Before(exit.Within.To) {
		exit.Within.To = missed
	}
}

// withSpan adds a span to the upload queue. If the queue is full, it drops a span from the middle, because the oldest
// spans show how the problem began.
func withSpan(unsent []incident.Span, span incident.Span) []incident.Span {
	unsent = slices.DeleteFunc(unsent, func(s incident.Span) bool { return keyOf(s) == keyOf(span) })
	if len(unsent) >= maxUnsent {
		unsent = slices.Delete(unsent, maxUnsent/2, maxUnsent/2+1)
	}
	return append(unsent, span)
}
