package healthlog

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
)

// Prefix begins the key of each span in the cluster. Its beginning in milliseconds and its member follow.
// Spans are not signed, so they are for display only.
const Prefix = "_elastic-etcd/incidents/"

// The bounds of the list, which any client of etcd may have written.
const (
	maxKeys = 300
	maxSpan = 8 << 10 // bytes; a usual one has 400
)

func keyOf(s incident.Span) string {
	return strings.TrimSuffix(fmt.Sprintf("%s%d-%s-%s", Prefix, s.From.UnixMilli(), s.Member, s.Did), "-")
}

func parseSpan(value []byte) (s incident.Span, valid bool) {
	if len(value) > maxSpan || json.Unmarshal(value, &s) != nil {
		return s, false
	}
	s.Name, s.Failure = shortened(s.Name), shortened(s.Failure)
	for i := range s.Lost {
		s.Lost[i].Name = shortened(s.Lost[i].Name)
	}
	for _, members := range [][]incident.Member{s.Left, s.Joined} {
		for i := range members {
			members[i].Name = shortened(members[i].Name)
		}
	}
	for i := range s.Journal {
		s.Journal[i].Text = shortened(s.Journal[i].Text)
	}
	return s, s.Member != 0 && !s.From.IsZero() && s.Length() >= 0
}

// spansIn returns the spans that began since a time. It does not parse the others.
func spansIn(keys []etcdapi.Key, since time.Time) (spans []incident.Span) {
	for _, k := range keys {
		began, _, _ := strings.Cut(strings.TrimPrefix(k.Name, Prefix), "-")
		if ms, err := strconv.ParseInt(began, 10, 64); err != nil || ms < since.UnixMilli() {
			continue
		}
		if span, valid := parseSpan(k.Value); valid {
			spans = append(spans, span)
		}
	}
	return spans
}

// share writes the unsent spans into the cluster. It adds the quiet ones for whose time another host has
// reported trouble: that this member felt nothing is evidence, too. An idle run costs one read.
func (s *state) share(ctx context.Context, store etcdapi.Store) error {
	keys, err := store.List(ctx, Prefix)
	if err != nil {
		return err
	}
	reported := spansIn(keys, s.Last.Time.Add(-time.Hour))
	s.Quiet = slices.DeleteFunc(s.Quiet, func(quiet incident.Span) bool {
		wanted := slices.ContainsFunc(reported, quiet.BearsOn)
		if wanted {
			s.Unsent = append(s.Unsent, quiet)
		}
		return wanted
	})
	for _, k := range surplus(keys, len(keys)+len(s.Unsent)-maxKeys) {
		if err := store.Delete(ctx, k.Name); err != nil {
			return err
		}
	}
	for len(s.Unsent) > 0 {
		value, _ := json.Marshal(s.Unsent[0]) // it has only times of this clock, strings and numbers
		if err := store.Put(ctx, etcdapi.Key{Name: keyOf(s.Unsent[0]), Value: value}); err != nil {
			return err
		}
		s.Unsent = s.Unsent[1:]
	}
	return nil
}

// surplus returns the n keys that go first: the oldest. But a host that is slow all day must not push out
// last night's election, so lesser spans go before all others once they have half of the list.
func surplus(keys []etcdapi.Key, n int) []etcdapi.Key {
	if n <= 0 {
		return nil
	}
	keys = slices.SortedFunc(slices.Values(keys), func(a, b etcdapi.Key) int { return cmp.Compare(a.Revision, b.Revision) })
	lesser := slices.DeleteFunc(slices.Clone(keys), func(k etcdapi.Key) bool {
		span, valid := parseSpan(k.Value)
		return valid && (span.Grave() || !span.Eventful())
	})
	first := lesser[:max(len(lesser)-maxKeys/2, 0)]
	rest := slices.DeleteFunc(keys, func(k etcdapi.Key) bool {
		return slices.ContainsFunc(first, func(f etcdapi.Key) bool { return f.Name == k.Name })
	})
	all := slices.Concat(first, rest)
	return all[:min(n, len(all))]
}
