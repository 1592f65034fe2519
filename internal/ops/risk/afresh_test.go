package risk

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestFreshStartFitsTheHost(t *testing.T) {
	const setup, permit = "elastic-etcd setup --no-block --hosts ", "elastic-etcd repair --fresh-start --yes"
	last := statedir.Peers{Members: []string{"=https://[fd00::3]:2380", "a=https://a:2380", "n2=https://10.0.0.2:2390"}}
	growing := statedir.Peers{Members: []string{"a=https://a:2380"}, HasRoom: true}
	earlier := statedir.Peers{Listed: []string{"https://a:2380"}, Unlisted: []string{"https://b:2380"}}

	for name, c := range map[string]struct {
		list   string
		member formerMember
		want   string // the beginning of the command that needs no further knowledge
	}{
		"setup":                      {"a", formerMember{peers: last, isFromSetup: true, isCurrent: true}, setup + "fd00::3,a,n2=10.0.0.2:2390 && " + permit},
		"a cluster that was growing": {"a,b,c", formerMember{peers: growing, isFromSetup: true, isCurrent: true}, permit},
		"an earlier record":          {"a", formerMember{peers: earlier, isFromSetup: true, isCurrent: true}, setup + "a,b && " + permit},
		"setup without a timer":      {"a", formerMember{peers: last, isFromSetup: true}, ""},
		"adopted":                    {"a", formerMember{isAdopted: true, isCurrent: true}, "elastic-etcd detach --new --yes"},
		"adopted without a timer":    {"a,b", formerMember{isAdopted: true}, ""},
		"a hook":                     {"a,b", formerMember{hasHook: true}, permit},
		"a hook with timers":         {"a", formerMember{hasHook: true, isAdopted: true, isCurrent: true}, permit},
		"a hook that knows nobody":   {"a", formerMember{hasHook: true}, ""},
		"a hook without a list":      {"", formerMember{hasHook: true, isCurrent: true}, ""},
		"a provisioned file":         {"a,b", formerMember{isCurrent: true}, permit},
	} {
		s := settings.Settings{Policy: joiner.Policy{Unit: "etcd.service", DataDir: "/data", PeerURLs: []string{"https://a:2380"}}}
		s.Sources = settings.Sources{InitialMembers: c.list}
		for _, name := range settings.SplitList(c.list) {
			s.Sources.Listed = append(s.Sources.Listed, "https://"+name+":2380")
		}

		steps := freshStart(s, c.member)
		got := ""
		if i := slices.IndexFunc(steps, func(s advice.Step) bool { return s.If == advice.FreshStart }); i >= 0 {
			got = steps[i].Command
		}

		if (got == "") != (c.want == "") || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: the command is %q, want %q", name, got, c.want)
		}
	}
}
