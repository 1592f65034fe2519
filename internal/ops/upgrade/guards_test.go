package upgrade

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// oldLog returns a data directory whose write-ahead log has entries of etcd 3.5, and no raft snapshot.
func oldLog(t *testing.T) string {
	dir := t.TempDir()
	if out, err := exec.Command("tar", "-xzf", "../../adapter/datadir/testdata/3.5.35.tar.gz", "-C", dir, "--exclude=*.snap").CombinedOutput(); err != nil {
		t.Fatalf("tar: %v: %s", err, out)
	}
	return dir
}

// A refusal comes before the snapshot, which fails for the first member of this cluster.
func TestUpgradeProtectsClients(t *testing.T) {
	upgraded := ending{events: "lock reload restart unlock", record: "3.7"}
	for name, c := range map[string]struct {
		prepare func(*upgrading)
		want    ending
	}{
		"an old Patroni": {func(u *upgrading) { u.isFirst(); u.AddPatroni(u.T, "4.0.7") }, untouched(78, "pause --wait pg1")},
		"it is ignored":  {func(u *upgrading) { u.AddPatroni(u.T, "4.0.7"); u.run.IgnorePatroni = true }, upgraded},
		"a unit would stop with etcd": {func(u *upgrading) {
			const unit = "patroni.service"
			u.isFirst()
			u.Dependents = generator.Dependents{Unit: u.Unit.Name, Running: []string{unit}, Prerequisites: []string{"elastic-etcd.service"},
				Causes: []generator.Dependency{{Unit: unit, Setting: "Requires"}}}
		}, untouched(78, "would stop patroni.service")},
		"the next start has no JSON gateway": {func(u *upgrading) {
			u.Loaded.Command = append(u.Loaded.Command, "--enable-grpc-gateway=false")
			u.must(os.WriteFile(u.Loaded.File, []byte("[Service]\nExecStart="+strings.Join(u.Loaded.Command, " ")+"\n"), 0o644))
			u.isFirst()
			u.Next.EtcdConf = etcdconf.OfUnit(u.Loaded, filepath.Join(u.Unit.HostRoot, "env"))
		}, untouched(78, "enable-grpc-gateway is off")},
		"the new etcd loses it": {func(u *upgrading) {
			boot := u.Boot
			u.Boot = func() { boot(); u.Fail(hosttest.Probe(serving.Gateway), errors.New("503")) }
		}, ending{upgraded.events, "3.7", 78, "the JSON gateway"}},
	} {
		onHost(t, name, 3, func(u *upgrading) {
			c.prepare(u)
			_, err := u.run.ThisHost(u.Context())
			u.want(c.want, err)
		})
	}
}

// etcd 3.7 panics when it replays an entry of 3.5. This simulated member never saves a raft snapshot.
func TestNoStartOnALogThatEtcdCannotReplay(t *testing.T) {
	dir := oldLog(t)
	for name, c := range map[string]struct {
		prepare func(*upgrading)
		want    ending
	}{
		"etcd runs":       {func(u *upgrading) { u.Parts.Settings.Timeout = 0 }, untouched(75, "has made no snapshot yet")},
		"etcd is stopped": {func(u *upgrading) { u.Disk.Running = false }, untouched(78, "start its etcd 3.6")},
		"a dry run":       {func(u *upgrading) { u.run.DryRun = true }, untouched(0, "")},
	} {
		onHost(t, name, 3, func(u *upgrading) {
			u.Parts.Settings.Policy.DataDir, u.Next.Policy.DataDir = dir, dir
			c.prepare(u)
			_, err := u.run.ThisHost(u.Context())
			u.want(c.want, err)
		})
	}
}

func TestCheckOfAnUpgradeByHand(t *testing.T) {
	dir := oldLog(t)
	for name, c := range map[string]struct {
		prepare func(*upgrading)
		code    int
		says    string
	}{
		"all is well":      {func(*upgrading) {}, 0, ""},
		"a member is down": {func(u *upgrading) { u.Down(2); u.Parts.Settings.Policy.DataDir = dir }, 75, ""},
		"an old log":       {func(u *upgrading) { u.Parts.Settings.Policy.DataDir = dir }, 78, "would crash at startup"},
		"an old Patroni":   {func(u *upgrading) { u.AddPatroni(u.T, "4.0.7") }, 0, "warning: "},
		"a setting that etcd 3.7 lacks": {func(u *upgrading) {
			u.Parts.Settings.EtcdConf = etcdconf.OfEnviron([]string{"ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=true"})
		}, 78, "CORRUPT_CHECK"},
	} {
		onHost(t, name, 3, func(u *upgrading) {
			u.Parts.Settings.Etcd.Version = releases(u.T, "3.7.3")[0]
			c.prepare(u)
			if plan, err := CheckByHand(u.Context(), u.Host, u.Unit, nil); err != nil || plan.Exit != c.code || !strings.Contains(plan.Text, c.says) {
				u.Errorf("exit code %d, want %d: %s: %v", plan.Exit, c.code, plan.Text, err)
			}
		})
	}
}

func TestNoUpgradeOnAFullDisk(t *testing.T) {
	onHost(t, "no free block", 3, func(u *upgrading) {
		member := filepath.Join(u.Next.Policy.DataDir, "member")
		u.must(os.Mkdir(member, 0o700))
		u.must(os.Symlink("/proc/self/fd", filepath.Join(member, "snap"))) // procfs reports no free space
		_, err := u.run.ThisHost(u.Context())
		u.want(untouched(75, "free some space"), err)
	})
}

// Each row changes what the first of three members with etcd 3.6.16 knows.
func TestNoRoute(t *testing.T) {
	for name, c := range map[string]struct {
		goal   string
		change func(*joiner.Disk, *joiner.Cluster)
		code   int
		err    string
	}{
		"a copy of a member":  {"3.7", func(d *joiner.Disk, _ *joiner.Cluster) { d.Running, d.MemberRemote = false, true }, 78, "is a copy"},
		"a removed member":    {"3.7", func(d *joiner.Disk, _ *joiner.Cluster) { d.MemberID = 4 }, 78, "this host is not a member"},
		"no version":          {"3.7", func(_ *joiner.Disk, c *joiner.Cluster) { c.Version = joiner.Version{} }, 75, "has not agreed on a version"},
		"the initial version": {"3.7", func(_ *joiner.Disk, c *joiner.Cluster) { c.Version = minor(0) }, 75, "has not agreed on a version"},
		"an older release":    {"3.6.15", func(*joiner.Disk, *joiner.Cluster) {}, 78, "is newer than 3.6.15"},
		"a newer cluster":     {"3.6", func(_ *joiner.Disk, c *joiner.Cluster) { c.Version = minor(7) }, 78, "cluster 9 has version 3.7"},
		"a newer stopped etcd": {"3.6", func(d *joiner.Disk, c *joiner.Cluster) {
			d.StorageVersion, c.Members[0].Details = minor(7), joiner.Details{}
		}, 78, "this host runs etcd 3.7"},
	} {
		f := factsOf(t, "3.6.16 3.6.16 3.6.16", allPackages)
		c.change(&f.Observation.Disk, &f.Observation.Clusters[0])
		goal, _ := ParseGoal(c.goal)
		first, err := f.FirstStep(goal)
		if err == nil {
			_, err = f.Route(first, goal)
		}
		if exit.Code(err) != c.code || !strings.Contains(fmt.Sprint(err), c.err) {
			t.Errorf("%s: exit code %d: %v", name, exit.Code(err), err)
		}
	}
}

func TestNoStepWithoutAQuorum(t *testing.T) {
	f, goal := factsOf(t, "3.6.16 3.6.16 3.6.16", allPackages), Goal{Minor: minor(7)}
	o := &f.Observation
	o.Clusters, o.Views = nil, []joiner.View{{ClusterID: o.Disk.ClusterID, Members: o.Clusters[0].Members}}
	_, noFirst := f.FirstStep(goal)
	_, noRoute := f.Route(goal.Minor, goal)
	for _, err := range []error{noFirst, noRoute, f.CheckReplacement(f.Installed[2])} {
		if exit.Code(err) != joiner.ExitNotNow || !strings.Contains(err.Error(), "quorum") {
			t.Errorf("got %v", err)
		}
	}
}

// An enabled downgrade allows one step back. It does not let an upgrade skip a minor version.
func TestDowngradeSkipsNoMinorOnTheWayUp(t *testing.T) {
	f := factsOf(t, "3.5.35 3.5.35 3.5.35", allPackages)
	f.Observation.Clusters[0].Downgrading = true
	if first, err := f.FirstStep(Goal{Minor: minor(7)}); first != minor(6) {
		t.Errorf("the first step is %s: %v", first, err)
	}
}
