package startcheck

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/preflight"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestWhatCannotBeKnown checks that a missing key is a certain problem only if nothing that runs before etcd can
// supply it. The rules themselves are tested in e2e/suite/startcheck.
func TestWhatCannotBeKnown(t *testing.T) {
	dir := t.TempDir()
	script := func(name, text string) []string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+text), 0o755); err != nil {
			t.Fatal(err)
		}
		return []string{filepath.Join(dir, name)}
	}

	before := func(command string) generator.Execution {
		return generator.Execution{Before: [][]string{strings.Fields(command)}}
	}

	etcd, key := []string{"/usr/bin/etcd"}, dir+"/key.pem"
	for name, c := range map[string]struct {
		command []string
		around  generator.Execution
		key     string
		want    string
	}{
		"direct":                 {etcd, generator.Execution{}, key, "certain"},
		"shell":                  {[]string{"/bin/bash", "-c", "GOMAXPROCS=$(nproc) /usr/bin/etcd"}, generator.Execution{}, key, "certain"},
		"no unit":                {nil, generator.Execution{}, key, "certain"},
		"no unit, relative":      {nil, generator.Execution{}, "key.pem", ""},
		"credential":             {etcd, generator.Execution{}, "/run/credentials/etcd.service/key", ""},
		"own root":               {etcd, generator.Execution{OwnRoot: true}, key, ""},
		"state directory":        {etcd, generator.Execution{Managed: []string{dir}}, key, "certain"},
		"copied before":          {etcd, before("/bin/cp /root/key.pem " + dir), key, "doubt"},
		"any program before":     {etcd, before("/usr/bin/fetch-keys"), key, "doubt"},
		"other directory before": {etcd, before("/bin/mkdir -p /var/lib/etcd"), key, "certain"},
		"plain script":           {script("plain", "set -e\nexec /usr/bin/etcd \\\n \"$@\"\n"), generator.Execution{}, key, "certain"},
		"busy script":            {script("busy", "fetch-keys\nexec /usr/bin/etcd\n"), generator.Execution{}, key, "doubt"},
		"in the image":           {strings.Fields("/usr/bin/podman run --env=ETCD_* quay.io/coreos/etcd"), generator.Execution{}, key, ""},
		"mounted":                {strings.Fields("/usr/bin/podman run --env=ETCD_* -v " + dir + ":/tls quay.io/coreos/etcd"), before("/usr/bin/podman rm etcd"), "/tls/key.pem", "certain"},
	} {
		u := generator.Unit{Name: "etcd.service", Command: c.command, Execution: c.around, Environment: map[string]string{"ETCD_PEER_CERT_FILE": c.key, "ETCD_PEER_KEY_FILE": c.key}}
		e, got := Of(u, etcdconf.OfUnit(u, "")), ""
		problems := e.Check(t.Context(), Program{})
		if len(problems) > 0 {
			got = map[bool]string{true: "doubt", false: "certain"}[problems[0].Uncertain]
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q: %+v", name, got, c.want, problems)
		}
		if faults, _ := e.Certificate(preflight.Files{Cert: c.key, Key: c.key}, []string{"https://n1:2380"}, joiner.Version{}, time.Now()); len(faults) > 0 && c.want != "certain" && c.command != nil {
			t.Errorf("%s: the certificate has the faults %v", name, faults)
		}
	}
}

func TestUnknownRelease(t *testing.T) {
	u := generator.Unit{Command: []string{"/usr/bin/etcd", "--listen-peer-urls=http://n1:2380"}}
	e := Of(u, etcdconf.OfUnit(u, ""))
	newestKnown := joiner.NewestVersion().Minor
	for minor, doubt := range map[int64]bool{newestKnown: false, newestKnown + 1: true} {
		if got := e.Check(t.Context(), Program{Version: joiner.Version{Major: 3, Minor: minor}}); len(got) != 1 || got[0].Uncertain != doubt {
			t.Errorf("3.%d: %+v", minor, got)
		}
	}
}
