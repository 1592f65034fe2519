package membership

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestStaleList starts a new member while only a member with an outdated member list answers. etcd then adopts the ID
// of the host's previous member, which has been removed, and exits. The next start must join again without an operator.
func TestStaleList(t *testing.T) {
	s := scenario.New(t, 5)
	hosts := s.Lab.Hosts(5, "3.6")
	s.Bootstrap(hosts...)
	hosts[0].Put("key", "value")
	s.Lab.WaitSame(hosts...)
	stale, wiped, others := hosts[0], hosts[1], hosts[2:]
	former, _ := stale.Membership().Of(wiped)
	stale.Kill()
	wiped.Kill()
	wiped.Wipe()
	r := s.Elastic(wiped, "-learner=never")
	s.Want(r, 0, "join-listed")
	for _, h := range others {
		h.Freeze()
	}

	stale.StartWith(s.Outputs[stale])
	s.Lab.WaitFor("the old list", func(context.Context) error {
		answer, err := http.Get(stale.PeerURL() + "/members")
		if err == nil {
			answer.Body.Close()
		}
		return err
	})

	wiped.StartWith(r.Stdout)
	s.Lab.WaitFor("etcd to take the old ID", func(context.Context) error {
		starts := strings.Count(wiped.Log(), fmt.Sprintf(`"starting local member","local-member-id":"%x"`, former.ID))
		if starts < 2 { // the first start was the bootstrap
			return errors.New("it has not")
		}
		return nil
	})

	for _, h := range others {
		h.Thaw()
	}

	wiped.WaitExit()
	s.Boot("join-listed", wiped, "-learner=never")
	s.Lab.WaitHealthy(5, hosts...)
	s.WantKey(wiped, "value")
}
