package host

import (
	"cmp"
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/joiner"
)

// startCheck is the latest result of package startcheck.
type startCheck struct {
	faults   []joiner.Fault
	cautions []string
	program  startcheck.Program
	at       time.Time
}

// startCheckAge is how long a result serves. Members are probed more often than etcd should be run.
const startCheckAge = 3 * time.Second

// unstartable returns what would make the etcd of this host fail, and what only deserves a warning.
// A host with data only gets warnings, and does not delay its start to run etcd for them.
func (h *Host) unstartable(ctx context.Context, o joiner.Observation) (faults []joiner.Fault, cautions []string) {
	program := startcheck.Program{Package: h.Etcd.Chosen.Etcd, Version: o.EtcdVersion, Release: o.EtcdRelease}
	if o.Disk.State != joiner.DiskData {
		program.Path = h.Etcd.Itself()
	}
	if last := h.startCheck; last.program == program && time.Since(last.at) < startCheckAge {
		return last.faults, last.cautions
	}
	for _, p := range h.Settings.Next.Check(ctx, program) {
		if p.Caution {
			cautions = append(cautions, p.Text)
		} else if !p.Doubt {
			faults = append(faults, joiner.Fault{What: cmp.Or(p.Place, h.Settings.Policy.Unit, "etcd"), Wrong: p.Text, Passing: p.Passing})
		}
	}
	if check := h.Settings.CheckAddress; check != nil {
		if err := check(); err != nil {
			faults = append(faults, joiner.Fault{What: "this start", Wrong: err.Error(), Passing: true})
		}
	}
	if text := h.OwnQuotaWarning(); text != "" && o.Disk.State == joiner.DiskData {
		cautions = append(cautions, text)
	}
	h.startCheck = startCheck{faults, cautions, program, time.Now()}
	return faults, cautions
}

// makeDirs creates the directories that etcd's user may have no right to create.
func (h *Host) makeDirs() error {
	p := h.Settings.Policy
	return recordFailed(h.Settings.Next.Owner().MakeDirs(p.DataDir, p.WALDir))
}
