package security

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/command/setup"
)

// TestGroupFromOutside uses a group without logging in to any of its hosts: as a health check, as an operator with the
// secret and the token, and as an application with its credentials and the token.
func TestGroupFromOutside(t *testing.T) {
	s := scenario.NewSecretCluster(t, 3, etcds.Usual())
	service := s.Lab.StartDiscovery()
	token := service.NewToken(2)
	outside := []string{"--secret-file=" + s.Secret, "--discovery=" + token, "--group"}
	decide := func(h *cluster.Host) *cluster.Running {
		own := []string{"-o=flags", "--address=" + h.Addr, "--data-dir=" + h.DataDir, "--dead-after=1s", "--learner=always", "--etcd-version=" + h.Version}
		return s.Lab.ElasticStart(cluster.Command{Args: slices.Concat(outside, own)})
	}

	launch := func(h *cluster.Host, decision *cluster.Running) {
		s.StartEtcd(h, s.Want(decision.Wait(), 0).Stdout, "--listen-metrics-urls=http://"+h.Addr+":2381")
	}

	a, b, learner := s.Hosts[0], s.Hosts[1], s.Hosts[2]
	first, second := decide(a), decide(b)
	launch(a, first)
	launch(b, second)
	waitHealth(s, a, "/readyz", "")
	waitHealth(s, b, "/readyz", "")

	registered := service.Dump(token)
	useFromOutside(s, outside, token, a, b)
	if now := service.Dump(token); now != registered {
		t.Errorf("the token had\n%s\nand has\n%s", registered, now)
	}

	launch(learner, decide(learner))
	waitHealth(s, learner, setup.HealthPath, "non_learner")

	learner.Kill()
	b.Kill()
	waitHealth(s, a, "/health", "503")
	waitHealth(s, a, setup.HealthPath, "")
	a.Kill() // a host that reboots during the outage
	launch(a, decide(a))
	waitHealth(s, a, setup.HealthPath, "")

	if r := s.Want(s.Lab.Elastic(append(outside, "status")...), 75); strings.Contains(r.Stdout+r.Stderr, "localhost") {
		t.Errorf("status looks for an etcd on the operator's machine: %s", r)
	}
}

// waitHealth waits until a request to the metrics port fails with the text failure. If failure is "", it waits until
// the request succeeds.
func waitHealth(s *scenario.SecretCluster, h *cluster.Host, path, failure string) {
	s.Helper()
	s.Lab.WaitFor(h.Name+path, func(context.Context) error {
		body, err := request(s, nil, http.MethodGet, "http://"+h.Addr+":2381"+path, "", "")
		switch {
		case failure != "" && err == nil:
			return errors.New("it passes")
		case failure != "" && strings.Contains(body+err.Error(), failure):
			return nil
		}
		return err
	})
}

// useFromOutside follows "From another machine" in docs/reference/endpoints.md.
func useFromOutside(s *scenario.SecretCluster, flags []string, token string, voters ...*cluster.Host) {
	history := filepath.Join(s.Lab.Dir(), "outside-history")
	run := func(args ...string) cluster.Result {
		return s.Lab.Elastic(slices.Concat(args, flags, []string{"--history-dir=" + history})...)
	}

	var urls []string
	for _, h := range voters {
		urls = append(urls, "https://"+h.Addr+":2379")
	}

	s.Want(run("client", "add", "app", "--prefix=/app/", "--out=app"), 0, append(urls, "hosts are replaced")...)
	s.Want(run("maintain"), 0, "no etcd member")
	s.Want(run("maintain", "--defrag=sometimes"), 2)
	if keys, _ := filepath.Glob(filepath.Join(s.Lab.Dir(), "*.etcd.tls")); len(keys) > 0 {
		s.Errorf("maintain has left keys on a machine that is no member: %s", keys)
	}

	s.Want(run("status"), 3, "2 of 2 voters")
	s.Want(run("endpoints"), 0, urls...)
	s.Want(run("discovery", "show"), 0, "reported by https://")
	s.Want(s.Lab.Elastic("discovery", "gc", "--secret-file="+s.Secret, token), 0)
	s.Want(run("snapshot", "check", strings.TrimSpace(s.Want(run("snapshot", "save", "--dir=saved"), 0).Stdout)), 0)
	if r := run("doctor"); !strings.Contains(r.Stdout, "2 of 2 voters") || strings.Contains(r.Stdout, "this host") {
		s.Errorf("doctor: %s", r)
	}

	if _, err := os.Stat(history); err == nil {
		s.Error("a machine that is no member has a history")
	}

	login := []string{"--cacert=app/ca.pem", "--cert=app/client.pem", "--key=app/client-key.pem", "--user=app", "--password-file=app/password"}
	s.Want(s.Lab.Elastic(append(login, "endpoints", "--discovery="+token, "--write=endpoints")...), 0, urls...)
}
