package diagnosis

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestExplain replaces a dead member. On the host that replaced it, explain must show when and why that happened and
// which members supplied the evidence, and must reach the same decision again.
func TestExplain(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	lost := hosts[2]
	lost.Kill()
	fresh := s.Lab.Host("3.6")
	s.Boot("join-listed", fresh)

	if removals := s.ExplainRemovals(fresh); len(removals) != 1 {
		t.Errorf("%d members were removed", len(removals))
	}

	text := s.Explain(fresh, "--member="+lost.Name)
	for _, part := range []string{"host " + fresh.Name + " removes member " + lost.Name, "full-dead", "done after", "according to", hosts[0].ClientURL(), hosts[1].ClientURL(), "is dead: removing"} {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in\n%s", part, text)
		}
	}

	if list := s.Explain(fresh); !strings.Contains(list, "removes member") || !strings.Contains(list, "joins as a voter") || !strings.Contains(list, "starts etcd") {
		t.Errorf("the list is\n%s", list)
	}

	if page := s.Explain(fresh, "-o=html"); !strings.Contains(page, `class="silent"`) {
		t.Errorf("the page is\n%s", page)
	}
}
