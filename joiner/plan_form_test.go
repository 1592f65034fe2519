package joiner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

func TestFormOfARestartWithoutQuorum(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Observation)
		want   int // how many steps follow the restart without any check, or -1 for no form
	}{
		"it precedes a recovery":      {func(*Observation) {}, 1},
		"enough members answer":       {func(o *Observation) { o.Disk.Members[1].Health.Reached = "https://n2" }, 0},
		"the member has been removed": {func(o *Observation) { o.Disk.Removed = true }, -1},
	} {
		t.Run(name, func(t *testing.T) {
			p, o := Policy{Unit: "etcd.service"}, survivor()
			c.change(&o)
			s, _ := StatusOf(p, o)
			step := advice.Text("restart without any check")
			form, got := restarting{p: p, o: o, s: s}.outageForm(step), -1
			for i := 0; form != nil && i < len(form.Steps); i++ {
				if form.Steps[i].Equal(step) {
					got = len(form.Steps) - 1 - i
				}
			}
			if got != c.want {
				t.Errorf("%d steps follow in %+v, want %d", got, form, c.want)
			}
		})
	}
}

func TestObstaclesOfTLSAndAuth(t *testing.T) {
	for want, c := range map[string]struct {
		failure   Failure
		hasSecret bool
	}{
		"elastic-etcd maintain":              {Failure{Denied: TLSFailed, Dated: true}, true},
		"renew the certificate of this host": {Failure{Denied: TLSFailed, Dated: true}, false},
		"check the user and the password":    {Failure{Denied: AuthFailed}, false},
		"whether etcd hangs":                 {Failure{Hangs: true}, false},
		"whether a proxy or another program": {Failure{}, false},
	} {
		f := c.failure
		f.URL, f.Request.Cause = "https://10.0.0.2:2379", "cause"
		if got, _ := f.Obstacle(c.hasSecret); !strings.Contains(got.Check, want) {
			t.Errorf("the advice for %+v is %q, want %q in it", f, got.Check, want)
		}
	}
}

func TestFormOfAnExpiredCertificate(t *testing.T) {
	f := Failure{URL: "https://10.0.0.2:2379", Denied: TLSFailed, Dated: true}
	got := f.plan(Policy{HasSecret: true}, "", nil).Form()
	if got == nil || !strings.Contains(fmt.Sprint(got.Steps), "elastic-etcd maintain") {
		t.Errorf("the form is %+v, want a step that renews the certificates", got)
	}

	f.URL = "https://%"
	if got := f.expiryForm(Policy{}); got != nil {
		t.Errorf("the form for a URL without a host is %+v, want none", *got)
	}
}

func TestHostWithAHookIsNotSentToSetup(t *testing.T) {
	f := Failure{URL: "https://10.0.0.2:2379", Denied: TLSFailed}
	if got := f.plan(Policy{HasSecret: true, HasHook: true}, "", nil).Form(); got != nil {
		t.Errorf("the form is %+v, want none", *got)
	}
}

func TestPortsText(t *testing.T) {
	for url, want := range map[string]string{"https://n1:2380": "the port 2380", "unix://n1": "etcd's ports"} {
		if got := portsText([]string{url}); got != want {
			t.Errorf("portsText(%q) = %q, want %q", url, got, want)
		}
	}
}
