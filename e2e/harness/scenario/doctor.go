package scenario

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// DoctorReport is the JSON of doctor.
type DoctorReport struct {
	Quorum            bool
	Memory            struct{ Recording, Shared bool }
	Incidents, Upkeep []DoctorEntry
}

type DoctorEntry struct {
	Time          time.Time
	Exact         bool
	Member, Cause string
}

func ParseDoctor(t testing.TB, out string) (r DoctorReport) {
	t.Helper()
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return r
}

// LastDoctorEntry returns the last entry about a member with a cause.
func LastDoctorEntry(entries []DoctorEntry, member, cause string) (DoctorEntry, bool) {
	for _, e := range slices.Backward(entries) {
		if e.Member == member && e.Cause == cause {
			return e, true
		}
	}
	return DoctorEntry{}, false
}

// Unexplained returns the incidents that a busy test machine cannot have caused. It does stall disks and processes.
func (r DoctorReport) Unexplained() []DoctorEntry {
	return slices.DeleteFunc(slices.Clone(r.Incidents), func(e DoctorEntry) bool { return e.Cause == "slow-disk" || e.Cause == "paused" })
}

// risksOn returns each risk that doctor finds as "CODE URGENCY [MEMBERS]". It leaves out those that depend on
// what else runs on this machine.
func risksOn(h *cluster.Host) (all []string, err error) {
	r := h.Elastic("doctor", "-o", "json")
	var report struct {
		Risks []struct {
			Code, Urgency string
			Members       []string
		}
	}
	if err := json.Unmarshal([]byte(r.Stdout), &report); err != nil {
		return nil, fmt.Errorf("%w: %s", err, r)
	}
	for _, risk := range report.Risks {
		slices.Sort(risk.Members)
		if !slices.Contains([]string{"shared-disk", "slow-syncs"}, risk.Code) {
			all = append(all, fmt.Sprint(risk.Code, " ", risk.Urgency, " ", risk.Members))
		}
	}
	return all, nil
}

// WantRisks waits until doctor finds these risks, in this order, and no others but advice.
func (s *Scenario) WantRisks(h *cluster.Host, want ...string) {
	s.Helper()
	s.Lab.WaitFor(fmt.Sprintf("the risks %q", want), func(context.Context) error {
		got, err := risksOn(h)
		got = slices.DeleteFunc(got, func(risk string) bool { return strings.Contains(risk, " advice ") && !slices.Contains(want, risk) })
		if err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("doctor finds %q", got)
		}
		return err
	})
}

// Explanation is a decision as elastic-etcd explain -o json prints it.
type Explanation struct {
	File   string           `json:"file"`
	Replay string           `json:"replay"`
	Plans  []map[string]any `json:"plans"`
	Now    []map[string]any `json:"now"`
}

func (s *Scenario) Explain(h *cluster.Host, args ...string) string {
	s.Helper()
	r := s.Lab.ElasticRun(cluster.Command{Args: append([]string{"explain"}, args...), Dir: h.Dir()})
	if r.Code != 0 || r.Stderr != "" {
		s.Fatalf("explain: %s", r)
	}
	return r.Stdout
}

// ExplainRemovals returns the removals by a host. It checks that each one is decided again
// on the same facts, and that its file does not have the token.
func (s *Scenario) ExplainRemovals(by *cluster.Host) []Explanation {
	s.Helper()
	var list struct{ Decisions []Explanation }
	if err := json.Unmarshal([]byte(s.Explain(by, "-o=json", "-discovery="+s.Token)), &list); err != nil {
		s.Fatal(err)
	}
	var removals []Explanation
	for _, d := range list.Decisions {
		if d.Plans[0]["step"] != "remove" {
			continue
		}
		removals = append(removals, d)
		delete(d.Plans[0], "cause") // an earlier attempt failed
		if d.Replay != "same" || !reflect.DeepEqual(d.Plans, d.Now) {
			s.Errorf("%s decided %v, and again %v (%s)", by.Name, d.Plans, d.Now, d.Replay)
		}
		if kept, err := os.ReadFile(d.File); err != nil || s.Token != "" && strings.Contains(string(kept), path.Base(s.Token)) {
			s.Errorf("%v, or the token is in %s", err, d.File)
		}
	}
	return removals
}
