package unit

import (
	"encoding/json"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// envCase is a case from the generator's test data.
type envCase struct {
	Name      string
	File      string
	Base64    []byte // for files that are not UTF-8
	Want      map[string]string
	Before254 map[string]string // if systemd before 254 differs
}

// probeUnit records the variables that systemd reads from a file. The "-" prevents a
// failure of the unit if systemd rejects the file.
const probeUnit = `[Service]
Type=oneshot
EnvironmentFile=-/probe/%i.env
ExecStart=/bin/cat /proc/self/environ
StandardOutput=file:/probe/%i.out
`

// TestSystemdEnvFile checks the generator's cases of unusual environment files against
// each systemd.
func TestSystemdEnvFile(t *testing.T) {
	cases := envCases(t)
	onEveryRoot(t, func(f *systemd.Fleet) {
		m := f.Machine()
		m.Write("/etc/systemd/system/probe@.service", probeUnit, 0o644)
		names := []string{"probe@no-such-file.service"}
		for _, c := range cases {
			m.Write("/probe/"+c.Name+".env", c.File+string(c.Base64), 0o644)
			names = append(names, "probe@"+c.Name+".service")
		}
		m.Boot()
		m.Run(append([]string{"systemctl", "start"}, names...)...)
		wantProbed(f, m, cases)
	})
}

func envCases(t *testing.T) []envCase {
	t.Helper()
	b, err := os.ReadFile(repo.Path("generator/testdata/envfile.json"))
	if err != nil {
		t.Fatal(err)
	}
	var cases []envCase
	if err := json.Unmarshal(b, &cases); err != nil || len(cases) == 0 {
		t.Fatalf("%d cases, %v", len(cases), err)
	}
	return cases
}

func wantProbed(f *systemd.Fleet, m *machine.Machine, cases []envCase) {
	f.Helper()
	version := systemd.Version(f.T, m)
	always := probed(m, "no-such-file")
	for _, c := range cases {
		want := c.Want
		if version < 254 && c.Before254 != nil {
			want = c.Before254
		}
		got := probed(m, c.Name)
		maps.DeleteFunc(got, func(name, _ string) bool { _, there := always[name]; return there })
		if !maps.Equal(got, want) {
			f.Errorf("%s: systemd %d reads %q, want %q", c.Name, version, got, want)
		}
	}
}

// probed returns the environment that a probe recorded.
func probed(m *machine.Machine, name string) map[string]string {
	seen := map[string]string{}
	for v := range strings.SplitSeq(m.Run("cat", "/probe/"+name+".out"), "\x00") {
		if name, value, found := strings.Cut(v, "="); found {
			seen[name] = value
		}
	}
	return seen
}
