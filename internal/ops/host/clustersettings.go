package host

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// ErrSettingsChanged ends the decision of a host without data whose copy of the cluster's settings has just changed. The
// caller must resolve the settings again and start over, because they decide whether this host can join, and how its etcd starts.
var ErrSettingsChanged = errors.New("this host's copy of the cluster's settings has changed")

// settingsFetch is the state of fetchSettings.
type settingsFetch struct {
	at         time.Time
	hasChanged bool
}

// fetchSettings gives a host that is about to join a copy of the cluster's settings. It discards an earlier copy, which may
// be from a cluster that had the same ID, because it was bootstrapped at the same addresses.
func (h *Host) fetchSettings(ctx context.Context, o joiner.Observation) error {
	own := h.Settings.Cluster
	s, _ := joiner.StatusOf(h.Settings.Policy, o)
	joins := h.decidesStart && o.Disk.State == joiner.DiskFresh && s.Quorum
	canRead := own.File != "" && h.Settings.CanSign() && CanUseKeys(s.Cluster)
	if !joins || !canRead {
		return nil
	}

	store := h.SettingsStore(s.Cluster)
	stored, err := store.Read(ctx, clusterconf.Copy{})
	if err != nil {
		return err
	}

	h.settingsFetch.at = time.Now()
	if err := own.File.Save(stored.Newest, store.Keys); err != nil {
		return exit.WriteFailed(err)
	}

	hasInherited, err := h.inheritIfDue(ctx, s, stored)
	if err != nil {
		return err
	}

	if hasInherited || !stored.Newest.SetsSameAs(own.Copy.Record) {
		h.settingsFetch.hasChanged = true
		return ErrSettingsChanged
	}

	return nil
}

// refreshSettings keeps the copy of a waiting host up to date. Only the fetch before a change of the membership must succeed.
func (h *Host) refreshSettings(ctx context.Context, o joiner.Observation) error {
	if time.Since(h.settingsFetch.at) > peerProbeInterval {
		_ = h.fetchSettings(ctx, o)
	}
	if h.settingsFetch.hasChanged {
		return ErrSettingsChanged
	}
	return nil
}

// inheritIfDue makes up for a setup that could not reach the cluster.
func (h *Host) inheritIfDue(ctx context.Context, s joiner.Status, stored clusterconfstore.Contents) (hasChanged bool, err error) {
	file := h.Settings.Cluster.File
	if before, _ := file.Inherited(); !before.Due {
		return false, nil
	}

	inherited, warnings := h.PlanInheritance(ctx, s, stored)
	if err := file.SaveInherited(inherited); err != nil {
		return false, exit.WriteFailed(err)
	}

	for _, w := range warnings {
		logrole.Warn(h.Reporter.Log, w)
	}

	if !inherited.IsEmpty() {
		h.Reporter.Log.Info("this host inherits from the members: " + strings.Join(inherited.Describe(), ", "))
	}

	return !inherited.IsEmpty(), nil
}

// issueCertificateToJoin makes sure that a host without data has a certificate that the members accept. It runs before
// the probe of their peer ports, which presents that certificate.
func (h *Host) issueCertificateToJoin(ctx context.Context, o joiner.Observation) {
	mayJoin := h.decidesStart && o.Disk.State == joiner.DiskFresh && len(o.Clusters) > 0
	if !mayJoin || h.Settings.Certs == nil || time.Since(h.secretChosenAt) < peerProbeInterval {
		return
	}
	h.secretChosenAt = time.Now()
	h.Secrets().Choose(ctx, func() joiner.Observation { return o })
	if renewed, err := h.Settings.Certs.Renew(time.Now()); err != nil {
		h.Reporter.Log.Warnf("sign this host's certificates: %v", err)
	} else if len(renewed) > 0 {
		h.peerProbe = peerProbe{}
	}
}
