package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/incident"
	"github.com/sttts/elastic-etcd/internal/patroni"
	"github.com/sttts/elastic-etcd/internal/risk"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestPatroniLines(t *testing.T) {
	type told = incident.Incident
	at := func(second int) time.Time { return time.Date(2026, 3, 10, 3, 0, second, 0, time.UTC) }
	minute := incident.Period{From: at(0), To: at(60)}
	exact := func(id joiner.ID, cause incident.Cause, began int, seconds time.Duration) told {
		return told{Member: incident.Member{ID: id, Name: fmt.Sprintf("n%d", id)}, Cause: cause, Time: at(began), Exact: true, Window: minute, Lasted: seconds * time.Second}
	}
	stall := func(id joiner.ID, began int, seconds time.Duration) told {
		return exact(id, incident.SlowDisk, began, seconds)
	}
	with := func(i told, change func(*told)) told { change(&i); return i }
	rough := func(i told) told { return with(i, func(i *told) { i.Exact, i.Time = false, at(20) }) }
	cut := func(id joiner.ID, peers int) told {
		return with(exact(id, incident.LostLink, 0, 20), func(i *told) { i.Peers = make([]incident.Member, peers) })
	}
	manySyncs := []incident.Span{{Member: 1, Period: minute, Counts: incident.Counts{Syncs: incident.Syncs{Count: 40, Longest: joiner.Duration(time.Second)}}}}
	both := []told{stall(1, 0, 20), stall(2, 5, 20)}
	const alone, lost, helps = "only n1 is known to have failed", "pg1: etcd had no quorum for about 15s. That outlasted the retry_timeout of 10s", "failsafe_mode would have kept"

	for name, c := range map[string]struct {
		all    []told
		spans  []incident.Span
		voters int
		change func(*risk.Facts, *patroni.Cluster)
		want   []string // a part of each line about the first incident
	}{
		"a trifle":            {all: []told{stall(1, 0, 2), stall(2, 0, 2)}},
		"of unknown length":   {all: []told{stall(1, 0, 0), stall(2, 0, 0)}},
		"many short syncs":    {all: both, spans: manySyncs},
		"short":               {all: []told{stall(1, 0, 6)}, want: []string{"n1 was out for about 6s, which is within"}},
		"one of three":        {all: both[:1], want: []string{alone}},
		"one member twice":    {all: []told{stall(1, 0, 20), stall(1, 5, 20)}, want: []string{alone}},
		"one after the other": {all: []told{stall(1, 0, 20), stall(2, 25, 20)}, want: []string{alone}},
		"two of five":         {all: both, voters: 5, want: []string{alone}},
		"three of five":       {all: append(both[:2:2], stall(3, 0, 30)), voters: 5, want: []string{lost, helps}},
		"the only member":     {all: []told{stall(1, 0, 15)}, voters: 1, want: []string{lost, helps}},
		"one of two":          {all: []told{stall(1, 0, 15)}, voters: 2, want: []string{lost, helps}},
		"two of three":        {all: both, want: []string{lost, "run: patronictl -c /p.yml edit-config --force --quiet --set failsafe_mode=true pg1"}},
		"a short overlap":     {all: []told{stall(1, 0, 20), stall(2, 15, 20)}, want: []string{"no quorum for about 5s, which is within"}},
		"in the same minute":  {all: []told{rough(both[0]), rough(both[1])}, want: []string{"If they did so at once", helps}},
		"beside a dead member": {all: []told{stall(1, 0, 15), with(exact(2, incident.Killed, -9000, 0), func(i *told) { i.Ongoing = true })},
			want: []string{lost, helps}},
		"two killed": {all: []told{rough(exact(1, incident.Killed, 0, 0)), rough(exact(2, incident.Killed, 0, 0))},
			want: []string{"Whether that outlasted the retry_timeout of 10s is unknown", helps}},
		"beside a learner":      {all: both, change: func(f *risk.Facts, _ *patroni.Cluster) { f.Status.Cluster.Members[1].Learner = true }, want: []string{alone}},
		"beside one lost link":  {all: []told{stall(1, 0, 15), cut(2, 1)}, want: []string{alone}},
		"beside a cut off one":  {all: []told{stall(1, 0, 15), cut(2, 2)}, want: []string{lost, helps}},
		"long defragmentations": {all: []told{rough(exact(1, incident.Defragmentation, 0, 20)), rough(exact(2, incident.Defragmentation, 0, 20))}},
		"a leader that revokes": {all: []told{with(both[0], func(i *told) { i.Election = true })},
			change: func(f *risk.Facts, _ *patroni.Cluster) { f.Status.Cluster.Members[0].Details.Version = "3.4.23" }, want: []string{"revoke all leases"}},
		"failsafe mode": {all: both, change: func(_ *risk.Facts, c *patroni.Cluster) { c.Failsafe = true }, want: []string{lost, "failsafe_mode is on today"}},
		"Patroni 3":     {all: both, change: func(_ *risk.Facts, c *patroni.Cluster) { c.Nodes[0].Version[0] = 3 }, want: []string{lost, "Patroni 3.1.1 misses some errors of etcd, and then demotes it all the same, which 3.3.10 has fixed"}},
		"Patroni 2":     {all: both, change: func(_ *risk.Facts, c *patroni.Cluster) { c.Nodes[0].Version[0] = 2 }, want: []string{lost, "has no failsafe_mode"}},
		"a promotion after a restart": {all: []told{exact(1, incident.Restart, 0, 2)}, change: func(_ *risk.Facts, c *patroni.Cluster) {
			c.Promotions = []patroni.Promotion{{Time: at(-10), Node: "early"}, {Time: at(35), Node: "db2"}}
		}, want: []string{"promoted db2 at 2026-03-10 03:00:35"}},
		"a later promotion": {all: both[:1], change: func(_ *risk.Facts, c *patroni.Cluster) { c.Promotions = []patroni.Promotion{{Time: at(600)}} }, want: []string{alone}},
	} {
		f := risk.Facts{Now: at(3600), Patroni: []patroni.Cluster{{Dir: "/service/pg1", Scope: "pg1", Local: patroni.Local{File: "/p.yml"}, Nodes: []patroni.Node{{Version: patroni.Version{4, 1, 1}}},
			Timeouts: patroni.Timeouts{TTL: 30 * time.Second, LoopWait: 10 * time.Second, Retry: 10 * time.Second}}}}
		if f.Status.Voters = c.voters; c.voters == 0 {
			f.Status.Voters = 3
		}
		for i := range f.Status.Voters {
			f.Status.Cluster.Members = append(f.Status.Cluster.Members, joiner.Member{ID: joiner.ID(i + 1)})
		}
		if c.change != nil {
			c.change(&f, &f.Patroni[0])
		}
		got := patroniLines(c.all, c.spans, f)[0]
		matches := len(got) == len(c.want)
		for i, part := range c.want {
			matches = matches && strings.Contains(got[i], part)
		}
		if !matches {
			t.Errorf("%s:\n got %q\nwant %q", name, got, c.want)
		}
	}
}

func TestUpkeepShowsPatroni(t *testing.T) {
	r := Report{Upkeep: []Entry{{incident.Incident{Cause: incident.Restart}, []string{"/service/pg1: promoted"}}}}
	if got := r.digest().Upkeep; len(got) != 2 || !strings.Contains(got[1], "Patroni in /service/pg1: promoted") {
		t.Errorf("got %q", got)
	}
}
