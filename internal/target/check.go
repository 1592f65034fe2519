package target

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/hostconf"
)

// CheckWiring reports a unit that would start etcd without elastic-etcd.
func (t *Target) CheckWiring(h *hostconf.Config) []hostconf.Finding {
	switch {
	case t.Manager == nil: // systemd does not run
		return nil
	case !t.Unit.Loaded:
		return []hostconf.Finding{{Text: "unit " + h.Unit + " not found: install etcd, or set ELASTIC_ETCD_UNIT=NAME.service to the unit that starts it"}}
	case !t.Unit.Wired:
		return []hostconf.Finding{{Text: h.Unit + " does not call elastic-etcd yet: run systemctl daemon-reload"}}
	}
	return nil
}

// CheckDefaultUnit asks systemd about etcd.service if another unit is configured.
func (t *Target) CheckDefaultUnit(ctx context.Context, h *hostconf.Config) []hostconf.Finding {
	if t.Manager == nil || h.Unit == generator.DefaultUnit {
		return nil
	}
	u, err := t.Manager.Unit(ctx, generator.DefaultUnit)
	if err != nil {
		return []hostconf.Finding{{Text: err.Error(), Warning: true}}
	}
	return startsBeside(u, h.Unit)
}

// startsBeside warns of a unit that starts an etcd without elastic-etcd at boot. If it is
// another name of the configured one, it is wired.
func startsBeside(u generator.Unit, configured string) []hostconf.Finding {
	if !u.Loaded || !u.Enabled || u.Wired {
		return nil
	}
	return []hostconf.Finding{{Warning: true, Text: fmt.Sprintf("%s starts at boot, too, and without elastic-etcd, which configures %s: unless both are meant to run, run systemctl disable --now %s", u.Name, configured, u.Name)}}
}
