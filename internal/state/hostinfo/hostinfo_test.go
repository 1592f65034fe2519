package hostinfo

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
)

// The first seven are samples of the stored format, and are never rewritten.
func TestParse(t *testing.T) {
	for value, want := range map[string]*Info{
		`{"version":"v1.0.0","orders":1,"restart":["the binary has changed"],"size":3}`: {"v1.0.0", 1, 0, false, []string{"the binary has changed"}, 3, "", snapcatalog.BackupReport{}, Host{}},
		`{"version":"v1.1.0","orders":1,"restart":[],"heartbeat_ms":100,"election_ms":1000,"declines_auth":true,"shares_disk":true,` +
			`"disk_nearly_full":true,"snapshots":"overdue","last_snapshot":"2026-03-01T02:00:00Z"}`: {"v1.1.0", 1, 0, false, []string{}, 0,
			"", snapcatalog.BackupReport{}, Host{100, 1000, true, false, true, true, SnapshotOverdue, time.Date(2026, 3, 1, 2, 0, 0, 0, time.UTC), "", "", 0, false, false, 0}},
		`{"version":"v1.6.0","too_many_archives":true,"wal_files":7}`:                        {Version: "v1.6.0", Host: Host{TooManyArchives: true, WALFiles: 7}},
		`{"version":"v1.4.0","balancer":"lb.example"}`:                                       {Version: "v1.4.0", BalancerName: "lb.example"},
		`{"version":"v1.5.0","never_compacts":true}`:                                         {Version: "v1.5.0", Host: Host{NeverCompacts: true}},
		`{"version":"v1.3.0","left_archives":4,"archives_fill_disk":true}`:                   {Version: "v1.3.0", Host: Host{LeftArchives: 4, ArchivesFillDisk: true}},
		`{"version":"v1.2.0","orders":1,"restart":null,"dependents":"a.service, b.service"}`: {Version: "v1.2.0", RolloutProtocol: 1, Host: Host{Dependents: "a.service, b.service"}},
		`{"version":"v1.2.0","orders":1,"restart":null,"dropped_secret":"0123abcd"}`:         {Version: "v1.2.0", RolloutProtocol: 1, Host: Host{DroppedSecret: "0123abcd"}},
		`{"version":"v1.0.0","orders":1,"restart":null}`:                                     {Version: "v1.0.0", RolloutProtocol: 1},
		`{"restart":[],"later":true}`:                                                        {Restart: []string{}},
		`{"restart":"yes"}`:                                                                  nil,
		``:                                                                                   nil,
		`{"version":"` + strings.Repeat("x", maxValue) + `"}`:                                nil,
	} {
		note, valid := Parse([]byte(value))
		if valid != (want != nil) || (valid && !reflect.DeepEqual(note, *want)) {
			t.Errorf("%.80s: %#v, valid %t", value, note, valid)
		}
	}
}

// Host info that changed between being written and being read would be written again every minute.
func TestLongInfoIsStable(t *testing.T) {
	value := Info{Restart: slices.Repeat([]string{strings.Repeat("ä", maxValue)}, 100)}.Value()
	note, valid := Parse(value)
	if !valid || len(note.Restart) != maxReasons || string(note.Value()) != string(value) {
		t.Errorf("%s is read as %v", value, note)
	}
}
