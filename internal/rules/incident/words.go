package incident

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

var remedies = map[Cause]string{
	SlowDisk: "Find what else used the disk then, such as a backup, a checkpoint or a snapshot of the machine. Give etcd a disk of its own.",
	Paused:   "Find what paused the process or the machine then, such as a snapshot, a live migration, a debugger or swapping.",
	LostLink: "Check the network between these hosts for that time: firewalls, switches, VPNs, and links that were full.",
	Killed:   "Find what sent a signal, or why etcd crashed.",
	OutOfMemory: "Give the host or etcd's unit more memory, or limit its neighbours. " +
		"With OOMScoreAdjust=-900, which setup --priority=yes sets, the kernel chooses another process.",
	FullDatabase: "Set auto-compaction-retention, or a larger quota. If the alarm is still raised, run: elastic-etcd maintain --nospace",
	FullDisk:     "Free space on the disk, and keep other programs off it. Delete nothing in etcd's data dir.",
	Overload:     "Find the client that caused the load: etcd logs each slow request with its keys and the client's address.",
	Unreachable:  "Check the firewall, the certificates and the name of the client URL.",
	Unknown:      "Read the logs of etcd and of the kernel.",
}

const (
	notReported   = "its host has reported nothing on that time: it is down, its timer is off, or its next run is still to come"
	starvedRemedy = "Give etcd more processor time and memory: lift its limit, raise its priority, or move its neighbours."
	sharedRemedy  = "Look first at what these hosts share: a hypervisor, storage, power, or a job that runs on all of them."
	plannedRemedy = "Stop only one member at a time, and only while the others are healthy. This command does so: elastic-etcd restart --all"
)

// withCommand adds to a remedy the command that shows the logs of that host and time.
func (a *analyzer) withCommand(i Incident) Incident {
	if i.Remedy == "" || i.Cause == FullDatabase || i.Cause.Ordered() {
		return i
	}
	var hosts []string
	for _, m := range append([]Member{i.Member}, i.Peers...) {
		if m.ID != 0 {
			hosts = append(hosts, a.hostOf(m))
		}
	}
	p, unit := i.Window, ""
	if i.Exact {
		p = Period{i.Time, i.Time.Add(i.Lasted)}
	}
	if i.Cause == Overload {
		unit = " --unit=" + format.ShellWord(cmp.Or(a.Unit, "etcd.service"))
	}
	const layout = "'2006-01-02 15:04:05 UTC'"
	p = p.widened(30*time.Second, 30*time.Second)
	i.Remedy += fmt.Sprintf(" On %s, run: journalctl%s --since=%s --until=%s", join(slices.Compact(hosts)), unit, p.From.UTC().Format(layout), p.To.UTC().Format(layout))
	return i
}

// hostOf returns the name of a member, with its address if that is another.
func (a *analyzer) hostOf(m Member) string {
	for _, peerURL := range a.today(m.ID).PeerURLs {
		if u, err := url.Parse(peerURL); err == nil && u.Hostname() != m.Name {
			return fmt.Sprintf("%s (%s)", m, u.Hostname())
		}
	}
	return m.String()
}

func (f *finding) conclude(c Cause, summary string, args ...any) {
	f.Cause, f.Summary, f.Remedy = c, fmt.Sprintf(summary, args...), remedies[c]
}

func (f *finding) addEvidence(evidence string, args ...any) {
	f.Evidence = append(f.Evidence, fmt.Sprintf(evidence, args...))
}

// about rounds a time to what the counters can show.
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
	return join(names)
}

func join(words []string) string {
	if last := len(words) - 1; last > 0 {
		return strings.Join(words[:last], ", ") + " and " + words[last]
	}
	return strings.Join(words, "")
}
