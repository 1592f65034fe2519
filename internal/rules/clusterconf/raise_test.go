package clusterconf

import (
	"fmt"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// withQuotas returns a cluster whose databases have 100 bytes, as seen from its first member.
func withQuotas(alarm string, quotas ...int64) joiner.Status {
	s := joiner.Status{Quorum: true, Self: 1}
	if alarm != "" {
		s.Cluster.Alarms = []string{alarm}
	}
	for i, quota := range quotas {
		m := joiner.Member{ID: joiner.ID(i + 1), Name: fmt.Sprint("n", i+1), ClientURLs: []string{"http://host:2379"}}
		m.Details = joiner.Details{DBSize: 100, DBQuota: quota}
		m.Health.QuorumConfirmed = quota != 0
		s.Cluster.Members = append(s.Cluster.Members, m)
	}
	return s
}

func TestRaiseContinuesFromEveryState(t *testing.T) {
	for name, c := range map[string]struct {
		status joiner.Status
		stored string
		want   RaiseStep
	}{
		"full":                          {withQuotas("NOSPACE", 100, 100, 100), "", RestartOwnMember},
		"a member is down":              {withQuotas("NOSPACE", 200, 0, 100), "", AwaitHosts},
		"begun on another host":         {withQuotas("NOSPACE", 100, 200, 100), "100", RestartOwnMember},
		"restarted":                     {withQuotas("NOSPACE", 200, 100, 100), "", StoreQuota},
		"disarmed":                      {withQuotas("", 200, 100, 100), "", StoreQuota},
		"stored":                        {withQuotas("", 200, 100, 100), "200", RestoreAlarm},
		"someone has freed space":       {withQuotas("", 200, 150, 150), "200", RaiseDone},
		"stored by another host":        {withQuotas("NOSPACE", 100, 200, 100), "200", AwaitHosts},
		"an own quota is full":          {withQuotas("NOSPACE", 200, 200, 105), "200", AwaitHosts},
		"an own quota has room":         {withQuotas("NOSPACE", 200, 200, 150), "200", ClearAlarm},
		"a member has no quota":         {withQuotas("NOSPACE", 200, -1, 200), "200", ClearAlarm},
		"the last member is restarting": {withQuotas("NOSPACE", 200, 200, 0), "200", AwaitHosts},
		"cleared":                       {withQuotas("", 200, 200, 200), "200", RaiseDone},
	} {
		t.Run(name, func(t *testing.T) {
			reports := map[joiner.ID]Report{3: {Settings: map[Name]HostValue{Quota: {Source: FromHost}}}}
			raise := Raise{Quota: 200, Status: c.status, Record: Record{Values: Values{Quota: c.stored}}, Reports: reports}

			if got := raise.Next(); got != c.want {
				t.Errorf("next step = %s, want %s", got, c.want)
			}
		})
	}
}

func TestRestartsFullMember(t *testing.T) {
	for name, c := range map[string]struct {
		status joiner.Status
		stored string
		next   int64
		want   bool
	}{
		"raised":               {withQuotas("NOSPACE", 100), "200", 200, true},
		"no alarm":             {withQuotas("", 100), "200", 200, false},
		"another alarm":        {withQuotas("CORRUPT", 100), "200", 200, false},
		"already restarted":    {withQuotas("NOSPACE", 200), "200", 200, false},
		"unknown quota":        {withQuotas("NOSPACE", 0), "200", 200, false},
		"overridden":           {withQuotas("NOSPACE", 100), "200", 100, false},
		"only the host's file": {withQuotas("NOSPACE", 100), "100", 200, false},
		"still too small":      {withQuotas("NOSPACE", 100), "105", 105, false},
	} {
		t.Run(name, func(t *testing.T) {
			record := Record{Values: Values{Quota: c.stored}}

			if got := record.RestartsFullMember(c.status, c.next); got != c.want {
				t.Errorf("restarts = %t, want %t", got, c.want)
			}
		})
	}
}
