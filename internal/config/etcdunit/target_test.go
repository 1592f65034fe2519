package etcdunit

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestBadConfigurationIsNotReloaded: if the configuration has become invalid since the last reload, systemd must not be
// reloaded, because that would replace the generated drop-in of a unit that is starting.
func TestBadConfigurationIsNotReloaded(t *testing.T) {
	generated := []string{"/run/systemd/generator/etcd.service.d/10-elastic-etcd.conf"}
	for name, c := range map[string]struct {
		config  string
		dropIns []string
		gates   bool
		good    bool
	}{
		"a mistake":             {"GOMAXPROCS=4\n", generated, true, false},
		"no mistake":            {"ETCD_NAME=n1\n", generated, true, true},
		"a wiring of one's own": {"GOMAXPROCS=4\n", []string{"/etc/systemd/system/etcd.service.d/10-elastic-etcd.conf"}, true, true},
		"at a terminal":         {"GOMAXPROCS=4\n", generated, false, true},
	} {
		root := configuredHost(t, map[string]string{confFile: c.config, "proc/cmdline": "ro\n"})
		u := &Target{
			Unit: generator.Unit{Name: "etcd.service", DropIns: c.dropIns}, HostRoot: root, IsGate: c.gates, reload: true,
			DropIn: filepath.Join(root, "99.conf"),
		}
		u.use(u.Unit)
		config := joiner.EtcdConfig{Name: "n1"}
		if err := u.Next().CheckDeliverable(config); (err == nil) != c.good {
			t.Errorf("%s, before a change of the cluster: %v", name, err)
		}
		if c.good { // there is no systemd to reload
			continue
		}
		var f *exit.Error
		if err := u.Next().Write(t.Context(), config, t.Logf); !errors.As(err, &f) || f.Code != joiner.ExitNeedsHuman || !strings.Contains(err.Error(), confFile+":1") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestStartsEtcd: etcd may already be running if the unit starts a container, or if an administrator runs the command
// at a terminal.
func TestStartsEtcd(t *testing.T) {
	for name, c := range map[string]struct {
		target Target
		want   bool
	}{
		"etcd":          {Target{IsGate: true, Unit: generator.Unit{Deciding: true, Command: []string{"/usr/bin/etcd"}}}, true},
		"a shell":       {Target{IsGate: true, Unit: generator.Unit{Deciding: true, Command: []string{"/bin/bash", "-c", "GOMAXPROCS=$(nproc) /usr/bin/etcd"}}}, true},
		"a container":   {Target{IsGate: true, Unit: generator.Unit{Deciding: true, Command: []string{"/usr/bin/podman", "run", "--replace", "quay.io/coreos/etcd"}}}, false},
		"at a terminal": {Target{IsGate: true, Unit: generator.Unit{Command: []string{"/usr/bin/etcd"}}}, false},
		"without gate":  {Target{Unit: generator.Unit{Deciding: true, Command: []string{"/usr/bin/etcd"}}}, false},
	} {
		if got := c.target.StartsEtcd(); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// TestCheckSecondUnit: an enabled etcd.service in addition to the configured unit would bootstrap a cluster of its own.
func TestCheckSecondUnit(t *testing.T) {
	enabled := generator.Unit{Name: "etcd.service", Loaded: true, Enabled: true}
	wired, disabled := enabled, enabled
	wired.Wired, disabled.Enabled = true, false
	for name, c := range map[string]struct {
		unit generator.Unit
		want int
	}{"enabled": {enabled, 1}, "another name of the unit": {wired, 0}, "disabled": {disabled, 0}, "not installed": {generator.Unit{Enabled: true}, 0}} {
		found := checkSecondUnit(c.unit, "etcd2.service")
		if len(found) != c.want || c.want == 1 && (conffile.IsMistake(found[0]) || !strings.Contains(found[0].Text, "systemctl disable --now etcd.service")) {
			t.Errorf("%s: %v", name, found)
		}
	}
}

const confFile = "etc/elastic-etcd/elastic-etcd.conf"

// configuredHost returns a root directory with a configuration. $DIR is the root itself.
func configuredHost(t *testing.T, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for path, text := range files {
		path = filepath.Join(root, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "$DIR", root)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return root
}
