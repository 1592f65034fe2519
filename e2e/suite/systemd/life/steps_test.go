package life

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// step is something that happens to a cluster, and what the operator does about it.
type step struct {
	name     string
	do       func(*life)
	isOutage bool // the cluster accepts no writes for a while, so Patroni may demote its primary
	isFinal  bool // the cluster that the applications know is gone

	reinstalls bool // only a kind with provision has this step
}

var steps = []step{
	{name: "configure", do: (*life).raiseQuota},
	{name: "fill", do: (*life).fillDatabase, isOutage: true},
	{name: "restart", do: (*life).restart},
	{name: "upgrade", do: (*life).upgrade},
	{name: "grow", do: (*life).growToFive},
	{name: "shrink", do: (*life).shrinkToThree},
	{name: "lose-disk", do: (*life).loseDisk},
	{name: "repair", do: (*life).damageData},
	{name: "stop", do: (*life).stopMember},
	{name: "stop-majority", do: (*life).stopMajority, isOutage: true},
	{name: "hold", do: (*life).forgetRestartLock},
	{name: "evict", do: (*life).evictByMistake},
	{name: "expire", do: (*life).expireCertificate},
	{name: "outlive", do: (*life).outliveCertificates},
	{name: "overflow", do: (*life).overflow, isOutage: true},
	{name: "wipe-founder", do: (*life).wipeInitialMember},
	{name: "reinstall-one", do: (*life).reinstallOne, reinstalls: true},
	{name: "reinstall-two", do: (*life).reinstallTwo, reinstalls: true, isOutage: true},
	{name: "wipe-all", do: (*life).wipeAllAndRestore, isOutage: true},
	{name: "interrupt-restore", do: (*life).interruptRestore, isOutage: true},
	{name: "clone", do: (*life).bootClone},
	{name: "replace", do: (*life).replaceEveryHost},
	{name: "cut-power", do: (*life).cutPower, isOutage: true},
	{name: "recover", do: (*life).recoverFromSurvivor, isOutage: true},
	{name: "restore", do: (*life).restoreOnNewHosts, isOutage: true},
	{name: "rotate", do: (*life).rotateSecret},
	{name: "afresh", do: (*life).startAfresh, isFinal: true},
	{name: "detach", do: (*life).detach},
}

// raiseQuota changes a setting that adopted hosts have in their own files, and that later hosts have inherited.
func (l *life) raiseQuota() {
	l.want.quota = 8e9
	l.interruptRollout(l.quotaLine(l.want.quota), "")
}

func (l *life) quotaLine(bytes int64) string {
	return l.manual("docs/restart.md", "## Change a setting", "=8GB", fmt.Sprintf("=%d --yes", bytes))
}

func (l *life) restart() {
	before := map[*host]string{}
	for _, h := range l.members {
		before[h] = systemd.EtcdProperty(h.Machine, "InvocationID")
	}

	l.interruptRollout(l.manual("docs/restart.md", "## Restart all members"), "")

	for _, h := range l.members {
		if systemd.EtcdProperty(h.Machine, "InvocationID") == before[h] {
			l.Errorf("the etcd of %s has not restarted", h.Name)
		}
	}
}

func (l *life) upgrade() {
	l.want.minor = l.kind.nextMinor
	if l.kind.upgradeByHand != nil {
		l.kind.upgradeByHand(l)
		return
	}

	for _, h := range l.members {
		l.AddEtcdPackages(h.Machine, l.want.minor)
	}

	l.interruptRollout(l.manual("docs/restart.md", "## Upgrade etcd", "3.7", l.want.minor), "")
}

func (l *life) growToFive() {
	if l.kind.grow != nil {
		l.kind.grow(l)
		return
	}

	out := l.completesBlock(l.anyMember(), "docs/members.md", "## Grow a cluster")
	added := l.newHosts(2)
	line := l.printed(out, `(?m)^ +(elastic-etcd setup .*)`) + shortDeadAfter
	l.completes(added[0], line)
	l.interrupt(added[1], line, "test -e "+systemd.ConfigFile)

	l.members = append(l.members, added...)
	l.rescue(added[1], "")
	l.updateApplications()
}

// shrinkToThree removes a running member and a dead one.
func (l *life) shrinkToThree() {
	l.completesBlock(l.anyMember(), "docs/members.md", "## Shrink a cluster")
	left := l.anyMember()
	l.completesBlock(left, "docs/members.md", "### Remove a running member")
	l.members = without(l.members, left)

	dead := l.anyMember()
	l.destroy(dead)
	l.rescue(l.anyMember(), advice.HostsLost)

	// Patroni still has both hosts in its list. If they vanished at once, its timeouts for them could exceed retry_timeout.
	if l.kind.hasPatroni {
		l.awaitPrimary()
	}
	l.destroy(left)
	l.updateApplications()
}

func (l *life) leave(h *host) {
	l.completesBlock(h, "docs/members.md", "### Remove a running member")
	l.destroy(h)
}

// loseDisk wipes the oldest host, because its list of the others is the most outdated.
func (l *life) loseDisk() {
	h := l.members[0]
	before := l.memberOf(h).ID

	wipe(h)
	h.Reboot()

	if l.memberOf(h).ID == before {
		l.Errorf("%s is still member %x, want a new member", h.Name, before)
	}
}

// wipe stops etcd, and empties its data directory.
func wipe(h *host) {
	h.Shell(findDataDir + `systemctl stop etcd; find "$data" -mindepth 1 -delete; sync --file-system "$data"`)
}

// replaceEveryHost lets the first and the last host hand over to a spare one. The others fail before they are replaced.
// The member that Patroni uses is the last, so that no failed request makes Patroni read the member list early.
func (l *life) replaceEveryHost() {
	hosts := l.members
	if l.kind.hasPatroni {
		used := l.hostUsedByPatroni()
		hosts = append(without(hosts, used), used)
	}

	for i, old := range hosts {
		fresh := l.newHosts(1)[0]
		if i == 0 || i == len(hosts)-1 {
			l.addSpare(fresh)
			l.leave(old)
		} else {
			line := l.setupLine("docs/members.md", "### 3. Let it join", l.members)
			l.destroy(old)
			l.completes(fresh, line)
		}

		l.members = append(l.members, fresh)
		l.awaitHealthy()
		l.updateApplications()
	}
}

func (l *life) addSpare(h *host) {
	out := l.completes(h, l.setupLine("docs/members.md", "### Keep a spare host", l.members))
	inheritsCompaction := strings.Contains(out, "inherits from the members: ETCD_AUTO_COMPACTION")
	if inheritsCompaction && strings.Contains(out, "never compacts") {
		l.Errorf("setup on %s warns that etcd never compacts, although it inherits a compaction", h.Name)
	}
}

func (l *life) cutPower() {
	for _, h := range l.members {
		h.PowerOff()
	}
	for _, h := range l.members {
		h.Boot()
	}
}

// recoverFromSurvivor loses the disk of one member, and the hosts of all others but one.
func (l *life) recoverFromSurvivor() {
	survivor := l.anyMember()
	others := without(l.members, survivor)
	wiped := others[0]
	lost := others[1:]
	wipe(wiped)

	// A recovery keeps only the writes that the survivor has received.
	l.app.stop()
	l.checkKeys(l.remote(survivor))
	l.destroy(lost...)
	l.startWriter()

	if l.kind.hasMetricsPort { // one kind is enough
		out, _ := l.tries(survivor, "elastic-etcd status")
		l.interrupt(survivor, l.printed(out, `(elastic-etcd recover --lost=\S+)`)+" --yes", "grep -q 'starting etcd' /tmp/out")
	}
	l.operator(advice.HostsLost).Rescue(survivor.Machine, func() bool { return systemd.IsUntroubled(survivor.Machine, 1) })

	l.types(wiped, "systemctl enable --now etcd && sync --file-system /etc")
	fresh := l.newHosts(len(lost))
	l.members = append(l.members, fresh...)
	l.completesOnAll(fresh, l.setupLine("docs/members.md", "### 3. Let it join", l.members))
	l.restartApplications()
}

// restoreOnNewHosts loses everything but the operator's files and one snapshot.
func (l *life) restoreOnNewHosts() {
	fresh := l.newHosts(len(l.members))
	source := l.anyMember()
	saved := l.app.writer.Acknowledged.Load()
	out := l.completesBlock(source, "docs/backup.md", "## Save and check a snapshot by hand")
	source.Run("install", "-D", "-t", "/root/download", l.printed(out, `(?m)^(/var/backups/\S+)$`))
	l.copyFiles(source, fresh[0], "download")

	l.destroy(l.members...)
	l.app.rewind(saved)
	l.members = fresh

	line := l.setupLine("docs/disaster.md", "### If all hosts are gone", fresh)
	out = l.completes(fresh[0], strings.Replace(line, page.FromBucket, "download", 1))
	for _, needed := range regexp.MustCompile(`needs that too, run:\s+(.*)`).FindAllStringSubmatch(out, -1) {
		l.completes(fresh[0], needed[1])
	}

	l.completesOnAll(fresh[1:], l.setupLine("docs/disaster.md", "Then set up the other hosts", fresh))
	l.restartApplications()
}

func (l *life) rotateSecret() {
	l.follow(l.workstation, "docs/certificates.md", "First, append a new secret")
	for _, h := range l.members {
		l.copyFiles(l.workstation, h, "etcd.secret")
		l.follow(h, "docs/certificates.md", "Copy the file to every host", secretOfSetup, l.kind.secretPath())
	}

	coordinator := l.anyMember()
	line := l.manual("docs/certificates.md", "Then start the rotation")
	if !l.kind.secretOnlySigns {
		line = l.rotateUntilPause(coordinator, line) // the applications get both CAs
		line = l.rotateUntilPause(coordinator, line) // and then new certificates
		l.interruptRollout(line, advice.AsStated)
	} else {
		l.completes(coordinator, line)
	}

	want := l.workstation.Shell("sed -i '$!d' /root/etcd.secret; cat /root/etcd.secret")
	for _, h := range l.members {
		if h.Run("cat", l.kind.secretPath()) != want {
			l.Errorf("the secret file of %s does not have the new secret alone", h.Name)
		}
	}
}

// rotateUntilPause runs secret rotate, gives the applications the files that it asks for, and returns the command that continues.
func (l *life) rotateUntilPause(h *host, line string) string {
	out, _ := l.tries(h, line)
	renew := l.printed(out, `(?m)^ +(elastic-etcd client renew .*)`)
	l.completes(h, renew)
	l.loadCredentials(h, "/root/"+l.printed(renew, `--out (\S+)`))
	l.updateApplications()
	return l.printed(out, `run:\s+(elastic-etcd secret rotate .*)`)
}

// detach removes elastic-etcd from one host after the other, and reboots it.
func (l *life) detach() {
	l.isDetached = true
	l.SlowDHCP = false // these machines have no service that delays network-online.target, on which a plain etcd relies
	for _, h := range l.members {
		switch {
		case h == l.members[0]:
			l.interrupt(h, "elastic-etcd detach --yes", hasJob)
			l.operator("").Rescue(h.Machine, func() bool { return h.Shell(hasJob+" || echo -n done") == "done" })
		case h.wasAdopted():
			l.completes(h, h.undo)
		default:
			l.completesBlock(h, "docs/reference/removal.md", "### Keep the member")
		}

		h.Copy(repo.Path("packaging/scripts/preremove.sh"), "/root/preremove")
		h.Shell("/root/preremove remove; rm /usr/bin/elastic-etcd /usr/lib/systemd/system*/elastic-etcd*")
		h.RebootCleanly()
		l.checkKeys(l.remote(h))
	}
}
