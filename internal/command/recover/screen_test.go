package recover

import (
	"fmt"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestScreens(t *testing.T) {
	var members []recovery.Member
	for id := joiner.ID(1); id <= 3; id++ {
		name := fmt.Sprint("n", id)
		members = append(members, recovery.Member{ID: id, Name: name, PeerURLs: []string{"https://" + name + ":2380"}})
	}

	var survivors []recovery.Survivor
	for _, m := range members {
		survivors = append(survivors, recovery.Survivor{Member: m.ID, Name: m.Name, Host: m.Name, Unit: "etcd.service", Members: members, LastTerm: 2, LastIndex: 9})
	}

	plan := recovery.Plan{ID: "3f2a91c0", Chosen: survivors[0], Survivors: survivors, Barred: members[1:]}
	sole := plan
	sole.Survivors = survivors[:1]

	patroni := elections.Plan{Recovers: true}
	for key, value := range map[string]string{
		"initialize": "7301234567890123456", "config": `{"ttl":30,"loop_wait":10,"failsafe_mode":true}`,
		"members/a": `{"api_url":"http://a:8008/patroni","conn_url":"postgres://a/postgres"}`,
	} {
		patroni.Observe([]byte("/service/pg/"+key), []byte(value), false)
	}
	found := findings{Outlook: patroni.Outlook(), mayRevertUsers: true}
	found.Warnings = append(found.Warnings, advice.Warning{Text: "patroni.service stops with etcd"})
	nextSteps := func(bySetup bool) screen.DrawFunc {
		all := found
		var host render.HostSetup
		if bySetup {
			host.SecretFile = "/etc/elastic-etcd/secret"
		}
		recovered := joiner.Cluster{Members: []joiner.Member{{ID: 1, Name: "n1", PeerURLs: members[0].PeerURLs}}}
		all.rejoin = rejoinSteps(sole, bySetup, newHostStep(sole, recovered, host))
		if !bySetup {
			all.rejoin = append(all.rejoin, ifUnadoptedStep(sole))
		}
		return all.drawNextSteps
	}

	screens := map[string]screen.Drawer{
		"preview":             preview{Plan: sole, found: found},
		"recovered":           nextSteps(true),
		"adopted":             nextSteps(false),
		"adopted-preview":     preview{Plan: sole, found: found, isAdoptedAlone: true},
		"unadopted-preview":   preview{Plan: sole, found: findings{Outlook: found.Outlook}, isUnadopted: true},
		"unadopted-recovered": screen.DrawFunc(findings{rejoin: unadoptedRejoinSteps(sole, advice.Invocation{})}.drawNextSteps),
		"plan":                DrawPlan(plan.Explain("plan.json")),
	}
	screentest.Run(t, "testdata/screens.txt", screens)
}
