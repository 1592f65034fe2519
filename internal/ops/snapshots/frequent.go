package snapshots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/kubernetes"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/frequent"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// FrequentService is the unit that runs each Tick.
const FrequentService = "elastic-etcd-frequent.service"

// Tick is one run of the timer for frequent snapshots. It asks neither other members nor a discovery source, because it
// may run every ten seconds.
type Tick struct {
	Job      *Job // has passed Check and CheckFrequent
	Settings settings.Settings
	Client   *etcdapi.API
}

// TickResult says what a Tick has done.
type TickResult struct {
	Outcome string `json:"outcome"`
	Text    string `json:"text"`
}

var tickResults = map[frequent.Outcome]TickResult{
	frequent.Snapshotted:  {"saved", "saved a frequent snapshot"},
	frequent.SavedChanges: {"saved", "saved the changes since the last run"},
	frequent.Checkpointed: {"not-due", "recorded the revision: the data is unchanged, or no snapshot is due yet"},
	frequent.StoodBy:      {"standby", "another member saves the frequent snapshots"},
}

// Run advances the ring with the data d of this host. It is no error if the member is unfit for that, because status
// reports such a member already.
func (t Tick) Run(ctx context.Context, d joiner.Disk) (_ TickResult, err error) {
	own, unfit := t.connect(ctx, d)
	switch {
	case etcdapi.IsDenied(unfit):
		// This host lacks a login or a permission. Its member may be sound, so this is a failure of the backups.
		frequent.LocalStateOf(t.Settings.HistoryDir).RecordPause(time.Now(), unfit)
		return TickResult{}, exit.NotNow(unfit)
	case unfit != nil:
		return TickResult{"skipped", "no snapshot was saved, because " + unfit.Error()}, nil
	}
	outcome, err := t.advance(ctx, d, own)
	if err != nil {
		return TickResult{}, exit.NotNow(err)
	}
	return tickResults[outcome], nil
}

// connect returns this host's member, or the reason why it should save no snapshot now.
func (t Tick) connect(ctx context.Context, d joiner.Disk) (*etcdapi.OwnMember, error) {
	switch _, isOn := t.Job.Schedule(); {
	case !isOn:
		return nil, errors.New("frequent snapshots are turned off")
	case t.Job.HasBucket() && t.Settings.AwaitsConfirmation():
		return nil, ErrUnconfirmed
	case !d.Running:
		return nil, errors.New("no etcd is running on this host's data directory")
	case host.IsOutvoted(t.Settings.HistoryDir, d):
		return nil, errOutvoted
	}

	own, err := t.Client.ConnectOwn(ctx, host.OwnAddresses(t.Settings, d))
	switch {
	case err != nil:
		return nil, fmt.Errorf("this host's member cannot be asked: %w", err)
	case own.Status.IsLearner:
		return nil, errors.New("this host's member is a learner")
	case own.Status.Leader == 0:
		return nil, errors.New("this host's member has no quorum")
	case hasAlarm(own, "CORRUPT"): // of any member, because etcd may blame the wrong one
		return nil, errors.New("the cluster has the alarm CORRUPT")
	case slices.Contains(readOutvoted(ctx, own), d.MemberID):
		return nil, errOutvoted
	}

	switch revision, err := own.Revision(ctx); {
	case etcdapi.IsDenied(err):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("this host's member has no quorum: %w", err)
	case revision <= 1 && t.Settings.Policy.Group: // see wasNeverUsed
		return nil, errors.New("the cluster has never been written to")
	}

	return own, nil
}

var errOutvoted = errors.New("the data of this host's member differs from that of the others")

// readOutvoted reads the verdict that the hosts share, which maintain on this host may not have seen yet.
func readOutvoted(ctx context.Context, own *etcdapi.OwnMember) []joiner.ID {
	shared, _ := own.GetSerializable(ctx, records.Hashes.Name) // the reads that follow report a failure
	verdict := divergence.ParseVerdict(shared)
	if len(verdict.Differing) == 0 {
		return nil
	}
	members, _ := own.Members(ctx)
	return slices.Sorted(slices.Values(verdict.Among(members).WithSample(joiner.Divergence{}, members).Outvoted))
}

// hasAlarm searches the text in which etcd reports the alarms of all members.
func hasAlarm(own *etcdapi.OwnMember, name string) bool {
	return strings.Contains(strings.Join(own.Status.Errors, " "), name)
}

func (t Tick) advance(ctx context.Context, d joiner.Disk, own *etcdapi.OwnMember) (_ frequent.Outcome, err error) {
	r, err := t.openRing(ctx, d, own)
	if err != nil {
		r.Local.RecordPause(time.Now(), err)
		return 0, err
	}

	db := frequent.OwnDatabase{Etcd: own, DataDir: t.Settings.Policy.DataDir, Recipients: r.Recipients}
	outcome, err := r.Advance(ctx, db)
	if wasSetBack := errors.Is(err, backup.ErrWentBack) || errors.Is(err, backup.ErrOtherHistory); !wasSetBack {
		return outcome, err
	}

	// etcd's data was set back, as by reverting the machines. A ring has only one history, so the tick is repeated in
	// the ring of a new timeline.
	t.Job.Log.Warnf("%v: starting a new timeline", err)
	if r.Timeline, err = backup.EnsureTimeline(ctx, own.Store, d.ClusterID, r.Timeline.ID); err != nil {
		return 0, err
	}

	return r.Advance(ctx, db)
}

func (t Tick) openRing(ctx context.Context, d joiner.Disk, own *etcdapi.OwnMember) (r frequent.Ring, err error) {
	version, _ := etcdapi.ParseVersion(cmp.Or(own.Status.StorageVersion, own.Status.Version)) // it is only a hint in the manifest
	r.Store = backup.Directory(t.Job.Dir)
	r.Keys = t.Settings.SigningKeys()
	r.Member = d.MemberID
	r.Local = frequent.LocalStateOf(t.Settings.HistoryDir)
	r.Cluster = joiner.Cluster{ID: d.ClusterID, Members: d.Members, Version: version}
	r.IsFull, r.Outvoted = hasAlarm(own, "NOSPACE"), readOutvoted(ctx, own)
	r.Warn = func(text string) { t.Job.Log.Warn(text) }
	r.Schedule, _ = t.Job.Schedule()
	r.Delay = t.Job.Delay()
	if r.Delay > 0 || r.Schedule.ShortestInterval(own.Status.DbSize) < r.Schedule.Interval(own.Status.DbSize) {
		r.Compaction = t.readCompaction(ctx, own.Store)
	}

	r.Budget, _ = snapring.ParseBudget(t.Job.Budget)
	if r.Recipients, err = t.Job.Recipients.Read(); err != nil {
		return r, err
	}

	if len(r.Recipients) == 0 {
		if err := t.checkPlainIsMeant(ctx, own.Store, d.ClusterID); err != nil {
			return r, err
		}
	}

	if r.Timeline, err = t.Settings.KeyCopy().EnsureTimeline(ctx, own.Store, d.ClusterID); err != nil || !t.Job.HasBucket() {
		return r, err
	}

	if r.Keys, err = t.Settings.ManifestKeys(""); err != nil {
		return r, err
	}

	if r.Origin, err = t.readOrigin(ctx, own.Store, d.ClusterID); err != nil {
		return r, err
	}

	r.BacklogDir = frequent.BacklogDir
	r.Store, _, err = backup.OpenBucket(*t.Job.at, t.Settings.Bucket)
	return r, err
}

func (t Tick) readCompaction(ctx context.Context, store etcdapi.Store) snapring.Compaction {
	values := t.Settings.EtcdConf.PersistentSettings()
	for _, derived := range t.Settings.Derived {
		values[derived.Flag] = derived.Value
	}

	c := snapring.ParseRetention(values["auto-compaction-mode"], values["auto-compaction-retention"])
	announcement, _ := store.Get(ctx, kubernetes.CompactionKey) // the next tick tries again
	c.Announced = announcement.Revision
	return c
}

// checkPlainIsMeant fails if the daily snapshots are encrypted, as on a new host that lacks the setting.
func (t Tick) checkPlainIsMeant(ctx context.Context, store etcdapi.Store, cluster joiner.ID) error {
	history, err := backup.ReadHistory(ctx, store)
	if last, _ := snapdir.Latest(t.Job.Dir, cluster); last.Encrypted || history.Encrypted {
		return fmt.Errorf("no snapshot was saved, because %w", backup.ErrLacksRecipient)
	}
	return err
}

// readOrigin is like OriginOf, but reads the markers of restores instead of the token.
func (t Tick) readOrigin(ctx context.Context, store etcdapi.Store, cluster joiner.ID) (joiner.ID, error) {
	if t.Job.Token == "" {
		return 0, nil
	}

	markers, err := store.List(ctx, joiner.RestoredKeys)
	if len(markers) == 0 {
		return cluster, err
	}

	for _, marker := range markers {
		if s := joiner.ParseRecoveryMarker(marker.Value).Succession; s.Cluster == cluster {
			return s.Of, nil
		}
	}

	return 0, nil
}

// HasBucket reports whether the snapshots go to a bucket. Call it after Check.
func (j *Job) HasBucket() bool { return j.at != nil }
