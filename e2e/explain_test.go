package e2e

import (
	"encoding/json"
	"os"
	"path"
	"reflect"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
)

// explanation is a decision as elastic-etcd explain -o json prints it.
type explanation struct {
	File   string           `json:"file"`
	Replay string           `json:"replay"`
	Plans  []map[string]any `json:"plans"`
	Now    []map[string]any `json:"now"`
}

// TestExplain: a dead member is replaced. The host that did it says when, why and on
// whose word, and decides the same again.
func TestExplain(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.6")
	s.found(hosts...)
	lost := hosts[2]
	lost.Kill()
	fresh := s.lab.Host("3.6")
	s.boot("join-listed", fresh)

	if removals := s.explainRemovals(fresh); len(removals) != 1 {
		t.Errorf("%d members were removed", len(removals))
	}
	text := s.explain(fresh, "--member="+lost.Name)
	for _, part := range []string{"host " + fresh.Name + " removes member " + lost.Name, "full-dead", "done after", "according to", hosts[0].ClientURL(), hosts[1].ClientURL(), "is dead: removing"} {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in\n%s", part, text)
		}
	}
	if list := s.explain(fresh); !strings.Contains(list, "removes member") || !strings.Contains(list, "joins as a voter") || !strings.Contains(list, "starts etcd") {
		t.Errorf("the list is\n%s", list)
	}
	if page := s.explain(fresh, "-o=html"); !strings.Contains(page, `class="silent"`) {
		t.Errorf("the page is\n%s", page)
	}
}

func (s *site) explain(h *cluster.Host, args ...string) string {
	s.Helper()
	r := s.lab.ElasticRun(cluster.Command{Args: append([]string{"explain"}, args...), Dir: h.Dir()})
	if r.Code != 0 || r.Stderr != "" {
		s.Fatalf("explain: %s", r)
	}
	return r.Stdout
}

// explainRemovals returns the removals by a host. It checks that each one is decided again
// on the same facts, and that its file does not have the token.
func (s *site) explainRemovals(by *cluster.Host) []explanation {
	s.Helper()
	var list struct{ Decisions []explanation }
	if err := json.Unmarshal([]byte(s.explain(by, "-o=json", "-discovery="+s.token)), &list); err != nil {
		s.Fatal(err)
	}
	var removals []explanation
	for _, d := range list.Decisions {
		if d.Plans[0]["step"] != "remove" {
			continue
		}
		removals = append(removals, d)
		delete(d.Plans[0], "cause") // an earlier attempt failed
		if d.Replay != "same" || !reflect.DeepEqual(d.Plans, d.Now) {
			s.Errorf("%s decided %v, and again %v (%s)", by.Name, d.Plans, d.Now, d.Replay)
		}
		if kept, err := os.ReadFile(d.File); err != nil || s.token != "" && strings.Contains(string(kept), path.Base(s.token)) {
			s.Errorf("%v, or the token is in %s", err, d.File)
		}
	}
	return removals
}
