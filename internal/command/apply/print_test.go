package apply

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestOnlyUnitsOfEtcdRecordAPrintedStart(t *testing.T) {
	units := map[string]bool{"elastic-etcd.service": true, "etcd.service": true, "runner.service": false, "": false}
	for unit, want := range units {
		s := settings.Settings{HistoryDir: t.TempDir(), Policy: joiner.Policy{DataDir: t.TempDir()}}
		if err := LastPrintedStart(s, unit).Save(true); err != nil {
			t.Fatal(err)
		}

		s.Policy.DataDir = t.TempDir()
		if got := LastPrintedStart(s, unit).Moved; (got != nil) != want {
			t.Errorf("in unit %q, Moved = %+v, want a refusal: %t", unit, got, want)
		}
	}
}
