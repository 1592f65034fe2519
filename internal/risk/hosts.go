package risk

// These rules are about what the hosts know of themselves.

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/hostnote"
	"github.com/sttts/elastic-etcd/internal/render"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	maintainTimer   = "elastic-etcd-maintain.timer"
	maintainService = "elastic-etcd-maintain.service"
	snapshotTimer   = "elastic-etcd-snapshot.timer"
	snapshotService = "elastic-etcd-snapshot.service"
)

func diskNearlyFull(f Facts) []Risk {
	members := f.members(func(m joiner.Member) bool { return f.host(m.ID).DiskNearlyFull })
	return about(members, DiskNearlyFull, Now, "the disk of "+names(members)+" is nearly full, and etcd ends when it cannot write",
		"Free space on that disk, or make it larger. Delete nothing in the directory member of etcd's data dir.")
}

func sharedDisk(f Facts) []Risk {
	members := f.members(func(m joiner.Member) bool { return f.host(m.ID).SharesDisk })
	return about(members, SharedDisk, Advice, "etcd shares a disk with PostgreSQL on "+names(members)+", so a checkpoint or a backup can stall it",
		"Give etcd a disk of its own.")
}

// timers sees the units of this host. Of another it only sees whether maintain has ever written its note.
func timers(f Facts) []Risk {
	own := f.ownTimers()
	const firstRun = 5 * time.Minute // after the start of etcd, with a margin
	writable := f.Notes != nil && f.Status.Cluster.NoIntent == "" && len(f.Status.Alarms()) == 0
	seesOwn := f.Units[maintainTimer].Load == "loaded"
	silent := f.members(func(m joiner.Member) bool {
		_, hasNote := f.Notes[m.ID]
		started := f.Vitals[m.ID].Started.Add(-f.ClockAhead[m.ID])
		hadTime := !f.Vitals[m.ID].Started.IsZero() && f.Now.Sub(started) > firstRun
		judged := m.ID == f.Status.Self && seesOwn
		return writable && hadTime && !hasNote && !judged
	})
	remedy := "Run this there every minute: elastic-etcd maintain"
	if seesOwn {
		remedy = "Run there: systemctl enable --now " + maintainTimer
	}
	return append(own, about(silent, TimerOff, f.withoutUpkeep(), "elastic-etcd maintain has never reported from "+names(silent), remedy)...)
}

// withoutUpkeep returns the urgency of a host on which maintain does not run. Certificates from a secret then expire.
func (f Facts) withoutUpkeep() Urgency {
	if f.HasSecret {
		return Soon
	}
	return Advice
}

func (f Facts) ownTimers() (all []Risk) {
	own := f.Status.Own()
	for _, timer := range []string{maintainTimer, snapshotTimer} {
		state := f.Units[timer]
		text, remedy := fmt.Sprintf("%s does not run on %s", timer, named(own)), "Run: systemctl enable --now "+timer
		switch {
		case state.Load != "loaded", state.Active == "active", state.Queued:
		case strings.HasPrefix(state.File, "enabled"):
			all = append(all, aboutMember(own, TimerOff, Soon, text, remedy))
		case timer == maintainTimer:
			all = append(all, aboutMember(own, TimerOff, f.withoutUpkeep(), text, remedy))
		}
	}
	for _, service := range []string{maintainService, snapshotService} {
		if f.Units[service].Active == "failed" {
			all = append(all, aboutMember(own, TimerFails, Soon, fmt.Sprintf("the last run of %s on %s has failed", service, named(own)),
				"To see why, run: journalctl --lines=20 --unit="+service))
		}
	}
	return all
}

// snapshots counts that of any host. A timer that fails is reported even if a host that has not told may have one.
func snapshots(f Facts) []Risk {
	var states []hostnote.Snapshots
	var last time.Time
	for _, m := range f.Status.Cluster.Members {
		h := f.host(m.ID)
		states = append(states, h.Snapshots)
		if h.LastSnapshot.After(last) {
			last = h.LastSnapshot
		}
	}
	text := "no host has a snapshot of this cluster"
	if !last.IsZero() {
		text = fmt.Sprintf("the last snapshot is %d days old", f.Now.Sub(last)/(24*time.Hour))
	}
	overdue := f.members(func(m joiner.Member) bool { return f.host(m.ID).Snapshots == hostnote.SnapshotOverdue })
	notOff := func(s hostnote.Snapshots) bool { return s != hostnote.SnapshotsOff }
	switch {
	case len(states) == 0, f.Notes == nil, slices.Contains(states, hostnote.SnapshotRecent):
		return nil
	case len(overdue) > 0:
		return about(overdue, SnapshotOld, Soon, text+", although the timer is enabled on "+names(overdue),
			"To see why, run there: systemctl status "+snapshotTimer+" "+snapshotService)
	case slices.ContainsFunc(states, notOff):
		return nil
	case f.Units[snapshotTimer].Load == "loaded":
		return aboutCluster(SnapshotOld, Advice, text, "On two hosts, run: systemctl enable --now "+snapshotTimer)
	}
	return aboutCluster(SnapshotOld, Advice, text, "Run this every day: elastic-etcd snapshot save")
}

func restartDue(f Facts) (all []Risk) {
	for _, m := range f.Status.Cluster.Members {
		if reasons := f.Notes[m.ID].Restart; len(reasons) > 0 {
			all = append(all, aboutMember(m, RestartDue, Soon, fmt.Sprintf("%s waits for a restart: %s", named(m), strings.Join(reasons, "; ")),
				"On its host, run: "+render.RestartCommand(f.Status)))
		}
	}
	return all
}

// restartEach says how changed settings take effect.
func (f Facts) restartEach() string {
	if f.Unit == "" {
		return "Then restart one etcd after the other, each after: elastic-etcd hold"
	}
	return "Then run on each: " + render.RestartCommand(f.Status)
}
