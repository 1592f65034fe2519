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
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// DoctorReport is the part of the output of "doctor -o json" that the tests check.
type DoctorReport struct {
	Quorum            bool
	Memory            struct{ Recording, Shared bool }
	Incidents, Upkeep []DoctorEntry
}

// DoctorEntry is an incident or a planned event in a DoctorReport.
type DoctorEntry struct {
	Time          time.Time
	Exact         bool
	Member, Cause string
}

// ParseDoctor parses the output of "doctor -o json".
func ParseDoctor(t testing.TB, out string) (r DoctorReport) {
	t.Helper()
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return r
}

// LastDoctorEntry returns the last entry for this member and cause, and whether there is one.
func LastDoctorEntry(entries []DoctorEntry, member, cause string) (DoctorEntry, bool) {
	for _, e := range slices.Backward(entries) {
		if e.Member == member && e.Cause == cause {
			return e, true
		}
	}
	return DoctorEntry{}, false
}

// Unexplained returns the incidents other than slow disks and paused processes, which a busy test machine can
// cause by itself.
func (r DoctorReport) Unexplained() []DoctorEntry {
	return filter.Drop(r.Incidents, func(e DoctorEntry) bool { return e.Cause == "slow-disk" || e.Cause == "paused" })
}

// risksOn returns each risk that doctor finds as "CODE URGENCY [MEMBERS]". It omits the risks that depend on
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

// WantRisks waits until doctor reports exactly these risks, in this order. Other risks with the urgency
// "advice" are ignored.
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

// Explain runs "elastic-etcd explain" in the host's directory, and returns its output. It must succeed.
func (s *Scenario) Explain(h *cluster.Host, args ...string) string {
	s.Helper()
	r := s.Lab.ElasticRun(cluster.Command{Args: append([]string{"explain"}, args...), Dir: h.Dir()})
	if r.Code != 0 || r.Stderr != "" {
		s.Fatalf("explain: %s", r)
	}
	return r.Stdout
}

// ExplainRemovals returns the host's recorded decisions to remove a member. It checks that replaying each
// decision gives the same result, and that the record does not contain the discovery token.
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
		delete(d.Plans[0], "cause") // only there because an earlier attempt failed
		if d.Replay != "same" || !reflect.DeepEqual(d.Plans, d.Now) {
			s.Errorf("%s decided %v, and again %v (%s)", by.Name, d.Plans, d.Now, d.Replay)
		}
		kept, err := os.ReadFile(d.File)
		leaksToken := s.Token != "" && strings.Contains(string(kept), path.Base(s.Token))
		if err != nil || leaksToken {
			s.Errorf("%v, or the token is in %s", err, d.File)
		}
	}

	return removals
}
