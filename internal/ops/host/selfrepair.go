package host

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

// WithSelfRepair adds what decides whether this host repairs itself, if its data is bad. A scan does that only for data
// on which no etcd runs.
func (sc *Scanner) WithSelfRepair(ctx context.Context, o joiner.Observation) joiner.Observation {
	s, d := sc.settings, o.Disk
	recorded := statedir.VerdictFileOf(s.HistoryDir, d.ClusterID, d.MemberID).Read()
	wasOutvoted := d.State == joiner.DiskData && recorded.Confirmed == d.MemberID
	if !wasOutvoted && !o.HasBadData() {
		return o
	}

	last := s.RecordedStart()
	facts := &joiner.SelfRepairFacts{
		WasOutvoted:   wasOutvoted,
		IsUnchecked:   !last.IsChecked,
		HasUsualPaths: last.HasSamePaths || (!last.IsRecorded && s.Policy.WALDir == ""),
		IsRepeated:    hasJustRepairedItself(d, time.Now()),
	}
	o.SelfRepair = facts
	status, _ := joiner.StatusOf(s.Policy, o)
	if !status.Quorum || status.Cluster.ID != d.ClusterID {
		return o
	}

	verdict, _ := sc.host.WithSharedVerdict(ctx, status, recorded) // the start that joins reads it again
	sc.sample = compareAgain(ctx, sc.api.Probes, status.Cluster, sc.sample)
	facts.Running = verdict.WithSample(sc.sample, status.Cluster.Members)
	facts.IsInMajority = verdict.IsInMajority(d.MemberID)
	o.Keys = o.Keys.WithoutAnswersOf(verdict.Outvotes)

	facts.Short = sc.host.shortageToRepairSelf(ctx, o)
	sc.addTimelines(ctx, facts, d, status.Cluster.Members)
	sc.addFirstStartFault(&o.Preflight)
	return o
}

// hasJustRepairedItself is false for a repair that was interrupted before it had archived all data.
func hasJustRepairedItself(d joiner.Disk, now time.Time) bool {
	r := d.Record
	if r == nil || r.Repair == nil || !r.Repair.IsUnasked || r.MemberID == d.MemberID {
		return false
	}
	return now.Sub(r.Repair.Time).Abs() < joiner.SelfRepairPause
}

// addFirstStartFault adds what would keep etcd from starting once its data is archived. On an unadopted host, the operator
// adds the member by hand.
func (sc *Scanner) addFirstStartFault(f *joiner.Preflight) {
	if s := sc.settings; s.Config != nil {
		if err := s.EtcdConf.CheckFirstStart(s.BootstrapConfig()); err != nil {
			f.Undeliverable, f.UndeliverableForGood = err.Error(), true
		}
	}
}

// RecordHealing records what this host has just fixed by itself. A failure does not undo that, so it is only a warning.
func (h *Host) RecordHealing(ctx context.Context, cluster joiner.ID, e healing.Event) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()

	e.Time, e.Member = time.Now().UTC().Truncate(time.Second), h.settings.Policy.Name
	log := healing.Log{Cluster: h.Store(cluster), Dir: statedir.HealedDir(h.settings.HistoryDir)}
	if err := log.Add(ctx, e); err != nil {
		h.Log().Warnf("status and doctor may not show this (%s): %v", e.Kind, err)
	}
}
