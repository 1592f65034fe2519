package recovery

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/ops/peerport"
)

// TestRestoreOnAllHostsAtOnce follows the habit from etcd's own manual. In every second round, the hosts have no old data,
// and each has a snapshot of its own. ELASTIC_ETCD_RESTORE_ROUNDS sets the number of rounds.
func TestRestoreOnAllHostsAtOnce(t *testing.T) {
	slots.Parallel(t)
	rounds, err := strconv.Atoi(cmp.Or(os.Getenv("ELASTIC_ETCD_RESTORE_ROUNDS"), "2"))
	if err != nil {
		t.Fatal(err)
	}

	for round := range rounds {
		t.Run(strconv.Itoa(round), func(t *testing.T) {
			d := newDisaster(t)
			d.listsHosts()
			d.restoresEverywhere(round%2 == 1)
			d.startsEverywhere()
			d.Lab.WaitHealthy(3, d.hosts...)
			for _, h := range d.hosts {
				saved, err := h.Client().Get(d.Context(), "saved")
				if err != nil || saved.Count != 1 || h.ClusterID() != d.hosts[0].ClusterID() {
					t.Errorf("%s is in cluster %x, and has %v, %v", h.Name, h.ClusterID(), saved, err)
				}
				h.Put("after", h.Name)
			}
		})
	}
}

// listsHosts replaces the token by a list of all hosts, as --hosts is.
func (d *disaster) listsHosts() {
	var peers []string
	for _, h := range d.hosts {
		peers = append(peers, h.Name+"="+h.PeerURL())
	}
	d.ListFlags = []string{"-initial-cluster=" + strings.Join(peers, ","), "-cluster-size=3"}
}

func (d *disaster) restoresEverywhere(areNewHosts bool) {
	d.Helper()
	var snapshots []string
	for i := range d.hosts {
		if i == 0 || areNewHosts {
			d.hosts[0].Put("saved", fmt.Sprint(i))
			d.saves()
		}
		snapshots = append(snapshots, d.snapshot)
	}

	for _, h := range d.hosts {
		h.Kill()
		if areNewHosts {
			h.Wipe()
		}
	}

	var runs []*cluster.Running
	for i, h := range d.hosts {
		runs = append(runs, d.Command("restore", h, "--yes", "--etcdutl="+d.util, snapshots[i]))
	}

	for _, run := range runs {
		d.WantExit(run.Wait(), 0, "restore-done")
	}
}

// startsEverywhere starts all hosts at once. The first must resume, and the others must join it.
func (d *disaster) startsEverywhere() {
	d.Helper()
	var runs []*cluster.Running
	for _, h := range d.hosts {
		runs = append(runs, d.Start(h))
	}

	reason := "resume-unconfirmed"
	for i := range d.InExitOrder(runs) {
		r := runs[i].Wait()
		d.Want(r, 0, reason)
		d.hosts[i].StartWith(r.Stdout)
		d.WantPromoted(d.Promote(d.hosts[i]))
		reason = "join-listed"
	}
}

// TestOldHostsYieldToStartingRestore starts two hosts with old data, which are a quorum, just before the restored etcd.
func TestOldHostsYieldToStartingRestore(t *testing.T) {
	d := newDisaster(t)
	d.saves()
	d.losesAll()
	first := d.hosts[0]
	var claim peerport.Publisher // in place of a start, whose claim could end before a slow host has seen it
	if err := claim.Publish(peerport.Claim{Cluster: 1}, []string{first.PeerURL()}); err != nil {
		t.Fatal(err)
	}
	defer claim.Withdraw()

	old := []*cluster.Running{d.Start(d.hosts[1]), d.Start(d.hosts[2])}
	for _, run := range old {
		d.Lab.WaitFor("an old host to wait", scenario.Logged(run, "about to start a restored cluster"))
	}

	claim.Withdraw()
	first.Start(first.IdentityFlags()...)
	for _, run := range old {
		d.WantExit(run.Wait(), 78, "recovered-without-us")
	}
}

// TestRestoreRepeated repeats the command before and after etcd starts. Once etcd has run on the data, that is never given up
// for another restore, and the command restores again if etcd is stopped.
func TestRestoreRepeated(t *testing.T) {
	d := newDisaster(t)
	d.saves()
	d.listsHosts()
	d.losesAll()
	first, second := d.hosts[0], d.hosts[1]
	d.WantFilesKept(first, func() { d.WantExit(d.restore(first), 0, "restore-done") })
	d.WantExit(d.restore(second), 0, "restore-done")
	d.Boot(scenario.ResumeReasons, first)
	d.Lab.WaitHealthy(1, first)
	first.Put("acknowledged", "yes")
	d.WantExit(d.restore(first), 0, "restore-done")
	first.Kill()

	second.Start(second.IdentityFlags()...)
	d.Lab.WaitHealthy(1, second)
	d.WantFilesKept(first, func() { d.WantExit(d.Start(first).Wait(), 78, "recovered-twice") })
	second.Kill()
	d.WantExit(d.restore(first), 0, "restore-done")
	if archives := d.Archives(first); len(archives) != 2 {
		t.Errorf("the archives are %q", archives)
	}
}

// TestRestoreCopyOfRunningCluster restores a snapshot on a host that cannot identify the members of its cluster.
func TestRestoreCopyOfRunningCluster(t *testing.T) {
	d := newDisaster(t)
	d.saves()
	staging, production := d.Lab.Host("3.6"), fmt.Sprintf("--unrelated=%x", d.hosts[0].ClusterID())
	d.hosts[2].Freeze()
	d.WantExit(d.restoreAlone(staging, production, "--unrelated=c0ffee"), 0, "restore-done")
	d.Boot(scenario.ResumeReasons, staging, "-discovery=")
	d.Lab.WaitHealthy(1, staging)
	d.hosts[2].Kill()
}

// TestRestoreKeepsSize checks that the size which resize has set is valid in the restored cluster.
func TestRestoreKeepsSize(t *testing.T) {
	g := newLostGroup(t)
	hosts := g.Lab.Hosts(2, "3.6")
	g.BootAll(scenario.BootstrapReasons, "flags", hosts[:1])
	g.WaitVoters(1)
	g.WantOutput(hosts[0], 0, "resize 1")
	snapshot := g.save(hosts[0])
	hosts[0].Kill()
	hosts[0].Wipe()
	g.restore(hosts[1], snapshot, "keeps the size 1", "")
	g.WaitVoters(1)
	g.Want(g.StartElastic(hosts[0], "-o=flags").Wait(), 75, "full")
}
