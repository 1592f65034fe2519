package config

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/clusterconfexec"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestTranscripts runs the commands in testdata, each file on a new cluster of three. To update them, pass -rewrite.
//
//	set, unset, show  take their arguments from the following lines
//	report            publishes the JSON on the following line for a member
//	etcd N            changes that member's process: down, restarted, or quota=BYTES
//	voters N          starts again with a cluster of that size
//	terminal          prints all further results as a terminal shows them
//	delete-record     leaves only this host's copy of the settings
//	backups           prints the history of the backups, after replacing it by any JSON that follows
//
// set and unset take dry-run, no-terminal, and FAULT=N for a fault in the Nth step: see cluster.step.
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		c := newCluster(t, 3)
		datadriven.RunTest(t, path, func(_ *testing.T, d *datadriven.TestData) string {
			c.out.Reset()
			if err := c.execute(d); err != nil {
				fmt.Fprintf(&c.out, "exit %d: %v\n", exit.Code(err), err)
			}
			return c.out.String()
		})
	})
}

// cluster is a session whose hosts do what they are asked, unless a fault is due.
type cluster struct {
	*hosttest.World
	t   *testing.T
	out strings.Builder

	isTerminal bool

	options  rolloutexec.Options
	faults   []datadriven.CmdArg
	steps    int
	outcomes []rolloutexec.Outcome
}

func newCluster(t *testing.T, voters int) *cluster {
	c := &cluster{World: hosttest.New(t, voters), t: t}
	ca, err := secret.New().CA()
	c.must(err)
	c.Parts.Settings.SecretMode = settings.SecretIssues
	c.Parts.Settings.CAs = secret.CAs{ca}

	c.Parts.Settings.Timeout = 0 // a member that is down does not return
	c.StartTimes = map[joiner.ID]time.Time{}
	for _, m := range c.Cluster.Members {
		c.StartTimes[m.ID] = time.Unix(1, 0)
		c.publish(clusterconf.Report{Member: m.ID})
	}

	c.Member(1).Details.DBSize = 1e9
	return c
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) render(r output.Result) string {
	if c.isTerminal {
		return screen.Terminal{Width: 80}.Render(r)
	}
	return output.TextOf(r)
}

func (c *cluster) put(key string, value []byte) {
	c.must(c.Keys.Put(c.t.Context(), etcdapi.Key{Name: key, Value: value}))
}

func (c *cluster) get(key string) []byte {
	k, err := c.Keys.Get(c.t.Context(), key)
	c.must(err)
	return k.Value
}

func (c *cluster) keys() signed.Keys { return c.Host.Settings().SigningKeys() }

func (c *cluster) publish(r clusterconf.Report) {
	r.Cluster = c.Cluster.ID
	r.Started = c.StartTimes[r.Member].UnixMilli()
	c.put(clusterconf.ReportKey(r.Member), r.Sign(c.keys()))
}

func (c *cluster) record() clusterconf.Record {
	return clusterconf.VerifyRecord(c.keys(), c.get(clusterconf.RecordKey))
}

func (c *cluster) execute(d *datadriven.TestData) error {
	switch d.Cmd {
	case "set":
		return c.change(d, ParseAssignments)
	case "unset":
		return c.change(d, ParseUnset)
	case "show":
		names, err := ParseNames(strings.Fields(d.Input))
		c.must(err)
		overview, err := Show(c.t.Context(), clusterconfexec.Member{Host: c.Host, Unit: c.Unit}, names.Names())
		c.must(err)
		c.out.WriteString(c.render(overview))
	case "terminal":
		c.isTerminal = true
	case "report":
		var r clusterconf.Report
		c.must(json.Unmarshal([]byte(d.Input), &r))
		c.publish(r)
	case "etcd":
		c.changeProcess(d)
	case "voters":
		n, err := strconv.Atoi(d.CmdArgs[0].Key)
		c.must(err)
		c.World = newCluster(c.t, n).World
	case "delete-record":
		c.Parts.Settings.Cluster.Copy.Record = c.record()
		c.must(c.Keys.Delete(c.t.Context(), clusterconf.RecordKey))
	case "backups":
		if d.Input != "" {
			c.put(backup.HistoryKey, []byte(d.Input))
		}
		c.out.Write(c.get(backup.HistoryKey))
	default:
		c.t.Fatalf("unknown command %q", d.Cmd)
	}

	return nil
}

func (c *cluster) changeProcess(d *datadriven.TestData) {
	id, err := joiner.ParseID(d.CmdArgs[0].Key)
	c.must(err)

	d.MaybeScanArgs(c.t, "quota", &c.Member(id).Details.DBQuota)
	if d.HasArg("down") {
		c.Down(id)
	}
	if d.HasArg("restarted") {
		c.Up(id)
		c.StartTimes[id] = c.StartTimes[id].Add(time.Second)
	}
}

// editReport renews the report of a member's host.
func (c *cluster) editReport(id joiner.ID, edit func(*clusterconf.Report)) {
	key := clusterconf.ReportKey(id)
	r := clusterconf.VerifyReports(c.keys(), c.Cluster.ID, map[string][]byte{key: c.get(key)})[id]
	edit(&r)
	c.publish(r)
}

// applyTask changes a report as its host would.
func applyTask(r *clusterconf.Report, t rollout.Task) {
	if t.Verb == rollout.StoreSettings {
		r.Generation = t.Generation
	}
	for name := range strings.FieldsSeq(t.Unset) {
		delete(r.Settings, clusterconf.Name(name))
	}
	if t.Restarts() {
		for _, name := range r.AwaitingRestart() {
			delete(r.Settings, name)
		}
	}
}

func (c *cluster) change(d *datadriven.TestData, parse func([]string) (clusterconf.Change, error)) error {
	change, err := parse(strings.Fields(d.Input))
	if err != nil {
		return err
	}

	c.faults = d.CmdArgs
	c.steps = 0
	c.outcomes = nil
	c.Parts.Store = func(joiner.ID) etcdapi.Store { return steppedStore{&c.Keys, c} }
	run := Run{Host: c.Host, Change: change, Consent: c.consent, CannotConsent: d.HasArg("no-terminal")}
	run.Options.DryRun = d.HasArg("dry-run")
	result, err := run.inSession(c.t.Context(), c.begin)

	c.out.WriteString(c.render(result))
	fmt.Fprintf(&c.out, "reported generation %d, stored generation %d %q\n", result.Generation, c.record().Generation, c.record().Values.Text())
	return err
}

// step prints a step, and applies its fault.
func (c *cluster) step(what string) (rollout.State, error) {
	c.steps++
	fmt.Fprintf(&c.out, "%d. %s\n", c.steps, what)

	i := slices.IndexFunc(c.faults, func(f datadriven.CmdArg) bool { return slices.Contains(f.Vals, strconv.Itoa(c.steps)) })
	if i < 0 {
		return rollout.Done, nil
	}

	switch fault := c.faults[i].Key; fault {
	case "refusal":
		return rollout.NoReport, exit.Refused(errors.New("refused"))
	case "late-refusal":
		return rollout.Done, exit.Refused(errors.New("n2 has refused"))
	case "crash":
		return rollout.Failed, exit.Refused(errors.New("n1 has crashed"))
	case "interruption":
		return rollout.Done, exit.NotNow(errors.New("interrupted"))
	case "other-change":
		other := clusterconf.Record{Cluster: c.Cluster.ID, Generation: c.record().Generation + 1}
		c.put(clusterconf.RecordKey, other.Sign(c.keys()))
	case "repair":
		c.put(clusterconf.RecordKey, c.get(clusterconf.RecordKey))
	case "fallback":
		c.editReport(2, func(r *clusterconf.Report) {
			r.Settings = map[clusterconf.Name]clusterconf.HostValue{"ETCD_LOG_LEVEL": {AwaitsRestart: true}}
		})
	case "death":
		c.Down(2)
	case "growth":
		c.Member(1).Details.DBSize *= 2
	default:
		c.t.Fatalf("unknown fault %q", fault)
	}

	return rollout.Done, nil
}

type steppedStore struct {
	etcdapi.Store
	cluster *cluster
}

func (s steppedStore) PutIf(ctx context.Context, k etcdapi.Key) (int64, error) {
	if _, err := s.cluster.step("write " + k.Name); err != nil {
		return 0, err
	}
	return s.Store.PutIf(ctx, k)
}

func (c *cluster) consent(_ context.Context, preview output.Result, _ string) error {
	_, err := c.step("ask: " + strings.ReplaceAll(strings.TrimSpace(c.render(preview)), "\n", "\n        "))
	return err
}

func (c *cluster) begin(o rolloutexec.Options) (session, error) {
	c.options = o
	fmt.Fprintf(&c.out, "begin, dry run: %t, accepts an outage: %t\n", o.DryRun, o.Yes)
	return c, nil
}

func (c *cluster) Status() joiner.Status {
	return joiner.Status{Cluster: c.Cluster, Voters: len(c.Cluster.Members)}
}

func (c *cluster) Guard(context.Context, rollout.Task) error {
	_, err := c.step("check Patroni")
	return err
}

func describeTask(t rollout.Task) string {
	if t.Unset != "" {
		return fmt.Sprintf("%s %q, without the inherited %s", t.Verb, t.Settings, t.Unset)
	}
	return fmt.Sprintf("%s %q, generation %d, if changed: %t", t.Verb, t.Settings, t.Generation, t.IfChanged)
}

func (c *cluster) CheckAll(_ context.Context, t rollout.Task) error {
	_, err := c.step("check " + describeTask(t))
	return err
}

func (c *cluster) Run(_ context.Context, t rollout.Task) error {
	state, err := c.step("run " + describeTask(t))
	if c.options.DryRun {
		state = rolloutexec.Planned
	}
	for _, m := range c.Cluster.Members {
		if state == rollout.Done && c.Status().IsHealthy(m) {
			c.editReport(m.ID, func(r *clusterconf.Report) { applyTask(r, t) })
		}
	}
	c.outcomes = append(c.outcomes, rolloutexec.Outcome{Task: t, Hosts: []rolloutexec.HostOutcome{{ID: 1, Name: "n1", State: state}}})
	return err
}

func (c *cluster) Outcomes() []rolloutexec.Outcome { return c.outcomes }

func (c *cluster) End(_ context.Context, err error) rolloutexec.Result {
	c.out.WriteString("end\n")
	return rolloutexec.Result{Complete: err == nil, Orders: c.outcomes}
}
