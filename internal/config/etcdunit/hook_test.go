package etcdunit

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
)

// dropInLoader is a systemd whose unit has the drop-ins that were in dir at the last reload.
type dropInLoader struct {
	Manager
	dir     string
	unit    generator.Unit
	reloads int
	version int
}

func (m *dropInLoader) Version() int { return m.version }

func (m *dropInLoader) Reload(context.Context) (err error) {
	m.reloads++
	m.unit.DropIns, err = filepath.Glob(filepath.Join(m.dir, "*.conf"))
	return err
}

func (m *dropInLoader) Unit(context.Context, string) (generator.Unit, error) { return m.unit, nil }

func TestHookReloadsOnlyForAChange(t *testing.T) {
	m := &dropInLoader{dir: t.TempDir(), unit: generator.Unit{Name: "db.service", Loaded: true}}
	target := &Target{Name: m.unit.Name, Unit: m.unit, Manager: m, DropIn: filepath.Join(m.dir, generator.DropInName), reload: true}

	for _, start := range []struct {
		name    string
		hooked  bool
		flag    string
		reloads int
	}{
		{"with the generator", false, "", 0},
		{"the first with a hook", true, "--name=a", 1},
		{"the second", true, "--name=a", 1},
		{"with another flag", true, "--name=b", 2},
		{"after the generator has taken over", false, "", 3},
	} {
		target.Wiring = wiringOf(target.Unit, start.hooked)
		var options *generator.HookOptions
		if start.hooked {
			options = &generator.HookOptions{Binary: "/bin/elastic-etcd", Flags: []string{start.flag}}
		}
		if err := target.WireHook(t.Context(), options, t.Logf); err != nil {
			t.Fatal(err)
		}

		if m.reloads != start.reloads {
			t.Errorf("%s: %d reloads so far, want %d", start.name, m.reloads, start.reloads)
		}
		if _, err := os.Stat(filepath.Join(m.dir, generator.HookName)); (err == nil) != start.hooked {
			t.Errorf("%s: the drop-in: %v", start.name, err)
		}
	}
}

func TestHookSavesItsOneReloadOnAnOldSystemd(t *testing.T) {
	hook, other := []string{"/bin/elastic-etcd", "apply"}, []string{"/bin/chown"}
	for _, c := range []struct {
		version int
		prelude [][]string
		reloads int
	}{
		{245, [][]string{hook, other}, 0},
		{245, [][]string{other, hook}, 1},
		{246, [][]string{hook, other}, 1},
	} {
		m := &dropInLoader{dir: t.TempDir(), version: c.version, unit: generator.Unit{Loaded: true, Prelude: c.prelude, Current: hook}}
		target := &Target{Unit: m.unit, Manager: m, DropIn: filepath.Join(m.dir, generator.DropInName), reload: true, runsInUnit: true}
		if err := target.WireHook(t.Context(), &generator.HookOptions{}, t.Logf); err != nil {
			t.Fatal(err)
		}
		if m.reloads != c.reloads {
			t.Errorf("%+v: %d reloads before the decision", c, m.reloads)
		}

		if err := target.ReloadIfNeeded(t.Context(), t.Logf); err != nil {
			t.Fatal(err)
		}
		if m.reloads != 1 {
			t.Errorf("%+v: %d reloads in all, want 1", c, m.reloads)
		}
	}
}

func TestCheckCertsShared(t *testing.T) {
	ownCerts := map[string]string{"ETCD_CERT_FILE": "/etc/ssl/etcd.pem", "ETCD_PEER_CERT_FILE": "/etc/ssl/etcd.pem"}
	for name, c := range map[string]struct {
		bound, tlsDir string
		environment   map[string]string
		isRefused     bool
	}{
		"only the data is bound":          {bound: "/var/lib/etcd", isRefused: true},
		"the state is bound":              {bound: "/var/lib/elastic-etcd"},
		"only the certificates are bound": {bound: "/var/lib/elastic-etcd/tls"},
		"they are elsewhere":              {bound: "/var/lib/etcd", tlsDir: "/etc/etcd/tls"},
		"the unit has its own":            {bound: "/var/lib/etcd", environment: ownCerts},
	} {
		u := generator.Unit{Name: "etcd.service", Command: []string{"/usr/bin/etcd"}, Environment: c.environment}
		u.Execution.Emptied, u.Execution.Mounted = []string{"/var"}, []string{"/var", c.bound}
		target := &Target{Name: u.Name, Unit: u, CertsDir: "/var/lib/elastic-etcd/tls"}
		target.readStarts()

		if err := target.CheckCertsShared(c.tlsDir); (err != nil) != c.isRefused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
