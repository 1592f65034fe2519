package risk

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/rules/ring"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestRisksOfTheWindow(t *testing.T) {
	weekAgo, hourAgo := noon.Add(-7*day), noon.Add(-time.Hour)
	whole, lossy := ring.Window{From: weekAgo}, ring.Window{From: weekAgo, LastGap: hourAgo, LastLoss: hourAgo}
	for name, c := range map[string]struct {
		windows []ring.Window
		want    string
	}{
		"a week":                 {[]ring.Window{whole}, ""},
		"a new host":             {[]ring.Window{whole, {From: hourAgo}}, ""},
		"a large database":       {[]ring.Window{{From: noon.Add(-2 * day), Shrunk: true}}, "restore-window-shrunk advice"},
		"an hour is left":        {[]ring.Window{whole, {From: hourAgo, Shrunk: true}}, "restore-window-shrunk soon"},
		"a pause":                {[]ring.Window{{From: weekAgo, LastGap: hourAgo}}, "restore-window-gaps advice"},
		"lost revisions":         {[]ring.Window{lossy, {From: noon}}, "restore-window-gaps soon"},
		"another host covers it": {[]ring.Window{lossy, whole}, ""},
	} {
		b := catalog.BackupFacts{Now: noon, Hosts: map[joiner.ID]catalog.BackupReport{}}
		for i, w := range c.windows {
			b.Hosts[joiner.ID(i+1)] = catalog.BackupReport{Kind: catalog.ToDirectory, Frequent: catalog.FrequentState{Window: w}}
		}
		got := format.Join(OfBackupsAndSettings(healthy(3).Status, b, SettingsFacts{}), ", ", func(r Risk) string { return fmt.Sprint(r.Code, " ", r.Urgency) })
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestUnreadableBucketStopsTheFrequentSnapshots(t *testing.T) {
	b := catalog.BackupFacts{Now: noon, Hosts: map[joiner.ID]catalog.BackupReport{1: {Kind: catalog.ToBucket, Error: "HTTP 404"}}}
	if got := fmt.Sprint(OfBackupsAndSettings(healthy(3).Status, b, SettingsFacts{})); !strings.Contains(got, "saves no frequent snapshots") {
		t.Errorf("got %s", got)
	}
}
