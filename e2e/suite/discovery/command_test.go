package discovery

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestSourcesCommand checks that a discovery command leads to an existing cluster, but never bootstraps one. If the
// command fails, that is logged, and does not prevent a restart.
func TestSourcesCommand(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"2.3", "3.5", etcds.Newest()} {
		t.Run(version, func(t *testing.T) {
			s := newSourced(t)
			hosts := s.Lab.Hosts(4, version)
			file := filepath.Join(s.Lab.Dir(), "my addresses")
			s.source = []string{`-discovery-command=cat "` + file + `"`}
			r := s.WantWait(s.ask(hosts[3]), "unreachable")
			if !strings.Contains(r.Stderr, `--discovery-command: "cat": exit status 1: "cat: '`+file) && !strings.Contains(r.Stderr, "No such file") {
				t.Fatalf("the log does not have the failure: %s", r)
			}

			s.Lab.Found(hosts[:3]...)
			s.write(file, hosts[1].Addr+"\n"+hosts[0].Addr+":2379 "+hosts[3].PeerURL())
			s.bring("join-listed", hosts[3], "-cluster-size=4")
			s.Lab.WaitHealthy(4, hosts...)
			s.write(file, "no credentials")
			hosts[0].Kill()
			s.bring(scenario.ResumeReasons, hosts[0])
			s.Lab.WaitHealthy(4, hosts...)
		})
	}
}

func (s *sourced) write(file, text string) {
	s.Helper()
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		s.Fatal(err)
	}
}

// TestSourcesSeveral combines a token whose registry is down with other sources. The
// answers of the members decide.
func TestSourcesSeveral(t *testing.T) {
	r := newRegistry(t, "3.6", 3)
	hosts := r.Lab.Hosts(4, "3.6")
	token := r.source
	r.source = append(token, "-initial-cluster=gone="+hosts[3].PeerURL(), "-discovery-command=false")
	r.all(scenario.BootstrapReasons, hosts[:3]...)
	r.Lab.WaitHealthy(3, hosts[:3]...)
	r.etcd.Kill()
	r.WantWait(r.ask(hosts[3]), "discovery-unreachable")
	r.source = append(token, "-initial-cluster="+cluster.InitialCluster(hosts[0]), "-discovery-command=echo "+hosts[1].Addr)
	r.bring("join-listed", hosts[3], "-cluster-size=4")
	r.Lab.WaitHealthy(4, hosts...)
}

// TestSourcesCommandEnvironment checks that the environment of the command has no
// credentials of elastic-etcd.
func TestSourcesCommandEnvironment(t *testing.T) {
	slots.Parallel(t)
	lab := cluster.New(t)
	seen := filepath.Join(lab.Dir(), "seen")
	script := filepath.Join(lab.Dir(), "script")
	if err := os.WriteFile(script, []byte("env >'"+seen+"'\necho 127.0.0.1:1\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	r := lab.ElasticRun(cluster.Command{
		Args: []string{"-name=n1", "-initial-advertise-peer-urls=" + lab.DeadURL(), "-etcd-version=any", "-timeout=2s", "-dead-after=1s"},
		Env: []string{"ELASTIC_ETCD_DISCOVERY_COMMAND=/bin/sh " + script, "ELASTIC_ETCD_USER=root:hidden", "ELASTIC_ETCD_DISCOVERY_USER=hidden",
			"ELASTIC_ETCD_DISCOVERY_PASSWORD=hidden", "OTHER=hidden", "TZ=UTC"},
	})
	if r.Code != 75 {
		t.Errorf("want 75, got %s", r)
	}

	b, err := os.ReadFile(seen)
	if err != nil {
		t.Fatal(err)
	}

	if env := string(b); strings.Contains(env, "hidden") || strings.Contains(env, "ELASTIC_ETCD_") || !strings.Contains(env, "TZ=UTC\n") || !strings.Contains(env, "PATH=") {
		t.Errorf("the command sees %s", env)
	}
}
