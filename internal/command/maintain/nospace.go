package maintain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// memberTimeout limits the compaction of one member, and also its defragmentation.
	memberTimeout = 30 * time.Minute
	// prefixScanTimeout limits the search for the largest prefixes.
	prefixScanTimeout = 2 * time.Minute
)

// noSpaceAPI is the part of etcdapi.API that is needed to free the space of a cluster.
type noSpaceAPI interface {
	WithQuotas(ctx context.Context, members []joiner.Member) []joiner.Member
	Revision(ctx context.Context, cluster joiner.ID) (int64, error)
	Compact(ctx context.Context, cluster joiner.ID, m joiner.Member, revision int64) error
	MoveLeader(ctx context.Context, cluster joiner.ID, m joiner.Member) error
	Defragment(ctx context.Context, cluster joiner.ID, m joiner.Member) error
	Serves(ctx context.Context, cluster joiner.ID, m joiner.Member) error
	EachKey(ctx context.Context, cluster joiner.ID, visit func(key string, bytes int64)) error
	HealthSample(ctx context.Context, m joiner.Member) (etcdapi.HealthSample, error)
	ClearNoSpace(ctx context.Context, cluster joiner.ID) error
}

// spaceFreer executes the plan from planNoSpace.
type spaceFreer struct {
	*Run
	api     noSpaceAPI
	observe host.ObserveFunc
	history history
}

// FreeSpace makes a full cluster accept writes again: it saves a snapshot, compacts, defragments each member, and clears the
// alarm NOSPACE. Unlike the timer, it acts for all members, whatever fills the database, and whatever etcd's retention is.
func (r *Run) FreeSpace(ctx context.Context, o NoSpace) (Report, error) {
	r.report = Report{DryRun: r.DryRun, Done: []Action{}}
	r.task = "nospace"
	saver := &historySaver{Run: r, NoSpace: o}
	err := spaceFreer{r, r.Host.Client(), r.observe, saver}.freeSpace(ctx, o.AssumeRoom)
	saver.upload(ctx)
	return r.report, classifyNoSpace(err)
}

func classifyNoSpace(err error) error {
	_, classified := errors.AsType[*exit.Error](err)
	switch {
	case err == nil || classified:
	case etcdapi.IsDenied(err):
		err = exit.Refused(fmt.Errorf("%w: this needs a user with the role root (--user, --password-file)", err))
	default:
		err = exit.NotNow(fmt.Errorf("%w: run this command again", err))
	}

	return err
}

func (f spaceFreer) freeSpace(ctx context.Context, assumeRoom bool) error {
	s, err := f.statusWithQuotas(ctx)
	if err != nil {
		return err
	}

	log := f.Host.Log()
	plan, err := planNoSpace(s)
	if err != nil {
		return err
	}

	if len(plan.members) == 0 {
		log.Infof("cluster %s has no alarm NOSPACE, and no member is known to be at %d%% of its quota", s.Cluster.ID, fullPercent)
		return nil
	}

	for _, warning := range plan.warnings {
		log.Warn(warning)
	}

	if err := f.checkRoomToCompact(s); err != nil {
		return err
	}

	disks, err := f.readDisks(s, assumeRoom)
	if err != nil {
		return err
	}
	disks.hostInfo, _ = hostinfo.ReadAll(ctx, f.Host.Store(s.Cluster.ID)) // without it, nothing is known of the other disks

	if err := f.compactAll(ctx, s.Cluster.ID, plan.members); err != nil {
		return err
	}

	if s, err = f.statusOf(ctx, s.Cluster.ID); err != nil { // the compaction has changed the sizes
		return err
	}

	var last joiner.Member
	members := slices.DeleteFunc(plan.members, func(m joiner.Member) bool { return !disks.mayDefragment(m) })
	for i, m := range members {
		if err := f.checkRoom(s, m); err != nil {
			return err
		}
		if err := f.awaitOthersServing(ctx, s, m); err != nil {
			return err
		}
		if s, err = f.defragmentMember(ctx, s, m, fmt.Sprintf("%d of %d", i+1, len(members))); err != nil {
			return err
		}
		last = memberIn(s.Cluster, m.ID)
	}

	if percent, _ := last.Details.QuotaPercent(); percent >= fullPercent && !f.DryRun { // defragmenting other members would not help
		return exit.Refused(f.stillFullError(ctx, s.Cluster.ID, []joiner.Member{last}))
	}

	if err := disks.checkNoneLeft(s.Cluster, last.Details.DBSize); err != nil {
		return err
	}

	return f.clearAlarm(ctx, s)
}

// readDisks measures the free disk space of this host's member, if this host runs one.
func (f spaceFreer) readDisks(s joiner.Status, assumeRoom bool) (disks, error) {
	o := f.latest
	if s.Data != joiner.OwnMember || !o.Disk.Running {
		return disks{othersHaveRoom: assumeRoom}, nil
	}
	o, err := withFreeSpace(o, f.Host.Settings().Policy.DataDir)
	return disks{own: s.Self, free: o.Disk.Free, othersHaveRoom: assumeRoom}, err
}

func (f spaceFreer) checkRoomToCompact(s joiner.Status) error {
	disks, err := f.readDisks(s, false)
	return cmp.Or(err, disks.requireRoom(0, "a compaction"))
}

// awaitOthersServing waits while the timer of another host defragments its member, so that m is the only one that is blocked.
func (f spaceFreer) awaitOthersServing(ctx context.Context, s joiner.Status, m joiner.Member) error {
	for _, other := range otherRunningVoters(s, m.ID) {
		if other.Health.Reached == "" || other.Health.QuorumConfirmed || f.DryRun {
			continue
		}
		if _, err := f.awaitServing(ctx, s.Cluster.ID, other); err != nil {
			return err
		}
	}
	return nil
}

// checkRoom refuses to defragment this host's member if its disk is too full. A dry run has not compacted, so it
// cannot know the size of the new database file, and only warns.
func (f spaceFreer) checkRoom(s joiner.Status, m joiner.Member) error {
	room, err := f.readDisks(s, false)
	if err != nil || m.ID != room.own {
		return err
	}

	err = room.requireRoomForCopy(s.Cluster)
	if err != nil && f.DryRun {
		f.Host.Log().Warnf("unless the compaction frees enough: %v", err)
		return nil
	}
	return err
}

// statusWithQuotas observes the cluster, and adds each member's quota. It fails if there is no quorum.
func (f spaceFreer) statusWithQuotas(ctx context.Context) (joiner.Status, error) {
	h := f.Host
	s, err := host.AwaitQuorum(ctx, h.Settings().Policy, f.observe)
	if err != nil {
		return s, err
	}
	s.Cluster.Members = f.api.WithQuotas(ctx, s.Cluster.Members)
	return s, nil
}

// compactAll waits until each member has finished the compaction, because a defragmentation frees only
// what the member has already deleted.
func (f spaceFreer) compactAll(ctx context.Context, cluster joiner.ID, members []joiner.Member) error {
	revision, err := f.api.Revision(ctx, cluster)
	if err == nil {
		revision, err = f.history.keep(ctx, cluster, revision)
	}

	if err != nil {
		return err
	}

	return f.compactAt(ctx, cluster, members, revision)
}

// compactAt compacts the cluster, and waits for some of its members.
func (f spaceFreer) compactAt(ctx context.Context, cluster joiner.ID, members []joiner.Member, revision int64) error {
	return f.Change(fmt.Sprintf("compact to revision %d", revision), func() error {
		logrole.Activity.In(f.Host.Log()).Infof("compacting cluster %s to revision %d", cluster, revision)
		for _, m := range members {
			if err := f.awaitCompaction(ctx, cluster, m, revision); err != nil {
				return err
			}
		}
		return nil
	})
}

// awaitCompaction returns once m has deleted the old rows. It compacts the cluster, unless that has been done.
func (f spaceFreer) awaitCompaction(ctx context.Context, cluster joiner.ID, m joiner.Member, revision int64) error {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	return f.api.Compact(ctx, cluster, m, revision)
}

// defragmentMember defragments one member, and returns the status of the cluster afterwards.
func (f spaceFreer) defragmentMember(ctx context.Context, s joiner.Status, m joiner.Member, position string) (joiner.Status, error) {
	if err := checkSafeToDefragment(s, slices.Contains(s.Alarms(), joiner.AlarmNoSpace)); err != nil {
		return s, err
	}

	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()

	f.Host.AddElectionTimeouts(ctx, s.Cluster)
	f.Host.MarkOutvoted(ctx, s)
	if next, found := nextLeader(s, m); found {
		move := func() error { return f.api.MoveLeader(ctx, s.Cluster.ID, next) }
		if err := f.moveLeader(next, move); err != nil {
			return s, err
		}
	}

	if f.DryRun {
		f.recordAbout(m, "defragment %s: %s", nameOf(m), describeSize(m))
		return s, nil
	}

	activity := fmt.Sprintf("defragmenting %s, %s: %s", nameOf(m), position, describeSize(m))
	logrole.Detail.In(f.Host.Log()).Info(activity)
	logging.ConsoleOf(f.Host.Log()).SetActivity(withoutID(activity, m))
	err := f.api.Defragment(ctx, s.Cluster.ID, m)
	if s.Data == joiner.OwnMember && m.ID == s.Self { // for the other members, see syncEarlierDefrag
		f.syncDefrag(m)
	}

	switch {
	case err != nil && strings.Contains(err.Error(), syscall.ENOSPC.Error()): // etcd sends only the text
		return s, exit.Refused(diskFullError(m, err))
	case err != nil:
		return s, err
	}

	after, err := f.awaitServing(ctx, s.Cluster.ID, m)
	for _, now := range after.Cluster.Members {
		if now.ID == m.ID {
			f.recordAbout(m, "defragment %s: from %s to %s",
				nameOf(m), format.Bytes(m.Details.DBSize), describeSize(now))
		}
	}

	return after, err
}

// awaitServing returns the status once m has caught up.
func (f spaceFreer) awaitServing(ctx context.Context, cluster joiner.ID, m joiner.Member) (joiner.Status, error) {
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	var err error
	_ = sleep.Until(limited, host.RetryPause, func() bool {
		err = f.api.Serves(limited, cluster, m)
		return err == nil
	})

	if err != nil {
		return joiner.Status{}, fmt.Errorf("%s does not answer requests after its defragmentation: %w", nameOf(m), err)
	}

	return f.statusOf(ctx, cluster)
}

// statusOf is like statusWithQuotas, but refuses to continue if a different cluster answers.
func (f spaceFreer) statusOf(ctx context.Context, cluster joiner.ID) (joiner.Status, error) {
	s, err := f.statusWithQuotas(ctx)
	if err == nil && s.Cluster.ID != cluster {
		return joiner.Status{}, exit.Refused(fmt.Errorf("cluster %s answers in place of %s", s.Cluster.ID, cluster))
	}
	return s, err
}

func (f spaceFreer) clearAlarm(ctx context.Context, s joiner.Status) error {
	if f.DryRun {
		f.RecordAction("clear the alarm NOSPACE, if all members are then below %d%% of their quota", fullPercent)
		return nil
	}

	if full := fullMembers(s.Cluster); len(full) > 0 {
		return exit.Refused(f.stillFullError(ctx, s.Cluster.ID, full))
	}

	knowsQuotas := true
	for _, m := range s.Cluster.Members {
		if hasAnswered(m) && m.Details.DBQuota == 0 {
			knowsQuotas = false
			f.Host.Log().Warnf("%s does not report its quota: if %s is above it, the alarm returns", nameOf(m), describeSize(m))
		}
	}

	if !slices.Contains(s.Alarms(), joiner.AlarmNoSpace) {
		return nil
	}

	err := f.Change("clear the alarm NOSPACE", func() error { return f.clearBetweenRestarts(ctx, s) })
	hasOtherAlarm := slices.ContainsFunc(s.Alarms(), func(alarm string) bool { return alarm != joiner.AlarmNoSpace })
	f.report.acceptsWritesAgain = err == nil && knowsQuotas && !hasOtherAlarm
	return err
}

// clearBetweenRestarts clears the alarm at a safe time. While config set raises the quota of a full cluster, the
// restart lock cannot be stored, so the hosts restart their members in time slots that follow from the clock. This
// waits for a pause between the slots. Otherwise one host could take the restart lock while another is stopping without
// it. A member that has stopped earlier is no danger, because whoever takes the lock sees that it is down.
func (f spaceFreer) clearBetweenRestarts(ctx context.Context, s joiner.Status) error {
	const timeToClear = time.Second
	clocks := host.Clocks(ctx, f.api.HealthSample, s)
	isPause := func() bool { return s.PauseToClearAlarm(time.Now(), clocks) >= timeToClear }
	if !isPause() {
		logrole.Activity.In(f.Host.Log()).Info("waiting until no host may restart its member")
	}

	if err := sleep.Until(ctx, timeToClear/4, isPause); err != nil {
		return err
	}
	return f.api.ClearNoSpace(ctx, s.Cluster.ID)
}

// stillFullError explains why some members are still full after their defragmentation, and adds the largest prefixes to
// the report.
func (f spaceFreer) stillFullError(ctx context.Context, cluster joiner.ID, full []joiner.Member) error {
	i := slices.IndexFunc(full, func(m joiner.Member) bool { return !m.Learner })
	if i < 0 {
		return advice.Errorf("learner %s has %s, and would raise the alarm NOSPACE again: "+
			"run `elastic-etcd leave` on its host, and then this command again",
			nameOf(full[0]), describeSize(full[0]))
	}

	log := f.Host.Log()
	logrole.Activity.In(log).Info("looking for the largest prefixes")
	ctx, cancel := context.WithTimeout(ctx, prefixScanTimeout)
	defer cancel()

	var all prefixCounter
	if err := f.api.EachKey(ctx, cluster, all.add); err != nil {
		log.Warnf("the list of the largest prefixes covers only the first %d keys: %v", all.keys, err)
	}

	f.report.Largest = all.largest()
	raise := advice.Of("raise etcd's --quota-backend-bytes and run `elastic-etcd restart` on each host, " +
		"and then this command again").On(advice.EachHost)
	if f.Host.Settings().CanSign() {
		raise = advice.Of("raise the quota, which also clears the alarm: %s", advice.Line(clusterconf.RaiseCommand(full)))
	}

	return advice.Errorf("live keys fill the quota, so no alarm is cleared: %s still has %s; "+
		"delete keys (etcdctl del --prefix works under the alarm) and run this command again; or %s",
		nameOf(full[i]), describeSize(full[i]), raise)
}

// disks is what a host knows about the free space on the members' disks. etcd does not report free space, so the host
// knows only about its own disk.
type disks struct {
	own            joiner.ID                   // the member that runs on this host, or zero
	free           int64                       // free bytes on the file system of that member's database
	othersHaveRoom bool                        // the operator has checked the disks of the other hosts
	hostInfo       map[joiner.ID]hostinfo.Info // what the hosts have published before the alarm
}

// mayDefragment reports whether it is safe for this host to defragment m. That is the case if this host can check m's
// disk, if the operator has checked it, or if m's host has reported no lack of room and its etcd survives a full disk.
func (d disks) mayDefragment(m joiner.Member) bool {
	return m.ID == d.own || d.othersHaveRoom || (m.SurvivesFailedDefrag() && !d.hostInfo[m.ID].DiskNearlyFull)
}

// requireRoom returns a refusal if this host's disk has no room for the given number of additional bytes. The parameter
// what names the action that needs them, for the message.
func (d disks) requireRoom(bytes int64, what string) error {
	if needed := bytes + room.DuringAlarm; d.own != 0 && d.free < needed {
		return exit.Refused(fmt.Errorf("the disk of this host's member has %s free, and %s needs %s: %s",
			format.Bytes(d.free), what, format.Bytes(needed), freeDiskHint))
	}
	return nil
}

const freeDiskHint = "free some space on that disk, but delete nothing in the data directory; then run this command again"

// requireRoomForCopy returns a refusal if this host's disk has no room for the copy of the database that a
// defragmentation writes.
func (d disks) requireRoomForCopy(c joiner.Cluster) error {
	return d.requireRoom(memberIn(c, d.own).Details.CopySize(), "a defragmentation")
}

// checkNoneLeft returns an error if some members still need a defragmentation that this host cannot safely start. A
// member needs it if its database is near its quota. If the quota is unknown, the database is compared with
// defragmentedSize instead, which is the size of a database that this run has defragmented, or zero.
func (d disks) checkNoneLeft(c joiner.Cluster, defragmentedSize int64) error {
	left := filter.Drop(c.Members, func(m joiner.Member) bool {
		if m.Learner || !hasAnswered(m) || d.mayDefragment(m) {
			return true
		}
		if percent, known := m.Details.QuotaPercent(); known {
			return percent < fullPercent
		}
		return m.Details.DBSize < defragmentedSize+defragmentedSize/4
	})

	if len(left) == 0 {
		return nil
	}

	why := fmt.Sprintf("etcd %s crashes if its disk has no room for a copy of the database", left[0].Details.Version)
	if left[0].SurvivesFailedDefrag() {
		why = "its disk is nearly full, and may have no room for a copy of the database"
	}
	return exit.Refused(advice.Errorf("still to defragment: %s; %s, and only its own host can check that: "+
		"run `elastic-etcd maintain --nospace` on each of these hosts, one after the other; or, "+
		"if each has %s free, add --assume-room",
		namesOf(left), why, format.Bytes(left[0].Details.CopySize()+room.DuringAlarm)))
}

// diskFullError explains a defragmentation that has failed because the disk is full.
func diskFullError(m joiner.Member, err error) error {
	if !m.SurvivesFailedDefrag() {
		return fmt.Errorf("%w: restart the etcd of %s, which crashes at its next write; %s", err, nameOf(m), freeDiskHint)
	}
	return fmt.Errorf("%w: on the host of %s, %s", err, nameOf(m), freeDiskHint)
}

// memberIn returns a member of a cluster, or the zero value.
func memberIn(c joiner.Cluster, id joiner.ID) joiner.Member {
	if i := slices.IndexFunc(c.Members, func(m joiner.Member) bool { return m.ID == id }); i >= 0 {
		return c.Members[i]
	}
	return joiner.Member{}
}
