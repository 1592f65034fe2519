package recover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/guard"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Recovery executes a recovery plan on this host.
type Recovery struct {
	*host.Host
	// FirstAid is nil unless the host is unadopted. It is installed before the first step that changes the data.
	FirstAid *firstaid.Config
	// IgnoresBackups recovers from this host even if the backups have later writes.
	IgnoresBackups bool

	target  *etcdunit.Target
	config  *conffile.Config // nil if this host has no configuration
	guard   guard.Guard
	markers markers
	plan    recovery.Plan
	seen    recovery.Host      // the latest observation
	latest  joiner.Observation // the one that Observe has returned last
	logged  map[string]bool    // the messages that have been logged, so that they are not repeated
	alarms  []string           // advice about the alarms of the recovered cluster
	ending  logrole.Role       // of the log entry that says what is left to do

	backups          *snapshots.Comparison // nil until checkBackups has read them
	found            findings
	hasShownFindings bool
	wasOutvoted      bool // the recovery deletes that verdict
}

// markers reads and writes the recovery marker of a cluster.
type markers interface {
	RecoveryMarker(ctx context.Context, cluster joiner.ID) (*joiner.RecoveryMarker, error)
	MarkRecovered(ctx context.Context, cluster joiner.ID, r joiner.RecoveryMarker) error
}

// NewRecovery returns a Recovery that owns h and t: its Close closes both. config is nil if the
// host has no configuration. RunAsSoleSurvivor needs no plan.
func NewRecovery(h *host.Host, t *etcdunit.Target, config *conffile.Config, plan recovery.Plan) *Recovery {
	return &Recovery{
		Host: h, target: t, config: config, guard: *guard.Of(h, t), markers: h.Client(), plan: plan, logged: map[string]bool{},
	}
}

// Close closes the host and the target.
func (r *Recovery) Close() {
	r.Host.Close()
	r.target.Close()
}

// Run observes, decides and executes one step at a time until the plan is done. Every step can be repeated, so a run
// that was killed can be continued by another. confirmedID is the value of --confirm.
//
// --timeout limits only the waiting, not the reading and copying of the data, which can take long. Its clock therefore
// starts once the data has been read, and starts again once the data has been copied.
func (r *Recovery) Run(unlimited context.Context, confirmedID string) error {
	r.ReadAhead(unlimited)
	ctx, cancel := context.WithTimeout(unlimited, r.Settings().Timeout)
	defer cancel()
	for {
		step, err := r.nextStep(ctx, confirmedID)
		if err == nil {
			err = r.runStep(ctx, step)
		}
		var noAnswer notServingError
		switch {
		case errors.As(err, &noAnswer): // etcd may still be electing a leader
			r.logOnce(logrole.Activity, recovery.Wait, "waiting until etcd serves: "+noAnswer.Error())
		case err != nil || step == recovery.Done:
			return err
		case step == recovery.Prepare:
			return r.Run(unlimited, confirmedID)
		case step != recovery.Wait && step != recovery.Start:
			continue
		}
		sleep.For(ctx, time.Second)
		switch {
		case ctx.Err() == nil:
			continue
		case noAnswer.error != nil:
			return exit.NotNow(fmt.Errorf("%w; then run the same command again", noAnswer))
		default:
			return exit.NotNow(advice.Errorf("etcd is not serving yet: " +
				"run `elastic-etcd explain` to see why it does not start; then run the same command again"))
		}
	}
}

// notServingError is the error of a request to a cluster that has only just started. Run retries after such an error.
type notServingError struct{ error }

// nextStep observes, and returns the step that the plan calls for.
func (r *Recovery) nextStep(ctx context.Context, confirmedID string) (recovery.Step, error) {
	var err error
	if r.seen, err = r.observe(ctx); err != nil {
		return "", err
	}

	step, err := r.plan.Next(r.seen, confirmedID)
	refused, ok := errors.AsType[*recovery.Refusal](err)
	asksConsent := ok && refused.Reason == recovery.NotConfirmed
	if asksConsent || step == recovery.Prepare {
		if err := r.checkBackups(ctx, r.seen.Data); err != nil {
			return "", err
		}
		r.reportData()
	}

	return step, r.adviseComparison(err)
}

// logOnce logs text, unless it has been logged for this step before.
func (r *Recovery) logOnce(role logrole.Role, step recovery.Step, text string) {
	if what := string(step) + text; !r.logged[what] {
		role.In(r.Log()).Info(text)
		r.logged[what] = true
	}
}

// Observe observes the host, and keeps the result for the step that follows.
func (r *Recovery) Observe(ctx context.Context) (joiner.Status, joiner.Observation, error) {
	s, o, err := r.Host.Observe(ctx)
	if err == nil {
		r.latest = o
	}
	return s, o, err
}

// observe returns what the plan needs to know about this host and its cluster.
func (r *Recovery) observe(ctx context.Context) (seen recovery.Host, err error) {
	_, o, err := r.Observe(ctx)
	if err != nil {
		return seen, exit.Refused(err)
	}

	d := o.Disk
	seen = recovery.Host{Cluster: d.ClusterID, Member: d.MemberID, Running: d.Running, Archived: len(d.Archives) > 0}
	if d.Recovery != nil {
		seen.Begun, seen.Open = d.Recovery.Plan, d.Recovery.Open()
	}

	if denial, denied := joiner.NotRoot(r.Settings().Policy, o, "finish a recovery"); denied && denial.Reason != joiner.TLSFailed && r.plan.AsksCluster(seen) {
		hint := advice.Of("%s; then run the same command again", denial.Advice())
		return seen, exit.OfPlanWithReason(denial).WithHint(hint)
	}

	if c, found := r.plan.Trusted(o); found {
		if err := r.observeCluster(ctx, c, &seen); err != nil {
			return seen, err
		}
	}

	if err := r.observeOldMembers(ctx, o, &seen); err != nil {
		return seen, err
	}

	if d.State != joiner.DiskFresh && !d.Running && seen.Begun == "" {
		if seen.Data, err = r.ReadSurvivor(); err != nil {
			refused := WhyNoSurvivor(err, r.target.Name)
			return seen, &refused
		}
	}

	return seen, nil
}

// observeOldMembers probes the members that the plan leaves behind, once before anything is changed, and again when
// etcd is up on this host. An old member that starts even later will itself detect the recovered cluster.
func (r *Recovery) observeOldMembers(ctx context.Context, o joiner.Observation, seen *recovery.Host) error {
	if !r.plan.AsksOthers(*seen) {
		return nil
	}

	if plan, restored := joiner.BesideRestore(r.Settings().Policy, o); restored && seen.Begun == "" && seen.Quorum == nil {
		return r.Finish(plan)
	}

	sightings := r.Survey(ctx, r.plan.Others(o.Disk.Members), o)
	if willStop := o.Disk.Running && !seen.Running; willStop { // every address is probed again after the stop
		sightings = slices.DeleteFunc(sightings, r.isOwnClientPort)
	}

	// MayRun prefers a server that is a member of the former cluster. If s.Cluster is zero, it has only found one that
	// may be.
	s, found := r.plan.Former(r.Settings().Policy.Unrelated).MayRun(sightings)
	if !found || s.Cluster != 0 {
		seen.Elsewhere = s.URL
		return nil
	}

	text, hint := s.Doubt()
	if seen.Begun == "" {
		return exit.NotNow(fmt.Errorf("nothing was changed: %s; %s; then run the same command again", text, hint))
	}

	return notServingError{fmt.Errorf("%s; %s", text, hint)}
}

// isOwnClientPort reports whether a sighting is the survivor's own etcd, which the --endpoints of an adopted host include.
func (r *Recovery) isOwnClientPort(s joiner.Sighting) bool {
	advertisesIt := func(m joiner.Member) bool {
		return m.ID == r.plan.Chosen.Member && slices.Contains(m.ClientURLs, s.URL)
	}
	isConfigured := slices.Contains(r.Settings().OwnClientURLs, s.URL) // with auth and no quorum, etcd may not list its members
	isOwn := isConfigured || slices.ContainsFunc(s.Members, advertisesIt) || joiner.Loopback(s.URL)
	return isOwn && len(s.For) == 0
}

// observeCluster adds the members and the recovery marker of c to seen.
func (r *Recovery) observeCluster(ctx context.Context, c joiner.Cluster, seen *recovery.Host) error {
	for _, m := range c.Members {
		seen.Quorum = append(seen.Quorum, m.ID)
	}
	r.alarms = r.alarmAdvice(c)
	mark, err := r.markers.RecoveryMarker(ctx, c.ID)
	if err != nil {
		return notServingError{err}
	}
	if mark != nil {
		seen.Mark = mark.Plan
	}
	return nil
}

// Verify checks that the cluster was recovered by this plan, and is complete. On success it returns
// a sentence for the operator.
func (r *Recovery) Verify(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Settings().Timeout)
	defer cancel()
	running, err := r.observeRecovered(ctx)
	if denial, denied := joiner.NotRoot(r.Settings().Policy, r.latest, "compare the data of its members"); denied {
		return "", exit.OfPlanWithReason(denial)
	}

	if err != nil {
		return "", exit.NotNow(advice.Errorf("%w: first run `elastic-etcd recover apply` on the chosen host, "+
			"and start etcd there", err))
	}

	found, err := r.plan.Verify(running)
	if refused, ok := errors.AsType[*recovery.Refusal](err); ok && refused.Reason == recovery.MembersMissing {
		return "", exit.NotNow(fmt.Errorf("%s: %s", refused.Text, refused.Hint))
	}

	return found, err
}

// observeRecovered queries the plan's cluster for its recovery marker, and for the hash of each member's data.
func (r *Recovery) observeRecovered(ctx context.Context) (found recovery.Running, err error) {
	_, o, err := r.Observe(ctx)
	if err != nil {
		return found, err
	}

	found.Unfinished = slices.ContainsFunc(o.Clusters, func(c joiner.Cluster) bool {
		return c.ID == r.plan.Cluster && slices.Contains(c.Alarms, joiner.AlarmRecovery)
	})

	mark, err := r.markers.RecoveryMarker(ctx, r.plan.Cluster)
	if err != nil {
		return found, err
	}

	if mark != nil {
		found.Mark = *mark
	}

	copies, err := r.Client().DataHashes(ctx, r.plan.Cluster)
	if err != nil {
		return found, err
	}

	found.Members = copies.Members
	found.Revision = copies.Revision
	for _, c := range copies.Of {
		one := recovery.Copy{Member: c.Member, Hash: c.Hash}
		if c.Err != nil {
			one.Error = c.Err.Error()
		}
		found.Copies = append(found.Copies, one)
	}

	return found, nil
}
