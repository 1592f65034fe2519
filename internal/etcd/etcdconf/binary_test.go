package etcdconf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
)

func TestDeliverBinary(t *testing.T) {
	dir := t.TempDir()
	write := func(name, content string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o755); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}

	yaml, script := write("etcd.yml", "name: n1\n"), write("start", "#!/bin/sh\nexec /usr/bin/etcd\n")
	for own, want := range map[string]string{
		`/usr/bin/etcd $DAEMON_ARGS`:                         `/pkg/etcd "$DAEMON_ARGS"`,
		`/usr/bin/nice -n -5 etcd`:                           `/usr/bin/nice "-n" "-5" "/pkg/etcd"`,
		`/usr/bin/etcd --initial-cluster-state new --debug`:  `/pkg/etcd "--debug"`,
		`/usr/local/bin/etcd --config-file ` + yaml:          `/pkg/etcd`,
		`/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd"`:   `/bin/bash "-c" "GOMAXPROCS=$(nproc) /pkg/etcd"`,
		`/bin/sh -c "HOME=/var/lib/etcd exec /usr/bin/etcd"`: `/bin/sh "-c" "HOME=/var/lib/etcd exec /pkg/etcd"`,
		`/bin/sh -c "/bin/etcd --config-file ` + yaml + `"`:  `/bin/sh "-c" "/pkg/etcd --config-file /run/merged"`,
		script: "error: it starts a script",
		`/usr/bin/podman run --env=ETCD_*` + image: "error: runs etcd in a container",
	} {
		u := generator.Unit{Name: "etcd.service", File: write("etcd.service", "[Service]\nExecStart="+own+"\n"), Command: generator.Split(own)}
		c := OfUnit(u, "")
		refusal := c.CheckBinary()
		c.Binary = "/pkg/etcd"
		d, err := c.Deliver(firstStart, Files{Merged: "/run/merged"})
		if text, fails := strings.CutPrefix(want, "error: "); fails {
			if err == nil || refusal == nil || !strings.Contains(refusal.Error(), text) {
				t.Errorf("%s: got %v and %v, want %q", own, refusal, err, text)
			}
		} else if refusal != nil || err != nil || d.Command != want {
			t.Errorf("%s: got %s (%v, %v), want %s", own, d.Command, refusal, err, want)
		}
	}
}
