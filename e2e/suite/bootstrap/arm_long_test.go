//go:build long

package bootstrap

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestTour runs the arm64 binary under qemu-user: as the discovery service, through a bootstrap, a join and
// a promotion, and on the data of a member that resumes. The etcd servers are native.
//
// It is not parallel, because it changes the binary of all Labs.
func TestTour(t *testing.T) {
	need.Programs(t, "the arm64 binary", "qemu-aarch64")
	t.Setenv(cluster.BinaryEnv, emulatedBinary(t))
	s := scenario.NewIn(t, cluster.New(t), 2)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts[:2]...)
	hosts[0].Put("key", "value")

	s.Boot("join-listed", hosts[2], "--cluster-size=3", "--learner=always")
	s.WantPromoted(s.Promote(hosts[2], "--cluster-size=3"))
	s.Lab.WaitHealthy(3, hosts...)

	hosts[2].Stop()
	s.Boot(scenario.ResumeReasons, hosts[2])
	s.Lab.WaitHealthy(3, hosts...)
	s.WantKey(hosts[2], "value")
}

// emulatedBinary builds elastic-etcd for arm64, and returns a script that runs it. The script calls qemu, so that the
// kernel needs no handler for foreign binaries.
func emulatedBinary(t *testing.T) string {
	script := filepath.Join(t.TempDir(), "elastic-etcd")
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-tags=grpcnotrace", "-buildvcs=false",
		"-ldflags=-E elastic_etcd_entry", "-o", script+".arm64", ".")
	build.Dir, build.Env = repo.Path("."), append(os.Environ(), "CGO_ENABLED=0", "GOARCH=arm64")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build for arm64: %v\n%s", err, out)
	}

	// Each architecture has its own code to ignore this setting.
	const text = "#!/bin/sh\nGODEBUG=netdns=go,x509sha1=1 exec qemu-aarch64 \"$0.arm64\" \"$@\"\n"
	if err := os.WriteFile(script, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	return script
}
