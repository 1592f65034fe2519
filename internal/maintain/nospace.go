package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// turnTime bounds the compaction and the defragmentation of one member.
	turnTime = 30 * time.Minute
	// surveyTime bounds the search for the largest prefixes.
	surveyTime = 2 * time.Minute
)

// NoSpace makes a full cluster take writes again. It is no chore: it drops the history that watchers
// may need, and under the alarm it cannot take the hold. So a human starts it. With assumeRoom, that
// human has checked the disks of the other hosts.
func (r *Run) NoSpace(ctx context.Context, assumeRoom bool) (Report, error) {
	r.report, r.chore = Report{DryRun: r.DryRun, Done: []Deed{}}, "nospace"
	err := r.freeSpace(ctx, assumeRoom)
	switch _, classified := errors.AsType[*exit.Error](err); {
	case err == nil || classified:
	case etcdapi.IsDenied(err):
		err = exit.Refused(fmt.Errorf("%w: this needs a user with the role root (--user, --password-file)", err))
	default:
		err = exit.NotNow(fmt.Errorf("%w: run this command again", err))
	}
	return r.report, err
}

func (r *Run) freeSpace(ctx context.Context, assumeRoom bool) error {
	s, err := r.statusWithQuotas(ctx)
	if err != nil {
		return err
	}
	log := r.Host.Reporter.Log
	plan, err := planRescue(s)
	if err != nil {
		return err
	}
	if len(plan.turns) == 0 {
		log.Infof("cluster %s has no alarm NOSPACE, and no member is known to be at %d%% of its quota", s.Cluster.ID, fullPercent)
		return nil
	}
	for _, warning := range plan.warnings {
		log.Warn(warning)
	}
	room, err := r.readDisks(s, assumeRoom)
	if err != nil {
		return err
	}
	if err := room.lacks(0, "a compaction"); err != nil {
		return err
	}
	if err := r.compactAll(ctx, s.Cluster.ID, plan.turns); err != nil {
		return err
	}
	if s, err = r.statusOf(ctx, s.Cluster.ID); err != nil { // less is in use by now
		return err
	}
	var last joiner.Member
	turns := slices.DeleteFunc(plan.turns, func(m joiner.Member) bool { return !room.mayDefragment(m) })
	for i, m := range turns {
		if err := r.checkRoom(s, m); err != nil {
			return err
		}
		if s, err = r.takeTurn(ctx, s, m, fmt.Sprintf("%d of %d", i+1, len(turns))); err != nil {
			return err
		}
		last = memberIn(s.Cluster, m.ID)
	}
	if percent, _ := last.Details.QuotaPercent(); percent >= fullPercent && !r.DryRun { // no other turn would help
		return exit.Refused(r.stillFull(ctx, s.Cluster.ID, []joiner.Member{last}))
	}
	if err := room.leftToTheirHosts(s.Cluster, last.Details.DBSize); err != nil {
		return err
	}
	return r.clearAlarm(ctx, s)
}

// readDisks measures the disk of this host's member, if it has one.
func (r *Run) readDisks(s joiner.Status, assumeRoom bool) (disks, error) {
	o := r.Host.Last
	if s.Data != joiner.OwnMember || !o.Disk.Running {
		return disks{assumed: assumeRoom}, nil
	}
	o, err := measured{r.Host}.withFreeSpace(o)
	return disks{own: s.Self, free: o.Disk.Free, assumed: assumeRoom}, err
}

// checkRoom refuses the turn of this host's member on a full disk. A dry run has not compacted, so
// it cannot know the size of the copy, and only warns.
func (r *Run) checkRoom(s joiner.Status, m joiner.Member) error {
	room, err := r.readDisks(s, false)
	if err != nil || m.ID != room.own {
		return err
	}
	err = room.lacksCopy(s.Cluster)
	if err != nil && r.DryRun {
		r.Host.Reporter.Log.Warnf("unless the compaction frees enough: %v", err)
		return nil
	}
	return err
}

// statusWithQuotas observes anew, and fails without a quorum.
func (r *Run) statusWithQuotas(ctx context.Context) (joiner.Status, error) {
	h := r.Host
	s, o, err := host.AwaitStatus(ctx, h.Settings.Policy, h.Observe)
	if err != nil {
		return s, exit.Refused(err)
	}
	if err := host.StatusExit(h.Settings.Policy, o, s, func(joiner.Status) error { return nil }); err != nil {
		return s, err
	}
	return h.WithQuotas(ctx, s), nil
}

// compactAll waits for each member: one that is defragmented too early keeps what it has not deleted yet.
func (r *Run) compactAll(ctx context.Context, cluster joiner.ID, members []joiner.Member) error {
	revision, err := r.Host.API.Revision(ctx, cluster)
	if err != nil {
		return err
	}
	if !r.DryRun {
		r.Host.Reporter.Log.Infof("compacting cluster %s to revision %d", cluster, revision)
		for _, m := range members {
			limited, cancel := context.WithTimeout(ctx, turnTime)
			err := r.Host.API.Compact(limited, cluster, m, revision)
			cancel()
			if err != nil {
				return err
			}
		}
	}
	r.Did("compact to revision %d", revision)
	return nil
}

// takeTurn defragments one member, and returns the status after that.
func (r *Run) takeTurn(ctx context.Context, s joiner.Status, m joiner.Member, turn string) (joiner.Status, error) {
	if err := mayRescue(s, slices.Contains(s.Alarms(), joiner.AlarmNoSpace)); err != nil {
		return s, err
	}
	ctx, cancel := context.WithTimeout(ctx, turnTime)
	defer cancel()
	if heir, found := heirOf(s, m); found {
		if !r.DryRun {
			if err := r.Host.API.MoveLeader(ctx, s.Cluster.ID, heir); err != nil {
				return s, err
			}
		}
		r.Did("hand the leadership to %s", nameOf(heir))
	}
	if r.DryRun {
		r.Did("defragment %s: %s", nameOf(m), fillOf(m))
		return s, nil
	}
	r.Host.Reporter.Log.Infof("defragmenting %s, %s: %s", nameOf(m), turn, fillOf(m))
	switch err := r.Host.API.Defragment(ctx, s.Cluster.ID, m); {
	case err != nil && strings.Contains(err.Error(), syscall.ENOSPC.Error()): // etcd sends only the text
		return s, exit.Refused(diskFull(m, err))
	case err != nil:
		return s, err
	}
	after, err := r.awaitServing(ctx, s.Cluster.ID, m)
	for _, now := range after.Cluster.Members {
		if now.ID == m.ID {
			r.Did("defragment %s: from %s to %s", nameOf(m), format.Bytes(m.Details.DBSize), fillOf(now))
		}
	}
	return after, err
}

// awaitServing returns the status once m has caught up.
func (r *Run) awaitServing(ctx context.Context, cluster joiner.ID, m joiner.Member) (joiner.Status, error) {
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		err := r.Host.API.Serves(limited, cluster, m)
		if err == nil {
			break
		}
		if !pause.For(limited, host.RetryPause) {
			return joiner.Status{}, fmt.Errorf("%s does not serve after its defragmentation: %w", nameOf(m), err)
		}
	}
	return r.statusOf(ctx, cluster)
}

// statusOf is statusWithQuotas, and refuses if another cluster answers.
func (r *Run) statusOf(ctx context.Context, cluster joiner.ID) (joiner.Status, error) {
	s, err := r.statusWithQuotas(ctx)
	if err == nil && s.Cluster.ID != cluster {
		return joiner.Status{}, exit.Refused(fmt.Errorf("cluster %s answers in place of %s", s.Cluster.ID, cluster))
	}
	return s, err
}

func (r *Run) clearAlarm(ctx context.Context, s joiner.Status) error {
	if r.DryRun {
		r.Did("clear the alarm NOSPACE, if all members are then below %d%% of their quota", fullPercent)
		return nil
	}
	if full := fullMembers(s.Cluster); len(full) > 0 {
		return exit.Refused(r.stillFull(ctx, s.Cluster.ID, full))
	}
	for _, m := range s.Cluster.Members {
		if answers(m) && m.Details.DBQuota == 0 {
			r.Host.Reporter.Log.Warnf("%s does not tell its quota: if %s is above it, the alarm returns", nameOf(m), fillOf(m))
		}
	}
	if !slices.Contains(s.Alarms(), joiner.AlarmNoSpace) {
		return nil
	}
	if err := r.Host.API.ClearNoSpace(ctx, s.Cluster.ID); err != nil {
		return err
	}
	r.Did("clear the alarm NOSPACE")
	return nil
}

// stillFull explains why some members are full after their turn, and puts the largest prefixes into the report.
func (r *Run) stillFull(ctx context.Context, cluster joiner.ID, full []joiner.Member) error {
	i := slices.IndexFunc(full, func(m joiner.Member) bool { return !m.Learner })
	if i < 0 {
		return fmt.Errorf("learner %s has %s, and would raise the alarm NOSPACE again: "+
			"run elastic-etcd leave on its host, and then this command again", nameOf(full[0]), fillOf(full[0]))
	}
	log := r.Host.Reporter.Log
	log.Info("looking for the largest prefixes")
	ctx, cancel := context.WithTimeout(ctx, surveyTime)
	defer cancel()
	var all Prefix
	if err := r.Host.API.EachKey(ctx, cluster, all.add); err != nil {
		log.Warnf("the largest prefixes are those of the first %d keys: %v", all.Keys, err)
	}
	r.report.Largest = all.largest()
	return fmt.Errorf("live keys fill the quota, so no alarm is cleared: %s still has %s; "+
		"delete keys (etcdctl del --prefix works under the alarm), or raise etcd's --quota-backend-bytes and restart one member after the other; "+
		"then run this command again", nameOf(full[i]), fillOf(full[i]))
}
