package hookunits

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
)

func TestScope(t *testing.T) {
	for name, c := range map[string]struct {
		facts Facts
		want  hookstate.Scope
	}{
		"a new host":         {Facts{HasSecret: true}, hookstate.All},
		"its second start":   {Facts{HasSecret: true, HasStarted: true, RecordedScope: hookstate.All}, hookstate.All},
		"adopt without all":  {Facts{HasSecret: true, IsAdopted: true, RecordedScope: hookstate.All}, hookstate.All},
		"an upgraded member": {Facts{HasSecret: true, HasStarted: true}, hookstate.Renewal},
		"an adopted one":     {Facts{HasSecret: true, HasStarted: true, IsAdopted: true}, hookstate.Enabled},
		"no secret":          {Facts{}, ""},
		"a second unit":      {Facts{HasSecret: true, TimersServeOtherUnit: true}, ""},
	} {
		if got := ScopeOf(c.facts); got != c.want {
			t.Errorf("%s has the scope %q, want %q", name, got, c.want)
		}
	}
}

func TestInstallFollowsTheFlags(t *testing.T) {
	root := t.TempDir()
	for _, start := range []struct {
		flags, binary string
		reloads       bool
		timers        []string
	}{
		{"--name=a", "/opt/a", true, []string{maintainTimer, snapshotTimer}},
		{"--name=a", "/opt/a", false, []string{maintainTimer, snapshotTimer}},
		{"--name=a", "/opt/b", true, []string{maintainTimer, snapshotTimer}},
		{"--daily-snapshot=no --metrics-dir=/m", "/opt/b", true, []string{maintainTimer, metricsTimer}},
	} {
		flags := conffile.ParseHookFlags(strings.Fields(start.flags))
		conf := conffile.Host{Root: root}.InHook(conffile.HookStart{Unit: "db.service", Flags: flags})
		in, err := Install(conf, generator.Unit{}, hookstate.All, start.binary)
		if err != nil {
			t.Fatal(err)
		}

		if in.NeedsReload != start.reloads {
			t.Errorf("%+v needs a reload: %t", start, in.NeedsReload)
		}
		if links, _ := fs.Glob(os.DirFS(filepath.Join(root, wantsDir)), "*"); !slices.Equal(links, start.timers) {
			t.Errorf("%+v enables %s", start, links)
		}
	}
}
