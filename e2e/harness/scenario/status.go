package scenario

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// Status is the part of the output of "status -o json" that the tests check.
type Status struct {
	Quorum                     bool
	Voters, Healthy, Tolerance int
	Leader, Self, Data         string
	Members                    []MemberStatus
	Upgrade                    struct {
		To         string
		Done, Left []string
	}
}

// MemberStatus is one member in a Status.
type MemberStatus struct {
	ID, Name, Role, Stalled string
	Self, Started, Healthy  bool
	Refused                 bool
	Following               *bool
	Reached, Version        string
	Lag, Unapplied          *uint64
	DBSize                  int64 `json:"db_size"`
	DBInUse                 int64 `json:"db_in_use"`
	Alarms                  []string
}

// Of returns the member with the host's name, or the zero value.
func (s Status) Of(h *cluster.Host) MemberStatus {
	i := slices.IndexFunc(s.Members, func(m MemberStatus) bool { return m.Name == h.Name })
	if i < 0 {
		return MemberStatus{}
	}
	return s.Members[i]
}

// RunStatus runs "elastic-etcd status" with this output format.
func (s *Scenario) RunStatus(h *cluster.Host, format string, more ...string) cluster.Result {
	s.Helper()
	return s.Command("status", h, append([]string{"-o=" + format}, more...)...).Wait()
}

// Status runs "elastic-etcd status", and parses its JSON output.
func (s *Scenario) Status(h *cluster.Host, more ...string) (Status, cluster.Result) {
	s.Helper()
	r := s.RunStatus(h, "json", more...)
	var out Status
	if err := json.Unmarshal([]byte(r.Stdout), &out); err != nil && r.Stdout != "" {
		s.Fatalf("status: %v: %s", err, r)
	}
	return out, r
}

// WaitStatus waits until status has this exit status, number of healthy members and fault tolerance. One run
// is not enough, because the leader detects changes with a delay.
func (s *Scenario) WaitStatus(h *cluster.Host, code, healthy, tolerance int, more ...string) Status {
	s.Helper()
	var seen Status
	s.Lab.WaitFor("the expected status", func(context.Context) error {
		var r cluster.Result
		if seen, r = s.Status(h, more...); r.Code != code || seen.Healthy != healthy || seen.Tolerance != tolerance {
			return errors.New(r.String())
		}
		return nil
	})
	return seen
}

// WantStatusSummary checks the exit status and a verdict of "elastic-etcd status".
func (s *Scenario) WantStatusSummary(h *cluster.Host, code int, verdict string, more ...string) cluster.Result {
	s.Helper()
	r := s.RunStatus(h, "text", more...)
	if r.Code != code || !strings.Contains(r.Stdout, verdict) {
		s.Fatalf("want code %d and the verdict %q: %s", code, verdict, r)
	}
	return r
}

// ExceedQuota writes until the quota is exceeded.
func (s *Scenario) ExceedQuota(h *cluster.Host) {
	s.Helper()
	value := strings.Repeat("x", 16<<10)
	for i := range 100 {
		ctx, cancel := context.WithTimeout(s.Context(), 15*time.Second)
		err := h.TryPut(ctx, fmt.Sprint("key", i), value)
		cancel()
		if err != nil && strings.Contains(err.Error(), "space exceeded") {
			return
		}
	}
	s.Fatal("the quota is not exceeded after 100 writes")
}
