package security

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// TestRulesOfSecretInFile checks that an etcd with a configuration file gets the JSON gateway, and the certificate
// checks for both ports. If these checks are removed from the file, status and promote warn about it.
func TestRulesOfSecretInFile(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), "3.4") {
		lab := cluster.New(t)
		h := lab.Host(version)
		r := &rolling{Scenario: &scenario.Scenario{T: t, Lab: lab}, hosts: []*cluster.Host{h}, secret: t.TempDir() + "/secret"}
		r.etcd = func(*cluster.Host) map[string]string { return nil }
		r.flags = []string{"--hosts=" + h.Addr, "--auth=no", "--config-file=" + r.SaveConfig("data-dir: "+h.DataDir+"\n")}
		ca := r.newSecret()
		r.setSecrets(ca)
		bootstrap := r.command(h, "-o=yaml", "--new").Wait()
		if bootstrap.Code != 0 {
			t.Fatal(bootstrap)
		}
		warnings := func(file string) (all string) {
			h.Launch(nil, "--config-file="+r.SaveConfig(file))
			defer h.Kill()
			r.wantServed(signedBy(ca, secret.CAs{ca}))
			for _, command := range []string{"status", "promote"} {
				all += r.command(h, command).Wait().Stderr
			}
			return all
		}
		if log := warnings(bootstrap.Stdout); strings.Contains(log, " port ") {
			t.Errorf("a warning about a sound etcd:\n%s", log)
		}
		rules := regexp.MustCompile(`(?m)^  AllowedCN: .*\n|^  allowed-cn:\n.*\n`)
		if log := warnings(rules.ReplaceAllString(bootstrap.Stdout, "")); strings.Count(log, "admits the certificate of an application") != 2 {
			t.Errorf("status and promote must find the open peer port:\n%s", log)
		}
		h.Launch(nil, "--config-file="+r.SaveConfig(withoutClientCA(bootstrap.Stdout)))
		lab.WaitFor("a warning about the client port", func(context.Context) error {
			if result := r.command(h, "status").Wait(); !strings.Contains(result.Stderr, "asks for no certificate") {
				return fmt.Errorf("none in %s", result)
			}
			return nil
		})
	}
}

// withoutClientCA removes the client certificate check from the first section of the file, which configures the client
// port.
func withoutClientCA(file string) string {
	return strings.Replace(strings.Replace(file, "client-cert-auth: true", "client-cert-auth: false", 1), "trusted-ca-file:", "unknown:", 1)
}
