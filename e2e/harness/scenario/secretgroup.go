package scenario

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// SecretGroup is a Scenario whose hosts share a secret and get the same flags.
type SecretGroup struct {
	*Scenario
	SecretFile  string
	SharedFlags []string
	asker       *cluster.Host // runs status, and is not a member
}

// NewSecretGroup creates a secret, and the flags for a group with these initial members.
func NewSecretGroup(s *Scenario, founders []*cluster.Host, more ...string) *SecretGroup {
	s.Helper()
	l := &SecretGroup{Scenario: s, SecretFile: filepath.Join(s.TempDir(), "etcd.secret")}
	if err := os.WriteFile(l.SecretFile, []byte(s.Lab.Elastic("secret", "new").Stdout), 0o600); err != nil {
		s.Fatal(err)
	}
	l.SharedFlags = append([]string{"--secret-file=" + l.SecretFile, HostsFlag(founders), "-dead-after=3s", "-timeout=90s"}, more...)
	return l
}

// StartElastic starts elastic-etcd on a host. On loopback addresses it passes --address, because the host
// cannot detect its address there.
func (l *SecretGroup) StartElastic(h *cluster.Host, args ...string) *cluster.Running {
	l.Helper()
	own := []string{"--data-dir=" + h.DataDir, l.VersionFlag(h)}
	if !l.Lab.Untidy() {
		own = append(own, "--address="+h.Addr)
	}
	return h.ElasticBare(slices.Concat(args[:1], l.SharedFlags, own, args[1:])...)
}

// BootAll runs elastic-etcd on all hosts with this output format, and starts each etcd with only that output.
func (l *SecretGroup) BootAll(reason, format string, hosts []*cluster.Host, more ...string) {
	l.Helper()
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, l.StartElastic(h, append([]string{"-o=" + format}, more...)...))
	}

	for i := range l.InExitOrder(runs) {
		r := runs[i].Wait()
		l.Want(r, 0, reason)
		if format == "flags" {
			hosts[i].Launch(AdvisedEnv(r), strings.Fields(r.Stdout)...)
		} else {
			hosts[i].Launch(AdvisedEnv(r), "--config-file="+l.SaveConfig(r.Stdout))
		}
	}
}

var clusterCaption = regexp.MustCompile(`(?m)^cluster [0-9a-f]+`)

// WaitVoters waits until status reports n healthy voters. It asks from a host that has the secret but is not
// a member. It returns "cluster ID".
func (l *SecretGroup) WaitVoters(n int) (caption string) {
	l.Helper()
	if l.asker == nil {
		l.asker = l.Lab.Host(etcds.Newest())
	}

	l.Lab.WaitFor(fmt.Sprint(n, " healthy voters"), func(context.Context) error {
		r := l.asker.ElasticBare(append([]string{"status"}, l.SharedFlags...)...).Wait()
		if !strings.Contains(r.Stdout, fmt.Sprintf("%d of %[1]d voter", n)) {
			return fmt.Errorf("%s", r)
		}
		caption = clusterCaption.FindString(r.Stdout)
		return nil
	})

	return caption
}

// CAs returns the certificate authorities that are derived from the secret file.
func (l *SecretGroup) CAs() secret.CAs {
	l.Helper()
	cas, err := secret.ReadFile(l.SecretFile)
	if err != nil {
		l.Fatal(err)
	}
	return cas
}

// WantOutput runs a command on a host, and checks its exit status and that its output or log contains these
// texts. It returns the standard output.
func (l *SecretGroup) WantOutput(h *cluster.Host, code int, command string, texts ...string) string {
	l.Helper()
	r := l.StartElastic(h, strings.Fields(command)...).Wait()
	if r.Code != code {
		l.Fatalf("%s: want the exit code %d: %s", command, code, r)
	}
	for _, text := range texts {
		if !strings.Contains(r.Stdout+r.Stderr, text) {
			l.Fatalf("%s: want %q: %s", command, text, r)
		}
	}
	return r.Stdout
}
