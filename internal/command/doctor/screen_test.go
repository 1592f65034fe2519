package doctor

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

var scenes = map[string]func(*Facts){
	"new-cluster":   func(f *Facts) { f.Present.Past.Since = now.Add(-3 * time.Minute) },
	"timer-stopped": func(f *Facts) { f.Present.Past.Last = night },
	"before-the-history": func(f *Facts) {
		f.Until = night
		f.Present.Past.Since = now.Add(-time.Hour)
	},
	"member-down": func(f *Facts) { stopMembers(&f.Present.Status, 1) },
	"host-dead": func(f *Facts) {
		stopMembers(&f.Present.Status, 1)
		m := &f.Present.Status.Cluster.Members[2]
		m.Name, m.Health.Refused, m.PeerURLs = strings.Repeat("a1", 16), false, []string{"https://10.0.0.3:2380"}
		f.Present.Setup = render.HostSetup{Unit: "etcd.service", Size: 3, SecretFile: "/etc/elastic-etcd/secret"}
	},
	"no-quorum": func(f *Facts) {
		stopMembers(&f.Present.Status, 2)
		f.Present.Unit = "etcd.service"
	},
}

func stopMembers(s *joiner.Status, n int) {
	s.Healthy -= n
	s.Tolerance -= n
	s.Quorum = s.Tolerance >= 0
	for i := range s.Cluster.Members {
		m := &s.Cluster.Members[i]
		m.Health.Reached = m.ClientURLs[0]
		if i >= s.Healthy {
			m.Health = joiner.Health{Refused: true}
		}
	}
}

func TestScreen(t *testing.T) {
	reports := map[string]screen.Drawer{"bad-night": badNight()}
	for name, change := range scenes {
		f := healthy()
		change(&f)
		reports[name] = diagnosed(f)
	}
	screentest.Run(t, "testdata/screen", reports)
}

func TestVerdictCountsEveryEntry(t *testing.T) {
	r := Report{Risks: []risk.Risk{{Urgency: risk.Soon}, {Urgency: risk.Advice}, {Urgency: risk.Advice}}}
	if got, want := r.findingsText(), "1 risk, 2 suggestions"; got != want {
		t.Errorf("findingsText() = %q, want %q", got, want)
	}
}
