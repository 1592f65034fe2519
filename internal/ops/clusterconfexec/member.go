package clusterconfexec

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Member is this host's member.
type Member struct {
	Host *host.Host
	Unit *etcdunit.Target
}

// StoreOf returns the settings of a cluster, for a host that requires the same signatures as for a rolling operation.
func StoreOf(h *host.Host, c joiner.Cluster) clusterconfstore.Store {
	store := h.SettingsStore(c)
	store.Required = h.Settings().RequiredKeys()
	return store
}

// SharesSettings reports whether this host can take the cluster's settings. That needs the secret, and a configuration
// file from which systemd starts etcd.
func (m Member) SharesSettings() bool {
	s := m.Host.Settings()
	return s.Cluster.File != "" && s.SignsAsMember() && m.Unit.Manager != nil
}

// SyncOptions modify Sync.
type SyncOptions struct {
	DryRun bool
	// Confirms holds the values that the coordinator of config set has just stored, or nil. They come with this host's
	// permit, so a record that has the same values is known to be up to date.
	Confirms clusterconf.Values
}

// Sync updates this host's copy from the cluster, or the cluster from the copy, and publishes this host's report. It returns
// what it has done, as phrases such as "store ...". If nothing has changed, it makes one read request and no write.
func (m Member) Sync(ctx context.Context, s joiner.Status, o SyncOptions) (actions []string, err error) {
	file := m.Host.Settings().Cluster.File
	store := StoreOf(m.Host, s.Cluster)
	before, _ := file.Read() // a damaged copy is replaced
	stored, err := store.Read(ctx, before)
	if err != nil {
		return nil, exit.NotNow(err)
	}

	own := stored.Newest
	isFromCoordinator := o.Confirms != nil && maps.Equal(o.Confirms, own.Values)
	if o.Confirms != nil && !isFromCoordinator {
		return nil, exit.NotNow(errors.New("the key " + clusterconf.RecordKey + " does not have the settings that were just stored"))
	}

	own.Confirmed = own.Exists() && (isFromCoordinator || own.IsConfirmedBy(s.Self, s.Cluster.Members, stored.Reports))

	// Under an alarm, etcd rejects writes, but this host's copy is still updated.
	hasAlarm := len(s.Alarms()) > 0
	if own.Generation != before.Generation && own.Exists() {
		actions = append(actions, fmt.Sprintf("store generation %d of the cluster's settings on this host", own.Generation))
	}

	if stored.NeedsRepair() && !hasAlarm {
		actions = append(actions, fmt.Sprintf("write generation %d of the cluster's settings to %s again", own.Generation, clusterconf.RecordKey))
	}

	if o.DryRun {
		return actions, nil
	}

	if err := m.save(ctx, s, before, own); err != nil {
		return actions, err
	}

	if hasAlarm {
		return actions, nil
	}

	if err := m.share(ctx, s, store, stored); err != nil {
		return actions, exit.NotNow(err)
	}

	return actions, nil
}

// save writes this host's copy, and acts on the changes that the next run of a timer would not pick up.
func (m Member) save(ctx context.Context, s joiner.Status, before, own clusterconf.Copy) error {
	settings := m.Host.Settings()
	if err := settings.Cluster.File.Save(own, settings.SigningKeys()); err != nil {
		return exit.WriteFailed(err)
	}

	if err := settings.Cluster.File.Disinherit(own.Values); err != nil {
		return exit.WriteFailed(err)
	}

	hasChanged := func(name clusterconf.Name) bool { return own.Values[name] != before.Values[name] }
	if hasChanged(clusterconf.SnapshotEvery) { // the generator derives the timer from it
		if err := m.Unit.Reload(ctx); err != nil {
			return err
		}
	}

	// Save a snapshot at once, because the operator wants to see the new recipient or bucket work without waiting for
	// the timer. After a change of the recipient, every host does so: as long as its newest snapshot is encrypted, a
	// host takes a missing recipient for a mistake.
	hasNewLogin := hasChanged(clusterconf.Bucket) || hasChanged(clusterconf.BucketCredentials)
	needsSnapshot := hasChanged(clusterconf.Recipient) || (hasNewLogin && s.Self == s.Cluster.Leader)
	if hasNewLogin || needsSnapshot { // until the next run of maintain, doctor would judge this host by its former destination
		_ = hostinfo.Amend(ctx, m.Host.Store(s.Cluster.ID), s.Self, func(info *hostinfo.Info) { info.Backup = snapcatalog.BackupReport{} })
	}

	if needsSnapshot && !settings.Backup.TimerEnabled.IsZero() {
		return m.Unit.Manager.Restart(ctx, "elastic-etcd-snapshot.service")
	}

	return nil
}

func (m Member) share(ctx context.Context, s joiner.Status, store clusterconfstore.Store, stored clusterconfstore.Contents) error {
	if stored.NeedsRepair() {
		err := store.Write(ctx, stored, stored.Newest.Record)
		if err != nil && !errors.Is(err, clusterconfstore.ErrConflict) { // the other hosts repair it, too
			return err
		}
	}
	return m.publishReport(ctx, s, store, stored)
}

// RefreshReport publishes this host's report after a restart, so that a host that is set up next inherits an edited
// setting. If that fails, the next run of maintain does it.
func (m Member) RefreshReport(ctx context.Context, s joiner.Status) {
	canPublish := s.Quorum && s.Self != 0 && host.CanUseKeys(s.Cluster)
	if !canPublish || !m.SharesSettings() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, host.StatusTimeout)
	defer cancel()
	store := StoreOf(m.Host, s.Cluster)
	stored, err := store.Read(ctx, m.Host.Settings().Cluster.Copy)
	if err == nil {
		err = m.publishReport(ctx, s, store, stored)
	}

	if err != nil {
		m.Host.Log().Debugf("the report of this host's settings was not updated: %v", err)
	}
}

func (m Member) publishReport(ctx context.Context, s joiner.Status, store clusterconfstore.Store, stored clusterconfstore.Contents) error {
	report, err := m.Report(ctx, s)
	if err != nil { // check-config and status report why the next start would fail
		m.Host.Log().Debugf("the report of this host's settings was not updated: %v", err)
		return nil
	}

	return store.Publish(ctx, stored, report)
}

// Read returns what the cluster stores. On a member's host, it replaces that host's report by a new one.
func (m Member) Read(ctx context.Context, s joiner.Status) (clusterconfstore.Contents, error) {
	stored, err := StoreOf(m.Host, s.Cluster).Read(ctx, m.Host.Settings().Cluster.Copy)
	if err != nil || !m.SharesSettings() || s.Data != joiner.OwnMember {
		return stored, err
	}
	if own, err := m.Report(ctx, s); err == nil {
		stored.Reports[s.Self] = own
	}
	return stored, nil
}

// Report describes this host's settings as they are now.
func (m Member) Report(ctx context.Context, s joiner.Status) (clusterconf.Report, error) {
	// This comes first, so that a restart in between makes the report stale rather than wrong.
	started := startOf(ctx, m.Host, s.Own())

	t, err := m.Unit.Reread(ctx)
	if err != nil {
		return clusterconf.Report{}, err
	}

	next, err := m.Host.NextStart(ctx, t)
	if err != nil {
		return clusterconf.Report{}, err
	}

	r := next.Report()
	r.Cluster = s.Cluster.ID
	r.Member = s.Self
	if !next.EtcdConf.IsFullyAnalyzed() { // a script may add listeners
		r.Serving = nil
	}

	if next.Cluster.Copy.Exists() { // otherwise a change of the members would be a needless write
		for _, member := range s.Cluster.Members {
			r.Members = append(r.Members, member.ID)
		}
		slices.Sort(r.Members)
	}

	changed, isKnown := changedSettings(next, t)
	if isKnown {
		r.Started = started
	}

	for _, name := range changed {
		v := r.Settings[name]
		v.AwaitsRestart = true
		r.Settings[name] = v
	}

	return r, nil
}

// changedSettings returns those of the cluster's settings in which the next start differs from the running etcd.
func changedSettings(next settings.Settings, t *etcdunit.Target) (names []clusterconf.Name, isKnown bool) {
	flags, isKnown := restart.ChangedSettings(next, t)
	for _, s := range clusterconf.Settings {
		if s.Name.IsEtcds() && slices.Contains(flags, s.Name.Flag()) {
			names = append(names, s.Name)
		}
	}
	return names, isKnown
}
