package datadir

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/joiner"
)

// origins are the ways in which a data directory can come about, each with the minor versions that the cluster may
// begin with. The etcdctl is that of 3.4, whose restore leaves the former members in the database.
var origins = []struct {
	name   string
	minors []string
	steps  []func(*origin)
	quick  string // the minor version that make test-all runs, if any
}{
	{"founded", etcds.Since("3.4"), nil, ""},
	{"restored by etcdctl", []string{"3.4", "3.5"}, steps((*origin).byEtcdctl), ""},
	{"restored by etcdutl", etcds.Since("3.4"), steps((*origin).byEtcdutl), "3.4"},
	{"restored by etcdutl twice", etcds.Since("3.4"), steps((*origin).byEtcdutl, (*origin).byEtcdutl), ""},
	{"restored by etcdutl, then by etcdctl", []string{"3.4"}, steps((*origin).byEtcdutl, (*origin).replaced, (*origin).byEtcdctl), ""},
	{"restored by etcdctl, then recovered", []string{"3.4", "3.5"}, steps((*origin).byEtcdctl, (*origin).recovered), "3.4"},
	{"restored by etcdctl, then upgraded", []string{"3.4"}, steps((*origin).byEtcdctl, (*origin).upgraded), ""},
	// The second member is replaced again, because etcd 3.6 would otherwise consider it removed.
	{"restored by etcdctl, then upgraded twice", []string{"3.4"}, steps((*origin).byEtcdctl, (*origin).replaced, (*origin).upgraded, (*origin).upgraded), ""},
	{"restored by us", []string{"3.4", "3.5", "3.6"}, steps((*origin).byUs), ""},
	{"recovered", etcds.Since("3.4"), steps((*origin).recovered), ""},
	{"forced", etcds.Since("3.4"), steps((*origin).forced), "3.7"},
	{"upgraded", []string{"3.4", "3.5", "3.6"}, steps((*origin).upgraded), "3.4"},
	{"downgraded", etcds.Since("3.6"), steps((*origin).downgraded), ""},
}

func steps(list ...func(*origin)) []func(*origin) { return list }

// TestOrigins compares what elastic-etcd reads from data with what etcd lists: the members,
// the IDs and the version. Each cluster has replaced a member before.
func TestOrigins(t *testing.T) {
	slots.Parallel(t)
	for _, o := range origins {
		for _, minor := range o.minors {
			if !tried(minor, o.quick) {
				continue
			}
			t.Run(o.name+"/"+minor, func(t *testing.T) {
				c := newOrigin(t, minor)
				for _, step := range o.steps {
					step(c)
				}
				c.compare()
			})
		}
	}
}

// tried reports whether this test run covers an origin on the given minor version.
func tried(minor, quick string) bool {
	if etcds.All() || os.Getenv(etcds.VersionsEnv) != "" {
		return slices.Contains(etcds.Some("", etcds.Since("3.4")...), minor)
	}
	return minor == quick
}

// origin is a cluster of two, or what is left of it.
type origin struct {
	*scenario.Scenario
	hosts []*cluster.Host
}

// unchecked avoids waiting for the five seconds during which etcd considers a new member unhealthy.
const unchecked = "--strict-reconfig-check=false"

func newOrigin(t *testing.T, minor string) *origin {
	slots.Parallel(t)
	lab := cluster.New(t)
	o := &origin{&scenario.Scenario{T: t, Lab: lab}, lab.Hosts(2, minor)}
	o.ListFlags = []string{"-endpoints=" + o.hosts[0].ClientURL()}
	o.startAll("--initial-cluster=" + cluster.InitialCluster(o.hosts...))
	o.replaced()
	return o
}

func (o *origin) startAll(flags ...string) {
	o.Helper()
	for _, h := range o.hosts {
		h.Start(slices.Concat(h.IdentityFlags(), []string{unchecked}, flags)...)
	}
	o.Lab.WaitHealthy(len(o.hosts), o.hosts...)
	o.WaitVersion(o.hosts[0], etcds.Minor(o.hosts[0].Version))
	o.hosts[0].Put("key", "value")
}

func (o *origin) stopAll() {
	for _, h := range o.hosts {
		h.Stop()
	}
}

// replaced gives the second host another member ID.
func (o *origin) replaced() {
	stays, goes := o.hosts[0], o.hosts[1]
	m, _ := stays.Membership().Of(goes)
	stays.Remove(m.ID)
	goes.Kill()
	goes.Wipe()
	stays.Add(goes.PeerURL())
	goes.Start(append(goes.IdentityFlags(), unchecked, "--initial-cluster-state=existing", "--initial-cluster="+cluster.InitialCluster(o.hosts...))...)
	o.Lab.WaitHealthy(2, o.hosts...)
}

// saved returns a snapshot as etcd sends it.
func (o *origin) saved() string {
	o.Helper()
	file := filepath.Join(o.TempDir(), "snapshot.db")
	o.hosts[0].Put("key", "saved")
	o.Lab.WaitFor("a snapshot", func(ctx context.Context) error {
		stream, err := o.hosts[0].Client().Snapshot(ctx)
		if err != nil {
			return err
		}
		defer stream.Close()
		b, err := io.ReadAll(stream)
		return errors.Join(err, os.WriteFile(file, b, 0o600))
	})

	return file
}

func (o *origin) byEtcdctl() {
	says, _ := exec.Command("etcdctl", "version").Output()
	if !strings.Contains(string(says), "version: 3.4.") {
		o.Skip("NOT TESTED: this origin needs etcdctl 3.4 (.ci/run installs etcd-client, which has it in Debian 12)")
	}
	o.restoredBy("etcdctl")
}

func (o *origin) byEtcdutl() { o.restoredBy(o.etcdutl()) }

func (o *origin) etcdutl() string {
	util, err := etcds.Etcdutl()
	if err != nil {
		o.Fatal(err)
	}
	return util
}

// restoredBy restores a snapshot with the member list and the token of the original bootstrap. As a result, the member
// that was removed comes back with its old ID.
func (o *origin) restoredBy(tool string) {
	o.Helper()
	file := o.saved()
	for _, h := range o.hosts {
		h.Kill()
		h.Wipe()
		args := append([]string{"snapshot", "restore", file, "--initial-cluster=" + cluster.InitialCluster(o.hosts...)}, h.IdentityFlags()...)
		if out, err := exec.Command(tool, args...).CombinedOutput(); err != nil {
			o.Fatalf("%s: %v: %s", tool, err, out)
		}
	}
	o.startAll()
}

func (o *origin) byUs() {
	file := o.saved()
	for _, h := range o.hosts {
		h.Kill()
	}
	o.hosts = o.hosts[:1]
	o.WantExit(o.Command("restore", o.hosts[0], "--yes", "--etcdutl="+o.etcdutl(), file).Wait(), 0, "restore-done")
	o.startAll()
}

// recovered recovers the cluster from the second host, whose ID the database may list as removed.
func (o *origin) recovered() {
	for _, h := range o.hosts {
		h.Kill()
	}
	l := &scenario.QuorumLoss{Scenario: o.Scenario, Hosts: o.hosts, Survivor: o.hosts[1], Survivors: o.hosts[1:]}
	o.hosts, o.ListFlags = o.hosts[1:], []string{"-endpoints=" + l.Survivor.ClientURL()}
	l.MakePlan()
	l.WantApplied(l.Recover())
	o.stopAll()
	o.startAll()
}

func (o *origin) forced() {
	for _, h := range o.hosts {
		h.Kill()
	}
	o.hosts = o.hosts[:1]
	o.startAll("--force-new-cluster")
}

func (o *origin) upgraded() { o.movedBy(1) }

func (o *origin) downgraded() {
	o.Downgrade(o.hosts[0], clientv3.DowngradeEnable, o.minor(-1)+".0")
	for _, h := range o.hosts {
		o.WaitUpgradable(h, o.minor(-1))
	}
	o.movedBy(-1)
}

// minor returns the minor version that is the given number of steps away from the current one.
func (o *origin) minor(steps int) string {
	all := etcds.Since("3.4")
	return all[slices.Index(all, etcds.Minor(o.hosts[0].Version))+steps]
}

func (o *origin) movedBy(steps int) {
	to := o.minor(steps)
	o.stopAll()
	for _, h := range o.hosts {
		h.Version = to
	}
	o.startAll()
}

// compare adds two learners, of which etcd rejects the second. Then it reads the data in each way that elastic-etcd
// does, and compares the results with what etcd lists.
func (o *origin) compare() {
	first, last := o.hosts[0], o.hosts[len(o.hosts)-1]
	o.Lab.WaitFor("a learner too many", func(ctx context.Context) error {
		_, err := first.TryAddLearner(ctx, "http://"+o.Lab.Addr()+":2380")
		if err != nil && strings.Contains(err.Error(), "too many learner") {
			return nil
		}
		return cmp.Or(err, errors.New("it is added"))
	})

	o.wantSnapshot(first.Membership())
	listed := last.Membership()
	own, _ := listed.Of(last)
	want := described(joiner.ID(listed.ClusterID), joiner.ID(own.ID), listed.Members, func(m cluster.Member) recovery.Member {
		return recovery.Member{ID: joiner.ID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, Learner: m.Learner}
	})

	o.Lab.WaitFor("the data of the running etcd", func(context.Context) error { return readsAs(last, want) })
	last.Stop()
	if err := readsAs(last, want); err != nil {
		o.Error(err)
	}

	if got := o.collected(last); got != want {
		o.Errorf("recover collect has\n%s\netcd lists\n%s", got, want)
	}

	r := o.Elastic(last)
	if o.Want(r, 0, scenario.ResumeReasons); strings.Contains(r.Stderr, "etcd does not start") {
		o.Errorf("a wrong warning: %s", r)
	}
}

// described returns a text by which two member lists are compared.
func described[M any](of, self joiner.ID, members []M, convert func(M) recovery.Member) string {
	var lines []string
	for _, m := range members {
		lines = append(lines, fmt.Sprintf("%+v", convert(m)))
	}
	slices.Sort(lines)
	return fmt.Sprintf("member %s of cluster %s\n%s", self, of, strings.Join(lines, "\n"))
}

// readsAs compares what elastic-etcd reads from the data directory before a start with want.
func readsAs(h *cluster.Host, want string) error {
	d, err := datadir.Read(h.DataDir, "")
	got := described(d.ClusterID, d.MemberID, d.Members, func(m joiner.Member) recovery.Member {
		return recovery.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, Learner: m.Learner}
	})
	gone := slices.ContainsFunc(d.Members, func(m joiner.Member) bool { return slices.Contains(d.Gone, m.ID) })
	if err == nil && (got != want || d.Removed || gone) {
		err = fmt.Errorf("the data has\n%s\nand has removed %v; etcd lists\n%s", got, d.Gone, want)
	}
	return err
}

func (o *origin) collected(h *cluster.Host) string {
	o.Helper()
	file := filepath.Join(o.TempDir(), "survivor.json")
	r := o.Lab.Elastic("recover", "collect", "--data-dir="+h.DataDir, o.VersionFlag(h), "--out="+file)
	var s recovery.Survivor
	b, err := os.ReadFile(file)
	if err := cmp.Or(err, json.Unmarshal(b, &s)); err != nil {
		o.Fatalf("%v: %s", err, r)
	}
	return described(s.Cluster, s.Member, s.Members, func(m recovery.Member) recovery.Member { return m })
}

// wantSnapshot checks that a snapshot has the version of its cluster, and all its members. It may list former members
// too, because the database alone does not distinguish them from current ones.
func (o *origin) wantSnapshot(listed cluster.Membership) {
	o.Helper()
	r := o.Lab.Elastic("snapshot", "check", "-o=json", o.saved())
	var s struct {
		Etcd    joiner.Version
		Members []recovery.Member
	}
	if err := json.Unmarshal([]byte(r.Stdout), &s); err != nil || s.Etcd.String() != o.minor(0) {
		o.Errorf("want a snapshot of etcd %s, got %v, %s", o.minor(0), err, r)
	}

	for _, m := range listed.Members {
		if !slices.ContainsFunc(s.Members, func(in recovery.Member) bool { return in.ID == joiner.ID(m.ID) }) {
			o.Errorf("the snapshot lacks member %x: %s", m.ID, r.Stdout)
		}
	}
}
