package clusterconfexec

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// Handler executes this host's share of config set: the tasks rollout.ApplySettings and rollout.StoreSettings.
type Handler struct {
	Member
}

var errNoConfiguration = errors.New("only an etcd that systemd starts from /etc/elastic-etcd/elastic-etcd.conf can take the cluster's settings")

// Check implements rolloutexec.Handler. It reports whether this host has to store the task's settings, or to restart
// etcd for them. An error means that the host cannot take them, whatever the value of due.
func (h Handler) Check(ctx context.Context, task rollout.Task) (due bool, err error) {
	if !h.SharesSettings() || !h.Unit.RunsApply() {
		return false, errNoConfiguration
	}

	values, err := clusterconf.ParseText(task.Settings)
	if err != nil {
		return false, err
	}

	unit := h.Unit.WithProposal(proposalOf(values, task))
	next, err := h.Host.NextStart(ctx, unit)
	if err != nil {
		return false, err
	}

	if own := next.Cluster.Copy; own.Generation > task.Generation {
		return false, fmt.Errorf("it has generation %d of the settings, and the command has read generation %d from the cluster", own.Generation, task.Generation)
	}

	if err := checkBackups(next); err != nil {
		return false, err
	}

	if err := h.tryNewBucket(ctx, next); err != nil {
		return false, err
	}

	if task.Verb == rollout.StoreSettings {
		return true, nil
	}

	changed, isKnown := changedSettings(next, unit)
	flags, _ := restart.ChangedSettings(next, unit)
	// clusterconf.Removable lists the settings for etcd's metrics URLs, its v2 API and its gRPC gateway.
	changesListener := slices.ContainsFunc(clusterconf.Removable, func(name clusterconf.Name) bool { return slices.Contains(flags, name.Flag()) })
	if isKnown && len(changed) == 0 && !changesListener {
		return false, nil
	}

	// If etcd was started without elastic-etcd, as before an adoption, its settings are unknown. A restart is still
	// useless if this host overrides all of the cluster's settings for etcd.
	gainsNothing := !isKnown && task.Unset == "" && overridesAll(next, values)
	if gainsNothing && h.runsWithQuotaOf(ctx, next) {
		return false, nil
	}

	if err := h.checkKeepsV2(ctx, next); err != nil {
		return true, err
	}

	// A container may get only the variables that its command line lists.
	if err := next.EtcdConf.CheckDelivery(next.BootstrapConfig()); err != nil {
		return true, err
	}

	return true, restart.Check(ctx, h.Host, unit)
}

// overridesAll reports whether the host has its own value for each of etcd's settings that the cluster has or will have.
func overridesAll(next settings.Settings, values clusterconf.Values) bool {
	reachesEtcd := func(name clusterconf.Name) bool {
		return name.IsEtcds() && next.HostValues[name].Source != clusterconf.FromHost
	}
	return !slices.ContainsFunc(slices.Concat(values.Names(), next.Cluster.Copy.Values.Names()), reachesEtcd)
}

// runsWithQuotaOf reports whether this host's etcd is up, and does not contradict the quota of its next start.
func (h Handler) runsWithQuotaOf(ctx context.Context, next settings.Settings) bool {
	s, err := host.AwaitQuorum(ctx, h.Host.Settings().Policy, h.Host.Observe)
	if err != nil {
		return false
	}

	own := Processes(ctx, h.Host, s)[s.Self]
	return own.IsUp && !own.ContradictsQuota(next.HostValues[clusterconf.Quota].Value)
}

// proposalOf returns the values with which a start tries the task. Besides the cluster's settings, they list the hosts'
// own values that the task replaces, and have an empty value for each inherited setting that it removes.
func proposalOf(values clusterconf.Values, task rollout.Task) clusterconf.Values {
	all := clusterconf.ParseReplaced(task.Replaced).Proposal(values)
	for name := range strings.FieldsSeq(task.Unset) {
		all[clusterconf.Name(name)] = ""
	}
	return all
}

// checkKeepsV2 refuses to remove the inherited v2 API while it has keys.
func (h Handler) checkKeepsV2(ctx context.Context, next settings.Settings) error {
	if !h.Host.Settings().Cluster.Inherited.Listeners.V2 || next.Report().Serving.V2 {
		return nil
	}

	s, _, _ := h.Host.Observe(ctx) // restart.Check reports any error
	served := h.Host.Serving(s).Served(ctx, nil)
	if slices.ContainsFunc(served, func(e serving.Endpoint) bool { return e.API == serving.V2 }) {
		return errors.New("the v2 API still has keys: first move its clients to the v3 API, and delete those keys")
	}
	return nil
}

// checkBackups returns the error with which the timers of the snapshots would fail.
func checkBackups(next settings.Settings) error {
	_, err := next.Backup.Location()
	return cmp.Or(err, next.Backup.Recipients.Check(), next.Backup.CheckFrequent())
}

// bucketTimeout is short, because the coordinator waits for the check.
const bucketTimeout = 3 * time.Second

// tryNewBucket fails if the store rejects this host, which would stop the frequent snapshots. It only warns if there is no
// answer, because that may pass.
func (h Handler) tryNewBucket(ctx context.Context, next settings.Settings) error {
	isNew := func(name clusterconf.Name) bool { return next.Cluster.Values[name] != next.Cluster.Copy.Values[name] }
	at, _ := next.Backup.Location()
	hasNewLogin := isNew(clusterconf.Bucket) || isNew(clusterconf.BucketCredentials)
	if at == nil || !hasNewLogin {
		return nil
	}

	login := next.Bucket
	keys, err := clusterconf.DecryptCredentials(next.SigningKeys(), next.Cluster.Values[clusterconf.BucketCredentials])
	if err == nil && next.HostValues[clusterconf.BucketCredentials].Source == clusterconf.FromCluster { // they are not in their file yet
		login.Env = slices.Concat(environ.Vars{"AWS_ACCESS_KEY_ID=" + keys.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + keys.SecretAccessKey}, login.Env)
	}

	ctx, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	b, _, err := backup.OpenBucket(*at, login)
	if err == nil {
		err = b.Objects.CheckAccess(ctx, false)
	}

	if bucket.IsRejection(err) {
		return fmt.Errorf("it could upload no snapshots: %w", err)
	}

	if err != nil {
		h.Host.Reporter().Warn("snapshots cannot be uploaded yet: "+err.Error(), nil)
	}

	return nil
}

// Do implements rolloutexec.Handler.
func (h Handler) Do(ctx context.Context, task rollout.Task, confirmation restart.Confirmation) error {
	values, err := clusterconf.ParseText(task.Settings)
	if err != nil {
		return err
	}

	if task.Verb == rollout.ApplySettings {
		return h.restartWith(ctx, proposalOf(values, task), task, confirmation)
	}

	// Delete the inherited settings that the task unsets. Sync deletes those that the cluster's values replace.
	if err := h.Host.Settings().Cluster.File.Disinherit(proposalOf(clusterconf.Values{}, task)); err != nil {
		return exit.WriteFailed(err)
	}

	policy := h.Host.Settings().Policy
	s, o, err := host.AwaitStatus(ctx, policy, h.Host.Observe)
	if err := cmp.Or(err, host.RequireQuorum(policy, o, s)); err != nil {
		return err
	}

	if _, err := h.Sync(ctx, s, SyncOptions{Confirms: values}); err != nil {
		return err
	}

	restart.RefreshHostInfo(ctx, h.Host, h.Unit, o)
	return nil
}

// restartWith restarts etcd with pending values. If etcd fails or hangs, it is started again with the values of this
// host's copy, which needs no quorum.
func (h Handler) restartWith(ctx context.Context, values clusterconf.Values, task rollout.Task, confirmation restart.Confirmation) error {
	file := h.Host.Settings().Cluster.File
	_, err := restart.Run(ctx, h.Host, h.Unit.WithProposal(values), restart.Options{
		Confirmation: confirmation,
		Yes:          task.Outage, // the operator accepts the outage of a cluster of one or two voters
		Before: func(context.Context) error {
			if err := file.SetPending(values); err != nil {
				return exit.WriteFailed(err)
			}
			return nil
		},
		Undo:       func(context.Context, bool) (bool, error) { return true, file.ClearPending() },
		UndoIfSlow: true,
	})

	return err
}
