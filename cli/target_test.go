package cli

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestPeerURLsOfUnit: peer URLs that the unit sets count, even etcd's default.
func TestPeerURLsOfUnit(t *testing.T) {
	for value, want := range map[string]bool{"": false, "http://10.0.0.1:2380": true, defaultPeerURL: true} {
		unit := generator.Unit{Environment: map[string]string{"ETCD_INITIAL_ADVERTISE_PEER_URLS": value}}
		o, err := (&target{unit: unit}).complete(options{PeerURLs: defaultPeerURL})
		if err != nil || o.Given != (givenFlags{PeerURLs: want}) || o.PeerURLs != cmp.Or(value, defaultPeerURL) {
			t.Errorf("%q: %q, given %+v, %v", value, o.PeerURLs, o.Given, err)
		}
	}
}

// TestBadConfigurationIsNotReloaded: a mistake in the configuration since the last reload
// would replace the wiring of a unit that is starting.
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
		u := &target{
			unit: generator.Unit{Name: "etcd.service", DropIns: c.dropIns}, hostRoot: root, gates: c.gates, reload: true,
			dropIn: filepath.Join(root, "99.conf"),
		}
		config := joiner.EtcdConfig{Name: "n1"}
		if err := u.deliverable(config); (err == nil) != c.good {
			t.Errorf("%s, before a change of the cluster: %v", name, err)
		}
		if c.good { // there is no systemd to reload
			continue
		}
		var f *exit.Error
		if err := u.write(t.Context(), config, t.Logf); !errors.As(err, &f) || f.Code != joiner.ExitNeedsHuman || !strings.Contains(err.Error(), confFile+":1") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestStartsEtcd: a unit that starts a container, or an administrator at a terminal, may find
// an etcd that runs.
func TestStartsEtcd(t *testing.T) {
	for name, c := range map[string]struct {
		target target
		want   bool
	}{
		"etcd":          {target{gates: true, unit: generator.Unit{Deciding: true, Command: []string{"/usr/bin/etcd"}}}, true},
		"a shell":       {target{gates: true, unit: generator.Unit{Deciding: true, Command: []string{"/bin/bash", "-c", "GOMAXPROCS=$(nproc) /usr/bin/etcd"}}}, true},
		"a container":   {target{gates: true, unit: generator.Unit{Deciding: true, Command: []string{"/usr/bin/podman", "run", "--replace", "quay.io/coreos/etcd"}}}, false},
		"at a terminal": {target{gates: true, unit: generator.Unit{Command: []string{"/usr/bin/etcd"}}}, false},
		"without gate":  {target{unit: generator.Unit{Deciding: true, Command: []string{"/usr/bin/etcd"}}}, false},
	} {
		if got := c.target.startsEtcd(); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// TestNameNow replaces only a name that a host has before it gets its own.
func TestNameNow(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"localhost": host, "localhost.localdomain": host, "n1": "n1", "n 1": "n 1", "": ""} {
		if got := nameNow(name); got != want {
			t.Errorf("%q becomes %q, want %q", name, got, want)
		}
	}
}
