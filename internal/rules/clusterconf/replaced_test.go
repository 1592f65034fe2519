package clusterconf

import (
	"fmt"
	"maps"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// playbookCluster returns hosts that have these values in etcd's own file.
func playbookCluster(hosts ...Values) (members []joiner.Member, reports map[joiner.ID]Report) {
	reports = map[joiner.ID]Report{}
	for i, values := range hosts {
		r := Report{Replaces: true, Settings: map[Name]HostValue{}}
		for name, value := range values {
			r.Settings[name] = HostValue{Value: value, Source: FromHost, Place: "/etc/default/etcd", CanYield: true}
		}
		members = append(members, joiner.Member{ID: joiner.ID(i + 1), Name: fmt.Sprint("n", i+1)})
		reports[joiner.ID(i+1)] = r
	}
	return members, reports
}

func TestWhatIsReplaced(t *testing.T) {
	two := Values{Quota: "2000000"}
	noted := Record{Values: Values{Quota: "4000000"}, Replaced: Replaced(two)}
	raise := Change{Quota: "8000000"}

	for name, c := range map[string]struct {
		before Record
		hosts  []Values
		change Change
		want   Replaced
	}{
		"all have the same line":   {Record{}, []Values{two, two}, raise, Replaced(two)},
		"one is an exception":      {Record{}, []Values{two, {}}, raise, nil},
		"the value stays":          {Record{}, []Values{two, two}, Change(two), nil},
		"another setting changes":  {Record{Values: noted.Values}, []Values{two, two}, Change{Timeout: "9m"}, nil},
		"a second change":          {noted, []Values{{}, {}}, raise, Replaced(two)},
		"the playbook has changed": {noted, []Values{{Quota: "3000000"}}, raise, Replaced{Quota: "3000000"}},
		"unset":                    {noted, []Values{{}}, Change{Quota: ""}, nil},
		"compaction": {Record{}, []Values{{CompactionRetention: "1"}, {CompactionRetention: "1h"}}, Change{CompactionRetention: "2h"},
			Replaced{CompactionMode: "periodic", CompactionRetention: "1h"}},
	} {
		members, reports := playbookCluster(c.hosts...)
		if got := c.before.After(c.change, members, reports).Replaced; !maps.Equal(got, c.want) {
			t.Errorf("%s: replaces %v, want %v", name, got, c.want)
		}
	}
}

func TestMissingReportPreventsReplacing(t *testing.T) {
	members, reports := playbookCluster(Values{Quota: "2000000"}, Values{Quota: "2000000"})
	delete(reports, 2)

	if got := (Record{}).After(Change{Quota: "8000000"}, members, reports).Replaced; len(got) > 0 {
		t.Errorf("replaces %v, want nothing", got)
	}
}

func TestUnsetChecksTheLineThatReturns(t *testing.T) {
	members, reports := playbookCluster(Values{Quota: "2000000"})
	members[0].Details.DBSize = 3e6
	r := Record{}.After(Change{Quota: "8000000"}, members, reports)

	if err := (Change{Quota: ""}).CheckHarm(r.Values, members, r.WithYielding(reports)); err == nil {
		t.Error("a quota below the size of the database may return")
	}
}

func TestReplacedRevisionsDoNotBecomeHours(t *testing.T) {
	members, reports := playbookCluster(Values{CompactionMode: "revision", CompactionRetention: "1000"})
	change := Change{CompactionRetention: "2000"}

	if err := change.Check(nil, Record{}.After(change, members, reports).WithYielding(reports)); err == nil {
		t.Error("2000 revisions would become hours")
	}
}

func TestHeirOfMembersThatDiffer(t *testing.T) {
	timers := func(election string) Values {
		return Values{HeartbeatInterval: "1000", ElectionTimeout: election, Quota: "8000000000"}
	}
	heir := Heir{Own: Report{Serving: &Serving{}}, Chosen: Values{Quota: "2000000"}}
	heir.Members, heir.Reports = playbookCluster(timers("5000"), timers("5000"), timers("10000"))

	got, _ := heir.Inherit()
	if want := timers("10000"); !maps.Equal(got.Values, want) {
		t.Errorf("inherits %v, want %v", got.Values, want)
	}
	if rest := got.Below(Values{Quota: "9000000000"}); rest.Values[Quota] != "" {
		t.Errorf("the inherited quota outlasts config set: %v", rest.Values)
	}
}
