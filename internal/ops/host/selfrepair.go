package host

import (
	"bytes"
	"context"
	"os"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

// WithSelfRepair adds what decides whether this host repairs itself, if its data is bad. A scan does that only for data
// on which no etcd runs.
func (sc *Scanner) WithSelfRepair(ctx context.Context, o joiner.Observation) joiner.Observation {
	s, d := sc.settings, o.Disk
	wasOutvoted := d.State == joiner.DiskData && statedir.ComparisonsOf(s.HistoryDir).HasDiverged(d.MemberID)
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
	if !o.IsMember() {
		return o
	}

	status, _ := joiner.StatusOf(s.Policy, o)
	sc.divergence = compareAgain(ctx, sc.api.Probes, status.Cluster, sc.divergence)
	facts.Running = sc.divergence
	facts.SharesTimeline = d.State == joiner.DiskData && sc.sharesTimeline(ctx, d, facts.Running.Agreeing)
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

// sharesTimeline compares the timeline key of this host's member with that of another one. It ignores the revisions,
// which a divergence shifts. It compares how often the key was written, because a member of a former cluster that
// replicates from a new one overwrites its own key with theirs.
func (sc *Scanner) sharesTimeline(ctx context.Context, d joiner.Disk, agreeing []joiner.ID) bool {
	ctx, cancel := context.WithTimeout(ctx, optionalKeyTimeout)
	defer cancel()
	keyAt := func(member joiner.ID) *mvccpb.KeyValue {
		res, err := sc.api.Probes.RangeAt(ctx, d.ClusterID, member, &pb.RangeRequest{Key: []byte(snapcatalog.TimelineKey)})
		if err != nil || len(res.Kvs) == 0 {
			return nil
		}
		return res.Kvs[0]
	}

	var theirs, own *mvccpb.KeyValue
	for _, member := range agreeing {
		if theirs == nil && member != d.MemberID {
			theirs = keyAt(member)
		}
	}
	if d.Running {
		own = keyAt(d.MemberID)
	} else {
		own = storedTimelineKey(sc.settings.Policy.DataDir)
	}
	return own != nil && theirs != nil && own.Version == theirs.Version && bytes.Equal(own.Value, theirs.Value)
}

// storedTimelineKey returns nil if the database has none, or cannot be read.
func storedTimelineKey(dataDir string) (key *mvccpb.KeyValue) {
	_, _ = datadir.WithDatabase(dataDir, func(file *os.File, size int64) error {
		found, err := keyspace.Read(file, size, func(name []byte) bool { return string(name) == snapcatalog.TimelineKey })
		key = found[snapcatalog.TimelineKey]
		return err
	})
	return key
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
