package host

import (
	"context"
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/util/exit"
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

// SettingsStore returns the settings of a cluster, for a host that accepts a signature with any of its secrets.
func (h *Host) SettingsStore(c joiner.Cluster) clusterconfstore.Store {
	return clusterconfstore.Store{Etcd: h.Store(c.ID), Cluster: c, Keys: h.Settings.SigningKeys()}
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
