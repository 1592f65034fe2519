package setup

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// testFirewall is a ufw that may have closed the peer port.
type testFirewall struct {
	closed bool
	err    error // the error that Open returns
}

func (f *testFirewall) Inspect(context.Context, settings.Settings) []firewall.Finding {
	if !f.closed {
		return nil
	}
	return []firewall.Finding{{Firewall: "ufw", Closed: []int{2380}, Commands: [][]string{{"ufw", "allow", "2380/tcp"}}}}
}

func (f *testFirewall) Open(context.Context, firewall.Finding) error {
	f.closed = f.err != nil
	return f.err
}

func (*testFirewall) HealthCheckWarnings(context.Context, settings.Settings) []string { return nil }

func TestFirewallChangesOnlyOnRequest(t *testing.T) {
	for name, c := range map[string]struct {
		open, dryRun       bool
		err                error
		staysClosed, warns bool
		code               int
	}{
		"by default":         {staysClosed: true, warns: true},
		"a dry run":          {dryRun: true, staysClosed: true, warns: true},
		"on request":         {open: true},
		"request in dry run": {open: true, dryRun: true, staysClosed: true},
		"ufw fails":          {open: true, err: errors.New("no"), staysClosed: true, code: 78},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.firewall = testFirewall{closed: true, err: c.err}
			req := h.request()
			req.OpenFirewall, req.DryRun = c.open, c.dryRun
			report, err := h.run(req)
			warns := len(report.Firewall) == 1 && slices.Contains(advice.Strings(report.Warnings), report.Firewall[0])
			if exit.Code(err) != c.code || h.firewall.closed != c.staysClosed || warns != c.warns || report.hasAction(OpenFirewall) != c.open {
				t.Errorf("closed: %t, error: %v, report: %+v", h.firewall.closed, err, report)
			}
			if report.hasAction(Start) != (err == nil) {
				t.Errorf("with the error %v, the changes are %v", err, report.Changes)
			}
		})
	}
}
