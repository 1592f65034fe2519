package healthlog

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
)

// History is the combined history from this host's files and from etcd.
type History struct {
	// Spans are unsorted, and may contain duplicates: see incident.Input.
	Spans []incident.Span
	// Since and Last are the times of this host's first and last sample. They are zero if there are no samples.
	Since, Last time.Time
	// OwnErr is the error from reading the local history, and ListErr the error from reading the shared history.
	// Without a quorum, the shared history is not read, and ListErr is nil.
	OwnErr, ListErr error
}

// Read reads the local and the shared history. It also takes a new sample, so that the result includes what has
// happened to this host's member since the last recorded one. It writes nothing.
func (m Dir) Read(ctx context.Context, src Source) (r History) {
	var shared []incident.Span
	var reads sync.WaitGroup
	if src.Store != nil {
		reads.Go(func() {
			keys, err := src.Store.List(ctx, Prefix)
			shared, r.ListErr = spansIn(keys, time.Time{}), err
		})
	}
	if m != "" {
		r.OwnErr = m.readLocal(ctx, src, &r)
	}
	reads.Wait()
	cluster := src.Cluster.ID
	if src.hasMember() {
		cluster = src.Disk.ClusterID
	}
	r.Spans = slices.DeleteFunc(append(r.Spans, shared...), func(s incident.Span) bool { return s.Cluster != cluster })
	return r
}

func (m Dir) readLocal(ctx context.Context, src Source, r *History) error {
	s, err := m.state()
	if err != nil {
		return err
	}
	if src.hasMember() && s.Last.Member == src.Disk.MemberID {
		r.Since, r.Last = s.Since, s.Last.Time
		if s.Open != nil {
			r.Last = s.Open.To
		}
		r.Spans = slices.Concat(s.Quiet, s.Unsent)
		if span, _ := s.advance(ctx, src); span.IsEventful() || s.Last.Etcd != nil {
			r.Spans = append(r.Spans, span)
		}
	}
	stored, err := m.readSpans()
	r.Spans = append(r.Spans, stored...)
	return err
}
