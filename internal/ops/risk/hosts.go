package risk

// These rules are about what the hosts know of themselves.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/format"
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
		"Free space on that disk, or make it larger. Delete nothing in the directory member of etcd's data dir. To see the free space, run there: df -h")
}

func sharedDisk(f Facts) []Risk {
	members := f.members(func(m joiner.Member) bool { return f.host(m.ID).SharesDisk })
	return about(members, SharedDisk, Advice, "etcd shares a disk with PostgreSQL on "+names(members)+", so a checkpoint or a backup can stall it",
		"Give etcd a disk of its own. To list the disks, run there: lsblk")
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
	var states []hostinfo.Snapshots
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
	overdue := f.members(func(m joiner.Member) bool { return f.host(m.ID).Snapshots == hostinfo.SnapshotOverdue })
	notOff := func(s hostinfo.Snapshots) bool { return s != hostinfo.SnapshotsOff }
	switch {
	case len(states) == 0, f.Notes == nil, slices.Contains(states, hostinfo.SnapshotRecent):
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

// stopsWithEtcd leaves the command to check-config, because any client of etcd may have written a note.
func stopsWithEtcd(f Facts) (all []Risk) {
	for _, m := range f.Status.Cluster.Members {
		if units := f.host(m.ID).Dependents; units != "" {
			all = append(all, aboutMember(m, StopsWithEtcd, Soon,
				fmt.Sprintf("on the host of %s, systemd stops %s when that etcd crashes, although the other members still serve", named(m), units),
				"Change the dependency on etcd to Wants=. For the command, run there: elastic-etcd check-config"))
		}
	}
	return all
}

// closedPorts is about this host alone, because no other host can read its firewall.
func closedPorts(f Facts) (all []Risk) {
	self := f.members(func(m joiner.Member) bool { return m.ID == f.Status.Self })
	for _, finding := range f.Firewall {
		if finding.Unread == nil {
			all = append(all, about(self, FirewallClosed, Soon, finding.Problem(), finding.Remedy())...)
		} else if errors.Is(finding.Unread, context.DeadlineExceeded) {
			all = append(all, about(self, FirewallUnchecked, Advice, "the firewall of this host was not checked, because that took too long", "Run: elastic-etcd check-config")...)
		}
	}
	return all
}

// droppedSecrets names the hosts whose secret file still has a dropped secret. They ignore it, but the
// same file would bring it back on a host that restores an older snapshot.
func droppedSecrets(f Facts) (all []Risk) {
	for _, m := range f.Status.Cluster.Members {
		if id := f.host(m.ID).DroppedSecret; secret.IsID(id) {
			all = append(all, aboutMember(m, DroppedSecret, Soon,
				fmt.Sprintf("the secret file of %s still has the dropped secret %s, which a restore with that file may trust again", named(m), id),
				"Remove it from that file, and from wherever the file comes from. To see which line it is, run on that host: elastic-etcd check-config"))
		}
	}
	return all
}

// leftArchives names the data that the hosts of a group have archived after a power-off. Nothing deletes it.
// It is of no use once the cluster has several sound copies again.
func leftArchives(f Facts) (all []Risk) {
	hasCopies := f.Status.Quorum && f.Status.Healthy > 1 && len(f.Status.Alarms()) == 0 && len(f.Hashes.Differing) == 0
	for _, m := range f.Status.Cluster.Members {
		h := f.host(m.ID)
		if h.LeftArchives == 0 {
			continue
		}
		urgency := Advice
		text := fmt.Sprintf("the host of %s keeps the data from before %s", named(m), format.Count(h.LeftArchives, "power-off", "power-offs"))
		if h.ArchivesFillDisk {
			urgency, text = Soon, text+", which takes more space than is free on its disk"
		}
		remedy := "The cluster has newer copies, so delete it. "
		if !hasCopies {
			remedy = "Delete it once two voters are healthy, no alarm is raised and no data differs. "
		}
		all = append(all, aboutMember(m, LeftArchives, urgency, text, remedy+f.deleteArchives(m)))
	}
	return all
}

// deleteArchives names only paths of this host, because any client may have written a note.
func (f Facts) deleteArchives(m joiner.Member) string {
	if m.ID != f.Status.Self || len(f.LeftArchives) == 0 {
		return "For the command, run on that host: elastic-etcd doctor"
	}
	words := make([]string, len(f.LeftArchives))
	for i, path := range f.LeftArchives {
		words[i] = format.ShellWord(path)
	}
	return "Run: rm -r -- " + strings.Join(words, " ")
}
