package elections

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

const statusKey = "/service/pg/status"

type memory struct {
	keys            map[string]etcdapi.Key
	getErr, listErr error
	afterList       func()
}

func (m *memory) set(name, value string) {
	m.keys[name] = etcdapi.Key{Name: name, Value: []byte(value), Revision: m.keys[name].Revision + 1}
}

func (m *memory) report(node string, position int) {
	m.set("/service/pg/members/"+node, fmt.Sprintf(`{"state":"running","timeline":1,"xlog_location":%d}`, position))
}

func (m *memory) Get(_ context.Context, name string) (etcdapi.Key, error) {
	return m.keys[name], m.getErr
}

func (m *memory) List(_ context.Context, prefix string) (keys []etcdapi.Key, err error) {
	defer m.afterList()
	for name, k := range m.keys {
		if strings.HasPrefix(name, prefix) && m.listErr == nil {
			keys = append(keys, k)
		}
	}
	return keys, m.listErr
}

func (m *memory) PutIf(_ context.Context, k etcdapi.Key) (int64, error) {
	if m.keys[k.Name].Revision != k.Revision {
		return 0, nil
	}
	m.set(k.Name, string(k.Value))
	return k.Revision + 1, nil
}

func (m *memory) Delete(_ context.Context, name string) error {
	delete(m.keys, name)
	return nil
}

// heldCluster has the stored samples, and one of the two nodes.
func heldCluster(t *testing.T) *memory {
	m := &memory{keys: map[string]etcdapi.Key{}}
	for key, file := range map[string]string{indexKey: "index-1.json", statusKey: "status-1.json"} {
		sample, err := os.ReadFile("testdata/" + file)
		if err != nil {
			t.Fatal(err)
		}
		m.set(key, strings.TrimSpace(string(sample)))
	}
	m.report("a", 1)
	return m
}

func TestObstacleIsLoggedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		awaitsNodes bool
		missingFor  time.Duration
		want        int
	}{
		"by maintain":                  {false, time.Hour, 1},
		"after etcd's start":           {true, time.Hour, 1},
		"not if the node reports soon": {true, 5 * time.Second, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := heldCluster(t)
			began := time.Now()
			m.afterList = func() {
				if time.Since(began) >= c.missingFor {
					m.report("b", 10)
				}
			}

			var log strings.Builder
			r := Releaser{Store: m, AwaitsNodes: c.awaitsNodes, Report: func(string) {}, Warn: func(w advice.Warning) { fmt.Fprintln(&log, w) }}

			if err := r.Run(t.Context()); err != nil {
				t.Fatal(err)
			}

			if got := strings.Count(log.String(), "stays held"); got != c.want {
				t.Errorf("%s: %d warnings, want %d:\n%s", name, got, c.want, &log)
			}
		})
	}
}

func TestReleaser(t *testing.T) {
	const held, released = "4611686018427387904", "1048586"
	type outcome struct {
		optime           string
		seconds, reports int
		failed, over     bool
	}
	reportsFrom := func(first int) func(*memory, int) {
		return func(m *memory, second int) {
			if second >= first {
				m.report("b", 10)
			}
		}
	}

	delayed := func(m *memory, second int) {
		m.report("b", 10)
		m.set("/service/pg/members/a", fmt.Sprintf(`{"state":"running","timeline":1,"xlog_location":%d,"tags":{"nofailover":true}}`, 1+second/10))
	}

	for name, c := range map[string]struct {
		releaser Releaser
		change   func(m *memory, second int) // called at -1, and after each read
		want     outcome
	}{
		"settled":           {Releaser{}, reportsFrom(-1), outcome{optime: released, seconds: 21, reports: 1}},
		"dry run":           {Releaser{DryRun: true}, reportsFrom(-1), outcome{optime: held, reports: 1}},
		"missing":           {Releaser{}, reportsFrom(60), outcome{optime: held}},
		"awaited":           {Releaser{AwaitsNodes: true}, reportsFrom(60), outcome{optime: released, seconds: 301, reports: 1}},
		"replays":           {Releaser{}, func(m *memory, second int) { m.report("b", 10+second/10) }, outcome{optime: held, seconds: 43}},
		"over":              {Releaser{AwaitsNodes: true}, func(m *memory, _ int) { m.set(statusKey, `{"optime":5}`) }, outcome{optime: "5", over: true}},
		"no permission":     {Releaser{AwaitsNodes: true}, func(m *memory, _ int) { m.getErr = errors.New("denied") }, outcome{optime: held}},
		"unreadable":        {Releaser{}, func(m *memory, _ int) { m.listErr = errors.New("denied") }, outcome{optime: held, failed: true}},
		"a delayed standby": {Releaser{}, delayed, outcome{optime: released, seconds: 21, reports: 1}},
		"a delayed standby may have the rows of a lost node": {Releaser{}, func(m *memory, second int) {
			delayed(m, second)
			m.set("/service/pg/members/c", `{"state":"stopped","role":"uninitialized"}`)
		}, outcome{optime: held, seconds: 43, reports: 1}},
		"a leader comes first": {Releaser{}, func(m *memory, second int) {
			m.report("b", 10)
			if second == 21 {
				m.set(statusKey, `{"optime":5}`)
			}
		}, outcome{optime: "5", seconds: 21}},
		"a node comes and goes": {Releaser{AwaitsNodes: true}, func(m *memory, second int) {
			m.report("b", 10)
			m.report("c", 20)
			if second > 5 {
				delete(m.keys, "/service/pg/members/c")
			}
		}, outcome{optime: held, seconds: 301, reports: 1}},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, r, began := heldCluster(t), c.releaser, time.Now()
			var got outcome
			c.change(m, -1)
			m.afterList = func() { c.change(m, int(time.Since(began).Seconds())) }
			r.Store, r.Report = m, func(string) { got.reports++ }
			r.Warn = func(w advice.Warning) { t.Log(w) }
			got.failed = r.Run(t.Context()) != nil
			_, got.optime, _ = strings.Cut(strings.TrimSuffix(string(m.keys[statusKey].Value), "}"), `"optime":`)
			got.seconds, got.over = int(time.Since(began).Seconds()), m.keys[indexKey].Revision == 0
			if got != c.want {
				t.Errorf("%s: got %+v, want %+v", name, got, c.want)
			}
		})
	}
}
