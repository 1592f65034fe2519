package upgrade

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// upgrading is a host with etcd 3.6.16 that is about to upgrade to the installed package of 3.7.3.
type upgrading struct {
	*testing.T
	*hosttest.World
	run Run
}

// noSnapshots is a cluster whose members send no snapshot.
type noSnapshots struct{}

func (noSnapshots) Snapshot(context.Context, joiner.ID, []joiner.ID) (*etcdapi.Stream, error) {
	return nil, errors.New("no member sends one")
}

// onHost runs a subtest in a cluster whose last member has been upgraded, so that no snapshot is due.
func onHost(t *testing.T, name string, voters int, test func(*upgrading)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := hosttest.New(t, voters)
			w.Parts.Snapshots = noSnapshots{}
			u := &upgrading{t, w, Run{
				Host: w.Host, Unit: w.Unit, Packages: etcdbin.Of(w.Unit.HostRoot, w.Unit.Name),
				Goal: Goal{Minor: minor(7)}, Snapshots: backup.Saver{Dir: t.TempDir(), Keep: 1}, Root: w.Unit.HostRoot,
				Printer: output.Printer{Out: io.Discard},
			}}
			u.install("3.7", "3.7.3")
			u.writeUnit()
			u.runs(joiner.ID(voters), "3.7.3")
			w.Boot = func() { u.startPackage(); w.Started(); u.runs(1, "3.7.3") }
			test(u)
		})
	})
}

func (u *upgrading) must(err error) {
	u.Helper()
	if err != nil {
		u.Fatal(err)
	}
}

func (u *upgrading) install(minor, release string) {
	dir := filepath.Join(u.run.Packages.Dir, minor)
	u.must(os.MkdirAll(dir, 0o755))
	u.must(os.WriteFile(filepath.Join(dir, "etcd"), []byte("#!/bin/sh\necho etcd Version: "+release+"\n"), 0o755))
}

// writeUnit gives etcd a unit whose program the packages can replace.
func (u *upgrading) writeUnit() {
	unit := &u.Loaded
	unit.File, unit.Command = filepath.Join(u.Unit.HostRoot, unit.Name), []string{filepath.Join(u.Unit.HostRoot, "etcd")}
	u.must(os.WriteFile(unit.File, []byte("[Service]\nExecStart="+unit.Command[0]+"\n"), 0o644))
	u.Next.EtcdConf = etcdconf.OfUnit(*unit, filepath.Join(u.Unit.HostRoot, "env"))
}

func (u *upgrading) runs(id joiner.ID, release string) {
	m := u.Member(id)
	m.Version, m.Details.Version = releases(u.T, release)[0].Version, release
}

// startPackage records the start of etcd 3.7, as the decision before that start does.
func (u *upgrading) startPackage() {
	p, _ := etcdbin.Find(u.run.Packages.Installed(), minor(7))
	u.must(u.run.Packages.RecordStart(p, u.Next.Policy.DataDir))
}

// crashOnce makes the new etcd exit after it may have opened the data.
func (u *upgrading) crashOnce() {
	u.Boot = func() { u.startPackage(); u.Crashed(); u.Boot = u.Started }
}

func (u *upgrading) addSecret() {
	ca, err := secret.New().CA()
	u.must(err)
	u.Parts.Settings.SecretMode = settings.SecretIssues
	u.Parts.Settings.CAs = secret.CAs{ca}
	u.Parts.Settings.Certs = &membercerts.Host{Dir: membercerts.Dir(u.TempDir()), CAs: secret.CAs{ca}}
}

func (u *upgrading) isFirst() { u.runs(joiner.ID(len(u.Cluster.Members)), "3.6.16") }

// record says which etcd the next start will use.
func (u *upgrading) record() string {
	switch r, _ := u.run.Packages.Read(); {
	case r.Upgrade != nil:
		return "unfinished"
	case r.InUse:
		return r.Minor.String()
	}
	return "old"
}

// ending is what a run must do to the cluster, to systemd and to the record, and its expected result.
type ending struct {
	events, record string
	code           int
	err            string
}

func (u *upgrading) want(want ending, err error) {
	u.Helper()
	got := ending{u.Events(), u.record(), exit.Code(err), fmt.Sprint(err)}
	if got.events != want.events || got.record != want.record || got.code != want.code || !strings.Contains(got.err, want.err) {
		u.Errorf("got %+v\nwant %+v\n%s", got, want, &u.Log)
	}
}

func untouched(code int, err string) ending { return ending{"", "old", code, err} }

func TestUpgradeOfThisHost(t *testing.T) {
	injected := errors.New("injected failure")
	withSetting := func(variable string) func(*upgrading) {
		return func(u *upgrading) { u.Next.Next = startcheck.Of(u.Loaded, etcdconf.OfEnviron([]string{variable})) }
	}

	for name, c := range map[string]struct {
		voters  int
		prepare func(*upgrading)
		want    ending
	}{
		"all is well":            {3, func(*upgrading) {}, ending{events: "lock reload restart unlock", record: "3.7"}},
		"a dry run":              {3, func(u *upgrading) { u.isFirst(); u.run.DryRun, u.Loaded.Stale = true, true }, untouched(0, "")},
		"the snapshot fails":     {3, (*upgrading).isFirst, untouched(75, "without a snapshot")},
		"also with two voters":   {2, func(u *upgrading) { u.isFirst(); u.run.Yes = true }, untouched(75, "without a snapshot")},
		"two voters":             {2, func(*upgrading) {}, untouched(78, "--yes")},
		"two voters, with --yes": {2, func(u *upgrading) { u.run.Yes = true }, ending{events: "reload restart", record: "3.7"}},
		"a member is down":       {3, func(u *upgrading) { u.Down(2) }, untouched(75, "")},
		"the cluster is unknown": {3, func(u *upgrading) { u.Fail(hosttest.Observe, injected) }, untouched(78, "injected")},
		"its version is unknown": {3, func(u *upgrading) { u.Member(1).Details.Version = "" }, untouched(75, "its version")},
		"data is not converted":  {3, func(u *upgrading) { u.Member(1).Details.StorageVersion = minor(5) }, untouched(75, "has not converted")},
		"the last step is not complete": {3, func(u *upgrading) {
			u.Cluster.Version = minor(5)
			u.runs(2, "3.5.35")
		}, untouched(75, "is not known to run etcd 3.6")},
		"a mislabelled package":         {3, func(u *upgrading) { u.install("3.7", "3.6.16") }, untouched(78, "not installed")},
		"no unit":                       {3, func(u *upgrading) { u.Unit.Manager = nil }, untouched(78, "--unit")},
		"the unit is unknown":           {3, func(u *upgrading) { u.Fail(hosttest.ReadUnit, injected) }, untouched(78, "injected")},
		"invalid settings":              {3, func(u *upgrading) { u.Loaded.Stale = true; u.Fail(hosttest.NextStart, injected) }, untouched(78, "injected")},
		"another binary is set":         {3, func(u *upgrading) { u.Next.EtcdBinary = "/opt/etcd" }, untouched(78, "in place of the package")},
		"a setting that etcd 3.7 lacks": {3, withSetting("ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=true"), untouched(78, "CORRUPT_CHECK")},
		"a setting that no etcd takes":  {3, withSetting("ETCD_LISTEN_CLIENT_URLS=ftp://192.0.2.1:2379"), untouched(78, "LISTEN_CLIENT_URLS")},
		"the record cannot be written": {3, func(u *upgrading) {
			u.On[hosttest.Lock] = func() error { return os.WriteFile(filepath.Join(u.Unit.HostRoot, "var"), nil, 0o644) }
		}, ending{"lock unlock", "old", 78, "record the upgrade"}},
		"the start takes the old etcd": {3, func(u *upgrading) { u.Boot = u.Started }, ending{"lock reload restart unlock", "unfinished", 78, "did not use the package"}},
		"the new etcd crashes":         {3, (*upgrading).crashOnce, ending{"lock reload restart reload restart unlock", "old", 78, "runs again as it did before"}},
		"no other voter holds the version": {3, func(u *upgrading) {
			u.runs(2, "3.7.3")
			u.crashOnce()
		}, ending{"lock reload restart unlock", "unfinished", 78, "no other voter runs etcd 3.6"}},
		"no quorum confirms the version": {3, func(u *upgrading) {
			u.On[hosttest.Restart] = func() error { u.NoQuorum = true; return nil }
			u.crashOnce()
		}, ending{"lock reload restart", "unfinished", 78, "no quorum confirms"}},
		"only the end was cut off": {3, func(u *upgrading) {
			u.must(u.run.Packages.BeginUpgrade(minor(6), minor(7)))
			u.Boot()
		}, ending{record: "3.7"}},
		"it is done": {3, func(u *upgrading) { u.Boot() }, ending{record: "3.7"}},
	} {
		onHost(t, name, c.voters, func(u *upgrading) {
			c.prepare(u)
			result, err := u.run.ThisHost(u.Context())
			u.want(c.want, err)
			if result.Complete != (err == nil) {
				u.Errorf("complete is %t with the error %v", result.Complete, err)
			}
		})
	}
}

// A host checks everything again when it gets the permit, and takes the operator's consent from the task.
func TestUpgradeByTask(t *testing.T) {
	to37 := rollout.Task{Verb: rollout.Upgrade, Version: "3.7", Goal: "3.7"}
	withOutage := to37
	withOutage.Outage = true
	for name, c := range map[string]struct {
		task    rollout.Task
		prepare func(*upgrading)
		want    ending
	}{
		"without consent":     {to37, func(*upgrading) {}, untouched(78, "--yes")},
		"with consent":        {withOutage, func(*upgrading) {}, ending{events: "reload restart", record: "3.7"}},
		"the package is gone": {withOutage, func(u *upgrading) { u.must(os.RemoveAll(u.run.Packages.Dir)) }, untouched(78, "not installed")},
		"a new setting":       {withOutage, func(u *upgrading) { u.Next.EtcdBinary = "/opt/etcd" }, untouched(78, "in place of the package")},
		"it has been done":    {withOutage, func(u *upgrading) { u.Boot() }, ending{record: "3.7"}},
	} {
		onHost(t, name, 2, func(u *upgrading) {
			if due, err := u.run.Check(u.Context(), c.task); !due || err != nil {
				u.Fatalf("due is %t: %v", due, err)
			}
			c.prepare(u)
			u.want(c.want, u.run.Do(u.Context(), c.task, restart.Local()))
			if due, err := u.run.Check(u.Context(), c.task); due != (name == "without consent") || (err != nil) != (!due && c.want.code != 0) {
				u.Errorf("afterwards, due is %t: %v", due, err)
			}
		})
	}
}

// None of these runs may ask another host.
func TestUpgradeOfAllIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		voters  int
		prepare func(*upgrading)
		want    ending
	}{
		"no secret":       {3, func(u *upgrading) { u.Parts.Settings.CAs = nil }, untouched(78, "--this-host")},
		"a downgrade":     {3, func(u *upgrading) { u.run.Goal.Minor = minor(6) }, untouched(78, "is newer than 3.6")},
		"this host fails": {3, func(u *upgrading) { u.Next.EtcdBinary = "/opt/etcd" }, untouched(78, "nothing was changed")},
		"two voters":      {2, func(*upgrading) {}, untouched(78, "--yes")},
	} {
		onHost(t, name, c.voters, func(u *upgrading) {
			u.addSecret()
			c.prepare(u)
			began := time.Now()
			_, err := u.run.WholeCluster(u.Context())
			u.want(c.want, err)
			if waited := time.Since(began); waited > 0 {
				u.Errorf("it has waited for %s", waited)
			}
		})
	}
}

func TestNextMinorWaitsForTheLast(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*upgrading)
		want   ending
	}{
		"complete":                  {func(*upgrading) {}, untouched(0, "")},
		"a member is behind":        {func(u *upgrading) { u.runs(2, "3.5.35") }, untouched(75, `"n2"`)},
		"a member is unknown":       {func(u *upgrading) { u.Member(2).Version = joiner.Version{} }, untouched(75, `"n2"`)},
		"data is not converted":     {func(u *upgrading) { u.Member(2).Details.StorageVersion = minor(5) }, untouched(75, "has not converted")},
		"the version is not raised": {func(u *upgrading) { u.Cluster.Version = minor(5) }, untouched(75, "has not raised")},
		"no quorum":                 {func(u *upgrading) { u.NoQuorum = true }, untouched(75, "")},
	} {
		onHost(t, name, 3, func(u *upgrading) {
			c.change(u)
			u.want(c.want, u.run.awaitVersion(u.Context(), minor(6)))
		})
	}
}

// The fake etcd cannot be tried, so each attempt leaves a warning in the log.
func TestTrialStartComesLast(t *testing.T) {
	for name, c := range map[string]struct {
		prepare   func(*upgrading)
		wantTrial bool
	}{
		"without --yes": {func(*upgrading) {}, false},
		"with --yes":    {func(u *upgrading) { u.run.Yes = true }, true},
		"nothing to do": {func(u *upgrading) { u.run.Yes = true; u.Boot() }, false},
	} {
		for scope, upgrade := range map[string]func(*Run, context.Context) (Result, error){"all": (*Run).WholeCluster, "this host": (*Run).ThisHost} {
			onHost(t, name+", "+scope, 2, func(u *upgrading) {
				u.addSecret()
				c.prepare(u)

				_, err := upgrade(&u.run, u.Context())

				if hasTried := strings.Contains(u.Log.String(), "trial"); hasTried != c.wantTrial {
					u.Errorf("trial start: %t, want %t (%v)\n%s", hasTried, c.wantTrial, err, &u.Log)
				}
			})
		}
	}
}
