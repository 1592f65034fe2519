package setup

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestFormsOfAStart(t *testing.T) {
	drawn := func(f advice.Form) screen.Drawer {
		return screen.DrawFunc(func(p *screen.Page) { p.Form(screen.Bad, f) })
	}
	failed := func(status string, o joiner.Observation) screen.Drawer {
		policy := joiner.Policy{DataDir: "/var/lib/etcd", HasSecret: true, Endpoints: true}
		w := Watch{Unit: "etcd.service", Decide: func(context.Context) joiner.Plan { return joiner.Decide(policy, o) }}
		err, _ := errors.AsType[*exit.Error](w.explainFailure(t.Context(), generator.State{Status: status}))
		return drawn(err.Shown())
	}
	waiting := func(sub, status string) screen.Drawer {
		w := Watch{PeerURLs: []string{"https://10.0.0.4:2380"}}
		return drawn(*w.describe(generator.State{Sub: sub, Status: status}, time.Now()).form)
	}

	const peer = "https://10.0.0.2:2380"
	voter := joiner.Disk{MemberID: 1, Members: []joiner.Member{{ID: 1}}}
	blocked := func(seen ...joiner.Sighting) screen.Drawer {
		return drawn(*obstacles(7, []joiner.Member{{PeerURLs: []string{peer}}}, seen, true).form(voter))
	}
	tlsFails := func(f joiner.Failure) screen.Drawer {
		f.URL, f.Error, f.Denied = peer, "GET: tls: x509", joiner.TLSFailed
		return failed("refused (tls-failed, exit 78): x509", joiner.Observation{Contacts: 1, Failures: []joiner.Failure{f}})
	}

	screentest.Run(t, "testdata/forms.txt", map[string]screen.Drawer{
		"damaged": failed("refused (data-damaged, exit 78): damaged", joiner.Observation{
			Disk: joiner.Disk{State: joiner.DiskDamaged, MemberID: 1, Detail: `"member/snap/db" is empty`},
		}),
		"only-the-status": failed("refused (name-in-use, exit 78): n1 is listed already; what to do: choose another name",
			joiner.Observation{}),
		"other-secret":        tlsFails(joiner.Failure{Secret: "0badc0de"}),
		"foreign-certificate": tlsFails(joiner.Failure{}),
		"expired":             tlsFails(joiner.Failure{Dated: true}),
		"retry":               waiting("auto-restart", "not now (data-no-space, exit 75): 2 MB are free; what to do: free space"),
		"wait":                waiting("condition", "waiting (full): no member is dead, 5s left; what to do: raise the size"),
		"firewall":            waiting("condition", "waiting (member-undialable): dial tcp, 5s left"),
		"first-host":          blocked(),
		"first-host-tls":      blocked(joiner.Sighting{URL: peer, Error: "x509", Denied: joiner.TLSFailed}),
	})
}

func TestRetryOfAWaitHasTheSameCause(t *testing.T) {
	w := Watch{PeerURLs: []string{"https://10.0.0.4:2380"}}
	wait := w.describe(generator.State{Sub: "condition", Status: "waiting (member-undialable): a, 5s left"}, time.Now())
	for status, want := range map[string]bool{
		"not now (member-undialable, exit 75): b": true,
		"not now (data-no-space, exit 75): b":     false,
	} {
		retry := w.describe(generator.State{Sub: "auto-restart", Status: status}, time.Now())
		if got := wait.hasSameCause(retry); got != want {
			t.Errorf("%s: hasSameCause() = %t, want %t", status, got, want)
		}
	}
}
