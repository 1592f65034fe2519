package healthlog

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
)

// Recollection is what this host and the list in the cluster remember.
type Recollection struct {
	// Spans are in no order, and may have duplicates: see incident.Input.
	Spans []incident.Span
	// Since and Last are the times of this host's first and last reading. They are zero without any.
	Since, Last time.Time
	// OwnErr says why this host's memory could not be read, and ListErr why the list could not. Without a
	// quorum the list is not asked for.
	OwnErr, ListErr error
}

// Recall returns what is remembered, with what has happened to this host's member since its last reading.
// It changes nothing.
func (m Memory) Recall(ctx context.Context, src Source) (r Recollection) {
	var shared []incident.Span
	var asking sync.WaitGroup
	if src.Store != nil {
		asking.Go(func() {
			keys, err := src.Store.List(ctx, Prefix)
			shared, r.ListErr = spansIn(keys, time.Time{}), err
		})
	}
	if m != "" {
		r.OwnErr = m.recall(ctx, src, &r)
	}
	asking.Wait()
	cluster := src.Cluster.ID
	if src.hasMember() {
		cluster = src.Disk.ClusterID
	}
	r.Spans = slices.DeleteFunc(append(r.Spans, shared...), func(s incident.Span) bool { return s.Cluster != cluster })
	return r
}

func (m Memory) recall(ctx context.Context, src Source, r *Recollection) error {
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
		if span, _ := s.advance(ctx, src); span.Eventful() || s.Last.Etcd != nil {
			r.Spans = append(r.Spans, span)
		}
	}
	kept, err := m.kept()
	r.Spans = append(r.Spans, kept...)
	return err
}
