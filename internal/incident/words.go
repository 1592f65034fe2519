package incident

import (
	"fmt"
	"strings"
	"time"
)

var remedies = map[Cause]string{
	SlowDisk: "Find what else used that disk then, such as a backup, a checkpoint or a snapshot of the machine. Give etcd a disk of its own.",
	Paused:   "Find what held up the process or the machine then, such as a snapshot, a live migration, a debugger or swapping.",
	LostLink: "Check the network between these hosts for that time: firewalls, switches, VPNs, and links that were full.",
	Killed:   "Read etcd's log on that host for that time, and find what sent a signal.",
	OutOfMemory: "Give the host or etcd's unit more memory, or limit its neighbours. " +
		"With OOMScoreAdjust=-900, which setup --priority=yes sets, the kernel chooses another process.",
	FullDatabase: "If the alarm is still raised, run: elastic-etcd maintain --nospace. Then set auto-compaction-retention, or a larger quota.",
	FullDisk:     "Free space on that disk, and keep other programs off it. Delete nothing in etcd's data dir.",
	Unknown:      "Read the logs of etcd and of the kernel on these hosts for that time.",
}

const toldNothing = "its host has told nothing of that time: it is down, its timer is off, or its next run is still to come"

const starvedRemedy = "Give etcd more processor time and memory: lift its limit, raise its priority, or move its neighbours."

func (s *story) conclude(c Cause, summary string, args ...any) {
	s.Cause, s.Summary, s.Remedy = c, fmt.Sprintf(summary, args...), remedies[c]
}

func (s *story) concludePause(own Span) {
	s.conclude(Paused, "etcd on %s, or its whole machine, was paused", s.Member)
	if !own.Stopped && own.Starved.longest() >= own.timeout() {
		s.Summary, s.Remedy = fmt.Sprintf("etcd on %s was starved", s.Member), starvedRemedy
	}
}

func (s *story) concludeCut(peers []Member) {
	s.Peers = peers
	s.conclude(LostLink, "%s was cut off from %s", s.Member, list(peers))
	if len(peers) == 1 {
		s.Summary = fmt.Sprintf("the link between %s and %s was lost", s.Member, peers[0])
	}
}

func (s *story) note(evidence string, args ...any) {
	s.Evidence = append(s.Evidence, fmt.Sprintf(evidence, args...))
}

// about rounds a time to what the counters can tell.
func about(d time.Duration) time.Duration {
	if d >= 10*time.Second {
		return d.Round(time.Second)
	}
	return d.Round(100 * time.Millisecond)
}

func list(members []Member) string {
	var names []string
	for _, m := range members {
		names = append(names, m.String())
	}
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}
