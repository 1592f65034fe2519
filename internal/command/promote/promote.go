// Package promote implements the command promote, which runs after each start of etcd, usually in a transient unit.
//
// A host joins a cluster as a learner, and promote makes it a voter once it has caught up. That may take long, so the
// command in etcd's unit only records that etcd has data, and starts the transient unit. promote also does the other
// work that needs a serving etcd, such as enabling authentication in a new cluster.
package promote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/ops/firstrun"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/tokenstate"
	"github.com/sttts/elastic-etcd/internal/ops/upgrade"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Result is how a run has ended, with the last status and the data behind it.
type Result struct {
	Plan   joiner.Plan
	Status joiner.Status
	Disk   joiner.Disk
}

// Run does the work that follows a start of etcd. It promotes a learner, and enables authentication in a newly
// bootstrapped cluster.
func Run(ctx context.Context, h *host.Host, t *etcdunit.Target) (Result, error) {
	plan, o, err := h.RunAsMember(ctx, t, joiner.RunPromotion)
	if err == nil && plan.Exit == joiner.ExitDone {
		o = awaitClientURLs(ctx, h, o)
	}

	s, _ := joiner.StatusOf(h.Settings().Policy, o)
	if err != nil || plan.Exit != joiner.ExitDone {
		return Result{plan, s, o.Disk}, err
	}

	h.RecordPeers(o)
	if _, err := tokenstate.WriteHeartbeat(ctx, h.BucketToken(), o, tokenstore.Beat{}); err != nil {
		h.Log().Warnf("the bucket does not show yet that this member is running: %v", err)
	}
	ports.WarnOfOpenPorts(ctx, h.Log(), h.Settings(), o, false)
	restart.RefreshHostInfo(ctx, h, t, o)
	upgrade.PublishIfReady(ctx, h, s)

	later, err := admin.Of(h).AwaitAuth(ctx)
	if later.Quorum {
		s = later
	}

	// etcd may have stopped serving a URL or an API, and the command that restarted it may have exited before
	// checking that.
	if lost := h.Serving(s).Recheck(ctx); lost != nil {
		h.Log().Warn(lost)
	}
	return Result{plan, s, o.Disk}, err
}

// awaitClientURLs observes again if the data did not yet have the client URLs of this host's member, because the
// password is sent only to those URLs. At its first start, etcd serves for up to 100 ms before it commits them to its
// database.
func awaitClientURLs(ctx context.Context, h *host.Host, o joiner.Observation) joiner.Observation {
	if !host.NeedsClientURLs(h.Settings()) || !lacksClientURLs(o.Disk) {
		return o
	}
	limited, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	_ = sleep.Until(limited, 50*time.Millisecond, func() bool {
		d, _ := h.ReadDisk()
		return !lacksClientURLs(d)
	})

	if _, again, err := h.Observe(ctx); err == nil {
		return again
	}
	return o
}

func lacksClientURLs(d joiner.Disk) bool {
	return slices.ContainsFunc(d.Members, func(m joiner.Member) bool { return m.ID == d.MemberID && len(m.ClientURLs) == 0 })
}

// Retry repeats a promotion until it succeeds or is refused. systemd cannot do the retrying, because
// in systemd 239 a transient unit cannot distinguish a temporary failure from a final one.
func Retry(ctx context.Context, try func() error, report func(*exit.Error)) error {
	for {
		err := try()
		if !exit.Retryable(err) {
			return err
		}
		if failure, ok := errors.AsType[*exit.Error](err); ok {
			report(failure)
		}
		sleep.For(ctx, generator.RetryPause)
		if ctx.Err() == nil {
			continue
		}
		if generator.Stopping() { // any other exit code would mark the unit as failed
			return nil
		}
		return exit.Silently(joiner.ExitNotNow)
	}
}

// RecordData records that etcd has created its data. It runs in the foreground of etcd's unit, so the record is on the
// disk when systemd reports the start, even if the power fails before the transient unit has reached the cluster.
func RecordData(start statedir.StartFile, log *logrus.Logger) {
	if err := start.SaveCreatedData(); err != nil {
		log.Warnf("the data directory is not recorded, so a wrong one would look like a lost disk: %v", err)
	}
}

// StartTransientUnit runs the same command line in a transient unit.
func StartTransientUnit(ctx context.Context, t *etcdunit.Target, args, env []string, log *logrus.Logger) error {
	err := host.StartPromotion(ctx, t.Manager, t.Name, withRetry(args[1:]), envForUnit(env))
	if errors.Is(err, generator.ErrDown) {
		return exit.NotNow(fmt.Errorf("%w: promote needs a running etcd", err))
	}
	if err != nil {
		return exit.Unexpected(err)
	}
	log.Infof("promote continues in unit %s", host.PromotionUnit(t.Name))
	return nil
}

// withRetry returns the command line with --retry instead of --no-block.
func withRetry(args []string) []string {
	return append(filter.Drop(args, func(arg string) bool {
		name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		isReplaced := strings.HasPrefix(arg, "-") && slices.Contains([]string{"no-block", "retry"}, name)
		return arg == "--" || isReplaced
	}), "--retry")
}

// FlagWithPassword returns the flag in args whose value contains a password, or "" if there is none.
func FlagWithPassword(args []string) string {
	for i, arg := range args {
		name, value, given := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if !given && i+1 < len(args) {
			value = args[i+1]
		}
		isUser := name == "user" || name == "discovery-user"
		switch {
		case !strings.HasPrefix(arg, "-"):
		case name == "discovery-password", isUser && strings.Contains(value, ":"):
			return "--" + name
		}
	}

	return ""
}

// envForUnit returns the variables that the transient unit needs. It omits passwords and the discovery token, because
// every user can read a unit's environment. The unit gets them from the configuration, from the EnvironmentFile= of
// etcd's unit, or from --password-file.
func envForUnit(env []string) []string {
	return filter.Drop(env, func(kv string) bool {
		name, value, _ := strings.Cut(kv, "=")
		userWithPassword := strings.HasSuffix(name, "_USER") && strings.Contains(value, ":")
		isOurs := strings.HasPrefix(name, environ.Prefix) || environ.IsBucketSetting(name)
		return !isOurs || strings.HasSuffix(name, "_PASSWORD") || userWithPassword || conffile.NamesToken(name)
	})
}

// ReleaseElections lets Patroni elect a leader again. A restore or a recovery holds those elections, so that no stale
// node is promoted. This waits for the nodes of Patroni, so that PostgreSQL need not wait for the next run of maintain.
// It must not run in the foreground of etcd's unit, because Patroni may be ordered after that unit.
func ReleaseElections(ctx context.Context, store elections.Store, log *logrus.Logger, d joiner.Disk) {
	mayBeHeld := d.Recovery != nil || time.Since(d.Restore.Time) < time.Hour
	releaser := elections.Releaser{
		Store:       store,
		AwaitsNodes: true,
		Expected:    mayBeHeld,
		Warn:        func(w advice.Warning) { logrole.Warn(log, w) },
		Report:      func(text string) { log.Info("done: " + text) },
	}
	if err := releaser.Run(ctx); err != nil && ctx.Err() == nil {
		log.Warnf("if an election of Patroni is held, it is left to elastic-etcd maintain: %v", err)
	}
}

// StartFirstRuns runs the host's services ahead of their timers if maintain has never reported for this member. Like
// ReleaseElections, it must not run in the foreground of etcd's unit.
func StartFirstRuns(ctx context.Context, h *host.Host, t *etcdunit.Target, s joiner.Status) {
	if t.Manager == nil || !s.Quorum || s.Data != joiner.OwnMember {
		return
	}

	limited, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	info, _ := h.Store(s.Cluster.ID).Get(limited, hostinfo.Key(s.Self)) // a needless run does no harm
	if len(info.Value) > 0 {
		return
	}

	if err := firstrun.Start(ctx, t.Manager); err != nil && ctx.Err() == nil {
		h.Log().Warn(err)
	}
}
