package restart

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestHoldAnswersLikeRestart(t *testing.T) {
	const pause = "pause --wait pg1"
	old := hosttest.Patroni{Version: "3.0.2"}
	paused := hosttest.Patroni{Version: "3.0.2", Paused: true}
	protect := HoldOptions{ProtectPatroni: true}
	for name, c := range map[string]struct {
		patroni hosttest.Patroni
		options HoldOptions
		want    outcome
		says    string
	}{
		"old":                {old, HoldOptions{}, outcome{events: "lock"}, pause},
		"old and protected":  {old, protect, outcome{"", 78, pause}, pause},
		"a shutdown":         {old, HoldOptions{ProtectPatroni: true, IsShutdown: true}, outcome{events: "lock"}, pause},
		"paused":             {paused, protect, outcome{events: "lock"}, "resume --wait pg1"},
		"with the fix":       {hosttest.Patroni{Version: "4.1.1"}, protect, outcome{events: "lock"}, ""},
		"auth is off":        {hosttest.Patroni{Version: "3.0.2", AuthOff: true}, protect, outcome{events: "lock"}, ""},
		"a release":          {old, HoldOptions{Release: true, ProtectPatroni: true}, outcome{}, ""},
		"keys are not known": {hosttest.Patroni{Unreadable: errInjected}, HoldOptions{IsShutdown: true}, outcome{events: "lock"}, "pause it"},
	} {
		simulated(t, name, 3, func(t *testing.T, w *hosttest.World) {
			*w.AddPatroni(t, "") = c.patroni
			_, err := Hold(t.Context(), w.Host, w.Unit, c.options)
			c.want.check(t, w, err)
			said := fmt.Sprint(err, &w.Log)
			if !strings.Contains(said, c.says) || strings.Contains(said, "Patroni") != (c.says != "") {
				t.Errorf("hold says %s, want %q", said, c.says)
			}
		})
	}
}

func TestHoldReleasesTheLockIfPatroniWasResumed(t *testing.T) {
	simulated(t, "during the wait", 3, func(t *testing.T, w *hosttest.World) {
		p := w.AddPatroni(t, "3.0.2")
		p.Paused = true
		w.On["lock"] = func() error { p.Paused = false; return nil }
		_, err := Hold(t.Context(), w.Host, w.Unit, HoldOptions{ProtectPatroni: true})
		outcome{"lock unlock", 78, "may demote"}.check(t, w, err)
	})
}

// afterReplicasReboot makes this host the primary's. The replica's host has just come back, but not its node.
func afterReplicasReboot(t *testing.T, w *hosttest.World) (replicaStreams func()) {
	record, err := os.ReadFile("testdata/awaited-nodes-1.json")
	if err = errors.Join(err, w.Keys.Put(t.Context(), etcdapi.Key{Name: records.AwaitedNodes.Name, Value: record})); err != nil {
		t.Fatal(err)
	}

	const node = `{"conn_url":"postgres://%s:5432/postgres","version":"4.1.3","state":"running","replication_state":"streaming"}`
	p := w.AddPatroni(t, "4.1.3")
	p.More = map[string]string{"leader": "db1", "members/db1": fmt.Sprintf(node, "192.0.2.1")}
	w.StartTimes = map[joiner.ID]time.Time{1: time.Now().Add(-time.Hour), 2: time.Now()}
	w.Parts.Settings.Timeout = time.Hour
	return func() { p.More["members/db2"] = fmt.Sprintf(node, "elsewhere") }
}

func TestHoldWaitsForAReplica(t *testing.T) {
	protect := HoldOptions{ProtectPatroni: true}
	for name, c := range map[string]struct {
		options  HoldOptions
		isBack   bool
		want     outcome
		takes    time.Duration
		recorded string
	}{
		"it is back":       {protect, true, outcome{events: "lock"}, 0, "db1"},
		"it never returns": {protect, false, outcome{events: "lock"}, patroni.MaxAwait, "db1"},
		"FleetLock":        {HoldOptions{ProtectPatroni: true, AsksAgain: true}, false, outcome{"", 75, `node "db2"`}, 0, "db2"},
		"a shutdown":       {HoldOptions{ProtectPatroni: true, IsShutdown: true}, false, outcome{events: "lock"}, 0, "db2 db1"},
		"no protection":    {HoldOptions{}, false, outcome{events: "lock"}, 0, "db2 db1"},
	} {
		simulated(t, name, 3, func(t *testing.T, w *hosttest.World) {
			if replicaStreams := afterReplicasReboot(t, w); c.isBack {
				replicaStreams()
			}

			began := time.Now()
			_, err := Hold(t.Context(), w.Host, w.Unit, c.options)
			c.want.check(t, w, err)

			var record awaitedRecord
			key, _ := w.Keys.Get(t.Context(), records.AwaitedNodes.Name)
			err = json.Unmarshal(key.Value, &record)
			recorded := format.Join(record.Nodes, " ", func(a patroni.AwaitedNode) string { return a.Name })
			if took := time.Since(began).Truncate(time.Minute); err != nil || took != c.takes || recorded != c.recorded {
				t.Errorf("after %s, the record has %q: %v", took, recorded, err)
			}
		})
	}
}

func TestHoldWaitsWithoutTheLock(t *testing.T) {
	simulated(t, "a host has rebooted during the wait for the lock", 3, func(t *testing.T, w *hosttest.World) {
		replicaStreams := afterReplicasReboot(t, w)
		w.StartTimes[2] = time.Date(1999, 12, 1, 0, 0, 0, 0, time.UTC) // as in the record
		w.On["lock"] = func() error { w.StartTimes[2] = time.Now(); return nil }
		w.On["unlock"] = func() error { replicaStreams(); return nil }
		_, err := Hold(t.Context(), w.Host, w.Unit, HoldOptions{ProtectPatroni: true})
		outcome{events: "lock unlock lock"}.check(t, w, err)
	})
}
