package start

import (
	"context"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/discovery"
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
	w.Parts.Sources.Founding = token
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
