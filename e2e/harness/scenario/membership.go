package scenario

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// WantFleetLockAnswer repeats a request to the host's FleetLock service until the response has this status
// code and contains says.
func (s *Scenario) WantFleetLockAnswer(h *cluster.Host, question string, code int, says string) {
	s.Helper()
	s.Lab.WaitFor("the answer to "+question, func(context.Context) error {
		ctx, cancel := context.WithTimeout(s.Context(), 30*time.Second)
		defer cancel()
		body := strings.NewReader(`{"client_params": {"id": "c988d2509fdf5cdcbed39037c56406fb", "group": "default"}}`)
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+h.Addr+":8088/v1/"+question, body)
		if err != nil {
			return err
		}

		r.Header.Set("fleet-lock-protocol", "true")
		res, err := http.DefaultClient.Do(r)
		if err != nil {
			return err
		}
		defer res.Body.Close()

		text, err := io.ReadAll(res.Body)
		isExpectedResponse := res.StatusCode == code && strings.Contains(string(text), says)
		if err == nil && !isExpectedResponse {
			err = fmt.Errorf("%s: %s", res.Status, text)
		}

		return err
	})
}

// LeaveAtPowerOff starts "leave --at-poweroff", as the shutdown script of a host without systemd does.
func LeaveAtPowerOff(lab *cluster.Lab, h *cluster.Host, flags ...string) *cluster.Running {
	return lab.ElasticStart(cluster.Command{
		Args: slices.Concat([]string{"leave", "--at-poweroff"}, h.IdentityFlags(), flags),
		Env:  []string{"ELASTIC_ETCD_SNAPSHOT_DIR=" + filepath.Join(h.Dir(), "snapshots")},
	})
}

// Promote runs "elastic-etcd promote" for a host whose etcd is running, and waits for the result.
func (s *Scenario) Promote(h *cluster.Host, more ...string) cluster.Result {
	s.Helper()
	return s.Command("promote", h, more...).Wait()
}

// WantPromoted checks that a promotion succeeded.
func (s *Scenario) WantPromoted(r cluster.Result) {
	s.Helper()
	if r.Code != 0 || !strings.Contains(r.Stderr, "reason=promote-done ") {
		s.Fatalf("want exit code 0, reason promote-done; got %s", r)
	}
}

// CountLearners returns how many of the members are learners.
func CountLearners(members []cluster.Member) int {
	n := 0
	for _, m := range members {
		if m.Learner {
			n++
		}
	}
	return n
}

// Leave runs "elastic-etcd leave" for a host, and waits for the result.
func (s *Scenario) Leave(h *cluster.Host, more ...string) cluster.Result {
	s.Helper()
	return s.Command("leave", h, more...).Wait()
}

// WaitCaughtUp writes a key through at, and waits until the learner has applied the whole log.
func (s *Scenario) WaitCaughtUp(at, learner *cluster.Host) {
	s.Helper()
	at.Put("key", "to follow")
	s.Lab.WaitFor("the learner to follow", func(ctx context.Context) error {
		all, err := at.Client().Status(ctx, at.ClientURL())
		if err != nil {
			return err
		}
		own, err := learner.Client().Status(ctx, learner.ClientURL())
		if err == nil && own.RaftAppliedIndex < all.RaftIndex {
			err = fmt.Errorf("the learner has applied %d of %d entries", own.RaftAppliedIndex, all.RaftIndex)
		}
		return err
	})
}
