package setup

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/interrupt"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestRepetitionFinishesTheJob(t *testing.T) {
	shared := newSecret(t)
	for name, isNew := range map[string]bool{"initial member": true, "joining host": false} {
		t.Run(name, func(t *testing.T) {
			interrupt.EachWrite(t, func(t *testing.T) interrupt.Host {
				h := newHost(t)
				h.secret = shared
				h.offered.Values = clusterconf.Values{clusterconf.Quota: "8000000000"}
				h.write("/tmp/password", "only a test", 0o600)

				run := func() error {
					req := h.request().with("user", "root").with("password-file", "/tmp/password")
					req.New = isNew
					_, err := h.run(req)
					return err
				}
				return interrupt.Host{Run: run, State: h.state}
			})
		})
	}
}

func TestFinishedSetupLeavesNoJob(t *testing.T) {
	h := newHost(t)
	h.setUpInitialMember()

	if job := statedir.JobFileOf(h.root).Read(); job.Command() != "" {
		t.Errorf("the job %q remains", job.Args)
	}
}

func TestTemporaryPasswordIsCopied(t *testing.T) {
	const copied = confwrite.CopiesDir + "/password-file"
	h := newHost(t)
	req := h.request().with("user", "root").with("password-file", "/var/tmp/password")

	for _, password := range []string{"first", "second"} {
		h.write("/var/tmp/password", password, 0o644)
		_, err := h.run(req)
		h.must(err)
		if got := h.read(copied); got != password {
			t.Errorf("the copy has %q, want %q", got, password)
		}
	}

	if !isPrivate(h.root + copied) {
		t.Error("other users can read the copy")
	}
	if got := h.read(confwrite.Path); !strings.Contains(got, "PASSWORD_FILE="+copied) {
		t.Errorf("the configuration does not name the copy:\n%s", got)
	}

	h.must(os.Remove(h.root + "/var/tmp/password"))
	_, err := h.leavesNoTrace(req)
	h.must(err)
}

func TestRefusedSetupLeavesNoCopy(t *testing.T) {
	h := newHost(t)
	h.write("/tmp/password", "only a test", 0o600)
	h.hostErr = exit.Refused(errors.New("injected"))

	_, err := h.leavesNoTrace(h.request().with("user", "root").with("password-file", "/tmp/password"))
	h.wantError(err, joiner.ExitNeedsHuman, "injected")
}

func TestJobRepeatsTheCommand(t *testing.T) {
	for want, req := range map[string]Request{
		"setup --name=n1": {},
		"setup --daily-snapshot=no --inherit=yes --name=n1":    {DailySnapshot: "no", Inherit: "yes"},
		"setup --name=n1 --new=true --no-block=true":           {New: true, NoBlock: true},
		"setup --name=n1 --no-start=true --open-firewall=true": {NoStart: true, OpenFirewall: true},
	} {
		r := run{Request: req}
		r.Flags = confwrite.Flags{"name": "n1"}
		if got := strings.Join(r.job().Args, " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDryRunFinishesNoJob(t *testing.T) {
	h := newHost(t)
	h.setUpInitialMember()
	_, err := statedir.JobFileOf(h.root).Begin(statedir.Job{Args: []string{command}})
	h.must(err)

	req := h.request()
	req.DryRun = true
	_, err = h.leavesNoTrace(req)
	h.must(err)
}
