package risk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/sys/proc"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	maintainTimer   = "elastic-etcd-maintain.timer"
	maintainService = "elastic-etcd-maintain.service"
	snapshotTimer   = "elastic-etcd-snapshot.timer"
	snapshotService = "elastic-etcd-snapshot.service"
	frequentTimer   = "elastic-etcd-frequent.timer"
	frequentService = "elastic-etcd-frequent.service"
)

func diskNearlyFull(f Facts) []Risk {
	members := f.membersWhere(func(m joiner.Member) bool { return f.hostInfoOf(m.ID).DiskNearlyFull })
	return aboutMembers(members, DiskNearlyFull, Now, "the disk of "+joinNames(members)+" is nearly full, and etcd exits when it cannot write",
		advice.Of("Free up space on that disk, or enlarge it. "+
			"Do not delete anything under member/ in etcd's data directory. To see the free space, "+
			"run on that host: df -h"))
}

func tooManyArchives(f Facts) []Risk {
	members := f.membersWhere(func(m joiner.Member) bool { return f.hostInfoOf(m.ID).TooManyArchives })
	return aboutMembers(members, TooManyArchives, Soon,
		"the data of "+joinNames(members)+" was archived three times within 30 days, so it cannot be repaired again",
		advice.Of("Find out why, and check the disk and the memory of that host. Then delete the archives that you do not need, "+
			"or move them elsewhere. They are the directories member.removed-* in etcd's data directory."))
}

func sharedDisk(f Facts) []Risk {
	members := f.membersWhere(func(m joiner.Member) bool { return f.hostInfoOf(m.ID).SharesDisk })
	return aboutMembers(members, SharedDisk, Advice, "etcd shares a disk with PostgreSQL on "+joinNames(members)+", so a checkpoint or a backup can stall it",
		advice.Of("Give etcd a dedicated disk. To list the disks, run on that host: lsblk"))
}

// timers checks that maintain and the snapshots run regularly. On this host it inspects the systemd units. For another
// host it can only check whether maintain has ever published that host's state in etcd (its host info).
func timers(f Facts) []Risk {
	ownRisks := f.ownTimers()
	const firstRun = 5 * time.Minute // after the start of etcd, with a margin
	writable := f.HostInfo != nil && host.CanUseKeys(f.Status.Cluster) && len(f.Status.Alarms()) == 0
	hasOwnTimer := f.Units[maintainTimer].Load == "loaded"
	unreported := f.membersWhere(func(m joiner.Member) bool {
		_, hasInfo := f.HostInfo[m.ID]
		started := f.HealthSample[m.ID].Started.Add(-f.ClockAhead[m.ID])
		hadTime := !f.HealthSample[m.ID].Started.IsZero() && f.Now.Sub(started) > firstRun
		checkedByUnits := m.ID == f.Status.Self && hasOwnTimer
		return writable && hadTime && !hasInfo && !checkedByUnits
	})

	remedy := advice.Of("On that host, run this every minute: `elastic-etcd maintain`").On(advice.ThoseHosts)
	if hasOwnTimer {
		remedy = advice.Of("On that host, run: `systemctl enable --now %s`", maintainTimer).On(advice.ThoseHosts)
	}

	return append(ownRisks, aboutMembers(unreported, TimerOff, f.urgencyWithoutMaintain(),
		"elastic-etcd maintain has never published the host info of "+joinNames(unreported), remedy)...)
}

// urgencyWithoutMaintain returns how urgent it is that maintain does not run on a host. With a secret, the host's
// certificates will expire, because maintain is what renews them.
func (f Facts) urgencyWithoutMaintain() Urgency {
	if f.HasSecret {
		return Soon
	}
	return Advice
}

func (f Facts) addTimers() advice.Advice {
	if f.HasSecret {
		return advice.Of("Run: `elastic-etcd adopt --all --yes`")
	}
	return advice.Of("To add the timers, follow `elastic-etcd adopt --all`")
}

func (f Facts) ownTimers() (all []Risk) {
	own := f.Status.Own()
	if f.TimersOwner != "" {
		return []Risk{aboutMember(own, TimerOff, f.urgencyWithoutMaintain(),
			fmt.Sprintf("the timers on %s work for %s, so they neither maintain %s nor save its snapshots", incidentMember(own), f.TimersOwner, f.HookedUnit),
			advice.Of("Run this every minute: `elastic-etcd maintain --unit=%s`", f.HookedUnit))}
	}

	if f.HasOnlyHook && f.Units[maintainTimer].Active != "active" {
		return []Risk{aboutMember(own, TimerOff, f.urgencyWithoutMaintain(),
			fmt.Sprintf("the hook on %s acts only at a start, so nothing maintains its etcd or saves snapshots", incidentMember(own)),
			f.addTimers())}
	}

	if f.OnlyRenews {
		text := fmt.Sprintf("the hook on %s only renews the certificates, so nothing maintains its etcd or saves snapshots", incidentMember(own))
		all = append(all, aboutMember(own, TimerOff, Advice, text, f.addTimers()))
	}

	for _, timer := range []string{maintainTimer, snapshotTimer} {
		state := f.Units[timer]
		text := fmt.Sprintf("%s is not active on %s", timer, incidentMember(own))
		remedy := advice.Of("Run: `systemctl enable --now %s`", timer)
		switch {
		case state.Masked() && timer == maintainTimer && f.HasSecret:
			all = append(all, aboutMember(own, TimerOff, Advice, text+", so it renews no certificate",
				advice.Of("Run: `systemctl unmask %s && systemctl unmask --runtime %s && systemctl start %s`", timer, timer, timer)))
		case state.Load != "loaded", state.Active == "active", state.Queued:
		case strings.HasPrefix(state.File, "enabled"), state.Wanted:
			all = append(all, aboutMember(own, TimerOff, Soon, text, remedy))
		case timer == maintainTimer:
			all = append(all, aboutMember(own, TimerOff, f.urgencyWithoutMaintain(), text, remedy))
		}
	}

	if f.hasStoppedFrequentTimer() {
		text := fmt.Sprintf("%s is not active on %s, which has saved no write for %s",
			frequentTimer, incidentMember(own), render.RoughAge(f.Now.Sub(f.Backup.Direct.Confirmed)))
		all = append(all, aboutMember(own, TimerOff, Soon, text, advice.Of("Run: `systemctl start %s`", frequentTimer)))
	}

	if hidden := f.HiddenData; hidden != nil {
		all = append(all, aboutMember(own, TimerFails, Soon, hidden.Err.Error(), hidden.Hint))
	}

	for _, service := range []string{maintainService, snapshotService} {
		if f.Units[service].Active == "failed" {
			all = append(all, aboutMember(own, TimerFails, Soon, fmt.Sprintf("the last run of %s on %s failed", service, incidentMember(own)),
				advice.Of("To see why, run: `journalctl --lines=20 --unit=%s`", service)))
		}
	}

	return all
}

// noRecentSnapshot reports a risk if no host has a recent snapshot. A host that has not published its state might have one, so
// it normally prevents the report. An enabled timer that produces no snapshots is reported even then.
func noRecentSnapshot(f Facts) []Risk {
	var states []hostinfo.Snapshots
	var last time.Time
	for _, m := range f.Status.Cluster.Members {
		h := f.hostInfoOf(m.ID)
		states = append(states, h.Snapshots)
		if h.LastSnapshot.After(last) {
			last = h.LastSnapshot
		}
	}

	text := "no host has a snapshot of this cluster"
	if !last.IsZero() {
		text = fmt.Sprintf("the last snapshot is %d days old", f.Now.Sub(last)/(24*time.Hour))
	}

	overdue := f.membersWhere(func(m joiner.Member) bool { return f.hostInfoOf(m.ID).Snapshots == hostinfo.SnapshotOverdue })
	notOff := func(s hostinfo.Snapshots) bool { return s != hostinfo.SnapshotsOff }
	switch {
	case len(states) == 0, f.HostInfo == nil, slices.Contains(states, hostinfo.SnapshotRecent):
		return nil
	case len(overdue) > 0:
		return aboutMembers(overdue, SnapshotOld, Soon, text+", although the timer is enabled on "+joinNames(overdue),
			advice.Of("To see why, run on that host: `systemctl status %s %s`", snapshotTimer, snapshotService).On(advice.ThoseHosts))
	case slices.ContainsFunc(states, notOff):
		return nil
	case f.Units[snapshotTimer].Load == "loaded":
		return aboutCluster(SnapshotOld, Advice, text, advice.Of("On two hosts, run: `systemctl enable --now %s`",
			snapshotTimer))
	}

	return aboutCluster(SnapshotOld, Advice, text, advice.Of("Run this every day: `elastic-etcd snapshot save`"))
}

func restartDue(f Facts) (all []Risk) {
	for _, m := range f.Status.Cluster.Members {
		if reasons := f.Status.Restarts[m.ID]; len(reasons) > 0 {
			all = append(all, aboutMember(m, RestartDue, Soon, fmt.Sprintf("%s waits for a restart: %s", incidentMember(m), strings.Join(reasons, "; ")),
				advice.Of("On its host, run: `%s`", advice.Shell(render.RestartCommand(f.Status))).On(advice.ThoseHosts)))
		}
	}
	return all
}

// restartEachAdvice returns the advice on how to apply changed settings on all hosts.
func (f Facts) restartEachAdvice() advice.Advice {
	if f.Unit == "" {
		return advice.Of("Then restart the members one at a time. Before each restart, run on that host: " +
			"`elastic-etcd hold`").On(advice.ThoseHosts)
	}
	return advice.Of("Then run on each host: %s", advice.Line(render.RestartCommand(f.Status))).On(advice.EachHost)
}

// stopsWithEtcd reports units that systemd stops together with etcd. It refers to check-config instead of printing a
// command, because the unit names come from the host info, which any etcd client may have written.
func stopsWithEtcd(f Facts) (all []Risk) {
	for _, m := range f.Status.Cluster.Members {
		if units := f.hostInfoOf(m.ID).Dependents; units != "" {
			all = append(all, aboutMember(m, StopsWithEtcd, Soon,
				fmt.Sprintf("on the host of %s, systemd stops %s when the local etcd crashes, even though the other members are still available", incidentMember(m), units),
				advice.Of("Change the dependency on etcd to Wants=. To get the command for that, run on that host: "+
					"`elastic-etcd check-config`").On(advice.ThoseHosts)))
		}
	}
	return all
}

// closedPorts checks only this host, because the firewall of another host cannot be read from here.
func closedPorts(f Facts) (all []Risk) {
	self := f.membersWhere(func(m joiner.Member) bool { return m.ID == f.Status.Self })
	for _, finding := range f.Firewall {
		if finding.ReadErr == nil {
			all = append(all, aboutMembers(self, FirewallClosed, Soon, finding.Problem(), finding.Remedy())...)
		} else if errors.Is(finding.ReadErr, context.DeadlineExceeded) {
			all = append(all, aboutMembers(self, FirewallUnchecked, Advice,
				"the firewall of this host was not checked, because the check timed out",
				advice.Of("Check that it admits the other members at TCP port %s.", f.Status.Cluster.PeerPorts()))...)
		}
	}
	return all
}

// droppedSecrets reports the hosts whose secret file still contains a secret that a rotation has dropped. Those hosts
// ignore the secret, but a host that restores an older snapshot with the same file would trust it again.
func droppedSecrets(f Facts) (all []Risk) {
	remedy := advice.Of("Remove it from that file, and from wherever the file comes from. To see which line it is, " +
		"run on that host: `elastic-etcd check-config`").On(advice.ThoseHosts)
	if f.Group {
		remedy = advice.Of("Remove it from the group's user data, and let the group replace that host.")
	}

	for _, m := range f.Status.Cluster.Members {
		if id := f.hostInfoOf(m.ID).DroppedSecret; secret.IsID(id) {
			all = append(all, aboutMember(m, DroppedSecret, Soon,
				fmt.Sprintf("the secret file of %s still contains the dropped secret %s. "+
					"A cluster that is restored with that file may trust the secret again", incidentMember(m), id),
				remedy))
		}
	}

	return all
}

// leftArchives reports old etcd data that a host has set aside. A host of a group (setup --group) leaves the cluster
// when it powers off, and archives its data at the next start. The archive is never deleted automatically, and is not
// needed once the cluster has several healthy copies again.
func leftArchives(f Facts) (all []Risk) {
	membersAgree := len(f.Status.Divergence.Differing) == 0
	hasCopies := f.Status.Quorum && f.Status.Healthy > 1 && len(f.Status.Alarms()) == 0 && membersAgree
	for _, m := range f.Status.Cluster.Members {
		h := f.hostInfoOf(m.ID)
		if h.LeftArchives == 0 {
			continue
		}
		urgency := Advice
		text := fmt.Sprintf("the host of %s still has archived data from %s", incidentMember(m), format.Count(h.LeftArchives, "power-off", "power-offs"))
		if h.ArchivesFillDisk {
			urgency = Soon
			text += ", which takes more space than is free on its disk"
		}
		remedy := "The cluster has newer copies of the data, so you can delete it. "
		if !hasCopies {
			remedy = "Delete it once two voters are healthy, no alarm is active, and the members' data does not differ. "
		}
		all = append(all, aboutMember(m, LeftArchives, urgency, text, advice.Of("%s%s",
			remedy, f.deleteArchivesAdvice(m))))
	}

	return all
}

// deleteArchivesAdvice returns the advice on how to delete the archives. It prints paths only for this host, because those of
// other hosts would come from the host info, which any etcd client may have written.
func (f Facts) deleteArchivesAdvice(m joiner.Member) advice.Advice {
	if m.ID != f.Status.Self || len(f.LeftArchives) == 0 {
		return advice.Of("To get the command for that, run on that host: `elastic-etcd doctor`").On(advice.ThoseHosts)
	}
	words := make([]string, len(f.LeftArchives))
	for i, path := range f.LeftArchives {
		words[i] = format.ShellWord(path)
	}
	return advice.Of("Run: `rm -r -- %s`", advice.Shell(strings.Join(words, " ")))
}

// firstUpload is the time that a new cluster gets to upload its first snapshot.
const firstUpload = 15 * time.Minute

// noUpload reports a group whose snapshots stay on its hosts. An empty bucket counts only if no upload is recorded,
// because the snapshots may go elsewhere.
func noUpload(f Facts) []Risk {
	const consequence = ", so the data is lost if all hosts are destroyed"
	remedy := advice.Of("%s To upload at once, run on such a host: `systemctl start %s`",
		f.setAdvice("In the hosts' configuration", uploadVariables), snapshotService).On(advice.ThoseHosts)
	members := f.Status.Cluster.Members
	// A member of a group would have recorded its snapshot. Fixed hosts record none, and keep their disks.
	mayBeFixedHosts := !f.Group && slices.ContainsFunc(members, func(m joiner.Member) bool { return f.hostInfoOf(m.ID).Snapshots == hostinfo.SnapshotRecent })
	switch {
	case f.LastUpload == backup.UploadDone:
	case f.LastUpload == backup.UploadNone, f.LacksUpload:
		return aboutCluster(NoUpload, Soon, "the group's snapshots are not uploaded"+consequence, remedy)
	case f.Backup.Backup().Kind.IsUpload(): // oldBackup reads the real destination
	case f.BucketIsEmpty && f.hadTimeToUpload() && !mayBeFixedHosts && len(f.FailedUploads) == 0:
		return aboutCluster(NoUpload, Soon, "the bucket of the token has no snapshot"+consequence, remedy)
	}

	return nil
}

func failedUploads(f Facts) []Risk { return OfUploads(f.Status, f.FailedUploads) }

// OfUploads returns a risk for each member whose host failed to upload its last snapshot.
func OfUploads(s joiner.Status, failures map[joiner.ID]backup.Failure) (all []Risk) {
	for _, m := range s.Cluster.Members {
		if f, failed := failures[m.ID]; failed {
			all = append(all, aboutMember(m, UploadFails, Soon,
				fmt.Sprintf("the upload of a snapshot from %s failed at %s: %s", incidentMember(m), f.Time.UTC().Format(time.RFC3339), f.Reason),
				advice.Of("Fix the cause. A group tries again every 10 minutes, and other hosts at night. "+
					"To try at once, run on that host: `systemctl start %s`", snapshotService).On(advice.ThoseHosts)))
		}
	}
	return all
}

// ReadProxy returns the proxy variables of the etcd that runs on this host. It returns none if this user is not allowed
// to read them. Call it before Landlock is enabled, because Landlock hides the environment of other processes.
func ReadProxy(s settings.Settings, t *etcdunit.Target) proxyenv.Facts {
	f := s.ProxyFacts(joiner.Observation{}, joiner.EtcdConfig{})
	pid := datadir.Process(s.Policy.DataDir)
	if pid == 0 && t.Current().Etcd.Launch == etcdconf.Direct { // on some file systems, the process that holds the lock cannot be determined
		pid = int(t.Unit.MainPID)
	}
	env, _ := proc.Of("", pid).Environ()
	f.Vars = proxyenv.Read(env.Get)
	return f
}

// proxied reports that this host's etcd connects through a proxy. A proxy between members may be intended, but one
// between etcd and its own JSON gateway never is.
func proxied(f Facts) []Risk {
	own := f.Status.Own()
	vars := f.Proxy.Vars
	var peers []string
	for _, m := range f.Status.Cluster.Members {
		if m.ID != own.ID {
			peers = append(peers, vars.Proxied(m.PeerURLs)...)
		}
	}

	gateway := f.Proxy.Gateway
	if len(gateway) == 0 { // the listen URLs are unknown if a script starts etcd
		gateway = proxyenv.Gateway(own.ClientURLs)
	}

	gateway = vars.Proxied(gateway)
	remedy := advice.Of("Start etcd with NO_PROXY='*' in its environment.")
	if f.Unit != "" {
		remedy = advice.Of("If elastic-etcd check-config reports the proxy, follow its advice. Then run: `%s`",
			advice.Shell(render.RestartCommand(f.Status)))
	}

	switch {
	case f.Status.Self == 0:
	case len(gateway) > 0:
		text := fmt.Sprintf("the JSON gateway of %s, which Patroni uses, dials its own member through %s", incidentMember(own), vars.Describe(gateway[0]))
		return []Risk{aboutMember(own, Proxied, Soon, text, remedy)}
	case len(peers) > 0 && f.Proxy.Mode != proxyenv.Yes:
		return []Risk{aboutMember(own, Proxied, Advice, fmt.Sprintf("%s dials its peers through %s", incidentMember(own), vars.Describe(peers[0])), remedy)}
	}

	return nil
}

// unitDisabled is only advice, because another unit may start etcd at boot.
func unitDisabled(f Facts) []Risk {
	state := f.Units[f.Unit]
	isUnwantedQuadlet := state.File == "generated" && !state.Wanted
	if state.Active != "active" || (state.File != "disabled" && !isUnwantedQuadlet) {
		return nil
	}

	remedy := advice.Of("Run: `systemctl enable %s`", f.Unit)
	if isUnwantedQuadlet { // systemctl cannot enable a generated unit
		remedy = advice.Of("Add WantedBy=multi-user.target to the section [Install] of the file that it is generated from.")
	}

	own := f.Status.Own()
	return []Risk{aboutMember(own, UnitDisabled, Advice,
		fmt.Sprintf("%s is disabled on %s, so this member may not return after a reboot", f.Unit, incidentMember(own)), remedy)}
}

// hasStoppedFrequentTimer is false for a masked timer, and while another member saves to the same bucket.
func (f Facts) hasStoppedFrequentTimer() bool {
	timer, own := f.Units[frequentTimer], f.Backup.Direct
	isStopped := timer.Load == "loaded" && timer.Active != "active" && !timer.Queued
	isWanted := !own.Frequent.Since.IsZero() && !own.Confirmed.IsZero()
	return isStopped && isWanted && f.Now.Sub(own.Confirmed) > snapring.MaxCheckpointAge
}
