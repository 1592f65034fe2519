// Package diagnosis gathers the facts for status, doctor and the metrics, and has package risk judge them. All three
// therefore find the same.
package diagnosis

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ops/tokenstate"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/state/healthlog"
	"github.com/sttts/elastic-etcd/internal/util/background"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Host is what a command has read of this host before it entered its sandbox.
type Host struct {
	risk.Reading
	Own        risk.OwnHost
	Unadopted  *firstaid.Host // nil on a configured host
	Proxy      proxyenv.Facts
	PeerFaults []joiner.Fault
	// Mistakes keep this host's etcd from starting.
	Mistakes []risk.Mistake
	// LastError is the result of firstaid.LastError.
	LastError string
	// RestartReasons are the reasons why this host's etcd needs a restart.
	RestartReasons []string
	// KnowsNextStart means that the command runs as root, with the host's configuration.
	KnowsNextStart bool
	// Explain, if not nil, may replace an error with one that says better why no member answers.
	Explain func(context.Context, settings.Settings, joiner.Observation, error) error
}

// Diagnosis is what is wrong now.
type Diagnosis struct {
	risk.Facts
	Findings risk.Findings
	Past     healthlog.History
}

// Budget limits a diagnosis.
type Budget struct {
	// Total includes the observation.
	Total time.Duration
	// Reads is granted to the reads even after a slow observation. Otherwise they would time out immediately, and a healthy
	// etcd would appear to hang.
	Reads time.Duration
}

// patientReads is granted if all members are healthy. No read is then expected to hang, and one that is cut short on a slow
// host could hide the only problem.
const patientReads = 4 * time.Second

// ofReads returns the time for the reads after an observation.
func (b Budget) ofReads(used time.Duration, s joiner.Status) time.Duration {
	limit := max(b.Total-used, b.Reads)
	if s.Quorum && s.Healthy == len(s.Cluster.Members) {
		return max(limit, patientReads)
	}
	return limit
}

// readGrace gives a read that has hit its deadline the time to return a partial result.
const readGrace = 200 * time.Millisecond

// Diagnose observes the cluster with the given function, and reads all other facts. It changes nothing.
func (own Host) Diagnose(ctx context.Context, h *host.Host, t *etcdunit.Target, b Budget, observe host.ObserveFunc) (Diagnosis, error) {
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, b.Total)
	defer cancel()
	outlook := background.Start(func() risk.Outlook { return own.lookAhead(limited, h, t) })

	_, o, err := observe(ctx)
	if err != nil {
		return Diagnosis{}, exit.Refused(err)
	}
	if ctx.Err() != nil { // after an interruption, the members would wrongly appear to be down
		return Diagnosis{}, exit.NotNow(context.Cause(ctx))
	}

	s, _ := joiner.StatusOf(h.Settings().Policy, o)
	d := own.read(ctx, h, t, o, b.ofReads(time.Since(began), s))
	d.Outlook, _ = outlook.Await(limited)
	d.Outlook.SelfRepair = own.predictSelfRepair(limited, h, t, o)
	d.Crashing = incident.Analyze(incident.Input{
		Spans: d.LocalSpans(), Members: d.Status.Cluster.Members, Unit: d.Unit, Now: d.Now,
		Window: incident.Period{From: d.Now.Add(-time.Hour)},
	}).Crashing

	o = own.Own.WithLaterBackup(ctx, o, d.Status)
	own.Own = own.Own.WithBackups(ctx, o)
	d.Faults = own.Own.StartFaults(ctx, o, d.Status.Quorum, own.Mistakes).WithLastError(o.Disk, own.LastError)
	return own.judge(ctx, h, d, o), nil
}

// Quick judges an observation alone, for a command that scripts run in a loop.
func (own Host) Quick(ctx context.Context, h *host.Host, t *etcdunit.Target, o joiner.Observation) Diagnosis {
	return own.judge(ctx, h, Diagnosis{Facts: risk.Observed(h, t, o)}, o)
}

func (own Host) read(ctx context.Context, h *host.Host, t *etcdunit.Target, o joiner.Observation, limit time.Duration) (d Diagnosis) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	// The history gets some more time, and is then abandoned, because a context cannot interrupt a read from a stalled disk.
	graceful, stop := context.WithTimeout(context.WithoutCancel(ctx), limit+readGrace)
	defer stop()

	s, _ := joiner.StatusOf(h.Settings().Policy, o)
	past := background.Start(func() healthlog.History { return h.Health().Read(ctx, o) })
	restarts := background.Start(func() map[joiner.ID][]string {
		return restart.PendingRestartReasons(ctx, h.Store(s.Cluster.ID), s, own.RestartReasons)
	})

	// A host that was restored alone lists no other member, and looks healthy from inside.
	others := background.Start(func() []joiner.Sighting {
		absent := host.AbsentPeers(h.Settings().EtcdConf, o.Disk.Members, h.Settings().Policy)
		if len(o.Disk.Members) != 1 || len(absent) == 0 {
			return nil
		}
		return joiner.OfListed(h.API().Probes.Survey(ctx, absent, etcdapi.Where{}), absent)
	})

	d.Facts = risk.Gather(ctx, h, t, o, own.Reading)
	d.Seen.Sightings, _ = others.Await(graceful)
	d.Status.Restarts, _ = restarts.Await(graceful)
	var finished bool
	if d.Past, finished = past.Await(graceful); !finished {
		late := errors.New("the read timed out")
		d.Past = healthlog.History{OwnErr: late, ListErr: late}
	}

	d.Now = time.Now()
	return d
}

func (own Host) judge(ctx context.Context, h *host.Host, d Diagnosis, o joiner.Observation) Diagnosis {
	s, _ := joiner.StatusOf(d.Policy, o) // d.Status has no members if the cluster denies access
	err := own.Own.Explain(host.RequireQuorum(d.Policy, o, s), d.Unit, o)
	err = tokenstate.ExplainAbsence(ctx, h.BucketToken(), d.Policy, o, err)
	if own.Explain != nil {
		err = own.Explain(ctx, h.Settings(), o, err)
	}

	d.NoStatus, _ = errors.AsType[*exit.Error](h.Reporter().WithHintsInFile(err))
	d.Unadopted, d.Proxy, d.Job, d.PeerFaults = own.Unadopted, own.Proxy, own.Own.Job, own.PeerFaults
	d.Findings = risk.Find(d.Facts)
	return d
}

// ClockTolerance is larger than the measurement error when two hosts' clocks are compared.
const ClockTolerance = 2 * time.Second

// ClockError returns how far a member's clock is ahead of this host's, or zero if that may be an error of measurement.
func (d Diagnosis) ClockError(member joiner.ID) time.Duration {
	if ahead := d.ClockAhead[member]; ahead.Abs() > ClockTolerance {
		return ahead
	}
	return 0
}

// LocalSpans returns the history in the time of this host's clock, so that all samples of one incident overlap.
func (d Diagnosis) LocalSpans() []incident.Span {
	spans := slices.Clone(d.Past.Spans)
	for i, s := range spans {
		if ahead := d.ClockError(s.Member); ahead != 0 {
			spans[i] = s.Shifted(-ahead)
		}
	}
	return spans
}

// Failure returns the error for a host without a quorum or without access, after a report that has shown the steps. It is
// nil on other hosts.
func (d Diagnosis) Failure() error {
	if d.NoStatus == nil {
		return nil
	}

	failed := exit.With(d.NoStatus.Code, d.NoStatus.Err)
	failed.IsReported = true
	if shown := d.Findings.Shown(); len(shown) > 0 {
		failed.Hint, failed.Finding = shown[0].Advice(), string(shown[0].Code)
	}
	return failed
}

// Health returns the result of status: nil only if clients are served, their data is protected, and a voter may fail.
func (d Diagnosis) Health() error {
	isSplit := d.Disk.Running && len(d.Seen.Rivals()) > 0 // no list is accepted then, although this side has a quorum
	if isSplit || (d.NoStatus == nil && d.Findings.Harm()) {
		return exit.Silently(exit.CodeFindings)
	}
	return cmp.Or(d.Failure(), host.ExitIfFragile(d.Status))
}
