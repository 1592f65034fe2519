package render

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestPlanScreen(t *testing.T) {
	c := threeHosts()
	c.Members[0].Health = joiner.Health{Unreachable: 60 * second, Stalled: 60 * second, Match: 90}
	planOf := func(plans ...joiner.Plan) Plan {
		return Plan{decisionlog.Report{
			Policy:      joiner.Policy{Name: "n4", DataDir: "/var/lib/etcd", PeerURLs: []string{"https://10.0.0.4:2380"}},
			Observation: joiner.Observation{EtcdVersion: c.Version, Disk: joiner.Disk{State: joiner.DiskFresh}, Clusters: []joiner.Cluster{c}},
			Plans:       plans,
		}}
	}

	refusal := joiner.Plan{Reason: joiner.VersionSkew, Exit: joiner.ExitNeedsHuman, Text: "this etcd is too new", Hint: "install an older one"}
	unanswered := planOf(refusal)
	unanswered.Observation.Failures = []joiner.Failure{
		{URL: "https://10.0.0.1:2379", Error: "the password is wrong", Denied: joiner.AuthFailed},
		{URL: "https://10.0.0.2:2379", Error: "GET: x509", Denied: joiner.TLSFailed, Request: joiner.FailedRequest{TLSReason: "bad certificate"}},
		{URL: "https://10.0.0.3:2379", Error: "GET: dial tcp", Request: joiner.FailedRequest{Cause: "dial tcp", Refused: true}},
		{URL: "https://10.0.0.3:2380", Error: "GET: read tcp", Request: joiner.FailedRequest{Cause: "read tcp", Reset: true}},
	}

	removal := joiner.Plan{Step: joiner.StepRemove, Reason: joiner.FullDead, Text: "removing a dead member"}
	removal.Witnesses = joiner.Witnesses{{Member: 1, URL: "http://10.0.0.1:2379"}}
	join := joiner.Plan{Step: joiner.StepEmit, Reason: joiner.JoinListed, Text: "joining"}

	results := map[string]screen.Drawer{
		"unanswered":      unanswered,
		"replace":         planOf(removal, join),
		"refuse":          planOf(refusal),
		"upgrade-ready":   upgradeVerdict(*joiner.Plan{Reason: joiner.UpgradeReady, Text: "all are healthy"}.WithHint(advice.Of("run: `elastic-etcd upgrade --to=3.7`"))),
		"upgrade-refused": upgradeVerdict(refusal),
	}

	screentest.Run(t, "testdata/plan-screen", results)
}
