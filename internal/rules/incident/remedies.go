package incident

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

var remedies = map[Cause]advice.Advice{
	SlowDisk: advice.Of("Find out what else was using the disk at that time, such as a backup, " +
		"a checkpoint or a snapshot of the machine. Give etcd a dedicated disk."),
	Paused: advice.Of("Find out what paused the process or the machine at that time, such as a snapshot, " +
		"a live migration, a debugger or swapping."),
	LostLink: advice.Of("Check what happened to the network between these hosts at that time. Look at firewalls, " +
		"switches, VPNs and saturated links."),
	Killed: advice.Of("Find out what killed the process, or why etcd crashed."),
	OutOfMemory: advice.Of("Give the host or etcd's unit more memory, or limit the memory of the other processes. " +
		"setup --priority=yes sets OOMScoreAdjust=-900, which makes the kernel kill another process first."),
	FullDatabase: advice.Of("Find out what wrote so much. To make room, let etcd compact sooner, or raise the quota. " +
		"If the alarm is still active, run: `elastic-etcd maintain --nospace`"),
	FullDisk: advice.Of("Free up space on the disk, and move other programs' data elsewhere. " +
		"Do not delete anything in etcd's data directory."),
	Overload: advice.Of("Find the client that caused the load: " +
		"etcd logs each slow request with its keys and the client's address."),
	Unreachable: advice.Of("Check the firewall, the certificates and the host name in the client URL."),
	Unknown:     advice.Of("Read the logs of etcd and of the kernel."),
}

const (
	notReported   = "there are no samples from its host for that time: the host is down, its timer is stopped, or the timer has not run again yet"
	starvedRemedy = "Give etcd more processor time and memory: raise its limits or its priority, or move other workloads off the host."
	sharedRemedy  = "First check what these hosts have in common: a hypervisor, storage, power, or a job that runs on all of them."
)

var plannedRemedy = advice.Of("Stop only one member at a time, and only while the others are healthy. " +
	"To restart all members that way, run: `elastic-etcd restart --all`")

// withCommand appends to the remedy a command that shows the logs of the affected hosts at the time of the incident.
func (a *analyzer) withCommand(i Incident) Incident {
	if i.Remedy == nil || i.Cause == FullDatabase || i.Cause.IsPlanned() {
		return i
	}

	var hosts []string
	for _, m := range append([]Member{i.Member}, i.Peers...) {
		if m.ID != 0 {
			hosts = append(hosts, a.hostOf(m))
		}
	}

	p := i.Window
	unit := ""
	if i.Exact {
		p = Period{i.Time, i.Time.Add(i.Lasted)}
	}

	if i.Cause == Overload {
		unit = " --unit=" + format.ShellWord(cmp.Or(a.Unit, "etcd.service"))
	}

	const layout = "2006-01-02 15:04:05 UTC"
	p = p.widened(30*time.Second, 30*time.Second)
	i.Remedy = advice.Of("%s On %s, run: `journalctl%s --since=%s --until=%s`", i.Remedy,
		join(slices.Compact(hosts)), advice.Shell(unit), p.From.UTC().Format(layout), p.To.UTC().Format(layout))
	return i
}

// hostOf returns the name of a member, followed by its address if that differs from the name.
func (a *analyzer) hostOf(m Member) string {
	for _, peerURL := range a.currentMember(m.ID).PeerURLs {
		if u, err := url.Parse(peerURL); err == nil && u.Hostname() != m.Name {
			return fmt.Sprintf("%s (%s)", m, u.Hostname())
		}
	}
	return m.String()
}

// conclude sets the cause of a finding, its summary, and the default remedy for that cause.
func (f *finding) conclude(c Cause, summary string, args ...any) {
	f.Cause = c
	f.Summary = fmt.Sprintf(summary, args...)
	f.Remedy = remedies[c]
}

func (f *finding) addEvidence(evidence string, args ...any) {
	f.Evidence = append(f.Evidence, fmt.Sprintf(evidence, args...))
}

// roundDuration rounds a duration to the precision of the counters.
func roundDuration(d time.Duration) time.Duration {
	if d >= 10*time.Second {
		return d.Round(time.Second)
	}
	return d.Round(100 * time.Millisecond)
}

func joinNames(members []Member) string {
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
