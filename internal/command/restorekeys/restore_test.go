package restorekeys

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// site is a running cluster, and the directory of its snapshots.
type site struct {
	*fakekv.Server
	t   *testing.T
	dir string
}

func newSite(t *testing.T) site {
	s := site{fakekv.Start(t), t, t.TempDir()}
	s.Write(snapcatalog.TimelineKey + "=" + string(snapcatalog.Timeline{ID: "000000000000000a", Cluster: fakekv.ClusterID}.Value()))
	return s
}

// restoreAt selects all keys that begin with a slash.
func (s site) restoreAt(revision int64) *Restore {
	log := &logrus.Logger{}
	saved, _ := OpenSnapshots(snapshots.Finder{Log: log}, snapshots.OwnPlace(backup.Config{Dir: s.dir})) // only a bucket can fail

	return &Restore{
		Keys:      keyhistory.Spans{{Key: "/", IsPrefix: true}},
		Query:     snapcatalog.Query{At: snapcatalog.Moment{Revision: revision}, Now: time.Now()},
		Snapshots: saved,
		Consent:   func(context.Context, output.Result, string) error { return nil },
		Grant:     func(context.Context, time.Duration) (int64, error) { return 0, nil },
		Sleep:     func(context.Context, time.Duration) bool { return true },
		Etcd:      s.Client(),
		Stderr:    io.Discard,
		Log:       log,
	}
}

func (s site) undoOf(report *Report) *Restore {
	s.t.Helper()
	r := s.restoreAt(0)
	if _, err := fmt.Sscanf(report.Undo, "--undo=%d\n", &r.Undo); err != nil {
		s.t.Fatalf("%q: %v", report.Undo, err)
	}
	return r
}

func (s site) want(r *Restore, code int, state string) *Report {
	s.t.Helper()
	report, err := r.Run(s.t.Context())
	if exit.Code(err) != code || s.State() != state {
		s.t.Fatalf("got %v and %q, want the status %d and %q", err, s.State(), code, state)
	}
	return report
}

func TestSelectionAndUndo(t *testing.T) {
	const broken = "/10=new /3=new"
	for want, choose := range map[string]func(*Restore){
		"/1=old /10=old /2=old /3=new": func(*Restore) {},
		"/1=old /10=old /2=old":        func(r *Restore) { r.Delete = true },
		"/1=old /10=new /2=old /3=new": func(r *Restore) { r.OnlyMissing = true },
		"/1=old /10=new /3=new":        func(r *Restore) { r.Keys = keyhistory.Spans{{Key: "/1"}, {Key: "/typo"}} },
	} {
		s := newSite(t)
		r := s.restoreAt(s.Write("/1=old", "/10=old", "/2=old"))
		s.Write("/")
		s.Write(strings.Fields(broken)...)
		choose(r)
		r.DryRun = true
		s.want(r, 0, broken)
		r.DryRun = false
		r.Yes = true
		report := s.want(r, 0, want)
		if strings.Contains(report.Undo, "--yes") || !strings.Contains(report.Continue, "--yes") {
			t.Errorf("to undo: %s; to continue: %s", report.Undo, report.Continue)
		}
		if strings.Contains(report.Continue, "--only-missing") != r.OnlyMissing {
			t.Errorf("to continue: %s", report.Continue)
		}
		s.Save(s.dir, time.Now())
		s.Compact()
		s.want(s.undoOf(report), 0, broken)
	}
}

func TestEveryPageIsOfTheSameRevision(t *testing.T) {
	s := newSite(t)
	var revision int64
	for i := range 60 {
		revision = s.Write(fmt.Sprintf("/%d=old", i))
	}
	good := s.State()
	s.Write("/")
	s.want(s.restoreAt(revision), 0, good)
}

func TestUndoRefusesOtherValuesThanWereReplaced(t *testing.T) {
	s, twin := newSite(t), newSite(t)
	r := s.restoreAt(s.Write("/a=old"))
	s.Write("/a=new")
	report := s.want(r, 0, "/a=old")
	s.Compact()
	twin.Write("/a=foreign")
	twin.Write("/b=foreign")
	twin.Save(s.dir, time.Now())
	s.want(s.undoOf(report), 78, "/a=old")
}

func TestWritesOfOtherClientsStay(t *testing.T) {
	s := newSite(t)
	good := s.Write("/a=old", "/b=old", "/c=old")
	id := s.Write("/")
	r := s.restoreAt(good)
	r.Consent = func(context.Context, output.Result, string) error { s.Write("/a=unseen"); return nil }
	report := s.want(r, 78, "/a=unseen /b=old /c=old")
	s.Write("/b", "/c=later")
	r = s.restoreAt(good)
	r.Resume = id
	s.want(r, 0, "/a=unseen /c=later")
	s.want(s.undoOf(report), 0, "/a=unseen /c=later")
}

func TestRefusals(t *testing.T) {
	for want, spoil := range map[string]func(*Restore){
		`no key "/" at`:               func(r *Restore) { r.Keys[0].IsPrefix = false },
		"omit it for a prefix":        func(r *Restore) { r.Keys[0].IsPrefix = false },
		`no key with the prefix "/b"`: func(r *Restore) { r.Keys[0].Key = "/b" },
		"has not reached":             func(r *Restore) { r.Query.At.Revision = 99 },
		"nothing to undo":             func(r *Restore) { r.Undo = 2 },
		"is not a restore":            func(r *Restore) { r.Resume = 99 },
		"quota":                       func(r *Restore) { r.Etcd.Cluster.Members = []joiner.Member{{Details: joiner.Details{DBQuota: 1}}} },
	} {
		s := newSite(t)
		r := s.restoreAt(s.Write("/a=old"))
		s.Write("/")
		spoil(r)
		if _, err := r.Run(t.Context()); exit.Code(err) != 78 || !strings.Contains(err.Error(), want) || s.State() != "" {
			t.Errorf("got %v and the keys %q, want %q", err, s.State(), want)
		}
	}
}

func TestValuesAreShownOnlyOnRequest(t *testing.T) {
	s, long := newSite(t), strings.Repeat("x", 5000)
	r := s.restoreAt(s.Write("/binary=\xff\x1b\n", "/empty=", "/long="+long+"old"+long))
	s.Write("/binary", "/empty=secret", "/long="+long+"new"+long)
	r.DryRun = true
	for _, r.ShowValues = range []bool{false, true} {
		report := s.want(r, 0, s.State())
		encoded, _ := json.Marshal(report)
		all := output.TextOf(report) + string(encoded)
		for _, part := range []string{`+ "\xff\x1b\n"`, `- "secret"`, `+ ""`, `- "` + long[:40] + "new", "of 10003",
			`"current":{"value":"secret"},"restored":{"value":""}`, `"restored":{"value_base64":"/xsK"}`, long + "old" + long} {
			if strings.Contains(all, part) != r.ShowValues || len(output.TextOf(report)) > len(long) {
				t.Errorf("with ShowValues=%t, %.60q is wrong in:\n%s", r.ShowValues, part, output.TextOf(report))
			}
		}
	}
}

func TestQuestionAndResultNameTheState(t *testing.T) {
	s := newSite(t)
	good := s.Write("/a=old")
	s.Save(s.dir, time.Now().Add(-(50*time.Hour + time.Minute)))
	run := func(r *Restore, state, want string) *Report {
		t.Helper()
		var question string
		r.Consent = func(_ context.Context, preview output.Result, _ string) error {
			question = output.TextOf(preview)
			return nil
		}

		report := s.want(r, 0, state)
		for _, text := range []string{question, output.TextOf(report)} {
			if !strings.Contains(text, want) || !strings.Contains(text, fmt.Sprint("revision ", report.Revision)) {
				t.Errorf("want %q in: %s", want, text)
			}
		}

		return report
	}

	s.Write("/a=new")
	for range 2 { // from etcd, and then from the snapshot
		report := run(s.restoreAt(good), "/a=old", ", 2 days 2h ago")
		run(s.undoOf(report), "/a=new", "less than 2 days 2h ago")
		s.Compact()
	}
}
