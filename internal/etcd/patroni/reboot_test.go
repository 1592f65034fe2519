package patroni

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// afterReboot returns the facts on the primary's host. The replica's host has been back for a minute, and it streams.
func afterReboot() Reboots {
	before := time.Unix(1e9, 0)
	current := Version{4, 1, 3}
	return Reboots{
		Self:    1,
		Awaited: []AwaitedNode{{Dir: "/service/pg", Name: "db2", Lease: 20, Member: 2, Started: before}},
		Clusters: []Cluster{{Dir: "/service/pg", Scope: "pg", Leader: "db1", Timeouts: Timeouts{TTL: 30 * time.Second}, Nodes: []Node{
			{Name: "db1", Version: current, State: running, Timeline: 2, Position: 100, Lease: 10, IsLocal: true},
			{Name: "db2", Version: current, State: running, Replication: streaming, Timeline: 2, Position: 50, Lease: 21},
		}}},
		Processes: map[joiner.ID]Process{1: {before, time.Hour}, 2: {before.Add(time.Hour), time.Minute}, 3: {}},
	}
}

func TestRebootWaitsForANode(t *testing.T) {
	replica := func(r *Reboots) *Node { return &r.Clusters[0].Nodes[1] }
	isGone := func(r *Reboots) { r.Clusters[0].Nodes = r.Clusters[0].Nodes[:1] }
	upFor := func(r *Reboots, d time.Duration) { r.Processes[2] = Process{r.Processes[2].Started, d} }
	isOld := func(r *Reboots) { replica(r).Version, replica(r).Replication = Version{3, 0, 2}, "" }
	for name, c := range map[string]struct {
		change func(*Reboots)
		waits  bool
		next   string // the nodes of the next record
	}{
		"it streams":             {func(*Reboots) {}, false, "db1"},
		"it has no key":          {isGone, true, "db2 db1"},
		"it starts":              {func(r *Reboots) { replica(r).State = "starting" }, true, "db2 db1"},
		"it reads the archive":   {func(r *Reboots) { replica(r).Replication = "in archive recovery" }, true, "db2 db1"},
		"it has become primary":  {func(r *Reboots) { r.Clusters[0].Leader, replica(r).Replication = "db2", "" }, false, "db1"},
		"there is no primary":    {func(r *Reboots) { r.Clusters[0].Leader = "" }, true, "db2 db1"},
		"an old one lags":        {isOld, true, "db2 db1"},
		"an old one has it all":  {func(r *Reboots) { isOld(r); replica(r).Position = 100 }, false, "db1"},
		"an old one has forked":  {func(r *Reboots) { isOld(r); replica(r).Timeline, replica(r).Position = 1, 900 }, true, "db2 db1"},
		"its key may be stale":   {func(r *Reboots) { replica(r).Lease = 20; upFor(r, 20*time.Second) }, true, "db2 db1"},
		"it was never stopped":   {func(r *Reboots) { replica(r).Lease = 20 }, false, "db1"},
		"a new key is not stale": {func(r *Reboots) { upFor(r, time.Second) }, false, "db1"},
		"it never returns":       {func(r *Reboots) { isGone(r); upFor(r, MaxAwait) }, false, "db1"},
		"its host was replaced":  {func(r *Reboots) { isGone(r); delete(r.Processes, 2) }, false, "db1"},
		"no start time is known": {func(r *Reboots) { isGone(r); r.Processes[2] = Process{} }, false, "db2 db1"},
		"its host has not stopped": {
			func(r *Reboots) { isGone(r); r.Processes[2] = Process{r.Awaited[0].Started, time.Hour} }, false, "db2 db1"},
		"this host has no node": {func(r *Reboots) { isGone(r); r.Clusters[0].Nodes[0].IsLocal = false }, false, "db2"},
		"it is this host's own": {func(r *Reboots) { isGone(r); r.Self = 2 }, false, "db2 db1"},
		"the own node is down":  {func(r *Reboots) { r.Clusters[0].Nodes[0].State = "start failed" }, false, ""},
	} {
		r := afterReboot()
		c.change(&r)
		var next []string
		for _, a := range r.Next(false) {
			next = append(next, a.Name)
		}
		if wait := r.Wait(); (wait != nil) != c.waits || strings.Join(next, " ") != c.next {
			t.Errorf("%s: got %v and the record %q", name, wait, next)
		}
	}
}

func TestShutdownRecordsANodeThatHasStopped(t *testing.T) {
	r := afterReboot()
	r.Clusters[0].Nodes[0].State = "stopped"
	if next := r.Next(true); len(next) != 1 || next[0] != (AwaitedNode{"/service/pg", "db1", 10, 1, r.Processes[1].Started}) {
		t.Errorf("got %+v", next)
	}
}

func TestPrimaryWarnings(t *testing.T) {
	r := afterReboot()
	if got := fmt.Sprint(r.PrimaryWarnings()); !strings.Contains(got, "runs the primary of /service/pg") || !strings.Contains(got, "switchover pg") {
		t.Errorf("on the primary's host: %s", got)
	}

	r.Clusters[0].Leader = "db2"
	if got := r.PrimaryWarnings(); got != nil {
		t.Errorf("on a replica's host: %s", got)
	}
}
