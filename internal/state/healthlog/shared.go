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

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Prefix is the key prefix of the shared history in etcd. Each span has a key, in which its start time in milliseconds
// and its member ID follow the prefix. Spans are not signed, so they must only be displayed, and never be used for
// decisions.
var Prefix = records.Incidents.Name

// The limits of the shared history. Readers cannot rely on its content, because any etcd client may have written it.
const (
	maxKeys = 300
	maxSpan = 8 << 10 // in bytes; a typical span has 400
)

func keyOf(s incident.Span) string {
	return strings.TrimSuffix(fmt.Sprintf("%s%d-%s-%s", Prefix, s.From.UnixMilli(), s.Member, s.Action), "-")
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

// spansIn returns the spans that began at or after since. It skips the others without parsing them.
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

// upload writes the spans that this host has not yet published to the shared history. Quiet spans are usually kept
// locally. They are uploaded too if another host reported a problem in the same interval, because they show that this
// member was not affected. If there is nothing to upload, upload makes one read request and no write.
func (s *state) upload(ctx context.Context, store etcdapi.Store) error {
	keys, err := store.List(ctx, Prefix)
	if err != nil {
		return err
	}

	reported := spansIn(keys, s.Last.Time.Add(-time.Hour))
	s.Quiet = slices.DeleteFunc(s.Quiet, func(quiet incident.Span) bool {
		wanted := slices.ContainsFunc(reported, quiet.IsEvidenceFor)
		if wanted {
			s.Unsent = append(s.Unsent, quiet)
		}
		return wanted
	})

	for _, k := range keysToDelete(keys, len(keys)+len(s.Unsent)-maxKeys) {
		if err := store.Delete(ctx, k.Name); err != nil {
			return err
		}
	}

	for len(s.Unsent) > 0 {
		value, _ := json.Marshal(s.Unsent[0]) // cannot fail for strings, numbers, and times from this host's clock
		if err := store.Put(ctx, etcdapi.Key{Name: keyOf(s.Unsent[0]), Value: value}); err != nil {
			return err
		}
		s.Unsent = s.Unsent[1:]
	}

	return nil
}

// keysToDelete returns the n keys to delete in order to make room, which are normally the oldest. But a host that is
// slow all day must not push last night's election out of the history. So once minor events fill more than half of the
// history, their excess is deleted first.
func keysToDelete(keys []etcdapi.Key, n int) []etcdapi.Key {
	if n <= 0 {
		return nil
	}

	keys = slices.SortedFunc(slices.Values(keys), func(a, b etcdapi.Key) int { return cmp.Compare(a.Revision, b.Revision) })
	minor := filter.Drop(keys, func(k etcdapi.Key) bool {
		span, valid := parseSpan(k.Value)
		isMinor := span.IsEventful() && !span.IsSevere()
		return valid && !isMinor
	})

	first := minor[:max(len(minor)-maxKeys/2, 0)]
	rest := slices.DeleteFunc(keys, func(k etcdapi.Key) bool {
		return slices.ContainsFunc(first, func(f etcdapi.Key) bool { return f.Name == k.Name })
	})

	all := slices.Concat(first, rest)
	return all[:min(n, len(all))]
}
