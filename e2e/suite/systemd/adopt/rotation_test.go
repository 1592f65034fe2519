package adopt

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// TestSystemdOntoSecret moves a cluster from http onto a secret while a client writes by http, and
// then rotates the secret. Each step of the move runs the commands that status prints.
func TestSystemdOntoSecret(t *testing.T) {
	const file = "/etc/elastic-etcd/secret"
	f := systemd.NewFleet(t, "/")
	token := f.NewToken(3)
	hosts := []*machine.Machine{f.NewHost(token), f.NewHost(token), f.NewHost(token)}
	for _, h := range hosts {
		for _, unit := range []string{"maintain.service", "maintain.timer", "wake.service", "secret@.service"} {
			h.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/elastic-etcd-")+unit, "/etc/systemd/system/elastic-etcd-"+unit)
		}
		h.Boot()
	}

	for _, h := range hosts {
		systemd.WaitActive(h)
	}

	load := f.StartWriter(hosts)
	old, next := secret.New().Reveal(), secret.New().Reveal()
	takeStep(f, hosts, "from-http trust", fmt.Sprintf(`umask 077; echo %s >%s; echo ELASTIC_ETCD_SECRET_FILE=%[2]s >>%s
		sed -i -E 's|^(ETCD_LISTEN_CLIENT_URLS=)http:(//[^,]*)|&,https:\2|' %[3]s`, old, file, systemd.ConfigFile))
	takeStep(f, hosts, "from-http sign", "sed -i /_URLS=/d "+systemd.ConfigFile)
	load.Verify(hosts)
	takeStep(f, hosts, "from-http sign", "echo ELASTIC_ETCD_CLOSE_HTTP=true >>"+systemd.ConfigFile)
	if out, err := systemd.PostToGateway(hosts[0], "/v3/kv/range", `{"key":"bg=="}`); err == nil && strings.Contains(out, " 200 OK") {
		t.Errorf("%s still serves http", hosts[0].Name)
	}

	rotateSecret(f, hosts, file, next)
}

// rotateSecret runs secret rotate in a cluster that has an application as a client. One host gets the new secret late,
// and its secret file is read-only for elastic-etcd.
func rotateSecret(f *systemd.Fleet, hosts []*machine.Machine, file, next string) {
	f.Helper()
	const rotate, renew = "elastic-etcd secret rotate --timeout=2m", "elastic-etcd client renew app --out etcd-app"
	first, odd := hosts[0], hosts[2]
	typed := func(line, code string, says ...string) {
		f.Helper()
		out := first.Shell(line + " 2>&1 && echo exit 0 || echo exit $?")
		f.Logf("# %s\n%s", line, out)
		for _, want := range append(says, "exit "+code+"\n") {
			if !strings.Contains(out, want) {
				f.Fatalf("%s: want %q", line, want)
			}
		}
	}

	typed(rotate, "78", "elastic-etcd secret new >>"+file)
	first.Shell("elastic-etcd client add app --prefix /app/ --out /root/app")
	for _, h := range hosts {
		h.Shell("systemctl start elastic-etcd-maintain.timer")
		if h != odd {
			h.Shell("echo " + next + " >>" + file)
		}
	}

	typed(rotate+" --dry-run", "0", "Would rotate", "Step 1 of 3", "Waits for your confirmation", renew)
	typed(rotate, "78", odd.Name, "not signed with the secret")
	odd.Shell("echo " + next + " >>" + file)
	both := odd.Run("cat", file)
	typed(rotate+" --yes", "78", renew, "--clients-have=both-cas")
	first.Shell("cd /root && " + renew)

	byHand := nextStep(f, first, "rotation sign")
	const dropIn = "/etc/systemd/system/elastic-etcd-secret@.service.d"
	odd.Shell(fmt.Sprintf(`mkdir %s && printf '[Service]\nReadOnlyPaths=%s\n' >%[1]s/ro.conf && systemctl daemon-reload`, dropIn, file))
	typed(rotate+" --clients-have=both-cas", "78", odd.Name, "read-only file system", "elastic-etcd secret prefer ")
	if line := first.Shell("head -n 1 " + file); strings.Contains(line, next) {
		f.Error("a host has acted before all had agreed")
	}

	odd.Run("sh", "-ec", byHand)
	odd.Shell("rm -r " + dropIn + " && systemctl daemon-reload")
	typed(rotate+" --clients-have=both-cas", "78", renew, "--clients-have=new-certificates")

	// A host that has already dropped the old secret can still coordinate that step for the others. This run asks for
	// confirmation on a terminal.
	first.Shell(strings.Split(nextStep(f, first, "rotation drop"), "\n")[0])
	typed("echo y | script -qec '"+rotate+"' /dev/null", "0", "[y/N]", "rotation is finished")
	nextStep(f, first, "")
	for _, h := range hosts {
		if left := strings.TrimSpace(h.Run("cat", file)); left != next {
			f.Errorf("the secret file of %s does not have the new secret alone", h.Name)
		}
	}

	odd.Run("sh", "-c", `printf %s "$1" >"$0"`, file, both)
	if out := odd.Shell("elastic-etcd secret ca 2>&1"); strings.Count(out, "BEGIN CERTIFICATE") != 1 || !strings.Contains(out, "is ignored") {
		f.Errorf("with the old file, secret ca prints:\n%s", out)
	}

	if out := odd.Shell(rotate + " 2>&1 || true"); !strings.Contains(out, "no rotation is under way") {
		f.Errorf("with the old file, secret rotate prints:\n%s", out)
	}
}

// takeStep runs a script on all hosts, and then runs on each the commands that status prints for the next step.
func takeStep(f *systemd.Fleet, hosts []*machine.Machine, step, script string) {
	f.Helper()
	for _, h := range hosts {
		h.Run("sh", "-ec", script)
	}
	commands := nextStep(f, hosts[0], step)
	for _, h := range hosts {
		h.Run("sh", "-ec", commands)
		h.WaitFor("a healthy cluster", "etcd.service", func() error {
			_, err := h.Try("elastic-etcd", "status")
			return err
		})
	}
}

// nextStep returns the commands that status prints for the next step. That step must be want, where "" means none.
func nextStep(f *systemd.Fleet, m *machine.Machine, want string) string {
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
