package host

import (
	"context"

	"github.com/sttts/elastic-etcd/joiner"
)

// Observe reads the data directory, queries the discovery sources, and probes every member that they lead to. It also
// stores the result in h.Last.
//
// On a host with our etcd packages, the observation determines which package to run. The checks of the data and of the
// settings depend on the etcd version, so Observe starts over if the selection has changed.
func (h *Host) Observe(ctx context.Context) (joiner.Observation, error) {
	if h.Observer != nil {
		o, err := h.Observer.Observe(ctx, h.Settings)
		if err == nil {
			h.Last = o
		}
		return o, err
	}
	o, err := h.observe(ctx)
	if err != nil || h.Etcd.Packages == nil {
		return o, err
	}
	var restore joiner.Version
	if r := h.Settings.Policy.Restore; r != nil {
		restore = r.Version
	}
	before, versions := h.Etcd.Binary, h.nextVersion.amend(o.Versions(h.Settings.Policy))
	h.Etcd.Choose(ctx, versions, restore)
	h.Settings.Etcd = h.Etcd.Source
	if h.Etcd.Binary != before {
		if o, err = h.observe(ctx); err != nil {
			return o, err
		}
	}
	if isNew := h.nextVersion.recordFault(h.Etcd.Chosen, o, versions); isNew {
		return h.Observe(ctx)
	}
	o.EtcdLacks = h.Etcd.Lack(o.EtcdVersion)
	h.Last = o
	return o, nil
}

// RecordEtcd records which etcd version the unit runs on the data from now on. A failure is only a warning, because
// the next start can work out the right version from the data and the cluster. RecordEtcd also logs why a host that has
// two minor versions joins with the older one.
func (h *Host) RecordEtcd() {
	v := h.nextVersion.amend(h.Last.Versions(h.Settings.Policy))
	if v.NoUpgrade != "" && h.Last.EtcdVersion == v.Cluster && h.nextVersion.isInstalled {
		h.Reporter.Log.Warnf("this host joins with etcd %s, although it has %s: %s", v.Cluster, v.Cluster.Next(), v.NoUpgrade)
	}
	if err := h.Etcd.RecordStart(h.Last.EtcdVersion); err != nil {
		h.Reporter.Log.Warnf("the minor version of this host's etcd is not recorded: %v", err)
	}
}
