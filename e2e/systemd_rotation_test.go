package e2e

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/machine"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// TestSystemdOntoSecret moves a cluster from http onto a secret while a client writes by http, and
// then rotates the secret. Each step runs the commands that status prints.
func TestSystemdOntoSecret(t *testing.T) {
	const file = "/etc/elastic-etcd/secret"
	f := newFleet(t, "/")
	token := f.token(3)
	hosts := []*machine.Machine{f.host(token), f.host(token), f.host(token)}
	for _, h := range hosts {
		h.Boot()
	}
	for _, h := range hosts {
		waitActive(h)
	}
	load := f.writeOn(hosts)
	old, next := secret.New().Reveal(), secret.New().Reveal()
	f.takeStep(hosts, "from-http trust", fmt.Sprintf(`umask 077; echo %s >%s; echo ELASTIC_ETCD_SECRET_FILE=%[2]s >>%s
		sed -i -E 's|^(ETCD_LISTEN_CLIENT_URLS=)http:(//[^,]*)|&,https:\2|' %[3]s`, old, file, configFile))
	f.takeStep(hosts, "from-http sign", "sed -i /_URLS=/d "+configFile)
	load.end(hosts)
	f.takeStep(hosts, "from-http sign", "echo ELASTIC_ETCD_CLOSE_HTTP=true >>"+configFile)
	if out, err := post(hosts[0], "/v3/kv/range", `{"key":"bg=="}`); err == nil && strings.Contains(out, " 200 OK") {
		t.Errorf("%s still serves http", hosts[0].Name)
	}

	f.takeStep(hosts, "rotation trust", "echo "+next+" >>"+file)
	f.takeStep(hosts, "rotation sign", ":")
	f.takeStep(hosts, "rotation drop", ":")
	f.nextStep(hosts[0], "")
	if left := strings.TrimSpace(hosts[2].Run("cat", file)); left != next {
		t.Error("the secret file does not have the new secret alone")
	}
}

// takeStep changes all hosts by a script, and then runs the commands of the next step on each.
func (f *fleet) takeStep(hosts []*machine.Machine, step, script string) {
	f.Helper()
	for _, h := range hosts {
		h.Run("sh", "-ec", script)
	}
	commands := f.nextStep(hosts[0], step)
	for _, h := range hosts {
		h.Run("sh", "-ec", commands)
		h.WaitFor("a healthy cluster", "etcd.service", func() error {
			_, err := h.Try("elastic-etcd", "status")
			return err
		})
	}
}

// nextStep returns the commands that status prints. Their step must be the given one, "" for none.
func (f *fleet) nextStep(m *machine.Machine, want string) string {
	f.Helper()
	var status struct {
		Rotation struct {
			Procedure, Next string
			Commands        []string
		}
	}
	out := m.Run("sh", "-c", "elastic-etcd status -o json 2>/dev/null")
	err := json.Unmarshal([]byte(out), &status)
	if p := status.Rotation; err != nil || strings.TrimSpace(p.Procedure+" "+p.Next) != want {
		f.Fatalf("want the step %q: %v\n%s", want, err, out)
	}
	return strings.Join(status.Rotation.Commands, "\n")
}
