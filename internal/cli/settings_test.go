package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/joiner"
)

// programEtcd links to this test, whose build information makes it a binary of etcd 3.7.
func programEtcd(t *testing.T, path string) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(self, path); err != nil {
		t.Fatal(err)
	}
}

// TestUnitsEtcd checks that the etcd version comes from the binary that the unit starts, not from the one in PATH. The
// version behind a wrapper is unknown. A script is not run to find out, because it might start etcd.
func TestUnitsEtcd(t *testing.T) {
	dir := t.TempDir()
	onPath, ofUnit, script, told := filepath.Join(dir, "etcd"), filepath.Join(dir, "of-unit"), filepath.Join(dir, "script"), filepath.Join(dir, "told")
	fakeEtcd(t, onPath, "3.4.34")
	programEtcd(t, ofUnit)
	fakeEtcd(t, script, "3.6.16")
	inShell := filepath.Join(t.TempDir(), "etcd")
	programEtcd(t, inShell)
	fakeEtcd(t, told, "3.6.16")
	t.Setenv("PATH", dir+":/bin:/usr/bin")
	for _, c := range []struct {
		name  string
		flags string
		unit  []string
		minor int64
	}{
		{"the unit's", "", []string{ofUnit, "--name=a"}, 7},
		{"a script", "", []string{script}, 0},
		{"a shell that does more", "", []string{"/bin/sh", "-c", "true; " + onPath}, 0},
		{"a shell that starts an etcd", "", []string{"/bin/sh", "-c", "A=1 " + inShell}, 7},
		{"another program", "", []string{"/bin/true", onPath}, 0},
		{"one that is not there", "", []string{filepath.Join(dir, "gone")}, 0},
		{"a script, and the etcd is given", "-etcd-binary=" + told, []string{script}, 6},
		{"a script, and the version is given", "-etcd-version=3.5.35", []string{script}, 5},
		{"no unit is known", "", nil, 4},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := appliedTo(t, c.flags, c.unit)
			wantVersion(t, &etcdbin.Program{Source: s.Etcd}, c.minor)
		})
	}

	if _, err := os.Stat(script + ".asked"); err == nil {
		t.Error("the script was run")
	}
}

// appliedTo returns the settings of apply for a unit with that command.
func appliedTo(t *testing.T, flags string, command []string) settings.Settings {
	t.Helper()
	a := parsed(t, strings.Fields("-name=a -endpoints=http://10.0.0.2:2379 -initial-advertise-peer-urls=http://10.0.0.1:2380 "+flags)...)
	s, err := a.resolver.dryRunSettings(t.Context(), etcdunit.Of(generator.Unit{Name: "etcd.service", Loaded: true, Command: command}))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// fakeEtcd replaces a program, as a package does. It counts its runs.
func fakeEtcd(t *testing.T, path, version string) {
	t.Helper()
	script := "#!/bin/sh\necho >>" + path + ".asked\necho etcd Version: " + version + "\n"
	if err := os.WriteFile(path+".new", []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
}

func wantVersion(t *testing.T, e *etcdbin.Program, minor int64) {
	t.Helper()
	want := joiner.Version{}
	if minor > 0 {
		want = joiner.Version{Major: 3, Minor: minor}
	}
	if got, err := e.Release(t.Context()); got.Version != want || (err != nil) != (minor == 0) {
		t.Errorf("etcd is %s (%v), want %s", got, err, want)
	}
}
