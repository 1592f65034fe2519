package start

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// ErrSettingsChanged ends a start that has just changed this host's copy of the cluster's settings, which are those of
// config set. The caller must read the settings again and start over, because they decide whether this host can join,
// and how its etcd starts.
var ErrSettingsChanged error = settingsChanged{}

type settingsChanged struct{}

func (settingsChanged) Error() string {
	return "this host's copy of the cluster's settings has changed"
}

// OutdatesPolicy makes joiner.Run stop at once, without releasing the membership lock.
func (settingsChanged) OutdatesPolicy() {}

// fetchSettings gives a host that is about to join a copy of the cluster's settings. It discards an earlier copy,
// which may be from a cluster that had the same ID, because it was bootstrapped at the same addresses. It returns
// ErrSettingsChanged if the copy differs from the settings with which the host was opened.
func (st *Start) fetchSettings(ctx context.Context, o joiner.Observation) error {
	h := st.host
	own := h.Settings().Cluster
	s, _ := joiner.StatusOf(h.Settings().Policy, o)
	joins := o.Disk.State == joiner.DiskFresh && s.Quorum
	canRead := own.File != "" && h.Settings().CanSign() && host.CanUseKeys(s.Cluster)
	if !joins || !canRead {
		return nil
	}

	store := h.SettingsStore(s.Cluster)
	stored, err := store.Read(ctx, clusterconf.Copy{})
	if err != nil {
		return err
	}

	st.settingsFetchedAt = time.Now()
	if err := own.File.Save(stored.Newest, store.Keys); err != nil {
		return exit.WriteFailed(err)
	}

	hasInherited, err := st.inheritIfDue(ctx, s, stored)
	if err == nil && !hasInherited {
		hasInherited, err = st.inheritCompaction(ctx, s, stored)
	}
	if err != nil {
		return err
	}

	if hasInherited || !stored.Newest.SetsSameAs(own.Copy.Record) {
		return ErrSettingsChanged
	}

	return nil
}

// refreshSettings keeps the copy of a waiting host up to date. Its only error is ErrSettingsChanged, because only the
// fetch before a change of the membership must succeed.
func (st *Start) refreshSettings(ctx context.Context, o joiner.Observation) error {
	if time.Since(st.settingsFetchedAt) <= host.PeerProbeInterval {
		return nil
	}
	if err := st.fetchSettings(ctx, o); errors.Is(err, ErrSettingsChanged) {
		return err
	}
	return nil
}

// inheritIfDue copies settings from the members, if setup has left that to a start because it could not reach the
// cluster.
func (st *Start) inheritIfDue(ctx context.Context, s joiner.Status, stored clusterconfstore.Contents,
) (hasChanged bool, err error) {
	h := st.host
	file := h.Settings().Cluster.File
	if before, _ := file.Inherited(); !before.Due {
		return false, nil
	}

	inherited, warnings := h.PlanInheritance(ctx, s, stored)
	if err := file.SaveInherited(inherited); err != nil {
		return false, exit.WriteFailed(err)
	}

	for _, w := range warnings {
		logrole.Warn(h.Log(), w)
	}

	if !inherited.IsEmpty() {
		h.Log().Info("this host inherits from the members: " + strings.Join(inherited.Describe(), ", "))
	}

	return !inherited.IsEmpty(), nil
}

// issueCertificateToJoin makes sure that a host without data has a certificate that the members accept. It runs before
// the probe of their peer ports, which presents that certificate.
func (st *Start) issueCertificateToJoin(ctx context.Context, o joiner.Observation) {
	h := st.host
	mayJoin := o.Disk.State == joiner.DiskFresh && len(o.Clusters) > 0
	if !mayJoin || h.Settings().Certs == nil || time.Since(st.secretChosenAt) < host.PeerProbeInterval {
		return
	}
	st.secretChosenAt = time.Now()
	// Choose stores its choice of the signing secret in the settings' Certs, where Renew finds it. It also removes from
	// the settings a secret that the cluster has dropped.
	h.Secrets().Choose(ctx, func() joiner.Observation { return o })
	if renewed, err := h.Settings().Certs.Renew(time.Now()); err != nil {
		h.Log().Warnf("sign this host's certificates: %v", err)
	} else if len(renewed) > 0 {
		h.Scanner().ForgetPeerPorts()
	}
}

// dropFormerSettings keeps a new cluster from inheriting the settings of the one in which this host was a member before.
func dropFormerSettings(own conffile.Cluster, c joiner.EtcdConfig, d joiner.Disk) (hasChanged bool, _ error) {
	bootstraps := c.InitialClusterState == joiner.StateNew && d.State == joiner.DiskFresh
	hasSettings := own.Copy.Exists() || !(own.Inherited.IsEmpty() || hasOnlyDefaultCompaction(own.Inherited))
	hasFiles := hasSettings || own.Inherited.Due
	if !bootstraps || !hasFiles {
		return false, nil
	}

	err := errors.Join(own.File.Save(clusterconf.Copy{}, nil), own.File.SaveInherited(clusterconf.Inheritance{}))
	switch {
	case !hasSettings: // there was only the note that an inheritance is due, which changes no setting
		return false, nil
	case err != nil:
		return false, exit.WriteFailed(err)
	}

	return true, nil
}

// dropInheritedV2 forgets the v2 API at the first start of an etcd that has none.
func dropInheritedV2(own conffile.Cluster, version joiner.Version, log *logrus.Logger) (hasChanged bool) {
	if !own.Inherited.Listeners.V2 || !version.Known() || version.HasV2() {
		return false
	}

	if err := own.File.Disinherit(clusterconf.Values{clusterconf.V2API: ""}); err != nil {
		log.Warnf("etcd %s ignores the inherited %s, which could not be removed: %v", version, clusterconf.V2API, err)
		return false
	}
	return true
}
