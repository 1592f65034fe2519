package start

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

// registrations is a discovery service that keeps what it gets.
type registrations struct {
	discovery.Source
	values []string
}

func (r *registrations) Register(_ context.Context, e joiner.Entry) error {
	r.values = append(r.values, e.Value)
	return nil
}

// TestRecord: if the bootstrap record is found to be spent, a start saves that to disk. It registers the member only if
// the plan says so.
func TestRecord(t *testing.T) {
	w, token := hosttest.New(t, 1), &registrations{}
	w.Parts.Sources.Bootstrapping = token
	st, dataDir := New(w.Host, nil), w.Next.Policy.DataDir
	entry := joiner.Entry{Key: "4", Value: "n4=http://10.0.0.4:2380"}
	if err := st.Do(t.Context(), joiner.Plan{Step: joiner.StepRecord, Entry: &entry}); err != nil {
		t.Fatal(err)
	}

	d, err := datadir.Read(dataDir, "")
	if err != nil || d.Record == nil {
		t.Fatalf("%+v, %v", d, err)
	}
	d.Record.Spent = true // as after the loss of the WAL and the database

	o := joiner.Observation{Disk: d}
	st.Record(t.Context(), Decision{Plan: joiner.Plan{Step: joiner.StepEmit, Entry: &entry}, Observation: o})
	st.Record(t.Context(), Decision{Plan: joiner.Plan{Step: joiner.StepEmit}, Observation: o})
	if d, err := datadir.Read(dataDir, ""); err != nil || !d.Record.Spent {
		t.Errorf("%+v, %v", d.Record, err)
	}
	if !slices.Equal(token.values, []string{entry.Value}) {
		t.Errorf("sent %q", token.values)
	}
}

func TestStartOnDataRecordsThePast(t *testing.T) {
	started := []joiner.Member{{ID: 1, ClientURLs: []string{"http://10.0.0.1:2379"}}}
	for name, c := range map[string]struct {
		disk joiner.Disk
		want bool
	}{
		"no data":      {},
		"never formed": {disk: joiner.Disk{Members: []joiner.Member{{ID: 1}}}},
		"has served":   {disk: joiner.Disk{Members: started}, want: true},
		"restored":     {disk: joiner.Disk{Restored: true}, want: true},
	} {
		s := settings.Settings{Policy: joiner.Policy{WhenEmpty: true, DataDir: "moved"}, HistoryDir: t.TempDir()}
		if err := recordPast(s, c.disk); err != nil {
			t.Fatal(err)
		}
		if got := s.PeersFile().Exists(); got != c.want {
			t.Errorf("%s: the membership is recorded: %t, want %t", name, got, c.want)
		}
	}
}

// A listed host that loses its data directory has a past only if its etcd was allowed to start. If the file beside the
// directory cannot be written, the start goes on with a warning.
func TestInitialMemberOfListOutlivesItsDataDirectory(t *testing.T) {
	for name, c := range map[string]struct{ starts, isBlocked, wantPast, wantWarning bool }{
		"it has only recorded a token": {},
		"its etcd starts":              {starts: true, wantPast: true},
		"the file cannot be written":   {starts: true, isBlocked: true, wantWarning: true},
	} {
		w := hosttest.New(t, 1)
		st, dataDir := New(w.Host, nil), w.Next.Policy.DataDir
		if c.isBlocked {
			if err := os.MkdirAll(filepath.Join(datadir.InitialMemberFiles(dataDir)[1], "in the way"), 0o700); err != nil {
				t.Fatal(err)
			}
		}

		record := joiner.Plan{Step: joiner.StepRecord, Entry: &joiner.Entry{Key: "4"}, ClusterToken: joiner.SampleToken}
		if err := st.Do(t.Context(), record); err != nil {
			t.Fatal(err)
		}
		if d, _ := datadir.Read(dataDir, ""); c.starts {
			o := joiner.Observation{Disk: d, Discovery: joiner.Discovery{Kind: joiner.KindStatic}}
			st.Record(t.Context(), Decision{Plan: joiner.Plan{Step: joiner.StepEmit}, Observation: o})
		}

		if err := os.RemoveAll(dataDir); err != nil {
			t.Fatal(err)
		}
		d, err := datadir.Read(dataDir, "")
		if got := (joiner.Observation{Disk: d}).HasPast(); err != nil || got != c.wantPast {
			t.Errorf("%s: has a past = %t (%v), want %t", name, got, err, c.wantPast)
		}
		if got := strings.Contains(w.Log.String(), "if the data directory is lost"); got != c.wantWarning {
			t.Errorf("%s: warns = %t, want %t: %s", name, got, c.wantWarning, &w.Log)
		}
	}
}
