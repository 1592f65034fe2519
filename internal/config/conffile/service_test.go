package conffile

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

func TestCompleteEnv(t *testing.T) {
	const dir, unit = "ELASTIC_ETCD_SNAPSHOT_DIR", "ELASTIC_ETCD_UNIT"
	main := generator.Assignment{File: mainFile, Name: dir, Value: "/main"}
	piece := generator.Assignment{File: mainFile + ".d/a.conf", Name: dir, Value: "/piece"}
	otherUnit := generator.Assignment{File: piece.File, Name: unit, Value: "etcd2.service"}
	type lines = []generator.Assignment
	for name, c := range map[string]struct {
		lines          lines
		kernel         []string
		ownEnv, env    string // of Environment=, and of the process
		withoutMain    bool
		variable, want string
	}{
		"a piece beats the main file":   {lines: lines{main, piece}, env: dir + "=/main", variable: dir, want: "/piece"},
		"the kernel beats both":         {lines: lines{main, piece}, kernel: []string{"--snapshot-dir=/kernel"}, env: dir + "=/main", variable: dir, want: "/kernel"},
		"a piece alone":                 {lines: lines{piece}, variable: dir, want: "/piece"},
		"a piece names the unit":        {lines: lines{otherUnit}, ownEnv: "etcd.service", env: unit + "=etcd.service", variable: unit, want: "etcd2.service"},
		"another file of the unit":      {lines: lines{main, piece}, env: dir + "=/own", variable: dir, want: "/own"},
		"a unit without the main file":  {lines: lines{main, piece}, withoutMain: true, env: dir + "=/main", variable: dir, want: "/main"},
		"a copy for another etcd":       {lines: lines{piece}, ownEnv: "b.service", env: unit + "=b.service", variable: dir},
		"a unit without configurations": {lines: lines{piece}, env: "ELASTIC_ETCD_CONFIG=no", variable: dir},
	} {
		conf := Draft(c.lines)
		conf.kernel.Flags = c.kernel
		u := generator.Unit{Environment: map[string]string{unit: c.ownEnv}}
		if !c.withoutMain {
			u.EnvironmentFiles = []string{mainFile}
		}
		if got := conf.completeEnv(environ.Vars{c.env}, u).Get(c.variable); got != c.want {
			t.Errorf("%s: %s=%s, want %q", name, c.variable, got, c.want)
		}
	}
}

func TestWithHiddenSwitches(t *testing.T) {
	const group = "ELASTIC_ETCD_GROUP"
	on, empty := generator.Assignment{Name: group, Value: "true"}, generator.Assignment{Name: group}
	for name, c := range map[string]struct {
		lines     []generator.Assignment
		env, want string
	}{
		"an empty line hides another":     {lines: []generator.Assignment{on, empty}, env: group + "=", want: "true"},
		"only an empty line":              {lines: []generator.Assignment{empty}, env: group + "="},
		"the empty one is not of a file":  {lines: []generator.Assignment{on}, env: group + "="},
		"systemd has not loaded the file": {lines: []generator.Assignment{on, empty}},
	} {
		host := func() Host { return Host{Config: Draft(c.lines)} }
		if diff := cmp.Diff(c.want, WithHiddenSwitches(host, environ.Vars{c.env}).Get(group)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestCheckSandbox(t *testing.T) {
	e := generator.Execution{ReadOnly: true, Writable: []string{"/var"}, Hidden: []string{"/root"}, Mounted: []string{"/tmp", "/var/tmp"}}
	for _, c := range []struct{ reads, writes, want string }{
		{"/etc/a", "/var/a", ""},
		{"/root/a", "/var/a", "ProtectHome=read-only"},
		{"/etc/a", "/var/tmp/a", "PrivateTmp=no"},
		{"/etc/a", "/various", "ReadWritePaths=/various"},
		{"/etc/a", "a", "absolute"},
	} {
		s := generator.Sandbox{Unit: "a.service", Writes: []generator.Written{{Flag: "snapshot-dir", Dir: c.writes}}}
		found := Draft(nil).checkSandbox(s, e, []string{c.reads})
		named := slices.ContainsFunc(found, func(f Finding) bool { return f.Warning && strings.Contains(f.Text, c.want) })
		if named != (c.want != "") {
			t.Errorf("%+v: found %v", c, found)
		}
	}
}
