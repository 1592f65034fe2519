package etcdunit

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
)

func TestPlanProxy(t *testing.T) {
	script := filepath.Join(t.TempDir(), "start")
	if err := os.WriteFile(script, []byte("#!/bin/sh\nexport NO_PROXY=localhost\nexec etcd\n"), 0o755); err != nil {
		t.Fatal(err)
	}

	ours := t.TempDir() + "/elastic-etcd/elastic-etcd.conf.d/proxy.conf"
	if err := cmp.Or(os.MkdirAll(filepath.Dir(ours), 0o755), os.WriteFile(ours, []byte("HTTPS_PROXY=http://ours:3128\n"), 0o644)); err != nil {
		t.Fatal(err)
	}

	const podman, image, ranges = "/usr/bin/podman run --env=ETCD_* ", "quay.io/coreos/etcd:v3.6.16 etcd", "0.0.0.0/0,::/0"
	own := map[string]string{"HTTPS_PROXY": "http://own:3128"}
	for name, c := range map[string]struct {
		command       string
		unit          generator.Unit
		mode          proxyenv.Mode
		verdict       proxyenv.Verdict
		want, warning string
	}{
		"systemd's default":      {want: "*"},
		"unset by the unit":      {unit: generator.Unit{Unset: []string{"https_proxy"}}},
		"another command":        {unit: generator.Unit{OtherCommands: true}, want: ranges},
		"the unit's own":         {unit: generator.Unit{Environment: own}, want: "10.0.0.1:2379", warning: "own:3128 (HTTPS_PROXY) from Environment= of etcd.service"},
		"our configuration":      {unit: generator.Unit{EnvironmentFiles: []string{ours}}, want: "*"},
		"on purpose":             {unit: generator.Unit{Environment: own}, mode: proxyenv.Yes, want: "10.0.0.1:2379"},
		"only for the discovery": {unit: generator.Unit{Environment: own}, mode: proxyenv.No, want: "*"},
		"the unit's own refuses": {unit: generator.Unit{Environment: own}, verdict: proxyenv.Broken, want: "*", warning: "bypasses"},
		"podman":                 {command: podman + image, want: ranges},
		"podman passes none":     {command: podman + "--http-proxy=false " + image},
		"docker passes none":     {command: "/usr/bin/docker run " + image},
		"docker passes one":      {command: "/usr/bin/docker run -e https_proxy " + image, want: ranges, warning: "so set NO_PROXY"},
		"a script's NO_PROXY":    {command: script, want: "localhost," + ranges, warning: "so set NO_PROXY"},
	} {
		c.unit.Name, c.unit.Command = "etcd.service", strings.Fields(cmp.Or(c.command, "/usr/bin/etcd"))
		f := proxyenv.Facts{Mode: c.mode, Peers: []string{"https://10.0.0.2:2380"}, Gateway: []string{"https://10.0.0.1:2379"}}
		p := Of(c.unit).Next().planProxy(f, func(proxyenv.Facts) proxyenv.Verdict { return c.verdict }, map[string]string{"https_proxy": "http://site:3128"})
		if p.NoProxy != c.want || (p.Warning == "") != (c.warning == "") || !strings.Contains(p.Warning, c.warning) {
			t.Errorf("%s: got %q and the warning %q, want %q and %q", name, p.NoProxy, p.Warning, c.want, c.warning)
		}
	}
}
