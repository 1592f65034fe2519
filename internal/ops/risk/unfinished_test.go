package risk

import (
	"errors"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

func commandsOf(risks []Risk) string {
	return format.Join(risks, "\n", func(r Risk) string { return r.Advice()[0].Command })
}

func TestInterruptedRolloutIsCompleted(t *testing.T) {
	stored := clusterconf.Record{Generation: 2, Values: clusterconf.Values{clusterconf.Quota: "4000000000"}}
	apply := func(generation uint64, v clusterconf.Values) rollout.Task {
		return rollout.Task{Verb: rollout.ApplySettings, Generation: generation, Settings: v.Text()}
	}
	raised := clusterconf.Values{clusterconf.Quota: "8000000000"}

	for name, c := range map[string]struct {
		task rollout.Task
		want string
	}{
		"restart":       {rollout.Task{Verb: rollout.Restart, IfChanged: true, Outage: true}, "elastic-etcd restart --all --if-changed --yes"},
		"upgrade":       {rollout.Task{Verb: rollout.Upgrade, Version: "3.6", Goal: "3.7"}, "elastic-etcd upgrade --to=3.7"},
		"forged goal":   {rollout.Task{Verb: rollout.Upgrade, Goal: "$(id)"}, "elastic-etcd upgrade '--to=$(id)'"},
		"rotation":      {rollout.Task{Verb: rollout.Drop}, "elastic-etcd secret rotate"},
		"set":           {apply(2, raised), "elastic-etcd config set quota-backend-bytes=8000000000"},
		"unset":         {apply(2, nil), "elastic-etcd config unset quota-backend-bytes"},
		"rollback":      {apply(2, stored.Values), ""},
		"changed since": {apply(1, raised), ""},
		"unknown":       {rollout.Task{Verb: "reboot"}, ""},
	} {
		if got := commandsOf(OfRollout(c.task, stored)); got != c.want {
			t.Errorf("%s: the command is %q, want %q", name, got, c.want)
		}
	}
}

func TestUnfinishedJobComesFirst(t *testing.T) {
	f := healthy(2)
	f.Unit = "etcd.service"
	f.Job = statedir.Job{Args: []string{"restore", "a b"}, Dir: "/root"}

	const want = "cd /root && elastic-etcd restore 'a b' && systemctl start etcd.service"
	if got := commandsOf(Find(*f)[:1]); got != want {
		t.Errorf("the first command is %q, want %q", got, want)
	}
}

func TestWipedHostIsOfferedBothWaysOut(t *testing.T) {
	s := settings.Settings{Policy: joiner.Policy{Unit: "etcd.service"}}
	afresh := freshStart(s, formerMember{isCurrent: true})
	own := OwnHost{IfWiped: OwnHost{settings: s, afresh: afresh}.waysOut(s.Backup.WriteTo()), afresh: afresh}
	listing := func(m joiner.Member) []joiner.View { return []joiner.View{{Members: []joiner.Member{{}, m}}} }
	unstarted, started := listing(joiner.Member{}), listing(joiner.Member{Name: "n2", ClientURLs: []string{"http://n2:2379"}})
	empty := joiner.Disk{State: joiner.DiskFresh}

	for name, c := range map[string]struct {
		seen joiner.Observation
		want []advice.Condition
	}{
		"nothing answers":         {joiner.Observation{Disk: empty}, []advice.Condition{advice.DataLost, advice.FreshStart}},
		"a member answers":        {joiner.Observation{Disk: empty, Views: make([]joiner.View, 1)}, nil},
		"a fresh start has begun": {joiner.Observation{Disk: empty, Views: unstarted}, []advice.Condition{advice.FreshStart}},
		"a member has run":        {joiner.Observation{Disk: empty, Views: started}, nil},
		"it has data":             {joiner.Observation{Disk: joiner.Disk{State: joiner.DiskData}}, nil},
		"not mounted":             {joiner.Observation{Disk: joiner.Disk{State: joiner.DiskFresh, Unmounted: &joiner.Unmounted{}}}, nil},
	} {
		var got []advice.Condition
		for _, step := range advice.In(own.Explain(exit.NotNow(errors.New("no quorum")), "", c.seen)) {
			if step.Command != "" {
				got = append(got, step.If)
			}
		}

		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the conditions are %q, want %q", name, got, c.want)
		}
	}
}
