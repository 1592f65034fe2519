package healthlog

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

// list is a fake etcd that holds the shared history.
type list struct {
	etcdapi.Store
	keys   map[string]etcdapi.Key
	writes int64
	refuse error
}

func (l *list) List(context.Context, string) ([]etcdapi.Key, error) {
	return slices.Collect(maps.Values(l.keys)), nil
}

func (l *list) Put(_ context.Context, k etcdapi.Key) error {
	if l.refuse == nil {
		l.writes++
		k.Revision = l.writes
		l.keys[k.Name] = k
	}
	return l.refuse
}

func (l *list) Delete(_ context.Context, name string) error {
	delete(l.keys, name)
	return nil
}

// host has a member whose counters a test sets.
type host struct {
	*testing.T
	Dir
	Source
	etcd etcdapi.HealthSample
}

func newHost(t *testing.T, id joiner.ID, l *list) *host {
	h := &host{T: t, Dir: Dir(t.TempDir()), etcd: etcdapi.HealthSample{HasLeader: true, WALSyncs: syncs()}}
	h.Source = Source{
		Disk: joiner.Disk{ClusterID: 0xc1, MemberID: id, Running: true}, Policy: joiner.Policy{DataDir: t.TempDir()}, Store: l,
		HealthSample: func(context.Context, joiner.Member) (etcdapi.HealthSample, error) { return h.etcd, nil },
	}
	h.record()
	return h
}

func (h *host) record() {
	h.Helper()
	if _, err := h.Record(h.Context(), h.Source); err != nil {
		h.Fatal(err)
	}
	// A span is identified by the millisecond in which it starts, so the next sample needs a later one.
	now := func() time.Time { return time.Now().Round(time.Millisecond) }
	for sampled := now(); now().Equal(sampled); {
		runtime.Gosched()
	}
}

func TestOnlyEventsAreShared(t *testing.T) {
	l := &list{keys: map[string]etcdapi.Key{}}
	slow, other := newHost(t, 1, l), newHost(t, 2, l)
	for range 3 {
		slow.record()
		other.record()
	}

	if l.writes != 0 {
		t.Fatalf("idle runs have written %d keys", l.writes)
	}

	slow.etcd.WALSyncs, l.refuse = syncs(12), errors.New("no quorum")
	slow.record()
	if found := incident.Analyze(incident.Input{Spans: slow.Read(t.Context(), slow.Source).Spans}).Incidents; len(found) != 1 {
		t.Errorf("without a quorum, its own host has recorded %+v", found)
	}

	l.refuse = nil
	slow.record()
	other.record()
	writes := l.writes
	shared := map[joiner.ID]bool{}
	for _, span := range spansIn(slices.Collect(maps.Values(l.keys)), time.Time{}) {
		shared[span.Member] = true
	}

	if len(shared) != 2 {
		t.Errorf("want the stall, and a quiet span of the other member: %v", l.keys)
	}

	slow.record()
	other.record()
	if l.writes != writes {
		t.Errorf("afterwards, idle runs have written %d keys", l.writes-writes)
	}
}

func TestSlowHostKeepsTheListBounded(t *testing.T) {
	l := &list{keys: map[string]etcdapi.Key{}}
	s := state{Unsent: []incident.Span{{Member: 1, From: noon, To: noon, Exit: &incident.Exit{}}}}
	grave := keyOf(s.Unsent[0])
	for minute := range maxKeys + 20 {
		at := noon.Add(time.Duration(minute) * time.Minute)
		slow := incident.Counts{Syncs: incident.Syncs{Count: 1, Total: seconds(2), Longest: seconds(2)}}
		s.Unsent = append(s.Unsent, incident.Span{Member: 2, From: at, To: at, Counts: slow})
		s.Last.Time = at
		if err := s.upload(t.Context(), l); err != nil {
			t.Fatal(err)
		}
	}

	if _, kept := l.keys[grave]; len(l.keys) != maxKeys || !kept {
		t.Errorf("%d keys; the exit of a member is among them: %t", len(l.keys), kept)
	}
}

func TestMonthOfTroubleIsBounded(t *testing.T) {
	m := Dir(t.TempDir())
	span := incident.Span{Member: 1, Journal: slices.Repeat([]incident.Line{{Text: strings.Repeat("x", maxText)}}, 30)}
	for minute := range 2000 {
		span.From = noon.Add(time.Duration(minute) * time.Minute)
		span.To = span.From
		if err := m.appendSpan(span); err != nil {
			t.Fatal(err)
		}
	}

	files, _ := os.ReadDir(string(m))
	var size int64
	for _, f := range files {
		info, _ := f.Info()
		size += info.Size()
	}

	kept, err := m.readSpans()
	if err != nil || size > 2*maxFile || len(kept) == 2000 || !kept[len(kept)-1].From.Equal(span.From) {
		t.Errorf("%d bytes have %d spans: %v", size, len(kept), err)
	}
}

func TestDamagedHistory(t *testing.T) {
	h := newHost(t, 1, &list{keys: map[string]etcdapi.Key{}})
	for _, name := range []string{stateFile, spansFile} {
		if err := os.WriteFile(h.file(name), []byte("{\"member\":\"1\",\x00\x00"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	h.record()
	h.etcd.WALSyncs = syncs(12)
	h.record()
	if kept, err := h.readSpans(); err != nil || len(kept) != 1 {
		t.Errorf("kept %+v: %v", kept, err)
	}
}

// testdata/format-1 is the history of a real member that was killed. It is never rewritten.
func TestFormat1(t *testing.T) {
	m := Dir("testdata/format-1")
	s, err := m.state()
	if err != nil || s.Last.Member == 0 || s.Last.Etcd.WALSyncs.Count == 0 || s.Last.Kernel.Process == "" || len(s.Last.Spares) != 1 {
		t.Errorf("the state is %+v: %v", s, err)
	}
	kept, err := m.readSpans()
	if found := incident.Analyze(incident.Input{Spans: kept}).Incidents; err != nil || len(found) != 1 || found[0].Cause != incident.Killed {
		t.Errorf("the analysis finds %+v: %v", found, err)
	}
}

// testdata/format-2 has the optional fields from which outages are derived. It is never rewritten. Its first two
// spans are from a real cluster in which two members were stopped. Those of an overload and a closed port are made up.
func TestFormat2(t *testing.T) {
	m := Dir("testdata/format-2")
	s, err := m.state()
	if err != nil {
		t.Fatal(err)
	}

	wantAllRead(t, m.file(stateFile), []state{s})
	kept, err := m.readSpans()
	if err != nil {
		t.Fatal(err)
	}

	wantAllRead(t, m.file(spansFile), kept)
	outages := incident.Analyze(incident.Input{Spans: kept[:2], Now: kept[2].From}).Outages
	if len(outages) != 1 || outages[0].AtLeast < 14*time.Second || outages[0].AtMost > 20*time.Second {
		t.Errorf("want an outage of about 17s: %+v", outages)
	}
}

// wantAllRead fails if a field in the file is missing from the values that were read from it.
func wantAllRead[T any](t *testing.T, file string, read []T) {
	t.Helper()
	content, err := os.ReadFile(file)
	lines := strings.Split(strings.TrimSpace(string(content)), "\n")
	if err != nil || len(lines) != len(read) {
		t.Fatalf("%s: read %d of %d lines: %v", file, len(read), len(lines), err)
	}

	for i, line := range lines {
		var stored, got any
		again, err := json.Marshal(read[i])
		if err := errors.Join(err, json.Unmarshal([]byte(line), &stored), json.Unmarshal(again, &got)); err != nil {
			t.Fatal(err)
		}
		if !includes(got, stored) {
			t.Errorf("%s has\n%s\nwhich was read as\n%s", file, line, again)
		}
	}
}

// includes compares JSON values. It allows further keys in got, which later releases may add.
func includes(got, stored any) bool {
	switch stored := stored.(type) {
	case map[string]any:
		object, _ := got.(map[string]any)
		for key, value := range stored {
			if !includes(object[key], value) {
				return false
			}
		}
		return true
	case []any:
		array, _ := got.([]any)
		return slices.EqualFunc(array, stored, includes)
	}

	return got == stored
}
